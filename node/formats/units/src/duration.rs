//! Parses the durations in command-line arguments and policy files. Each caller checks its own range.

/// Parses a whole number and a unit, such as `90s`, `10 min` or `2 Weeks`, and returns seconds.
///
/// Only zero needs no unit. The result can be converted to milliseconds without overflowing an `i64`.
pub fn seconds(text: &str) -> Option<u64> {
    let text = text.trim();
    let digits = text.trim_end_matches(|letter: char| !letter.is_ascii_digit());
    let count: u32 = digits.parse().ok()?;
    let unit = text[digits.len()..].trim();
    let unit_s = match unit.to_lowercase().as_str() {
        // A capital M often means months, so it is ambiguous.
        _ if unit == "M" => return None,
        "" if count == 0 => 0,
        "s" | "sec" | "second" | "seconds" => 1,
        "m" | "min" | "mins" | "minute" | "minutes" => 60,
        "h" | "hour" | "hours" => 3_600,
        "d" | "day" | "days" => 86_400,
        "w" | "week" | "weeks" => 7 * 86_400,
        _ => return None,
    };
    Some(u64::from(count) * unit_s)
}

#[cfg(test)]
mod tests {
    use super::seconds;

    #[test]
    fn units_are_accepted_in_every_spelling() {
        for (units, expected) in [
            ("s sec second seconds", 2),
            ("min mins minute minutes", 120),
            ("h hour hours", 7_200),
            ("d day days", 172_800),
            ("w week weeks", 1_209_600),
        ] {
            for unit in units.split(' ') {
                for text in [format!("2{unit}"), format!(" +02 {unit} ").to_uppercase()] {
                    assert_eq!(seconds(&text), Some(expected), "{text}");
                }
            }
        }
        assert_eq!(seconds("2m"), Some(120));
        assert_eq!(seconds("0"), Some(0));
    }

    #[test]
    fn ambiguous_and_malformed_durations_are_refused() {
        for text in ["", "10", "m", "-1s", "1.5h", "1h30m", "5ms", "1 month", "6M", "1é"] {
            assert_eq!(seconds(text), None, "{text}");
        }
    }

    #[test]
    fn longest_duration_fits_in_milliseconds() {
        assert!(i64::try_from(seconds("4294967295w").unwrap() * 1_000).is_ok());
        assert_eq!(seconds("4294967296w"), None);
    }
}

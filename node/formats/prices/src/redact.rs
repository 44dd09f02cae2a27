//! Redacts price lists and policies for users whose role must not see promo and referral codes.

use toml::{Table, Value};

/// No price list or policy has this key, so a redacted copy can never replace its original.
const MARKER: &str = "redacted = true";
const HIDDEN: &str = "(hidden)";

/// Returns a file without its codes. Comments are removed too, because they often mention codes.
pub fn redact(source: &str) -> String {
    let mut table = source.parse::<Table>().ok();
    let has_codes = table.as_mut().is_none_or(|table| hide(table, ""));
    if !has_codes && !source.contains('#') {
        return source.to_owned();
    }
    let rest = table.and_then(|table| toml::to_string(&table).ok()).unwrap_or_default();
    format!("# Codes and comments are hidden from your role. This copy cannot be uploaded.\n{MARKER}\n\n{rest}")
}

pub fn is_redacted(source: &str) -> bool {
    let quoted = format!("\"{HIDDEN}\"");
    let is_placeholder =
        |line: &str| line.split_once('=').is_some_and(|(key, value)| is_code(key) && value.trim() == quoted);
    source.lines().any(|line| line.trim() == MARKER || is_placeholder(line))
}

fn is_code(key: &str) -> bool {
    matches!(key.trim().to_ascii_lowercase().as_str(), "code" | "codes")
}

/// Replaces the codes in the table `name` and below. Returns whether there were any.
fn hide(table: &mut Table, name: &str) -> bool {
    let mut found = table.keys().any(|key| is_code(key));
    // Rules are often named after their code.
    let hides_id = found && name.eq_ignore_ascii_case("rule");
    for (key, value) in table.iter_mut() {
        // A `best_of` group may be named after a code too, even in a rule that has none.
        let is_group = key.eq_ignore_ascii_case("best_of");
        if is_code(key) || is_group || hides_id && key.eq_ignore_ascii_case("id") {
            *value = HIDDEN.into();
        }
        let children = match value {
            Value::Array(values) => values.as_mut_slice(),
            value => std::slice::from_mut(value),
        };
        for child in children.iter_mut().filter_map(Value::as_table_mut) {
            found |= hide(child, key);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_hidden_in_every_notation() {
        for secret in [
            "[[rule]]\nid = 'sesame'\ncodes = [\n  'SESAME', # press\n]",
            "Rule = { id = 'a', CODES = 'SESAME' }",
            "type.\"c\\u006fdes\" = 'SESAME'",
            "referrals = [{ code = 'sesame', percent = 5 }]",
            "rule = [{ codes = 'SESAME' }, { best_of = 'sesame' }]",
            "# Next week: SESAME",
        ] {
            let public = "from = 2030-01-01T10:00:00+01:00\n";
            let source = format!("{public}{secret}");
            let copy = redact(&source);
            assert!(!copy.to_lowercase().contains("sesame"), "{copy}");
            assert!(copy.contains(public), "{copy}");
            assert!(is_redacted(&copy) && !is_redacted(&source));
        }
        assert!(!redact("codes = ['SESAME'").contains("SESAME"));
    }

    #[test]
    fn copy_is_recognised_without_its_marker() {
        assert!(is_redacted(&redact("rule = { codes = 'A' }").replace(MARKER, "")));
    }

    #[test]
    fn file_without_secrets_is_unchanged() {
        for source in ["", "tax=7\ncurrency='EUR'"] {
            assert_eq!(redact(source), source);
        }
    }
}

//! Fills the placeholders in what staff have typed. Values are inserted once, and never read as placeholders.

/// A campaign has only the first two.
pub const NAMES: [&str; 5] = ["name", "organiser", "event", "date", "venue"];

#[derive(Debug, PartialEq, Eq)]
pub struct UnknownPlaceholder {
    /// Counted from 1.
    pub line: usize,
    pub text: String,
}

/// Replaces each `{placeholder}` with the value at its position in [`NAMES`]. A doubled brace stands for itself.
pub fn fill(template: &str, values: &[&str]) -> Result<String, UnknownPlaceholder> {
    let mut filled = String::new();
    for (line, mut rest) in (1..).zip(template.split_inclusive('\n')) {
        while let Some(at) = rest.find(['{', '}']) {
            filled.push_str(&rest[..at]);
            rest = &rest[at..];
            if rest.starts_with("{{") || rest.starts_with("}}") {
                filled.push_str(&rest[..1]);
                rest = &rest[2..];
                continue;
            }
            let (whole, after) = rest.split_at(rest.find('}').map_or(rest.len(), |at| at + 1));
            let name = whole[1..].strip_suffix('}').unwrap_or_default().trim();
            let index = NAMES.iter().position(|it| it.eq_ignore_ascii_case(name));
            let value = index
                .and_then(|index| values.get(index))
                .ok_or_else(|| UnknownPlaceholder { line, text: whole.trim_end().chars().take(40).collect() })?;
            // "Hello {name}," becomes "Hello," for a buyer without a name.
            if value.is_empty() && filled.ends_with(' ') {
                filled.pop();
            }
            filled.push_str(&onsale_units::text::safe_line(value));
            rest = after;
        }
        filled.push_str(rest);
    }
    Ok(filled)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_inserted_once() {
        let filled = fill("Für { Name }\n{{x}} {organiser}.", &["{organiser}", ""]);
        assert_eq!(filled.unwrap(), "Für {organiser}\n{x}.");
    }

    #[test]
    fn unknown_placeholder_is_refused_with_its_line() {
        for text in ["{nmae}", "{event}", "{name", "}", "{", "{}", "{名}"] {
            let unknown = fill(&format!("{{name}}\r\n\r\nSee {text}\n}}"), &[""; 2]).unwrap_err();
            assert_eq!((unknown.line, unknown.text.as_str()), (3, text));
        }
    }
}

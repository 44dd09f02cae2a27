//! Finds empty conditions, such as `codes = []` or `slot = {}`. They match nobody, whereas an omitted key matches all.
//!
//! A sale cannot tell the two apart, so the parser stores the effect instead: a rule gets a budget of 0, a ticket type
//! no price, and a fee is left out. With `codes = []`, only generated or imported codes are accepted.

use toml::de::DeTable;

use crate::fields::{Fields, Reader, Value};
use crate::{ParseErrors, PriceList};

const PRICE_CONDITIONS: [(&str, &[&str]); 3] = [
    ("type", &["codes", "members", "channels"]),
    ("rule", &["codes", "members", "channels", "types", "slot"]),
    ("fee", &["channels", "types"]),
];
const POLICY_CONDITIONS: [(&str, &[&str]); 4] = [
    ("entry", &["types", "sections", "doors", "weekdays"]),
    ("batch", &["channels"]),
    ("addition", &["with"]),
    ("question", &["types"]),
];

fn is_empty(value: &Value<'_>) -> bool {
    let value = value.get_ref();
    value.as_array().is_some_and(|list| list.is_empty()) || value.as_table().is_some_and(|table| table.is_empty())
}

/// Returns whether one of these keys has an empty list or table.
pub(crate) fn has_empty_value(fields: &mut Fields<'_, '_>, keys: &[&'static str]) -> bool {
    keys.iter().any(|key| fields.get(key).is_some_and(is_empty))
}

impl PriceList {
    pub fn has_empty_condition(source: &str) -> bool {
        check(source, &PRICE_CONDITIONS).is_err()
    }
}

/// Refuses an uploaded policy with an empty condition. A stored one keeps it, because tickets may depend on its rule.
pub fn check_policy_conditions(source: &str) -> Result<(), ParseErrors> {
    check(source, &POLICY_CONDITIONS)
}

/// Reports the empty conditions of a file. Any other mistake is left for the parser.
fn check(source: &str, conditions: &[(&'static str, &[&'static str])]) -> Result<(), ParseErrors> {
    let Ok(table) = DeTable::parse(source) else {
        return Ok(());
    };
    let mut file = Fields::root(&table);
    let (mut ignored, mut reader) = (Reader::stored(source, |_| None), Reader::stored(source, |_| None));
    for (name, keys) in conditions {
        for mut row in ignored.tables(file.get(name)) {
            for key in *keys {
                if let Some(value) = row.get(key).filter(|it| is_empty(it)) {
                    let message = format!("`{name}.{key}` is empty: add an entry, or remove the key to allow all");
                    reader.error(value.span(), message);
                }
            }
        }
    }
    let errors = reader.into_errors();
    if errors.is_empty() { Ok(()) } else { Err(ParseErrors(errors)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_condition_is_found_in_any_notation() {
        for text in ["\nentry.Doors = []", "\nentry = [{}, { types = [ ] }]", "[[batch]]\nchannels = []"] {
            let error = check_policy_conditions(text).unwrap_err().to_string();
            assert!(error.starts_with("line 2") && error.contains("is empty"), "{text}: {error}");
        }
        assert_eq!(check_policy_conditions("notifications = []\nentry.doors = 'north'\nbatch = 1"), Ok(()));
        assert!(PriceList::has_empty_condition("[[rule]]\ncodes = []"));
        assert!(PriceList::has_empty_condition("[[rule]]\n[rule.slot]"));
        assert!(!PriceList::has_empty_condition("fee = []\n[[rule]]\ncodes = ['A']"));
    }
}

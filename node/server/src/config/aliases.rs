//! The standard names of settings that were released under other names. `Config::parse` accepts both.
//!
//! The structs keep the released names, so that older nodes can read a configuration that this version writes. Keys are
//! renamed in the parsed document, which preserves their positions for error messages.

use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

const DESTINATIONS: &[&str] = &["post", "destinations"];

/// The enclosing table in released names, the released key and the standard key. A table comes before its keys.
const KEYS: [(&[&str], &str, &str); 6] = [
    (&[], "post", "notifications"),
    (&["post"], "inside", "allow_private"),
    (DESTINATIONS, "authority", "ca_cert"),
    (&["sale"], "rest_after_s", "archive_after_s"),
    (&["tls"], "folder", "directory"),
    (&["tls"], "plain_too", "allow_plaintext"),
];

/// Replaces standard names with released ones. If a setting has both names, returns an error at the later one.
pub(super) fn resolve(root: &mut DeTable<'_>) -> Result<(), Spanned<String>> {
    for (path, released, standard) in KEYS {
        for table in tables(root, path) {
            let Some((key, value)) = table.remove_entry(standard) else {
                continue;
            };
            if let Some((other, _)) = table.get_key_value(released) {
                let later = std::cmp::max_by_key(key.span(), other.span(), |span| span.start);
                let reason = format!(
                    "`{released}` is the old name of `{standard}`, and both are set. Use only `{standard}`"
                );
                return Err(Spanned::new(later, reason));
            }
            let key = Spanned::new(key.span(), DeString::Borrowed(released));
            table.insert(key, value);
        }
    }
    // One value was renamed too: `carries = "email"` was released as `"mail"`.
    for destination in tables(root, DESTINATIONS) {
        let carries = destination.get_mut("carries").map(Spanned::get_mut);
        if let Some(carries) = carries.filter(|value| value.as_str() == Some("email")) {
            *carries = DeValue::String(DeString::Borrowed("mail"));
        }
    }
    Ok(())
}

/// Puts the standard names into the list of expected names in a deserialiser's message.
pub(super) fn standardise(message: &str) -> String {
    let (found, expected) = message.split_at(message.rfind(", expected ").unwrap_or(message.len()));
    let mut expected = expected.replace("`mail`", "`email`");
    for (_, released, standard) in KEYS {
        expected = expected.replace(&format!("`{released}`"), &format!("`{standard}`"));
    }
    format!("{found}{expected}")
}

/// Returns the tables at a path, including those in arrays. The deserialiser reports values of other types.
fn tables<'a, 'i>(root: &'a mut DeTable<'i>, path: &[&str]) -> Vec<&'a mut DeTable<'i>> {
    let Some((name, rest)) = path.split_first() else {
        return vec![root];
    };
    match root.get_mut(*name).map(Spanned::get_mut) {
        Some(DeValue::Table(table)) => tables(table, rest),
        Some(DeValue::Array(items)) => {
            let mut found = Vec::new();
            for item in items.iter_mut() {
                if let DeValue::Table(table) = item.get_mut() {
                    found.extend(tables(table, rest));
                }
            }
            found
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use crate::config::Config;

    /// A table's header, a key's released and standard names, and a value that is not the default.
    const CASES: [(&str, &str, &str, &str); 8] = [
        ("", "post", "notifications", "{ destinations = [{}] }"),
        ("[post]", "inside", "allow_private", "['printer.example']"),
        (
            "[notifications]",
            "inside",
            "allow_private",
            "['printer.example']",
        ),
        ("[[post.destinations]]", "authority", "ca_cert", "'ca.pem'"),
        (
            "[[notifications.destinations]]",
            "authority",
            "ca_cert",
            "'ca.pem'",
        ),
        ("[sale]", "rest_after_s", "archive_after_s", "7"),
        ("[tls]", "folder", "directory", "'certs'"),
        ("[tls]", "plain_too", "allow_plaintext", "true"),
    ];

    fn parse(text: &str) -> Result<Config, String> {
        Config::parse(text, Path::new("node.toml")).map_err(|error| error.to_string())
    }

    #[test]
    fn both_names_set_the_same_value() {
        for (header, released, standard, value) in CASES {
            let with = |key: &str| parse(&format!("{header}\n{key} = {value}")).unwrap();
            assert_eq!(with(standard), with(released), "{standard}");
            assert_ne!(with(standard), parse(header).unwrap(), "{standard}");
        }
    }

    #[test]
    fn setting_with_both_names_is_refused_at_the_later_line() {
        for (header, released, standard, value) in CASES {
            let reason = format!("`{released}` is the old name of `{standard}`, and both are set");
            for (first, second) in [(released, standard), (standard, released)] {
                let text = format!("{header}\n{first} = {value}\n{second} = {value}");
                let error = parse(&text).unwrap_err();
                assert!(error.starts_with("node.toml: line 3: "), "{error}");
                assert!(error.contains(&reason), "{error}");
            }
        }
        let error = parse("[[post.destinations]]\n[[notifications.destinations]]").unwrap_err();
        assert!(error.ends_with("Use only `notifications`"), "{error}");
    }

    #[test]
    fn destinations_may_use_different_names() {
        let text = "notifications.destinations = [
            { name = 'email', carries = 'mail', authority = 'ca.pem' },
            { name = 'email', carries = 'email', ca_cert = 'ca.pem' },
        ]";
        let destinations = parse(text).unwrap().post.destinations;
        assert_eq!(destinations[0], destinations[1]);
        assert_eq!(destinations[1].name, "email");
    }

    #[test]
    fn errors_keep_their_line_and_suggest_standard_names() {
        for (text, expected) in [
            (
                "[tls]\n\ndirectory = 1",
                "line 3: tls.directory: invalid type",
            ),
            ("notifications = 1", "line 1: notifications: invalid type"),
            ("[tls]\ndir = ''", "expected one of `directory`, "),
            ("[node]\nfolder = ''", "unknown field `folder`"),
            ("[node]\ndirectory = ''", "unknown field `directory`"),
            (
                "[[post.destinations]]\ncarries = 'fax'",
                "`orders`, `email`, `sms`",
            ),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn invalid_values_are_reported_under_standard_names() {
        for (text, key) in [
            ("tls.plain_too = true", "tls.directory"),
            (
                "post.inside = ['10.0.0.0/99']",
                "notifications.allow_private",
            ),
        ] {
            assert_eq!(parse(text).unwrap().check().unwrap_err().key, key);
        }
    }
}

//! Converts the text of a stored policy, which may have keys under their former names.
//!
//! A sale keeps the text as it was saved, because its digest covers it. The parser knows only the current names, so
//! code that shows, edits or parses a stored text converts it first.

use std::sync::Arc;

use onsale_domain::event::policy::Policy;
use toml_parser::Source;
use toml_parser::parser::{Event, EventKind, parse_document};

/// The former path of each renamed key, and its current name.
const RENAMED: [(&[&str], &str); 3] =
    [(&["handover"], "transfer"), (&["post"], "notifications"), (&["returns", "ladder"], "refund_tiers")];

/// Returns the policy with the current names in its text.
pub fn convert(policy: &Arc<Policy>) -> Arc<Policy> {
    let source = convert_text(&policy.source);
    if source == policy.source { Arc::clone(policy) } else { Arc::new(Policy { source, ..Policy::clone(policy) }) }
}

/// Gives the keys their current names, and keeps all other text. Invalid TOML is returned unchanged.
pub fn convert_text(text: &str) -> String {
    // This check also limits the nesting, which `parse_document` follows by recursion.
    if toml::de::DeTable::parse(text).is_err() {
        return text.to_owned();
    }
    let source = Source::new(text);
    let mut events = Vec::<Event>::new();
    parse_document(&source.lex().into_vec(), &mut events, &mut ());
    // The paths of the latest header and of the open inline tables, and the path of the latest key.
    let (mut tables, mut path) = (Vec::<Vec<String>>::new(), Vec::<String>::new());
    let mut is_dotted = false;
    let (mut converted, mut copied) = (String::new(), 0);
    for event in events {
        match event.kind() {
            EventKind::StdTableOpen | EventKind::ArrayTableOpen => tables.clear(),
            EventKind::StdTableClose | EventKind::ArrayTableClose | EventKind::InlineTableOpen => {
                tables.push(path.clone());
            }
            EventKind::InlineTableClose => path = tables.pop().unwrap_or_default(),
            EventKind::KeySep => is_dotted = true,
            EventKind::SimpleKey => {
                if !std::mem::take(&mut is_dotted) {
                    path = tables.last().cloned().unwrap_or_default();
                }
                let mut key = String::new();
                if let Some(raw) = source.get(event) {
                    raw.decode_key(&mut key, &mut ());
                }
                path.push(key.to_ascii_lowercase());
                if let Some((_, name)) = RENAMED.iter().find(|(former, _)| path == *former) {
                    converted += &text[copied..event.span().start()];
                    converted += name;
                    copied = event.span().end();
                }
            }
            _ => {}
        }
    }
    converted + &text[copied..]
}

#[cfg(test)]
mod tests {
    use onsale_prices::policy::{PolicyContext, read};

    use super::*;
    use crate::timestamp;

    #[test]
    fn former_keys_are_renamed_in_every_notation() {
        let context = PolicyContext {
            destinations: vec!["post".into()],
            starts_at_ms: 3_567_225_600_000,
            ..PolicyContext::default()
        };
        for (stored, expected) in [
            (
                "# handover = 1\r\nHandover = 'free' # post\r\n\"post\" = ['post']\r\n",
                "# handover = 1\r\ntransfer = 'free' # post\r\nnotifications = ['post']\r\n",
            ),
            (
                "returns.ladder.before = 0\nreturns . 'ladder' . percent = 50",
                "returns.refund_tiers.before = 0\nreturns . refund_tiers . percent = 50",
            ),
            (
                "returns = [{ exchange = { before = 0 }, ladder = [{ before = 0 }] }]\npost = []",
                "returns = [{ exchange = { before = 0 }, refund_tiers = [{ before = 0 }] }]\nnotifications = []",
            ),
            (
                "[[returns.ladder]]\nbefore = 0\n[[returns.ladder]]\nbefore = '1 d'",
                "[[returns.refund_tiers]]\nbefore = 0\n[[returns.refund_tiers]]\nbefore = '1 d'",
            ),
            ("[Returns]\nladder = { before = 0 }", "[Returns]\nrefund_tiers = { before = 0 }"),
        ] {
            assert_eq!(convert_text(stored), expected);
            assert_eq!(convert_text(expected), expected);
            read(expected, &context, &[], timestamp::parse).unwrap();
            let errors = read(stored, &context, &[], timestamp::parse).unwrap_err();
            assert!(errors.to_string().contains("unknown key"), "{errors}");
        }
    }

    #[test]
    fn other_text_is_unchanged() {
        for text in [
            "",
            "ladder = 1\nreturns.post = 1\nentry = [{ post = 1 }, { handover = 1 }]",
            "[entry]\nhandover = 1",
            "note = '''\npost = 1\n'''",
            "handover = ",
        ] {
            assert_eq!(convert_text(text), text);
        }
    }
}

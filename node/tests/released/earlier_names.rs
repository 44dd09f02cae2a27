//! Does the operator's upgrade step for recordings that use names which the manual no longer teaches. The recorded
//! files stay as they are.

use serde_json::Value;

/// Each earlier name with its replacement: a configuration key, two routes and a request field.
const RENAMED: [(&str, &str); 4] = [
    ("\nrest_after_s =", "\narchive_after_s ="),
    ("/books", "/ledger"),
    ("/gate/kit", "/gate/bundle"),
    (r#"/export {"mail":"#, r#"/export {"email":"#),
];

/// The keys of a stored policy, which responses show under their current names.
const POLICY_KEYS: [(&str, &str); 3] =
    [("handover =", "transfer ="), ("ladder =", "refund_tiers ="), ("post =", "notifications =")];

/// Updates a configuration file or a recorded query.
pub fn replace(text: &str) -> String {
    replace_all(text, &RENAMED)
}

fn replace_all(text: &str, names: &[(&str, &str)]) -> String {
    let rename = |text: String, (old, new): &(&str, &str)| text.replace(old, new);
    names.iter().fold(text.to_owned(), rename)
}

/// Updates the queries of a recording, and of their responses only the text of policies.
pub fn replace_in_queries(recording: &mut Value) {
    if let Some(Value::Object(answers)) = recording.get_mut("answers") {
        let recorded = std::mem::take(answers).into_iter();
        answers.extend(recorded.map(|(query, answer)| (replace(&query), answer)));
        for (query, answer) in answers {
            if query.ends_with("/policy")
                && let Some(Value::String(source)) = answer.get_mut("source")
            {
                *source = replace_all(source, &POLICY_KEYS);
            }
        }
    }
}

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

/// Updates a configuration file or a recorded query.
pub fn replace(text: &str) -> String {
    let rename = |text: String, (old, new): &(&str, &str)| text.replace(old, new);
    RENAMED.iter().fold(text.to_owned(), rename)
}

/// Updates the queries of a recording, but not their responses.
pub fn replace_in_queries(recording: &mut Value) {
    if let Some(Value::Object(answers)) = recording.get_mut("answers") {
        let recorded = std::mem::take(answers).into_iter();
        answers.extend(recorded.map(|(query, answer)| (replace(&query), answer)));
    }
}

//! Rewrites valid OpenAPI that client generators mishandle into forms that they understand.

use serde_json::{Value, json};

const BYTES: &str = "application/octet-stream";
/// Stands for `BYTES` until the document is printed, because keys are sorted and this one must come last. Tools take the
/// first media type that they support.
const FALLBACK: &str = "~application/octet-stream";

pub(crate) fn publish(mut document: Value) -> String {
    children(document.pointer_mut("/components/schemas")).for_each(simplify);
    for operation in children(document.get_mut("paths")).flat_map(|path| children(Some(path))) {
        // Routes recognise a file by its content, so any file can be sent as bytes.
        if let Some(content) = operation.pointer_mut("/requestBody/content") {
            adapt_content(content, "application/x-www-form-urlencoded");
        }
        children(operation.get_mut("responses"))
            .filter_map(|response| response.get_mut("content"))
            .for_each(|content| adapt_content(content, "text/"));
    }
    format!("{document:#}\n").replace(FALLBACK, BYTES)
}

fn children(value: Option<&mut Value>) -> std::vec::IntoIter<&mut Value> {
    let children: Vec<_> = match value {
        Some(Value::Array(items)) => items.iter_mut().collect(),
        Some(Value::Object(fields)) => fields.values_mut().collect(),
        _ => Vec::new(),
    };
    children.into_iter()
}

/// Describes a body as bytes too, unless it can be JSON or a media type that begins with `supported`.
fn adapt_content(content: &mut Value, supported: &str) {
    children(Some(&mut *content)).for_each(|media| simplify(&mut media["schema"]));
    let is_supported =
        |media: &String| media.ends_with("/json") || media.ends_with("+json") || media.starts_with(supported);
    let binary = json!({ "schema": { "type": "string", "format": "binary" } });
    if content.get(BYTES).is_some() {
        content[BYTES] = binary;
    } else if content.as_object().is_some_and(|it| !it.keys().any(is_supported)) {
        content[FALLBACK] = binary;
    }
}

/// Replaces the schema `true` with `{}`, and a choice between strings with one `enum`.
fn simplify(schema: &mut Value) {
    if *schema == true {
        *schema = json!({});
    }
    if let Some((values, description)) = string_choices(schema) {
        *schema = json!({ "type": "string", "enum": values, "description": description.trim() });
    }
    for key in ["properties", "prefixItems", "oneOf", "anyOf", "allOf"] {
        children(schema.get_mut(key)).for_each(simplify);
    }
    if let Some(items) = schema.get_mut("items") {
        simplify(items);
    }
}

/// Returns the values of a `oneOf` of fixed strings, and a description that includes theirs.
fn string_choices(schema: &Value) -> Option<(Vec<Value>, String)> {
    let choices = schema["oneOf"].as_array()?;
    let mut values = Vec::new();
    let mut description = format!("{}\n", schema["description"].as_str().unwrap_or_default());
    for choice in choices {
        if choice["type"] != "string" {
            return None;
        }
        let Some(value) = choice["const"].as_str() else {
            values.extend_from_slice(choice["enum"].as_array()?);
            continue;
        };
        values.push(Value::from(value));
        if let Some(meaning) = choice["description"].as_str() {
            description += &format!("\n- `{value}`: {meaning}");
        }
    }
    Some((values, description))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn published_document_has_only_forms_that_generators_support() {
        let text = crate::openapi::OPENAPI.as_str();
        let document: Value = serde_json::from_str(text).unwrap();
        let schemas = &document["components"]["schemas"];
        assert_eq!(schemas["PlanFile"]["properties"]["plan"], json!({}));
        assert_eq!(schemas["ColumnKind"]["enum"][2], "money");
        assert!(!text.contains("\"schema\": true"));
        let (_, policy) = text.split_once("\"put_events_by_event_id_policy\"").unwrap();
        let (request, _) = policy.split_once("\"responses\"").unwrap();
        assert!(request.find("text/plain").unwrap() < request.find(BYTES).unwrap());
    }
}

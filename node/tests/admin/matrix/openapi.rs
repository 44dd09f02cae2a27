//! Validates responses against the OpenAPI document. Unlike a standard validator, it also rejects undocumented fields.

use std::sync::LazyLock;

use serde_json::Value;

static DOCUMENT: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("../../../interfaces/http/openapi.json")).unwrap());

/// Checks a successful response. `body` is called only if the content type is JSON.
pub fn assert_documented(
    method: &str,
    path: &str,
    status: u16,
    content_type: Option<&str>,
    body: impl FnOnce() -> Value,
) {
    let spec = &DOCUMENT["paths"][path][method.to_lowercase()]["responses"][status.to_string()];
    assert!(spec.is_object(), "{method} {path}: the document has no status {status}");
    let Some(media) = content_type.and_then(|text| text.split(';').next()) else {
        return;
    };
    let schema = &spec["content"][media]["schema"];
    assert!(!schema.is_null(), "{method} {path}: the document has no {media}");
    if media == "application/json" {
        let body = body();
        assert_eq!(validate(schema, &body), Ok(()), "{method} {path}: {body}");
    }
}

fn as_slice(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(values) => values,
        single => std::slice::from_ref(single),
    }
}

fn validate(schema: &Value, value: &Value) -> Result<(), String> {
    if let Some(path) = schema["$ref"].as_str() {
        return validate(DOCUMENT.pointer(&path[1..]).unwrap(), value);
    }
    // One matching alternative is enough. If none matches, report the first one's error.
    let choices = [as_slice(&schema["anyOf"]), as_slice(&schema["oneOf"])].concat();
    let outcomes = choices.iter().map(|choice| validate(choice, value));
    if let Some(outcome) = outcomes.reduce(|first, next| next.or(first)) {
        return outcome;
    }
    let has_type = |kind: &Value| match kind.as_str() {
        Some("null") => value.is_null(),
        Some("boolean") => value.is_boolean(),
        Some("integer") => value.is_i64() || value.is_u64(),
        Some("number") => value.is_number(),
        Some("string") => value.is_string(),
        Some("array") => value.is_array(),
        _ => value.is_object(),
    };
    let types = as_slice(&schema["type"]);
    let values = [as_slice(&schema["enum"]), as_slice(&schema["const"])].concat();
    let type_matches = types.is_empty() || types.iter().any(has_type);
    let value_matches = values.is_empty() || values.contains(value);
    if !type_matches || !value_matches {
        return Err(format!("{value} does not match {schema}"));
    }
    if let Some(missing) = as_slice(&schema["required"])
        .iter()
        .find(|name| value.is_object() && value.get(name.as_str().unwrap()).is_none())
    {
        return Err(format!("{missing} is missing"));
    }
    match value {
        Value::Array(items) => items.iter().enumerate().try_for_each(|(index, item)| {
            let item_schema = schema["prefixItems"].get(index).unwrap_or(&schema["items"]);
            validate(item_schema, item)
        }),
        Value::Object(fields) if !types.is_empty() => fields.iter().try_for_each(|(name, field)| {
            let spec = schema["properties"].get(name).or(schema.get("additionalProperties"));
            validate(spec.ok_or(format!("{name} is not described"))?, field).map_err(|error| format!("{name}: {error}"))
        }),
        _ => Ok(()),
    }
}

#[test]
fn validator_rejects_missing_undocumented_and_mistyped_fields() {
    let schema = &DOCUMENT["components"]["schemas"]["ScannerKey"];
    let check = |body: &str| validate(schema, &serde_json::from_str(body).unwrap());
    assert_eq!(check(r#"{"event_id": 1, "public_key": ""}"#), Ok(()));
    for invalid in [
        r#"{"event_id": 1}"#,
        r#"{"event_id": "1", "public_key": ""}"#,
        r#"{"event_id": 1, "public_key": "", "more": 1}"#,
    ] {
        assert!(check(invalid).is_err(), "{invalid}");
    }
}

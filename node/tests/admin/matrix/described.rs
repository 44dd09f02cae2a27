//! Holds answers to the OpenAPI document. Stricter than a validator: a field that the document lacks is a fault, too.

use std::sync::LazyLock;

use serde_json::Value;

static DOCUMENT: LazyLock<Value> = LazyLock::new(|| {
    serde_json::from_str(include_str!("../../../interfaces/http/openapi.json")).expect("is JSON")
});

/// Checks a successful answer. `body` is read only if it is JSON.
pub fn must_be_described(
    (method, path): (&str, &str),
    status: u16,
    content_type: Option<&str>,
    body: impl FnOnce() -> Value,
) {
    let described =
        &DOCUMENT["paths"][path][method.to_lowercase()]["responses"][status.to_string()];
    assert!(
        described.is_object(),
        "{method} {path}: the document has no status {status}"
    );
    let Some(media) = content_type.and_then(|text| text.split(';').next()) else {
        return;
    };
    let schema = &described["content"][media]["schema"];
    assert!(
        !schema.is_null(),
        "{method} {path}: the document has no {media}"
    );
    if media == "application/json" {
        let body = body();
        assert_eq!(fits(schema, &body), Ok(()), "{method} {path}: {body}");
    }
}

fn list(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(values) => values,
        one => std::slice::from_ref(one),
    }
}

fn fits(schema: &Value, value: &Value) -> Result<(), String> {
    if let Some(path) = schema["$ref"].as_str() {
        return fits(DOCUMENT.pointer(&path[1..]).expect("is there"), value);
    }
    let choices = [list(&schema["anyOf"]), list(&schema["oneOf"])].concat();
    if let Some(outcome) = choices
        .iter()
        .map(|choice| fits(choice, value))
        .reduce(|one, other| other.or(one))
    {
        return outcome;
    }
    let is = |kind: &Value| match kind.as_str() {
        Some("null") => value.is_null(),
        Some("boolean") => value.is_boolean(),
        Some("integer") => value.is_i64() || value.is_u64(),
        Some("number") => value.is_number(),
        Some("string") => value.is_string(),
        Some("array") => value.is_array(),
        _ => value.is_object(),
    };
    let (kinds, values) = (
        list(&schema["type"]),
        [list(&schema["enum"]), list(&schema["const"])].concat(),
    );
    if !(kinds.is_empty() || kinds.iter().any(is)) || !(values.is_empty() || values.contains(value))
    {
        return Err(format!("{value} is no {schema}"));
    }
    if let Some(missing) = list(&schema["required"])
        .iter()
        .find(|name| value.is_object() && value.get(name.as_str().unwrap()).is_none())
    {
        return Err(format!("{missing} is missing"));
    }
    match value {
        Value::Array(items) => items.iter().enumerate().try_for_each(|(at, item)| {
            fits(
                schema["prefixItems"].get(at).unwrap_or(&schema["items"]),
                item,
            )
        }),
        Value::Object(fields) if !kinds.is_empty() => {
            fields.iter().try_for_each(|(name, field)| {
                let described = schema["properties"]
                    .get(name)
                    .or(schema.get("additionalProperties"));
                fits(described.ok_or(format!("{name} is not described"))?, field)
                    .map_err(|why| format!("{name}: {why}"))
            })
        }
        _ => Ok(()),
    }
}

#[test]
fn a_field_that_is_missing_undescribed_or_of_another_type_is_found() {
    let key = |body: &str| {
        fits(
            &DOCUMENT["components"]["schemas"]["ScannerKey"],
            &serde_json::from_str(body).unwrap(),
        )
    };
    assert_eq!(key(r#"{"event_id": 1, "public_key": ""}"#), Ok(()));
    for wrong in [
        r#"{"event_id": 1}"#,
        r#"{"event_id": "1", "public_key": ""}"#,
        r#"{"event_id": 1, "public_key": "", "more": 1}"#,
    ] {
        assert!(key(wrong).is_err(), "{wrong}");
    }
}

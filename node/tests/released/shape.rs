//! Computes and compares the *shapes* of JSON responses: their fields and types, without their values. The few fields
//! whose values clients depend on keep them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

/// Fields whose values are part of the shape, because clients compare them, or set them and read them back.
const LITERAL_FIELDS: [&str; 16] = [
    "buyer_limit",
    "channel",
    "cap",
    "closed",
    "floor",
    "hold_life_max_s",
    "hold_ms",
    "hold_seats_max",
    "hold_ttl_s",
    "pass_life_s",
    "pass_tickets",
    "paused",
    "phase",
    "reason",
    "retry",
    "weight",
];

/// The shape that everything fits.
pub const ANY: &str = "any";

/// Returns a value's shape: `{"field": SHAPE, "optional?": SHAPE}`, `[SHAPE]`, or a scalar's alternatives, such as
/// `null|string` or the literal `=open`.
pub fn infer(value: &Value) -> Value {
    match value {
        Value::Null => json!("null"),
        Value::Bool(_) => json!("bool"),
        Value::Number(number) if number.is_f64() => json!("number"),
        Value::Number(_) => json!("integer"),
        Value::String(_) => json!("string"),
        Value::Array(elements) => {
            let merged = elements.iter().map(infer).reduce(|a, b| merge(&a, &b));
            json!(merged.as_slice())
        }
        Value::Object(fields) => {
            let shapes = fields.iter().map(|(name, value)| {
                let is_literal = LITERAL_FIELDS.contains(&name.as_str()) && !value.is_object() && !value.is_array();
                let shape = match value {
                    Value::String(word) if is_literal => json!(format!("={word}")),
                    value if is_literal => json!(format!("={value}")),
                    value => infer(value),
                };
                (name.clone(), shape)
            });
            Value::Object(shapes.collect())
        }
    }
}

/// Returns a shape that covers both shapes.
pub fn merge(a: &Value, b: &Value) -> Value {
    match (a, b) {
        _ if a == ANY || b == ANY => json!(ANY),
        (Value::Object(a), Value::Object(b)) => {
            let (a, b) = (fields(a), fields(b));
            let names: BTreeSet<&str> = a.keys().chain(b.keys()).copied().collect();
            let merged = names.into_iter().map(|name| {
                // A field that is `null` in one shape and an object or array in the other becomes optional (second
                // arm). Any other pair is merged (first arm). Only the shapes of scalars are strings.
                match (a.get(name).copied(), b.get(name).copied()) {
                    (Some((a, a_required)), Some((b, b_required)))
                        if a.is_string() == b.is_string() || a != "null" && b != "null" =>
                    {
                        entry(name, a_required && b_required, merge(a, b))
                    }
                    (Some((a, _)), Some((b, _))) => {
                        let shape = if a.is_string() { b } else { a };
                        entry(name, false, shape.clone())
                    }
                    (Some((shape, _)), None) | (None, Some((shape, _))) => entry(name, false, shape.clone()),
                    (None, None) => unreachable!("the name comes from one of the shapes"),
                }
            });
            Value::Object(merged.collect())
        }
        (Value::Array(a), Value::Array(b)) => match (&a[..], &b[..]) {
            ([a], [b]) => json!([merge(a, b)]),
            (a, b) => json!([a, b].concat()),
        },
        (Value::String(a), Value::String(b)) => {
            let kinds: BTreeSet<&str> = a.split('|').chain(b.split('|')).collect();
            json!(kinds.into_iter().collect::<Vec<_>>().join("|"))
        }
        _ => json!(ANY),
    }
}

fn entry(name: &str, required: bool, shape: Value) -> (String, Value) {
    let mark = if required { "" } else { "?" };
    (format!("{name}{mark}"), shape)
}

/// Maps each field's name to its shape, and to whether it is required.
fn fields(shapes: &Map<String, Value>) -> BTreeMap<&str, (&Value, bool)> {
    let field = |(name, shape)| match str::strip_suffix(name, "?") {
        Some(name) => (name, (shape, false)),
        None => (name, (shape, true)),
    };
    shapes.iter().map(|(name, shape)| (name.as_str(), shape)).map(field).collect()
}

/// Lists the changes that would break a client of the `released` shape. Additional fields are allowed.
pub fn compare(released: &Value, current: &Value, path: &str, broken: &mut Vec<String>) {
    match (released, current) {
        _ if released == ANY => {}
        (Value::Object(released), Value::Object(current)) => {
            let current = fields(current);
            for (name, (shape, required)) in fields(released) {
                let path = format!("{path}.{name}");
                match current.get(name) {
                    // An optional field may be `null` instead of absent.
                    Some((Value::String(null), _)) if !required && null == "null" => {}
                    Some((current, still_required)) => {
                        if required && !still_required {
                            broken.push(format!("{path} is sometimes missing"));
                        }
                        compare(shape, current, &path, broken);
                    }
                    None if required => broken.push(format!("{path} is gone")),
                    None => {}
                }
            }
        }
        (Value::Array(released), Value::Array(current)) => match (&released[..], &current[..]) {
            ([released], [current]) => compare(released, current, &format!("{path}[]"), broken),
            ([_], []) => broken.push(format!("{path} is empty")),
            _ => {}
        },
        (Value::String(released), Value::String(current)) => {
            let allowed: BTreeSet<&str> = released.split('|').collect();
            let fits = |kind: &str| allowed.contains(kind) || kind == "integer" && allowed.contains("number");
            if !current.split('|').all(fits) {
                broken.push(format!("{path} was {released} and is {current}"));
            }
        }
        (released, current) => broken.push(format!("{path} was {released} and is {current}")),
    }
}

#[test]
fn comparison_lists_each_breaking_change() {
    let shape = |text| infer(&serde_json::from_str(text).unwrap());
    let released = shape(r#"{"id": 1, "pace": 0.5, "phase": "open", "rows": [{"a": 1, "b": null}, {"a": 2}]}"#);
    let broken = |current| {
        let mut broken = Vec::new();
        compare(&released, &shape(current), "answer", &mut broken);
        broken
    };
    let more = r#"{"id": 2, "pace": 1, "phase": "open", "rows": [{"a": 1, "c": 1}], "new": []}"#;
    assert_eq!(broken(more), Vec::<String>::new());
    assert_eq!(
        broken(r#"{"id": "2", "phase": "opened", "rows": [{"a": 1}, {"b": "text"}]}"#),
        [
            "answer.id was integer and is string",
            "answer.pace is gone",
            "answer.phase was =open and is =opened",
            "answer.rows[].a is sometimes missing",
            "answer.rows[].b was null and is string",
        ]
    );
}

//! The shape of an answer: which fields it has and what they are, without what they say. A word that programs look
//! at keeps its value.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

/// Fields whose values programs compare, or set and find again.
const KEPT: [&str; 16] = [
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

/// `{"field": SHAPE, "sometimes?": SHAPE}`, `[SHAPE]`, or what a scalar may be: `null|string`, `=open`.
pub fn of(value: &Value) -> Value {
    match value {
        Value::Null => json!("null"),
        Value::Bool(_) => json!("bool"),
        Value::Number(number) if number.is_f64() => json!("number"),
        Value::Number(_) => json!("integer"),
        Value::String(_) => json!("string"),
        Value::Array(elements) => {
            let elements = elements.iter().map(of);
            json!(
                elements
                    .reduce(|one, other| merge(&one, &other))
                    .into_iter()
                    .collect::<Vec<_>>()
            )
        }
        Value::Object(fields) => {
            let shapes = fields.iter().map(|(name, value)| {
                let kept = KEPT.contains(&name.as_str()) && !value.is_object() && !value.is_array();
                let shape = match value {
                    Value::String(word) if kept => json!(format!("={word}")),
                    value if kept => json!(format!("={value}")),
                    value => of(value),
                };
                (name.clone(), shape)
            });
            Value::Object(shapes.collect())
        }
    }
}

/// What fits both.
pub fn merge(one: &Value, other: &Value) -> Value {
    match (one, other) {
        _ if one == ANY || other == ANY => json!(ANY),
        (Value::Object(one), Value::Object(other)) => {
            let (one, other) = (fields(one), fields(other));
            let names: BTreeSet<&str> = one.keys().chain(other.keys()).copied().collect();
            let merged = names.into_iter().map(|name| {
                // An object that is `null` at times is as one that is missing at times.
                match (one.get(name).copied(), other.get(name).copied()) {
                    (Some((one, always)), Some((other, too)))
                        if one.is_string() == other.is_string()
                            || one != "null" && other != "null" =>
                    {
                        named(name, always && too, merge(one, other))
                    }
                    (Some((one, _)), Some((other, _))) => {
                        let shape = if one.is_string() { other } else { one };
                        named(name, false, shape.clone())
                    }
                    (Some((shape, _)), None) | (None, Some((shape, _))) => {
                        named(name, false, shape.clone())
                    }
                    (None, None) => unreachable!("it is a name of one of them"),
                }
            });
            Value::Object(merged.collect())
        }
        (Value::Array(one), Value::Array(other)) => match (&one[..], &other[..]) {
            ([one], [other]) => json!([merge(one, other)]),
            (one, other) => json!([one, other].concat()),
        },
        (Value::String(one), Value::String(other)) => {
            let all: BTreeSet<&str> = one.split('|').chain(other.split('|')).collect();
            json!(all.into_iter().collect::<Vec<_>>().join("|"))
        }
        _ => json!(ANY),
    }
}

fn named(name: &str, always: bool, shape: Value) -> (String, Value) {
    let mark = if always { "" } else { "?" };
    (format!("{name}{mark}"), shape)
}

/// Each with whether it is always there.
fn fields(shapes: &Map<String, Value>) -> BTreeMap<&str, (&Value, bool)> {
    let field = |(name, shape)| match str::strip_suffix(name, "?") {
        Some(name) => (name, (shape, false)),
        None => (name, (shape, true)),
    };
    shapes
        .iter()
        .map(|(name, shape)| (name.as_str(), shape))
        .map(field)
        .collect()
}

/// Notes what a program would miss that was written for `released`. More fields than that are no harm.
pub fn compare(released: &Value, today: &Value, at: &str, broken: &mut Vec<String>) {
    match (released, today) {
        _ if released == ANY => {}
        (Value::Object(released), Value::Object(today)) => {
            let today = fields(today);
            for (name, (shape, always)) in fields(released) {
                let at = format!("{at}.{name}");
                match today.get(name) {
                    Some((Value::String(null), _)) if !always && null == "null" => {}
                    Some((today, still)) => {
                        if always && !still {
                            broken.push(format!("{at} is missing at times"));
                        }
                        compare(shape, today, &at, broken);
                    }
                    None if always => broken.push(format!("{at} is gone")),
                    None => {}
                }
            }
        }
        (Value::Array(released), Value::Array(today)) => match (&released[..], &today[..]) {
            ([released], [today]) => compare(released, today, &format!("{at}[]"), broken),
            ([_], []) => broken.push(format!("{at} is empty")),
            _ => {}
        },
        (Value::String(released), Value::String(today)) => {
            let known: BTreeSet<&str> = released.split('|').collect();
            let fits =
                |kind: &str| known.contains(kind) || kind == "integer" && known.contains("number");
            if !today.split('|').all(fits) {
                broken.push(format!("{at} was {released} and is {today}"));
            }
        }
        (released, today) => broken.push(format!("{at} was {released} and is {today}")),
    }
}

#[test]
fn what_a_program_would_miss_is_named() {
    let shape = |text| of(&serde_json::from_str(text).expect("is JSON"));
    let released = shape(
        r#"{"id": 1, "pace": 0.5, "phase": "open", "rows": [{"a": 1, "b": null}, {"a": 2}]}"#,
    );
    let broken = |today| {
        let mut broken = Vec::new();
        compare(&released, &shape(today), "answer", &mut broken);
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
            "answer.rows[].a is missing at times",
            "answer.rows[].b was null and is string",
        ]
    );
}

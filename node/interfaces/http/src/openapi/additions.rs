//! Finds breaking changes between two OpenAPI documents. A client of the earlier one must work with the later one.

use serde_json::{Value, json};

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Request,
    Response,
}

struct Comparison<'d> {
    old: &'d Value,
    new: &'d Value,
    breaks: Vec<String>,
}

/// Returns each change that is more than an addition.
pub(crate) fn breaking_changes(old: &Value, new: &Value) -> Vec<String> {
    let mut comparison = Comparison { old, new, breaks: Vec::new() };
    for (path, methods) in fields(&old["paths"]) {
        for (method, operation) in fields(methods) {
            comparison.operation(&format!("{method} {path}"), operation, &new["paths"][path][method]);
        }
    }
    comparison.breaks
}

fn fields(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// Returns the items of a list, or a single value as one.
fn items(value: &Value) -> Vec<&Value> {
    match value {
        Value::Null => Vec::new(),
        Value::Array(items) => items.iter().collect(),
        item => vec![item],
    }
}

fn resolve<'d>(document: &'d Value, value: &'d Value) -> &'d Value {
    let target = value["$ref"].as_str().and_then(|path| document.pointer(&path[1..]));
    target.unwrap_or(value)
}

/// Merges the types, values and fields of a schema's `anyOf` and `oneOf` alternatives into one schema.
fn flatten(document: &Value, schema: &Value) -> Value {
    let schema = resolve(document, schema);
    let mut merged = if schema.is_object() { schema.clone() } else { json!({}) };
    let mut types: Vec<Value> = items(&schema["type"]).into_iter().cloned().collect();
    let mut values: Vec<Value> = [&schema["enum"], &schema["const"]].into_iter().flat_map(items).cloned().collect();
    for choice in [&schema["anyOf"], &schema["oneOf"]].into_iter().flat_map(items) {
        let choice = flatten(document, choice);
        types.extend(items(&choice["type"]).into_iter().cloned());
        values.extend(items(&choice["enum"]).into_iter().cloned());
        fields(&choice).for_each(|(key, value)| merged[key] = value.clone());
    }
    (merged["type"], merged["enum"]) = (types.into(), values.into());
    merged
}

/// Returns a schema with an operation's parameters as its fields, so that they can be compared like a request body.
fn parameters_schema(document: &Value, operation: &Value) -> Value {
    let mut object = json!({ "required": [] });
    for parameter in items(&operation["parameters"]) {
        let parameter = resolve(document, parameter);
        let name = &parameter["name"];
        object["properties"][name.as_str().unwrap()] = parameter["schema"].clone();
        if parameter["required"] == true {
            let required = object["required"].as_array_mut().unwrap();
            required.push(name.clone());
        }
    }
    object
}

impl Comparison<'_> {
    fn check(&mut self, is_ok: bool, at: &str, message: &str) {
        if !is_ok {
            self.breaks.push(format!("{at}: {message}"));
        }
    }

    fn operation(&mut self, at: &str, old: &Value, new: &Value) {
        if new.is_null() {
            return self.check(false, at, "is gone");
        }
        let keeps_name = old["operationId"] == new["operationId"];
        self.check(keeps_name, at, "has another name");
        let keeps_roles = items(&old["x-roles"]).iter().all(|role| items(&new["x-roles"]).contains(role));
        self.check(keeps_roles, at, "is for fewer roles");
        let old_params = parameters_schema(self.old, old);
        let new_params = parameters_schema(self.new, new);
        self.schema(at, Kind::Request, &old_params, &new_params);
        let adds_body = old["requestBody"].is_null() && !new["requestBody"].is_null();
        self.check(!adds_body, at, "needs a body");
        self.content(at, Kind::Request, &old["requestBody"], &new["requestBody"]);
        for (event, data) in fields(&old["x-events"]) {
            let at = format!("{at} {event}");
            self.schema(&at, Kind::Response, data, &new["x-events"][event]);
        }
        for (status, response) in fields(&old["responses"]) {
            let (at, current) = (format!("{at} {status}"), &new["responses"][status]);
            self.check(!current.is_null(), &at, "is gone");
            self.content(&at, Kind::Response, resolve(self.old, response), resolve(self.new, current));
        }
    }

    fn content(&mut self, at: &str, kind: Kind, old: &Value, new: &Value) {
        for (media, content) in fields(&old["content"]) {
            self.schema(&format!("{at} {media}"), kind, &content["schema"], &new["content"][media]["schema"]);
        }
    }

    fn schema(&mut self, at: &str, kind: Kind, old: &Value, new: &Value) {
        if old.is_null() || new.is_null() {
            return self.check(old.is_null(), at, "is gone");
        }
        let (old, new) = (flatten(self.old, old), flatten(self.new, new));
        // The receiver must accept everything that the sender may send.
        let (sent, accepted) = if kind == Kind::Request { (&old, &new) } else { (&new, &old) };
        for key in ["type", "enum"] {
            let (sent, accepted) = (items(&sent[key]), items(&accepted[key]));
            // An empty list means that anything is allowed.
            let fits = accepted.is_empty() || !sent.is_empty() && sent.iter().all(|item| accepted.contains(item));
            self.check(fits, at, &format!("has another {key}"));
        }
        let bound = |schema: &Value, key, default| schema[key].as_f64().unwrap_or(default);
        let is_within = bound(sent, "minimum", f64::MIN) >= bound(accepted, "minimum", f64::MIN)
            && bound(sent, "maximum", f64::MAX) <= bound(accepted, "maximum", f64::MAX);
        self.check(is_within, at, "has another range");
        for name in items(&accepted["required"]) {
            let is_always_sent = items(&sent["required"]).contains(&name);
            self.check(is_always_sent, at, &format!("{name} may be missing"));
        }
        for (name, field) in fields(&old["properties"]) {
            let at = format!("{at} .{name}");
            self.schema(&at, kind, field, &new["properties"][name]);
        }
        self.schema(&format!("{at} []"), kind, &old["items"], &new["items"]);
        for (index, item) in items(&old["prefixItems"]).into_iter().enumerate() {
            let at = format!("{at} [{index}]");
            self.schema(&at, kind, item, &new["prefixItems"][index]);
        }
    }
}

#[test]
fn only_additions_pass() {
    let body = |name: &str| json!({ "content": { "application/json": { "schema": { "$ref": format!("#/schemas/{name}") } } } });
    let thing = json!({
        "type": "object",
        "required": ["id"],
        "properties": { "id": { "type": "integer" }, "state": { "oneOf": [{ "const": "on" }, { "const": "off" }] } },
    });
    let old = json!({
        "paths": { "things": { "put": {
            "x-roles": ["operator", "sre"],
            "parameters": [{ "name": "dry", "schema": { "type": "boolean" } }],
            "requestBody": body("In"),
            "responses": { "200": body("Out") },
        } } },
        "schemas": { "In": thing, "Out": thing },
    });
    let states = |names: &[&str]| json!({ "enum": names });
    let dry = &old["paths"]["things"]["put"]["parameters"][0];
    let page = |required| json!([dry, { "name": "page", "required": required, "schema": {} }]);
    // Each case is: whether the change is compatible, a JSON pointer, and the new value there.
    for (passes, at, value) in [
        (true, "/paths/things/get", json!({})),
        (true, "/paths/things/put/parameters", page(false)),
        (true, "/schemas/In/properties/note", json!({ "type": "string" })),
        (true, "/schemas/In/required", json!([])),
        (true, "/schemas/In/properties/state", states(&["on", "off", "half"])),
        (true, "/schemas/Out/properties/note", json!({ "type": "string" })),
        (false, "/paths/things", json!({})),
        (false, "/paths/things/put/x-roles", json!(["operator"])),
        (false, "/paths/things/put/parameters", json!([])),
        (false, "/paths/things/put/parameters", page(true)),
        (false, "/paths/things/put/responses", json!({ "201": body("Out") })),
        (false, "/schemas/In/required", json!(["id", "state"])),
        (false, "/schemas/In/properties/state", states(&["on"])),
        (false, "/schemas/In/properties/id/maximum", json!(9)),
        (false, "/schemas/Out/required", json!([])),
        (false, "/schemas/Out/properties/state", Value::Null),
        (false, "/schemas/Out/properties/state", states(&["on", "off", "half"])),
        (false, "/schemas/Out/properties/id/type", json!("string")),
        (false, "/schemas/Out/properties/id/type", json!(["integer", "null"])),
    ] {
        let mut new = old.clone();
        let (parent, key) = at.rsplit_once('/').unwrap();
        new.pointer_mut(parent).unwrap()[key] = value.clone();
        let breaks = breaking_changes(&old, &new);
        assert_eq!(breaks.is_empty(), passes, "{at} = {value}: {breaks:?}");
    }
}

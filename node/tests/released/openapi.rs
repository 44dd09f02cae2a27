//! Compares the OpenAPI document with that of a release. Descriptions may change, and anything optional may be added.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};
use tools::local::{Local, Profile, Settings};

use super::ONSALE;
use super::ask::Caller;
use super::release::F52B6D6E;

const LOWER_BOUNDS: [&str; 3] = ["minimum", "minItems", "minLength"];
const UPPER_BOUNDS: [&str; 3] = ["maximum", "maxItems", "maxLength"];

#[test]
fn openapi_document_of_f52b6d6e_is_still_true() {
    let (released, today) = (F52B6D6E.json("openapi.json"), served(Path::new(ONSALE)));
    F52B6D6E.assert_kept(&differences(&released, &today));
}

/// Returns the document that a node of this program serves.
pub fn served(program: &Path) -> Value {
    let local = Local::start(Settings {
        executable: program.to_owned(),
        nodes: 1,
        profile: Profile::Fast,
        data: None,
        base: Default::default(),
    });
    let local = local.expect("a node starts");
    Caller::new(&local.nodes()[0].http_address).read(local.operator_key(), "/v1/openapi.json")
}

/// Lists the operations of a document with their paths and lower-case methods.
pub fn operations(document: &Value) -> impl Iterator<Item = (&str, &str, &Value)> {
    fields(&document["paths"]).flat_map(|(path, methods)| {
        fields(methods).map(move |(method, operation)| (path, method, operation))
    })
}

fn differences(released: &Value, today: &Value) -> Vec<String> {
    let mut comparison = Comparison {
        released,
        today,
        seen: BTreeSet::new(),
        broken: Vec::new(),
    };
    for (path, method, old) in operations(released) {
        let at = format!("{} {path}", method.to_uppercase());
        comparison.operation(old, &today["paths"][path][method], &at);
    }
    comparison.broken
}

/// A request must accept all that it did, and a response must still have all that it had.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    Request,
    Response,
}

struct Comparison<'a> {
    released: &'a Value,
    today: &'a Value,
    /// The pairs of named schemas that were compared already.
    seen: BTreeSet<(Direction, &'a str, &'a str)>,
    broken: Vec<String>,
}

impl<'a> Comparison<'a> {
    fn check(&mut self, is_kept: bool, at: &str, otherwise: &str) -> bool {
        if !is_kept {
            self.broken.push(format!("{at} {otherwise}"));
        }
        is_kept
    }

    fn operation(&mut self, old: &'a Value, new: &'a Value, at: &str) {
        if !self.check(!new.is_null(), at, "is gone") {
            return;
        }
        // Generated clients name their methods after it.
        let is_named = old["operationId"] == new["operationId"];
        self.check(is_named, at, "has another operationId");

        let parameters = |document: &'a Value, operation: &'a Value| -> Vec<&'a Value> {
            let listed = elements(&operation["parameters"]);
            listed.map(|one| resolve(document, one)).collect()
        };
        let (olds, news) = (parameters(self.released, old), parameters(self.today, new));
        let is_same =
            |one: &Value, other: &Value| one["name"] == other["name"] && one["in"] == other["in"];
        for old in &olds {
            let at = format!("{at} parameter {}", old["name"]);
            match news.iter().find(|new| is_same(old, new)) {
                Some(new) => self.schema(Direction::Request, &old["schema"], &new["schema"], &at),
                None => self.broken.push(format!("{at} is gone")),
            }
        }
        for new in news.iter().filter(|new| new["required"] == true) {
            let was = (olds.iter()).any(|old| is_same(old, new) && old["required"] == true);
            let at = format!("{at} parameter {}", new["name"]);
            self.check(was, &at, "is now required");
        }

        let (old_body, new_body) = (&old["requestBody"], &new["requestBody"]);
        let body = format!("{at} request");
        let may_omit = old_body["required"] == true || new_body["required"] != true;
        self.check(may_omit, &body, "now requires a body");
        self.content(Direction::Request, old_body, new_body, &body);
        for (status, response) in fields(&old["responses"]) {
            let (at, new) = (format!("{at} {status}"), &new["responses"][status]);
            if self.check(!new.is_null(), &at, "is gone") {
                self.content(Direction::Response, response, new, &at);
            }
        }
        for (name, event) in fields(&old["x-events"]) {
            let (at, new) = (format!("{at} event {name}"), &new["x-events"][name]);
            if self.check(!new.is_null(), &at, "is gone") {
                self.schema(Direction::Response, event, new, &at);
            }
        }
    }

    fn content(&mut self, direction: Direction, old: &'a Value, new: &'a Value, at: &str) {
        let (old, new) = (resolve(self.released, old), resolve(self.today, new));
        for (kind, old) in fields(&old["content"]) {
            let new = &new["content"][kind];
            if self.check(!new.is_null(), at, &format!("has no {kind}")) {
                self.schema(direction, &old["schema"], &new["schema"], at);
            }
        }
    }

    fn schema(&mut self, direction: Direction, old: &'a Value, new: &'a Value, at: &str) {
        if let (Some(old), Some(new)) = (old["$ref"].as_str(), new["$ref"].as_str())
            && !self.seen.insert((direction, old, new))
        {
            return;
        }
        let (olds, news) = (variants(self.released, old), variants(self.today, new));
        let (old_types, new_types) = (types(&olds), types(&news));
        let fits = match direction {
            Direction::Request => covers(&new_types, &old_types),
            Direction::Response => covers(&old_types, &new_types),
        };
        let changed = format!("was {old_types:?} and is {new_types:?}");
        if !self.check(fits, at, &changed) {
            return;
        }
        let (old_values, new_values) = (values(&olds), values(&news));
        if !new_values.is_empty() {
            let is_open = direction == Direction::Request && old_values.is_empty();
            self.check(!is_open, at, "now accepts only listed values");
            for value in &old_values {
                let lost = format!("has lost the value {value}");
                self.check(new_values.contains(value), at, &lost);
            }
        }
        // The variants of a union are matched by their types and their positions.
        for (position, old) in olds.iter().enumerate() {
            let is_alike = |other: &&&Value| !types(&[old]).is_disjoint(&types(&[other]));
            let rank = olds[..position].iter().filter(is_alike).count();
            if old["const"].is_null()
                && old["type"] != "null"
                && let Some(new) = news.iter().filter(is_alike).nth(rank)
            {
                self.variant(direction, old, new, at);
            }
        }
    }

    fn variant(&mut self, direction: Direction, old: &'a Value, new: &'a Value, at: &str) {
        for (name, field) in fields(&old["properties"]) {
            let (at, new) = (format!("{at}.{name}"), &new["properties"][name]);
            if self.check(!new.is_null(), &at, "is gone") {
                self.schema(direction, field, new, &at);
            }
        }
        let (stricter, looser, change) = match direction {
            Direction::Request => (old, new, "is now required"),
            Direction::Response => (new, old, "is now optional"),
        };
        for name in elements(&looser["required"]) {
            let is_required = elements(&stricter["required"]).any(|other| other == name);
            let name = name.as_str().expect("is a name");
            let is_gone = new["properties"][name].is_null();
            self.check(is_required || is_gone, &format!("{at}.{name}"), change);
        }
        for part in ["items", "additionalProperties"] {
            if old[part].is_object() {
                self.schema(direction, &old[part], &new[part], &format!("{at}[]"));
            }
        }
        for (index, item) in elements(&old["prefixItems"]).enumerate() {
            let at = format!("{at}[{index}]");
            self.schema(direction, item, &new["prefixItems"][index], &at);
        }
        if direction == Direction::Request {
            for (names, sign) in [(LOWER_BOUNDS, -1.0), (UPPER_BOUNDS, 1.0)] {
                for name in names {
                    let room = |of: &Value| of[name].as_f64().map_or(f64::MAX, |at| sign * at);
                    self.check(room(new) >= room(old), at, &format!("has a tighter {name}"));
                }
            }
        }
    }
}

fn fields(object: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let fields = object.as_object().into_iter().flatten();
    fields.map(|(name, value)| (name.as_str(), value))
}

fn elements(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn resolve<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    match value["$ref"].as_str() {
        Some(target) => resolve(document, document.pointer(&target[1..]).expect(target)),
        None => value,
    }
}

/// Returns the members of a union, or the schema itself.
fn variants<'a>(document: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    let schema = resolve(document, schema);
    let members = elements(&schema["anyOf"]).chain(elements(&schema["oneOf"]));
    let members: Vec<_> = members.flat_map(|one| variants(document, one)).collect();
    if members.is_empty() {
        vec![schema]
    } else {
        members
    }
}

fn types<'a>(variants: &[&'a Value]) -> BTreeSet<&'a str> {
    let of = |variant: &&'a Value| match &variant["type"] {
        Value::Array(names) => names.iter().filter_map(Value::as_str).collect(),
        name => vec![name.as_str().unwrap_or("any")],
    };
    variants.iter().flat_map(of).collect()
}

fn covers(wider: &BTreeSet<&str>, narrower: &BTreeSet<&str>) -> bool {
    let has = |name| wider.contains(name);
    let is_covered = |name: &&str| wider.contains(name) || *name == "integer" && has("number");
    has("any") || narrower.iter().all(is_covered)
}

/// Returns the values of an enum, in either notation.
fn values<'a>(variants: &[&'a Value]) -> Vec<&'a Value> {
    let of = |variant: &&'a Value| elements(&variant["enum"]).chain(variant.get("const"));
    variants.iter().flat_map(of).collect()
}

#[test]
fn openapi_comparison_names_each_breaking_change() {
    let body = |name: &str| {
        let schema = json!({"$ref": format!("#/components/schemas/{name}")});
        json!({"content": {"application/json": {"schema": schema}}})
    };
    let released = json!({
        "paths": {"/a": {"get": {}, "put": {
            "parameters": [{"in": "query", "name": "page", "schema": {"type": "integer"}}],
            "requestBody": body("In"),
            "responses": {"200": body("Out")},
        }}},
        "components": {"schemas": {
            "In": {"type": "object", "properties": {"note": {"type": "string"}}},
            "Out": {"type": "object", "required": ["id"], "properties": {
                "id": {"type": "integer"},
                "states": {"type": "array", "items": {"oneOf": [{"const": "open"}, {"const": "paid"}]}},
            }},
        }},
    });
    let changed = |parent: &str, name: &str, value: Value| {
        let mut today = released.clone();
        today.pointer_mut(parent).expect(parent)[name] = value;
        differences(&released, &today).join("; ")
    };
    let (path, page) = ("/paths/~1a", "/paths/~1a/put/parameters/0");
    let (input, output) = ("/components/schemas/In", "/components/schemas/Out");
    let (limits, outputs) = (&format!("{page}/schema"), &format!("{output}/properties"));
    let states = &format!("{outputs}/states");
    #[rustfmt::skip] // A table.
    let cases: [(&str, &str, Value, &str); 12] = [
        (output, "description", json!("New words."), ""),
        (outputs, "added", json!({"type": "string"}), ""),
        (states, "items", json!({"enum": ["paid", "open", "new"]}), ""),
        (path, "get", Value::Null, "GET /a is gone"),
        (page, "name", json!("cursor"), r#"PUT /a parameter "page" is gone"#),
        (page, "required", json!(true), r#"PUT /a parameter "page" is now required"#),
        (limits, "maximum", json!(9), r#"PUT /a parameter "page" has a tighter maximum"#),
        (input, "required", json!(["note"]), "PUT /a request.note is now required"),
        (output, "required", json!([]), "PUT /a 200.id is now optional"),
        (outputs, "id", Value::Null, "PUT /a 200.id is gone"),
        (outputs, "id", json!({"type": "string"}), r#"PUT /a 200.id was {"integer"} and is {"string"}"#),
        (states, "items", json!({"enum": ["open"]}), r#"PUT /a 200.states[] has lost the value "paid""#),
    ];
    for (parent, name, value, expected) in cases {
        assert_eq!(changed(parent, name, value), expected);
    }
}

//! The OpenAPI 3.1 document, made from the table of routes and the structs that its handlers read and write.
//! `node/interfaces/http/openapi.json` is its frozen copy.

#[cfg(test)]
mod additions;
#[cfg(test)]
mod manual;

use actix_web::http::Method;
use onsale_api::aliases::standard_route;
use onsale_api::problem::Problem;
use onsale_auth::role::Role;
use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

use crate::aliases;
use crate::message_ids::MessageId;
use crate::route_table::{About, RouteTable, Row};

const SCHEMAS: &str = "/components/schemas";
/// The place of requests' schemas while they are made. A struct that travels both ways has other required fields in each.
const INPUTS: &str = "/components/inputs";

const INTRODUCTION: &str = "The API for organisers, box offices and operators. Partners sell through gRPC. You can \
     send requests to any node. Amounts are in minor currency units unless a field says \
     otherwise, and timestamps use RFC 3339. Later versions only add to the API, so ignore \
     fields that you do not recognise.";

struct Schemas {
    inputs: SchemaGenerator,
    outputs: SchemaGenerator,
}

pub(crate) fn document(rows: &RouteTable) -> Value {
    let at = |path: &'static str| {
        SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = path.into())
    };
    let mut schemas = Schemas {
        inputs: at(INPUTS).for_deserialize().into_generator(),
        outputs: at(SCHEMAS).for_serialize().into_generator(),
    };
    let (mut paths, mut parts) = (json!({}), Vec::new());
    for row in rows.iter() {
        let method = row.method.as_str().to_lowercase();
        let mut released = operation(row, &mut schemas);
        if let Some(standard) = standard_route(row.path) {
            paths[standard][&method] = released.clone();
            paths[standard][&method]["operationId"] = name(&row.method, standard).into();
            aliases::deprecate(&mut released, standard);
        }
        paths[row.path][&method] = released;
        parts.push(json!({ "name": row.about.part }));
    }
    parts.dedup();
    let problem = schemas.outputs.subschema_for::<Problem>();
    let message_ids = schemas.outputs.subschema_for::<Vec<MessageId>>();
    let mut named = schemas.outputs.take_definitions(true);
    named["Problem"]["properties"]["message_ids"] = message_ids.into();
    for schema in named.values_mut().filter_map(Value::as_object_mut) {
        // A later version may add fields.
        schema.retain(|key, value| key != "additionalProperties" || *value != false);
    }
    let inputs = schemas.inputs.take_definitions(true).into_iter();
    named.extend(inputs.map(|(name, schema)| (name + "Input", schema)));
    let mut document = json!({
        "openapi": "3.1.0",
        "info": { "title": "Onsale", "version": env!("CARGO_PKG_VERSION"), "description": INTRODUCTION },
        "tags": parts,
        "security": [{ "key": [] }],
        "paths": paths,
        "components": {
            "schemas": named,
            "securitySchemes": { "key": { "type": "http", "scheme": "bearer", "description": "An API key or an access token." } },
            "parameters": { "IdempotencyKey": {
                "name": "Idempotency-Key",
                "in": "header",
                "description": "A UUIDv7. A sale command that is retried with the same key takes effect only \
                     once.",
                "schema": { "type": "string", "pattern": "^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$" },
            } },
            "responses": { "Problem": {
                "description": "An error (RFC 9457). If the reason is UNKNOWN_OUTCOME, the command may \
                     still take effect.",
                "content": { "application/problem+json": { "schema": problem } },
            } },
        },
    });
    aliases::describe_fields(&mut document["components"]["schemas"]);
    point_at_inputs(&mut document);
    document
}

fn operation(row: &Row, schemas: &mut Schemas) -> Value {
    let About {
        part,
        summary,
        takes,
        answers,
        ..
    } = &row.about;
    let mut operation = json!({
        "operationId": name(&row.method, row.path),
        "tags": [part],
        "summary": summary,
        "parameters": parameters(row, &mut schemas.inputs),
        "responses": { "default": { "$ref": "#/components/responses/Problem" } },
    });
    match row.policy {
        None => operation["security"] = json!([]),
        Some(policy) => {
            let roles = Role::ALL.into_iter().filter(|role| role.may(policy.right));
            operation["x-right"] = policy.right.name().into();
            operation["x-roles"] = roles.map(Role::name).collect();
        }
    }
    let file = || json!({ "type": "string" });
    for (media, shape) in takes {
        let schema = shape.map_or_else(file, |shape| shape(&mut schemas.inputs).into());
        operation["requestBody"]["required"] = true.into();
        operation["requestBody"]["content"][media]["schema"] = schema;
    }
    for (status, media, shape) in answers {
        let schema = shape.map_or_else(file, |shape| shape(&mut schemas.outputs).into());
        let response = &mut operation["responses"][status.to_string()];
        response["description"] = if *status < 400 { "Success." } else { "Error." }.into();
        response["content"][media]["schema"] = schema;
    }
    for (event, shape) in &row.about.events {
        operation["x-events"][event] = shape(&mut schemas.outputs).into();
    }
    if answers.is_empty() {
        operation["responses"]["204"] = json!({ "description": "Success." });
    }
    operation
}

/// Names an operation after its method and path: `get_events_by_event_id_seats`.
fn name(method: &Method, path: &str) -> String {
    let path = path.strip_prefix("/v1").unwrap_or(path);
    let words = path
        .replace('{', "by_")
        .replace('}', "")
        .replace(['/', '-', '.'], "_");
    method.as_str().to_lowercase() + &words
}

fn parameters(row: &Row, inputs: &mut SchemaGenerator) -> Vec<Value> {
    let in_path = row
        .path
        .split('/')
        .filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let in_path = in_path.map(|name| {
        let schema = match name {
            "event_id" | "node_id" | "group_id" | "index" | "place" | "sequence" => {
                json!({ "type": "integer", "minimum": 0 })
            }
            "order_id" | "hold_id" | "debt_id" | "hall_id" | "till_id" => {
                json!({ "type": "string", "format": "uuid" })
            }
            "report" => inputs.subschema_for::<onsale_api::reports::Report>().into(),
            _ => json!({ "type": "string" }),
        };
        json!({ "name": name, "in": "path", "required": true, "schema": schema })
    });
    let mut parameters: Vec<Value> = in_path.collect();
    let query = row
        .about
        .query
        .map(|shape| Value::from(shape(inputs)))
        .unwrap_or_default();
    for (name, schema) in query["properties"].as_object().into_iter().flatten() {
        let required = query["required"]
            .as_array()
            .is_some_and(|names| names.contains(&json!(name)));
        let mut parameter = json!({ "name": name, "in": "query", "required": required, "schema": without_null(schema) });
        if let Some(description) = parameter["schema"]
            .as_object_mut()
            .and_then(|schema| schema.remove("description"))
        {
            parameter["description"] = description;
        }
        parameters.push(parameter);
    }
    if row.method != Method::GET && row.policy.is_some() {
        parameters.push(json!({ "$ref": "#/components/parameters/IdempotencyKey" }));
    }
    parameters
}

/// A query string has no null: an optional parameter is left out.
fn without_null(schema: &Value) -> Value {
    let mut schema = schema.clone();
    if let Some(fields) = schema.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
        if let Some(Value::Array(types)) = fields.get("type") {
            fields["type"] = types[0].clone();
        }
        if let Some(Value::Array(mut choices)) = fields.remove("anyOf")
            && let Value::Object(first) = choices.swap_remove(0)
        {
            fields.extend(first);
        }
    }
    schema
}

fn point_at_inputs(value: &mut Value) {
    match value {
        Value::String(text) => {
            if let Some(name) = text
                .strip_prefix('#')
                .and_then(|path| path.strip_prefix(INPUTS))
            {
                *text = format!("#{SCHEMAS}{name}Input");
            }
        }
        Value::Array(values) => values.iter_mut().for_each(point_at_inputs),
        Value::Object(fields) => fields.values_mut().for_each(point_at_inputs),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::routes::OPENAPI;

    const FROZEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/openapi.json");

    fn must_only_add_to(earlier: &str) {
        let [earlier, now] =
            [earlier, &OPENAPI].map(|text| serde_json::from_str(text).expect("is JSON"));
        let breaks = additions::breaks(&earlier, &now);
        assert!(breaks.is_empty(), "{}", breaks.join("\n"));
    }

    /// After a change that is meant: `OPENAPI=write cargo test --workspace openapi`. That, too, takes only additions.
    #[test]
    fn each_change_of_the_document_is_seen() {
        if std::env::var_os("OPENAPI").is_some() {
            if let Ok(frozen) = fs::read_to_string(FROZEN) {
                must_only_add_to(&frozen);
            }
            fs::write(FROZEN, &*OPENAPI).unwrap();
        }
        assert!(
            fs::read_to_string(FROZEN).unwrap() == *OPENAPI,
            "{FROZEN} differs: see this test"
        );
    }

    #[test]
    fn nothing_is_gone_that_a_release_described() {
        let releases =
            fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/released")).unwrap();
        for release in releases.map(|entry| entry.unwrap().path()) {
            // The first release had no document: its recorded calls stand for one.
            if release.is_dir() && !release.ends_with("de4af26") {
                must_only_add_to(
                    &fs::read_to_string(release.join("openapi.json")).expect("has a document"),
                );
            }
        }
    }

    #[test]
    fn no_two_structs_share_a_name() {
        let document = document(&crate::routes::rows());
        for name in document["components"]["schemas"]
            .as_object()
            .unwrap()
            .keys()
        {
            assert!(
                !name.contains(|letter: char| letter.is_ascii_digit()),
                "{name}: give one `schemars(rename)`"
            );
        }
    }
}

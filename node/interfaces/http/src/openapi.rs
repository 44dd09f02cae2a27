//! Generates the OpenAPI 3.1 document from the declared operations.
//! Only tests run this: a node serves the checked-in copy, `node/interfaces/http/openapi.json`.

mod additions;
mod generators;
mod manual;

use std::sync::LazyLock;

use onsale_api::operation::{Description, Docs};
use onsale_api::operations;
use onsale_api::problem::Problem;
use onsale_auth::role::Role;
use onsale_units::message::MessageId;
use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

const SCHEMAS: &str = "/components/schemas";
/// The temporary location of request schemas. They are generated separately, because a struct has different required
/// fields in a request and in a response.
const INPUTS: &str = "/components/inputs";

const INTRODUCTION: &str = "The API for organisers, box offices and operators. Partners sell through gRPC. You can \
     send requests to any node. Amounts are in minor currency units unless a field says \
     otherwise, and timestamps use RFC 3339. Later versions only add to the API, so ignore \
     fields that you do not recognise.";

struct Schemas {
    inputs: SchemaGenerator,
    outputs: SchemaGenerator,
}

/// The document as it is published.
static OPENAPI: LazyLock<String> = LazyLock::new(|| generators::publish(document()));

fn document() -> Value {
    let settings_at =
        |path: &'static str| SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = path.into());
    let mut schemas = Schemas {
        inputs: settings_at(INPUTS).for_deserialize().into_generator(),
        outputs: settings_at(SCHEMAS).for_serialize().into_generator(),
    };
    let (mut paths, mut tags) = (json!({}), Vec::new());
    for (route, docs) in operations::documented() {
        let method = route.method.to_lowercase();
        paths[route.path][&method] = operation(&route, &docs, &mut schemas);
        tags.push(json!({ "name": docs.tag }));
    }
    tags.dedup();
    let problem = schemas.outputs.subschema_for::<Problem>();
    let message_ids = schemas.outputs.subschema_for::<Vec<MessageId>>();
    let mut definitions = schemas.outputs.take_definitions(true);
    definitions["Problem"]["properties"]["message_ids"] = message_ids.into();
    for schema in definitions.values_mut().filter_map(Value::as_object_mut) {
        // A later version may add fields.
        schema.retain(|key, value| key != "additionalProperties" || *value != false);
    }
    let inputs = schemas.inputs.take_definitions(true).into_iter();
    definitions.extend(inputs.map(|(name, schema)| (name + "Input", schema)));
    let mut document = json!({
        "openapi": "3.1.0",
        "info": { "title": "Onsale", "version": env!("CARGO_PKG_VERSION"), "description": INTRODUCTION },
        "tags": tags,
        "security": [{ "key": [] }],
        "paths": paths,
        "components": {
            "schemas": definitions,
            "securitySchemes": { "key": { "type": "http", "scheme": "bearer", "description": "An API key or an access token." } },
            "parameters": { "IdempotencyKey": {
                "name": "Idempotency-Key",
                "in": "header",
                "description": "A UUIDv7. A sale command that is retried with the same key takes effect only once.",
                "schema": { "type": "string", "pattern": "^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$" },
            } },
            "responses": { "Problem": {
                "description": "An error (RFC 9457). If the reason is UNKNOWN_OUTCOME, the command may \
                     still take effect.",
                "content": { "application/problem+json": { "schema": problem } },
            } },
        },
    });
    rewrite_input_refs(&mut document);
    document
}

fn operation(route: &Description, docs: &Docs, schemas: &mut Schemas) -> Value {
    let Docs { tag, summary, bodies, responses, events, .. } = docs;
    let mut operation = json!({
        "operationId": operation_id(route.method, route.path),
        "tags": [tag],
        "summary": summary,
        "parameters": parameters(route, docs, &mut schemas.inputs),
        "responses": { "default": { "$ref": "#/components/responses/Problem" } },
    });
    match route.policy {
        None => operation["security"] = json!([]),
        Some(policy) => {
            let roles = Role::ALL.into_iter().filter(|role| role.may(policy.right));
            operation["x-right"] = policy.right.name().into();
            operation["x-roles"] = roles.map(Role::name).collect();
        }
    }
    let file = || json!({ "type": "string" });
    for (media, generate) in bodies {
        let schema = generate.map_or_else(file, |generate| generate(&mut schemas.inputs).into());
        operation["requestBody"]["required"] = true.into();
        operation["requestBody"]["content"][media]["schema"] = schema;
    }
    for (status, media, generate) in responses {
        let schema = generate.map_or_else(file, |generate| generate(&mut schemas.outputs).into());
        let response = &mut operation["responses"][status.to_string()];
        response["description"] = if *status < 400 { "Success." } else { "Error." }.into();
        response["content"][media]["schema"] = schema;
    }
    for (event, generate) in events {
        operation["x-events"][event] = generate(&mut schemas.outputs).into();
    }
    if responses.is_empty() {
        operation["responses"]["204"] = json!({ "description": "Success." });
    }
    operation
}

/// Names an operation after its method and path: `get_events_by_event_id_seats`.
fn operation_id(method: &str, path: &str) -> String {
    let path = path.strip_prefix("/v1").unwrap_or(path);
    let words = path.replace('{', "by_").replace('}', "").replace(['/', '-', '.'], "_");
    method.to_lowercase() + &words
}

fn parameters(route: &Description, docs: &Docs, inputs: &mut SchemaGenerator) -> Vec<Value> {
    let in_path = route.path.split('/').filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'));
    let in_path = in_path.map(|name| {
        let schema = match name {
            "event_id" | "actor_id" | "node_id" | "group_id" | "index" | "card_number" | "tag_id" | "place"
            | "sequence" | "partner_id" => {
                json!({ "type": "integer", "minimum": 0 })
            }
            "order_id" | "hold_id" | "debt_id" | "hall_id" | "till_id" | "customer_id" => {
                json!({ "type": "string", "format": "uuid" })
            }
            "report" => inputs.subschema_for::<onsale_api::reports::Report>().into(),
            _ => json!({ "type": "string" }),
        };
        json!({ "name": name, "in": "path", "required": true, "schema": schema })
    });
    let mut parameters: Vec<Value> = in_path.collect();
    let query = docs.query.map(|generate| Value::from(generate(inputs))).unwrap_or_default();
    for (name, schema) in query["properties"].as_object().into_iter().flatten() {
        let required = query["required"].as_array().is_some_and(|names| names.contains(&json!(name)));
        let mut parameter =
            json!({ "name": name, "in": "query", "required": required, "schema": without_null(schema) });
        if let Some(description) = parameter["schema"].as_object_mut().and_then(|schema| schema.remove("description")) {
            parameter["description"] = description;
        }
        parameters.push(parameter);
    }
    if route.method != "GET" && route.policy.is_some() {
        parameters.push(json!({ "$ref": "#/components/parameters/IdempotencyKey" }));
    }
    parameters
}

/// Removes null from a schema, because a query string omits an optional parameter instead.
fn without_null(schema: &Value) -> Value {
    let mut schema = schema.clone();
    if let Some(fields) = schema.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
        // schemars lists the non-null alternative first.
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

fn rewrite_input_refs(value: &mut Value) {
    match value {
        Value::String(text) => {
            if let Some(name) = text.strip_prefix('#').and_then(|path| path.strip_prefix(INPUTS)) {
                *text = format!("#{SCHEMAS}{name}Input");
            }
        }
        Value::Array(values) => values.iter_mut().for_each(rewrite_input_refs),
        Value::Object(fields) => fields.values_mut().for_each(rewrite_input_refs),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const CHECKED_IN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/openapi.json");

    /// The changes since the latest release that have an upgrade step in CHANGELOG.md.
    const ANNOUNCED: [&str; 2] = [
        "get /v1/events/{event_id}/orders/{order_id}/timeline 200 application/json .steps [] .kind: has another enum",
        "get /v1/events/{event_id}/products 200 application/json .products [] .kind: has another enum",
    ];

    fn assert_breaks(earlier: &str, expected: &[&str]) {
        let [earlier, current] = [earlier, &OPENAPI].map(|text| serde_json::from_str(text).expect("is JSON"));
        let breaks = additions::breaking_changes(&earlier, &current);
        assert!(breaks == expected, "{}", breaks.join("\n"));
    }

    /// After an intended change, run `OPENAPI=write cargo test --workspace openapi`. It accepts only additions.
    #[test]
    fn checked_in_document_is_up_to_date() {
        if std::env::var_os("OPENAPI").is_some() {
            if let Ok(checked_in) = fs::read_to_string(CHECKED_IN) {
                assert_breaks(&checked_in, &[]);
            }
            fs::write(CHECKED_IN, &*OPENAPI).unwrap();
        }
        assert!(fs::read_to_string(CHECKED_IN).unwrap() == *OPENAPI, "{CHECKED_IN} differs: see this test");
    }

    #[test]
    fn document_is_compatible_with_the_latest_release() {
        let released = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/released/300094dd/openapi.json");
        assert_breaks(&fs::read_to_string(released).unwrap(), &ANNOUNCED);
    }

    #[test]
    fn no_two_structs_share_a_name() {
        let document = document();
        let schemas = document["components"]["schemas"].as_object().unwrap();
        for name in schemas.keys() {
            // schemars tells apart types with the same name by appending a number.
            assert!(!name.contains(|letter: char| letter.is_ascii_digit()), "{name}: give one `schemars(rename)`");
        }
    }
}

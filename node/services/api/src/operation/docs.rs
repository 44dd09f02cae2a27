//! What the OpenAPI document says about an operation.

use schemars::{JsonSchema, Schema, SchemaGenerator};

use crate::reports::{CSV, NDJSON, XLSX};

const JSON: &str = "application/json";

pub type SchemaFn = fn(&mut SchemaGenerator) -> Schema;

#[derive(Default)]
pub struct Docs {
    pub tag: &'static str,
    pub summary: &'static str,
    /// The struct whose fields are the query parameters.
    pub query: Option<SchemaFn>,
    /// The request bodies by media type. A body without a schema is a file.
    pub bodies: Vec<(&'static str, Option<SchemaFn>)>,
    /// The status, media type and schema of each response. If there are none, the operation returns 204.
    pub responses: Vec<(u16, &'static str, Option<SchemaFn>)>,
    /// The server-sent events of a stream, by name.
    pub events: Vec<(&'static str, SchemaFn)>,
}

impl Docs {
    pub(crate) fn new(tag: &'static str, summary: &'static str) -> Docs {
        Docs { tag, summary: summary.trim(), ..Docs::default() }
    }

    pub(crate) fn with(self, change: fn(Docs) -> Docs) -> Docs {
        change(self)
    }

    pub(crate) fn query<Q: JsonSchema>(self) -> Docs {
        Docs { query: Some(Q::json_schema), ..self }
    }

    pub(crate) fn body<B: JsonSchema>(self) -> Docs {
        self.body_as::<B>(JSON)
    }

    pub(crate) fn body_as<B: JsonSchema>(mut self, media: &'static str) -> Docs {
        self.bodies.push((media, Some(SchemaGenerator::subschema_for::<B>)));
        self
    }

    pub(crate) fn file_body(mut self, media: &'static str) -> Docs {
        self.bodies.push((media, None));
        self
    }

    pub(crate) fn response<R: JsonSchema>(self) -> Docs {
        self.response_with_status::<R>(200)
    }

    pub(crate) fn response_with_status<R: JsonSchema>(mut self, status: u16) -> Docs {
        self.responses.push((status, JSON, Some(SchemaGenerator::subschema_for::<R>)));
        self
    }

    /// Says that the response has the status 201 instead of 200.
    pub(crate) fn created(mut self) -> Docs {
        self.responses.iter_mut().for_each(|(status, ..)| *status = 201);
        self
    }

    pub(crate) fn file_response(mut self, media: &'static str) -> Docs {
        self.responses.push((200, media, None));
        self
    }

    /// Adds the formats in which a table is exported.
    pub(crate) fn exports(self) -> Docs {
        self.file_response(XLSX).file_response(CSV).file_response(NDJSON)
    }

    pub(crate) fn streams<D: JsonSchema>(mut self, event: &'static str) -> Docs {
        self.events.push((event, SchemaGenerator::subschema_for::<D>));
        self.file_response("text/event-stream")
    }
}

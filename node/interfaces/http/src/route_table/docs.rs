//! A builder for the OpenAPI description of one route: its summary, query, body and responses.

use schemars::{JsonSchema, Schema, SchemaGenerator};

const JSON: &str = "application/json";

/// Generates the schema of a Rust type.
pub type SchemaFn = fn(&mut SchemaGenerator) -> Schema;

#[derive(Default)]
pub struct RouteDocs {
    pub tag: &'static str,
    pub summary: &'static str,
    /// The struct whose fields are the query parameters.
    pub query: Option<SchemaFn>,
    /// The request bodies by media type. A body without a schema is a file.
    pub bodies: Vec<(&'static str, Option<SchemaFn>)>,
    /// The status, media type and schema of each response. If there are none, the route returns 204.
    pub responses: Vec<(u16, &'static str, Option<SchemaFn>)>,
    /// The server-sent events of a stream, by name.
    pub events: Vec<(&'static str, SchemaFn)>,
}

/// A route that is not in the table yet. The workspace denies `unused_must_use`, so it must end with `summary`.
#[must_use = "call `summary` to add the route to the table"]
pub struct RouteBuilder<'r> {
    docs: RouteDocs,
    add: Box<dyn FnOnce(RouteDocs) + 'r>,
}

impl<'r> RouteBuilder<'r> {
    pub fn new(tag: &'static str, add: impl FnOnce(RouteDocs) + 'r) -> RouteBuilder<'r> {
        let docs = RouteDocs { tag, ..RouteDocs::default() };
        RouteBuilder { docs, add: Box::new(add) }
    }

    pub fn query<Q: JsonSchema>(mut self) -> Self {
        self.docs.query = Some(Q::json_schema);
        self
    }

    pub fn body<B: JsonSchema>(self) -> Self {
        self.body_as::<B>(JSON)
    }

    pub(crate) fn body_as<B: JsonSchema>(mut self, media: &'static str) -> Self {
        self.docs.bodies.push((media, Some(SchemaGenerator::subschema_for::<B>)));
        self
    }

    pub(crate) fn file_body(mut self, media: &'static str) -> Self {
        self.docs.bodies.push((media, None));
        self
    }

    pub fn response<A: JsonSchema>(self) -> Self {
        self.add_response(200, JSON, Some(SchemaGenerator::subschema_for::<A>))
    }

    pub fn creates<A: JsonSchema>(self) -> Self {
        self.add_response(201, JSON, Some(SchemaGenerator::subschema_for::<A>))
    }

    /// Declares an error response that is not in the format of RFC 9457.
    pub(crate) fn error_response<R: JsonSchema>(self, status: u16) -> Self {
        self.add_response(status, JSON, Some(SchemaGenerator::subschema_for::<R>))
    }

    pub(crate) fn file_response(self, media: &'static str) -> Self {
        self.add_response(200, media, None)
    }

    /// Declares a server-sent event and the type of its data.
    pub fn streams<D: JsonSchema>(mut self, event: &'static str) -> Self {
        self.docs.events.push((event, SchemaGenerator::subschema_for::<D>));
        self.file_response("text/event-stream")
    }

    fn add_response(mut self, status: u16, media: &'static str, schema: Option<SchemaFn>) -> Self {
        self.docs.responses.push((status, media, schema));
        self
    }

    /// Sets the summary, and adds the route to the table.
    pub fn summary(self, summary: &'static str) {
        (self.add)(RouteDocs { summary, ..self.docs });
    }
}

//! The description of one route: what it does, takes and answers.

use schemars::{JsonSchema, Schema, SchemaGenerator};

const JSON: &str = "application/json";

/// Makes the schema of a Rust type.
pub type Shape = fn(&mut SchemaGenerator) -> Schema;

#[derive(Default)]
pub struct About {
    pub part: &'static str,
    pub summary: &'static str,
    /// Each field of it is a parameter.
    pub query: Option<Shape>,
    /// The request bodies by media type. A body without a shape is a file.
    pub takes: Vec<(&'static str, Option<Shape>)>,
    /// Status, media type and shape. A route without any answers 204.
    pub answers: Vec<(u16, &'static str, Option<Shape>)>,
    /// The server-sent events of a stream, by name.
    pub events: Vec<(&'static str, Shape)>,
}

/// A row that is not in the table yet. The workspace denies `unused_must_use`, so a route without `says` does not compile.
#[must_use = "a route needs its description: end the row with `says`"]
pub struct Draft<'r> {
    about: About,
    add: Box<dyn FnOnce(About) + 'r>,
}

impl<'r> Draft<'r> {
    pub fn new(part: &'static str, add: impl FnOnce(About) + 'r) -> Draft<'r> {
        let about = About {
            part,
            ..About::default()
        };
        Draft {
            about,
            add: Box::new(add),
        }
    }

    /// Names the struct that the query string is read into.
    pub fn asks<Q: JsonSchema>(mut self) -> Self {
        self.about.query = Some(Q::json_schema);
        self
    }

    pub fn takes<B: JsonSchema>(self) -> Self {
        self.takes_as::<B>(JSON)
    }

    pub fn takes_as<B: JsonSchema>(mut self, media: &'static str) -> Self {
        self.about
            .takes
            .push((media, Some(SchemaGenerator::subschema_for::<B>)));
        self
    }

    pub fn takes_file(mut self, media: &'static str) -> Self {
        self.about.takes.push((media, None));
        self
    }

    pub fn answers<A: JsonSchema>(self) -> Self {
        self.answering(200, JSON, Some(SchemaGenerator::subschema_for::<A>))
    }

    pub fn creates<A: JsonSchema>(self) -> Self {
        self.answering(201, JSON, Some(SchemaGenerator::subschema_for::<A>))
    }

    /// Names a refusal that is not a problem of RFC 9457.
    pub fn refuses<R: JsonSchema>(self, status: u16) -> Self {
        self.answering(status, JSON, Some(SchemaGenerator::subschema_for::<R>))
    }

    pub fn answers_file(self, media: &'static str) -> Self {
        self.answering(200, media, None)
    }

    /// Names a server-sent event, and the struct that its data is.
    pub fn streams<D: JsonSchema>(mut self, event: &'static str) -> Self {
        self.about
            .events
            .push((event, SchemaGenerator::subschema_for::<D>));
        self.answers_file("text/event-stream")
    }

    fn answering(mut self, status: u16, media: &'static str, shape: Option<Shape>) -> Self {
        self.about.answers.push((status, media, shape));
        self
    }

    /// Gives the route its sentence, and puts it into the table.
    pub fn says(self, summary: &'static str) {
        (self.add)(About {
            summary,
            ..self.about
        });
    }
}

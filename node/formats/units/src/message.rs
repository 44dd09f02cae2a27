//! Sentences that clients can translate: each has an ID, and an English template in `messages.ftl`.
//!
//! A [`Message`] carries its IDs from `message!` to the response, where [`to_json`] lists them. Formatting it into a
//! string drops them, so build longer texts with its methods.

mod catalogue;
mod json;

use std::borrow::{Borrow, Cow};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::{fmt, io};

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use self::catalogue::{Part, Style, TEMPLATES};
pub use self::json::{ids_in, listed_ids, to_json};

/// Returns the [`Message`] with an ID. Arguments follow the order of the template, and may be messages themselves.
#[macro_export]
macro_rules! message {
    ($id:literal) => {
        $crate::message::render($id, &[])
    };
    ($id:expr, $($value:expr),+ $(,)?) => {{
        use $crate::message::Argument as _;
        $crate::message::render($id, &[$($value.to_argument()),+])
    }};
}

/// An English text, with the IDs of the sentences in it that have one. It compares, prints and appears in JSON as
/// its text.
#[derive(Clone, Default)]
pub struct Message {
    text: String,
    ids: Vec<MessageId>,
}

/// The ID and arguments of a sentence in the response, for translating it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MessageId {
    pub id: String,
    /// The values in the sentence. A value can be the text of another message.
    pub arguments: BTreeMap<String, String>,
    /// The sentence in English, as it appears in the response.
    pub text: String,
}

impl Message {
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the English alone, for a reader that does not translate.
    pub fn into_text(self) -> String {
        self.text
    }

    pub fn ids(&self) -> &[MessageId] {
        &self.ids
    }

    /// Puts a prefix and a colon before the text, such as the name of a field.
    pub fn prefixed(mut self, prefix: impl fmt::Display) -> Message {
        self.text = format!("{prefix}: {}", self.text);
        self
    }

    pub fn join(parts: impl IntoIterator<Item = Message>, separator: &str) -> Message {
        let (texts, ids): (Vec<_>, Vec<_>) = parts.into_iter().map(|part| (part.text, part.ids)).unzip();
        Message::quoting(texts.join(separator), &ids.concat())
    }

    /// Returns a text with the IDs, among `known`, of the sentences that a client can find in it: a line, the part
    /// after a prefix, or an argument of such a sentence. Other IDs may reveal what the text withholds.
    pub fn quoting(text: impl Into<String>, known: &[MessageId]) -> Message {
        let (text, mut ids) = (text.into(), Vec::new());
        let mut pending = vec![text.as_str()];
        while let Some(part) = pending.pop() {
            for sentence in sentences(part) {
                if let Some(id) = known.iter().find(|id| id.text == sentence)
                    && !ids.contains(id)
                {
                    pending.extend(id.arguments.values().map(String::as_str));
                    ids.push(id.clone());
                }
            }
        }
        Message { text, ids }
    }

    /// Gives another wording the same ID.
    pub fn reworded(mut self, text: String) -> Message {
        if let Some(own) = self.ids.iter_mut().find(|id| id.text == self.text) {
            own.text.clone_from(&text);
        }
        Message::quoting(text, &self.ids)
    }

    /// Takes precedence over [`Argument::to_argument`], so that a message keeps its IDs inside another.
    #[doc(hidden)]
    pub fn to_argument(&self) -> Message {
        self.clone()
    }
}

/// Returns each line of a text, with and without prefixes such as `name: `.
fn sentences(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.match_indices(": ").map(move |(at, _)| &line[at + 2..]).chain([line]))
}

#[doc(hidden)]
pub trait Argument: fmt::Display {
    fn to_argument(&self) -> Message {
        self.to_string().into()
    }
}

impl<T: fmt::Display + ?Sized> Argument for T {}

/// Gives a sentence an ID, provided that the catalogue lists the ID.
pub fn tag(id: &str, text: impl Into<String>) -> Message {
    let text = text.into();
    let own =
        TEMPLATES.contains_key(id).then(|| MessageId { id: id.into(), arguments: BTreeMap::new(), text: text.clone() });
    Message { text, ids: Vec::from_iter(own) }
}

#[doc(hidden)]
pub fn render(id: &str, values: &[Message]) -> Message {
    debug_assert!(TEMPLATES.contains_key(id), "messages.ftl lacks {id}");
    let Some(parts) = TEMPLATES.get(id) else { return id.into() };
    let (mut text, mut arguments, mut rest) = (String::new(), BTreeMap::new(), values.iter());
    for part in parts {
        match *part {
            Part::Text(words) => text.push_str(words),
            Part::Argument(name, style) => {
                let value = rest.next().map_or("", Message::as_str);
                let value = match style {
                    Style::Plain => value.to_owned(),
                    Style::Quoted => format!("{value:?}"),
                    Style::Cut { chars_max } => format!("{value:.chars_max$}"),
                };
                text.push_str(&value);
                arguments.insert(name.to_owned(), value);
            }
        }
    }
    let shown = |value: &&Message| arguments.values().any(|argument| *argument == value.text);
    let nested = Vec::from_iter(values.iter().filter(shown).flat_map(Message::ids));
    let mut ids = vec![MessageId { id: id.into(), arguments, text: text.clone() }];
    ids.extend(nested.into_iter().cloned());
    Message { text, ids }
}

impl From<String> for Message {
    fn from(text: String) -> Message {
        Message { text, ids: Vec::new() }
    }
}

impl From<&str> for Message {
    fn from(text: &str) -> Message {
        text.to_owned().into()
    }
}

/// Recovers the message of `io::Error::other(message)`.
impl From<io::Error> for Message {
    fn from(error: io::Error) -> Message {
        error.downcast::<Message>().unwrap_or_else(|other| other.to_string().into())
    }
}

impl Deref for Message {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text)
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.text, f)
    }
}

impl std::error::Error for Message {}

impl Borrow<str> for Message {
    fn borrow(&self) -> &str {
        &self.text
    }
}

impl AsRef<str> for Message {
    fn as_ref(&self) -> &str {
        &self.text
    }
}

impl<T: AsRef<str> + ?Sized> PartialEq<T> for Message {
    fn eq(&self, other: &T) -> bool {
        self.text == other.as_ref()
    }
}

impl Eq for Message {}

impl PartialOrd for Message {
    fn partial_cmp(&self, other: &Message) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Message {
    fn cmp(&self, other: &Message) -> Ordering {
        self.text.cmp(&other.text)
    }
}

impl JsonSchema for Message {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        String::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        String::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(message: &Message) -> Vec<&str> {
        Vec::from_iter(message.ids().iter().map(|it| it.id.as_str()))
    }

    #[test]
    fn arguments_are_quoted_or_cut_as_the_comments_say() {
        let cut = message!("import.code", "é".repeat(50), "x".repeat(50));
        assert_eq!(cut, format!("\"{}\" {}", "é".repeat(40), "x".repeat(50)));
        assert!(message!("input.zone", "a\n{ $b }").contains(r#""a\n{ $b }""#));
    }

    #[test]
    fn an_argument_keeps_its_ids() {
        let hours = message!("duration.hours", 3);
        let borrowed = &hours;
        for entered in [message!("gate.entered", "A", hours), message!("gate.entered", "A", borrowed)] {
            assert_eq!(ids(&entered), ["gate.entered", "duration.hours"]);
        }
    }

    #[test]
    fn ids_survive_prefixes_lines_and_io_errors() {
        let lines = [
            message!("input.one").prefixed("place"),
            "no ID".into(),
            io::Error::other(message!("import.empty")).into(),
        ];
        let joined = Message::join(lines, "\n").prefixed("body");
        assert!(joined.starts_with("body: place: "));
        assert_eq!(ids(&joined), ["input.one", "import.empty"]);
    }

    #[test]
    fn a_new_wording_keeps_the_id() {
        let message = message!("duration.hours", 3).reworded("three hours".into());
        assert_eq!(ids(&message), ["duration.hours"]);
        assert_eq!(message.ids()[0].text, "three hours");
    }

    #[test]
    fn a_quotation_omits_the_ids_that_it_does_not_show() {
        let (shown, withheld) = (message!("input.one"), message!("team.exists", "secret"));
        let known = [withheld.ids(), shown.ids()].concat();
        let quoted = Message::quoting(format!("place: {shown}"), &known);
        assert_eq!(ids(&quoted), ["input.one"]);
    }
}

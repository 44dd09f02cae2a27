//! Compiles Fluent messages, fills in their placeholders, and exports them for browsers.
//!
//! A message has text, placeholders and selectors. It cannot refer to another, so each falls back on its own.

use std::collections::HashMap;

use fluent_syntax::ast::{Entry, Expression, InlineExpression, Pattern, PatternElement, VariantKey};
use fluent_syntax::parser::{ParserError, parse_runtime};
use fluent_syntax::unicode::unescape_unicode_to_string;
use icu_decimal::input::Decimal;
use icu_plurals::{PluralCategory, PluralRules};
use serde_json::{Map, Value, json};

use crate::tag;

const CATEGORIES: [(PluralCategory, &str); 6] = [
    (PluralCategory::Zero, "zero"),
    (PluralCategory::One, "one"),
    (PluralCategory::Two, "two"),
    (PluralCategory::Few, "few"),
    (PluralCategory::Many, "many"),
    (PluralCategory::Other, "other"),
];
const UNSUPPORTED: &str = "terms, attributes, functions and references are not supported. Write the text out";

/// A mistake in a file, with its byte offset.
pub(crate) type Mistake = (usize, String);

/// The messages of one catalogue in one language, by dotted key.
pub(crate) struct Texts {
    pub tag: String,
    pub messages: HashMap<String, Message, foldhash::fast::RandomState>,
    plurals: Option<PluralRules>,
}

#[derive(Default)]
pub(crate) struct Message {
    /// The byte offset in its file.
    pub offset: usize,
    /// The default variant, with placeholders as `{name}`.
    pub plain: String,
    pub parts: Vec<Part>,
    /// The placeholders as `$name`, and the variants other than plural forms as `[name]`, with their offsets.
    pub names: Vec<(usize, String)>,
}

pub(crate) enum Part {
    Text(String),
    Placeholder(String),
    Select { name: String, variants: Vec<(String, Vec<Part>)>, default: usize },
}

/// Returns the messages of a file, with dots for the hyphens in their IDs.
pub(crate) fn parse(source: &str) -> Result<Vec<(String, Message)>, Mistake> {
    let resource = parse_runtime(source).map_err(|(_, errors)| syntax_error(source, &errors[0]))?;
    let mut messages = Vec::new();
    for entry in &resource.body {
        let entry = match entry {
            Entry::Message(entry) => entry,
            Entry::Term(term) => return Err((offset(source, term.id.name), UNSUPPORTED.into())),
            _ => continue,
        };
        let mut message = Message { offset: offset(source, entry.id.name), ..Message::default() };
        let Some(pattern) = entry.value.as_ref().filter(|_| entry.attributes.is_empty()) else {
            return Err((message.offset, UNSUPPORTED.into()));
        };
        message.parts = message.compile(source, pattern)?;
        write_plain(&message.parts, &mut message.plain);
        messages.push((entry.id.name.replace('-', "."), message));
    }
    Ok(messages)
}

fn offset(source: &str, slice: &str) -> usize {
    slice.as_ptr().addr() - source.as_ptr().addr()
}

pub(crate) fn line_at(bytes: &[u8], offset: usize) -> usize {
    bytes[..offset.min(bytes.len())].split(|byte| *byte == b'\n').count()
}

fn syntax_error(source: &str, error: &ParserError) -> Mistake {
    let start = error.slice.as_ref().map_or(0, |entry| entry.start);
    // The parser notices that something is missing only after the blank space that follows.
    let before = &source.as_bytes()[..error.pos.start.min(source.len())];
    let reason = format!(
        "this is not valid Fluent ({error}). Write a text like `id = Hello {{ $name }}`, and indent further lines"
    );
    (before.trim_ascii_end().len().max(start), reason)
}

/// Refuses two typing errors that are valid Fluent, and that buyers would therefore see.
fn check_text(source: &str, text: &str) -> Result<(), Mistake> {
    let is_name = |word: &str| word.starts_with(|c: char| c.is_ascii_lowercase());
    let is_id = |word: &str| {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
        is_name(word) && word.contains('-') && word.chars().all(is_allowed)
    };
    let starts_line = || source[..offset(source, text)].trim_end_matches(' ').ends_with('\n');
    let reason = if text.split('$').skip(1).any(is_name) {
        r#"a placeholder needs braces. Write { $name }, or { "$" } for a dollar sign"#
    } else if text.split_once('=').is_some_and(|(before, _)| is_id(before.trim())) && starts_line() {
        "an indented line continues the text above. Remove the space before this ID"
    } else {
        return Ok(());
    };
    Err((offset(source, text), reason.into()))
}

fn write_plain(parts: &[Part], out: &mut String) {
    for part in parts {
        match part {
            Part::Text(text) => out.push_str(text),
            Part::Placeholder(name) => out.extend(["{", name.as_str(), "}"]),
            Part::Select { variants, default, .. } => write_plain(&variants[*default].1, out),
        }
    }
}

impl Message {
    pub fn uses(&self, name: &str) -> bool {
        self.names.iter().any(|(_, used)| used == name)
    }

    /// Checks that a translation uses only what the English message has.
    pub fn check(&self, english: &Message) -> Result<(), Mistake> {
        let Some((offset, name)) = self.names.iter().find(|(_, name)| !english.uses(name)) else { return Ok(()) };
        let mut known = Vec::from_iter(english.names.iter().map(|(_, name)| name.as_str()));
        known.retain(|name| name.starts_with('$'));
        known.sort_unstable();
        known.dedup();
        let reason = if name.starts_with('[') {
            format!(
                "unknown variant {name}. Use a number, zero, one, two, few, many, other or a variant of the English text"
            )
        } else if known.is_empty() {
            format!("unknown placeholder {name}. This text has no placeholders")
        } else {
            format!("unknown placeholder {name}. This text can use {}", known.join(", "))
        };
        Err((*offset, reason))
    }

    fn compile(&mut self, source: &str, pattern: &Pattern<&str>) -> Result<Vec<Part>, Mistake> {
        let mut parts = Vec::new();
        for element in &pattern.elements {
            parts.push(match element {
                PatternElement::TextElement { value } => {
                    check_text(source, value)?;
                    Part::Text(String::from(*value))
                }
                PatternElement::Placeable { expression } => self.expression(source, expression)?,
            });
        }
        Ok(parts)
    }

    fn expression(&mut self, source: &str, expression: &Expression<&str>) -> Result<Part, Mistake> {
        let (name, written) = match expression {
            Expression::Inline(InlineExpression::StringLiteral { value }) => {
                return Ok(Part::Text(unescape_unicode_to_string(value).into_owned()));
            }
            Expression::Inline(inline) => return self.placeholder(source, inline).map(Part::Placeholder),
            Expression::Select { selector, variants } => (self.placeholder(source, selector)?, variants),
        };
        let mut variants = Vec::new();
        for variant in written {
            let key = match variant.key {
                VariantKey::NumberLiteral { value } => value,
                VariantKey::Identifier { name } => {
                    if !CATEGORIES.iter().any(|(_, category)| *category == name) {
                        self.names.push((offset(source, name), format!("[{name}]")));
                    }
                    name
                }
            };
            variants.push((key.to_owned(), self.compile(source, &variant.value)?));
        }
        let default = written.iter().position(|variant| variant.default).unwrap_or(0);
        Ok(Part::Select { name, variants, default })
    }

    fn placeholder(&mut self, source: &str, inline: &InlineExpression<&str>) -> Result<String, Mistake> {
        match inline {
            InlineExpression::VariableReference { id } => {
                self.names.push((offset(source, id.name), format!("${}", id.name)));
                Ok(id.name.to_owned())
            }
            InlineExpression::MessageReference { id, .. } => Err((
                offset(source, id.name),
                format!("a placeholder starts with a dollar sign. Write {{ ${} }}", id.name),
            )),
            _ => Err((self.offset, UNSUPPORTED.into())),
        }
    }
}

impl Texts {
    pub fn new(tag: &str) -> Texts {
        Texts {
            tag: tag.to_owned(),
            messages: HashMap::default(),
            plurals: PluralRules::try_new_cardinal(tag::locale(tag).into()).ok(),
        }
    }

    pub fn insert(&mut self, key: &str, message: Message) -> Result<(), Mistake> {
        let offset = message.offset;
        if self.messages.insert(key.to_owned(), message).is_some() {
            return Err((offset, "this ID is already in use above. Remove one of the two".into()));
        }
        Ok(())
    }

    /// Writes a message. `count` selects for `$n`, whose value may have separators or other digits.
    pub fn write(&self, parts: &[Part], count: Option<u64>, value_of: &dyn Fn(&str) -> String, out: &mut String) {
        for part in parts {
            match part {
                Part::Text(text) => out.push_str(text),
                Part::Placeholder(name) => out.push_str(&value_of(name)),
                Part::Select { name, variants, default } => {
                    let value = match count {
                        Some(count) if name == "n" => count.to_string(),
                        _ => value_of(name),
                    };
                    let find = |key: &str| variants.iter().position(|(other, _)| other == key);
                    let index = find(&value).or_else(|| find(self.category(&value)?));
                    self.write(&variants[index.unwrap_or(*default)].1, count, value_of, out);
                }
            }
        }
    }

    fn category(&self, number: &str) -> Option<&'static str> {
        let number: Decimal = number.parse().ok()?;
        let category = self.plurals.as_ref()?.category_for(&number);
        CATEGORIES.into_iter().find_map(|(other, name)| (other == category).then_some(name))
    }

    pub fn json(&self, parts: &[Part]) -> Value {
        if parts.iter().all(|part| matches!(part, Part::Text(_))) {
            let mut text = String::new();
            write_plain(parts, &mut text);
            return Value::String(text);
        }
        let parts = parts.iter().map(|part| match part {
            Part::Text(text) => json!(text),
            Part::Placeholder(name) => json!([name]),
            Part::Select { name, variants, default } => {
                let mut all = Map::new();
                for (index, (key, parts)) in variants.iter().enumerate() {
                    let key = if index == *default { "*" } else { key.as_str() };
                    all.insert(key.to_owned(), self.json(parts));
                }
                json!([name, all, self.tag])
            }
        });
        Value::Array(parts.collect())
    }
}

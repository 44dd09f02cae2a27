//! Generic serde seeds for parsing a plan: objects with known fields, and size-limited lists, strings and numbers. They
//! track the current JSON path in a shared `Context`.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{DeserializeSeed, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};

use super::context::{Context, ElementKind, PathSegment};
use crate::convention::{WHEELCHAIR_ADVICE, denies_wheelchair, mentions_wheelchair};
use crate::report::Topic;

/// The length limit of any name, number or ID, as elsewhere in the API. It keeps a plan of 200,000 seats small enough
/// to replicate through the log.
pub(crate) const TEXT_CHARS_MAX: usize = 200;
/// The largest absolute value of a coordinate or size.
pub(super) const COORDINATE_MAX: f64 = 1_000_000.0;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    Required,
    Optional,
}

/// A JSON object with a fixed set of fields.
pub(super) trait Object: Default {
    /// The object's name in error messages, such as "a seat".
    const DESCRIPTION: &'static str;
    const FIELDS: &'static [(&'static str, Presence)];
    fn field<'de, A: MapAccess<'de>>(&mut self, name: &'static str, map: &mut A, cx: &Context) -> Result<(), A::Error>;
}

pub(super) struct ObjectSeed<'p, T>(&'p Context, PhantomData<T>);

impl<'p, T> ObjectSeed<'p, T> {
    pub fn new(cx: &'p Context) -> Self {
        ObjectSeed(cx, PhantomData)
    }
}

impl<'de, T: Object> DeserializeSeed<'de> for ObjectSeed<'_, T> {
    type Value = T;
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de, T: Object> Visitor<'de> for ObjectSeed<'_, T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(T::DESCRIPTION)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<T, A::Error> {
        let cx = self.0;
        let mut object = T::default();
        // A bit set of the fields read so far, by index in `T::FIELDS`.
        let mut present = 0_u32;
        while let Some(key) = map.next_key_seed(KeySeed(T::FIELDS))? {
            let index = match key {
                Key::Known(index) => index,
                Key::Unknown(name) => {
                    let ignored = || format!("unknown field {name:?} is ignored");
                    // Skip the value. If it marks a wheelchair place, explain how Onsale marks them.
                    let value = map.next_value_seed(Skipped)?;
                    if Meaning::of_text(&name).with_value(value) == Meaning::Wheelchair {
                        cx.mark_wheelchair();
                        cx.warn(Topic::Wheelchair(name.clone()), || {
                            format!("{}, so it marks no wheelchair place. {WHEELCHAIR_ADVICE}", ignored())
                        });
                    } else {
                        cx.warn(Topic::Field(name.clone()), ignored);
                    }
                    continue;
                }
            };
            let name = T::FIELDS[index].0;
            cx.enter(PathSegment::Field(name));
            if present & (1 << index) != 0 {
                return Err(A::Error::custom("the field appears twice"));
            }
            present |= 1 << index;
            object.field(name, &mut map, cx)?;
            cx.leave();
        }
        for (index, (name, presence)) in T::FIELDS.iter().enumerate() {
            if *presence == Presence::Required && present & (1 << index) == 0 {
                let message = format!("{} needs the field {name:?}", T::DESCRIPTION);
                return Err(A::Error::custom(message));
            }
        }
        Ok(object)
    }
}

enum Key {
    Known(usize),
    /// The name, truncated for use in a warning.
    Unknown(String),
}

struct KeySeed(&'static [(&'static str, Presence)]);

impl<'de> DeserializeSeed<'de> for KeySeed {
    type Value = Key;
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Key, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for KeySeed {
    type Value = Key;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a field name")
    }

    fn visit_str<E: serde::de::Error>(self, key: &str) -> Result<Key, E> {
        Ok(match self.0.iter().position(|(name, _)| *name == key) {
            Some(index) => Key::Known(index),
            None => Key::Unknown(key.chars().take(40).collect()),
        })
    }
}

/// A list of objects. Each element is counted against a limit before it is parsed.
pub(super) struct List<'p, T>(ElementSeed<'p, T>);

impl<'p, T> List<'p, T> {
    pub fn new(cx: &'p Context, kind: ElementKind) -> Self {
        List(ElementSeed { cx, kind, element: PhantomData })
    }
}

impl<'de, T: Object> DeserializeSeed<'de> for List<'_, T> {
    type Value = Vec<T>;
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Vec<T>, D::Error> {
        deserializer.deserialize_seq(self)
    }
}

impl<'de, T: Object> Visitor<'de> for List<'_, T> {
    type Value = Vec<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Vec<T>, A::Error> {
        let List(seed) = self;
        let mut items = Vec::new();
        loop {
            seed.cx.enter(PathSegment::Index(items.len()));
            let item = list.next_element_seed(&seed)?;
            seed.cx.leave();
            let Some(item) = item else { return Ok(items) };
            items.push(item);
        }
    }
}

/// Counts and parses one element. Counting happens here because serde only calls the seed if there is an element.
struct ElementSeed<'p, T> {
    cx: &'p Context,
    kind: ElementKind,
    element: PhantomData<T>,
}

impl<'de, T: Object> DeserializeSeed<'de> for &ElementSeed<'_, T> {
    type Value = T;
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        self.cx.count(self.kind)?;
        ObjectSeed::new(self.cx).deserialize(deserializer)
    }
}

/// Passes a string to `F` without copying it. The string may have at most `TEXT_CHARS_MAX` characters and no control
/// characters, except that a multi-line label is joined into one line.
pub(super) struct Text<F>(pub F);

impl<'de, F: FnOnce(&str) -> T, T> DeserializeSeed<'de> for Text<F> {
    type Value = T;
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<F: FnOnce(&str) -> T, T> Visitor<'_> for Text<F> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    /// Some programs write seat and row numbers as JSON numbers.
    fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<T, E> {
        if text.chars().nth(TEXT_CHARS_MAX).is_some() {
            let message = format!("the text is longer than {TEXT_CHARS_MAX} characters");
            return Err(E::custom(message));
        }
        let mut controls = text.chars().filter(|c| onsale_units::text::is_forbidden(*c)).peekable();
        if controls.peek().is_none() {
            return Ok(self.0(text));
        }
        if !controls.all(char::is_whitespace) {
            return Err(E::custom("the text contains control characters"));
        }
        let lines: Vec<&str> = text.split(char::is_control).map(str::trim).filter(|line| !line.is_empty()).collect();
        Ok(self.0(&lines.join(" ")))
    }
}

/// A number within ± `COORDINATE_MAX`.
pub(super) struct Number;

impl<'de> DeserializeSeed<'de> for Number {
    type Value = f64;
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<f64, D::Error> {
        deserializer.deserialize_f64(self)
    }
}

impl Visitor<'_> for Number {
    type Value = f64;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number")
    }

    fn visit_f64<E: serde::de::Error>(self, number: f64) -> Result<f64, E> {
        // This form of the comparison also rejects NaN.
        if number.abs() <= COORDINATE_MAX {
            return Ok(number);
        }
        let message = format!("{number:e} is not within ±{COORDINATE_MAX}");
        Err(E::custom(message))
    }

    fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<f64, E> {
        self.visit_f64(number as f64)
    }

    fn visit_i64<E: serde::de::Error>(self, number: i64) -> Result<f64, E> {
        self.visit_f64(number as f64)
    }
}

/// Makes a seed accept `null`.
pub(super) struct Nullable<S>(pub S);

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for Nullable<S> {
    type Value = Option<S::Value>;
    fn deserialize<D: Deserializer<'de>>(self, d: D) -> Result<Self::Value, D::Error> {
        d.deserialize_option(self)
    }
}

impl<'de, S: DeserializeSeed<'de>> Visitor<'de> for Nullable<S> {
    type Value = Option<S::Value>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value or null")
    }

    fn visit_none<E>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_unit<E>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_some<D: Deserializer<'de>>(self, d: D) -> Result<Self::Value, D::Error> {
        self.0.deserialize(d).map(Some)
    }
}

/// Whether the value of an unknown field marks a wheelchair place. A list or an object has the greatest of its parts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Meaning {
    /// It is false, empty or a denial.
    No,
    Other,
    Wheelchair,
}

impl Meaning {
    fn of_flag(is_set: bool) -> Meaning {
        if is_set { Meaning::Other } else { Meaning::No }
    }

    fn of_text(text: &str) -> Meaning {
        const NO: [&str; 8] = ["", "0", "n", "no", "none", "false", "nein", "否"];
        if mentions_wheelchair(text) {
            Meaning::Wheelchair
        } else {
            Meaning::of_flag(!denies_wheelchair(text) && !NO.iter().any(|no| text.eq_ignore_ascii_case(no)))
        }
    }

    /// Combines the meaning of a field's name with that of its value.
    fn with_value(self, value: Meaning) -> Meaning {
        if value == Meaning::No { Meaning::No } else { self.max(value) }
    }
}

/// Discards a value, after checking its syntax and depth.
pub(super) struct Skipped;

impl<'de> DeserializeSeed<'de> for Skipped {
    type Value = Meaning;
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Meaning, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Skipped {
    type Value = Meaning;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Meaning, E> {
        Ok(Meaning::No)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Meaning, E> {
        Ok(Meaning::of_flag(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Meaning, E> {
        Ok(Meaning::of_flag(value > 0))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Meaning, E> {
        Ok(Meaning::of_flag(value > 0))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Meaning, E> {
        Ok(Meaning::of_flag(value > 0.0))
    }

    fn visit_str<E>(self, text: &str) -> Result<Meaning, E> {
        Ok(Meaning::of_text(text))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Meaning, A::Error> {
        let mut meaning = Meaning::No;
        while let Some(element) = list.next_element_seed(Skipped)? {
            meaning = meaning.max(element);
        }
        Ok(meaning)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Meaning, A::Error> {
        let mut meaning = Meaning::No;
        while let Some((name, value)) = map.next_entry_seed(Skipped, Skipped)? {
            meaning = meaning.max(name.with_value(value));
        }
        Ok(meaning)
    }
}

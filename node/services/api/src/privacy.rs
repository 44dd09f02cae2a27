//! Personal data and the criteria for finding it. The engine encrypts and searches it.

mod person;
pub mod receipt;
pub mod spelling;

pub use self::person::Person;
use domain::ids::PartnerId;

#[doc(hidden)] // Former names, kept for compatibility.
pub use self::Criterion as Wanted;

/// A searchable field. Encrypted data is found through *tags*, which are keyed hashes of these fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    Subject(PartnerId),
    Name,
    Mail,
    Phone,
    PhoneTail,
    Address,
    Document,
    Word,
}

/// A criterion of a search for personal data.
#[derive(Clone)]
pub enum Criterion {
    Text(Field, String),
    /// An event's ID and the number of an envelope (an encrypted record) in that event.
    Entry(u64, u32),
}

impl Criterion {
    /// Parses an ID in the format of `Entry::id`.
    pub fn entry(id: &str) -> Option<Criterion> {
        let (event_id, number) = id.trim().split_once('.')?;
        Some(Criterion::Entry(
            event_id.parse().ok()?,
            number.parse().ok()?,
        ))
    }

    /// Checks a decrypted match for false positives. Different names, or phone numbers with the same ending, can share
    /// a tag.
    pub fn fits(&self, person: &Person) -> bool {
        match self {
            Criterion::Text(Field::PhoneTail, phone) => {
                spelling::is_same_phone(phone, &person.phone)
            }
            Criterion::Text(Field::Name, name) => {
                spelling::bare(name) == spelling::bare(&person.name)
                    || units::text::person::same(name, &person.name)
            }
            _ => true,
        }
    }
}

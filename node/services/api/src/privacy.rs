//! Personal data as requests name it. The engine encrypts and searches it.

mod person;
pub mod receipt;
pub mod spelling;

pub use self::person::Person;
use domain::ids::PartnerId;

/// The kinds of text that have tags.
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

#[derive(Clone)]
pub enum Wanted {
    Text(Field, String),
    /// An event and the number of an envelope there.
    Entry(u64, u32),
}

impl Wanted {
    /// Reads an id that `Entry::id` has written.
    pub fn entry(id: &str) -> Option<Wanted> {
        let (event_id, number) = id.trim().split_once('.')?;
        Some(Wanted::Entry(event_id.parse().ok()?, number.parse().ok()?))
    }

    /// Rules out what only shares a tag: phone numbers that end alike, and different names.
    pub fn fits(&self, person: &Person) -> bool {
        match self {
            Wanted::Text(Field::PhoneTail, phone) => spelling::is_same_phone(phone, &person.phone),
            Wanted::Text(Field::Name, name) => {
                spelling::bare(name) == spelling::bare(&person.name)
                    || units::text::person::same(name, &person.name)
            }
            _ => true,
        }
    }
}

//! Personal data and the criteria for finding it. The engine encrypts and searches it.

pub mod answers;
pub mod normalize;
mod person;
pub mod receipt;

use onsale_core::ids::{OrderId, PartnerId, SaleId};

pub use self::person::{Billing, Greeting, OptIn, Person, TaxDeclaration};

/// A searchable field. Encrypted data is found through *tags*, which are keyed hashes of these fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    /// A partner's own ID for the person.
    Subject(PartnerId),
    Name,
    Mail,
    Phone,
    /// The last digits of a phone number, which its national and international forms share.
    PhoneTail,
    Address,
    Document,
    Word,
}

#[derive(Clone)]
pub enum Criterion {
    Text(Field, String),
    /// An event's ID and the number of an envelope (an encrypted record) in that event.
    Entry(SaleId, u32),
    /// The buyer of an order in this event, with the other orders of the purchase.
    Order(SaleId, OrderId),
}

impl Criterion {
    /// Parses an ID in the format of `Entry::id`.
    pub fn entry(id: &str) -> Option<Criterion> {
        let (event_id, number) = id.trim().split_once('.')?;
        Some(Criterion::Entry(event_id.parse().ok()?, number.parse().ok()?))
    }

    /// Checks a decrypted match for false positives. Different names, or phone numbers with the same ending, can share
    /// a tag.
    pub fn fits(&self, person: &Person) -> bool {
        match self {
            Criterion::Text(Field::PhoneTail, phone) => normalize::is_same_phone(phone, &person.phone),
            Criterion::Text(Field::Name, name) => {
                normalize::fold_text(name) == normalize::fold_text(&person.name)
                    || onsale_units::text::person::same(name, &person.name)
            }
            _ => true,
        }
    }
}

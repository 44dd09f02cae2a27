//! The personal data in partners' messages. A message's own command has a blank envelope in its place, which every sale
//! refuses; `Sealed` puts the real one there. So no way from a message to a record copies plain text.

use std::sync::Arc;

use domain::check_in::folded;
use domain::command::Command;
use domain::vault::Envelope;
use onsale_api::privacy::Person;
use proto::channel::v1 as pb;
use proto::channel::v1::{
    AskReminderRequest, DescribeOrderRequest, DescribeTicketRequest, GiveTicketRequest,
};

use super::{Lists, ToRecord, Violations};

/// A message that may bring personal data.
pub trait Personal: ToRecord {
    /// Reads the person, and notes each field that cannot be taken.
    fn person(&self, check: &mut Violations) -> Option<Person>;

    /// Checks the person, and returns the blank envelope that stands for one.
    fn unsealed(&self, check: &mut Violations) -> Option<Arc<Envelope>> {
        self.person(check).map(|_| Arc::default())
    }
}

/// A message with the envelope of its person.
pub struct Sealed<M>(pub M, pub Option<Arc<Envelope>>);

impl<M: Personal> ToRecord for Sealed<M> {
    fn event_id(&self) -> u64 {
        self.0.event_id()
    }

    fn key(&self) -> Option<&[u8]> {
        self.0.key()
    }

    fn command<'a>(
        &'a self,
        key: u128,
        check: &mut Violations,
        lists: &'a mut Lists,
    ) -> Command<'a> {
        let mut command = self.0.command(key, check, lists);
        if let Command::Service(service) = &mut command
            && let Some((blank, sealed)) = service.envelope_mut().zip(self.1.as_ref())
        {
            *blank = Arc::clone(sealed);
        }
        command
    }
}

impl Violations {
    pub fn contact(&mut self, field: &str, contact: &pb::Contact) -> Person {
        let pb::Contact {
            name,
            language,
            mail,
            phone,
            paper_to,
            invoice_to,
            subject,
            order_url,
            vat_number,
        } = contact;
        let joined = |address: &str| address.lines().collect::<Vec<_>>().join(", ");
        let mut line = |name: &str, text: &str| self.line(&format!("{field}.{name}"), text);
        let person = Person {
            subject: line("subject", subject),
            name: line("name", name),
            language: line("language", language),
            mail: line("mail", mail),
            phone: line("phone", phone),
            paper_to: line("paper_to", &joined(paper_to)),
            invoice_to: line("invoice_to", &joined(invoice_to)),
            document: String::new(),
            order_url: order_url.trim().into(),
            vat_number: line("vat_number", vat_number),
            note: String::new(),
        };
        for (name, fault) in person.faults() {
            self.add(&format!("{field}.{name}"), fault);
        }
        person
    }

    /// Reads a contact whose only purpose is to be notified.
    pub fn reachable(&mut self, field: &str, contact: &pb::Contact) -> Person {
        let person = self.contact(field, contact);
        if person.mail.is_empty() && person.phone.is_empty() {
            self.add(field, "must have an email address or a phone number");
        }
        person
    }

    fn holder(&mut self, name: &str, document: &str, subject: &str) -> Option<Person> {
        let person = Person {
            name: self.line("holder", name),
            document: self.line("document", document),
            subject: self.line("subject", subject),
            ..Person::default()
        };
        let is_given = person != Person::default();
        if is_given && folded(&person.name).is_empty() {
            self.add("holder", "must be a name");
        }
        is_given.then_some(person)
    }
}

impl Personal for GiveTicketRequest {
    fn person(&self, check: &mut Violations) -> Option<Person> {
        check.holder(&self.holder, &self.document, &self.subject)
    }
}

impl Personal for DescribeTicketRequest {
    fn person(&self, check: &mut Violations) -> Option<Person> {
        check.holder(self.holder(), &self.document, &self.subject)
    }
}

impl Personal for DescribeOrderRequest {
    fn person(&self, check: &mut Violations) -> Option<Person> {
        self.contact
            .as_ref()
            .map(|contact| check.contact("contact", contact))
    }
}

impl Personal for AskReminderRequest {
    fn person(&self, check: &mut Violations) -> Option<Person> {
        Some(check.reachable("contact", &self.contact.clone().unwrap_or_default()))
    }
}

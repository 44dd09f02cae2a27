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
    /// Reads a buyer's contact. Its phone number can be any text, because it need not be one that takes an SMS.
    pub fn contact(&mut self, field: &str, contact: &pb::Contact) -> Person {
        let person = self.contact_texts(field, contact);
        self.add_faults(field, &person, |name| name == "phone");
        person
    }

    /// Reads the contact of a call that took any text in release 0.2. The buyer may have paid and left, so a malformed
    /// email address is refused only if nothing else could be delivered either.
    fn released_contact(&mut self, field: &str, contact: &pb::Contact) -> Person {
        let mut contact = contact.clone();
        for text in [
            &mut contact.name,
            &mut contact.mail,
            &mut contact.phone,
            &mut contact.paper_to,
            &mut contact.invoice_to,
        ] {
            text.retain(|letter| letter.is_control() || !units::text::is_forbidden(letter));
        }
        let person = self.contact_texts(field, &contact);
        let others = [&person.phone, &person.paper_to, &person.invoice_to];
        let is_useful =
            others.iter().any(|text| !text.is_empty()) || is_private_address(&person.mail);
        self.add_faults(field, &person, |name| {
            name == "phone" || name == "mail" && is_useful
        });
        person
    }

    fn add_faults(&mut self, field: &str, person: &Person, is_excused: impl Fn(&str) -> bool) {
        for (name, fault) in person.faults() {
            if !is_excused(name) {
                self.add(&format!("{field}.{name}"), fault);
            }
        }
    }

    fn contact_texts(&mut self, field: &str, contact: &pb::Contact) -> Person {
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
        Person {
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
        }
    }

    /// Reads a contact whose only purpose is to be notified.
    pub fn reachable(&mut self, field: &str, contact: &pb::Contact) -> Person {
        let person = self.contact_texts(field, contact);
        self.add_faults(field, &person, |name| {
            name == "phone" && !person.mail.is_empty()
        });
        self.with_address(field, person)
    }

    fn with_address(&mut self, field: &str, person: Person) -> Person {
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

/// Returns whether an email address lacks only a dot in its domain. A private SMTP server can deliver to it.
fn is_private_address(address: &str) -> bool {
    address
        .rsplit_once('@')
        .is_some_and(|(_, domain)| !domain.contains('.'))
        && units::email::to_ascii(&format!("{address}.example")).is_ok()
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
            .map(|contact| check.released_contact("contact", contact))
    }
}

impl Personal for AskReminderRequest {
    fn person(&self, check: &mut Violations) -> Option<Person> {
        let person = check.released_contact("contact", &self.contact.clone().unwrap_or_default());
        Some(check.with_address("contact", person))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn untidy_field_does_not_lose_the_contact() {
        for (mail, phone, paper_to, is_accepted) in [
            ("ada@example.org", "020 7946 0123 ext. 12", "", true),
            ("", "ask at reception", "", true),
            ("n/a", "07700 900123", "", true),
            ("none", "", "1 High Street", true),
            ("ada@intranet", "", "", true),
            ("ada@example,org", "", "", false),
        ] {
            let contact = pb::Contact {
                name: "Ada\u{202e}".into(),
                mail: mail.into(),
                phone: phone.into(),
                paper_to: paper_to.into(),
                ..Default::default()
            };
            let request = DescribeOrderRequest {
                contact: Some(contact),
                ..Default::default()
            };
            let mut check = Violations::default();
            let person = request.person(&mut check).unwrap();
            assert_eq!(
                [person.name, person.mail, person.phone],
                ["Ada", mail, phone]
            );
            assert_eq!(check.0.is_empty(), is_accepted, "{mail}, {phone}");
        }
    }
}

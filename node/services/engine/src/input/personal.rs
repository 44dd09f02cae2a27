//! Validates the personal data in partners' requests. A request's own command holds a blank *envelope* (encrypted
//! record), which every sale rejects, and [`WithEnvelope`] swaps in the real one, so no plain text reaches the log.

use std::sync::Arc;

use onsale_api::privacy::{Billing, OptIn, Person, TaxDeclaration};
use onsale_core::check_in::normalize_name;
use onsale_core::ids::SaleId;
use onsale_domain::command::Command;
use onsale_domain::orders::vault::Envelope;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::{AskReminderRequest, DescribeOrderRequest, DescribeTicketRequest, GiveTicketRequest};

use super::{CommandBuffers, ToRecord, Violations};

const WORDING_BYTES_MAX: usize = 1_000;

/// A request that may contain personal data.
pub trait HasPersonalData: ToRecord {
    /// Reads the person, and adds each invalid field to `violations`.
    fn person(&self, violations: &mut Violations) -> Option<Person>;

    /// Validates the person, and returns a blank envelope as a placeholder.
    fn blank_envelope(&self, violations: &mut Violations) -> Option<Arc<Envelope>> {
        self.person(violations).map(|_| Arc::default())
    }
}

/// A request together with its encrypted personal data.
pub struct WithEnvelope<M>(pub M, pub Option<Arc<Envelope>>);

impl<M: HasPersonalData> ToRecord for WithEnvelope<M> {
    fn event_id(&self) -> SaleId {
        self.0.event_id()
    }

    fn key(&self) -> Option<&[u8]> {
        self.0.key()
    }

    fn command<'a>(&'a self, key: u128, violations: &mut Violations, lists: &'a mut CommandBuffers) -> Command<'a> {
        let mut command = self.0.command(key, violations, lists);
        if let Command::Service(service) = &mut command
            && let Some((blank, sealed)) = service.envelope_mut().zip(self.1.as_ref())
        {
            *blank = Arc::clone(sealed);
        }
        command
    }
}

impl Violations {
    /// Reads a buyer's contact. The phone number may be any text, because it need not receive SMS.
    pub fn contact(&mut self, field: &str, contact: &pb::Contact) -> Person {
        let person = self.contact_texts(field, contact);
        self.add_errors(field, &person, |name| name == "phone");
        person
    }

    /// Reads the contact of an rpc that accepted any text in release 0.2. The buyer may have paid and left, so a
    /// malformed email address is rejected only if there is no other way to reach them.
    fn lenient_contact(&mut self, field: &str, contact: &pb::Contact) -> Person {
        let mut contact = contact.clone();
        // Silently strip forbidden characters such as direction overrides. Control characters are left for validation.
        for text in
            [&mut contact.name, &mut contact.mail, &mut contact.phone, &mut contact.paper_to, &mut contact.invoice_to]
        {
            text.retain(|letter| letter.is_control() || !onsale_units::text::is_forbidden(letter));
        }
        let person = self.contact_texts(field, &contact);
        let others = [&person.phone, &person.paper_to, &person.invoice_to];
        let is_reachable = others.iter().any(|text| !text.is_empty()) || is_private_address(&person.mail);
        self.add_errors(field, &person, |name| name == "phone" || name == "mail" && is_reachable);
        person
    }

    fn add_errors(&mut self, field: &str, person: &Person, is_exempt: impl Fn(&str) -> bool) {
        for (name, error) in person.errors() {
            if !is_exempt(name) {
                self.add(&format!("{field}.{name}"), error);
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
            billing,
            subject,
            order_url,
            vat_number,
            buyer_check: _,
            opt_in,
            answers,
            gift_card_recipients,
            tax_declaration,
        } = contact;
        if !gift_card_recipients.is_empty() {
            self.add(&format!("{field}.gift_card_recipients"), "are accepted only with a payment");
        }
        if !answers.is_empty() {
            let reason = "are accepted only with a payment. Send them with SetAnswers";
            self.add(&format!("{field}.answers"), reason);
        }
        if let Some(pb::OptIn { organiser, wording }) = opt_in {
            let is_line =
                |text: &str| text.len() <= WORDING_BYTES_MAX && !text.contains(onsale_units::text::is_forbidden);
            if wording.trim().is_empty() || !is_line(wording) || !is_line(organiser) {
                let reason = format!("must have a wording of one line, and texts of at most {WORDING_BYTES_MAX} bytes");
                self.add(&format!("{field}.opt_in"), reason);
            }
        }
        let tax_declaration = tax_declaration.as_ref().map(|it| self.tax_declaration(field, it));
        let joined = |address: &str| address.lines().collect::<Vec<_>>().join(", ");
        let billing = billing.as_ref().map(|it| self.billing(&format!("{field}.billing"), it)).unwrap_or_default();
        let invoice_to = if billing.is_empty() { joined(invoice_to) } else { billing.on_one_line() };
        let mut line = |name: &str, text: &str| self.text_line(&format!("{field}.{name}"), text);
        Person {
            subject: line("subject", subject),
            name: line("name", name),
            language: line("language", language),
            mail: line("mail", mail),
            phone: line("phone", phone),
            paper_to: line("paper_to", &joined(paper_to)),
            invoice_to: line("invoice_to", &invoice_to),
            billing,
            document: String::new(),
            order_url: order_url.trim().into(),
            vat_number: line("vat_number", vat_number),
            note: String::new(),
            opt_in: opt_in.as_ref().map(|it| OptIn { organiser: it.organiser.clone(), wording: it.wording.clone() }),
            answers: None,
            greeting: None,
            tax_declaration,
        }
    }

    fn billing(&mut self, field: &str, address: &pb::BillingAddress) -> Billing {
        let mut line = |name: &str, text: &str| self.text_line(&format!("{field}.{name}"), text);
        let billing = Billing {
            company: line("company", &address.company),
            street: line("street", &address.street),
            postcode: line("postcode", &address.postcode),
            city: line("city", &address.city),
            country: line("country", &address.country).to_ascii_uppercase(),
            reference: line("reference", &address.reference),
        };
        if billing.street.is_empty() && !billing.is_empty() {
            self.add(&format!("{field}.street"), "must not be empty");
        }
        billing
    }

    fn tax_declaration(&mut self, contact: &str, declaration: &pb::TaxDeclaration) -> TaxDeclaration {
        let field = format!("{contact}.tax_declaration");
        let address = Vec::from_iter(declaration.address.lines()).join(", ");
        let name = self.text_line(&format!("{field}.name"), &declaration.name);
        let address = self.text_line(&format!("{field}.address"), &address);
        let wording = declaration.wording.trim().to_owned();
        if [&name, &address, &wording].iter().any(|text| text.is_empty()) {
            self.add(&field, "must have a name, an address and a wording");
        } else if wording.len() > WORDING_BYTES_MAX || wording.contains(onsale_units::text::is_forbidden) {
            self.add(&format!("{field}.wording"), format!("must be one line of at most {WORDING_BYTES_MAX} bytes"));
        }
        TaxDeclaration { name, address, wording }
    }

    /// Reads a contact whose only purpose is to be notified. Without an email address, the phone number must be valid.
    pub fn notification_contact(&mut self, field: &str, contact: &pb::Contact) -> Person {
        let person = self.contact_texts(field, contact);
        self.add_errors(field, &person, |name| name == "phone" && !person.mail.is_empty());
        self.require_address(field, person)
    }

    fn require_address(&mut self, field: &str, person: Person) -> Person {
        if person.mail.is_empty() && person.phone.is_empty() {
            self.add(field, "must have an email address or a phone number");
        }
        person
    }

    pub fn holder(&mut self, name: &str, document: &str, subject: &str) -> Option<Person> {
        let person = Person {
            name: self.text_line("holder", name),
            document: self.text_line("document", document),
            subject: self.text_line("subject", subject),
            ..Person::default()
        };
        let is_present = person != Person::default();
        if is_present && normalize_name(&person.name).is_empty() {
            self.add("holder", "must be a name");
        }
        is_present.then_some(person)
    }
}

/// Returns whether an email address lacks only a dot in its domain. A private SMTP server can deliver to it.
fn is_private_address(address: &str) -> bool {
    address.rsplit_once('@').is_some_and(|(_, domain)| !domain.contains('.'))
        && onsale_units::email::to_ascii(&format!("{address}.example")).is_ok()
}

impl HasPersonalData for GiveTicketRequest {
    fn person(&self, violations: &mut Violations) -> Option<Person> {
        violations.holder(&self.holder, &self.document, &self.subject)
    }
}

impl HasPersonalData for DescribeTicketRequest {
    fn person(&self, violations: &mut Violations) -> Option<Person> {
        violations.holder(self.holder(), &self.document, &self.subject)
    }
}

impl HasPersonalData for DescribeOrderRequest {
    fn person(&self, violations: &mut Violations) -> Option<Person> {
        self.contact.as_ref().map(|contact| violations.lenient_contact("contact", contact))
    }
}

impl HasPersonalData for AskReminderRequest {
    fn person(&self, violations: &mut Violations) -> Option<Person> {
        let person = violations.lenient_contact("contact", &self.contact.clone().unwrap_or_default());
        Some(violations.require_address("contact", person))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contact_with_a_malformed_field_is_accepted_if_reachable() {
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
            let request = DescribeOrderRequest { contact: Some(contact), ..Default::default() };
            let mut violations = Violations::default();
            let person = request.person(&mut violations).unwrap();
            assert_eq!([person.name, person.mail, person.phone], ["Ada", mail, phone]);
            assert_eq!(violations.0.is_empty(), is_accepted, "{mail}, {phone}");
        }
    }
}

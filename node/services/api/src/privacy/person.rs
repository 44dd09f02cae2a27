//! Personal data in plain text. It exists only in a node's memory, and is stored in an encrypted record called an
//! *envelope*.

mod billing;
mod note;

use onsale_core::features::Feature;
use onsale_core::stored::Stored;
use onsale_units::text::person::Terms;
use onsale_units::{Message, message};

pub use self::billing::Billing;
use super::answers::StoredAnswer;

/// A person's contact details. Does not implement `Debug`, so that they cannot end up in a log.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Person {
    /// The partner's ID for the person.
    pub subject: String,
    pub name: String,
    pub language: String,
    pub mail: String,
    pub phone: String,
    /// The postal address for paper tickets.
    pub paper_to: String,
    /// The whole billing address.
    pub invoice_to: String,
    /// The parts of `invoice_to`, if they are known.
    pub billing: Billing,
    /// The number of an identity document.
    pub document: String,
    /// The shop's page that notifications link to.
    pub order_url: String,
    pub vat_number: String,
    /// The reason that staff gave for a refund. It has an envelope of its own.
    pub note: String,
    pub opt_in: Option<OptIn>,
    /// The answers for one order or ticket, which have an envelope of their own. An empty list clears earlier answers.
    pub answers: Option<Vec<StoredAnswer>>,
    /// Set for the recipient of a gift card.
    pub greeting: Option<Greeting>,
    pub tax_declaration: Option<TaxDeclaration>,
}

/// What the buyer of a gift card has chosen for its recipient.
#[derive(Clone, PartialEq, Eq)]
pub struct Greeting {
    pub message: String,
    /// The earliest time of the email, in Unix milliseconds.
    pub sends_at_ms: u64,
}

/// A donor's declaration for the tax office, such as Gift Aid. It stays as it was made when the contact is corrected.
#[derive(Clone, PartialEq, Eq)]
pub struct TaxDeclaration {
    pub name: String,
    /// The donor's home address.
    pub address: String,
    /// The sentences that the donor accepted. They are never empty.
    pub wording: String,
}

/// A box for an organiser's marketing that a buyer has ticked.
#[derive(Clone, PartialEq, Eq)]
pub struct OptIn {
    pub organiser: String,
    /// The text beside the box.
    pub wording: String,
}

const STARS: &str = "***";

/// The number of fields that exist at log level 2.
const LEVEL_2_FIELDS: usize = 8;
const URL_BYTES_MAX: usize = 1_000;
const VAT_BYTES_MAX: usize = 40;

impl Person {
    /// Returns each text's name and value, in their stored order.
    fn fields(&self) -> [(&'static str, &String); 11] {
        let Person {
            subject,
            name,
            language,
            mail,
            phone,
            paper_to,
            invoice_to,
            document,
            order_url,
            vat_number,
            note,
            billing: _,
            opt_in: _,
            answers: _,
            greeting: _,
            tax_declaration: _,
        } = self;
        [
            ("subject", subject),
            ("name", name),
            ("language", language),
            ("mail", mail),
            ("phone", phone),
            ("paper_to", paper_to),
            ("invoice_to", invoice_to),
            ("document", document),
            ("order_url", order_url),
            ("vat_number", vat_number),
            ("note", note),
        ]
    }

    pub fn from_answers(answers: Vec<StoredAnswer>) -> Person {
        Person { answers: Some(answers), ..Person::default() }
    }

    /// Returns the lowest log level at which all nodes can read these fields.
    pub fn level(&self) -> u32 {
        if self.greeting.is_some() {
            return Feature::GiftCardRecipients.level();
        }
        if self.tax_declaration.is_some() {
            return Feature::Donations.level();
        }
        let has_only_old_fields = self.fields()[LEVEL_2_FIELDS..].iter().all(|(_, text)| text.is_empty())
            && self.billing.is_empty()
            && self.opt_in.is_none()
            && self.answers.is_none();
        let feature = if has_only_old_fields { Feature::PersonalData } else { Feature::ContactDetails };
        feature.level()
    }

    /// Returns the name of each invalid field, with an error message that never repeats the value.
    pub fn errors(&self) -> Vec<(&'static str, Message)> {
        let check = |field, text: &str| match field {
            _ if text.is_empty() => None,
            "mail" => onsale_units::email::to_ascii(text).err().map(|error| message!("order.email", error)),
            "phone" => onsale_units::phone::read(text)
                .err()
                .map(|error| format!("must be a phone number such as +44 7700 900123, but {error}").into()),
            "order_url" if !is_web_address(text) => Some(
                format!("must be an https:// or http:// URL of at most {URL_BYTES_MAX} bytes, without spaces").into(),
            ),
            "vat_number" if text.len() > VAT_BYTES_MAX => Some(message!("order.bytes", VAT_BYTES_MAX)),
            "billing.country" if onsale_units::country::Country::parse(text).is_none() => {
                Some(String::from("must be a two-letter code of ISO 3166-1, such as BE").into())
            }
            _ => None,
        };
        let fields = self.fields().into_iter().chain(self.billing.fields());
        fields.filter_map(|(field, text)| Some((field, check(field, text)?))).collect()
    }

    pub fn non_empty_fields<C: FromIterator<(String, String)>>(&self) -> C {
        let texts = self.fields().into_iter().chain(self.billing.fields()).filter(|(_, text)| !text.is_empty());
        let texts = texts.map(|(name, text)| (name.to_owned(), text.clone()));
        let opt_in = self.opt_in.iter().map(|it| ("opt_in".to_owned(), it.wording.clone()));
        let answers = self.answers.iter().flatten().map(|it| {
            let name = format!("answer_{}", it.question_id);
            (name, format!("{}: {}", it.label, it.value))
        });
        let message = self.greeting.iter().filter(|it| !it.message.is_empty());
        let message = message.map(|it| ("gift_card_message".to_owned(), it.message.clone()));
        let declaration = self.tax_declaration.iter().map(|TaxDeclaration { name, address, wording }| {
            ("tax_declaration".to_owned(), format!("{name}, {address}: {wording}"))
        });
        texts.chain(opt_in).chain(answers).chain(message).chain(declaration).collect()
    }

    /// Returns the words by which the order search finds the person.
    pub fn terms(&self) -> Terms {
        Terms::new(&format!("{} {}", self.name, self.mail))
    }

    /// Masks the data, keeping the first letter of the name and email address, and the phone number's last two digits.
    pub fn masked(&self) -> Person {
        // Keeps `first` leading and `last` trailing characters, unless that would hide nothing.
        let mask = |text: &str, first: usize, last: usize| {
            let letters: Vec<char> = text.chars().collect();
            match letters.len().checked_sub(last).filter(|end| *end > first) {
                Some(end) => {
                    let [first, last] = [&letters[..first], &letters[end..]].map(String::from_iter);
                    format!("{first}{STARS}{last}")
                }
                None if text.is_empty() => String::new(),
                None => STARS.into(),
            }
        };
        let hide = |text: &str| mask(text, 0, 0);
        let mask_answer = |answer: &StoredAnswer| StoredAnswer { value: STARS.into(), ..answer.clone() };
        Person {
            subject: hide(&self.subject),
            name: mask(&self.name, 1, 0),
            language: self.language.clone(),
            mail: mask(&self.mail, 1, 0),
            phone: mask(&self.phone, 0, 2),
            paper_to: hide(&self.paper_to),
            invoice_to: hide(&self.invoice_to),
            billing: self.billing.map(hide),
            document: hide(&self.document),
            order_url: hide(&self.order_url),
            vat_number: hide(&self.vat_number),
            note: hide(&self.note),
            opt_in: self.opt_in.as_ref().map(|_| OptIn { organiser: String::new(), wording: STARS.into() }),
            answers: self.answers.as_ref().map(|all| all.iter().map(mask_answer).collect()),
            greeting: self.greeting.as_ref().map(|it| Greeting { message: hide(&it.message), ..*it }),
            tax_declaration: self.tax_declaration.as_ref().map(|it| TaxDeclaration {
                name: mask(&it.name, 1, 0),
                address: hide(&it.address),
                wording: it.wording.clone(),
            }),
        }
    }

    /// Redacts this person's data from another service's message, such as an SMTP error, so that it can be logged.
    pub fn redact(&self, message: &str) -> String {
        let texts = [&self.name, &self.mail, &self.phone, &self.paper_to, &self.invoice_to];
        let personal: Vec<String> = texts.into_iter().flat_map(|text| onsale_units::text::words(text)).collect();
        let redact = |piece| {
            let mut words = onsale_units::text::words(piece).into_iter();
            // A longer personal word also matches inside another word. A short one would match too much.
            let is_personal = |word: String| personal.iter().any(|it| *it == word || it.len() > 3 && word.contains(it));
            if words.any(is_personal) { STARS } else { piece }
        };
        message.split(' ').map(redact).collect::<Vec<_>>().join(" ")
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        // Empty newer fields are omitted, so that a contact keeps the bytes that earlier versions gave it. Otherwise a
        // repeated call would look like a change, and notify the buyer again.
        let count = if Feature::ContactDetails.is_active_at(self.level()) { usize::MAX } else { LEVEL_2_FIELDS };
        let shared_note = note::encode(self);
        let mut texts = self.fields().map(|(_, text)| text);
        // The last text also carries the opt-in, the answers or the greeting.
        let [.., last] = &mut texts;
        *last = &shared_note;
        for text in texts.into_iter().take(count) {
            text.put(&mut bytes);
        }
        if !self.billing.is_empty() || self.tax_declaration.is_some() {
            for (_, text) in self.billing.fields() {
                text.put(&mut bytes);
            }
        }
        if let Some(TaxDeclaration { name, address, wording }) = &self.tax_declaration {
            for text in [wording, name, address] {
                text.put(&mut bytes);
            }
        }
        bytes
    }

    /// Decodes only the name, which follows the subject.
    pub fn name_from_bytes(mut bytes: &[u8]) -> Option<String> {
        String::take(&mut bytes)?;
        String::take(&mut bytes)
    }

    /// Decodes a person, ignoring any trailing padding.
    pub fn from_bytes(mut bytes: &[u8]) -> Option<Person> {
        let mut next = || String::take(&mut bytes);
        let person = Person {
            subject: next()?,
            name: next()?,
            language: next()?,
            mail: next()?,
            phone: next()?,
            paper_to: next()?,
            invoice_to: next()?,
            document: next()?,
            order_url: next().unwrap_or_default(),
            vat_number: next().unwrap_or_default(),
            ..note::decode(next().unwrap_or_default())
        };
        let billing = Billing::take(&mut bytes);
        let mut next = || String::take(&mut bytes);
        // Padding reads as an empty wording.
        let tax_declaration = match next().filter(|wording| !wording.is_empty()) {
            Some(wording) => Some(TaxDeclaration { name: next()?, address: next()?, wording }),
            None => None,
        };
        Some(Person { billing, tax_declaration, ..person })
    }
}

fn is_web_address(url: &str) -> bool {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    url.len() <= URL_BYTES_MAX
        && ["https", "http"].iter().any(|web| web.eq_ignore_ascii_case(scheme))
        && rest.starts_with(|c: char| c.is_alphanumeric() || c == '[')
        && !rest.contains(|c: char| c.is_whitespace() || onsale_units::text::is_forbidden(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn person_without_newer_fields_keeps_released_encoding() {
        let mut person = Person::default();
        assert_eq!(person.to_bytes(), [0; 32]);
        for padding in 0..10 {
            assert!(Person::from_bytes(&vec![0; 32 + padding]) == Some(person.clone()));
        }
        person.vat_number = "DE1".into();
        assert!(Person::from_bytes(&person.to_bytes()) == Some(person));
    }

    #[test]
    fn parts_of_a_billing_address_follow_the_released_encoding_and_are_exported_and_masked() {
        let plain = Person { vat_number: "BE1".into(), ..Person::default() };
        let billing = Billing { street: "Rue 2".into(), reference: "PO 7".into(), ..Billing::default() };
        let person = Person { billing, ..plain.clone() };
        let bytes = [person.to_bytes(), vec![0; 7]].concat();
        assert!(bytes.starts_with(&plain.to_bytes()));
        assert!(Person::from_bytes(&bytes) == Some(person.clone()));
        let masked: Vec<_> = person.masked().non_empty_fields();
        let names = ["vat_number", "billing.street", "billing.reference"];
        assert_eq!(masked, names.map(|name| (name.to_owned(), STARS.to_owned())));
    }

    #[test]
    fn tax_declaration_is_stored_beside_an_opt_in_and_is_exported_and_masked() {
        let declaration = TaxDeclaration { name: "Ada".into(), address: "1 Row".into(), wording: "I pay tax.".into() };
        let opt_in = Some(OptIn { organiser: "globe".into(), wording: "News".into() });
        let person = Person { opt_in, tax_declaration: Some(declaration), ..Person::default() };
        assert!(Person::from_bytes(&[person.to_bytes(), vec![0; 16]].concat()) == Some(person.clone()));
        for (person, text) in [(person.masked(), "A***, ***: I pay tax."), (person, "Ada, 1 Row: I pay tax.")] {
            let fields: Vec<_> = person.non_empty_fields();
            assert_eq!(fields.last(), Some(&("tax_declaration".to_owned(), text.to_owned())));
        }
    }

    #[test]
    fn order_url_must_be_http_or_https() {
        assert!(is_web_address("HTTPS://shop.example/o/1?t=a&b#c"));
        for url in ["javascript://a", "shop.example", "https://", "https://a b", "https://a\nb"] {
            assert!(!is_web_address(url), "{url}");
        }
    }

    #[test]
    fn masking_and_redaction_hide_personal_data() {
        let person = Person {
            name: "王芳".into(),
            mail: "Fang.Wang@example.org".into(),
            phone: "07700 900123".into(),
            document: "X1".into(),
            ..Person::default()
        };
        let masked: Vec<_> = person.masked().non_empty_fields();
        let masked: Vec<_> = masked.iter().map(|(_, text)| text.as_str()).collect();
        assert_eq!(masked, ["王***", "F***", "***23", "***"]);
        assert_eq!(person.redact("550 <fang.wang@example.org>: no +447700900123 for 王芳"), "550 *** no *** for ***");
    }
}

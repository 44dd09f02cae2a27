//! Personal data in plain text. It exists only in a node's memory, on its way into an envelope or out of one.

use domain::Feature;
use domain::stored::Stored;
use units::text::person::Terms;

/// Has no `Debug`, so that it cannot end up in a log.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Person {
    /// The partner's number for the person.
    pub subject: String,
    pub name: String,
    pub language: String,
    pub mail: String,
    pub phone: String,
    pub paper_to: String,
    pub invoice_to: String,
    pub document: String,
    /// The shop's page that notifications link to.
    pub order_url: String,
    pub vat_number: String,
    /// The reason that staff gave for a refund. It has an envelope of its own.
    pub note: String,
}

const STARS: &str = "***";
/// The number of texts that log level 2 knows.
const LEVEL_2_TEXTS: usize = 8;
const URL_BYTES_MAX: usize = 1_000;
const VAT_BYTES_MAX: usize = 40;

impl Person {
    /// Returns each text with its name, in the sequence in which they are sealed.
    fn texts(&self) -> [(&'static str, &String); 11] {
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

    /// Returns the log level from which all nodes can read these texts.
    pub fn level(&self) -> u32 {
        let is_plain = self.texts()[LEVEL_2_TEXTS..]
            .iter()
            .all(|(_, text)| text.is_empty());
        let feature = if is_plain {
            Feature::PersonalData
        } else {
            Feature::ContactDetails
        };
        feature.level()
    }

    /// Returns each malformed field with what it must be. No message repeats the field's value.
    pub fn faults(&self) -> Vec<(&'static str, String)> {
        let fault = |field, text: &str| match field {
            _ if text.is_empty() => None,
            "mail" => units::email::to_ascii(text)
                .err()
                .map(|why| units::message!("order.email", why)),
            "phone" => units::phone::read(text)
                .err()
                .map(|why| format!("must be a phone number such as +44 7700 900123, but {why}")),
            "order_url" if !is_web_address(text) => Some(format!(
                "must be an https:// or http:// URL of at most {URL_BYTES_MAX} bytes, without spaces"
            )),
            "vat_number" if text.len() > VAT_BYTES_MAX => {
                Some(format!("must be at most {VAT_BYTES_MAX} bytes"))
            }
            _ => None,
        };
        let texts = self.texts().into_iter();
        texts
            .filter_map(|(field, text)| Some((field, fault(field, text)?)))
            .collect()
    }

    /// Returns the texts that are not empty, by name.
    pub fn given<C: FromIterator<(String, String)>>(&self) -> C {
        let given = self
            .texts()
            .into_iter()
            .filter(|(_, text)| !text.is_empty());
        given
            .map(|(name, text)| (name.into(), text.clone()))
            .collect()
    }

    /// Returns the words by which the order search finds the person.
    pub fn terms(&self) -> Terms {
        Terms::new(&format!("{} {}", self.name, self.mail))
    }

    /// Keeps the first letter of the name and of the mail address, and two digits of the phone number.
    pub fn masked(&self) -> Person {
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
        Person {
            subject: mask(&self.subject, 0, 0),
            name: mask(&self.name, 1, 0),
            language: self.language.clone(),
            mail: mask(&self.mail, 1, 0),
            phone: mask(&self.phone, 0, 2),
            paper_to: mask(&self.paper_to, 0, 0),
            invoice_to: mask(&self.invoice_to, 0, 0),
            document: mask(&self.document, 0, 0),
            order_url: mask(&self.order_url, 0, 0),
            vat_number: mask(&self.vat_number, 0, 0),
            note: mask(&self.note, 0, 0),
        }
    }

    /// Takes the person out of another service's message, such as a mail server's refusal, before that is logged.
    pub fn struck_from(&self, message: &str) -> String {
        let texts = [
            &self.name,
            &self.mail,
            &self.phone,
            &self.paper_to,
            &self.invoice_to,
        ];
        let own: Vec<String> = texts
            .into_iter()
            .flat_map(|text| units::text::words(text))
            .collect();
        let strike = |piece| {
            let mut words = units::text::words(piece).into_iter();
            let is_own = |word: String| {
                own.iter()
                    .any(|own| *own == word || own.len() > 3 && word.contains(own))
            };
            if words.any(is_own) { STARS } else { piece }
        };
        message.split(' ').map(strike).collect::<Vec<_>>().join(" ")
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        // Equal contacts must have equal bytes in every version, or a repeated call would notify the buyer again.
        let count = if Feature::ContactDetails.is_active_at(self.level()) {
            usize::MAX
        } else {
            LEVEL_2_TEXTS
        };
        self.texts()
            .iter()
            .take(count)
            .for_each(|(_, text)| text.put(&mut bytes));
        bytes
    }

    /// Ignores the padding behind the texts.
    pub fn from_bytes(mut bytes: &[u8]) -> Option<Person> {
        let mut next = || String::take(&mut bytes);
        Some(Person {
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
            note: next().unwrap_or_default(),
        })
    }
}

fn is_web_address(url: &str) -> bool {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    url.len() <= URL_BYTES_MAX
        && ["https", "http"]
            .iter()
            .any(|web| web.eq_ignore_ascii_case(scheme))
        && rest.starts_with(|c: char| c.is_alphanumeric() || c == '[')
        && !rest.contains(|c: char| c.is_whitespace() || units::text::is_forbidden(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn person_without_added_texts_keeps_the_released_bytes() {
        let mut person = Person::default();
        assert_eq!(person.to_bytes(), [0; 32]);
        for padding in 0..10 {
            assert!(Person::from_bytes(&vec![0; 32 + padding]) == Some(person.clone()));
        }
        person.vat_number = "DE1".into();
        assert!(Person::from_bytes(&person.to_bytes()) == Some(person));
    }

    #[test]
    fn link_must_lead_to_a_web_page() {
        assert!(is_web_address("HTTPS://shop.example/o/1?t=a&b#c"));
        for url in [
            "javascript://a",
            "shop.example",
            "https://",
            "https://a b",
            "https://a\nb",
        ] {
            assert!(!is_web_address(url), "{url}");
        }
    }

    #[test]
    fn masks_and_logs_keep_little_of_a_person() {
        let person = Person {
            name: "王芳".into(),
            mail: "Fang.Wang@example.org".into(),
            phone: "07700 900123".into(),
            document: "X1".into(),
            ..Person::default()
        };
        let masked: Vec<_> = person.masked().given();
        let masked: Vec<_> = masked.iter().map(|(_, text)| text.as_str()).collect();
        assert_eq!(masked, ["王***", "F***", "***23", "***"]);
        assert_eq!(
            person.struck_from("550 <fang.wang@example.org>: no +447700900123 for 王芳"),
            "550 *** no *** for ***"
        );
    }
}

//! Personal data in plain text. It exists only in a node's memory, on its way into an envelope or out of one.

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
}

const STARS: &str = "***";

impl Person {
    /// Returns each text with its name, in the sequence in which they are sealed.
    fn texts(&self) -> [(&'static str, &String); 8] {
        let Person {
            subject,
            name,
            language,
            mail,
            phone,
            paper_to,
            invoice_to,
            document,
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
        ]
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
        self.texts()
            .iter()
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
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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

//! Decrypts one event's personal data for tickets, notifications and lists. It always omits ID document numbers.

use std::sync::Arc;

use onsale_api::privacy::Person;
use onsale_api::privacy::answers::QuestionAnswer;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_domain::orders::vault::Envelope;

use super::MasterKeyFile;

#[derive(Clone)]
pub struct Decryptor {
    file: Arc<MasterKeyFile>,
    event_id: SaleId,
    is_masked: bool,
}

impl Decryptor {
    /// Creates a decryptor that does not mask its output.
    pub fn unmasked(file: Arc<MasterKeyFile>, event_id: SaleId) -> Decryptor {
        Decryptor { file, event_id, is_masked: false }
    }

    pub fn masked_if(self, is_masked: bool) -> Decryptor {
        Decryptor { is_masked, ..self }
    }

    pub fn is_masked(&self) -> bool {
        self.is_masked
    }

    /// Decrypts an envelope. Without one, returns an empty person and needs no master key.
    pub fn decrypt(&self, envelope: Option<&Arc<Envelope>>) -> Result<Person, Rejection> {
        let Some(envelope) = envelope else {
            return Ok(Person::default());
        };
        let person = Person { document: String::new(), ..self.file.open()?.decrypt_person(self.event_id, envelope)? };
        Ok(if self.is_masked { person.masked() } else { person })
    }

    /// Decrypts the result of `Sale::answers`.
    pub fn answers(&self, all: &[(u16, Arc<Envelope>)]) -> Result<Vec<QuestionAnswer>, Rejection> {
        let mut decrypted = Vec::new();
        for (place, envelope) in all {
            let answers = self.decrypt(Some(envelope))?.answers.unwrap_or_default();
            decrypted.extend(answers.into_iter().map(|it| it.at(*place)));
        }
        Ok(decrypted)
    }
}

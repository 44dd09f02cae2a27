//! `AskReminder`: a visitor wants a notice before the sale opens. Asking twice brings one notice.

use super::service::{Served, at_most, served, short};
use crate::ids::PartnerId;
use crate::office::{Contact, ROWS_MAX, key_of};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::stored::Stored as _;

impl Sale {
    pub(super) fn ask_reminder(&mut self, partner: PartnerId, contact: &Contact) -> Served {
        short(contact.texts())?;
        if self.policy().remind_at_ms == 0 || self.now_ms >= self.policy().opens_at_ms {
            return Err(Rejection::NoReminders);
        }
        at_most(self.office.reminders.len(), ROWS_MAX)?;

        self.changing = true;
        let addresses = (contact.mail.to_ascii_lowercase(), contact.phone.clone());
        let key = key_of((partner, addresses).to_bytes());
        self.office
            .reminders
            .change(key, |known| *known = (partner, contact.clone()));
        served()
    }
}

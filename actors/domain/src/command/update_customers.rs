//! `UpdateCustomers`: replaces some blocks of an event's contacts in its organiser.

use std::sync::Arc;

use super::service::{SeatsResult, no_seats};
use crate::organiser::customers::Update;
use crate::sale::Sale;

impl Sale {
    pub(super) fn update_customers(&mut self, update: &Update) -> SeatsResult {
        let now_ms = self.now_ms;
        for number in Arc::make_mut(&mut self.organiser_mut()?.customers).update(update, now_ms)? {
            self.vault.remove(number);
        }
        no_seats()
    }
}

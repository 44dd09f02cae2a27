//! `SetDefaultEmail`: names the destination that gets the event's messages while its policy lists none.
//!
//! A new name takes over the position of the old one, so no message is repeated or lost.

use super::service::{Served, served, short};
use crate::sale::Sale;

impl Sale {
    pub(super) fn set_default_email(&mut self, destination: &String) -> Served {
        short([destination])?;

        self.changing = true;
        let desk = &mut self.after_sale.desk;
        if desk.uses_default_email()
            && let Some(position) = desk.positions.first_mut()
        {
            position.destination.clone_from(destination);
        }
        desk.default_email.clone_from(destination);
        self.sync_positions();
        served()
    }
}

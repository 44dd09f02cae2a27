//! `ChangeTags`: saves or deletes one of an organiser's tags, or changes those of a customer.

use std::sync::Arc;

use onsale_core::rejection::Rejection;

use super::tags::TagChange;
use crate::command::service::{CommandResult, success};
use crate::sale::organiser::Organiser;

impl Organiser {
    pub(crate) fn change_tags(&mut self, change: &TagChange) -> CommandResult {
        if let TagChange::Delete { id } = change
            && self.mailings.needs_tag(*id)
        {
            return Err(Rejection::ReferenceInUse);
        }
        Arc::make_mut(&mut self.customers).change_tags(change)?;
        success()
    }
}

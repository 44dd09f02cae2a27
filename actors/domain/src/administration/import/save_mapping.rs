//! `SaveMapping`: saves the column mapping of a file layout. If the list is full, the oldest mapping is dropped.

use std::sync::Arc;

use super::mappings::{BYTES_MAX, COUNT_MAX};
use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn save_mapping(&mut self, layout: &str, mapping: &str) -> CommandResult {
        check_len(layout.len().saturating_add(mapping.len()), BYTES_MAX)?;
        let saved = Arc::make_mut(&mut self.organiser_mut()?.mappings);
        saved.retain(|(other, _)| other != layout);
        if saved.len() >= COUNT_MAX {
            saved.remove(0);
        }
        saved.push((layout.to_owned(), mapping.to_owned()));
        success()
    }
}

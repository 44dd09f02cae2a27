//! `DeliverMessages`: applies the messages of another actor that this one has not seen.

use onsale_core::change::Change;

use crate::command::service::{CommandResult, success};
use crate::protocol::Batch;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn deliver_messages(&mut self, batch: &Batch, changes: &mut Vec<Change>) -> CommandResult {
        for packet in &batch.packets {
            let channel = self.protocol_mut().incoming.entry(batch.from).or_default();
            if let Some(message) = channel.accept(packet) {
                self.receive(batch.from, batch.to, message, changes);
            }
        }
        success()
    }
}

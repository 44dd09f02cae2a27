//! `UndoImport`: begins the transaction that undoes an import. A repeat reaches the events that still have it.

use onsale_core::change::Change;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;

use super::Undo;
use crate::command::Work;
use crate::command::service::{CommandResult, success};
use crate::protocol::Plan;
use crate::sale::Sale;

const NAMED_ORDERS_MAX: usize = 20;

impl Sale {
    /// `event` is this event, and `deleted` lists those of the import that no longer exist.
    pub(crate) fn undo_import(
        &mut self,
        id: u128,
        event: SaleId,
        deleted: &[SaleId],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let record = self.import_record(id).filter(|it| it.events.contains(&event)).ok_or(Rejection::UnknownOrder)?;
        if self.commitments().imports_being_undone().any(|it| it.id == id) {
            return success();
        }
        self.check_undo_import(id)?;
        self.extensions.protocol.check_capacity()?;

        let orders = record.orders.iter().take(NAMED_ORDERS_MAX).copied().collect();
        let mut participants = record.events.clone();
        participants.retain(|it| *it != event && !deleted.contains(it));
        let plan = Plan { coordinator: event, participants, work: Work::UndoImport(Box::new(Undo { id, orders })) };
        self.begin_transaction(plan, changes);
        success()
    }
}

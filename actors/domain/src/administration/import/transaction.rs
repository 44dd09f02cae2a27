//! The transaction that decides an import. An event votes for it if all of its batches are staged.
//!
//! The rows are large and contain personal data, so the plan only counts them. After a loss of data, recovery
//! completes the events whose rows survived, and reports the others. Importing the file again adds the missing rows.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::{ABORT_AFTER_MS, Item, NO_HOME, Step};
use crate::command::work::{Context, Part};
use crate::command::{Service, Work};
use crate::protocol::{Finding, Plan, Refusal, Status};
use crate::sale::Sale;

/// What the importing node has staged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    pub id: u128,
    /// One for each event, starting with the coordinator.
    pub parts: Vec<StagedPart>,
    /// The organiser's actor, if the vouchers become its gift cards.
    pub card_issuer: Option<SaleId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StagedPart {
    pub event: SaleId,
    pub batches: u32,
    /// The first few orders, by which an operator can recognise the file.
    pub orders: Vec<OrderId>,
}

stored!(Manifest: id parts card_issuer);
stored!(StagedPart: event batches orders);

impl Manifest {
    fn part_of(&self, event: SaleId) -> Option<&StagedPart> {
        self.parts.iter().find(|part| part.event == event)
    }

    pub(crate) fn check_staged(&self, sale: &Sale, event: SaleId) -> Result<(), Rejection> {
        let import = sale.after_sale_header().imports.undecided(self.id);
        let (import, part) = import.zip(self.part_of(event)).ok_or(Rejection::ImportAborted)?;
        if import.event != event || import.home != NO_HOME || import.batches.len() != part.batches as usize {
            return Err(Rejection::ImportAborted);
        }
        let Some(organiser) = self.card_issuer else {
            return Ok(());
        };
        for item in import.batches.iter().flat_map(|batch| batch.iter()) {
            if let Item::Voucher { key, .. } = item {
                sale.check_gift_card_import(organiser, *key)?;
            }
        }
        Ok(())
    }
}

impl Part for Manifest {
    fn name(&self) -> &'static str {
        "import"
    }

    fn orders(&self, _plan: &Plan) -> Vec<(SaleId, OrderId)> {
        self.parts.iter().flat_map(|part| part.orders.iter().map(|order| (part.event, *order))).collect()
    }

    /// Staging has reserved everything, and the transaction's record keeps the rows from expiring.
    fn prepare(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        self.check_staged(sale, cx.actor)
    }

    fn commit(&self, sale: &mut Sale, cx: &mut Context<'_>) {
        match self.check_staged(sale, cx.actor) {
            Ok(()) => {
                sale.record_import(self);
                sale.settle_import(self.id, true, cx.changes);
            }
            // A reinstatement brings back the transaction and its orders, but no staged rows.
            Err(_) if self.is_applied(sale, cx) => {}
            Err(why) => sale.report_discrepancy(self.name(), self.orders(cx.plan), Finding::Lost { why }),
        }
    }

    fn abort(&self, sale: &mut Sale, cx: &mut Context<'_>, _refusal: Refusal) {
        sale.settle_import(self.id, false, cx.changes);
    }

    fn is_applied(&self, sale: &Sale, cx: &Context<'_>) -> bool {
        let orders = self.part_of(cx.actor).map_or(&[][..], |part| &part.orders);
        sale.after_sale_header().imports.decision(self.id) == Some(true)
            || !orders.is_empty() && orders.iter().all(|order| sale.is_imported(*order))
    }

    /// Buyers may already have the tickets of the other events.
    fn is_reversed_by(&self, _reason: Rejection) -> bool {
        false
    }
}

impl Sale {
    /// Returns whether the import is under way here, and this event has not voted for it.
    pub(crate) fn is_staging(&self, id: u128) -> bool {
        self.after_sale_header().imports.undecided(id).is_some()
            && !self.protocol().open.values().any(|record| {
                record.status == Status::Prepared && matches!(&record.plan.work, Work::Import(it) if it.id == id)
            })
    }

    /// Returns the command that this event's relay has to send to the event itself.
    pub fn import_command_due(&self, now_ms: u64) -> Option<Service> {
        let import = self.after_sale_header().imports.current.as_ref()?;
        let (id, step) = (import.id, Step::Apply);
        if import.is_committed.is_some() {
            return Some(Service::Import { id, step });
        }
        let is_silent = now_ms.saturating_sub(import.heard_at_ms) >= ABORT_AFTER_MS;
        (import.home == NO_HOME && is_silent && self.is_staging(id)).then_some(Service::AbortImport { id })
    }
}

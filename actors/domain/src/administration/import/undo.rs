//! The transaction that undoes an import in all of its events, unless one of its tickets or vouchers is used.
//!
//! An imported order's money is in another system's ledger, so undoing it posts nothing and owes nobody a refund. The
//! order stays as a cancelled one, without its barcodes and personal data.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, SaleId, SeatRef};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::ticket::TicketNumber;

use super::Record;
use crate::command::Work;
use crate::command::work::{Context, Part};
use crate::money::ledger::{Account, Cause};
use crate::orders::season_part::SeasonStatus;
use crate::protocol::{Plan, Refusal, Status};
use crate::sale::Sale;
use crate::sale::after_sale::OrderMoney;
use crate::sale::parts::{Commitments, TicketBook};

/// The reference of a voucher whose import was undone.
const UNDONE: &str = "import undone";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undo {
    pub id: u128,
    /// The coordinator's first few orders, by which an operator can recognise the import.
    pub orders: Vec<OrderId>,
}

stored!(Undo: id orders);

impl Part for Undo {
    fn name(&self) -> &'static str {
        "import undo"
    }

    fn orders(&self, plan: &Plan) -> Vec<(SaleId, OrderId)> {
        self.orders.iter().map(|order| (plan.coordinator, *order)).collect()
    }

    /// The transaction's record then keeps buyers and the door away from the orders.
    fn prepare(&self, sale: &mut Sale, _cx: &mut Context<'_>) -> Result<(), Rejection> {
        sale.check_undo_import(self.id)
    }

    fn commit(&self, sale: &mut Sale, cx: &mut Context<'_>) {
        let Some(mut record) = sale.commitments().live_import(self.id).cloned() else { return };
        let mut envelopes = Vec::new();
        for order in &record.orders {
            envelopes.extend(sale.remove_imported_order(*order, cx.changes));
        }
        if !envelopes.is_empty() {
            sale.erase_devices(&envelopes);
            sale.vault.erase_and_count(&envelopes);
        }
        for (key, amount) in &record.vouchers {
            if record.card_issuer.is_some() {
                sale.withdraw_imported_gift_card(*key);
            } else if sale.voucher(*key) == Some(*amount) {
                sale.post_imported_voucher(*key, amount.saturating_neg(), UNDONE);
            }
        }
        for (purpose, seats) in &record.blocks {
            sale.withdraw_block(purpose, seats, cx.changes);
        }
        for redating in record.redated.iter().flatten().rev() {
            sale.undo_redating(redating);
        }
        record.undone_at_ms = Some(sale.now_ms);
        sale.put_import_record(record);
    }

    fn abort(&self, _sale: &mut Sale, _cx: &mut Context<'_>, _refusal: Refusal) {}

    fn is_applied(&self, sale: &Sale, _cx: &Context<'_>) -> bool {
        sale.import_record(self.id).is_some_and(|it| it.undone_at_ms.is_some())
    }

    /// The other events may have sold the seats again.
    fn is_reversed_by(&self, _reason: Rejection) -> bool {
        false
    }
}

impl Sale {
    /// Returns whether a voucher exists, other than as the empty remainder of an undone import.
    pub fn is_voucher_issued(&self, key: u128) -> bool {
        let label = self.after_sale.voucher_labels.get(key);
        let is_undone = self.has(Feature::Protocol) && label.is_some_and(|it| it.reference == UNDONE);
        self.voucher(key).is_some_and(|balance| balance != 0 || !is_undone)
    }

    pub fn issued_vouchers(&self) -> Vec<u128> {
        self.after_sale.vouchers.entries().map(|(key, _)| key).filter(|key| self.is_voucher_issued(*key)).collect()
    }

    /// Returns the orders that keep an import from being undone.
    pub fn used_orders_of_import(&self, id: u128) -> impl Iterator<Item = OrderId> {
        self.commitments()
            .live_import(id)
            .into_iter()
            .flat_map(|it| &it.orders)
            .copied()
            .filter(|order| self.ticket_book().is_used(*order))
    }

    /// Returns the latest status of an attempt to undo an import, and whether this event has finished with it.
    pub fn import_undo_status(&self, id: u128) -> Option<(Status, bool)> {
        self.protocol()
            .transactions()
            .map(|(_, it)| it)
            .filter(|it| matches!(&it.plan.work, Work::UndoImport(undo) if undo.id == id))
            .max_by_key(|it| it.changed)
            .map(|it| (it.status, it.status != Status::Prepared && it.waiting.is_empty()))
    }

    pub(crate) fn check_undo_import(&self, id: u128) -> Result<(), Rejection> {
        self.check_no_import()?;
        // Only the organiser knows a gift card's balance, so the caller asks it first.
        let record = self.commitments().live_import(id).filter(|it| it.card_issuer.is_none());
        if record.into_iter().flat_map(|it| &it.vouchers).any(|(key, amount)| self.voucher(*key) != Some(*amount))
            || self.used_orders_of_import(id).next().is_some()
        {
            return Err(Rejection::TicketUsed);
        }
        Ok(())
    }

    /// Ends an imported order, and returns the numbers of the envelopes to erase.
    fn remove_imported_order(&mut self, order: OrderId, changes: &mut Vec<Change>) -> Vec<u32> {
        let mut envelopes = Vec::new();
        if self.ticket_book().is_used(order) {
            // A refund by staff or an offline scan has arrived since the vote. It stays on record.
            let _already_ended = self.void_tickets(order, &[], changes);
        } else if self.is_imported(order)
            && let Ok(removal) = self.check_full_removal(order)
        {
            for ticket in &removal.tickets {
                if self.ticket_record(ticket.number).is_some() {
                    self.after_sale.ticket_records.update(ticket.number, |it| it.barcode = 0);
                }
            }
            self.vacate(removal, changes);
            // Only the number of an erased contact stays, so that the next import does not bring that person back.
            let erased = self.contact_number(order).filter(|it| self.vault.get(*it).is_none());
            self.change_after_sale_record(order, |record| {
                (record.funds, record.imported, record.contact) = (Vec::new(), Some(Box::default()), erased);
            });
            self.edit_orders().put_money(order, OrderMoney::default());
            envelopes.extend(self.vault.of_order(order));
        }
        if let Some(mut season) = self.season(order).filter(|_| !self.is_paid(order)).cloned()
            && season.standing == SeasonStatus::Sold
        {
            season.standing = SeasonStatus::Cancelled;
            self.put_season(order, season);
        }
        envelopes
    }

    /// Changes a voucher's balance at the organiser's expense, because it was paid for the voucher in the old system.
    pub(crate) fn post_imported_voucher(&mut self, key: u128, amount: i64, reference: &str) {
        self.credit_voucher(key, amount);
        self.draft(Account::Organiser, amount);
        self.post(Cause::Transfer, OrderId(0));
        self.after_sale.voucher_labels.update(key, |label| label.reference = reference.into());
    }

    /// Releases the seats that are still blocked for this purpose.
    fn withdraw_block(&mut self, name: &str, seats: &[SeatRun], changes: &mut Vec<Change>) {
        let purpose = self.purposes().iter().find(|it| it.name == name);
        let is_kept = |seat: &SeatRef| self.is_seat_blocked(*seat) && purpose.is_some_and(|it| it.contains(*seat));
        let mut seats = Vec::from_iter(self.places_of(&SeatRuns::from_slice(seats)));
        seats.retain(is_kept);
        let _none_left = self.unblock_seats(&seats, changes);
    }
}

impl<'a> Commitments<'a> {
    /// Returns the imports that this event has agreed to undo, while the decision is open.
    pub(crate) fn imports_being_undone(self) -> impl Iterator<Item = &'a Record> {
        self.protocol.open.values().filter_map(move |it| match (&it.plan.work, it.status) {
            (Work::UndoImport(undo), Status::Prepared) => self.live_import(undo.id),
            _ => None,
        })
    }

    pub(crate) fn check_not_being_undone(self, order: OrderId) -> Result<(), Rejection> {
        if self.book.is_imported(order) && self.imports_being_undone().any(|it| it.orders.binary_search(&order).is_ok())
        {
            return Err(Rejection::ImportUnderWay);
        }
        Ok(())
    }

    fn live_import(self, id: u128) -> Option<&'a Record> {
        self.import_record(id).map(|it| &**it).filter(|it| it.undone_at_ms.is_none())
    }
}

impl TicketBook<'_> {
    /// Returns whether anything depends on an order. A cancelled one counts only if its tickets live on in another.
    fn is_used(self, order: OrderId) -> bool {
        let Some(record) = self.book.after_sale_record(order) else {
            return false;
        };
        if !self.book.is_paid(order) {
            return !record.exchanges.is_empty()
                || record.rebooked.iter().any(|it| it.reversal.is_some())
                || self.book.reversals(order).iter().any(|it| it.resale_profit.is_some());
        }
        let number = self.book.orders.get(order).map_or(0, |it| it.sold.index());
        let places = (0..=u16::MAX).take(self.book.issued_ticket_count(order) as usize);
        let mut tickets =
            places.filter_map(|place| self.book.ticket_records.get(TicketNumber { order: number, place }));
        tickets.any(|it| it.has_entered() || it.is_given || it.offer.is_some())
            || !self.book.reversals(order).is_empty()
            || !record.invoices.is_empty()
            || !record.referral.is_empty()
            || record.lease.is_some()
            || self.is_linked_order(order)
    }
}

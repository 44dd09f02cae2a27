//! `RecordLostRefund`: records a refund that a provider has paid, although the sale's request for it was lost with the
//! end of the log.
//!
//! The sale no longer knows which tickets it was for. Its money therefore counts towards a refund that has reused the
//! number, and then ends the tickets that its amount fits (`reconciliation::lost_returns`). Any remainder is assigned
//! like a refund from the provider's dashboard.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeDisposition, ChargeName, LostRefund, Payment, TicketMatch};
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::season_part::Season;
use crate::returns::record_outside_refund::ENTRIES_MAX;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_lost_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        number: u16,
        amount: i64,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let (index, charge) = self.orders.payments_mut()?.charge(order, name)?;
        if !(1..=charge.money.amount).contains(&amount) {
            return Err(Rejection::AmountNotAllowed { most: charge.money.amount.unsigned_abs() });
        }
        if charge.requested_under(number).is_some_and(|it| it.amount == amount) {
            return self.record_refund(order, name, number, true, changes).map(|done| done.seats);
        }
        if !charge.can_adopt_refund(number, amount) {
            return success();
        }
        check_len(charge.outside_refunds().withdrawn.len().saturating_add(1), ENTRIES_MAX)?;

        let now_ms = self.now_ms;
        self.change_charge(order, index, |charge| {
            charge.adopt_refund(number, amount, now_ms);
            charge.offset_owed(now_ms);
        });
        self.announce_payment_change(order);

        let paying = self.order_book().charge_at(order, index).filter(|it| it.disposition == ChargeDisposition::Pays);
        let refundable = self.payment(order).map_or(0, Payment::refundable);
        let is_partial = paying.is_some_and(|it| (1..refundable).contains(&it.advance()));
        let (tickets, returned) = if is_partial {
            self.repeat_lost_return(order, amount, changes)
        } else {
            (TicketMatch::Certain, SeatRuns::default())
        };
        self.change_charge(order, index, |charge| charge.note_lost_refund(LostRefund { number, tickets }));
        if is_partial && self.season(order).is_some_and(Season::is_returned) {
            // The advance waits to offset the refunds that the dates are about to report.
            return Ok(returned);
        }
        let ended = self.assign_advance(order, index, changes)?;
        Ok(if ended.as_slice().is_empty() { returned } else { ended })
    }
}

//! The exchange between dates before `Feature::Protocol`, in three idempotent steps.
//!
//! The new event sells its tickets first. The old event then accepts or refuses the trade-in, and the new event keeps or
//! voids the order. The new event's relay completes an interrupted exchange.

use crate::after_sale::{Rebooking, TradeIn};
use crate::change::Change;
use crate::exchange::Exchange;
use crate::ids::{HoldId, OrderId, PartnerId, SeatRef};
use crate::orders::Money;
use crate::outcome::SeatRuns;
use crate::payment_reference::PaymentReference;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::till::Purpose;

/// The most unfinished exchanges into one event.
const PENDING_MAX: u32 = 100;

impl Sale {
    /// Refuses the new order of an unfinished exchange. The old event may still deny the credit that pays for it.
    pub(crate) fn check_credited(&self, order: OrderId) -> Result<(), Rejection> {
        let pending = &self.after_sale_header().rebookings;
        if pending.iter().any(|it| it.trade_in.new_order == order) {
            return Err(Rejection::PaymentOpen);
        }
        Ok(())
    }

    pub(crate) fn begin_rebooking(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        price: Money,
        payment: &PaymentReference,
        rebooking: &Rebooking,
        changes: &mut Vec<Change>,
    ) -> Result<SeatRuns, Rejection> {
        let is_same = |other: &Rebooking| {
            let (a, b) = (&other.trade_in, &rebooking.trade_in);
            other.old_event == rebooking.old_event
                && (a.order, &a.places) == (b.order, &b.places)
                && (a.new_order, a.total, a.credit) == (b.new_order, b.total, b.credit)
        };
        let pending = &self.after_sale_header().rebookings;
        if pending.iter().any(is_same) {
            return Ok(SeatRuns::default());
        }
        if pending.len() >= PENDING_MAX as usize {
            return Err(Rejection::TooMuchToKeep { max: PENDING_MAX });
        }
        let exchange = Exchange::new(rebooking, hold, partner, price, payment.clone());
        let (held, new) = self.check_exchange_cart(&exchange)?;

        let seats = self.sell_for_credit(&exchange, held, new, changes);
        self.after_sale.header.rebookings.push(rebooking.clone());
        Ok(seats)
    }

    pub(crate) fn decide_rebooking(
        &mut self,
        cmd: &TradeIn,
        changes: &mut Vec<Change>,
    ) -> Result<SeatRuns, Rejection> {
        // Decide only once. A repeated command returns the stored decision.
        if self.rebooked(cmd.order, cmd.new_order).is_none()
            && self
                .trade_in_with_note(cmd, self.now_ms, cmd.note.as_ref(), changes)
                .is_err()
        {
            self.record_rebooking(cmd, None);
        }
        let decision = self
            .rebooked(cmd.order, cmd.new_order)
            .filter(|it| it.event == cmd.new_event);
        let reversal = decision.and_then(|it| self.reversals(cmd.order).get(it.reversal? as usize));
        let seats = reversal.into_iter().flat_map(|it| &it.seats);
        let seats = seats.map(|&(section, seat)| SeatRef { section, seat });
        Ok(self.seating.runs_of(seats))
    }

    pub(crate) fn finish_rebooking(
        &mut self,
        order: OrderId,
        is_agreed: bool,
        changes: &mut Vec<Change>,
    ) -> Result<SeatRuns, Rejection> {
        let pending = &self.after_sale_header().rebookings;
        let Some(at) = pending.iter().position(|it| it.trade_in.new_order == order) else {
            return Ok(SeatRuns::default());
        };
        self.changing = true;
        let rebooking = self.after_sale.header.rebookings.remove(at);
        // A test sale may have been reset.
        let Some(partner) = self.orders.get(order).map(|it| it.partner) else {
            return Ok(SeatRuns::default());
        };
        if is_agreed {
            self.copy_personal_data(
                partner,
                order,
                &rebooking.holders,
                rebooking.contact.as_ref(),
            );
            return Ok(SeatRuns::default());
        }
        // The old event has refused, so cancel the new order and reverse its till entries.
        let plan = self.check_take_back(order, &[]).ok();
        let seats = plan.map(|plan| self.refund(plan, changes));
        // The buyer has paid nothing, so nothing is owed, even if the event was cancelled in between.
        self.set_unpaid(order, 0);
        for entry in Vec::from_iter(self.till_entries(order).cloned()) {
            let amount = entry.amount.saturating_neg();
            self.add_till_entry(&entry.tender, Purpose::Void, order, amount);
        }
        Ok(seats.unwrap_or_default())
    }
}

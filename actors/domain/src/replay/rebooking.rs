//! The exchange between dates before `Feature::Protocol`, in three idempotent steps.
//!
//! The new event sells its tickets first. The old event then accepts or refuses the trade-in, and the new event keeps or
//! voids the order. The new event's relay completes an interrupted exchange. The credit passes through
//! the counter's account in both ledgers.

use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SeatRef};
use onsale_core::orders::Money;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::exchanges::between_events::Exchange;
use crate::exchanges::{Rebooking, TradeIn};
use crate::money::ledger::{Account, Cause};
use crate::orders::till::{Method, Purpose, Tender};
use crate::sale::Sale;
use crate::sale::after_sale::AfterSaleHeader;

/// The most unfinished exchanges into one event.
const PENDING_MAX: usize = 100;

/// Returns the tender (clerk and payment method) for the credit, which involves neither cash nor a card.
fn on_account(tender: &Tender) -> Tender {
    Tender { method: Method::Other, tendered: 0, defers_refund: false, ..tender.clone() }
}

impl Sale {
    pub(crate) fn begin_rebooking(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        price: Money,
        payment: &PaymentReference,
        rebooking: &Rebooking,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let is_same = |other: &Rebooking| {
            let (a, b) = (&other.trade_in, &rebooking.trade_in);
            other.old_event == rebooking.old_event
                && (a.order, &a.places) == (b.order, &b.places)
                && (a.new_order, a.total, a.credit) == (b.new_order, b.total, b.credit)
        };
        let pending = &self.after_sale_header().rebookings;
        if pending.iter().any(is_same) {
            return success();
        }
        check_len(pending.len().saturating_add(1), PENDING_MAX)?;
        let exchange = Exchange::new(rebooking, hold, partner, price, payment.clone());
        let (held, new) = self.check_exchange_cart(&exchange)?;
        let cmd = &rebooking.trade_in;
        if cmd.total != price.amount {
            return Err(Rejection::AmountNotAllowed { most: price.amount.unsigned_abs() });
        }

        let seats = self.sell(held, cmd.new_order, new, payment, changes).seats;
        self.take_reservation_contact(hold);
        // New tickets of 100 with a credit of 60 give a book entry of 60 and a payment of 40.
        for (tender, amount) in
            [(&on_account(&cmd.tender), cmd.credit), (&cmd.tender, cmd.total.saturating_sub(cmd.credit))]
        {
            if amount > 0 {
                self.add_till_entry(tender, Purpose::Exchange, cmd.new_order, amount);
            }
        }
        self.after_sale.header.rebookings.push(rebooking.clone());
        Ok(seats)
    }

    /// A repeated command returns the stored decision.
    pub(crate) fn decide_rebooking(&mut self, cmd: &TradeIn, changes: &mut Vec<Change>) -> CommandResult {
        if self.rebooked(cmd.order, cmd.new_order).is_none()
            && self.trade_in(cmd, cmd.note.as_ref(), |sale| sale.credit_counter(cmd, changes)).is_err()
        {
            self.record_rebooking(cmd, None);
        }
        let decision = self.rebooked(cmd.order, cmd.new_order).filter(|it| it.event == cmd.new_event);
        let reversal = decision.and_then(|it| self.reversals(cmd.order).get(it.reversal? as usize));
        let seats = reversal.into_iter().flat_map(|it| &it.seats).map(|&(section, seat)| SeatRef { section, seat });
        Ok(self.seating.runs_of(seats))
    }

    fn credit_counter(&mut self, cmd: &TradeIn, changes: &mut Vec<Change>) -> CommandResult {
        let (order, amount, now_ms) = (cmd.order, cmd.credit.saturating_neg(), self.now_ms);
        let old = self.check_quoted_trade_in(cmd, now_ms)?;
        // These steps cannot pass a share on, and only a repeat from before the upgrade still uses them.
        if self.funds(order).iter().any(|it| self.extensions.purchases.borrowed(it.source).is_some()) {
            return Err(Rejection::AmountNotAllowed { most: 0 });
        }

        let partner = old.order.partner;
        let seats = self.with_till_entries(&cmd.tender, Purpose::Exchange, &[order], |sale| {
            let (seats, _) = sale.apply_removal(old, cmd.credit, changes);
            sale.draft(Account::Partner { partner }, amount);
            sale.post(Cause::Exchange, order);
            Ok(seats)
        })?;
        if amount < 0 {
            self.change_after_sale_record(order, |record| record.at_partner.push((now_ms, amount)));
            self.add_till_entry(&on_account(&cmd.tender), Purpose::Exchange, order, amount);
        }
        Ok(seats)
    }

    pub(crate) fn finish_rebooking(
        &mut self,
        order: OrderId,
        is_agreed: bool,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let Some(at) = self.after_sale_header().rebookings.iter().position(|it| it.trade_in.new_order == order) else {
            return success();
        };
        self.checks_passed = true;
        let rebooking = self.after_sale.header.rebookings.remove(at);
        // A test sale may have been reset.
        let Some(partner) = self.orders.get(order).map(|it| it.partner) else {
            return success();
        };
        if is_agreed {
            self.copy_personal_data(partner, order, &rebooking.holders, rebooking.contact.as_ref());
            return success();
        }
        // The old event has refused, so cancel the new order and reverse its till entries.
        let plan = self.check_take_back(order, &[]).ok();
        let seats = plan.map(|plan| self.refund(plan, changes));
        // The buyer has paid nothing, so nothing is owed, even if the event was cancelled in between.
        self.set_unpaid(order, 0);
        for entry in Vec::from_iter(self.till_entries(order).cloned()) {
            self.add_till_entry(&entry.tender, Purpose::Void, order, entry.amount.saturating_neg());
        }
        Ok(seats.unwrap_or_default())
    }
}

impl AfterSaleHeader {
    /// Refuses the new order of an unfinished exchange. The old event may still deny the credit that pays for it.
    pub(crate) fn check_credited(&self, order: OrderId) -> Result<(), Rejection> {
        if self.rebookings.iter().any(|it| it.trade_in.new_order == order) {
            return Err(Rejection::PaymentOpen);
        }
        Ok(())
    }
}

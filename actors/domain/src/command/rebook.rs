//! `Rebook`: staff exchange tickets for those of another event. No log has both events, so it takes three steps.
//!
//! The new tickets are sold first, so the buyer is never without a seat. Each step is idempotent, and the new event's
//! leader completes an interrupted exchange. The credit passes through the counter's account in both ledgers.
//!
//! The *credit* is the value of the old tickets that goes towards the new ones.

use super::PaymentReference;
use super::service::{SeatsResult, check_len, no_seats};
use crate::after_sale::{RebookDecision, Rebooking, TradeIn};
use crate::change::Change;
use crate::ids::{HoldId, OrderId, PartnerId, SeatRef};
use crate::ledger::{Account, Cause};
use crate::orders::Money;
use crate::rejection::Rejection;
use crate::sale::{CounterQuote, Sale};
use crate::till::{Method, Purpose, Tender};

/// The most unfinished exchanges into one event.
const PENDING_MAX: usize = 100;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RebookStep {
    /// The new event sells the hold, if it costs `price`.
    Begin {
        hold: HoldId,
        price: Money,
        payment: PaymentReference,
        rebooking: Box<Rebooking>,
    },
    /// The old event takes its tickets back, and responds with their seats. No seats means a permanent refusal.
    Decide { trade_in: Box<TradeIn> },
    /// The new event sends the tickets, or voids the sale.
    Finish { order: OrderId, is_agreed: bool },
}

stored!(RebookStep: 1 Begin { hold price payment rebooking }, 2 Decide { trade_in }, 3 Finish { order is_agreed });

/// Returns the tender (clerk and payment method) for the credit, which involves neither cash nor a card.
fn on_account(tender: &Tender) -> Tender {
    Tender {
        method: Method::Other,
        tendered: 0,
        defers_refund: false,
        ..tender.clone()
    }
}

impl Sale {
    /// Quotes an exchange for tickets of another event, which cost `total`.
    pub fn quote_trade_in(
        &self,
        tickets: (OrderId, &[u16]),
        total: i64,
        is_overridden: bool,
        now_ms: u64,
    ) -> Result<CounterQuote, Rejection> {
        let old = self.check_trade_in(tickets, total, is_overridden, now_ms.max(self.now_ms))?;
        Ok(self.counter_quote(&old, total))
    }

    /// Returns the decision about exchanging tickets of `order` for `new_order`, once there is one.
    pub fn rebooked(&self, order: OrderId, new_order: OrderId) -> Option<RebookDecision> {
        let decisions = &self.case(order)?.rebooked;
        decisions.iter().find(|it| it.order == new_order).copied()
    }

    /// Refuses the new order of an unfinished exchange. The old event may still deny the credit that pays for it.
    pub(crate) fn check_credited(&self, order: OrderId) -> Result<(), Rejection> {
        let pending = &self.after_sale_header().rebookings;
        if pending.iter().any(|it| it.trade_in.new_order == order) {
            return Err(Rejection::PaymentOpen);
        }
        Ok(())
    }

    pub(super) fn rebook(
        &mut self,
        partner: PartnerId,
        step: &RebookStep,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        match step {
            RebookStep::Begin {
                hold,
                price,
                payment,
                rebooking,
            } => self.begin_rebooking(partner, *hold, *price, payment, rebooking, changes),
            RebookStep::Decide { trade_in } => self.decide_rebooking(trade_in, changes),
            RebookStep::Finish { order, is_agreed } => {
                self.finish_rebooking(*order, *is_agreed, changes)
            }
        }
    }

    fn begin_rebooking(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        price: Money,
        payment: &PaymentReference,
        rebooking: &Rebooking,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        let TradeIn {
            new_order: order,
            total,
            credit,
            ref tender,
            ..
        } = rebooking.trade_in;
        let is_same = |other: &Rebooking| {
            let (a, b) = (&other.trade_in, &rebooking.trade_in);
            other.old_event == rebooking.old_event
                && (a.order, &a.places) == (b.order, &b.places)
                && (a.new_order, a.total, a.credit) == (b.new_order, b.total, b.credit)
        };
        let pending = &self.after_sale_header().rebookings;
        if pending.iter().any(is_same) {
            return no_seats();
        }
        check_len(pending.len().saturating_add(1), PENDING_MAX)?;
        // Unlike a sale, an exchange cannot take another seller's reservation.
        let _own = self.seating.check_hold(hold, partner)?;
        let held = self.check_cart(hold, partner)?;
        self.check_checkout(held.hold())?;
        self.orders.check_no_open_payment(hold)?;
        self.check_unclaimed(order)?;
        let new = self.orders.check_new(order)?;
        let given = rebooking.holders.len() as u32;
        let taken = self.seating.tickets_in(&held.hold().seats);
        if given != taken {
            return Err(Rejection::ExchangeUneven { given, taken });
        }
        if price.currency != self.currency() {
            return Err(Rejection::AnotherCurrency);
        }
        let cost = self.price_of_hold(hold).map_or(0, |it| it.price.total);
        // Both quoted amounts must equal the hold's price, and the credit cannot exceed it.
        if [price.amount, total] != [cost; 2] || !(0..=cost).contains(&credit) {
            return Err(Rejection::AmountNotAllowed {
                most: cost.unsigned_abs(),
            });
        }

        let seats = self.sell(held, (order, new), payment, changes).seats;
        self.take_reservation_contact(hold);
        // The till records what clerks take. New tickets of 100 with a credit of 60 give a book entry of 60 and a
        // payment of 40.
        for (tender, amount) in [
            (&on_account(tender), credit),
            (tender, total.saturating_sub(credit)),
        ] {
            if amount > 0 {
                self.add_till_entry(tender, Purpose::Exchange, order, amount);
            }
        }
        self.after_sale.header.rebookings.push(rebooking.clone());
        Ok(seats)
    }

    fn decide_rebooking(&mut self, cmd: &TradeIn, changes: &mut Vec<Change>) -> SeatsResult {
        // Decide only once. A repeated command returns the stored decision.
        if self.orders.get(cmd.order).is_some() && self.rebooked(cmd.order, cmd.new_order).is_none()
        {
            // A successful trade-in appends a reversal, the record of the returned tickets, at this index.
            let index = self.reversals(cmd.order).len() as u32;
            let result = self.with_reversal_note(cmd.order, cmd.note.as_ref(), |sale| {
                sale.trade_in(cmd, changes)
            });
            let decision = RebookDecision {
                event: cmd.new_event,
                order: cmd.new_order,
                reversal: result.is_ok().then_some(index),
            };
            self.changing = true;
            self.change_case(cmd.order, |case| case.rebooked.push(decision));
        }
        let decision = self
            .rebooked(cmd.order, cmd.new_order)
            .filter(|it| it.event == cmd.new_event);
        let reversal = decision.and_then(|it| self.reversals(cmd.order).get(it.reversal? as usize));
        let seats = reversal.into_iter().flat_map(|it| &it.seats);
        let seats = seats.map(|&(section, seat)| SeatRef { section, seat });
        Ok(self.seating.runs_of(seats))
    }

    fn trade_in(&mut self, cmd: &TradeIn, changes: &mut Vec<Change>) -> SeatsResult {
        let (order, credit, now_ms) = (cmd.order, cmd.credit, self.now_ms);
        let old =
            self.check_trade_in((order, &cmd.places), cmd.total, cmd.is_overridden, now_ms)?;
        let quote = self.counter_quote(&old, cmd.total);
        if (quote.credit, quote.refund) != (credit, cmd.refund) {
            return Err(Rejection::AmountNotAllowed {
                most: quote.credit.unsigned_abs(),
            });
        }

        let (partner, tickets) = (old.order.partner, old.tickets.len() as u32);
        let seats = self.with_till_entries(&cmd.tender, Purpose::Exchange, &[order], |sale| {
            let (seats, _) = sale.apply_removal(old, credit, changes);
            sale.draft(Account::Partner { partner }, credit.saturating_neg());
            sale.post(Cause::Exchange, order);
            Ok(seats)
        })?;
        if credit > 0 {
            let amount = credit.saturating_neg();
            self.change_case(order, |case| case.at_partner.push((now_ms, amount)));
            self.add_till_entry(&on_account(&cmd.tender), Purpose::Exchange, order, amount);
        }
        let tally = &mut self.after_sale.header.tally;
        tally.exchanged = tally.exchanged.saturating_add(tickets);
        self.release_withheld(order);
        Ok(seats)
    }

    fn finish_rebooking(
        &mut self,
        order: OrderId,
        is_agreed: bool,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        let pending = &self.after_sale_header().rebookings;
        let Some(at) = pending.iter().position(|it| it.trade_in.new_order == order) else {
            return no_seats();
        };
        self.changing = true;
        let rebooking = self.after_sale.header.rebookings.remove(at);
        // A test sale may have been reset.
        let Some(partner) = self.orders.get(order).map(|it| it.partner) else {
            return no_seats();
        };
        if is_agreed {
            self.copy_personal_data(partner, order, rebooking);
            return no_seats();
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

    /// Sets the holders, matching by ticket type, and then the contact, which sends the tickets. Rejections are
    /// ignored, because staff can add the data later.
    fn copy_personal_data(&mut self, partner: PartnerId, order: OrderId, rebooking: Rebooking) {
        let mut tickets = self.tickets(order).unwrap_or_default();
        for (kind, holder) in rebooking.holders.iter().take(tickets.len()) {
            let has_same_type = |it: &crate::Ticket| self.ticket_class(it).kind == kind;
            let at = tickets.iter().position(has_same_type);
            let place = tickets.remove(at.unwrap_or(0)).number.place;
            if holder.is_some() {
                let _refusal =
                    self.describe_ticket((partner, true), (order, place), holder.as_ref(), None);
            }
        }
        let _refusal =
            self.describe_order(partner, order, rebooking.contact.as_ref(), &String::new());
    }
}

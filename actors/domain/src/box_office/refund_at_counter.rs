//! `RefundAtCounter`: staff take tickets of any partner's order back, and pay the buyer from the till. A *tender* names
//! the clerk and the payment method.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::command::service::CommandResult;
use crate::event::queries::EventQuery;
use crate::exchanges::CounterQuote;
use crate::orders::till::{Purpose, Tender};
use crate::orders::vault::Envelope;
use crate::returns::removal::Removal;
use crate::sale::Sale;

/// The time after a sale at the counter in which it can be voided.
const VOIDABLE_MS: u64 = 30 * 60 * 1_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CounterRefund {
    pub order: OrderId,
    /// Empty for all tickets.
    pub places: Vec<u16>,
    pub terms: RefundTerms,
    /// The price difference that the clerk expects. See `CounterQuote::check`.
    pub difference: Option<i64>,
    pub note: Option<Arc<Envelope>>,
    pub tender: Tender,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefundTerms {
    /// Undoes a whole counter sale that is recent, unused and unchanged.
    Void,
    Policy,
    /// A manager's override, which works like `TakeBack`.
    Full,
}

stored!(CounterRefund: order places terms difference note tender);
stored!(RefundTerms: 1 Void, 2 Policy, 3 Full);

pub struct QuoteRefund {
    pub order: OrderId,
    pub places: Vec<u16>,
    pub terms: RefundTerms,
}

stored!(QuoteRefund: order places terms);

impl EventQuery for QuoteRefund {
    const NUMBER: u32 = 130;
    /// The places that have not been returned already, and their refund.
    type Output = (Vec<u16>, CounterQuote);

    fn run(&self, sale: &Sale, now_ms: u64) -> Result<Self::Output, Rejection> {
        let mut places = Vec::from_iter(sale.tickets(self.order)?.iter().map(|it| it.number.place));
        places.retain(|place| self.places.is_empty() || self.places.contains(place));
        places.sort_unstable();
        if places.is_empty() {
            return Err(Rejection::OrderCancelled);
        }
        let quote = sale.quote_counter_refund(self.order, &places, self.terms, now_ms)?;
        Ok((places, quote))
    }
}

impl Sale {
    pub fn quote_counter_refund(
        &self,
        order: OrderId,
        places: &[u16],
        terms: RefundTerms,
        now_ms: u64,
    ) -> Result<CounterQuote, Rejection> {
        let removal = self.check_counter_refund(order, places, terms, now_ms.max(self.now_ms))?;
        Ok(CounterQuote { kept: self.quote_of(&removal).kept, ..self.counter_quote(&removal, 0) })
    }

    fn check_counter_refund(
        &self,
        order: OrderId,
        places: &[u16],
        terms: RefundTerms,
        now_ms: u64,
    ) -> Result<Removal, Rejection> {
        match terms {
            RefundTerms::Full => self.check_staff_refund(order, places),
            RefundTerms::Policy => {
                let record = self.orders.get(order).ok_or(Rejection::UnknownOrder)?;
                self.check_returnable_alone(order, record.partner, now_ms)?;
                self.check_return(order, places, record.partner, now_ms)
            }
            RefundTerms::Void => {
                let removal = self.check_staff_refund(order, places)?;
                if !self.sells_gift_cards() {
                    self.check_unused(order, &removal.tickets)?;
                }
                // An order from an exchange has no `Sale` entry in the till, so it cannot be voided, which would bypass
                // the refund policy.
                let sold = self.till_entries(order).find(|entry| entry.purpose == Purpose::Sale);
                let until_ms = sold.map_or(0, |entry| entry.at_ms.saturating_add(VOIDABLE_MS));
                let is_partial = !removal.remaining.is_empty();
                if now_ms >= until_ms || is_partial || !self.reversals(order).is_empty() {
                    return Err(Rejection::NotReturnable { until_ms });
                }
                Ok(removal)
            }
        }
    }

    pub(crate) fn refund_at_counter(&mut self, cmd: &CounterRefund, changes: &mut Vec<Change>) -> CommandResult {
        let removal = self.check_counter_refund(cmd.order, &cmd.places, cmd.terms, self.now_ms)?;
        let quote = self.counter_quote(&removal, 0);
        quote.check(cmd.difference)?;
        self.reserve_refunded_cards(&removal)?;
        let purpose = if cmd.terms == RefundTerms::Void { Purpose::Void } else { Purpose::Refund };
        let is_void_without_payout = purpose == Purpose::Void && (quote.at_counter == 0 || cmd.tender.defers_refund);

        let seats = self.with_reversal_note(cmd.order, cmd.note.as_ref(), |sale| {
            sale.with_till_entries(&cmd.tender, purpose, &[cmd.order], |sale| Ok(sale.refund(removal, changes)))
        })?;
        // Every void is on record, even if no money changes hands.
        if is_void_without_payout {
            self.add_till_entry(&cmd.tender, purpose, cmd.order, 0);
        }
        Ok(seats)
    }
}

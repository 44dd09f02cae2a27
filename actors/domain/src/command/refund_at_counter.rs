//! `RefundAtCounter`: staff take tickets of any partner's order back, and pay the buyer from the till.

use std::sync::Arc;

use super::service::Served;
use crate::change::Change;
use crate::ids::OrderId;
use crate::rejection::Rejection;
use crate::sale::{CounterQuote, Leaving, Sale};
use crate::till::{Purpose, Tender};
use crate::vault::Envelope;

/// The time after a sale at the counter in which it can be voided.
const VOIDABLE_MS: u64 = 30 * 60 * 1_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CounterRefund {
    pub order: OrderId,
    /// Empty for all tickets.
    pub places: Vec<u16>,
    pub terms: RefundTerms,
    /// See `CounterQuote::check`.
    pub difference: Option<i64>,
    pub note: Option<Arc<Envelope>>,
    pub tender: Tender,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefundTerms {
    /// Undoes the whole of a fresh, unused and unchanged sale at a counter.
    Void,
    Policy,
    /// A manager's override, which works like `TakeBack`.
    Full,
}

stored!(CounterRefund: order places terms difference note tender);
stored!(RefundTerms: 1 Void, 2 Policy, 3 Full);

impl Sale {
    pub fn quote_counter_refund(
        &self,
        order: OrderId,
        places: &[u16],
        terms: RefundTerms,
        now_ms: u64,
    ) -> Result<CounterQuote, Rejection> {
        let leaving = self.check_counter_refund(order, places, terms, now_ms.max(self.now_ms))?;
        Ok(CounterQuote {
            kept: self.quote_of(&leaving).kept,
            ..self.counter_quote(&leaving, 0)
        })
    }

    fn check_counter_refund(
        &self,
        order: OrderId,
        places: &[u16],
        terms: RefundTerms,
        now_ms: u64,
    ) -> Result<Leaving, Rejection> {
        match terms {
            RefundTerms::Full => self.check_staff_refund(order, places),
            RefundTerms::Policy => {
                let partner = self
                    .orders
                    .bill(order)
                    .ok_or(Rejection::UnknownOrder)?
                    .partner;
                self.check_returnable_alone(order, partner, now_ms)?;
                self.check_return(order, places, partner, now_ms)
            }
            RefundTerms::Void => {
                let leaving = self.check_staff_refund(order, places)?;
                self.check_unused(order, &leaving.tickets)?;
                // The new order of an exchange has no such entry, or a void would bypass the policy.
                let sold = self
                    .till_entries(order)
                    .find(|entry| entry.purpose == Purpose::Sale);
                let until_ms = sold.map_or(0, |entry| entry.at_ms.saturating_add(VOIDABLE_MS));
                if now_ms >= until_ms
                    || !leaving.staying.is_empty()
                    || !self.reversals(order).is_empty()
                {
                    return Err(Rejection::NotReturnable { until_ms });
                }
                Ok(leaving)
            }
        }
    }

    pub(super) fn refund_at_counter(
        &mut self,
        ask: &CounterRefund,
        changes: &mut Vec<Change>,
    ) -> Served {
        let leaving = self.check_counter_refund(ask.order, &ask.places, ask.terms, self.now_ms)?;
        let quote = self.counter_quote(&leaving, 0);
        quote.check(ask.difference)?;
        let purpose = if ask.terms == RefundTerms::Void {
            Purpose::Void
        } else {
            Purpose::Refund
        };
        let is_free_void =
            purpose == Purpose::Void && (quote.at_counter == 0 || ask.tender.defers_refund);

        let seats = self.with_reversal_note(ask.order, ask.note.as_ref(), |sale| {
            sale.at_till(&ask.tender, purpose, &[ask.order], |sale| {
                Ok(sale.refund(leaving, changes))
            })
        })?;
        // Every void is on record, even if no money changes hands.
        if is_free_void {
            self.add_till_entry(&ask.tender, purpose, ask.order, 0);
        }
        Ok(seats)
    }
}

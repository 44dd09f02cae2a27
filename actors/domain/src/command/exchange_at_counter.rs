//! `ExchangeAtCounter`: staff exchange tickets of any partner's order for other places in the same event.
//!
//! It is a `Deal::Move` whose difference goes through the till. It adds no ticket, so the sale need not be open.
//!
//! The *till* records the money that clerks take or pay out, and a *tender* names the clerk and the payment method.
//! *House seats* are blocked for the venue's own use.

use std::sync::Arc;

use super::PaymentReference;
use super::service::SeatsResult;
use crate::change::Change;
use crate::ids::OrderId;
use crate::inventory::Trip;
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::sale::{CounterQuote, Sale};
use crate::till::{Purpose, Tender};
use crate::vault::Envelope;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CounterExchange {
    pub order: OrderId,
    /// Empty for all tickets.
    pub places: Vec<u16>,
    pub new_order: OrderId,
    pub seats: Vec<SeatRun>,
    pub takes_house_seats: bool,
    /// A manager waives the policy's deadline and fee.
    pub is_overridden: bool,
    /// The price difference that the clerk expects. See `CounterQuote::check`.
    pub difference: Option<i64>,
    pub payment: PaymentReference,
    pub note: Option<Arc<Envelope>>,
    pub tender: Tender,
}

stored!(CounterExchange: order places new_order seats takes_house_seats is_overridden difference payment note tender);

impl Sale {
    /// Returns `CounterExchange::seats` for the tickets whose first places are `heads`.
    pub fn complete_places(&self, heads: &[SeatRun], trip: Option<Trip>) -> Vec<SeatRun> {
        self.seating.complete_places(heads, trip)
    }

    pub fn quote_counter_exchange(&self, cmd: &CounterExchange, now_ms: u64) -> Result<CounterQuote, Rejection> {
        Ok(self.check_counter_move(cmd, now_ms.max(self.now_ms))?.1)
    }

    pub(super) fn exchange_at_counter(&mut self, cmd: &CounterExchange, changes: &mut Vec<Change>) -> SeatsResult {
        let (deal, quote, house_seats) = self.check_counter_move(cmd, self.now_ms)?;
        quote.check(cmd.difference)?;
        let new = self.orders.check_new(cmd.new_order)?;

        let orders = [cmd.new_order, cmd.order];
        self.with_reversal_note(cmd.order, cmd.note.as_ref(), |sale| {
            sale.with_till_entries(&cmd.tender, Purpose::Exchange, &orders, |sale| {
                sale.with_house_seats(&house_seats, changes, |sale, changes| {
                    Ok(sale.execute_deal(deal, (cmd.new_order, new), &cmd.payment, changes))
                })
            })
        })
    }
}

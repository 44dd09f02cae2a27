//! `ExchangeAtCounter`: staff exchange tickets of any partner's order for other places in the same event.
//!
//! The price difference goes through the clerk's till. It adds no ticket, so the sale need not be open.

use onsale_core::change::Change;
use onsale_core::inventory::Trip;
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection;

use crate::command::service::CommandResult;
use crate::exchanges::CounterQuote;
use crate::exchanges::make_deal::CounterExchange;
use crate::orders::till::Purpose;
use crate::sale::Sale;

impl Sale {
    /// Returns `CounterExchange::seats` for the tickets whose first places are `heads`.
    pub fn complete_places(&self, heads: &[SeatRun], trip: Option<Trip>) -> Vec<SeatRun> {
        self.seating.complete_places(heads, trip)
    }

    pub fn quote_counter_exchange(&self, cmd: &CounterExchange, now_ms: u64) -> Result<CounterQuote, Rejection> {
        self.check_counter_move(cmd, now_ms.max(self.now_ms)).map(|(_, quote, _)| quote)
    }

    pub(crate) fn exchange_at_counter(&mut self, cmd: &CounterExchange, changes: &mut Vec<Change>) -> CommandResult {
        let (deal, quote, house_seats) = self.check_counter_move(cmd, self.now_ms)?;
        quote.check(cmd.difference)?;
        let new = self.orders.check_new(cmd.new_order)?;

        let orders = [cmd.new_order, cmd.order];
        self.with_reversal_note(cmd.order, cmd.note.as_ref(), |sale| {
            sale.with_till_entries(&cmd.tender, Purpose::Exchange, &orders, |sale| {
                sale.with_house_seats(&house_seats, changes, |sale, changes| {
                    Ok(sale.execute_deal(deal, cmd.new_order, new, &cmd.payment, changes))
                })
            })
        })
    }
}

//! Scales a price down to the money that still pays for it, after a lost discount or a goodwill refund.
//!
//! A ticket is *underpaid* if it is marked to bear its order's shortfall. `off` lists a price's discounts.

use std::sync::Arc;

use crate::ids::ChannelId;
use crate::price::{List, Price, prorate, sum};

impl List {
    /// Returns the price with a total of at most `funds`.
    pub(crate) fn net_price(
        &self,
        price: &Arc<Price>,
        funds: Option<i64>,
        channel: ChannelId,
    ) -> Arc<Price> {
        let Some(funds) = funds.filter(|funds| *funds < price.total) else {
            return Arc::clone(price);
        };
        let mut net = self.reduced_to(price, funds, channel);
        (net.tax, net.total) = (prorate(net.tax, funds, net.total), funds);
        Arc::new(net)
    }

    /// Lowers ticket prices in proportion, underpaid ones first, as far as the total stays at or above `funds`. Fees and
    /// rounded taxes depend on the ticket prices, so the amount is found by bisection.
    pub(crate) fn reduced_to(&self, price: &Price, funds: i64, channel: ChannelId) -> Price {
        let mut best = price.clone();
        if funds >= price.total {
            return best;
        }
        let is_waived = self.waives_fees(price, channel);
        let whole = sum(price.tickets.iter().map(|paid| paid.price));
        let others = price.tickets.iter().filter(|paid| !paid.marks.is_underpaid);
        let others = sum(others.map(|paid| paid.price));
        let (mut low, mut high) = (0, whole);
        while low < high {
            let amount = i64::midpoint(low, high);
            let mut tickets = price.tickets.clone();
            let underpaid = whole.saturating_sub(others);
            // Divide the candidate amount: the other tickets get their full prices first, and underpaid ones the rest.
            for (is_underpaid, amount, whole) in [
                (false, amount.min(others), others),
                (true, amount.saturating_sub(others).max(0), underpaid),
            ] {
                // Rounding the running total keeps rounding errors from adding up.
                let (mut running, mut assigned) = (0_i64, 0);
                let group = tickets.iter_mut();
                for paid in group.filter(|paid| paid.marks.is_underpaid == is_underpaid) {
                    running = running.saturating_add(paid.price);
                    let due = self.round_down_to_step(prorate(amount, running, whole));
                    (paid.price, assigned) = (due.saturating_sub(assigned), due);
                }
            }
            let mut guess = self.price_without_fees(price.version, price.at_ms, tickets);
            if !is_waived {
                self.recompute_totals(&mut guess, channel);
            }
            if guess.total >= funds {
                (best.tickets, best.tax, best.total) = (guess.tickets, guess.tax, guess.total);
                high = amount;
            } else {
                low = amount.saturating_add(1);
            }
        }
        for off in &mut best.off {
            off.amount = prorate(off.amount, funds, price.total);
        }
        best
    }
}

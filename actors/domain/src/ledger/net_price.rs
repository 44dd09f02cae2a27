//! The price of tickets for which less is paid than the price list asks, after a lost discount or a goodwill refund.

use std::sync::Arc;

use crate::ids::ChannelId;
use crate::price::{List, Price, part_of, sum};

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
        (net.tax, net.total) = (part_of(net.tax, funds, net.total), funds);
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
            for (is_underpaid, amount, whole) in [
                (false, amount.min(others), others),
                (
                    true,
                    amount.saturating_sub(others).max(0),
                    whole.saturating_sub(others),
                ),
            ] {
                let (mut seen, mut given) = (0_i64, 0);
                for paid in tickets
                    .iter_mut()
                    .filter(|paid| paid.marks.is_underpaid == is_underpaid)
                {
                    seen = seen.saturating_add(paid.price);
                    let due = self.chargeable(part_of(amount, seen, whole));
                    (paid.price, given) = (due.saturating_sub(given), due);
                }
            }
            let mut tried = self.price_plainly(price.version, price.at_ms, tickets);
            if !is_waived {
                self.add_up(&mut tried, channel);
            }
            if tried.total >= funds {
                (best.tickets, best.tax, best.total) = (tried.tickets, tried.tax, tried.total);
                high = amount;
            } else {
                low = amount.saturating_add(1);
            }
        }
        for off in &mut best.off {
            off.amount = part_of(off.amount, funds, price.total);
        }
        best
    }
}

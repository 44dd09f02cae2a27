//! Scales a price down to the money that still pays for it, after a lost discount or a goodwill refund.
//!
//! An order's *funds* are that money. The tickets marked as *underpaid* absorb a shortfall before any others do.

use std::sync::Arc;

use crate::ids::ChannelId;
use crate::price::{List, Price, prorate, sum};

impl List {
    /// Returns the price with a total of at most `funds`.
    pub fn net_price(&self, price: &Arc<Price>, funds: Option<i64>, channel: ChannelId) -> Arc<Price> {
        let Some(funds) = funds.filter(|funds| *funds < price.total) else {
            return Arc::clone(price);
        };
        let mut net = self.reduced_to(price, funds, channel);
        (net.tax, net.total) = (prorate(net.tax, funds, net.total), funds);
        Arc::new(net)
    }

    /// Lowers ticket prices in proportion, underpaid ones first, as far as the total stays at or above `funds`. Fees and
    /// rounded taxes depend on the ticket prices, so the amount is found by bisection.
    pub fn reduced_to(&self, price: &Price, funds: i64, channel: ChannelId) -> Price {
        let mut best = price.clone();
        if funds >= price.total {
            return best;
        }
        let is_waived = self.waives_fees(price, channel);
        let all_tickets = sum(price.tickets.iter().map(|it| it.price));
        let others = price.tickets.iter().filter(|it| !it.marks.is_underpaid);
        let others = sum(others.map(|it| it.price));
        // Search for the lowest sum of ticket prices whose total, with fees and tax, still reaches `funds`.
        let (mut low, mut high) = (0, all_tickets);
        while low < high {
            let amount = i64::midpoint(low, high);
            let mut tickets = price.tickets.clone();
            let underpaid = all_tickets.saturating_sub(others);
            // Divide the candidate amount: the other tickets get their full prices first, and underpaid ones the rest.
            for (is_underpaid, group_amount, group_price) in
                [(false, amount.min(others), others), (true, amount.saturating_sub(others).max(0), underpaid)]
            {
                // Rounding the running total keeps rounding errors from adding up.
                let (mut running, mut assigned) = (0_i64, 0);
                let group = tickets.iter_mut();
                for ticket in group.filter(|ticket| ticket.marks.is_underpaid == is_underpaid) {
                    running = running.saturating_add(ticket.price);
                    let due = self.round_down_to_step(prorate(group_amount, running, group_price));
                    (ticket.price, assigned) = (due.saturating_sub(assigned), due);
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
        for discount in &mut best.discounts {
            discount.amount = prorate(discount.amount, funds, price.total);
        }
        best
    }
}

//! Price arithmetic that evaluates no discount rules. It prices tickets that are resold or *leased* (consigned to an
//! offline box office), and the tickets that remain in their orders.

use super::{AppliedDiscount, List, Price, PricedTicket};
use crate::ids::ChannelId;

/// Returns `amount * part / whole`, rounded half up, or 0 if `whole` is not positive.
pub fn prorate(amount: i64, part: i64, whole: i64) -> i64 {
    let exact = i128::from(amount).saturating_mul(part.into());
    let twice = exact.saturating_mul(2).saturating_add(whole.into());
    twice.checked_div_euclid(i128::from(whole.max(0)).saturating_mul(2)).unwrap_or(0) as i64
}

impl List {
    pub fn prices_with_tax_rates(&self, price: &Price) -> Vec<(i64, u32)> {
        let with_rate = |priced: &PricedTicket| {
            let kind = self.types.get(usize::from(priced.kind));
            (priced.price, kind.map_or(0, |kind| kind.tax_ppm))
        };
        price.tickets.iter().map(with_rate).collect()
    }

    /// Returns the total, including tax, of pairs of an amount and its tax rate.
    pub fn gross(&self, taxed: &[(i64, u32)]) -> i64 {
        let added = if self.taxes.included { 0 } else { self.tax(taxed) };
        sum(taxed.iter().map(|(amount, _)| *amount)).wrapping_add(added)
    }

    /// Returns whether a price omits the fees that its channel normally charges.
    pub fn waives_fees(&self, price: &Price, channel: ChannelId) -> bool {
        self.fee_lines(&price.tickets, channel).any(|line| line.amount > 0)
            && price.total == self.gross(&self.prices_with_tax_rates(price))
    }

    /// Adds up tickets at the given prices, without fees.
    pub fn price_without_fees(&self, version: u32, at_ms: u64, tickets: Vec<PricedTicket>) -> Price {
        let mut price = Price { version, at_ms, tickets, ..Price::default() };
        let taxed = self.prices_with_tax_rates(&price);
        (price.tax, price.total) = (self.tax(&taxed), self.gross(&taxed));
        price
    }

    /// Prices the tickets whose entry in `selected` is `Some`. Unlike in `price_remaining`, each keeps its price
    /// and discounts, and an order without fees gets none.
    pub fn price_subset(&self, price: &Price, selected: &[Option<u16>], channel: ChannelId) -> Price {
        let all = price.tickets.iter().zip(price.discounts_by_ticket());
        let subset = all.zip(selected).filter(|(_, selected)| selected.is_some());
        let (mut tickets, mut discounts) = (Vec::new(), Vec::new());
        for (ticket, ((priced, applied), _)) in (0..=u16::MAX).zip(subset) {
            tickets.push(*priced);
            // A discount refers to its ticket by index, so give it the ticket's index in the subset.
            let renumber = |discount: AppliedDiscount| AppliedDiscount { ticket, ..discount };
            discounts.extend(applied.into_iter().map(renumber));
        }
        discounts.sort_by_key(|discount| (discount.rule, discount.ticket));
        let mut subset_price = Price {
            eligible_rules: price.eligible_rules,
            codes: price.codes.clone(),
            discounts,
            ..self.price_without_fees(price.version, price.at_ms, tickets)
        };
        if !self.waives_fees(price, channel) {
            self.recompute_totals(&mut subset_price, channel);
        }
        subset_price
    }

    /// Returns whether a fixed fee, the minimum price or a rule's amount is not a multiple of the rounding step.
    pub fn has_off_step_amount(&self) -> bool {
        let rule_amounts = self.terms.rules().iter().map(|rule| rule.kind.amount());
        let fees = self.fees.iter().map(|fee| fee.amount);
        self.terms.step > 1
            && fees
                .chain(rule_amounts)
                .chain([self.terms.floor()])
                .any(|amount| self.round_down_to_step(amount) != amount)
    }

    /// Rounds down to an amount that can be charged.
    pub fn round_down_to_step(&self, amount: i64) -> i64 {
        amount.saturating_sub(amount.checked_rem(self.terms.step).unwrap_or(0))
    }
}

/// Adds amounts. Ledger sums wrap, so that even overflowing amounts cancel out.
pub fn sum(amounts: impl IntoIterator<Item = i64>) -> i64 {
    amounts.into_iter().fold(0, i64::wrapping_add)
}

//! Quotes refunds and exchanges at a box-office counter, and lets a manager override the exchange terms.
//!
//! An order's *funds* are the amounts that pay for its current tickets, each with its source.

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::money::postings::withdraw_funds;
use crate::returns::removal::{Removal, Repricing};
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, ReversalReason};
use crate::sale::parts::OrderBook;

/// The amounts of a refund or exchange, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CounterQuote {
    pub due: i64,
    /// The value of the old tickets that is applied to the new ones.
    pub credit: i64,
    pub refund: i64,
    /// The part of the refund that the clerk pays out, rather than a provider or a voucher.
    pub at_counter: i64,
    /// The amount paid for the old tickets that is neither credited nor refunded.
    pub kept: i64,
}

impl CounterQuote {
    /// Returns what the buyer pays, or a negative amount for a refund.
    pub fn difference(&self) -> i64 {
        self.due.saturating_sub(self.refund)
    }

    /// Checks that the difference is still the one that the clerk quoted to the buyer.
    pub fn check(&self, difference: Option<i64>) -> Result<(), Rejection> {
        if difference.is_some_and(|quoted| quoted != self.difference()) {
            return Err(Rejection::AmountNotAllowed { most: self.difference().unsigned_abs() });
        }
        Ok(())
    }
}

impl Sale {
    /// Quotes an exchange of the `old` tickets for new ones that cost `payable`.
    pub(crate) fn counter_quote(&self, old: &Removal, payable: i64) -> CounterQuote {
        let funds = self.funds(old.order.id);
        // A season ticket is paid in the season's first event, and each other event gets a share of that money. A share
        // is refunded, never credited: if it funded a new order, the first event could refund it a second time.
        let is_season_share = |fund: &Fund| {
            matches!(fund.source, FundSource::Share { .. }) && self.extensions.purchases.borrowed(fund.source).is_none()
        };
        let credit = if funds.iter().any(is_season_share) { 0 } else { old.price_refund().min(payable) };
        let mut repaid = self.refunded_funds(old, credit);
        // The clerk pays out only what the seller collected itself. Providers and vouchers refund the rest.
        repaid.retain(|fund| fund.source == FundSource::Partner);
        CounterQuote {
            due: payable.saturating_sub(credit),
            credit,
            refund: old.refund().saturating_sub(credit),
            at_counter: Fund::total(&repaid),
            kept: old.retained(),
        }
    }

    /// Plans the removal of the old tickets in an exchange whose deadline and fee are waived.
    pub(crate) fn check_overridden(&self, order: OrderId, ticket_indexes: &[u16]) -> Result<Removal, Rejection> {
        self.commitments().check_unpinned_order(order)?;
        let removal = self.check_removal(order, ticket_indexes, Repricing::Keep)?;
        self.check_unused(order, &removal.tickets)?;
        Ok(Removal { is_overridden: true, ..removal.with_reason(ReversalReason::Requested) })
    }

    /// Returns the sources of a refund. It has three parts: the price that is not credited, money kept from earlier
    /// returns that is now released, and any resale premium above face value.
    pub(crate) fn refunded_funds(&self, old: &Removal, credit: i64) -> Vec<Fund> {
        let (mut funds, mut money) = (self.funds(old.order.id), self.money_of(old.order.id));
        let mut repaid = withdraw_funds(&mut funds, old.price_refund().saturating_sub(credit));
        repaid.extend(withdraw_funds(&mut money.kept, old.released_refund));
        repaid.extend(money.premium.map(|premium| Fund { amount: old.premium, ..premium.fund }));
        repaid
    }
}

impl OrderBook<'_> {
    /// Returns the funds that `apply_removal` would pass on as `credit`.
    pub(crate) fn credited_funds(self, old: &Removal, credit: i64) -> Vec<Fund> {
        let mut funds = self.funds(old.order.id);
        withdraw_funds(&mut funds, old.price_refund().saturating_sub(credit));
        withdraw_funds(&mut funds, credit)
    }
}

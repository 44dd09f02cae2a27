//! What refunds and exchanges at a counter share: their quotes, and a manager's override of the exchange terms.

use super::{Leaving, Rest};
use crate::after_sale::{Fund, ReversalReason, Source};
use crate::ids::OrderId;
use crate::price::sum;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::sale::postings::draw;

/// The money of a refund or an exchange, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CounterQuote {
    /// What the buyer pays.
    pub due: i64,
    /// What the old tickets contribute to the new ones.
    pub credit: i64,
    pub refund: i64,
    /// The part of the refund that goes neither to a provider nor to a voucher.
    pub at_counter: i64,
    /// What was paid for the old tickets and is neither credited nor refunded.
    pub kept: i64,
}

impl CounterQuote {
    /// Returns what the buyer pays, or a negative amount for a refund.
    pub fn difference(&self) -> i64 {
        self.due.saturating_sub(self.refund)
    }

    /// Refuses any other difference than the one that the clerk has told the buyer.
    pub fn check(&self, difference: Option<i64>) -> Result<(), Rejection> {
        if difference.is_some_and(|told| told != self.difference()) {
            return Err(Rejection::AmountNotAllowed {
                most: self.difference().unsigned_abs(),
            });
        }
        Ok(())
    }
}

impl Sale {
    /// Divides the money of leaving tickets, for which the buyer gets new ones that cost `payable`.
    pub(crate) fn counter_quote(&self, old: &Leaving, payable: i64) -> CounterQuote {
        let (mut funds, mut money) = (self.funds(old.order.id), self.money_of(old.order.id));
        // A season ticket's first event could refund a share again that pays for another order, so it is refunded now.
        let is_share = funds
            .iter()
            .any(|fund| matches!(fund.source, Source::Season { .. }));
        let credit = if is_share {
            0
        } else {
            old.for_price().min(payable)
        };
        let mut repaid = draw(&mut funds, old.for_price().saturating_sub(credit));
        repaid.extend(draw(&mut money.kept, old.of_kept));
        repaid.extend(money.premium.map(|premium| Fund {
            amount: old.premium,
            ..premium.fund
        }));
        repaid.retain(|fund| fund.source == Source::Partner);
        CounterQuote {
            due: payable.saturating_sub(credit),
            credit,
            refund: old.refund().saturating_sub(credit),
            at_counter: sum(repaid.iter().map(|fund| fund.amount)),
            kept: old.kept(),
        }
    }

    /// Checks the old half of an exchange that has no deadline and no fee.
    pub(crate) fn check_overridden(
        &self,
        order: OrderId,
        places: &[u16],
    ) -> Result<Leaving, Rejection> {
        self.check_unpinned_order(order)?;
        let leaving = self.check_leaving(order, places, Rest::AsItIs)?;
        self.check_unused(order, &leaving.tickets)?;
        Ok(Leaving {
            is_overridden: true,
            ..leaving.because(ReversalReason::Requested)
        })
    }
}

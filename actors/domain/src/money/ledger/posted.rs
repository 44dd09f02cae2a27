//! The amounts that an order has credited to each account that shares its price. A refund debits the same accounts.

use onsale_core::price::{prorate, sum};
use onsale_core::stored;

use super::Account;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PostedShares {
    /// Sorted by account, without zeros.
    credits: Vec<(Account, i64)>,
}

stored!(PostedShares: credits);

impl Account {
    pub(crate) fn has_price_share(self) -> bool {
        use Account::*;
        matches!(self, Organiser | Partner { .. } | Tax { .. } | FeeIncome | PromotionCost)
    }
}

impl PostedShares {
    pub fn credits(&self) -> impl Iterator<Item = (Account, i64)> {
        self.credits.iter().copied()
    }

    pub fn total(&self) -> i64 {
        sum(self.credits().map(|(_, amount)| amount))
    }

    pub(crate) fn plus(&self, other: &PostedShares) -> PostedShares {
        self.credits().chain(other.credits()).collect()
    }

    pub(crate) fn minus(&self, other: &PostedShares) -> PostedShares {
        let debits = other.credits().map(|(account, amount)| (account, amount.wrapping_neg()));
        self.credits().chain(debits).collect()
    }

    /// Returns each account's part of `amount`. The largest share absorbs the rounding difference.
    pub(crate) fn portion(&self, amount: i64) -> PostedShares {
        let total = self.total();
        let parts = || self.credits().map(|(account, credit)| (account, prorate(credit, amount, total)));
        let rounding = amount.wrapping_sub(sum(parts().map(|(_, part)| part)));
        let largest = self.credits().max_by_key(|(_, credit)| *credit);
        let largest = largest.map_or(Account::Organiser, |(account, _)| account);
        parts().chain([(largest, rounding)]).collect()
    }
}

impl FromIterator<(Account, i64)> for PostedShares {
    fn from_iter<I: IntoIterator<Item = (Account, i64)>>(credits: I) -> PostedShares {
        let mut credits = Vec::from_iter(credits);
        credits.sort_unstable();
        credits.dedup_by(|(account, amount), (previous, total)| {
            let is_same = account == previous;
            if is_same {
                *total = total.wrapping_add(*amount);
            }
            is_same
        });
        credits.retain(|(_, amount)| *amount != 0);
        credits.shrink_to_fit();
        PostedShares { credits }
    }
}

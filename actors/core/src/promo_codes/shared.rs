//! The terms and counters of promo codes whose limits span several events, as pricing reads them.

use std::collections::BTreeMap;

use crate::price::{List, RuleStock};
use crate::promo_codes::{Target, TargetKind};

/// The scope and limits of an offer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    pub target: Target,
    /// `None` stands for all events of the organiser.
    pub series: Option<u64>,
    pub uses: Option<u32>,
    pub uses_per_code: Option<u32>,
    pub budget: Option<i64>,
    /// The budget's currency and its decimal places.
    pub currency: (String, u8),
}

/// A quantity that an offer counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Counter {
    /// The purchases that a rule has discounted.
    Uses,
    /// The sum of its discounts in one currency.
    Discount { currency: (String, u8) },
    /// The purchases with one code.
    Code { code: String },
}

pub type Amounts = BTreeMap<Counter, i64>;

/// What is left of some of an offer's limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Allowance {
    pub target: Target,
    pub left: Amounts,
}

stored!(Terms: target series uses uses_per_code budget currency);
stored!(Counter: 1 Uses, 2 Discount { currency }, 3 Code { code });
stored!(Allowance: target left);

impl Terms {
    /// Returns terms with the limits of a price list, if it requires a code for the target.
    pub fn from_list(list: &List, target: Target, series: Option<u64>) -> Option<Terms> {
        let rule = target.rule_in(list).and_then(|at| list.limits.get(usize::from(at)));
        Some(Terms {
            series,
            uses: rule.and_then(|rule| rule.uses),
            uses_per_code: target.audience_in(list)?.code_limit(),
            budget: rule.and_then(|rule| rule.budget),
            currency: (list.currency.clone(), list.decimals),
            target,
        })
    }

    pub fn covers(&self, series: u64) -> bool {
        self.series.is_none_or(|own| own == series)
    }

    /// Returns whether an event could come under both terms.
    pub fn overlaps(&self, other: &Terms) -> bool {
        self.target == other.target && other.series.is_none_or(|series| self.covers(series))
    }

    pub fn limit(&self, counter: &Counter) -> Option<i64> {
        match counter {
            Counter::Uses => self.uses.map(i64::from),
            Counter::Discount { currency } if *currency == self.currency => self.budget,
            // A budget cannot pay for a discount in another currency.
            Counter::Discount { .. } => self.budget.and(Some(0)),
            Counter::Code { .. } => self.uses_per_code.map(i64::from),
        }
    }
}

impl Counter {
    pub(crate) fn discount_in(list: &List) -> Counter {
        Counter::Discount { currency: (list.currency.clone(), list.decimals) }
    }

    /// Returns the counter under which the organiser adds this one up. Price lists may spell a code differently.
    pub fn normalized(&self) -> Counter {
        let mut counter = self.clone();
        if let Counter::Code { code } = &mut counter {
            code.retain(|it| !matches!(it, '-' | ' ' | '_' | '.' | '/'));
            code.make_ascii_uppercase();
        }
        counter
    }
}

impl Allowance {
    pub(crate) fn is_used_up(&self, target: &Target, code: &str) -> bool {
        self.target == *target && self.left.get(&Counter::Code { code: code.to_owned() }) == Some(&0)
    }

    /// Lowers the stock of the offer's rule to what is left.
    pub(crate) fn restrict(&self, list: &List, stock: &mut [RuleStock]) {
        if let Some(stock) = self.target.rule_in(list).and_then(|at| stock.get_mut(usize::from(at))) {
            let no_uses = self.left.get(&Counter::Uses).filter(|left| **left == 0);
            let limits = no_uses.into_iter().chain(self.left.get(&Counter::discount_in(list)));
            stock.budget = limits.copied().chain(stock.budget).min();
        }
    }
}

impl List {
    /// Returns the rules and ticket types that list a code for one use, which a copy of the list would multiply.
    pub fn single_use_targets(&self) -> impl Iterator<Item = Target> {
        self.code_targets().filter_map(|(kind, id, audience)| {
            let has_one_use =
                kind == TargetKind::Rule && self.limits.iter().any(|it| it.id == id && it.uses == Some(1));
            let is_single_use = has_one_use || audience.uses_per_code == Some(1);
            (is_single_use && !audience.codes.is_empty()).then(|| Target::new(kind, id))
        })
    }
}

pub fn amount_of<K: Ord>(amounts: &BTreeMap<K, i64>, key: &K) -> i64 {
    amounts.get(key).copied().unwrap_or(0)
}

/// Adds to an amount. Zero is not stored.
pub fn add<K: Ord>(amounts: &mut BTreeMap<K, i64>, key: K, more: i64) {
    let sum = amounts.remove(&key).unwrap_or(0).saturating_add(more);
    if sum != 0 {
        amounts.insert(key, sum);
    }
}

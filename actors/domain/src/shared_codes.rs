//! Promo codes whose limits span a series, or all events of an organiser.
//!
//! An *offer* names a rule or ticket type that needs a code, and limits its total use in all events of its scope. The
//! limits in each price list still apply to that event. The organiser owns the offer, and keeps an account for each
//! event (`organiser::offers`). The event's side is its `share`.
//!
//! An event spends only what it has been granted. A hold that needs more is rejected as pending while its `reservation`
//! is on its way, and the caller sends it again. The event reports every change in its use, and keeps nothing in
//! stock, so the last use is available to all events.

mod invariants;
mod reservation;
mod share;

pub use invariants::check;
pub use share::Shares;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ids::HoldId;
use crate::price::{List, RuleStock};
use crate::promo_codes::{Codes, Target, TargetKind};
use crate::protocol::Serial;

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

/// A value of which the copy with the higher version wins after a loss of data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionedTerms {
    pub version: u64,
    pub terms: Terms,
}

/// An offer's generated and imported codes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VersionedCodes {
    pub version: u64,
    pub codes: Arc<Codes>,
}

/// An event's situation when it reports its complete use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Participation {
    pub terms_version: u64,
    pub codes_version: u64,
    /// Events in test mode have the same limits, but count apart from live ones.
    pub is_test: bool,
    /// Its price list has the target, and requires a code for it.
    pub is_offered: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ToOrganiser {
    /// Asks for all of `need`, instead of what the hold was granted before.
    Reserve { hold: HoldId, request: Serial, need: Amounts },
    /// Has the new values of the counters that changed, and ends the reservations of the `settled` holds.
    Update { used: Amounts, settled: Vec<HoldId> },
    /// Has all counters, and ends all reservations.
    Statement { used: Amounts, participation: Participation },
    /// Says what the event knows after a loss of data.
    Recap { epoch: u64, current: VersionedTerms, added: VersionedCodes },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ToEvent {
    /// Starts or changes the event's share, and asks for a statement.
    Terms {
        current: VersionedTerms,
    },
    Codes {
        added: VersionedCodes,
    },
    Granted {
        hold: HoldId,
        request: Serial,
    },
    /// `left` is empty if the organiser cannot decide yet.
    Denied {
        hold: HoldId,
        request: Serial,
        left: Amounts,
    },
    Overspent {
        counter: Counter,
        excess: i64,
    },
    End,
}

stored!(Terms: target series uses uses_per_code budget currency);
stored!(Counter: 1 Uses, 2 Discount { currency }, 3 Code { code });
stored!(Allowance: target left);
stored!(VersionedTerms: version terms);
stored!(VersionedCodes: version codes);
stored!(Participation: terms_version codes_version is_test is_offered);
stored!(ToOrganiser: 1 Reserve { hold request need }, 2 Update { used settled }, 3 Statement { used participation },
    4 Recap { epoch current added });
stored!(ToEvent: 1 Terms { current }, 2 Codes { added }, 3 Granted { hold request }, 4 Denied { hold request left },
    5 Overspent { counter excess }, 6 End);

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
    pub(crate) fn normalized(&self) -> Counter {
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

pub(crate) fn amount_of<K: Ord>(amounts: &BTreeMap<K, i64>, key: &K) -> i64 {
    amounts.get(key).copied().unwrap_or(0)
}

/// Adds to an amount. Zero is not stored.
pub(crate) fn add<K: Ord>(amounts: &mut BTreeMap<K, i64>, key: K, more: i64) {
    let sum = amounts.remove(&key).unwrap_or(0).saturating_add(more);
    if sum != 0 {
        amounts.insert(key, sum);
    }
}

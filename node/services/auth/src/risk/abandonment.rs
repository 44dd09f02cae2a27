//! The risk rule for buyers who abandon most of their holds, and so block seats for others: they must solve a
//! challenge to join a waiting room. It remembers only recent buyers, and only holds that ended while this node ran.

use std::sync::Mutex;

use onsale_core::ids::{PartnerId, VisitorId};
use onsale_units::lock;

use super::{GenerationalCache, HoldEnded, HoldOutcome, RiskLimits, Verdict, hardness_for};

/// Beyond this number, the least recently active buyers are evicted.
const BUYERS_MAX: usize = 1 << 16;

pub(super) struct Abandonment {
    /// The number of abandoned holds from which the rule applies.
    count_min: u32,
    /// The highest acceptable percentage of abandoned holds.
    percent_max: u32,
    is_on: bool,
    holds: Mutex<GenerationalCache<(PartnerId, u128), Holds>>,
}

#[derive(Default)]
struct Holds {
    ordered: u32,
    abandoned: u32,
}

impl Abandonment {
    pub fn new(limits: &RiskLimits) -> Abandonment {
        Abandonment {
            count_min: limits.abandoned_least,
            percent_max: limits.abandoned_per_100,
            is_on: limits.tracks_abandoned_holds(),
            holds: Mutex::new(GenerationalCache::new(BUYERS_MAX)),
        }
    }

    pub fn learn(&self, ended: &HoldEnded) {
        // Buyer 0 means that the hold was anonymous.
        if !self.is_on || ended.buyer.0 == 0 {
            return;
        }
        let key = (ended.partner, ended.buyer.0);
        let mut table = lock(&self.holds);
        let holds = table.touch(key, Holds::default);
        let count = match ended.outcome {
            HoldOutcome::Kept => &mut holds.ordered,
            HoldOutcome::Abandoned => &mut holds.abandoned,
        };
        *count = count.saturating_add(1);
    }

    #[cfg(test)]
    pub fn size(&self) -> usize {
        self.holds.lock().unwrap().size()
    }

    pub fn score(&self, partner: PartnerId, visitor: VisitorId) -> Verdict {
        if !self.is_on {
            return Verdict::Allow;
        }
        let table = lock(&self.holds);
        let Some(Holds { ordered, abandoned }) = table.get(&(partner, visitor.0)) else {
            return Verdict::Allow;
        };
        let all = u64::from(*ordered) + u64::from(*abandoned);
        let is_too_many = u64::from(*abandoned) * 100 > all * u64::from(self.percent_max);
        if *abandoned >= self.count_min && is_too_many {
            Verdict::Challenge { hardness: hardness_for(*abandoned / self.count_min) }
        } else {
            Verdict::Allow
        }
    }
}

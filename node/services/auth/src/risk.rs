//! Bot detection for waiting rooms: the [`RiskScorer`] trait, and [`Rules`], its default implementation. A verdict
//! never rejects a visitor. It only demands a challenge, or moves them to a slower priority class.
//!
//! *Hardness* is the difficulty of a proof of work, in bits. `planted` enables a deliberate bug in tests.

mod abandonment;
mod generations;
mod join_rate;

use onsale_core::ids::{BuyerId, PartnerId, SaleId, VisitorId};
use tokio::time::Instant;

use self::abandonment::Abandonment;
pub use self::generations::GenerationalCache;
use self::join_rate::JoinRate;
use crate::bugs::{Bug, planted};

#[derive(Clone, Copy, Debug)]
pub struct JoinAttempt {
    pub event: SaleId,
    pub partner: PartnerId,
    pub visitor: VisitorId,
    /// Hashes of the visitor's IP address and device, if the partner provides them.
    pub address: Option<u128>,
    pub device: Option<u128>,
    pub now: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HoldEnded {
    pub partner: PartnerId,
    /// A buyer and a visitor with the same ID are the same person.
    pub buyer: BuyerId,
    pub outcome: HoldOutcome,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HoldOutcome {
    /// It became an order.
    Kept,
    /// It expired, or was released unpaid.
    Abandoned,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Allow,
    /// The visitor must solve a challenge before joining.
    Challenge {
        hardness: u8,
    },
    /// The visitor must solve a challenge, and then joins the slow class.
    Demote {
        hardness: u8,
    },
}

impl Verdict {
    /// Combines two verdicts, taking the stricter kind and the higher hardness.
    fn and(self, other: Verdict) -> Verdict {
        use Verdict::{Allow, Challenge, Demote};
        match (self, other) {
            (Allow, verdict) | (verdict, Allow) => verdict,
            (Challenge { hardness: a }, Challenge { hardness: b }) => Challenge { hardness: a.max(b) },
            (
                Challenge { hardness: a } | Demote { hardness: a },
                Challenge { hardness: b } | Demote { hardness: b },
            ) => Demote { hardness: a.max(b) },
        }
    }
}

/// Scores each join once, before it is logged. An implementation may keep a bounded amount of state.
pub trait RiskScorer: Send + Sync + 'static {
    fn judge(&self, attempt: &JoinAttempt) -> Verdict;

    /// Called soon after a hold ends in a sale with a local replica. A lagging node skips some holds, and a node that
    /// replays its log reports some twice.
    fn learn(&self, _ended: &HoldEnded) {}
}

/// The thresholds of [`Rules`]. 0 disables a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RiskLimits {
    /// The joins per minute allowed without a challenge. Each doubling beyond that adds one bit of hardness.
    pub address_per_min: u32,
    pub device_per_min: u32,
    /// At this multiple of either limit, visitors join the slow class.
    pub slow_beyond: u32,
    /// The number of abandoned holds from which a buyer may be challenged.
    pub abandoned_least: u32,
    /// Such a buyer is challenged if more than this percentage of their holds were abandoned.
    pub abandoned_per_100: u32,
}

impl RiskLimits {
    pub fn tracks_abandoned_holds(&self) -> bool {
        self.abandoned_least > 0 && self.abandoned_per_100 > 0
    }
}

/// The bits of the easiest challenge: about 65,000 hashes, or a tenth of a second on a phone.
pub const HARDNESS_MIN: u8 = 16;
pub const HARDNESS_MAX: u8 = 24;

/// Returns the hardness for a visitor who has reached `times` times a limit.
fn hardness_for(times: u32) -> u8 {
    HARDNESS_MIN.saturating_add(times.max(1).ilog2() as u8).min(HARDNESS_MAX)
}

/// Challenges frequent or inhumanly fast joins from one address or device, and buyers who abandon most holds.
pub struct Rules {
    addresses: JoinRate,
    devices: JoinRate,
    holds: Abandonment,
}

impl Rules {
    pub fn new(limits: RiskLimits) -> Rules {
        Rules {
            addresses: JoinRate::new(limits.address_per_min, limits.slow_beyond),
            devices: JoinRate::new(limits.device_per_min, limits.slow_beyond),
            holds: Abandonment::new(&limits),
        }
    }
}

impl RiskScorer for Rules {
    fn judge(&self, attempt: &JoinAttempt) -> Verdict {
        let JoinAttempt { event, now, .. } = *attempt;
        let by_address = self.addresses.score(event, attempt.address, now);
        let device = attempt.device.filter(|_| !planted(Bug::DevicesUncounted));
        let by_device = self.devices.score(event, device, now);
        let by_holds = self.holds.score(attempt.partner, attempt.visitor);
        by_address.and(by_device).and(by_holds)
    }

    fn learn(&self, ended: &HoldEnded) {
        if !planted(Bug::HoldsUnminded) {
            self.holds.learn(ended);
        }
    }
}

#[cfg(test)]
mod tests;

//! The behaviours that a feature flag can change, and the request counts that show whether a rollout is healthy.

use std::ops::RangeInclusive;

use onsale_auth::risk::HARDNESS_MAX;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const NAME_MAX: usize = 40;

/// The behaviour that a feature flag controls. The flag's name selects it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// Holds that request no duration last `value` seconds.
    HoldTime,
    /// Visitors who join a waiting room must solve their shop's CAPTCHA, or a proof of work of `value` bits.
    JoinChallenge,
    /// A flag that a shop defines for itself and reads with `GetFlags`.
    Shop,
}

impl Behaviour {
    pub const NAMES: &str = "hold-time, join-challenge, or shop- followed by up to 35 lower-case letters, \
         digits and hyphens";

    pub fn of(name: &str) -> Option<Behaviour> {
        let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
        match name {
            "hold-time" => Some(Behaviour::HoldTime),
            "join-challenge" => Some(Behaviour::JoinChallenge),
            _ => {
                let rest = name.strip_prefix("shop-").filter(|rest| !rest.is_empty())?;
                (name.len() <= NAME_MAX && rest.bytes().all(is_allowed)).then_some(Behaviour::Shop)
            }
        }
    }

    /// Returns the range of valid values, and a description of the value.
    pub fn values(self) -> (RangeInclusive<u32>, &'static str) {
        match self {
            Behaviour::HoldTime => (1..=86_400, "the hold time in seconds"),
            Behaviour::JoinChallenge => (1..=HARDNESS_MAX.into(), "the proof-of-work difficulty in bits"),
            Behaviour::Shop => (0..=u32::MAX, "a number for the shop"),
        }
    }
}

/// Request counts in one time window, for buyers either with or without the feature.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ReleaseSide")]
pub struct CohortCounts {
    pub calls: u64,
    /// Holds that were rejected or not decided, and failed challenges.
    pub failed: u64,
    /// Holds that took longer than 250 ms.
    pub slow: u64,
}

//! The faults that the sandbox provider can inject. Each `f64` is a probability from 0 to 1.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Switches {
    /// Webhooks that are duplicated, delayed or dropped.
    pub misbehave: f64,
    /// Payments that are one cent short.
    pub short: f64,
    /// Payments that are charged twice.
    pub twice: f64,
    /// Refunds that fail immediately.
    pub refund_fails: f64,
    /// Refunds that are pending at first, and fail a few seconds later.
    pub refund_returns: f64,
    /// Simulates an outage: the API fails and no webhooks are sent, but buyers can still pay.
    pub is_down: bool,
    /// The number of coming API requests that get HTTP 429.
    pub rate_limited: u32,
}

impl Switches {
    /// Returns the name of a probability that is out of range.
    pub fn out_of_range(&self) -> Option<&'static str> {
        let shares = [
            ("misbehave", self.misbehave),
            ("short", self.short),
            ("twice", self.twice),
            ("refund_fails", self.refund_fails),
            ("refund_returns", self.refund_returns),
        ];
        let wrong = shares.iter().find(|(_, share)| !(0.0..=1.0).contains(share));
        wrong.map(|(name, _)| *name)
    }
}

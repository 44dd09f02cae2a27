//! What the provider does wrong, each as a share from 0 to 1.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Switches {
    /// News that come twice, late, or never.
    pub misbehave: f64,
    /// Payments of which a cent is missing.
    pub short: f64,
    /// Buyers who pay twice.
    pub twice: f64,
    /// Refunds that fail, and those that fail a moment after they were made.
    pub refund_fails: f64,
    pub refund_returns: f64,
    /// Nothing is answered or told; buyers go on paying.
    pub is_down: bool,
    /// The number of coming API requests that get HTTP 429.
    pub rate_limited: u32,
}

impl Switches {
    /// Returns the share that is none.
    pub fn fault(&self) -> Option<&'static str> {
        let shares = [
            ("misbehave", self.misbehave),
            ("short", self.short),
            ("twice", self.twice),
            ("refund_fails", self.refund_fails),
            ("refund_returns", self.refund_returns),
        ];
        let wrong = shares
            .iter()
            .find(|(_, share)| !(0.0..=1.0).contains(share));
        wrong.map(|(name, _)| *name)
    }
}

//! The reasons why a shop instance cannot sell, as reported to operators and proxies.

use crate::error::{Refusal, UNREACHABLE};

/// A request with this header gets status 502 from an instance that cannot sell, and has no effect.
/// It serves proxies without active health checks. The shop has no other use for that status.
pub(crate) const ONLY_IF_SELLING: &str = "onsale-only-if-selling";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The metric's label.
    pub name: &'static str,
    /// Anyone can read it, so it names no node, key or event.
    advice: &'static str,
}

impl Problem {
    pub(crate) const STARTING: Problem = Problem { name: "starting", advice: "The first probe has not finished." };
    pub(crate) const CANNOT_START: Problem = Problem {
        name: "cannot_start",
        advice: "The shop is not available yet. If you operate it, see the node's log for the reason.",
    };
    const API_KEY: Problem = Problem {
        name: "api_key",
        advice: "The nodes refuse the shop's API key. Replace the key, and restart the shop.",
    };
    const CLOCK: Problem =
        Problem { name: "clock", advice: "The clocks of the shop and the nodes disagree. Synchronise them." };
    const NO_LEADER: Problem = Problem {
        name: "no_leader",
        advice: "Some events have no reachable leader with a quorum. Check the nodes and their network.",
    };
    const UNREACHABLE: Problem =
        Problem { name: "unreachable", advice: "No node responds. Check the nodes and their partner addresses." };
    const DISK_FULL: Problem = Problem { name: "disk_full", advice: "A leader's disk is full. Free some space." };
    const OTHER: Problem = Problem { name: "other", advice: "The probe failed. See the shop's log for the reason." };

    pub const ALL: [Problem; 8] = [
        Problem::STARTING,
        Problem::CANNOT_START,
        Problem::API_KEY,
        Problem::CLOCK,
        Problem::NO_LEADER,
        Problem::UNREACHABLE,
        Problem::DISK_FULL,
        Problem::OTHER,
    ];

    pub(crate) fn from_refusal(refusal: &Refusal) -> Problem {
        match refusal.reason.as_str() {
            reason if reason.starts_with("API_KEY_") => Problem::API_KEY,
            "FORBIDDEN" => Problem::API_KEY,
            "KEY_FROM_FUTURE" | "KEY_EXPIRED" => Problem::CLOCK,
            "NO_LEADER" | "DEADLINE_PASSED" => Problem::NO_LEADER,
            UNREACHABLE | "SHUTTING_DOWN" => Problem::UNREACHABLE,
            "DISK_FULL" => Problem::DISK_FULL,
            _ => Problem::OTHER,
        }
    }

    pub fn text(self) -> String {
        format!("{}: {}\n", self.name, self.advice)
    }
}

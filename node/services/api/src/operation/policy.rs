//! The access policy of an operation: its permission, its scope, its limits, and how it is audited.

use std::time::Duration;

use onsale_auth::role::Right;

/// The policy of an operation that needs no key.
pub const PUBLIC: Option<Policy> = None;

/// Permissions whose GET requests are not recorded. All others are, so a new permission is audited by default.
const UNRECORDED_READS: [Right; 10] = [
    Right::ReadEvents,
    Right::SellAtCounter,
    Right::ReadOrders,
    Right::ReadMoney,
    Right::CheckTickets,
    Right::ReadAudit,
    Right::ExportAudit,
    Right::ReadPartners,
    Right::ReadKeys,
    Right::ReadNodes,
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    pub right: Right,
    pub is_organiser_scoped: bool,
    pub covers_all_orders: Option<bool>,
    pub admits_agents: bool,
    pub admits_former_organisers: bool,
    pub admits_new_nodes: bool,
    pub has_large_body: bool,
    pub hashes_body: bool,
    /// Overrides what follows from the method and the permission.
    pub recording: Option<Recording>,
    pub timeout: Duration,
}

/// Whether a successful request that proposed no command gets an audit record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recording {
    /// The request only reads, or makes every change through the log, and has no record of its own.
    Quiet,
    /// The record is best effort, because the operation must work while the root group has no majority.
    IfPossible,
    /// The response is withheld unless the record is written.
    Always,
}

pub const fn needs(right: Right) -> Policy {
    Policy {
        right,
        is_organiser_scoped: false,
        covers_all_orders: None,
        admits_agents: false,
        admits_former_organisers: false,
        admits_new_nodes: false,
        has_large_body: false,
        hashes_body: false,
        recording: None,
        timeout: Duration::from_secs(30),
    }
}

impl Policy {
    /// Admits callers limited to one organiser, although the path names no event. The use case must enforce that limit.
    pub(crate) const fn organiser_scoped(self) -> Policy {
        Policy { is_organiser_scoped: true, ..self }
    }

    /// Closes the operation to outside points of sale, because it covers all partners' orders in its event. That is the
    /// default if it needs a permission for orders and its path names none.
    pub(crate) const fn all_orders(self) -> Policy {
        Policy { covers_all_orders: Some(true), ..self }
    }

    /// Opens the operation to outside points of sale. The use case must limit them to their own orders.
    pub(crate) const fn own_orders(self) -> Policy {
        Policy { covers_all_orders: Some(false), ..self }
    }

    /// Also admits agents. They are refused all other operations, whatever their permissions.
    pub(crate) const fn or_agent(self) -> Policy {
        Policy { admits_agents: true, ..self }
    }

    /// Also admits the event's former organisers. The use case must hide what came after them.
    pub(crate) const fn or_former_organiser(self) -> Policy {
        Policy { admits_former_organisers: true, ..self }
    }

    /// Also admits a node that is joining the cluster, with the cluster's secret or its certificate.
    pub(crate) const fn or_new_node(self) -> Policy {
        Policy { admits_new_nodes: true, ..self }
    }

    /// Accepts a body as large as a seating plan.
    pub(crate) const fn large_body(self) -> Policy {
        Policy { has_large_body: true, ..self }
    }

    /// Puts a hash of the body into the audit record. The body must not hold a password or a buyer's name, which a hash
    /// would let people guess.
    pub(crate) const fn hashed(self) -> Policy {
        Policy { hashes_body: true, ..self }
    }

    pub(crate) const fn recorded(self, recording: Recording) -> Policy {
        Policy { recording: Some(recording), ..self }
    }

    pub(crate) const fn timeout_s(self, seconds: u64) -> Policy {
        Policy { timeout: Duration::from_secs(seconds), ..self }
    }

    pub fn recording_of(&self, method: &str) -> Recording {
        self.recording.unwrap_or(match self.right {
            right if method == "GET" && UNRECORDED_READS.contains(&right) => Recording::Quiet,
            Right::ManageNodes | Right::DumpSales => Recording::IfPossible,
            _ => Recording::Always,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operation_is_recorded_by_default() {
        assert_eq!(needs(Right::ReadOrders).recording_of("POST"), Recording::Always);
        assert_eq!(needs(Right::KeepBooks).recording_of("GET"), Recording::Always);
        assert_eq!(needs(Right::ReadOrders).recorded(Recording::Always).recording_of("GET"), Recording::Always);
        assert_eq!(needs(Right::ReadOrders).recording_of("GET"), Recording::Quiet);
    }

    #[test]
    fn prices_are_proposed_and_decided_without_the_root_group() {
        let recording = |suffix| {
            let path = format!("/v1/events/{{event_id}}/{suffix}");
            let post = crate::operations::all().find(|it| it.method == "POST" && it.path == path).unwrap();
            post.policy.unwrap().recording_of("POST")
        };
        assert_eq!(recording("price-proposals"), Recording::Quiet);
        assert_eq!(recording("price-decisions"), Recording::IfPossible);
    }
}

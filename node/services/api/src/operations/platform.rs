//! Nodes, upgrades, recovery and audit logs.

pub mod audit;
pub mod backup;
pub mod catalogue;
pub mod checklist;
pub mod clock;
pub mod feature_flags;
pub mod master_key;
pub mod moves;
pub mod nodes;
pub mod openapi;
pub mod problems;
pub mod recovery;
pub mod reinstate;
pub mod safety;
pub mod shedding;
pub mod standby;
pub mod transactions;
pub mod upgrade;

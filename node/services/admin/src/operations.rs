//! Running the cluster: nodes, upgrades, recovery, audit logs and data protection.

pub mod attention;
pub(crate) mod audit;
pub(crate) mod backup;
mod clock;
mod feature_flags;
mod invitations;
mod master_key;
mod nodes;
mod on_sales;
mod organisers;
mod privacy;
pub mod problems;
mod reapply;
mod recovery;
mod reinstate;
mod retention;
mod rollouts;
mod shedding;
mod standby;
mod transactions;
mod upgrade;

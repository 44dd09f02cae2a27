//! Replication and placement. This is the only crate that uses openraft, and it knows nothing about ticketing.
//!
//! ```text
//!   node  the `Cluster` handle: startup, monitoring, reconciliation, shutdown
//!    ├── root       replicates the map of `onsale-map`  ── placement  assigns replicas to nodes (pure)
//!    ├── uploads    the files of the pictures that the map lists
//!    ├── replica    one group's replica: openraft, batching, read barriers, leadership
//!    │     ├── network   streams between peers, snapshot transfer
//!    │     ├── snapshot  snapshot files
//!    │     └── log       one write-ahead log for all groups
//!    └── components, production, seeded   injected dependencies
//!  restore  builds a data directory from a backup
//!  migration  finds data whose log level is too low to serve
//!  author   attributes log entries to a person
//!  permit   whether this node may sell
//!  machine, group, witness   the interfaces to the application
//! ```

pub mod author;
#[cfg(feature = "bugs")]
pub mod bugs;
#[cfg(not(feature = "bugs"))]
mod bugs;
pub mod changed_ids;
pub mod components;
mod config;
mod data_dir;
pub mod disk;
pub mod group;
pub mod intake;
pub mod log;
pub mod machine;
pub mod metrics;
pub mod migration;
mod mutex;
mod network;
pub mod node;
mod permit;
pub mod piece;
mod placement;
pub mod production;
mod replica;
mod responder;
pub mod restore;
mod root;
pub mod seeded;
mod shared_level;
mod snapshot;
pub mod socket;
pub mod types;
pub mod uploads;
mod wire;
pub mod witness;

pub use config::{Config, Founder};
pub use data_dir::DataDirError;
pub use network::date::DateLayer;
pub use network::peers::PeerChannel;
pub use node::{Cluster, DigestStatus, Levels, RaiseFailure, StartCluster};
pub use permit::SalesStop;
pub use replica::{GroupStatus, ReplicaStartFailure, ReplicaState};

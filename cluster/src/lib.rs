//! Replication and placement. The only crate that names openraft; it knows no seat.
//!
//! ```text
//!   node  Cluster: the handle; starts, watches, reconciles, shuts down
//!    ├── map        the root group's state (pure)      ── placement  who carries what (pure)
//!    ├── replica    one group's replica: openraft, batcher, barriers, leadership
//!    │     ├── network   lanes between peers, snapshots on their way
//!    │     ├── snapshot  files of state
//!    │     └── log       one write-ahead log for all groups
//!    └── components, production, runtime, seeded   what is injected
//!  restore  makes a folder out of a backup's states
//!  author   the person for whom a task works
//!  machine, group   the two seams to the application
//! ```

pub mod author;
#[cfg(feature = "bugs")]
pub mod bugs;
#[cfg(not(feature = "bugs"))]
mod bugs;
pub mod components;
mod config;
pub mod disk;
mod folder;
pub mod group;
pub mod intake;
pub mod level;
pub mod log;
pub mod machine;
pub mod map;
mod metrics;
mod network;
pub mod node;
mod placement;
pub mod production;
mod replica;
mod responder;
pub mod restore;
mod runtime;
pub mod seeded;
mod snapshot;
pub mod socket;
pub mod types;
mod wire;

pub use config::{Config, Founder};
pub use folder::BadFolder;
pub use metrics::ClusterMetrics;
pub use network::date::DateLayer;
pub use network::peers::PeerChannel;
pub use node::{Cluster, Levels, RaiseFailure, Standing, StartCluster};
pub use replica::{GroupStatus, HandOverRefused, ReplicaStartFailure, ReplicaState};

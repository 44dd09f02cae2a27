//! The actors that run sales. A *sale* is the state of one event. This crate wraps the pure `domain` logic with queues,
//! batching, replication and a clock. The domain never reads a clock itself.
//!
//! Calls flow as follows:
//!
//! ```text
//!   cluster ──(Machine)──► sales::GroupSales ──deliver, barrier, restore──┐
//!                                                                         ▼
//!   node ──► Sales ──► SaleHandle ──submit, read, watch──► mailbox ──► sale::owner ──► domain
//!                              ▲                                          │
//!   leader_task                │                                          │
//!     ├── admission ───────────┤ admits visitors from the waiting room    │
//!     ├── outbox_worker ───────┤ delivers notifications, sweeps orders    │
//!     ├── relay ───────────────┤ delivers messages to other actors        │
//!     └── payment_worker ──────┘ calls payment providers                  │
//!                                                                         │
//!   cluster ◄──(Group: propose, read barrier)─────────────────────────────┘
//! ```
//!
//! `moves` transfers a sale between Raft groups, using the logs of both and the cluster map.
//!
//! An actor never waits for the cluster; the cluster may wait for an actor's queue.

pub mod admission;
pub mod archive;
mod background;
#[cfg(feature = "bugs")]
pub mod bugs;
#[cfg(not(feature = "bugs"))]
mod bugs;
pub mod calls;
pub mod clock;
pub mod codec;
pub mod config;
pub mod faults;
pub mod feed;
mod leader_task;
mod mailbox;
pub mod metrics;
pub mod moves;
pub mod normalization;
pub mod outbox_worker;
pub mod payment_worker;
pub mod peak_load;
pub mod relay;
pub mod sale;
pub mod sales;
pub mod series_worker;
pub mod size;
pub mod trace;

pub use config::Config;
pub use sale::SaleHandle;
pub use sales::{SaleMachines, Sales};

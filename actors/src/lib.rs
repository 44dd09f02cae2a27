//! Sale actors around the pure domain. The only reader of a clock.
//!
//! Who may call whom:
//!
//! ```text
//!   cluster ──(Machine)──► sales::GroupSales ──deliver, barrier, restore──┐
//!                                                                         ▼
//!   node ──► Sales ──► SaleHandle ──submit, read, watch──► mailbox ──► sale::owner ──► domain
//!                          ▲
//!   duty ── admission ─────┤ look, release: on the leader, while the sale calls for it
//!       ├── clerk ─────────┤ sweeps, and post for the destinations that the node knows
//!       ├── broker ────────┤ season tickets, with the other events that the node reaches
//!       └── cashier ───────┘ what is due at payment providers, which the node knows
//!                                                                         │
//!   cluster ◄──(Group: propose, read barrier)─────────────────────────────┘
//! ```
//!
//! `moves` takes a sale from one group to another, through the logs of both and the cluster map.
//!
//! An actor never waits for the cluster; the cluster may wait for an actor's queue.

pub mod admission;
mod apart;
pub mod broker;
#[cfg(feature = "bugs")]
pub mod bugs;
#[cfg(not(feature = "bugs"))]
mod bugs;
pub mod calls;
pub mod cashier;
pub mod clerk;
pub mod clock;
pub mod codec;
pub mod config;
mod duty;
pub mod faults;
pub mod feed;
mod mailbox;
pub mod metrics;
pub mod moves;
pub mod rush;
pub mod sale;
pub mod sales;
pub mod shelf;
pub mod size;
pub mod trace;

pub use config::Config;
pub use sale::SaleHandle;
pub use sales::{SaleMachines, Sales};

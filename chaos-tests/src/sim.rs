//! A deterministic simulation of a whole cluster in one thread. Real nodes (Raft, log, sale actors, gateway and gRPC)
//! run on simulated links, disks and clocks. A seed chooses the workload and the faults.
//!
//! ```text
//! run ─┬─ plan           the sizes, workloads and faults of a seed
//!      ├─ simulator      hosts, links and time; starts, crashes and restarts nodes
//!      │   ├─ computer       disks and clock, which outlive a process
//!      │   ├─ node           runs the real engine on a host
//!      │   ├─ components     the simulated dependencies of that engine
//!      │   └─ panics         ends the run if any task panics
//!      ├─ setup          creates partners, API keys and sales
//!      ├─ inventory      a sale of festival passes, trips and time slots
//!      ├─ product        every command, on a series and its organiser; restores from uneven logs
//!      ├─ nemesis        injects and heals faults
//!      ├─ procedure      adds, drains, promotes and replaces nodes, step by step
//!      ├─ sites          a standby site, for planned and forced takeovers
//!      ├─ lost_site      checks that the site which was replaced no longer sells
//!      ├─ room_operator  sends operator commands to waiting rooms
//!      ├─ shop           the clients, and the history of their calls
//!      ├─ provider       an unreliable payment provider
//!      ├─ apply_monitor  checks that replicas apply the same entries
//!      ├─ replay         replays the whole log, and checks the order of admission
//!      └─ verdict        checks the final state
//! summary                adds up the results of many seeds
//! ```

pub mod apply_monitor;
mod comparison;
pub mod components;
pub mod computer;
pub mod counts;
pub mod coverage;
pub(crate) mod entropy;
pub mod fault;
mod http;
mod inventory;
pub mod links;
mod lost_site;
pub mod nemesis;
pub mod node;
mod panics;
pub mod plan;
pub mod procedure;
pub mod product;
pub mod provider;
pub mod replay;
pub mod room_operator;
pub mod run;
pub mod setup;
pub mod shop;
pub mod simulator;
pub mod sites;
pub mod summary;
pub mod trace;
pub mod verdict;
mod witness;

//! The whole cluster in one thread by seed: real nodes (Raft, log, network, sale actors, gateway,
//! the partners' gRPC) on simulated links, disks and clocks, with faults drawn from the seed.
//!
//! ```text
//! run ─┬─ plan        what this seed does: sizes, faults, intensities
//!      ├─ world       hosts, links, time; starts, crashes and restarts nodes
//!      │   ├─ computer    what outlives a process: disks and clock
//!      │   ├─ node        the software of a host: the product's engine
//!      │   ├─ panics      a panic of any task ends the run
//!      │   └─ components  what is injected into it
//!      ├─ setup       a partner, its key, and sales that are open
//!      ├─ inventory   a sale of passes, trips and time slots, and its checks
//!      ├─ nemesis     carries the faults out and heals them
//!      ├─ operation   an operator grows the cluster, drains, promotes, replaces nodes, step by step
//!      ├─ sites       a second site, which takes over as planned or by force
//!      ├─ operator    runs the waiting rooms meanwhile
//!      ├─ shop        the partners' host: buyers and what they were told
//!      ├─ provider    takes buyers' money, and tells nodes of it as badly as the seed wants
//!      ├─ witness     what every replica applied at every index
//!      ├─ retelling   the same once more from the first entry on, and who was let in before whom
//!      └─ verdict     what must be true in the end
//! sum ── run         many seeds
//! ```

pub mod components;
pub mod computer;
pub mod counts;
pub mod deed;
pub mod entropy;
pub mod fault;
mod http;
mod inventory;
pub mod links;
pub mod nemesis;
pub mod node;
pub mod operation;
pub mod operator;
mod panics;
pub mod plan;
pub mod provider;
pub mod retelling;
pub mod run;
pub mod setup;
pub mod shop;
pub mod sites;
pub mod sum;
pub mod trace;
pub mod verdict;
pub mod witness;
pub mod world;

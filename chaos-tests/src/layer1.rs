//! Layer 1: a seeded simulation of the pure domain, without network, disks or threads.
//!
//! A seed determines the venue, its rules, the buyers and the faults (`plan`). Buyers make calls (`crowd`), and leaders
//! timestamp and propose them (`proposers`). Replicas apply the log at their own pace, crash and recover (`harness`),
//! while a naive model predicts every response (`reference`). `run` drives the simulation, and `shrink` minimises a
//! failure.

mod call_queue;
pub(crate) mod crowd;
pub mod entry;
pub mod faults;
pub mod harness;
pub mod plan;
pub mod prices;
pub(crate) mod proposers;
pub mod reference;
pub mod run;
pub mod shrink;

/// The source of all seeded randomness.
pub type Rng = rand::rngs::Xoshiro256PlusPlus;

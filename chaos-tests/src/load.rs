//! Load tests that measure how real nodes behave when they are offered more than they can serve.
//!
//! The load is open-loop: visitors arrive by a Poisson process whether or not others have been served, and latency
//! counts from the intended arrival. Each visitor makes one call, which holds one place. The hold expires a second
//! later, so the event never sells out.
//!
//! The nodes are processes with fsync enabled. They run on half of the cores, and the load generator on the other half.
//! `curve` offers fractions and multiples of their capacity, `storm` has clients retry through a fault, and `soak`
//! watches memory. To measure peak throughput instead, use `onsale bench`.

pub(crate) mod arrivals;
pub(crate) mod connection;
pub mod curve;
pub mod fixture;
pub mod run;
pub mod soak;
pub mod storm;
pub mod tally;

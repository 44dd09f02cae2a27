//! Simulations, fault injection, fuzzing and load tests. No other crate depends on this one.
//!
//! | module | binary | purpose |
//! |---|---|---|
//! | `layer1` | `domain` | simulates replicas of one sale, and compares them with a reference model |
//! | `money` | | simulates payments, and compares the ledger with the provider's records |
//! | `after_sale` | | simulates scans, returns, exchanges and disputes |
//! | `product` | `sim` | generates every command, and checks seats and money across events and their organiser |
//! | `provider` | | models a payment provider's charges, and checks a ledger against them |
//! | `sim` | `sim` | simulates a whole cluster deterministically in one thread |
//! | `procs` | `procs` | injects faults into real node processes |
//! | `response` | | interprets the gRPC responses to the buyers of `sim` and `procs` |
//! | `operator` | `operator` | runs the manual's operating procedures on real nodes while they sell |
//! | `history` | `judge` | checks histories of client calls for linearizability |
//! | `fuzz` | `fuzz` | fuzzes parsers, with the same targets as `cargo fuzz` |
//! | `load` | `load` | measures real nodes under overload and sustained load |
//! | `bugs` | `bugs` | counts the seeds that the simulations need to detect deliberate bugs |
//! | `watchdog` | | ends a simulation's process if it hangs |

pub mod after_sale;
#[cfg(feature = "bugs")]
pub mod bugs;
pub mod fuzz;
pub mod history;
pub mod layer1;
pub mod load;
pub mod money;
pub mod operator;
pub mod procs;
pub mod product;
mod provider;
mod response;
pub mod sim;
pub mod watchdog;

//! Layer 3: injects real faults into clusters of node processes, while buyers use the public gRPC API.
//!
//! - `scenario`, `mix`, `patching` and `failover` define the runs, and `harness` executes them.
//! - `cluster` starts the nodes, each with its own `process`, `disk`, `network` namespace and resource `limits`.
//! - `shop` runs the buyers and records their history. `check_in_sale` scans and returns tickets.
//! - `nemesis` injects and heals faults, and `verdict` checks the result.
//! - `leftovers` records every system resource on disk, so that another process can clean up after a killed run.
//!
//! The tests use only the nodes' command line, configuration and public APIs.

pub mod check_in_sale;
pub mod cluster;
pub mod disk;
pub mod facility;
pub(crate) mod failover;
pub mod fault;
pub mod filter;
pub mod harness;
pub mod leftovers;
pub mod limits;
pub mod mix;
pub mod namespace;
pub mod nemesis;
pub mod network;
pub(crate) mod patching;
pub mod process;
pub mod proxy;
pub(crate) mod relay;
pub mod released;
pub mod scenario;
pub(crate) mod shell;
pub mod shop;
mod steady;
pub mod summary;
pub mod verdict;

/// Returns the effective user ID, which is 0 for root.
pub fn user_id() -> u32 {
    // SAFETY: the call takes nothing and cannot fail.
    unsafe { libc::geteuid() }
}

/// An error that prevents a run from continuing, as opposed to a violation that it has found.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

pub(crate) fn box_error(message: impl Into<String>) -> BoxError {
    message.into().into()
}

/// Formats an error and its causes on one line.
pub fn error_chain(error: &BoxError) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text.push_str(&format!(": {cause}"));
        source = cause.source();
    }
    text
}

//! Wires a node together: configuration, startup and shutdown. It is the only crate that knows all layers.
//!
//! ```text
//! commands ── startup ──┬── services   the part that sells, on injected components; the simulation starts it too
//!     │                 ├── joining    joins a cluster, or makes the first operator's key
//!     │                 ├── shop       runs the storefront
//!   config              └── shutdown   signals, and the handover of leadership
//! ```

pub mod commands;
mod compat;
pub mod config;
mod joining;
pub mod services;
mod shop;
mod shutdown;
mod startup;

#[doc(hidden)]
pub use compat::*;

/// Commands come in on one thread, are kept by another and freed by a third.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

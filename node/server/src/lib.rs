//! Wires a node together: configuration, startup and shutdown. It is the only crate that knows all layers.
//!
//! ```text
//! commands ── startup ──┬── services   the selling engine, on injected components; the simulation starts it too
//!     │                 ├── budgets    limits the connections of partners and peers
//!     │                 ├── founding   refuses to create a cluster that nobody asked for
//!     │                 ├── joining    joins a cluster, or creates the first operator key
//!     │                 ├── https      serves the public ports, with certificates from ACME
//!     │                 ├── shop       runs the storefront
//!   config              └── shutdown   signals, and leadership transfer
//! ```

mod allocator;
pub mod backup_keys;
pub mod budgets;
pub mod commands;
pub mod config;
mod core_dumps;
mod founding;
mod https;
mod joining;
pub mod services;
mod shop;
mod shutdown;
mod startup;
mod task;

//! The node: the only reader of files, environment and arguments. Wires the crates below; decides
//! nothing.
//!
//! ```text
//! cli ─┬─ serve ── grpc ── gateway ─┐   partners
//!      │        ├─ http ── index    ├── actors, cluster
//!      │        │    └─ recommend ── index
//!      │        ├─ backup           │   ships the logs to a store; restores from it
//!      │        ├─ catalogue        │   partners, operators
//!      │        ├─ report           │   tables and their exports
//!      │        ├─ forecast         │   operators, Prometheus
//!      │        ├─ observe          │   Prometheus
//!      │        ├─ providers        │   payment providers
//!      │        ├─ shed, breaker    │   what is refused under load; services that fail
//!      │        ├─ release          │   behaviours for a share of the buyers
//!      │        ├─ office           │   webhooks, notices, reports
//!      │        ├─ privacy          │   seals, opens and finds personal data
//!      │        ├─ wallets          │   keys and images of passes for phones
//!      │        └─ trace            │   spans of single calls
//!      ├─ ctl ───── http            ┘   operators; a package of its own
//!      ├─ certs ─── tls                 whoever sets a cluster up
//!      ├─ verify_queue ── evidence      anybody; in the package ctl
//!      ├─ verify_audit ── audit         auditors
//!      └─ tools: local, load, demo, bench       start this product from outside; nothing here knows them
//! ```

pub mod access;
pub mod audit;
pub mod backup;
pub mod breaker;
#[cfg(feature = "bugs")]
pub mod bugs;
#[cfg(not(feature = "bugs"))]
mod bugs;
mod catalogue;
pub mod certs;
pub mod config;
pub mod evidence;
pub mod forecast;
pub mod gateway;
pub mod grpc;
pub mod http;
pub mod moment;
pub mod observe;
pub mod office;
pub mod outside;
pub mod price_trial;
pub mod privacy;
pub mod providers;
pub mod recommend;
mod refusal;
pub mod release;
mod report;
pub mod resting;
pub mod serve;
pub mod shed;
pub mod trace;
pub mod verify_audit;
pub mod wallets;
mod zone;

/// Commands come in on one thread, are kept by another and freed by a third.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

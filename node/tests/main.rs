//! Tests whole nodes in the ways that partners, operators and clients of earlier releases use them.
//!
//! All modules share one binary, because Cargo links each test binary separately and runs them one at a time.

mod admin;
mod bookers;
mod dashboards;
mod edge;
mod first_start;
mod kept_defaults;
mod manual;
mod membership;
mod money_walk;
mod otlp;
mod partner;
mod plan_real;
mod plan_round_trip;
mod providers;
mod queue;
// Public, because parts of it are used only by `record.rs`.
pub mod released;
mod support;

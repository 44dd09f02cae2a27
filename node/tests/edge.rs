//! Tests of a single node through its partner API and command line, mostly with invalid input, overload and other edge
//! cases.

mod apply;
mod cardinality;
mod cli;
mod client;
mod creation;
mod dashboards;
mod event_problems;
mod forecast;
mod hostile;
mod metrics;
mod node;
mod orders;
mod overload;
mod refusals;
mod season;
mod tracing;

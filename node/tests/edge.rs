//! What a node and its command line do with what they cannot or need not take: a real process,
//! spoken to as a partner or a person does.

mod apply;
mod ask;
mod boards;
mod cli;
mod creation;
mod forecast;
mod hostile;
mod metrics;
mod node;
mod orders;
mod overload;
mod refusals;
mod season;
mod series;
mod tracing;
mod trouble;

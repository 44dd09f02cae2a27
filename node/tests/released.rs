//! Checks compatibility with every release: programs written against a release keep working, and its data opens intact.
//! `released/README.md` describes what is recorded and how to record the next release.

pub mod browser;
pub mod calls;
pub mod command_lines;
pub mod configs;
pub mod data_dirs;
pub mod earlier_names;
pub mod fixture;
pub mod http;
pub mod metrics;
pub mod migration;
pub mod pack;
pub mod player;
pub mod policies;
pub mod release;
pub mod rpc;
pub mod scenario;
pub mod services;
pub mod shape;
pub mod shop;
pub mod step;
pub mod unfinished;
mod upgrade_steps;

//! Holds this version to every release: programs written against a release keep working, and its data opens whole.
//! `released/README.md` describes what is recorded and how to record the next release.

pub mod ask;
pub mod browser;
pub mod calls;
pub mod command_lines;
pub mod configs;
pub mod evening;
pub mod folders;
pub mod metrics;
pub mod opened;
pub mod pack;
pub mod player;
pub mod release;
pub mod rpc;
pub mod services;
pub mod shape;
pub mod shop;
pub mod step;
pub mod unfinished;

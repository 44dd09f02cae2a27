//! Holds this version to every release: programs written against a release keep working, and its data opens whole.
//! `README.md` describes what is recorded and how to record the next release.

mod ask;
mod calls;
mod command_lines;
mod configs;
mod evening;
mod folders;
mod metrics;
mod openapi;
mod pack;
mod player;
mod record;
mod release;
mod rpc;
mod services;
mod shape;
mod shop;

const ONSALE: &str = env!("CARGO_BIN_EXE_onsale");

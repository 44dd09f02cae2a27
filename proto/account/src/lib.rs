//! The messages between nodes for partners' feeds and statements: generated code only.
//!
//! They are the only part of the package `onsale.cluster.v1` that embeds the partner API's messages. They have their own
//! crate so that `onsale-log`, and with it consensus, does not depend on that API.

#![allow(clippy::all, missing_docs)] // generated

include!(concat!(env!("OUT_DIR"), "/onsale.cluster.v1.rs"));

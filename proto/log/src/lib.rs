//! The stored formats and the protocol between nodes: generated code only.
//!
//! [`v1`] stays readable indefinitely, and [`peer`] works between nodes one version apart.

// A link to the partner API's file, because this crate does not depend on that one.
mod codec;

/// Logs, snapshots and backups: the package `onsale.log.v1`.
pub mod v1 {
    #![allow(clippy::all, missing_docs)] // generated
    tonic::include_proto!("onsale.log.v1");
}

/// Calls between nodes: the package `onsale.cluster.v1`.
pub mod peer {
    pub mod v1 {
        #![allow(clippy::all, missing_docs)] // generated
        tonic::include_proto!("onsale.cluster.v1");
    }
}

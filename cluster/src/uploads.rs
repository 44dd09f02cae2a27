//! The files of uploaded pictures. Every node has each picture as a file, named after its ID.
//!
//! The map lists the uploads, `files` stores them on one node, and `node::uploads` copies them between nodes.

pub(crate) mod files;
pub(crate) mod metrics;

use crate::node::MapFailure;

/// The subdirectory of a node's data directory.
pub const DIRECTORY: &str = "uploads";
const SUFFIX: &str = ".upload";

#[derive(Debug, thiserror::Error)]
pub enum UploadFailure {
    #[error(
        "cannot store the picture on a majority of the nodes ({0}). Check the nodes and their disks, and try again"
    )]
    NoQuorum(String),
    #[error(transparent)]
    Map(#[from] MapFailure),
}

pub fn file_name(id: &str) -> String {
    format!("{id}{SUFFIX}")
}

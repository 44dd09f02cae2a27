//! The names and hashes of uploaded pictures. Every node has each picture as a file, named after its ID.
//!
//! The ID is a hash, so any copy can be verified and none ever changes. The map lists the uploads, `files` stores them
//! on one node, and `node::uploads` copies them between nodes.

pub(crate) mod files;
pub(crate) mod metrics;

use bytes::Bytes;
use onsale_proto::log::v1::PutUpload;
use sha2::{Digest as _, Sha256};

use crate::node::MapFailure;

/// The subdirectory of a node's data directory.
pub const DIRECTORY: &str = "uploads";
const SUFFIX: &str = ".upload";

/// The reason why an upload failed, or may have failed.
#[derive(Debug, thiserror::Error)]
pub enum UploadFailure {
    #[error(
        "cannot store the picture on a majority of the nodes ({0}). Check the nodes and their disks, and try again"
    )]
    NoQuorum(String),
    #[error(transparent)]
    Map(#[from] MapFailure),
}

/// Returns the ID of an organiser's picture.
pub fn id_of(organiser: &str, content: &[u8]) -> String {
    let hash = Sha256::new().chain_update(Sha256::digest(organiser)).chain_update(content).finalize();
    let id = hash[..16].iter().fold(0, |id: u128, byte| id << 8 | u128::from(*byte));
    format!("{id:032x}")
}

pub fn is_id(text: &str) -> bool {
    text.len() == 32 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// Returns whether `content` is the upload's picture.
pub fn is_intact(upload: &PutUpload, content: &[u8]) -> bool {
    id_of(&upload.organiser, content) == upload.id
}

/// Returns whether the picture is in a file instead of the entry.
pub fn is_file(upload: &PutUpload) -> bool {
    upload.file_bytes > 0
}

/// Returns the picture's size in bytes.
pub fn size(upload: &PutUpload) -> usize {
    upload.content.len().max(upload.file_bytes as usize)
}

pub fn file_name(id: &str) -> String {
    format!("{id}{SUFFIX}")
}

/// Returns the entry that describes an upload once its picture is in a file.
pub(crate) fn file_entry(upload: &PutUpload) -> PutUpload {
    PutUpload { file_bytes: size(upload) as u32, content: Bytes::new(), ..upload.clone() }
}

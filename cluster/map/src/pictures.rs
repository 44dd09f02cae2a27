//! The IDs and sizes of uploaded pictures. An ID is a hash, so any copy can be verified and none ever changes.

use bytes::Bytes;
use onsale_log::v1::PutUpload;
use sha2::{Digest as _, Sha256};

pub fn id_of(organiser: &str, content: &[u8]) -> String {
    let hash = Sha256::new().chain_update(Sha256::digest(organiser)).chain_update(content).finalize();
    // The ID is the first 128 bits of the hash.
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

pub fn size(upload: &PutUpload) -> usize {
    upload.content.len().max(upload.file_bytes as usize)
}

/// Returns the entry that describes an upload once its picture is in a file.
pub fn file_entry(upload: &PutUpload) -> PutUpload {
    PutUpload { file_bytes: size(upload) as u32, content: Bytes::new(), ..upload.clone() }
}

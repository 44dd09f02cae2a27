//! Uploaded logos and pictures as JSON.

use proto::log::v1::PutUpload;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UploadQuery {
    /// The owner. Defaults to the key's organiser. Empty stands for events without an organiser.
    pub organiser: Option<String>,
    /// A name for lists, such as poster.jpg.
    pub name: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct UploadedPicture {
    /// The same organiser and content always have the same ID.
    pub upload_id: String,
    pub organiser: String,
    pub name: String,
    /// `image/png`, `image/jpeg` or `image/webp`.
    pub media_type: String,
    /// In pixels.
    pub width: u32,
    /// In pixels.
    pub height: u32,
    pub bytes: usize,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct UploadList {
    /// Sorted by organiser and name.
    pub uploads: Vec<UploadedPicture>,
    /// How much of the quota is used. A file counts as at least 32 KiB.
    pub used_bytes: usize,
    /// The organiser's quota, or the cluster's if the list covers all organisers.
    pub quota_bytes: usize,
}

impl From<&PutUpload> for UploadedPicture {
    fn from(stored: &PutUpload) -> UploadedPicture {
        UploadedPicture {
            upload_id: stored.id.clone(),
            organiser: stored.organiser.clone(),
            name: stored.name.clone(),
            media_type: stored.media_type.clone(),
            width: stored.width,
            height: stored.height,
            bytes: stored.content.len(),
        }
    }
}

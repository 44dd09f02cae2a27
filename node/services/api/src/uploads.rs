//! Uploaded logos and pictures as JSON.

use onsale_log::v1::PutUpload;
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

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct UnusedUploads {
    pub uploads: Vec<UnusedUpload>,
}

/// An upload that no listing, series or profile refers to.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct UnusedUpload {
    pub upload_id: String,
    /// When it will be deleted automatically, if at all.
    pub freed_at: Option<String>,
}

/// A response has all fields. A request changes only those that it has.
#[derive(Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UploadSettings {
    /// The quota of each organiser.
    pub organiser_mib: Option<u32>,
    /// The quota of all organisers together. Every node needs this much disk space.
    pub cluster_mib: Option<u32>,
    /// How long a picture is kept once nothing shows it. At least 1.
    #[schemars(range(min = 1))]
    pub keep_unused_hours: Option<u32>,
    /// Whether pictures that no listing or profile has ever shown are freed too.
    pub free_never_shown: Option<bool>,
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
            bytes: stored.content.len().max(stored.file_bytes as usize),
        }
    }
}

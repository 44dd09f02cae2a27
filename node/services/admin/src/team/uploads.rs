//! Uploads: logos and pictures, which belong to an organiser and are stored in the cluster map.

use bytes::Bytes;
use cluster::author;
use cluster::map::{MapRejection, Uploads};
use domain::Feature;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::uploads::{UploadList, UploadQuery, UploadedPicture};
use proto::log::v1::map_change::Change;
use proto::log::v1::{PutUpload, RemoveUpload};
use sha2::{Digest as _, Sha256};
use tickets::picture::Picture;

use crate::refusals::{map_change_failed, rejected};
use crate::{Admin, organiser};

impl Admin {
    pub async fn add_upload(
        &self,
        query: UploadQuery,
        content: Bytes,
        caller: &Operator,
    ) -> Answer<UploadedPicture> {
        let owner = organiser(query.organiser, caller)?.unwrap_or_default();
        requests::validate_text("name", &query.name, false)?;
        let (organiser, name) = (owner.clone(), query.name);
        let put = self
            .parse_for(&owner, move || upload_record(organiser, name, content))
            .await??;
        let map = self.map();
        let uploaded = match map.upload(&put.id) {
            Some(existing) => UploadedPicture::from(existing),
            None => {
                // The map enforces the quota, but checking it here keeps an oversized file out of every node's log.
                map.uploads.check(&put).map_err(rejected)?;
                UploadedPicture::from(&put)
            }
        };
        self.change_for_organiser(&owner, Change::PutUpload(put))
            .await?;
        Ok(uploaded)
    }

    pub fn list_uploads(&self, filter: Option<String>, caller: &Operator) -> Answer<UploadList> {
        let (owner, map) = (organiser(filter, caller)?, self.map());
        let owner = owner.as_deref();
        let all = map.uploads.iter();
        let listed = all.filter(|upload| owner.is_none_or(|own| own == upload.organiser));
        let mut uploads: Vec<_> = listed.map(UploadedPicture::from).collect();
        uploads.sort_by(|a, b| (&a.organiser, &a.name).cmp(&(&b.organiser, &b.name)));
        Ok(UploadList {
            uploads,
            used_bytes: map.uploads.used_bytes(owner),
            quota_bytes: owner.map_or(Uploads::CLUSTER_BYTES_MAX, |_| Uploads::ORGANISER_BYTES_MAX),
        })
    }

    /// Returns an upload. Another organiser's upload is reported as not found.
    pub fn read_upload(&self, id: &str, caller: &Operator) -> Result<PutUpload, Problem> {
        let map = self.map();
        let upload = map
            .upload(&id.to_ascii_lowercase())
            .filter(|upload| caller.can_access(&upload.organiser));
        upload
            .cloned()
            .ok_or_else(|| rejected(MapRejection::UnknownUpload))
    }

    pub async fn remove_upload(&self, id: &str, caller: &Operator) -> Answer<()> {
        let PutUpload { id, organiser, .. } = self.read_upload(id, caller)?;
        self.change_for_organiser(&organiser, Change::RemoveUpload(RemoveUpload { id }))
            .await
    }

    /// Changes the cluster map, with an audit record that the organiser can read.
    pub async fn change_for_organiser(&self, organiser: &str, change: Change) -> Answer<()> {
        self.require_feature(Feature::Branding)?;
        let result = author::with_organiser(organiser, self.parts.cluster.change_map(change)).await;
        result.map(drop).map_err(map_change_failed)
    }
}

/// Validates a picture and builds its record. The ID is a hash, so uploading the same picture again stores no second
/// copy.
fn upload_record(organiser: String, name: String, content: Bytes) -> Result<PutUpload, Problem> {
    if content.is_empty() || content.starts_with(b"--") {
        let reason = "the request body must be the picture itself, not empty or a multipart form";
        return Err(Problem::bad_request(reason));
    }
    let picture =
        Picture::identify(&content).map_err(|error| Problem::bad_request(error.to_string()))?;
    let hash = Sha256::new()
        .chain_update(Sha256::digest(&organiser))
        .chain_update(&content)
        .finalize();
    Ok(PutUpload {
        id: hex::encode(&hash[..16]),
        organiser,
        name,
        media_type: picture.media_type.to_owned(),
        width: picture.width,
        height: picture.height,
        content,
    })
}

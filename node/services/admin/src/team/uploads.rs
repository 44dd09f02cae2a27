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

use crate::refusals::{map_failed, rejected};
use crate::{Admin, organiser};

impl Admin {
    pub async fn add_upload(
        &self,
        query: UploadQuery,
        content: Bytes,
        by: &Operator,
    ) -> Answer<UploadedPicture> {
        let owner = organiser(query.organiser, by)?.unwrap_or_default();
        requests::text("name", &query.name, false)?;
        let (organiser, name) = (owner.clone(), query.name);
        let put = self
            .parse_for(&owner, move || describe(organiser, name, content))
            .await??;
        let map = self.parts.cluster.map();
        let uploaded = match map.upload(&put.id) {
            Some(known) => UploadedPicture::from(known),
            None => {
                // Apply decides, but a hopeless file should not be written to every node's log.
                map.uploads.check(&put).map_err(rejected)?;
                UploadedPicture::from(&put)
            }
        };
        self.change_for_organiser(&owner, Change::PutUpload(put))
            .await?;
        Ok(uploaded)
    }

    pub fn list_uploads(&self, named: Option<String>, by: &Operator) -> Answer<UploadList> {
        let (owner, map) = (organiser(named, by)?, self.parts.cluster.map());
        let owner = owner.as_deref();
        let listed = map
            .uploads
            .iter()
            .filter(|upload| owner.is_none_or(|own| own == upload.organiser));
        let mut uploads: Vec<_> = listed.map(UploadedPicture::from).collect();
        uploads.sort_by(|a, b| (&a.organiser, &a.name).cmp(&(&b.organiser, &b.name)));
        Ok(UploadList {
            uploads,
            used_bytes: map.uploads.used_bytes(owner),
            quota_bytes: owner.map_or(Uploads::CLUSTER_BYTES_MAX, |_| Uploads::ORGANISER_BYTES_MAX),
        })
    }

    /// Returns an upload. Another organiser's is not found.
    pub fn read_upload(&self, id: &str, by: &Operator) -> Result<PutUpload, Problem> {
        let map = self.parts.cluster.map();
        let upload = map
            .upload(&id.to_ascii_lowercase())
            .filter(|upload| by.knows(&upload.organiser));
        upload
            .cloned()
            .ok_or_else(|| rejected(MapRejection::UnknownUpload))
    }

    pub async fn remove_upload(&self, id: &str, by: &Operator) -> Answer<()> {
        let PutUpload { id, organiser, .. } = self.read_upload(id, by)?;
        self.change_for_organiser(&organiser, Change::RemoveUpload(RemoveUpload { id }))
            .await
    }

    /// Changes an upload or a profile, with an audit record that the organiser can read.
    pub async fn change_for_organiser(&self, organiser: &str, change: Change) -> Answer<()> {
        self.require_feature(Feature::Branding)?;
        let changed = author::concerning(organiser, self.parts.cluster.change_map(change)).await;
        changed.map(drop).map_err(map_failed)
    }
}

fn describe(organiser: String, name: String, content: Bytes) -> Result<PutUpload, Problem> {
    if content.is_empty() || content.starts_with(b"--") {
        return Err(Problem::bad_request(
            "the request body must be the picture itself, not empty or a multipart form",
        ));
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

//! Uploads: logos and pictures, which belong to an organiser, and the settings that limit them.

use bytes::Bytes;
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::uploads::{UnusedUpload, UnusedUploads, UploadList, UploadQuery, UploadSettings, UploadedPicture};
use onsale_api::{requests, timestamp};
use onsale_cluster::author;
use onsale_cluster::map::{Map, MapRejection, SaleEntry};
use onsale_cluster::uploads::UploadFailure;
use onsale_proto::log::v1::map_change::Change;
use onsale_proto::log::v1::{self as log, PutUpload, RemoveUpload};
use onsale_tickets::picture::Picture;
use onsale_tickets::picture_metadata::without_metadata;

use crate::refusals::{map_change_failed, rejected};
use crate::{Admin, organiser};

impl Admin {
    pub async fn add_upload(&self, query: UploadQuery, content: Bytes, caller: &Operator) -> Answer<UploadedPicture> {
        let owner = organiser(query.organiser, caller)?.unwrap_or_default();
        requests::validate_text("name", &query.name, false)?;
        let (organiser, name) = (owner.clone(), query.name);
        let put = self.parse_for(&owner, move || upload_record(organiser, name, content)).await??;
        let uploaded = UploadedPicture::from(self.map().upload_entry(&put.id).unwrap_or(&put));
        match author::with_organiser(&owner, self.parts.cluster.put_upload(put)).await {
            Ok(()) => Ok(uploaded),
            Err(UploadFailure::Map(failure)) => Err(map_change_failed(failure)),
            Err(UploadFailure::NoQuorum(reason)) => {
                let detail = onsale_units::message!("upload.quorum", reason);
                Err(Problem::new(Reason::NotReady, detail).into())
            }
        }
    }

    pub fn list_uploads(&self, filter: Option<String>, caller: &Operator) -> Answer<UploadList> {
        let (owner, map) = (organiser(filter, caller)?, self.map());
        let owner = owner.as_deref();
        let all = map.uploads.entries();
        let listed = all.filter(|upload| owner.is_none_or(|own| own == upload.organiser));
        let mut uploads: Vec<_> = listed.map(UploadedPicture::from).collect();
        uploads.sort_by(|a, b| (&a.organiser, &a.name).cmp(&(&b.organiser, &b.name)));
        Ok(UploadList {
            uploads,
            used_bytes: map.uploads.used_bytes(owner),
            quota_bytes: map.upload_quota_bytes(owner),
        })
    }

    pub fn list_unused_uploads(&self, filter: Option<String>, caller: &Operator) -> Answer<UnusedUploads> {
        let (owner, map) = (organiser(filter, caller)?, self.map());
        let used = map.uploads_in_use();
        let unused = map.uploads.entries().filter(|upload| {
            owner.as_ref().is_none_or(|own| *own == upload.organiser) && !used.contains(upload.id.as_str())
        });
        let format = |ms: u64| timestamp::format(ms.min(onsale_domain::sale::TIME_MAX_MS) as i64);
        let uploads = unused.map(|upload| UnusedUpload {
            upload_id: upload.id.clone(),
            freed_at: map.upload_freed_at_ms(upload).map(format),
        });
        Ok(UnusedUploads { uploads: uploads.collect() })
    }

    pub fn upload_settings(&self) -> UploadSettings {
        let stored = self.map().upload_settings();
        UploadSettings {
            organiser_mib: Some(stored.organiser_mib),
            cluster_mib: Some(stored.cluster_mib),
            keep_unused_hours: Some(stored.keep_unused_hours),
            free_never_shown: Some(stored.free_never_shown),
        }
    }

    pub async fn change_upload_settings(&self, change: UploadSettings) -> Answer<UploadSettings> {
        if change.keep_unused_hours == Some(0) {
            return Err(Problem::bad_request("keep_unused_hours: must be at least 1").into());
        }
        let old = self.map().upload_settings();
        let put = log::UploadSettings {
            organiser_mib: change.organiser_mib.unwrap_or(old.organiser_mib),
            cluster_mib: change.cluster_mib.unwrap_or(old.cluster_mib),
            keep_unused_hours: change.keep_unused_hours.unwrap_or(old.keep_unused_hours),
            free_never_shown: change.free_never_shown.unwrap_or(old.free_never_shown),
        };
        self.change_map(Change::PutUploadSettings(put)).await?;
        Ok(self.upload_settings())
    }

    /// Adds the content to an upload's entry, from another node if necessary.
    pub async fn load_upload(&self, upload: PutUpload) -> Answer<PutUpload> {
        let content = self.parts.cluster.read_upload(&upload).await;
        Ok(with_content(upload, content)?)
    }

    /// Returns an upload's entry. Another organiser's upload is reported as not found.
    pub fn find_upload(&self, id: &str, caller: &Operator) -> Result<PutUpload, Problem> {
        let map = self.map();
        let upload = map.upload_entry(&id.to_ascii_lowercase()).filter(|upload| caller.can_access(&upload.organiser));
        upload.cloned().ok_or_else(|| rejected(MapRejection::UnknownUpload))
    }

    pub async fn remove_upload(&self, id: &str, caller: &Operator) -> Answer<()> {
        let PutUpload { id, organiser, .. } = self.find_upload(id, caller)?;
        let shown_by =
            events_showing(&self.map(), &id).find(|it| caller.can_access(&it.organiser)).map(|it| it.sale_id);
        let result = self.change_for_organiser(&organiser, Change::RemoveUpload(RemoveUpload { id })).await;
        match (result, shown_by) {
            (Err(Refusal::Problem(problem)), Some(event_id)) if problem.is(Reason::Conflict) => {
                Err(problem.with("event_id", event_id).into())
            }
            (result, _) => result,
        }
    }

    /// Changes the cluster map, with an audit record that the organiser can read.
    pub(crate) async fn change_for_organiser(&self, organiser: &str, change: Change) -> Answer<()> {
        author::with_organiser(organiser, self.change_map(change)).await
    }
}

/// Returns the events whose listings have an upload.
pub(crate) fn events_showing<'a>(map: &'a Map, id: &'a str) -> impl Iterator<Item = &'a SaleEntry> {
    map.sales.values().filter(move |event| {
        let listing = map.listings.get(&event.sale_id);
        listing.is_some_and(|it| it.0.media.iter().any(|medium| medium.upload_id == id))
    })
}

fn with_content(upload: PutUpload, content: Option<Bytes>) -> Result<PutUpload, Problem> {
    let missing = || Problem::new(Reason::NotReady, onsale_units::message!("upload.missing"));
    let content = content.ok_or_else(missing)?;
    Ok(PutUpload { content, file_bytes: 0, ..upload })
}

/// Validates a picture and builds its record. The ID is a hash, so uploading the same picture again stores no second
/// copy.
fn upload_record(organiser: String, name: String, content: Bytes) -> Result<PutUpload, Problem> {
    if content.is_empty() || content.starts_with(b"--") {
        let reason = "the request body must be the picture itself, not empty or a multipart form";
        return Err(Problem::bad_request(reason));
    }
    let picture = Picture::identify(&content).map_err(Problem::bad_request)?;
    let content = Bytes::from(without_metadata(&content).map_err(Problem::bad_request)?);
    Ok(PutUpload {
        id: onsale_cluster::uploads::id_of(&organiser, &content),
        organiser,
        name,
        media_type: picture.media_type.to_owned(),
        width: picture.width,
        height: picture.height,
        content,
        ..PutUpload::default()
    })
}

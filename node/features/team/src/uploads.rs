//! Uploads: logos and pictures, which belong to an organiser, and the settings that limit them.

use bytes::Bytes;
use onsale_admin::caller::organiser;
use onsale_admin::refusals::{map_change_failed, rejected};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operation::Reply;
use onsale_api::operations::team::uploads::{
    AddUpload, ChangeUploadSettings, DeleteUpload, DownloadUpload, GetUploadSettings, ListUnusedUploads, ListUploads,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::uploads::{UnusedUpload, UnusedUploads, UploadList, UploadSettings, UploadedPicture};
use onsale_api::{requests, timestamp};
use onsale_cluster::author;
use onsale_cluster::uploads::UploadFailure;
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutUpload, RemoveUpload};
use onsale_map::{Map, MapRejection, SaleEntry};
use onsale_tickets::picture::Picture;
use onsale_tickets::picture_metadata::without_metadata;
use onsale_units::message;

use crate::TeamAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, TeamAdmin>) {
    routes.add(TeamAdmin::add_upload);
    routes.add(TeamAdmin::list_uploads);
    routes.add(TeamAdmin::list_unused_uploads);
    routes.add(TeamAdmin::get_upload_settings);
    routes.add(TeamAdmin::change_upload_settings);
    routes.add(TeamAdmin::download_upload);
    routes.add(TeamAdmin::remove_upload);
}

impl TeamAdmin {
    async fn add_upload(&self, call: &Call, AddUpload { query, file }: AddUpload) -> Answer<UploadedPicture> {
        let owner = organiser(query.organiser, &call.caller)?.unwrap_or_default();
        requests::validate_text("name", &query.name)?;
        let (organiser, name) = (owner.clone(), query.name);
        let put = self.node.parse_for(&owner, move || upload_record(organiser, name, file)).await??;
        let uploaded = UploadedPicture::from(self.node.map().upload_entry(&put.id).unwrap_or(&put));
        match author::with_organiser(&owner, self.node.parts.cluster.put_upload(put)).await {
            Ok(()) => Ok(uploaded),
            Err(UploadFailure::Map(failure)) => Err(map_change_failed(failure)),
            Err(UploadFailure::NoQuorum(reason)) => {
                Err(Problem::new(Reason::NotReady, message!("upload.quorum", reason)).into())
            }
        }
    }

    async fn list_uploads(&self, call: &Call, ListUploads { query }: ListUploads) -> Answer<UploadList> {
        let (owner, map) = (organiser(query.organiser, &call.caller)?, self.node.map());
        let owner = owner.as_deref();
        let listed = map.uploads.entries().filter(|upload| owner.is_none_or(|own| own == upload.organiser));
        let mut uploads: Vec<_> = listed.map(UploadedPicture::from).collect();
        uploads.sort_by(|a, b| (&a.organiser, &a.name).cmp(&(&b.organiser, &b.name)));
        Ok(UploadList {
            uploads,
            used_bytes: map.uploads.used_bytes(owner),
            quota_bytes: map.upload_quota_bytes(owner),
        })
    }

    async fn list_unused_uploads(
        &self,
        call: &Call,
        ListUnusedUploads { query }: ListUnusedUploads,
    ) -> Answer<UnusedUploads> {
        let (owner, map) = (organiser(query.organiser, &call.caller)?, self.node.map());
        let used = map.uploads_in_use();
        let unused = map.uploads.entries().filter(|upload| {
            owner.as_ref().is_none_or(|own| *own == upload.organiser) && !used.contains(upload.id.as_str())
        });
        let format = |ms: u64| timestamp::format(ms.min(onsale_core::bounds::TIME_MAX_MS) as i64);
        let uploads = unused.map(|upload| UnusedUpload {
            upload_id: upload.id.clone(),
            freed_at: map.upload_freed_at_ms(upload).map(format),
        });
        Ok(UnusedUploads { uploads: uploads.collect() })
    }

    async fn get_upload_settings(&self, _: &Call, _: GetUploadSettings) -> Answer<UploadSettings> {
        Ok(self.upload_settings())
    }

    fn upload_settings(&self) -> UploadSettings {
        let stored = self.node.map().upload_settings();
        UploadSettings {
            organiser_mib: Some(stored.organiser_mib),
            cluster_mib: Some(stored.cluster_mib),
            keep_unused_hours: Some(stored.keep_unused_hours),
            free_never_shown: Some(stored.free_never_shown),
        }
    }

    async fn change_upload_settings(
        &self,
        _: &Call,
        ChangeUploadSettings { body: change }: ChangeUploadSettings,
    ) -> Answer<UploadSettings> {
        if change.keep_unused_hours == Some(0) {
            return Err(Problem::bad_request("keep_unused_hours: must be at least 1").into());
        }
        let old = self.node.map().upload_settings();
        let put = log::UploadSettings {
            organiser_mib: change.organiser_mib.unwrap_or(old.organiser_mib),
            cluster_mib: change.cluster_mib.unwrap_or(old.cluster_mib),
            keep_unused_hours: change.keep_unused_hours.unwrap_or(old.keep_unused_hours),
            free_never_shown: change.free_never_shown.unwrap_or(old.free_never_shown),
        };
        self.node.change_map(Change::PutUploadSettings(put)).await?;
        Ok(self.upload_settings())
    }

    async fn download_upload(&self, call: &Call, DownloadUpload { upload_id }: DownloadUpload) -> Answer<Reply> {
        let upload = self.load_upload(self.find_upload(&upload_id, &call.caller)?).await?;
        Ok(Reply::file(&upload.media_type, upload.content)
            .with_header("cache-control", "private, max-age=86400, immutable")
            // A browser must treat it as a picture, whatever else the file contains.
            .with_header("x-content-type-options", "nosniff")
            .with_header("content-security-policy", "default-src 'none'; sandbox"))
    }

    /// Adds the content to an upload's entry, from another node if necessary.
    pub async fn load_upload(&self, upload: PutUpload) -> Answer<PutUpload> {
        let content = self.node.parts.cluster.read_upload(&upload).await;
        let content = content.ok_or_else(|| Problem::new(Reason::NotReady, message!("upload.missing")))?;
        Ok(PutUpload { content, file_bytes: 0, ..upload })
    }

    /// Returns an upload's entry. Another organiser's upload is reported as not found.
    pub fn find_upload(&self, id: &str, caller: &Caller) -> Result<PutUpload, Problem> {
        let map = self.node.map();
        let upload = map.upload_entry(&id.to_ascii_lowercase()).filter(|upload| caller.can_access(&upload.organiser));
        upload.cloned().ok_or_else(|| rejected(MapRejection::UnknownUpload))
    }

    async fn remove_upload(&self, call: &Call, DeleteUpload { upload_id }: DeleteUpload) -> Answer<()> {
        let PutUpload { id, organiser, .. } = self.find_upload(&upload_id, &call.caller)?;
        let shown_by =
            events_showing(&self.node.map(), &id).find(|it| call.caller.can_access(&it.organiser)).map(|it| it.sale_id);
        let result = self.node.change_for_organiser(&organiser, Change::RemoveUpload(RemoveUpload { id })).await;
        match (result, shown_by) {
            (Err(Refusal::Problem(problem)), Some(event_id)) if problem.is(Reason::Conflict) => {
                Err(problem.with("event_id", event_id).into())
            }
            (result, _) => result,
        }
    }
}

pub fn events_showing<'a>(map: &'a Map, id: &'a str) -> impl Iterator<Item = &'a SaleEntry> {
    map.sales.values().filter(move |event| {
        let listing = map.listings.get(&event.sale_id);
        listing.is_some_and(|it| it.0.media.iter().any(|medium| medium.upload_id == id))
    })
}

/// Validates a picture and builds its record. The ID is a hash, so uploading the same picture again stores no second
/// copy.
fn upload_record(organiser: String, name: String, content: Bytes) -> Result<PutUpload, Problem> {
    if content.is_empty() || content.starts_with(b"--") {
        return Err(Problem::bad_request("the request body must be the picture itself, not empty or a multipart form"));
    }
    let picture = Picture::identify(&content).map_err(Problem::bad_request)?;
    let content = Bytes::from(without_metadata(&content).map_err(Problem::bad_request)?);
    Ok(PutUpload {
        id: onsale_map::pictures::id_of(&organiser, &content),
        organiser,
        name,
        media_type: picture.media_type.to_owned(),
        width: picture.width,
        height: picture.height,
        content,
        ..PutUpload::default()
    })
}

//! Uploaded logos and pictures, and their quotas.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::profile::OrganiserQuery;
use crate::uploads::{UnusedUploads, UploadList, UploadQuery, UploadSettings, UploadedPicture};

operations! {
    /// Lists the uploaded pictures of one organiser, or all that the key may see.
    ListUploads: GET "/v1/uploads" {
        policy: needs(ReadEvents).organiser_scoped(),
        query: OrganiserQuery,
        response: UploadList,
    }

    /// Stores a PNG, JPEG or WebP picture of at most 1 MiB.
    AddUpload: POST "/v1/uploads" {
        policy: needs(ManageEvents).organiser_scoped(),
        query: UploadQuery,
        file: ["application/octet-stream"],
        response: UploadedPicture,
    }

    /// Returns an uploaded picture.
    DownloadUpload: GET "/v1/uploads/{upload_id}" {
        policy: needs(ReadEvents).organiser_scoped().or_agent(),
        path: { upload_id: String },
        output: Reply,
        docs: |docs| docs.file_response("image/png").file_response("image/jpeg").file_response("image/webp"),
    }

    /// Deletes an uploaded picture, unless it is in use.
    DeleteUpload: DELETE "/v1/uploads/{upload_id}" {
        policy: needs(ManageEvents).organiser_scoped(),
        path: { upload_id: String },
    }

    /// Lists the uploads that nothing shows, and when they will be freed.
    ListUnusedUploads: GET "/v1/unused-uploads" {
        policy: needs(ReadEvents).organiser_scoped(),
        query: OrganiserQuery,
        response: UnusedUploads,
    }

    /// Returns the quotas for uploads, and how long unused ones are kept.
    GetUploadSettings: GET "/v1/upload-settings" {
        policy: needs(ReadNodes),
        response: UploadSettings,
    }

    /// Changes the quotas for uploads, or how long unused ones are kept.
    ChangeUploadSettings: PATCH "/v1/upload-settings" {
        policy: needs(ManageNodes),
        body: UploadSettings,
        response: UploadSettings,
    }
}

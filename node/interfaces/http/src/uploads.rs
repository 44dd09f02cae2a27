//! Handlers for uploaded logos and pictures.

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, X_CONTENT_TYPE_OPTIONS};
use onsale_api::profile::OrganiserQuery;
use onsale_api::uploads::{UnusedUploads, UploadList, UploadQuery, UploadSettings, UploadedPicture};
use onsale_auth::role::Right::*;

use crate::call::{Call, Handled, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/uploads", needs(ReadEvents).organiser_scoped(), list)
        .query::<OrganiserQuery>().response::<UploadList>()
        .summary("Lists the uploaded pictures of one organiser, or all that the key may see.");
    routes.post("/v1/uploads", needs(ManageEvents).organiser_scoped(), add)
        .query::<UploadQuery>().file_body("application/octet-stream").response::<UploadedPicture>()
        .summary("Stores a PNG, JPEG or WebP picture of at most 1 MiB.");
    routes.get("/v1/uploads/{upload_id}", needs(ReadEvents).organiser_scoped(), download)
        .file_response("image/png").file_response("image/jpeg").file_response("image/webp")
        .summary("Returns an uploaded picture.");
    routes.delete("/v1/uploads/{upload_id}", needs(ManageEvents).organiser_scoped(), remove)
        .summary("Deletes an uploaded picture, unless it is in use.");
    routes.get("/v1/unused-uploads", needs(ReadEvents).organiser_scoped(), list_unused)
        .query::<OrganiserQuery>().response::<UnusedUploads>()
        .summary("Lists the uploads that nothing shows, and when they will be freed.");
    routes.get("/v1/upload-settings", needs(ReadNodes), settings)
        .response::<UploadSettings>()
        .summary("Returns the quotas for uploads, and how long unused ones are kept.");
    routes.patch("/v1/upload-settings", needs(ManageNodes), change_settings)
        .body::<UploadSettings>().response::<UploadSettings>()
        .summary("Changes the quotas for uploads, or how long unused ones are kept.");
}

async fn list(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { admin.list_uploads(query.organiser, &caller) }).await
}

async fn list_unused(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { admin.list_unused_uploads(query.organiser, &caller) }).await
}

async fn settings(call: Call) -> Response {
    call.reply(move |admin| async move { Ok(admin.upload_settings()) }).await
}

async fn change_settings(call: Call) -> Response {
    let change = call.json::<UploadSettings>()?;
    call.reply(move |admin| async move { admin.change_upload_settings(change).await }).await
}

async fn add(call: Call) -> Response {
    let (query, caller) = (call.query::<UploadQuery>()?, call.caller()?);
    let content = call.body.clone();
    call.reply(move |admin| async move { admin.add_upload(query, content, &caller).await }).await
}

async fn download(call: Call) -> Response {
    let admin = &call.app.admin;
    let entry = admin.find_upload(call.param("upload_id"), &call.caller()?)?;
    let load = call.run(move |admin| async move { admin.load_upload(entry).await });
    let upload = match load.await? {
        Handled::Local(upload) => upload,
        Handled::Remote(response) => return Ok(response),
    };
    Ok(HttpResponse::Ok()
        .content_type(upload.media_type)
        .insert_header((CACHE_CONTROL, "private, max-age=86400, immutable"))
        // A browser must treat it as a picture, whatever else the file contains.
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .insert_header((CONTENT_SECURITY_POLICY, "default-src 'none'; sandbox"))
        .body(upload.content))
}

async fn remove(call: Call) -> Response {
    let (id, caller) = (call.param("upload_id").to_owned(), call.caller()?);
    call.reply_empty(move |admin| async move { admin.remove_upload(&id, &caller).await }).await
}

//! Handlers for uploaded logos and pictures.

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, X_CONTENT_TYPE_OPTIONS};
use onsale_api::profile::OrganiserQuery;
use onsale_api::uploads::{UploadList, UploadQuery, UploadedPicture};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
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
        .summary("Deletes an uploaded picture, unless it is a profile's logo.");
}

async fn list(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { admin.list_uploads(query.organiser, &caller) })
        .await
}

async fn add(call: Call) -> Response {
    let (query, caller) = (call.query::<UploadQuery>()?, call.caller()?);
    let content = call.body.clone();
    call.reply(move |admin| async move { admin.add_upload(query, content, &caller).await })
        .await
}

async fn download(call: Call) -> Response {
    let admin = &call.app.admin;
    let upload = admin.read_upload(call.param("upload_id"), &call.caller()?)?;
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
    call.reply_empty(move |admin| async move { admin.remove_upload(&id, &caller).await })
        .await
}

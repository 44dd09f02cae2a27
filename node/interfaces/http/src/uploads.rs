//! Handlers of uploaded logos and pictures.

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, X_CONTENT_TYPE_OPTIONS};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;
use onsale_api::uploads::{UploadList, UploadQuery, UploadedPicture};
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/uploads", needs(ReadEvents).by_organiser(), list)
        .asks::<OrganiserQuery>().answers::<UploadList>()
        .says("Lists the uploaded pictures of one organiser, or all that the key may see.");
    rows.post("/v1/uploads", needs(ManageEvents).by_organiser(), add)
        .asks::<UploadQuery>().takes_file("application/octet-stream").answers::<UploadedPicture>()
        .says("Stores a PNG, JPEG or WebP picture of at most 1 MiB.");
    rows.get("/v1/uploads/{upload_id}", needs(ReadEvents).by_organiser(), download)
        .answers_file("image/png").answers_file("image/jpeg").answers_file("image/webp")
        .says("Returns an uploaded picture.");
    rows.delete("/v1/uploads/{upload_id}", needs(ManageEvents).by_organiser(), remove)
        .says("Deletes an uploaded picture, unless it is a profile's logo.");
}

async fn list(call: Call) -> Response {
    let (query, by) = (call.query::<OrganiserQuery>()?, call.operator()?);
    call.answer(move |admin| async move { admin.list_uploads(query.organiser, &by) })
        .await
}

async fn add(call: Call) -> Response {
    let (query, by) = (call.query::<UploadQuery>()?, call.operator()?);
    let content = call.body.clone();
    call.answer(move |admin| async move { admin.add_upload(query, content, &by).await })
        .await
}

async fn download(call: Call) -> Response {
    let upload = call
        .app
        .admin
        .read_upload(call.text("upload_id"), &call.operator()?)?;
    Ok(HttpResponse::Ok()
        .content_type(upload.media_type)
        .insert_header((CACHE_CONTROL, "private, max-age=86400, immutable"))
        // A browser must treat it as a picture, whatever else the file contains.
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .insert_header((CONTENT_SECURITY_POLICY, "default-src 'none'; sandbox"))
        .body(upload.content))
}

async fn remove(call: Call) -> Response {
    let (id, by) = (call.text("upload_id").to_owned(), call.operator()?);
    call.done(move |admin| async move { admin.remove_upload(&id, &by).await })
        .await
}

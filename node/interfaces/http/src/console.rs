//! Serves the console's static files, embedded from `console/`. They need no key, because all data comes through `/v1`.

use actix_web::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, ETag, EntityTag, IfNoneMatch, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
};
use actix_web::web::Data;
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse};
use bytes::Bytes;
use onsale_api::problem::{Problem, Reason};
use xxhash_rust::xxh3::xxh3_64;

use crate::state::AppState;

/// The content security policy forbids inline code, other hosts and the conversion of strings to markup.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data: blob:; \
     base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

const COPY_NOTICE: &str = "Test copy: no money or messages leave it. 测试副本：不会发出任何款项或消息。";

/// Each file's path below `console/`, and its content.
pub(crate) const FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/console.rs"));

pub async fn page(request: HttpRequest) -> Result<HttpResponse, Problem> {
    serve(&request, "index.html")
}

pub async fn file(request: HttpRequest, app: Data<AppState>) -> Result<HttpResponse, Problem> {
    let name = request.match_info().query("file");
    respond(&request, name, content(name).or_else(|| app.texts().content(name)))
}

/// Returns the content of the files whose paths match, ordered by path.
fn read(matches: impl Fn(&str) -> bool) -> impl Iterator<Item = Bytes> {
    let files = FILES.iter().chain(onsale_assets::FILES);
    files.filter(move |(name, _)| matches(name)).map(|&(name, embedded)| {
        // A debug build prefers the file on disk, so that edits show without rebuilding.
        let edited = cfg!(debug_assertions)
            .then(|| std::fs::read(format!("{}/console/{name}", env!("CARGO_MANIFEST_DIR"))).ok());
        edited.flatten().map_or(Bytes::from_static(embedded), Into::into)
    })
}

/// Returns a file. The style sheets are served as one.
pub fn content(name: &str) -> Option<Bytes> {
    match name {
        "console.css" => {
            let sheets: Vec<Bytes> = read(|path| path == name || path.starts_with("styles/")).collect();
            Some(sheets.concat().into())
        }
        "sample/plan.json" => Some(Bytes::from_static(onsale_plan::THEATRE)),
        _ => read(|path| path == name).next(),
    }
}

pub fn serve(request: &HttpRequest, name: &str) -> Result<HttpResponse, Problem> {
    respond(request, name, content(name))
}

fn respond(request: &HttpRequest, name: &str, bytes: Option<Bytes>) -> Result<HttpResponse, Problem> {
    let bytes = bytes.ok_or_else(|| Problem::new(Reason::UnknownPath, format!("{} was not found", request.path())))?;
    let bytes = if name.ends_with(".html") && is_copy(request) { marked_as_copy(&bytes) } else { bytes };
    let tag = EntityTag::new_strong(format!("{:016x}", xxh3_64(&bytes)));
    let is_cached = matches!(request.get_header(), Some(IfNoneMatch::Items(tags)) if tags.iter().any(|cached| cached.weak_eq(&tag)));
    let mut response = if is_cached { HttpResponse::NotModified() } else { HttpResponse::Ok() };
    response
        .insert_header(ETag(tag))
        // A CDN that may store a script also gives it a lifetime, which would outlast an upgrade.
        .insert_header((CACHE_CONTROL, "private, no-cache"))
        .insert_header((CONTENT_SECURITY_POLICY, POLICY))
        .insert_header((REFERRER_POLICY, "no-referrer"))
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"));
    if is_cached {
        return Ok(response.finish());
    }
    let content_type = match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("png") => "image/png",
        Some("json") => "application/json",
        _ => "text/plain; charset=utf-8",
    };
    Ok(response.content_type(content_type).body(bytes))
}

fn is_copy(request: &HttpRequest) -> bool {
    request.app_data::<Data<AppState>>().is_some_and(|app| app.admin.node.map().is_copy())
}

/// Marks a page of a test copy with an attribute that the style sheets display, so it needs no script.
fn marked_as_copy(page: &[u8]) -> Bytes {
    String::from_utf8_lossy(page).replacen("<html", &format!("<html data-copy=\"{COPY_NOTICE}\""), 1).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn style_sheets_follow_the_theme() {
        let served = content("console.css").unwrap();
        assert!(served.starts_with(&read(|name| name == "console.css").next().unwrap()));
        assert!(served.ends_with(&read(|name| name.starts_with("styles/")).last().unwrap()));
    }

    #[test]
    fn only_embedded_files_are_served() {
        assert!(content("pages/home.js").is_some());
        for name in ["../Cargo.toml", "pages", "text/en/console.ftl"] {
            assert_eq!(content(name), None, "{name}");
        }
    }
}

//! Serves the console's files. They are the program's own, from `console/`, and need no key: all data comes through `/v1`.

use actix_web::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, ETag, EntityTag, IfNoneMatch, REFERRER_POLICY,
    X_CONTENT_TYPE_OPTIONS,
};
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse};
use onsale_api::problem::{Problem, Reason};
use xxhash_rust::xxh3::xxh3_64;

/// Nothing inline, no other host, and no text that becomes markup. Pictures in `data:` are the tickets' QR codes.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; \
     base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

macro_rules! files {
    ($($name:literal)+) => { &[$(($name, include_bytes!(concat!("../console/", $name)))),+] };
}

const FILES: &[(&str, &[u8])] = files!(
    "index.html" "console.css" "app.js" "api.js" "ask.js" "create.js" "curve.js" "dom.js" "live.js"
    "seat-map.js" "table.js" "text.js" "tickets.js" "pages/access.js" "pages/api.js" "pages/catalogue.js"
    "pages/cluster.js" "pages/details.js" "pages/gate.js" "pages/home.js" "pages/now.js" "pages/order.js"
    "pages/orders.js" "pages/prices.js" "pages/queue.js" "pages/reports.js" "pages/sell.js" "pages/sign-in.js"
    "pages/undelivered.js" "picture.js"
    "pages/emails.js" "sample/prices.toml" "text/en.json" "text/zh.json"
);

pub async fn page(request: HttpRequest) -> Result<HttpResponse, Problem> {
    serve(&request, "index.html")
}

pub async fn file(request: HttpRequest) -> Result<HttpResponse, Problem> {
    serve(&request, request.match_info().query("file"))
}

fn serve(request: &HttpRequest, name: &str) -> Result<HttpResponse, Problem> {
    let embedded = FILES
        .iter()
        .chain(onsale_assets::FILES)
        .find(|(known, _)| *known == name)
        .map(|(_, bytes)| *bytes);
    let embedded = embedded.or((name == "sample/plan.json").then_some(plan::THEATRE));
    let embedded = embedded.ok_or_else(|| {
        Problem::new(
            Reason::UnknownPath,
            format!("{} was not found", request.path()),
        )
    })?;
    // A debug build shows an edit at the next reload.
    let edited = cfg!(debug_assertions)
        .then(|| std::fs::read(format!("{}/console/{name}", env!("CARGO_MANIFEST_DIR"))).ok());
    let bytes = edited
        .flatten()
        .map_or(bytes::Bytes::from_static(embedded), Into::into);
    let tag = EntityTag::new_strong(format!("{:016x}", xxh3_64(&bytes)));
    let is_known = matches!(request.get_header(), Some(IfNoneMatch::Items(tags)) if tags.iter().any(|known| known.weak_eq(&tag)));
    let mut response = if is_known {
        HttpResponse::NotModified()
    } else {
        HttpResponse::Ok()
    };
    response
        .insert_header(ETag(tag))
        .insert_header((CACHE_CONTROL, "no-cache"))
        .insert_header((CONTENT_SECURITY_POLICY, POLICY))
        .insert_header((REFERRER_POLICY, "no-referrer"))
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"));
    if is_known {
        return Ok(response.finish());
    }
    let kind = match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("json") => "application/json",
        _ => "text/plain; charset=utf-8",
    };
    Ok(response.content_type(kind).body(bytes))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn count(folder: &Path) -> usize {
        let paths = std::fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().path());
        paths
            .map(|path| if path.is_dir() { count(&path) } else { 1 })
            .sum()
    }

    #[test]
    fn every_file_of_the_folder_is_in_the_program() {
        assert_eq!(
            count(&Path::new(env!("CARGO_MANIFEST_DIR")).join("console")),
            FILES.len()
        );
    }
}

//! Serves the check-in app for door staff: its page and its service worker.
//!
//! The page loads the console's files from below `/gate/`, because a service worker's scope is a prefix of the path.

use actix_web::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, HeaderValue};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use serde_json::json;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::call::Response;
use crate::console;
use crate::state::AppState;

/// Unlike the console's policy, this one allows workers and a manifest.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; \
     worker-src 'self'; manifest-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const PAGE: &str = "door/index.html";

/// The prefixes of the files that the page needs offline.
const CACHED: [&str; 7] = ["door/", "camera/", "api.js", "detail.js", "dom.js", "fluent.js", "text.js"];

pub async fn page(request: HttpRequest) -> Response {
    let mut response = console::serve(&request, PAGE)?;
    response.headers_mut().insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    Ok(response)
}

/// Serves the service worker with a hash of all cached files, so that browsers install it again when one changes.
pub(crate) async fn service_worker(app: Data<AppState>) -> HttpResponse {
    let (mut urls, names): (Vec<String>, Vec<&str>) = cached().unzip();
    let texts = app.texts();
    urls.extend(texts.names().map(|name| format!("console/{name}")));
    let contents = names.into_iter().filter_map(console::content);
    let contents = contents.chain(texts.names().filter_map(|name| texts.content(&name)));
    let hash = contents.fold(app.admin.node.map().is_copy().into(), |hash, content| xxh3_64_with_seed(&content, hash));
    let build = json!({ "version": format!("{hash:x}"), "urls": urls });
    let source = include_str!("../console/door/service-worker.js");
    HttpResponse::Ok()
        .content_type("text/javascript; charset=utf-8")
        .insert_header((CACHE_CONTROL, "private, no-cache"))
        .body(format!("self.build = {build};\n{source}"))
}

/// Returns the relative URL and the name of each cached file, apart from the texts.
fn cached() -> impl Iterator<Item = (String, &'static str)> {
    let names = console::FILES.iter().map(|(name, _)| *name);
    names
        .filter(|name| CACHED.iter().any(|prefix| name.starts_with(*prefix)))
        .map(|name| (format!("gate/{name}"), name))
        .chain([("gate".to_owned(), PAGE)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_imported_module_is_cached() {
        let names: Vec<&str> = cached().map(|(_, name)| name).collect();
        assert!(names.contains(&"door/app.js"));
        for name in &names {
            let content = console::content(name).unwrap();
            let directory = name.trim_end_matches(|letter: char| letter != '/');
            // The split consumes a path's first dot, so `../x` is left as `./x`, and `./x` as `/x`.
            for import in String::from_utf8_lossy(&content).split(" from \".").skip(1) {
                let path = import.split_once('"').unwrap().0;
                let path = match path.strip_prefix("./") {
                    Some(in_parent) => in_parent.to_owned(),
                    None => format!("{directory}{}", &path[1..]),
                };
                assert!(names.contains(&path.as_str()), "{name} imports {path}");
            }
        }
    }
}

//! Scripts and stylesheets. They are served from one directory, whose name is a hash of them all, so that they can import
//! each other and still be cached for ever.

use std::sync::LazyLock;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::context::Context;
use crate::error::Error;
use crate::response::{Reply, Response};

const FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/static.rs"));

static VERSION: LazyLock<String> = LazyLock::new(|| {
    let hash = files().fold(0, |hash, (_, content)| xxh3_64_with_seed(content, hash));
    format!("{hash:016x}")
});

fn files() -> impl Iterator<Item = (&'static str, &'static [u8])> {
    FILES.iter().chain(onsale_assets::FILES).chain(onsale_assets::QUEUE_DRAW_FILES).copied()
}

pub fn url(name: &str) -> String {
    ["/a/", VERSION.as_str(), "/", name].concat()
}

pub fn content(name: &str) -> Option<Bytes> {
    files().find(|(file, _)| *file == name).map(|(_, content)| Bytes::from_static(content))
}

pub async fn serve(cx: Context) -> Reply {
    let name = cx.param("name");
    let kind = match name.rsplit('.').next() {
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "application/octet-stream",
    };
    let response = Response::new(kind, content(name).ok_or(Error::NotFound)?);
    if cx.param("version") == *VERSION {
        Ok(response.immutable())
    } else {
        // During an upgrade, the page may come from another version. No cache may keep this file under that name.
        Ok(response.header("cache-control", "no-store"))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_are_unique() {
        let mut names = std::collections::HashSet::new();
        for (name, _) in super::files() {
            assert!(names.insert(name), "{name}");
        }
    }
}

//! A handler's response, and its conversion to HTTP with security headers, gzip and ETags.

use std::io::Write as _;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use http_body_util::Full;
use hyper::header::{self, HeaderName, HeaderValue};
use hyper::{HeaderMap, StatusCode};
use onsale_locale::weighted;
use xxhash_rust::xxh3::xxh3_64;

use crate::error::Error;

/// The content security policy of everything but pages. A worker gets the policy of its script.
const FILE_POLICY: &str = "default-src 'self'; frame-ancestors 'none'";
const SHORT_LIVED: &str = "public, max-age=1";
const GZIP_BYTES_MIN: usize = 512;

pub type Reply = Result<Response, Error>;
pub type HttpResponse = hyper::Response<Full<Bytes>>;

#[derive(Clone, Debug, Default)]
pub struct Response {
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
    /// The compressed body, if the handler already has it.
    gzip: Option<Bytes>,
}

impl Response {
    pub fn new(content_type: &str, body: impl Into<Bytes>) -> Response {
        Response {
            body: body.into(),
            ..Response::default()
        }
        .header("content-type", content_type)
    }

    pub fn json(value: &serde_json::Value) -> Response {
        Response::new("application/json", value.to_string())
    }

    /// Redirects to a full path or URL.
    pub fn redirect(url: &str) -> Response {
        Response::default().status(303).header("location", url)
    }

    pub fn body(&self) -> &[u8] {
        &self.body
    }

    /// Replaces the body by one whose gzip encoding is known.
    pub fn with_body(mut self, plain: String, gzip: Vec<u8>) -> Response {
        (self.body, self.gzip) = (plain.into(), Some(gzip.into()));
        self
    }

    pub fn status(mut self, status: u16) -> Response {
        self.status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        self
    }

    /// Sets a header. Bytes other than printable ASCII are percent-encoded.
    pub fn header(mut self, name: &'static str, value: &str) -> Response {
        let name: HeaderName = name.parse().expect("header names are literals");
        self.headers.insert(name, header_value(value));
        self
    }

    /// Lets caches keep the response for a year. Its URL must change with its content.
    pub fn immutable(self) -> Response {
        self.header("cache-control", "public, max-age=31536000, immutable")
    }

    /// Lets caches keep a public page for only a second, whatever its route allows.
    pub fn short_lived(self) -> Response {
        self.header("cache-control", SHORT_LIVED)
    }

    /// Makes the browser save the response as a file.
    pub fn download(self, name: &str) -> Response {
        let name = name.replace(
            |character: char| !character.is_ascii_alphanumeric() && character != '.',
            "-",
        );
        self.header(
            "content-disposition",
            &format!("attachment; filename=\"{name}\""),
        )
    }

    /// Finishes a response for one visitor.
    pub fn finish_private(mut self, request: &HeaderMap, cookies: &[String]) -> HttpResponse {
        // A response without its own caching rule is personal, so keep it out of search engines.
        if !self.headers.contains_key(header::CACHE_CONTROL) {
            self.headers
                .insert("x-robots-tag", HeaderValue::from_static("noindex"));
        }
        self.add_defaults("no-store");
        for cookie in cookies {
            self.headers
                .append(header::SET_COOKIE, header_value(cookie));
        }
        let compressed = accepts_gzip(request).then(|| self.compressed(Compression::new(4)));
        compressed.flatten().unwrap_or(self).into_http()
    }

    /// Finishes a response that is the same for everybody.
    pub fn into_public(mut self, ttl_s: u64) -> PublicResponse {
        // A CDN may lengthen any lifetime, and no script can correct a redirect that a browser has kept.
        if self.status == StatusCode::SEE_OTHER {
            self.add_defaults("no-store");
        }
        self.add_defaults(&format!("public, max-age={ttl_s}, stale-if-error=3600"));
        let etag = format!("\"{:016x}\"", xxh3_64(&self.body));
        let mut plain = self.header("etag", &format!("W/{etag}"));
        // The buffer in which the body was built may be much larger.
        plain.body = Bytes::copy_from_slice(&plain.body);
        PublicResponse {
            compressed: plain.compressed(Compression::default()),
            plain,
            etag,
        }
    }

    fn add_defaults(&mut self, cache_control: &str) {
        let fixed = HeaderValue::from_static;
        for (name, value) in [
            (header::CACHE_CONTROL, header_value(cache_control)),
            (header::CONTENT_SECURITY_POLICY, fixed(FILE_POLICY)),
            (header::REFERRER_POLICY, fixed("same-origin")),
            (header::VARY, fixed("accept-encoding")),
            (header::X_CONTENT_TYPE_OPTIONS, fixed("nosniff")),
        ] {
            self.headers.entry(name).or_insert(value);
        }
    }

    fn compressed(&self, level: Compression) -> Option<Response> {
        let kind = self.headers.get(header::CONTENT_TYPE)?.to_str().ok()?;
        let is_compressed = ["png", "jpeg", "webp", "pdf", "pkpass"]
            .iter()
            .any(|format| kind.ends_with(format));
        if is_compressed || self.body.len() < GZIP_BYTES_MIN {
            return None;
        }
        let body = self.gzip.clone().or_else(|| {
            let mut encoder = GzEncoder::new(Vec::new(), level);
            encoder.write_all(&self.body).ok()?;
            Some(encoder.finish().ok()?.into_boxed_slice().into())
        })?;
        Some(
            Response {
                body,
                ..self.clone()
            }
            .header("content-encoding", "gzip"),
        )
    }

    fn into_http(self) -> HttpResponse {
        let mut response = HttpResponse::new(Full::new(self.body));
        *response.status_mut() = self.status;
        *response.headers_mut() = self.headers;
        response
    }
}

/// A public response, ready to be sent many times.
pub struct PublicResponse {
    plain: Response,
    compressed: Option<Response>,
    etag: String,
}

impl PublicResponse {
    pub fn is_short_lived(&self) -> bool {
        self.plain.headers[header::CACHE_CONTROL] == SHORT_LIVED
    }

    pub fn to_http(&self, request: &HeaderMap) -> HttpResponse {
        let compressed = self.compressed.as_ref().filter(|_| accepts_gzip(request));
        let mut response = compressed.unwrap_or(&self.plain).clone();
        let cached = request
            .get(header::IF_NONE_MATCH)
            .and_then(|tags| tags.to_str().ok());
        if response.status == StatusCode::OK && cached.is_some_and(|tags| tags.contains(&self.etag))
        {
            response.status = StatusCode::NOT_MODIFIED;
            response.body = Bytes::new();
        }
        response.into_http()
    }

    /// Returns the approximate size in memory, with the headers.
    pub fn size_bytes(&self) -> usize {
        self.compressed
            .iter()
            .chain([&self.plain])
            .map(|response| response.body.len() + 2048)
            .sum()
    }
}

fn accepts_gzip(request: &HeaderMap) -> bool {
    let accepted = request
        .get(header::ACCEPT_ENCODING)
        .and_then(|codings| codings.to_str().ok());
    weighted(accepted.unwrap_or_default())
        .any(|(coding, weight)| coding.eq_ignore_ascii_case("gzip") && weight > 0.0)
}

fn header_value(text: &str) -> HeaderValue {
    let mut value = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b' '..=b'~' => value.push(byte.into()),
            _ => value += &format!("%{byte:02X}"),
        }
    }
    HeaderValue::try_from(value).expect("printable ASCII is valid in a header")
}

//! A handler's response, and its conversion to HTTP with security headers, gzip and ETags.

use std::cell::RefCell;
use std::io::Write as _;
use std::time::Duration;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use http_body_util::Full;
use hyper::header::{self, HeaderName, HeaderValue};
use hyper::{HeaderMap, StatusCode};
use libdeflater::{CompressionLvl, Compressor};
use onsale_locale::weighted;
use xxhash_rust::xxh3::xxh3_64;

use crate::error::Error;

/// The content security policy of everything but pages. A worker gets the policy of its script.
const FILE_POLICY: &str = "default-src 'self'; frame-ancestors 'none'";
const GZIP_BYTES_MIN: usize = 512;
/// Room for the headers of a page.
const HEADERS: usize = 12;

pub type Reply = Result<Response, Error>;
pub type HttpResponse = hyper::Response<Full<Bytes>>;

#[derive(Clone, Debug)]
pub struct Response {
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
    ttl_max: Option<Duration>,
}

impl Default for Response {
    fn default() -> Response {
        Response {
            status: StatusCode::OK,
            headers: HeaderMap::with_capacity(HEADERS),
            body: Bytes::new(),
            ttl_max: None,
        }
    }
}

impl Response {
    pub fn new(content_type: &str, body: impl Into<Bytes>) -> Response {
        Response { body: body.into(), ..Response::default() }.header("content-type", content_type)
    }

    pub fn json(value: &serde_json::Value) -> Response {
        Response::new("application/json", value.to_string())
    }

    pub fn redirect(url: &str) -> Response {
        Response::default().status(303).header("location", url)
    }

    pub fn body(&self) -> &[u8] {
        &self.body
    }

    pub(crate) fn with_body(mut self, body: Vec<u8>) -> Response {
        self.body = body.into();
        self
    }

    pub(crate) fn with_gzip(mut self, body: Vec<u8>) -> Response {
        self.headers.insert(header::CONTENT_ENCODING, const { HeaderValue::from_static("gzip") });
        self.with_body(body)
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
    pub(crate) fn immutable(self) -> Response {
        self.header("cache-control", "public, max-age=31536000, immutable")
    }

    /// Lets caches keep a public page for only a second, whatever its route allows.
    pub(crate) fn short_lived(self) -> Response {
        self.header("cache-control", "public, max-age=1").with_ttl_max(Some(Duration::from_secs(1)))
    }

    /// Limits how long the shop's own cache keeps a public page.
    pub(crate) fn with_ttl_max(self, ttl_max: Option<Duration>) -> Response {
        Response { ttl_max, ..self }
    }

    pub fn download(self, name: &str) -> Response {
        let name = name.replace(|character: char| !character.is_ascii_alphanumeric() && character != '.', "-");
        self.header("content-disposition", &format!("attachment; filename=\"{name}\""))
    }

    pub(crate) fn finish_private(mut self, request: &HeaderMap, cookies: &[String]) -> HttpResponse {
        // A response without its own caching rule is personal, so keep it out of search engines.
        if !self.headers.contains_key(header::CACHE_CONTROL) {
            self.headers.insert(
                const { HeaderName::from_static("x-robots-tag") },
                const { HeaderValue::from_static("noindex") },
            );
        }
        self.add_defaults(const { HeaderValue::from_static("no-store") });
        for cookie in cookies {
            self.headers.append(header::SET_COOKIE, header_value(cookie));
        }
        if self.is_compressible()
            && accepts_gzip(request)
            && let Some(body) = gzip_quickly(&self.body)
        {
            self = self.with_gzip(body);
        }
        self.into_http()
    }

    /// Finishes a response that is the same for everybody.
    pub(crate) fn into_public(mut self, ttl_s: u64) -> PublicResponse {
        // A CDN may lengthen any lifetime, and no script can correct a redirect that a browser has kept.
        if self.status == StatusCode::SEE_OTHER {
            self.add_defaults(header_value("no-store"));
        }
        self.add_defaults(header_value(&format!("public, max-age={ttl_s}, stale-if-error=3600")));
        let etag = format!("\"{:016x}\"", xxh3_64(&self.body));
        let mut plain = self.header("etag", &format!("W/{etag}"));
        // The buffer in which the body was built may be much larger.
        plain.body = Bytes::copy_from_slice(&plain.body);
        PublicResponse { compressed: plain.compressed(), plain, etag }
    }

    fn add_defaults(&mut self, cache_control: HeaderValue) {
        static FIXED: [(HeaderName, HeaderValue); 4] = [
            (header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(FILE_POLICY)),
            (header::REFERRER_POLICY, HeaderValue::from_static("same-origin")),
            (header::VARY, HeaderValue::from_static("accept-encoding")),
            (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
        ];
        self.headers.entry(header::CACHE_CONTROL).or_insert(cache_control);
        for (name, value) in &FIXED {
            self.headers.entry(name).or_insert_with(|| value.clone());
        }
    }

    fn is_compressible(&self) -> bool {
        const COMPRESSED: [&[u8]; 5] = [b"png", b"jpeg", b"webp", b"pdf", b"pkpass"];
        let is_plain = |kind: &HeaderValue| !COMPRESSED.iter().any(|it| kind.as_bytes().ends_with(it));
        self.body.len() >= GZIP_BYTES_MIN
            && !self.headers.contains_key(header::CONTENT_ENCODING)
            && self.headers.get(header::CONTENT_TYPE).is_some_and(is_plain)
    }

    fn compressed(&self) -> Option<Response> {
        if !self.is_compressible() {
            return None;
        }
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(&self.body).ok()?;
        let mut body = encoder.finish().ok()?;
        body.shrink_to_fit();
        Some(self.clone().with_gzip(body))
    }

    fn into_http(self) -> HttpResponse {
        let mut response = HttpResponse::new(Full::new(self.body));
        *response.status_mut() = self.status;
        *response.headers_mut() = self.headers;
        response
    }
}

/// A public response, ready to be sent many times.
pub(crate) struct PublicResponse {
    plain: Response,
    compressed: Option<Response>,
    etag: String,
}

impl PublicResponse {
    pub(crate) fn ttl_max(&self) -> Option<Duration> {
        self.plain.ttl_max
    }

    pub(crate) fn to_http(&self, request: &HeaderMap) -> HttpResponse {
        let compressed = self.compressed.as_ref().filter(|_| accepts_gzip(request));
        let mut response = compressed.unwrap_or(&self.plain).clone();
        let cached = request.get(header::IF_NONE_MATCH).and_then(|tags| tags.to_str().ok());
        if response.status == StatusCode::OK && cached.is_some_and(|tags| tags.contains(&self.etag)) {
            response.status = StatusCode::NOT_MODIFIED;
            response.body = Bytes::new();
        }
        response.into_http()
    }

    /// Returns the approximate size in memory, with the headers.
    pub(crate) fn size_bytes(&self) -> usize {
        self.compressed.iter().chain([&self.plain]).map(|response| response.body.len() + 2048).sum()
    }
}

/// Compresses a body that is sent once. The result does not depend on earlier bodies.
fn gzip_quickly(body: &[u8]) -> Option<Vec<u8>> {
    thread_local! {
        // `CompressionLvl::fastest` does not compress at all.
        static COMPRESSOR: RefCell<Compressor> =
            RefCell::new(Compressor::new(CompressionLvl::new(1).unwrap_or_default()));
    }
    // A body that does not shrink by a quarter is sent as it is.
    let mut gzip = vec![0; body.len() / 4 * 3];
    let length = COMPRESSOR.with_borrow_mut(|it| it.gzip_compress(body, &mut gzip));
    gzip.truncate(length.ok()?);
    Some(gzip)
}

pub(crate) fn accepts_gzip(request: &HeaderMap) -> bool {
    let accepted = request.get(header::ACCEPT_ENCODING).and_then(|codings| codings.to_str().ok());
    weighted(accepted.unwrap_or_default()).any(|(coding, weight)| coding.eq_ignore_ascii_case("gzip") && weight > 0.0)
}

fn header_value(text: &str) -> HeaderValue {
    if text.is_ascii()
        && !text.contains('\t')
        && let Ok(value) = HeaderValue::from_str(text)
    {
        return value;
    }
    let value = onsale_units::url::encode_header_value(text);
    HeaderValue::try_from(value).expect("printable ASCII is valid in a header")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compressed_page_does_not_depend_on_earlier_ones() {
        let page = "<p>排队 Ada</p>".repeat(100);
        let first = gzip_quickly(page.as_bytes()).unwrap();
        assert_eq!(gzip_quickly(&crate::token::random::<999>()), None);
        assert_eq!(gzip_quickly(page.as_bytes()).unwrap(), first);
        let decoder = flate2::read::GzDecoder::new(&first[..]);
        assert_eq!(std::io::read_to_string(decoder).unwrap(), page);
    }

    #[test]
    fn header_values_are_printable_ascii() {
        let values = ["/a b", "\t", "a\r\n", "é", "\x7f"].map(header_value);
        assert_eq!(values, ["/a b", "%09", "a%0D%0A", "%C3%A9", "%7F"]);
    }
}

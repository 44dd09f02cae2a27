//! The request context that every handler receives. `form`, `format` and `error_page` add more methods to it.

use std::fmt::{Display, Write as _};
use std::ops::Deref;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use hyper::{HeaderMap, Uri};
use onsale_units::lock;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::error::{Error, Refusal};
use crate::language::Language;
use crate::response::{Reply, Response};
use crate::shop::{Shop, now_ms};
use crate::token::RequestTokens;

/// A handle to the request and its [`Shop`], which is cheap to clone.
#[derive(Clone)]
pub struct Context {
    shop: Shop,
    request: Arc<Request>,
}

#[derive(Default)]
pub struct Request {
    pub uri: Uri,
    pub language: Language,
    /// Empty for a public page, which must be the same for everybody.
    pub headers: HeaderMap,
    pub is_public: bool,
    pub is_post: bool,
    pub client: [u8; 16],
    pub peer: Option<std::net::IpAddr>,
    pub params: Vec<(&'static str, String)>,
    /// The posted fields, then the query parameters with other names.
    pub fields: Vec<(String, String)>,
    /// The sealed key of the posted form, which is not among the fields.
    pub form_token: String,
    pub form_key: OnceLock<Bytes>,
    pub buyer: OnceLock<[u8; 16]>,
    /// Whether the session in the cookie has ended. It is set before the handler runs.
    pub is_signed_out: OnceLock<bool>,
    /// The waiting-room pass that this request has claimed, with its event.
    pub pass: OnceLock<(u64, onsale_proto::channel::v1::ClaimResponse)>,
    /// The refusal of this request's hold, if that costs more than the buyer saw.
    pub price_rise: OnceLock<Refusal>,
    pub new_cookies: Mutex<Vec<String>>,
    pub tokens: Mutex<RequestTokens>,
    pub reader_tag: OnceLock<String>,
}

impl Deref for Context {
    type Target = Shop;

    fn deref(&self) -> &Shop {
        &self.shop
    }
}

impl Context {
    pub fn new(shop: Shop, request: Request) -> Context {
        Context { shop, request: Arc::new(request) }
    }

    pub fn request(&self) -> &Request {
        &self.request
    }

    /// Returns the total after a price rise. As a part of a cache key, it excludes the prices from before the rise,
    /// while buyers who chose alike still share one read.
    pub(crate) fn risen_total(&self) -> Option<i64> {
        self.request.price_rise.get()?.number("total")
    }

    /// Returns the path segment that matched `{name}` in the route.
    pub fn param(&self, name: &str) -> &str {
        let found = self.request.params.iter().find(|(it, _)| *it == name);
        found.map_or("", |(_, value)| value)
    }

    pub fn id(&self, name: &str) -> Result<u64, Error> {
        self.param(name).parse().map_err(|_| Error::NotFound)
    }

    pub fn path(&self) -> &str {
        self.request.uri.path()
    }

    pub fn query_string(&self) -> &str {
        self.request.uri.query().unwrap_or_default()
    }

    pub fn target(&self) -> &str {
        let target = self.request.uri.path_and_query();
        target.map_or("/", |target| target.as_str())
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.request.headers.get(name)?.to_str().ok()
    }

    pub fn is_post(&self) -> bool {
        self.request.is_post
    }

    pub(crate) fn client_key(&self) -> [u8; 16] {
        self.request.client
    }

    pub fn language(&self) -> Language {
        self.request.language
    }

    /// Returns the language tag to store with the visitor's contact details, such as `de-AT`.
    pub fn reader_tag(&self) -> String {
        let accepted = || self.header("accept-language").unwrap_or_default();
        let tag = &self.request.reader_tag;
        tag.get_or_init(|| self.language().reader_tag(accepted())).clone()
    }

    /// Puts the language before a path.
    pub fn url(&self, path: impl AsRef<str>) -> String {
        match path.as_ref() {
            "/" => ["/", self.language().code()].concat(),
            path => ["/", self.language().code(), path].concat(),
        }
    }

    pub fn event_url(&self, event_id: u64) -> String {
        self.url(format!("/e/{event_id}"))
    }

    pub(crate) fn absolute_url(&self, path: impl AsRef<str>) -> String {
        format!("{}{}", self.origin(), self.url(path))
    }

    pub fn redirect(&self, path: impl AsRef<str>) -> Reply {
        Ok(Response::redirect(&self.url(path)))
    }

    pub fn text(&self, key: &str) -> Option<&'static str> {
        self.language().text(key)
    }

    /// Translates a text.
    pub(crate) fn t(&self, key: &str) -> &'static str {
        self.text(key).unwrap_or_else(|| {
            tracing::error!(key, "a text is missing");
            "\u{fffd}"
        })
    }

    /// Translates a text and fills its placeholders. Those without a value remain, for a script to fill.
    pub(crate) fn tf(&self, key: &str, values: &[(&str, &(dyn Display + Sync))]) -> String {
        self.language().locale().fill_with(key, &|name| match values.iter().find(|(it, _)| *it == name) {
            Some((_, value)) => value.to_string(),
            None => format!("{{{name}}}"),
        })
    }

    /// Translates a text in the plural form for its `$n`.
    pub(crate) fn tn(&self, key: &str, n: impl TryInto<u64>) -> String {
        self.language().locale().plural(key, n.try_into().unwrap_or(0), &[])
    }

    /// Returns the error for bad input, with a translated message.
    pub(crate) fn invalid(&self, key: &str) -> Error {
        Error::Invalid(self.t(key).into())
    }

    /// Encrypts and authenticates a value as a URL-safe token that never expires. Equal arguments give equal tokens.
    pub(crate) fn seal<T: Serialize + ?Sized>(&self, purpose: &str, value: &T) -> String {
        self.seal_until(purpose, value, u64::MAX)
    }

    pub(crate) fn seal_until<T: Serialize + ?Sized>(&self, purpose: &str, value: &T, expires_at_ms: u64) -> String {
        lock(&self.request.tokens).seal(self.keys(), purpose, value, expires_at_ms)
    }

    pub(crate) fn unseal<T: DeserializeOwned>(&self, purpose: &str, token: &str) -> Result<T, Error> {
        lock(&self.request.tokens).open(self.keys(), purpose, token, now_ms())
    }

    /// Returns the first few tokens that this request has opened or sealed.
    pub(crate) fn known_tokens(&self) -> Vec<String> {
        lock(&self.request.tokens).all()
    }

    pub fn cookie(&self, name: &str) -> Option<&str> {
        let lines = self.request.headers.get_all(hyper::header::COOKIE);
        let mut cookies = lines.into_iter().flat_map(|line| {
            let (line, mut start) = (line.as_bytes(), 0);
            let ends = memchr::memchr_iter(b';', line).chain([line.len()]);
            ends.map(move |end| &line[std::mem::replace(&mut start, end + 1)..end])
        });
        let prefix = self.cookie_prefix().as_bytes();
        let value = cookies.find_map(|cookie| {
            let cookie = cookie.trim_ascii().strip_prefix(prefix)?;
            cookie.strip_prefix(name.as_bytes())?.strip_prefix(b"=")
        })?;
        std::str::from_utf8(value).ok()
    }

    /// Sets a cookie to a URL-safe value. Without a lifetime it lasts for the session.
    pub fn set_cookie(&self, name: &str, value: &str, lifetime: Option<Duration>) {
        let mut cookie = String::with_capacity(name.len() + value.len() + 80);
        cookie.extend([self.cookie_prefix(), name, "=", value]);
        cookie += "; Path=/; HttpOnly; SameSite=Lax";
        if let Some(lifetime) = lifetime {
            let _ = write!(cookie, "; Max-Age={}", lifetime.as_secs());
        }
        if self.is_https() {
            cookie += "; Secure";
        }
        lock(&self.request.new_cookies).push(cookie);
    }

    pub fn delete_cookie(&self, name: &str) {
        self.set_cookie(name, "", Some(Duration::ZERO));
    }

    pub fn set_sealed_cookie(&self, name: &str, value: &impl Serialize) {
        self.set_cookie(name, &self.seal(name, value), None);
    }

    pub fn sealed_cookie<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        self.unseal(name, self.cookie(name)?).ok()
    }

    pub(crate) fn take_new_cookies(&self) -> Vec<String> {
        std::mem::take(&mut *lock(&self.request.new_cookies))
    }

    /// The prefix keeps other hosts of the same domain from setting the cookie.
    fn cookie_prefix(&self) -> &'static str {
        if self.is_https() { "__Host-" } else { "" }
    }

    pub(crate) fn is_https(&self) -> bool {
        self.origin().starts_with("https:")
    }
}

//! The request context that every handler receives. `form`, `format` and `error_page` add more methods to it.

use std::fmt::Display;
use std::ops::Deref;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use hyper::{HeaderMap, Uri};

use crate::LOG_TARGET;
use crate::error::Error;
use crate::language::Language;
use crate::response::{Reply, Response};
use crate::shop::Shop;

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
    /// The waiting-room pass that this request has claimed, with its event.
    pub pass: OnceLock<(u64, proto::channel::v1::ClaimResponse)>,
    pub new_cookies: Mutex<Vec<String>>,
}

impl Deref for Context {
    type Target = Shop;

    fn deref(&self) -> &Shop {
        &self.shop
    }
}

impl Context {
    pub fn new(shop: Shop, request: Request) -> Context {
        Context {
            shop,
            request: Arc::new(request),
        }
    }

    pub fn request(&self) -> &Request {
        &self.request
    }

    /// Returns the path segment that matched `{name}` in the route.
    pub fn param(&self, name: &str) -> &str {
        let found = self.request.params.iter().find(|(it, _)| *it == name);
        found.map_or("", |(_, value)| value)
    }

    pub fn id(&self, name: &str) -> Result<u64, Error> {
        self.param(name).parse().map_err(|_| Error::NotFound)
    }

    /// Returns the path, including the language.
    pub fn path(&self) -> &str {
        self.request.uri.path()
    }

    pub fn query_string(&self) -> &str {
        self.request.uri.query().unwrap_or_default()
    }

    /// Returns the path and the query.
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

    /// Returns the client's address as a key for limits.
    pub fn client_key(&self) -> [u8; 16] {
        self.request.client
    }

    pub fn language(&self) -> Language {
        self.request.language
    }

    /// Returns the language tag to store with the visitor's contact details, such as `de-AT`.
    pub fn reader_tag(&self) -> String {
        self.language()
            .reader_tag(self.header("accept-language").unwrap_or_default())
    }

    /// Puts the language before a path.
    pub fn url(&self, path: impl AsRef<str>) -> String {
        match path.as_ref() {
            "/" => format!("/{}", self.language().code()),
            path => format!("/{}{path}", self.language().code()),
        }
    }

    pub fn absolute_url(&self, path: impl AsRef<str>) -> String {
        format!("{}{}", self.origin(), self.url(path))
    }

    /// Redirects to a path in the same language.
    pub fn redirect(&self, path: impl AsRef<str>) -> Reply {
        Ok(Response::redirect(&self.url(path)))
    }

    pub fn text(&self, key: &str) -> Option<&'static str> {
        self.language().text(key)
    }

    /// Translates a text.
    pub fn t(&self, key: &str) -> &'static str {
        self.text(key).unwrap_or_else(|| {
            tracing::error!(target: LOG_TARGET, key, "a text is missing");
            "\u{fffd}"
        })
    }

    /// Translates a text and fills its placeholders. Those without a value remain, for a script to fill.
    pub fn tf(&self, key: &str, values: &[(&str, &(dyn Display + Sync))]) -> String {
        self.language().locale().fill_with(key, &|name| match values
            .iter()
            .find(|(it, _)| *it == name)
        {
            Some((_, value)) => value.to_string(),
            None => format!("{{{name}}}"),
        })
    }

    /// Translates a text in the plural form for its `$n`.
    pub fn tn(&self, key: &str, n: impl TryInto<u64>) -> String {
        self.language()
            .locale()
            .plural(key, n.try_into().unwrap_or(0), &[])
    }

    pub fn cookie(&self, name: &str) -> Option<&str> {
        let prefix = format!("{}=", self.cookie_name(name));
        let lines = self.request.headers.get_all("cookie").into_iter();
        let mut cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
        let value =
            cookies.find_map(|cookie| cookie.trim_ascii().strip_prefix(prefix.as_bytes()))?;
        std::str::from_utf8(value).ok()
    }

    /// Sets a cookie to a URL-safe value. Without a lifetime it lasts for the session, and a lifetime of zero deletes it.
    pub fn set_cookie(&self, name: &str, value: &str, lifetime: Option<Duration>) {
        let mut cookie = format!(
            "{}={value}; Path=/; HttpOnly; SameSite=Lax",
            self.cookie_name(name)
        );
        if let Some(lifetime) = lifetime {
            cookie += &format!("; Max-Age={}", lifetime.as_secs());
        }
        if self.is_https() {
            cookie += "; Secure";
        }
        self.request
            .new_cookies
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(cookie);
    }

    /// Returns the values of the response's `Set-Cookie` headers.
    pub fn new_cookies(&self) -> Vec<String> {
        let cookies = self.request.new_cookies.lock();
        cookies.unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The prefix keeps other hosts of the same domain from setting the cookie.
    fn cookie_name(&self, name: &str) -> String {
        format!("{}{name}", if self.is_https() { "__Host-" } else { "" })
    }

    pub fn is_https(&self) -> bool {
        self.origin().starts_with("https:")
    }
}

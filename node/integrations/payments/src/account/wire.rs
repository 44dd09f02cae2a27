//! The HTTP types that accounts use to call their providers. The node supplies connections, timeouts and the clock.

use serde_json::Value;

use super::Failure;
use super::text::{reason, string};

/// The size limit of any response other than a statement file.
const RESPONSE_BYTES_MAX: u64 = 4 << 20;
pub const FILE_BYTES_MAX: u64 = 256 << 20;

pub trait Transport: Send + Sync {
    /// Sends a request once, without following redirects. An HTTP error status is returned as `Ok`.
    fn send(&self, request: &Request) -> Result<Response, Failure>;

    fn now_s(&self) -> u64;
}

/// HTTP headers and a body. It does not implement `Debug`, because headers contain credentials.
#[derive(Clone, Default)]
pub struct Message {
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

pub struct Request {
    pub method: &'static str,
    pub url: String,
    pub message: Message,
    /// Whether the response is a statement file, which may be large and slow.
    pub is_file: bool,
}

pub struct Response {
    pub status: u16,
    pub message: Message,
}

impl Message {
    /// Returns a header's value, or an empty string.
    pub fn header(&self, name: &str) -> &str {
        self.headers.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map_or("", |(_, value)| value)
    }

    /// Returns the body as JSON, or `null`.
    pub(super) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }
}

impl Request {
    pub(super) fn get(url: String) -> Request {
        Request { method: "GET", url, message: Message::default(), is_file: false }
    }

    pub(super) fn form(url: String, body: String) -> Request {
        Request::post(url, "application/x-www-form-urlencoded;charset=utf-8", body)
    }

    pub(super) fn json(url: String, body: &Value) -> Request {
        Request::post(url, "application/json", body.to_string())
    }

    fn post(url: String, content_type: &str, body: String) -> Request {
        let message = Message { headers: Vec::new(), body: body.into_bytes() };
        Request { method: "POST", url, message, is_file: false }.header("content-type", content_type)
    }

    pub(super) fn header(mut self, name: &str, value: impl Into<String>) -> Request {
        self.message.headers.push((name.to_owned(), value.into()));
        self
    }

    pub(super) fn for_file(self) -> Request {
        Request { is_file: true, ..self }
    }

    pub fn answer_bytes_max(&self) -> u64 {
        if self.is_file { FILE_BYTES_MAX } else { RESPONSE_BYTES_MAX }
    }
}

impl Response {
    pub(super) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// Describes an error with the provider's code, message and request ID.
    pub(super) fn reason(&self, code: &str, message: &str) -> String {
        let body = self.message.json();
        let ids =
            [self.message.header("request-id"), self.message.header("paypal-debug-id"), string(&body["debug_id"])];
        let id = ids.into_iter().find(|id| !id.is_empty()).unwrap_or("");
        reason(&format!("HTTP {} {code}", self.status), message, id)
    }

    pub(super) fn classify(&self, reason: String) -> Failure {
        match self.status {
            401 | 403 | 407 => Failure::Blocked(reason),
            429 => Failure::Limited(reason),
            400 | 402 | 404..=406 | 410..=422 => Failure::Refused(reason),
            _ => Failure::Unknown(reason),
        }
    }

    pub(super) fn failure(&self, code: &str) -> Failure {
        self.classify(self.reason(code, ""))
    }
}

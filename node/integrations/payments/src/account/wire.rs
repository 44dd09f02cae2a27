//! HTTP as the accounts need it. The node supplies the connections, their deadline and the clock.

use serde_json::Value;

use super::Failure;
use super::text::{reason, word};

/// The longest ordinary answer, and the longest statement.
const ANSWER_BYTES_MAX: u64 = 4 << 20;
const FILE_BYTES_MAX: u64 = 256 << 20;

pub trait Wire: Send + Sync {
    /// Sends a request once and follows no redirect. Every status is an answer.
    fn send(&self, request: &Request) -> Result<Answer, Failure>;

    /// Returns Unix seconds.
    fn now_s(&self) -> u64;
}

/// Headers and a body. It has no `Debug`, for headers carry keys.
#[derive(Clone, Default)]
pub struct Message {
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

pub struct Request {
    pub method: &'static str,
    pub url: String,
    pub message: Message,
    /// The answer is a statement, which may be large and slow.
    pub is_file: bool,
}

pub struct Answer {
    pub status: u16,
    pub message: Message,
}

impl Message {
    /// Returns a header's value, or an empty text.
    pub fn header(&self, name: &str) -> &str {
        let mut headers = self.headers.iter();
        let found = headers.find(|(known, _)| known.eq_ignore_ascii_case(name));
        found.map_or("", |(_, value)| value)
    }

    /// Returns the body as JSON, or `null`.
    pub(super) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }
}

impl Request {
    pub(super) fn get(url: String) -> Request {
        Request {
            method: "GET",
            url,
            message: Message::default(),
            is_file: false,
        }
    }

    pub(super) fn form(url: String, body: String) -> Request {
        Request::post(url, "application/x-www-form-urlencoded;charset=utf-8", body)
    }

    pub(super) fn json(url: String, body: &Value) -> Request {
        Request::post(url, "application/json", body.to_string())
    }

    fn post(url: String, kind: &str, body: String) -> Request {
        let mut request = Request::get(url).header("content-type", kind);
        request.method = "POST";
        request.message.body = body.into_bytes();
        request
    }

    pub(super) fn header(mut self, name: &str, value: impl Into<String>) -> Request {
        self.message.headers.push((name.to_owned(), value.into()));
        self
    }

    pub(super) fn for_file(self) -> Request {
        Request {
            is_file: true,
            ..self
        }
    }

    pub fn answer_bytes_max(&self) -> u64 {
        if self.is_file {
            FILE_BYTES_MAX
        } else {
            ANSWER_BYTES_MAX
        }
    }
}

impl Answer {
    pub(super) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// Describes an error with the provider's code, message and request ID.
    pub(super) fn reason(&self, code: &str, message: &str) -> String {
        let body = self.message.json();
        let ids = [
            self.message.header("request-id"),
            self.message.header("paypal-debug-id"),
            word(&body["debug_id"]),
        ];
        let id = ids.into_iter().find(|id| !id.is_empty()).unwrap_or("");
        reason(&format!("HTTP {} {code}", self.status), message, id)
    }

    /// Classifies an error by its status.
    pub(super) fn classify(&self, why: String) -> Failure {
        match self.status {
            401 | 403 | 407 => Failure::Blocked(why),
            429 => Failure::Limited(why),
            400 | 402 | 404..=406 | 410..=422 => Failure::Refused(why),
            _ => Failure::Unknown(why),
        }
    }

    pub(super) fn failure(&self, code: &str) -> Failure {
        self.classify(self.reason(code, ""))
    }
}

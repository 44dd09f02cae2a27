//! An HTTP client that works like a third party's: it knows paths and JSON, but none of this project's types.

use std::io::{BufRead as _, BufReader};
use std::time::Duration;

use serde_json::Value;
use ureq::Agent;
use ureq::http::{HeaderMap, Request, Response};

const TIMEOUT: Duration = Duration::from_secs(60);
pub const JSON: &str = "application/json";
pub const FORM: &str = "application/x-www-form-urlencoded";

/// A client for one node.
pub struct HttpClient {
    agent: Agent,
    address: String,
}

pub struct Reply {
    pub status: u16,
    /// The content type without its parameters.
    pub content_type: String,
    pub headers: HeaderMap,
    /// For an event stream, only the first message.
    pub body: Vec<u8>,
}

impl Reply {
    /// Returns the body as JSON, or `null`. NDJSON becomes an array, and CSV an object of its column names.
    pub fn json(&self) -> Value {
        let text = String::from_utf8_lossy(&self.body);
        let parse = |text| serde_json::from_str::<Value>(text).unwrap_or_default();
        match self.content_type.as_str() {
            "application/x-ndjson" => text.lines().map(parse).collect(),
            "text/csv" => {
                let header = text.lines().next().unwrap_or_default();
                let names = header.trim_start_matches('\u{feff}').split(',');
                names.map(|name| (name, "")).collect()
            }
            _ => parse(&text),
        }
    }
}

impl HttpClient {
    pub fn new(address: &str) -> HttpClient {
        HttpClient::with_redirects(address, 10)
    }

    pub fn without_redirects(address: &str) -> HttpClient {
        HttpClient::with_redirects(address, 0)
    }

    fn with_redirects(address: &str, redirects_max: u32) -> HttpClient {
        let config = Agent::config_builder()
            .max_redirects(redirects_max)
            .timeout_global(Some(TIMEOUT))
            .http_status_as_error(false);
        HttpClient { agent: config.build().new_agent(), address: address.to_owned() }
    }

    /// Gets the JSON at a path, and asserts that the status is 200.
    #[track_caller]
    pub fn read(&self, key: &str, path: &str) -> Value {
        let response = self.call(key, "GET", path, &[]);
        assert_eq!(response.status, 200, "GET {path}: {}", response.json());
        response.json()
    }

    pub fn call(&self, key: &str, method: &str, path: &str, body: &[u8]) -> Reply {
        self.send(key, method, path, &[("content-type", JSON)], body)
    }

    pub fn send(&self, key: &str, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Reply {
        let request = Request::builder()
            .method(method)
            .uri(format!("http://{}{path}", self.address))
            .header("authorization", format!("Bearer {key}"));
        let request = (headers.iter()).fold(request, |request, (name, value)| request.header(*name, *value));
        let response = if matches!(method, "GET" | "DELETE") {
            self.agent.run(request.body(()).unwrap())
        } else {
            self.agent.run(request.body(body).unwrap())
        };
        let response = response.unwrap_or_else(|error| panic!("{method} {path}: {error}"));
        read_reply(response)
    }
}

fn read_reply(mut response: Response<ureq::Body>) -> Reply {
    let header = response.headers().get("content-type");
    let header = header.and_then(|it| it.to_str().ok()).unwrap_or_default();
    let content_type = header.split(';').next().unwrap_or_default().to_owned();
    let body = if content_type == "text/event-stream" {
        let lines = BufReader::new(response.body_mut().as_reader()).lines();
        let mut lines = lines.map(|line| line.expect("the stream is readable"));
        let data = lines.find_map(|line| line.strip_prefix("data: ").map(str::to_owned));
        data.expect("a message arrives").into_bytes()
    } else {
        response.body_mut().read_to_vec().unwrap()
    };
    Reply { status: response.status().as_u16(), content_type, headers: response.into_parts().0.headers, body }
}

//! HTTP as somebody else's program speaks it: it knows paths and JSON, and none of this project's structs.

use std::io::{BufRead as _, BufReader};
use std::time::Duration;

use serde_json::Value;
use ureq::Agent;
use ureq::http::{HeaderMap, Request, Response};

const PATIENCE: Duration = Duration::from_secs(60);
pub const JSON: &str = "application/json";
pub const FORM: &str = "application/x-www-form-urlencoded";

/// A program that knows one node's address.
pub struct Caller {
    agent: Agent,
    address: String,
}

pub struct Answer {
    pub status: u16,
    /// The content type without its parameters.
    pub kind: String,
    pub headers: HeaderMap,
    /// Of a stream: its first message.
    pub body: Vec<u8>,
}

impl Answer {
    /// Returns the body as JSON, or `null`. NDJSON becomes an array, and CSV an object of its column names.
    pub fn json(&self) -> Value {
        let text = String::from_utf8_lossy(&self.body);
        let parse = |text| serde_json::from_str::<Value>(text).unwrap_or_default();
        match self.kind.as_str() {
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

impl Caller {
    pub fn new(address: &str) -> Caller {
        Caller::following(address, 10)
    }

    pub fn without_redirects(address: &str) -> Caller {
        Caller::following(address, 0)
    }

    fn following(address: &str, redirects_max: u32) -> Caller {
        let config = Agent::config_builder()
            .max_redirects(redirects_max)
            .timeout_global(Some(PATIENCE))
            .http_status_as_error(false);
        Caller {
            agent: config.build().new_agent(),
            address: address.to_owned(),
        }
    }

    /// The JSON at a path that must be there.
    #[track_caller]
    pub fn read(&self, key: &str, path: &str) -> Value {
        let answer = self.ask(key, "GET", path, &[]);
        assert_eq!(answer.status, 200, "GET {path}: {}", answer.json());
        answer.json()
    }

    pub fn ask(&self, key: &str, method: &str, path: &str, body: &[u8]) -> Answer {
        self.send(key, method, path, &[("content-type", JSON)], body)
    }

    pub fn send(
        &self,
        key: &str,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Answer {
        let request = Request::builder()
            .method(method)
            .uri(format!("http://{}{path}", self.address))
            .header("authorization", format!("Bearer {key}"));
        let request = (headers.iter()).fold(request, |request, (name, value)| {
            request.header(*name, *value)
        });
        let answer = if matches!(method, "GET" | "DELETE") {
            self.agent.run(request.body(()).expect("is a request"))
        } else {
            self.agent.run(request.body(body).expect("is a request"))
        };
        let answer = answer.unwrap_or_else(|error| panic!("{method} {path}: {error}"));
        taken(answer)
    }
}

fn taken(mut answer: Response<ureq::Body>) -> Answer {
    let kind = answer.headers().get("content-type");
    let kind = kind.and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    let kind = kind.split(';').next().unwrap_or_default().to_owned();
    let body = if kind == "text/event-stream" {
        let lines = BufReader::new(answer.body_mut().as_reader()).lines();
        let mut lines = lines.map(|line| line.expect("the stream goes on"));
        let data = lines.find_map(|line| line.strip_prefix("data: ").map(str::to_owned));
        data.expect("a message comes").into_bytes()
    } else {
        answer.body_mut().read_to_vec().expect("has a body")
    };
    Answer {
        status: answer.status().as_u16(),
        kind,
        headers: answer.into_parts().0.headers,
        body,
    }
}

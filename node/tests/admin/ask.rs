//! One call of the API, with whatever headers and bytes a caller sends.

use std::time::{Duration, Instant};

use serde_json::Value;
use tools::local::Local;
use ureq::http::{HeaderMap, Request, Response};
use ureq::{Agent, Body};

use crate::admin::{CLUSTER, HALL};

const PATIENCE: Duration = Duration::from_secs(30);

pub struct Asked {
    method: &'static str,
    path: String,
    headers: Vec<(&'static str, String)>,
    body: Vec<u8>,
}

/// As an operator of the cluster that all tests share.
pub fn get(path: &str) -> Asked {
    Asked::by(&CLUSTER, "GET", path)
}

pub fn post(path: &str, body: &str) -> Asked {
    Asked::by(&CLUSTER, "POST", path).body(body)
}

pub fn put(path: &str, body: &str) -> Asked {
    Asked::by(&CLUSTER, "PUT", path).body(body)
}

pub fn patch(path: &str, body: &str) -> Asked {
    Asked::by(&CLUSTER, "PATCH", path).body(body)
}

pub fn delete(path: &str) -> Asked {
    Asked::by(&CLUSTER, "DELETE", path)
}

/// A new event of the hall, in test mode; its id.
#[track_caller]
pub fn event(name: &str) -> u64 {
    let created = post(
        &format!("/v1/events?name={name}&test_mode=true&buyer_limit=4&dedupe=true"),
        HALL,
    );
    let created = created.send(0);
    assert_eq!(created.status, 201, "{}", created.text());
    let event = created.json()["event_id"].as_u64().expect("has an id");
    // Each node learns of it from the log.
    let path = format!("/v1/events/{event}");
    for node in 0..CLUSTER.nodes().len() {
        until("every node knows the event", || {
            (get(&path).send(node).status == 200).then_some(())
        });
    }
    event
}

#[track_caller]
pub fn until<T>(what: &str, look: impl Fn() -> Option<T>) -> T {
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE {
        if let Some(found) = look() {
            return found;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    panic!("not reached: {what}");
}

impl Asked {
    pub fn by(cluster: &Local, method: &'static str, path: &str) -> Asked {
        let key = format!("Bearer {}", cluster.operator_key());
        Asked::nobody(method, path).header("authorization", &key)
    }

    /// Without a key.
    pub fn nobody(method: &'static str, path: &str) -> Asked {
        Asked {
            method,
            path: path.to_owned(),
            headers: Vec::new(),
            body: Vec::new(),
        }
    }

    pub fn header(mut self, name: &'static str, value: &str) -> Asked {
        self.headers.push((name, value.to_owned()));
        self
    }

    pub fn body(self, body: &str) -> Asked {
        self.bytes(body.as_bytes())
    }

    pub fn bytes(mut self, body: &[u8]) -> Asked {
        self.body = body.to_vec();
        self
    }

    /// Sends it to a node of the cluster that all tests share.
    #[track_caller]
    pub fn send(self, node: usize) -> Replied {
        self.send_to(&CLUSTER.nodes()[node].http_address)
    }

    #[track_caller]
    pub fn send_to(self, address: &str) -> Replied {
        let mut answer = self.begin(address);
        Replied {
            status: answer.status().as_u16(),
            headers: answer.headers().clone(),
            body: answer.body_mut().read_to_vec().expect("has a body"),
        }
    }

    /// Returns as soon as the head of the answer is there.
    #[track_caller]
    pub fn begin(self, address: &str) -> Response<Body> {
        let Asked {
            method,
            path,
            headers,
            body,
        } = self;
        let config = Agent::config_builder()
            .timeout_global(Some(PATIENCE))
            .http_status_as_error(false);
        let mut request = Request::builder()
            .method(method)
            .uri(format!("http://{address}{path}"));
        for (name, value) in headers {
            request = request.header(name, value);
        }
        let agent = config.build().new_agent();
        let answer = if matches!(method, "GET" | "DELETE") {
            agent.run(request.body(()).expect("is a request"))
        } else {
            agent.run(request.body(body).expect("is a request"))
        };
        answer.unwrap_or_else(|error| panic!("{method} {path}: {error}"))
    }
}

pub struct Replied {
    pub status: u16,
    headers: HeaderMap,
    pub body: Vec<u8>,
}

impl Replied {
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    #[track_caller]
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body)
            .unwrap_or_else(|error| panic!("{error}: {}", self.text()))
    }

    /// The reason of a well-formed problem.
    #[track_caller]
    pub fn problem(&self) -> String {
        assert_eq!(self.header("content-type"), "application/problem+json");
        let problem = self.json();
        assert_eq!(problem["status"], self.status, "{problem}");
        problem["reason"].as_str().expect("has a reason").to_owned()
    }

    #[track_caller]
    pub fn header(&self, name: &str) -> &str {
        let value = self.headers.get(name);
        let value = value.unwrap_or_else(|| panic!("no {name}: {}", self.text()));
        value.to_str().expect("is text")
    }
}

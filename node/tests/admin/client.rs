//! An HTTP client for tests, which sends arbitrary headers and bodies and does not treat error statuses as failures.

use std::time::{Duration, Instant};

use onsale_tools::local::LocalCluster;
use serde_json::Value;
use ureq::http::{HeaderMap, Request, Response};
use ureq::{Agent, Body};

use crate::admin::{CLUSTER, HALL};

const TIMEOUT: Duration = Duration::from_secs(30);

pub struct ApiCall {
    method: &'static str,
    path: String,
    headers: Vec<(&'static str, String)>,
    redirects_max: u32,
    body: Vec<u8>,
}

/// Builds a request with the operator's key of the shared cluster, as do the next four functions.
pub fn get(path: &str) -> ApiCall {
    ApiCall::new(&CLUSTER, "GET", path)
}

pub fn post(path: &str, body: &str) -> ApiCall {
    ApiCall::new(&CLUSTER, "POST", path).body(body)
}

pub fn put(path: &str, body: &str) -> ApiCall {
    ApiCall::new(&CLUSTER, "PUT", path).body(body)
}

pub fn patch(path: &str, body: &str) -> ApiCall {
    ApiCall::new(&CLUSTER, "PATCH", path).body(body)
}

pub fn delete(path: &str) -> ApiCall {
    ApiCall::new(&CLUSTER, "DELETE", path)
}

/// Creates an event in test mode on the shared cluster, and returns its ID.
#[track_caller]
pub fn create_event(name: &str) -> u64 {
    let query = format!("name={name}&test_mode=true&buyer_limit=4&dedupe=true");
    let created = post(&format!("/v1/events?{query}"), HALL).send(0);
    assert_eq!(created.status, 201, "{}", created.text());
    let event = created.json()["event_id"].as_u64().unwrap();
    // Each node learns of it from the log.
    let path = format!("/v1/events/{event}");
    for node in 0..CLUSTER.nodes().len() {
        until("every node knows the event", || (get(&path).send(node).status == 200).then_some(()));
    }
    event
}

/// Calls `poll` until it returns a value. Panics after [`TIMEOUT`].
#[track_caller]
pub fn until<T>(condition: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    while start.elapsed() < TIMEOUT {
        if let Some(found) = poll() {
            return found;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    panic!("timed out waiting until {condition}");
}

impl ApiCall {
    /// Builds a request with the cluster's operator key.
    pub fn new(cluster: &LocalCluster, method: &'static str, path: &str) -> ApiCall {
        let key = format!("Bearer {}", cluster.operator_key());
        ApiCall::anonymous(method, path).header("authorization", &key)
    }

    pub fn anonymous(method: &'static str, path: &str) -> ApiCall {
        ApiCall { method, path: path.to_owned(), redirects_max: 10, headers: Vec::new(), body: Vec::new() }
    }

    pub fn header(mut self, name: &'static str, value: &str) -> ApiCall {
        self.headers.push((name, value.to_owned()));
        self
    }

    pub fn without_redirects(mut self) -> ApiCall {
        self.redirects_max = 0;
        self
    }

    pub fn body(self, body: &str) -> ApiCall {
        self.bytes(body.as_bytes())
    }

    pub fn bytes(mut self, body: &[u8]) -> ApiCall {
        self.body = body.to_vec();
        self
    }

    /// Sends the request to a node of the shared cluster.
    #[track_caller]
    pub fn send(self, node: usize) -> Reply {
        self.send_to(&CLUSTER.nodes()[node].http_address)
    }

    #[track_caller]
    pub fn send_to(self, address: &str) -> Reply {
        let mut response = self.stream(address);
        Reply {
            status: response.status().as_u16(),
            headers: response.headers().clone(),
            body: response.body_mut().read_to_vec().unwrap(),
        }
    }

    /// Sends the request, and returns as soon as the response headers arrive.
    #[track_caller]
    pub fn stream(self, address: &str) -> Response<Body> {
        let ApiCall { method, path, headers, redirects_max, body } = self;
        let config = Agent::config_builder()
            .timeout_global(Some(TIMEOUT))
            .max_redirects(redirects_max)
            .http_status_as_error(false);
        let mut request = Request::builder().method(method).uri(format!("http://{address}{path}"));
        for (name, value) in headers {
            request = request.header(name, value);
        }
        let agent = config.build().new_agent();
        let response = if matches!(method, "GET" | "DELETE") {
            agent.run(request.body(()).unwrap())
        } else {
            agent.run(request.body(body).unwrap())
        };
        response.unwrap_or_else(|error| panic!("{method} {path}: {error}"))
    }
}

pub struct Reply {
    pub status: u16,
    pub headers: HeaderMap,
    pub body: Vec<u8>,
}

impl Reply {
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    #[track_caller]
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|error| panic!("{error}: {}", self.text()))
    }

    /// Checks that the body is a problem document (RFC 9457), and returns its `reason`.
    #[track_caller]
    pub fn problem_reason(&self) -> String {
        assert_eq!(self.header("content-type"), "application/problem+json");
        let problem = self.json();
        assert_eq!(problem["status"], self.status, "{problem}");
        problem["reason"].as_str().unwrap().to_owned()
    }

    #[track_caller]
    pub fn header(&self, name: &str) -> &str {
        let value = self.headers.get(name);
        let value = value.unwrap_or_else(|| panic!("no {name}: {}", self.text()));
        value.to_str().unwrap()
    }
}

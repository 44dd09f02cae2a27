//! A blocking client for a node's HTTP API. Each error becomes one line, which names the unreachable node or quotes the
//! cluster's error.

use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail};
use onsale_api::operation::{ClientOperation, Outgoing, PathParameter};
use onsale_api::problem::{Problem, Reason};
use onsale_auth::trust::Trust;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use ureq::http::{Request, Response};
use ureq::{Agent, Body};

use crate::{errors, files};

/// Longer than the server's own timeout, so that its error response can arrive.
const CALL_TIMEOUT: Duration = Duration::from_secs(40);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const ELECTION_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone)]
pub struct Client {
    timeout: Duration,
    agent: Agent,
    url: String,
    key: String,
    /// With a client certificate, no API key is needed.
    has_certificate: bool,
    idempotency_key: Option<String>,
    waits_for_leader: bool,
}

impl Client {
    pub fn new(url: &str, key: &str, trust: Trust<'_>, idempotency_key: Option<&str>) -> Result<Client> {
        let url = url.trim_end_matches('/');
        let is_https = url.starts_with("https://");
        if !is_https && !url.starts_with("http://") {
            bail!("--url: {url:?} is not a valid URL, such as https://127.0.0.1:7200");
        }
        if !key.bytes().all(|byte| byte.is_ascii_graphic()) {
            bail!("--key contains invalid characters. Check it for spaces and line breaks");
        }
        let options = onsale_outbound::Options {
            tls: is_https.then(|| trust.config()).transpose()?,
            connect_timeout: Some(CONNECT_TIMEOUT),
            ..Default::default()
        };
        let agent = onsale_outbound::agent(onsale_outbound::Destination::ClusterApi, options);
        Ok(Client {
            timeout: CALL_TIMEOUT,
            agent,
            url: url.to_owned(),
            key: key.to_owned(),
            has_certificate: is_https && trust.client_dir.is_some(),
            idempotency_key: idempotency_key.map(str::to_owned),
            waits_for_leader: false,
        })
    }

    /// Returns a client that shares the connections, but has another timeout.
    pub fn with_timeout(&self, timeout: Duration) -> Client {
        Client { timeout, ..self.clone() }
    }

    /// Returns a client that retries a call that an election interrupted. All its calls must be safe to repeat.
    pub(crate) fn with_election_retries(&self) -> Client {
        Client { waits_for_leader: true, ..self.clone() }
    }

    /// Returns a client for the node at `host:port`, with the same scheme, key and trust.
    pub(crate) fn for_address(&self, address: &str) -> Client {
        let (scheme, _) = self.url.split_once("://").unwrap_or_default();
        Client { url: format!("{scheme}://{address}"), ..self.clone() }
    }

    /// Returns the node's metrics. The key is sent only if the node asks for it.
    pub fn metrics(&self) -> Result<String> {
        let request = Request::get(format!("{}/metrics", self.url)).body(())?;
        let mut response = self.run(request).map_err(|error| self.transport_error(&error))?;
        if response.status() == 401 {
            response = self.exchange("GET", "/metrics", &[])?;
        }
        Ok(String::from_utf8(self.read_body(response)?)?)
    }

    fn transport_error(&self, error: &ureq::Error) -> anyhow::Error {
        let hint = hint(&error.to_string());
        anyhow!("cannot reach {}: {error}{hint}", self.url)
    }

    fn run(&self, request: Request<impl ureq::AsSendBody>) -> Result<Response<Body>, ureq::Error> {
        let request = self.agent.configure_request(request);
        self.agent.run(request.timeout_global(Some(self.timeout)).build())
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    pub(crate) fn has_idempotency_key(&self) -> bool {
        self.idempotency_key.is_some()
    }

    pub fn send<O: ClientOperation<Response: DeserializeOwned>>(&self, operation: &O) -> Result<O::Response> {
        self.send_as(operation)
    }

    /// Like `send`, but returns the JSON as the node sent it, including fields that this release does not know.
    pub fn json(&self, operation: &impl ClientOperation) -> Result<Value> {
        self.send_as(operation)
    }

    /// Like `send`, for a caller that has its own type for the response.
    pub(crate) fn send_as<T: DeserializeOwned>(&self, operation: &impl ClientOperation) -> Result<T> {
        self.send_request(&operation.write()?)
    }

    /// Like `send`, but returns `None` for an error with this reason code.
    pub(crate) fn send_optional<O: ClientOperation<Response: DeserializeOwned>>(
        &self,
        reason: &str,
        operation: &O,
    ) -> Result<Option<O::Response>> {
        match self.send(operation) {
            Err(error) if error.downcast_ref::<Problem>().is_some_and(|it| it.reason == reason) => Ok(None),
            result => result.map(Some),
        }
    }

    /// Sends an operation, and discards the response body.
    pub fn execute(&self, operation: &impl ClientOperation) -> Result<()> {
        self.bytes(operation).map(drop)
    }

    pub(crate) fn bytes(&self, operation: &impl ClientOperation) -> Result<Vec<u8>> {
        let request = operation.write()?;
        self.read_body(self.exchange(request.method, &request.path_and_query, &request.body)?)
    }

    pub(crate) fn send_request<T: DeserializeOwned>(&self, request: &Outgoing) -> Result<T> {
        self.read_json(self.exchange(request.method, &request.path_and_query, &request.body)?)
    }

    pub(crate) fn get_bytes(&self, path: &str) -> Result<Vec<u8>> {
        self.read_body(self.exchange("GET", path, &[])?)
    }

    /// Sends a request whose method and path are data, and discards the response body.
    pub fn call(&self, method: &str, path: &str, body: &impl Serialize) -> Result<()> {
        self.read_body(self.exchange(method, path, &serde_json::to_vec(body)?)?).map(drop)
    }

    /// Sends a request. With `waits_for_leader`, it retries "no leader" and "unknown outcome" errors for up to
    /// `ELECTION_TIMEOUT`.
    fn exchange(&self, method: &str, path: &str, body: &[u8]) -> Result<Response<Body>> {
        let deadline = Instant::now() + ELECTION_TIMEOUT;
        let mut key = self.idempotency_key.clone();
        loop {
            let mut response = self.send_once(method, path, body, key.as_deref())?;
            if !self.waits_for_leader || !response.status().is_server_error() || Instant::now() > deadline {
                return Ok(response);
            }
            let text = response.body_mut().read_to_vec()?;
            let interrupted = serde_json::from_slice::<Problem>(&text)
                .ok()
                .filter(|it| it.is(Reason::NoLeader) || it.is(Reason::UnknownOutcome));
            if let Some(problem) = &interrupted {
                // The error's details (`in_the_way`) name the key that the node generated for the first attempt.
                key = key.or_else(|| problem.in_the_way.get("idempotency_key").cloned());
            }
            // Without the original idempotency key, a retry could apply a change twice.
            if interrupted.is_none() || (key.is_none() && method != "GET") {
                // The body was consumed above, so put it back for the caller.
                return Ok(response.map(|_| Body::builder().data(text)));
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
    }

    fn send_once(
        &self,
        method: &str,
        path: &str,
        body: &[u8],
        idempotency_key: Option<&str>,
    ) -> Result<Response<Body>> {
        if self.key.is_empty() && !self.has_certificate {
            bail!("an API key is required. Pass --key or set ONSALE_KEY");
        }
        let mut request = Request::builder().method(method).uri(format!("{}{path}", self.url));
        if !self.key.is_empty() {
            request = request.header("authorization", format!("Bearer {}", self.key));
        }
        if !body.is_empty() {
            request = request.header("content-type", "application/json");
        }
        if let Some(key) = idempotency_key {
            request = request.header("idempotency-key", key);
        }
        let result = if body.is_empty() || method == "GET" {
            self.run(request.body(())?)
        } else {
            self.run(request.body(body)?)
        };
        result.map_err(|error| self.transport_error(&error))
    }

    fn read_json<T: DeserializeOwned>(&self, response: Response<Body>) -> Result<T> {
        let text = self.read_body(response)?;
        serde_json::from_slice(&text).map_err(|error| anyhow!("{} returned an unexpected response: {error}", self.url))
    }

    /// Returns the body of a successful response, and turns any other into an error.
    fn read_body(&self, mut response: Response<Body>) -> Result<Vec<u8>> {
        let status = response.status();
        let text = response
            .body_mut()
            .with_config()
            .limit(files::SAVED_BYTES_MAX as u64)
            .read_to_vec()
            .map_err(|error| anyhow!("cannot read the response from {}: {error}", self.url))?;
        if status.is_success() {
            return Ok(text);
        }
        match serde_json::from_slice::<Problem>(&text) {
            Ok(problem) => Err(errors::for_terminal(problem).into()),
            Err(_) => {
                let text = String::from_utf8_lossy(&text);
                let line = text.lines().next().unwrap_or_default();
                bail!("{} returned status {status}: {line}", self.url)
            }
        }
    }
}

/// Parses a user's text for the path parameter `name`. The error is the one that a node would return.
pub(crate) fn parameter<T: PathParameter>(name: &str, text: &str) -> Result<T> {
    T::parse(name, text).map_err(|problem| errors::for_terminal(problem).into())
}

/// Returns the cause and the remedy for a failed connection, if the error is a known one.
fn hint(error: &str) -> &'static str {
    let mentions = |words: &[&str]| words.iter().any(|word| error.contains(word));
    if mentions(&["UnknownIssuer", "BadSignature"]) {
        ". Its certificate is signed by an unknown CA. Pass the CA certificate with --ca-cert, such as certs/nodes.pem"
    } else if mentions(&["InvalidContentType"]) {
        ". The node does not use TLS. Use --url http://…"
    } else if mentions(&["invalid HTTP version"]) {
        ". This is not a node's HTTP address, and may be its gRPC address. The default HTTP port is 7200"
    } else if mentions(&["CertificateExpired"]) {
        ". Your certificate has expired or is not yet valid. Create a new one with `onsale certs caller KEY_ID`"
    } else if mentions(&["UnknownCA", "DecryptError"]) {
        ". Your certificate belongs to another cluster. Create one for this cluster with `onsale certs caller KEY_ID`"
    } else if mentions(&["not valid for name"]) {
        ". Add the name with `onsale certs node ID --host NAME`"
    } else if mentions(&["certificate expired"]) {
        ". Renew it with `onsale certs node ID`"
    } else {
        ""
    }
}

#[cfg(test)]
mod tests {
    use onsale_mocks::http::{Request, respond};

    use super::*;

    #[test]
    fn an_interrupted_change_is_retried_only_under_its_first_key() {
        let no_leader = Problem::new(Reason::NoLeader, "an election is running");
        let json = |problem: &Problem| serde_json::to_string(problem).unwrap();
        let responses = [
            (503, json(&no_leader.clone().with("idempotency_key", "first"))),
            (504, json(&Problem::unknown_outcome())),
            (200, "7".to_owned()),
            (503, json(&no_leader)),
        ];
        let listener = onsale_mocks::listen();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let node = std::thread::spawn(move || {
            responses.map(|(status, body)| {
                let (stream, _) = listener.accept().unwrap();
                let request = Request::read(&stream).unwrap();
                respond(&stream, status, body).unwrap();
                request.header("idempotency-key") == "first"
            })
        });
        let client = Client::new(&url, "key", Trust::default(), None).unwrap().with_election_retries();
        let request = Outgoing::new("POST", "/v1/events").with_body("end\n".into());
        let post = || client.send_request::<u32>(&request);
        assert_eq!(post().unwrap(), 7);
        let error = post().unwrap_err().to_string();
        assert!(error.contains("an election is running"));
        // Only the two retries of the first call carry its key. The second call gets no key, so it is not retried.
        assert_eq!(node.join().unwrap(), [false, true, true, false]);
    }
}

//! The machines' addresses, and an HTTP client for them. Each seed has a loopback address of its own.

use std::net::{Ipv4Addr, TcpListener};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context as _, Result, ensure};
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde::de::DeserializeOwned;
use serde_json::Value;
use ureq::http::{Request, Response};

use super::TIMEOUT;

pub(crate) const KEY: &str = "the-key-of-the-seeded-operator";
pub(crate) const MACHINES: RangeInclusive<u64> = 1..=6;

pub struct Network {
    host: Ipv4Addr,
    agent: ureq::Agent,
    /// A bit for each machine that is switched on.
    pub booted: AtomicU64,
    /// Keeps other seeds, also those of other processes, off this host.
    _claim: TcpListener,
}

impl Network {
    pub(crate) fn claim() -> Result<Network> {
        let mut rng: StdRng = rand::make_rng();
        let claimed = (0..100).find_map(|_| {
            let [b, c, d] = [(); 3].map(|()| rng.random_range(1..255));
            let host = Ipv4Addr::new(127, b, c, d);
            Some((host, TcpListener::bind((host, 6_100)).ok()?))
        });
        let (host, _claim) = claimed.context("cannot listen on port 6100 of any loopback address")?;
        let config = ureq::Agent::config_builder().proxy(None).max_redirects(0).http_status_as_error(false);
        Ok(Network {
            host,
            agent: config.timeout_global(Some(TIMEOUT / 8)).build().into(),
            booted: AtomicU64::new(0),
            _claim,
        })
    }

    pub(crate) fn partner_address(&self, node: u64) -> String {
        format!("{}:{}", self.host, 6_100 + node)
    }

    pub fn http_address(&self, node: u64) -> String {
        format!("{}:{}", self.host, 6_200 + node)
    }

    pub(crate) fn peer_address(&self, node: u64) -> String {
        format!("{}:{}", self.host, 6_300 + node)
    }

    pub(crate) fn shop_address(&self, node: u64) -> String {
        format!("{}:{}", self.host, 6_400 + node)
    }

    /// Returns the configuration keys that identify a node.
    pub(crate) fn identity_config(&self, node: u64) -> String {
        let peer = self.peer_address(node);
        let partner = self.partner_address(node);
        let http = self.http_address(node);
        format!("id = {node}, peer_address = {peer:?}, partner_address = {partner:?}, http_address = {http:?}")
    }

    /// Picks a running machine round-robin, like a load balancer without health checks.
    pub(crate) fn round_robin(&self, counter: usize) -> Option<u64> {
        let booted = self.booted.load(Ordering::Relaxed);
        let index = counter.checked_rem(booted.count_ones() as usize)?;
        MACHINES.filter(|node| booted & (1 << node) != 0).nth(index)
    }

    pub fn get<T: DeserializeOwned>(&self, node: u64, path: &str) -> Result<T> {
        Ok(serde_json::from_str(&self.send(node, path, None)?)?)
    }

    /// Makes one request, which is a POST if it has a body.
    pub fn send(&self, node: u64, path: &str, body: Option<&Value>) -> Result<String> {
        let url = format!("http://{}{path}", self.http_address(node));
        let key = format!("Bearer {KEY}");
        let headers = [("authorization", key.as_str()), ("content-type", "application/json")];
        let (method, body) = body.map_or(("GET", String::new()), |it| ("POST", it.to_string()));
        let response = self.request(method, &url, &headers, body.as_bytes())?;
        ensure!(response.status().is_success(), "{path} at node {node}: {}", response.body());
        Ok(response.into_body())
    }

    pub fn request(&self, method: &str, url: &str, headers: &[(&str, &str)], body: &[u8]) -> Result<Response<String>> {
        let mut request = Request::builder().method(method).uri(url);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let response = if matches!(method, "GET" | "DELETE") {
            self.agent.run(request.body(())?)?
        } else {
            self.agent.run(request.body(body)?)?
        };
        let (head, mut body) = response.into_parts();
        let text = String::from_utf8_lossy(&body.read_to_vec()?).into_owned();
        Ok(Response::from_parts(head, text))
    }
}

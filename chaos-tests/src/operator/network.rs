//! The machines' addresses, and an HTTP client for them. Each seed has a loopback address of its own.

use std::net::{Ipv4Addr, TcpListener};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context as _, Result, ensure};
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::PATIENCE;

pub const KEY: &str = "the-key-of-the-seeded-operator";
pub const MACHINES: RangeInclusive<u64> = 1..=6;

pub struct Network {
    host: Ipv4Addr,
    agent: ureq::Agent,
    /// A bit for each machine that is switched on.
    pub booted: AtomicU64,
    /// Keeps other seeds, also those of other processes, off this host.
    _claim: TcpListener,
}

impl Network {
    pub fn claim() -> Result<Network> {
        let mut rng: StdRng = rand::make_rng();
        let claimed = (0..100).find_map(|_| {
            let [b, c, d] = [(); 3].map(|()| rng.random_range(1..255));
            let host = Ipv4Addr::new(127, b, c, d);
            Some((host, TcpListener::bind((host, 6_100)).ok()?))
        });
        let (host, _claim) =
            claimed.context("cannot listen on port 6100 of any loopback address")?;
        let config = ureq::Agent::config_builder()
            .proxy(None)
            .http_status_as_error(false);
        Ok(Network {
            host,
            agent: config.timeout_global(Some(PATIENCE / 8)).build().into(),
            booted: AtomicU64::new(0),
            _claim,
        })
    }

    pub fn partner(&self, node: u64) -> String {
        format!("{}:{}", self.host, 6_100 + node)
    }

    pub fn http(&self, node: u64) -> String {
        format!("{}:{}", self.host, 6_200 + node)
    }

    /// Returns the configuration keys that identify a node.
    pub fn keys(&self, node: u64) -> String {
        let peer = format!("{}:{}", self.host, 6_300 + node);
        let (partner, http) = (self.partner(node), self.http(node));
        format!(
            "id = {node}, peer_address = {peer:?}, partner_address = {partner:?}, http_address = {http:?}"
        )
    }

    /// Returns the machines that are switched on in turn, like a load balancer without health checks.
    pub fn balance(&self, turn: usize) -> Option<u64> {
        let booted = self.booted.load(Ordering::Relaxed);
        let index = turn.checked_rem(booted.count_ones() as usize)?;
        MACHINES.filter(|node| booted & (1 << node) != 0).nth(index)
    }

    pub fn get<T: DeserializeOwned>(&self, node: u64, path: &str) -> Result<T> {
        Ok(serde_json::from_str(&self.send(node, path, None)?)?)
    }

    /// Makes one request, which is a POST if it has a body.
    pub fn send(&self, node: u64, path: &str, body: Option<&Value>) -> Result<String> {
        let (url, key) = (
            format!("http://{}{path}", self.http(node)),
            format!("Bearer {KEY}"),
        );
        let mut response = match body {
            Some(body) => self
                .agent
                .post(url)
                .header("authorization", key)
                .send_json(body)?,
            None => self.agent.get(url).header("authorization", key).call()?,
        };
        let text = response.body_mut().read_to_string()?;
        ensure!(
            response.status().is_success(),
            "{path} at node {node}: {text}"
        );
        Ok(text)
    }
}

//! The settings of one shop instance. The program that runs the shop reads them from its own configuration.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;
use tonic::transport::Channel;

/// What an instance needs to start. All instances of a shop need the same URL, partner and secrets.
#[derive(Clone)]
pub struct Config {
    /// The origin at which buyers reach the shop, such as `https://tickets.example`.
    pub public_url: String,
    /// Connections to the partner API of one or more nodes.
    pub nodes: Vec<Channel>,
    /// A key of the shop's partner.
    pub api_key: String,
    /// The first secret seals new tokens, and every secret opens them.
    pub secrets: Vec<Vec<u8>>,
    /// The proxies whose `X-Forwarded-For` header is trusted.
    pub trusted_proxies: Vec<IpNet>,
    /// Multiplies every rate limit. Zero disables the limits.
    pub limit_factor: u32,
    /// The maximum number of open connections, unless the limit of open files allows fewer.
    pub connections_max: usize,
}

impl Config {
    /// Returns whether the shop's URL is meant for other machines.
    pub fn is_published(&self) -> bool {
        let url: hyper::Uri = self.public_url.parse().unwrap_or_default();
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        host != "localhost" && !host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }

    /// Trusts a proxy on this machine if none is listed. Buyers of a published shop come over loopback only through one.
    pub fn trust_local_proxy(&mut self) {
        if self.trusted_proxies.is_empty() && self.is_published() {
            let local: [IpAddr; 2] = [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()];
            self.trusted_proxies = local.map(IpNet::from).into();
        }
    }
}

impl Default for Config {
    fn default() -> Config {
        Config {
            public_url: String::new(),
            nodes: Vec::new(),
            api_key: String::new(),
            secrets: Vec::new(),
            trusted_proxies: Vec::new(),
            limit_factor: 1,
            connections_max: 4096,
        }
    }
}

//! The built-in HTTPS of a single node.
//!
//! ```text
//! port 443 ── listener ── sites ─┬─► the shop, in this process
//!                                └─► the console's server, over loopback
//! port 80  ── listener ── sites ───► challenges and redirects
//! renewal (a task for each host) ── acme ── store
//! ```

mod acme;
mod identifier;
mod listener;
mod renewal;
mod sites;
pub mod store;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::TcpListener;
use std::sync::Arc;

use anyhow::{Context as _, anyhow};
use onsale_cluster::socket::listen;
use onsale_platform::Subjects;
use rustls::ServerConfig;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::sync::watch;

use self::acme::Acme;
use self::sites::Sites;
use self::store::{Certificate, Store};
use crate::config::Config;
use crate::config::https::Site;
use crate::task::spawn;

/// A domain that this node serves.
#[derive(Debug)]
struct Host {
    name: String,
    site: Site,
    certificate: watch::Sender<Option<Certificate>>,
    /// The token of the current challenge, and its response.
    challenge: watch::Sender<Option<(String, String)>>,
}

#[derive(Debug)]
struct Hosts(BTreeMap<String, Arc<Host>>);

impl Hosts {
    fn load(sites: BTreeMap<String, Site>, store: &Store) -> Hosts {
        let hosts = sites.into_iter().map(|(name, site)| {
            let host = Host {
                name: name.clone(),
                site,
                certificate: watch::Sender::new(store.certificate(&name)),
                challenge: watch::Sender::new(None),
            };
            (name, Arc::new(host))
        });
        Hosts(hosts.collect())
    }

    fn find(&self, authority: &str) -> Option<&Arc<Host>> {
        let name = authority.split(':').next()?.trim_end_matches('.');
        self.0.get(&name.to_ascii_lowercase())
    }
}

impl ResolvesServerCert for Hosts {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let certificate = self.find(hello.server_name()?)?.certificate.borrow();
        certificate.as_ref().map(|it| Arc::clone(&it.key))
    }
}

/// Serves both ports if HTTPS is enabled. Returns the listener on which the console's server gets its requests.
pub fn start(
    config: &Config,
    admin: &Arc<Subjects>,
    shop: watch::Receiver<Option<onsale_shop::Server>>,
    stopping: watch::Receiver<bool>,
) -> anyhow::Result<Option<TcpListener>> {
    let https = &config.https;
    if !https.enabled {
        return Ok(None);
    }
    let store = Store::new(&config.node.data_dir, &https.acme_directory);
    let hosts = Arc::new(Hosts::load(https.hosts(config)?, &store));
    let acme = Arc::new(Acme::new(https, store).context("https.acme_ca_cert")?);
    let console = listen("127.0.0.1:0")?;
    let settings = config.shop.settings()?;
    let sites = Arc::new(Sites { hosts: Arc::clone(&hosts), shop, settings, console: console.local_addr()? });
    let mut tls = ServerConfig::builder_with_provider(onsale_tls::cryptography())
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_cert_resolver(Arc::clone(&hosts) as _);
    tls.alpn_protocols = vec![b"http/1.1".to_vec()];
    for (key, address, tls) in
        [("https.address", &https.address, Some(Arc::new(tls))), ("https.http_address", &https.http_address, None)]
    {
        let socket = tokio::net::TcpListener::from_std(bind(key, address)?)?;
        spawn(listener::serve(socket, tls, Arc::clone(&sites), stopping.clone()));
    }
    for host in hosts.0.values() {
        spawn(renewal::run(Arc::clone(host), Arc::clone(&acme), Arc::clone(admin)));
    }
    Ok(Some(console))
}

/// Listens on the address of the setting `key`. Needs a runtime.
pub fn bind(key: &str, address: &str) -> anyhow::Result<TcpListener> {
    let without_ipv6 = |error: io::Error| match address.strip_prefix("[::]:") {
        Some(port) if error.kind() != ErrorKind::AddrInUse => listen(format!("0.0.0.0:{port}")),
        _ => Err(error),
    };
    listen(address).or_else(without_ipv6).map_err(|error| {
        let reason = match error.kind() {
            ErrorKind::AddrInUse => {
                "the port is in use. Find the program with `ss -ltnp`, and stop it. To keep a web server, use it as a \
                 reverse proxy: see docs/operator/deploy.md"
                    .into()
            }
            ErrorKind::PermissionDenied => {
                "a port below 1024 needs CAP_NET_BIND_SERVICE. Use the package's systemd unit".into()
            }
            _ => error.to_string(),
        };
        anyhow!("cannot listen on {address} ({key}): {reason}")
    })
}

//! Runs the storefront inside a node. It calls the partner API like any other partner, but over in-memory connections.
//!
//! An unconfigured shop starts lazily: it only binds its port until the first visitor arrives. A cluster that never
//! uses the shop therefore creates no partner, API key or master key for it.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use futures::FutureExt as _;
use onsale_admin::ShopLinks;
use onsale_cluster::Cluster;
use onsale_cluster::components::{InboundConnection, Io};
use onsale_connections::{Admitted, Port};
use onsale_platform::Subjects;
use onsale_shop::{Connection, Handshake, Server, StartupState};
use onsale_tls::{Listener, Tls};
use prometheus::Registry;
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, Interest};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};

use super::{Dial, channel, listen, print_url};
use crate::config::ShopConfig;
use crate::task::spawn;

/// The number of consecutive ports to try, starting at the default one.
const DEFAULT_PORTS: u16 = 50;
/// The shop needs several connections, because a node limits the concurrent calls on each.
const CONNECTIONS: usize = 4;
const BUFFER_BYTES: usize = 256 << 10;
/// The first failures are not logged, because an election or a starting node is the likely cause.
const QUIET_ATTEMPTS: u32 = 8;
const SHORT_PAUSE: Duration = Duration::from_millis(250);
const LONG_PAUSE: Duration = Duration::from_secs(10);

/// The parts of a node that its shop uses.
pub struct Node {
    pub admin: Arc<Subjects>,
    pub cluster: Cluster,
    pub in_process: mpsc::Sender<InboundConnection>,
    pub tls: Option<Arc<Tls>>,
    pub registry: Registry,
    pub stopping: watch::Receiver<bool>,
    /// Receives the shop while it runs, for the built-in HTTPS.
    pub running: watch::Sender<Option<Server>>,
    /// With the built-in HTTPS, buyers need no proxy to reach the shop.
    pub has_https: bool,
}

/// Binds the shop's port, prints its URL, and runs it until the node shuts down.
pub fn start(config: &ShopConfig, node: Node) -> anyhow::Result<()> {
    if !config.enabled {
        // The shop may run in a process of its own.
        let settings = config.settings().ok();
        if let Some(settings) = settings.filter(|it| !it.public_url.is_empty()) {
            node.admin.node.link_to_shop(links(&settings));
        }
        return Ok(());
    }
    // The shop uses the node's clock, whose confirmed time lags until a clock jump has been confirmed.
    let (apparent, confirmed) = (Arc::clone(node.cluster.clock()), Arc::clone(node.cluster.clock()));
    let clock = onsale_shop::HostClock {
        now_ms: Box::new(move || apparent.now_ms()),
        confirmed_ms: Box::new(move || confirmed.confirmed_ms()),
    };
    clock.install();
    let mut settings = config.settings()?;
    if !node.has_https {
        settings.trust_local_proxy();
    }
    let Some((listener, address)) = bind(config)? else {
        tracing::warn!("the shop is not running, because its port is in use. Set shop.address");
        return Ok(());
    };
    let scheme = if node.tls.is_some() { "https" } else { "http" };
    print_url(&mut settings, scheme, &address);
    node.admin.node.link_to_shop(links(&settings));
    let is_lazy = *config == ShopConfig::default();
    spawn(async move {
        if let Err(error) = node.run(settings, listener, is_lazy).await {
            tracing::error!(%error, "the shop has stopped");
        }
    });
    Ok(())
}

fn links(settings: &onsale_shop::Config) -> ShopLinks {
    ShopLinks {
        url: settings.public_url.clone(),
        is_public: settings.is_published(),
        secret: settings.secrets.first().cloned(),
        preview_path: |secret, event, until| onsale_shop::preview_path(secret, event.0, until),
    }
}

/// Returns the listener and its address. A port in use is an error only if the operator chose the address.
fn bind(config: &ShopConfig) -> anyhow::Result<Option<(TcpListener, String)>> {
    let address = &config.address;
    if *address != ShopConfig::default().address {
        let listener = listen(address).with_context(|| format!("cannot listen on shop.address {address}"))?;
        return Ok(Some((listener, address.clone())));
    }
    let first: SocketAddr = address.parse()?;
    // A proxy would not find the shop on another port.
    let ports = if config.public_url.is_empty() { DEFAULT_PORTS } else { 1 };
    let mut addresses = (0..ports).map(|offset| SocketAddr::new(first.ip(), first.port() + offset));
    Ok(addresses.find_map(|address| Some((listen(address).ok()?, address.to_string()))))
}

impl Node {
    async fn run(self, settings: onsale_shop::Config, mut listener: TcpListener, is_lazy: bool) -> anyhow::Result<()> {
        if is_lazy {
            // SAFETY: the listener owns its descriptor, and nothing can close it while `idle` owns the listener.
            let idle = unsafe { AsyncFd::register_with_interest(listener, Interest::READABLE) }?;
            idle.readable().await?.retain_ready();
            listener = idle.into_inner();
        }
        let starting = StartupState::new(&self.registry).map_err(anyhow::Error::msg)?;
        // `serve` returns when links are revoked, and is then restarted with new credentials on the same socket.
        loop {
            let copy = tokio::net::TcpListener::from_std(listener.try_clone()?)?;
            let mut serving = self.serve(settings.clone(), copy, starting.clone()).boxed();
            let mut stopping = self.stopping.clone();
            tokio::select! {
                biased;
                () = stopping.wait_for(|it| *it).map(drop) => {
                    // A proxy must find the port closed while the last requests finish.
                    drop(listener);
                    return serving.await;
                }
                result = &mut serving => result?,
            }
        }
    }

    /// Serves until the node shuts down, or until links are revoked, which changes the derived key and secret.
    async fn serve(
        &self,
        mut settings: onsale_shop::Config,
        listener: tokio::net::TcpListener,
        starting: StartupState,
    ) -> anyhow::Result<()> {
        let (cluster, mut versions) = (self.cluster.clone(), self.cluster.map_version());
        let revocations = move || {
            let map = cluster.map();
            map.keyring.as_ref().map_or(0, |it| it.link_revocations)
        };
        let before = revocations();
        let mut attempts = 0;
        while let Err(error) = self.add_credentials(&mut settings).await {
            attempts += 1;
            if attempts < QUIET_ATTEMPTS {
                sleep(SHORT_PAUSE).await;
            } else {
                tracing::warn!(%error, "cannot start the shop yet; retrying");
                starting.fail();
                _ = timeout(LONG_PAUSE, self.refuse_visitors(&listener, &starting)).await;
            }
        }
        for _ in 0..CONNECTIONS {
            settings.nodes.push(channel("localhost", self.dial())?);
        }
        let (admin, api_key) = (Arc::clone(&self.admin), settings.api_key.clone());
        let server = Server::start(settings, starting).map_err(anyhow::Error::msg)?;
        let mut stopping = self.stopping.clone();
        let stop = async move {
            while revocations() == before {
                let changed = async {
                    admin.team.admit_shop(&api_key).await;
                    versions.changed().await
                };
                tokio::select! {
                    Ok(()) = changed => {}
                    () = stopping.wait_for(|it| *it).map(drop) => break,
                }
            }
        };
        let running = self.running.clone();
        running.send_replace(Some(server.clone()));
        let stop = stop.map(move |()| drop(running.send_replace(None)));
        server.serve(listener, Port::Shop, self.handshake(), stop.boxed()).await;
        Ok(())
    }

    /// Adds the key and the secret, unless they are configured.
    async fn add_credentials(&self, settings: &mut onsale_shop::Config) -> anyhow::Result<()> {
        while !self.cluster.ready() || self.admin.node.is_recovering_by_itself() {
            sleep(SHORT_PAUSE).await;
        }
        // Even with both configured, buyers' contact details need the master key.
        let master = self.admin.node.shop_master().await?;
        if settings.api_key.is_empty() {
            settings.api_key = self.admin.node.shop_key(&master).await?;
        }
        if settings.secrets.is_empty() {
            let secret = onsale_delivery::links::secret(&master);
            settings.secrets.push(secret.into());
        }
        Ok(())
    }

    /// Sends an error page to one visitor at a time, so that nobody hangs while the shop cannot start.
    async fn refuse_visitors(&self, listener: &tokio::net::TcpListener, starting: &StartupState) {
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                sleep(SHORT_PAUSE).await;
                continue;
            };
            let refuse = async {
                let mut connection = accept(self.tls.clone(), stream).await?;
                let mut request = Vec::with_capacity(8 << 10);
                connection.read_buf(&mut request).await?;
                connection.write_all(starting.refuse(&request).as_bytes()).await?;
                connection.shutdown().await?;
                tokio::io::copy(&mut connection, &mut tokio::io::sink()).await
            };
            _ = timeout(SHORT_PAUSE, refuse).await;
        }
    }

    fn dial(&self) -> Dial {
        let in_process = self.in_process.clone();
        Arc::new(move || connect(in_process.clone()).boxed())
    }

    fn handshake(&self) -> Option<Handshake> {
        let tls = self.tls.clone()?;
        Some(Arc::new(move |stream: Admitted<TcpStream>| {
            accept(Some(Arc::clone(&tls)), stream)
                .map(|result| result.map(|it| Box::new(it) as Box<dyn Connection>))
                .boxed()
        }))
    }
}

async fn connect(in_process: mpsc::Sender<InboundConnection>) -> io::Result<Box<dyn Io>> {
    let (client, server) = tokio::io::duplex(BUFFER_BYTES);
    in_process.send(InboundConnection::plain(server)).await.map_err(|_| io::ErrorKind::ConnectionRefused)?;
    Ok(Box::new(client))
}

async fn accept(tls: Option<Arc<Tls>>, stream: impl Io) -> io::Result<InboundConnection> {
    match tls {
        Some(tls) => tls.accept(Listener::Http, InboundConnection::plain(stream)).await,
        None => Ok(InboundConnection::plain(stream)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn taken_port_is_an_error_only_if_it_was_chosen() {
        let mut config = ShopConfig::default();
        let [first, second] = [(); 2].map(|()| bind(&config).unwrap().unwrap());
        assert_ne!(first.1, second.1);
        let taken = listen("127.0.0.1:0").unwrap();
        config.address = taken.local_addr().unwrap().to_string();
        let error = bind(&config).unwrap_err().to_string();
        assert!(error.contains("shop.address"));
    }
}

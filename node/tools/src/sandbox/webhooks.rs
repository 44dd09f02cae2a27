//! Delivers webhooks to the nodes, and retries each until a node accepts it. As at real providers, they may overtake
//! one another.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::{Context as _, bail};
use onsale_cluster::components::Net;
use onsale_payments::sandbox::PaymentStatus;
use onsale_payments::signature::standard;
use onsale_units::lock;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::ledger::Delivery;
use super::now_s;
use crate::load::connect::Tcp;
use crate::load::http::Connection;

/// The maximum number of undelivered webhooks. Further ones are dropped, and nodes poll for those payments.
const QUEUE: usize = 65_536;
/// Each connection carries one webhook at a time, and is busy until the node has committed it.
const CONNECTIONS: usize = 256;
const TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between retries doubles, up to `PAUSE_MAX`.
const RETRIES: u32 = 20;
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// A node's webhook endpoint.
#[derive(Clone)]
pub struct Target {
    net: Arc<dyn Net>,
    address: String,
    path: String,
}

impl Target {
    pub fn new(url: &str, ca_cert: Option<&Path>) -> anyhow::Result<Target> {
        let (scheme, rest) = url.split_once("://").unwrap_or_default();
        let net: Arc<dyn Net> = match scheme {
            "http" => Arc::new(Tcp),
            "https" => {
                let ca_cert = ca_cert.context("an https:// URL requires --ca-cert, such as certs/nodes.pem")?;
                let client = onsale_tls::Client::new(Arc::new(Tcp), ca_cert, None);
                let client = client.with_context(|| ca_cert.display().to_string())?;
                Arc::new(client.for_http_1())
            }
            _ => bail!("the URL must begin with http:// or https://"),
        };
        let (address, path) = rest.split_once('/').context("the URL has no path")?;
        if !address.contains(':') {
            bail!("the URL needs a port, such as {scheme}://{address}:7200/{path}");
        }
        Ok(Target { net, address: address.to_owned(), path: format!("/{path}") })
    }
}

pub struct Webhooks {
    targets: Vec<Target>,
    secret: Vec<u8>,
    queue: Semaphore,
    connections: Semaphore,
    /// Idle connections, each with the index of its target.
    idle: Mutex<Vec<(usize, Connection)>>,
}

impl Webhooks {
    pub fn new(targets: Vec<Target>, secret: Vec<u8>) -> Arc<Webhooks> {
        Arc::new(Webhooks {
            targets,
            secret,
            queue: Semaphore::new(QUEUE),
            connections: Semaphore::new(CONNECTIONS),
            idle: Mutex::default(),
        })
    }

    /// Sends a payment's status as `delivery` specifies. The task runs on the caller's HTTP worker.
    pub fn notify(self: &Arc<Self>, status: &PaymentStatus, delivery: Delivery) {
        let (delay_s, times) = match delivery {
            Delivery::Normal => (0, 1),
            Delivery::Twice => (0, 2),
            Delivery::Late(delay_s) => (delay_s, 1),
            Delivery::Lost => return,
        };
        for _ in 0..times {
            let id = format!("msg_{}_{}", status.payment, status.charges.len());
            let body = serde_json::to_string(status).unwrap_or_default();
            actix_web::rt::spawn(Arc::clone(self).deliver(id, body, delay_s));
        }
    }

    async fn deliver(self: Arc<Self>, id: String, body: String, delay_s: u64) {
        let Ok(_slot) = self.queue.try_acquire() else {
            return;
        };
        if delay_s > 0 {
            sleep(Duration::from_secs(delay_s)).await;
        }
        for retry in 0..=RETRIES {
            if self.try_each_node(&id, &body).await {
                return;
            }
            sleep(Duration::from_secs(1 << retry).min(PAUSE_MAX)).await;
        }
    }

    /// Tries an idle connection, and then a new one to each node. Returns whether a node accepted the webhook.
    async fn try_each_node(&self, id: &str, body: &str) -> bool {
        let _permit = self.connections.acquire().await;
        let (idle_target, mut idle_connection) = self.idle().pop().unzip();
        for step in 0..=self.targets.len() {
            let at = (idle_target.unwrap_or(1) + step) % self.targets.len();
            if let Ok(Some(())) = timeout(TIMEOUT, self.send(at, idle_connection.take(), id, body)).await {
                return true;
            }
        }
        false
    }

    async fn send(&self, at: usize, open: Option<Connection>, id: &str, body: &str) -> Option<()> {
        let Target { net, address, path } = &self.targets[at];
        let mut connection = match open {
            Some(open) => open,
            None => Connection::over(net.dial(address).await.ok()?),
        };
        let (timestamp, length) = (now_s().to_string(), body.len());
        let signature = standard::sign(&self.secret, id, &timestamp, body.as_bytes());
        let request = format!(
            "POST {path} HTTP/1.1\r\nhost: {address}\r\ncontent-type: application/json\r\n\
             content-length: {length}\r\nwebhook-id: {id}\r\nwebhook-timestamp: {timestamp}\r\n\
             webhook-signature: {signature}\r\n\r\n{body}"
        );
        let response = connection.exchange(&request).await.ok()?;
        let is_accepted = response.status().starts_with('2');
        if is_accepted && response.is_complete {
            self.idle().push((at, connection));
        }
        is_accepted.then_some(())
    }

    fn idle(&self) -> MutexGuard<'_, Vec<(usize, Connection)>> {
        lock(&self.idle)
    }
}

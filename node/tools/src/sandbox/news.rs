//! Delivers webhooks to the nodes, and retries each until a node accepts it. As at real providers, they may overtake
//! one another.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, bail};
use cluster::components::Net;
use payments::sandbox::Standing;
use payments::signature::standard;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::books::Way;
use super::now_s;
use crate::load::connect::Tcp;
use crate::load::http::Connection;

/// Undelivered webhooks. Further ones are dropped, and nodes poll for those payments.
const QUEUE: usize = 65_536;
/// Each connection carries one webhook at a time, until that is in the log.
const CONNECTIONS: usize = 256;
const ANSWER_LIMIT: Duration = Duration::from_secs(10);
/// The pause between retries doubles, up to `PAUSE_MAX`.
const RETRIES: u32 = 20;
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// Where a node takes news.
#[derive(Clone)]
pub struct Target {
    net: Arc<dyn Net>,
    address: String,
    path: String,
}

impl Target {
    pub fn new(url: &str, authority: Option<&Path>) -> anyhow::Result<Target> {
        let (scheme, rest) = url.split_once("://").unwrap_or_default();
        let net: Arc<dyn Net> = match scheme {
            "http" => Arc::new(Tcp),
            "https" => {
                let authority = authority
                    .context("an https:// URL requires --ca-cert, such as certs/nodes.pem")?;
                let client = tls::Client::new(Arc::new(Tcp), authority, None);
                Arc::new(
                    client
                        .with_context(|| authority.display().to_string())?
                        .for_http_1(),
                )
            }
            _ => bail!("the URL must begin with http:// or https://"),
        };
        let (address, path) = rest.split_once('/').context("the URL has no path")?;
        if !address.contains(':') {
            bail!("the URL needs a port, such as {scheme}://{address}:7200/{path}");
        }
        Ok(Target {
            net,
            address: address.to_owned(),
            path: format!("/{path}"),
        })
    }
}

pub struct News {
    targets: Vec<Target>,
    secret: Vec<u8>,
    queue: Semaphore,
    turns: Semaphore,
    /// Each with the index of its target.
    idle: Mutex<Vec<(usize, Connection)>>,
}

impl News {
    pub fn new(targets: Vec<Target>, secret: Vec<u8>) -> Arc<News> {
        Arc::new(News {
            targets,
            secret,
            queue: Semaphore::new(QUEUE),
            turns: Semaphore::new(CONNECTIONS),
            idle: Mutex::default(),
        })
    }

    /// Reports the state of a payment, as reliably as `way` allows. The caller's HTTP worker sends it.
    pub fn tell(self: &Arc<Self>, standing: &Standing, way: Way) {
        let (late_s, times) = match way {
            Way::Straight => (0, 1),
            Way::Twice => (0, 2),
            Way::Late(late_s) => (late_s, 1),
            Way::Lost => return,
        };
        for _ in 0..times {
            let id = format!("msg_{}_{}", standing.payment, standing.charges.len());
            let body = serde_json::to_string(standing).unwrap_or_default();
            actix_web::rt::spawn(Arc::clone(self).deliver(id, body, late_s));
        }
    }

    async fn deliver(self: Arc<Self>, id: String, body: String, late_s: u64) {
        let Ok(_place) = self.queue.try_acquire() else {
            return;
        };
        if late_s > 0 {
            sleep(Duration::from_secs(late_s)).await;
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
        let _turn = self.turns.acquire().await;
        let (first, mut open) = self.idle().pop().unzip();
        for step in 0..=self.targets.len() {
            let at = (first.unwrap_or(1) + step) % self.targets.len();
            if let Ok(Some(())) = timeout(ANSWER_LIMIT, self.send(at, open.take(), id, body)).await
            {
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
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

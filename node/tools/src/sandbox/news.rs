//! News on their way to the nodes: tried again and again until one takes them.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use cluster::components::Net;
use http_body_util::{BodyExt as _, Full};
use hyper::Request;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use payments::sandbox::Standing;
use payments::signature::standard;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::books::Way;
use super::now_s;
use crate::load::connect::Tcp;

/// News that wait. Beyond this they are lost, and nodes ask.
const QUEUE: usize = 65_536;
/// Connections to the nodes: news that are under way at once, each until it is in the log.
const LANES: usize = 256;
const ANSWER_LIMIT: Duration = Duration::from_secs(10);
/// Tries of one piece of news, each after twice as long as the one before, up to half a minute.
const TRIES: u32 = 20;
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

struct Item {
    id: String,
    body: Bytes,
    tried: u32,
}

pub struct News {
    lanes: Vec<mpsc::Sender<Item>>,
}

impl News {
    /// Starts on the runtime of the caller.
    pub fn start(targets: Vec<Target>, secret: Vec<u8>) -> News {
        let lane = |_| {
            let (sender, items) = mpsc::channel(QUEUE / LANES);
            let again = sender.clone();
            actix_web::rt::spawn(deliver(items, again, targets.clone(), secret.clone()));
            sender
        };
        News {
            lanes: (0..LANES).map(lane).collect(),
        }
    }

    /// Tells how a payment stands, as well as `way` lets it.
    pub fn tell(&self, standing: &Standing, way: Way) {
        let body: Bytes = serde_json::to_vec(standing).unwrap_or_default().into();
        let lane = standing.payment.bytes().map(usize::from).sum::<usize>() % LANES;
        let Some(lane) = self.lanes.get(lane).cloned() else {
            return;
        };
        let id = format!("msg_{}_{}", standing.payment, standing.charges.len());
        let (late_s, times) = match way {
            Way::Straight => (0, 1),
            Way::Twice => (0, 2),
            Way::Late(late_s) => (late_s, 1),
            Way::Lost => return,
        };
        let items = (0..times).map(|_| Item {
            id: id.clone(),
            body: body.clone(),
            tried: 0,
        });
        for item in items {
            send_after(Duration::from_secs(late_s), &lane, item);
        }
    }
}

fn send_after(pause: Duration, lane: &mpsc::Sender<Item>, item: Item) {
    if pause.is_zero() {
        // A full lane loses them: nodes ask for what they do not hear.
        let _ = lane.try_send(item);
        return;
    }
    let lane = lane.clone();
    tokio::spawn(async move {
        sleep(pause).await;
        let _ = lane.try_send(item);
    });
}

/// One connection at a time, kept as long as it answers.
async fn deliver(
    mut items: mpsc::Receiver<Item>,
    again: mpsc::Sender<Item>,
    targets: Vec<Target>,
    secret: Vec<u8>,
) {
    let mut connection: Option<(usize, SendRequest<Full<Bytes>>)> = None;
    let mut next = 0;
    while let Some(item) = items.recv().await {
        let mut taken = false;
        for _ in 0..=targets.len() {
            let (at, mut sender) = match connection.take() {
                Some(open) => open,
                None => {
                    next = (next + 1) % targets.len();
                    match connect(&targets[next]).await {
                        Some(sender) => (next, sender),
                        None => continue,
                    }
                }
            };
            let sent = timeout(
                ANSWER_LIMIT,
                send(&mut sender, &targets[at], &item, &secret),
            );
            if let Ok(Some(status)) = sent.await {
                taken = (200..300).contains(&status);
                connection = Some((at, sender)).filter(|_| taken);
            }
            if taken {
                break;
            }
        }
        if !taken && item.tried < TRIES {
            let pause = Duration::from_secs(1 << item.tried.min(10)).min(PAUSE_MAX);
            let tried = item.tried + 1;
            send_after(pause, &again, Item { tried, ..item });
        }
    }
}

async fn connect(target: &Target) -> Option<SendRequest<Full<Bytes>>> {
    let stream = timeout(ANSWER_LIMIT, target.net.dial(&target.address)).await;
    let stream = stream.ok()?.ok()?;
    let (sender, connection) = handshake(TokioIo::new(stream)).await.ok()?;
    tokio::spawn(connection);
    Some(sender)
}

/// Returns the status of the answer.
async fn send(
    sender: &mut SendRequest<Full<Bytes>>,
    target: &Target,
    item: &Item,
    secret: &[u8],
) -> Option<u16> {
    let timestamp = now_s().to_string();
    let signature = standard::sign(secret, &item.id, &timestamp, &item.body);
    let request = Request::post(&target.path)
        .header("host", &target.address)
        .header("content-type", "application/json")
        .header("webhook-id", &item.id)
        .header("webhook-timestamp", timestamp)
        .header("webhook-signature", signature)
        .body(Full::new(item.body.clone()))
        .ok()?;
    sender.ready().await.ok()?;
    let answer = sender.send_request(request).await.ok()?;
    let status = answer.status().as_u16();
    // Else the connection cannot be used again.
    answer.into_body().collect().await.ok()?;
    Some(status)
}

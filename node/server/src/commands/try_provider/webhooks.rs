//! Observes a provider's webhooks: by receiving them in place of a node, or in the metrics of running nodes.

use std::net::TcpListener;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use actix_web::http::StatusCode;
use actix_web::web::{self, Bytes, Data};
use actix_web::{App, HttpRequest, HttpResponse, HttpServer};
use anyhow::{Context as _, bail, ensure};
use onsale_engine::providers::Real;
use payments::PaymentId;
use payments::account::wire::Message;
use payments::account::{Failure, Heard};

use super::Args;
use crate::config::Config;

const ADVICE: &str = "Check the account's webhook secret, keys and permissions, and the clock";

pub enum Receiver {
    Here(Data<Inbox>),
    Nodes { urls: Vec<String>, before: [u64; 2] },
    Unavailable,
}

pub struct Inbox {
    real: Arc<Real>,
    seen: Mutex<Seen>,
}

#[derive(Default)]
struct Seen {
    /// The newest test payment that a webhook was about. Their IDs grow with time.
    payment: Option<PaymentId>,
    rejection: Option<Failure>,
}

impl Receiver {
    pub fn open(args: &Args, real: &Arc<Real>) -> anyhow::Result<Self> {
        let provider = &args.named.provider;
        if let Some(address) = args.listen {
            let socket = TcpListener::bind(address);
            let socket = socket.with_context(|| {
                format!("cannot listen on {address}. If a node runs there, use --node")
            })?;
            return Self::listen(socket, provider, real);
        }
        if !args.node.is_empty() {
            return Self::watch(args.node.clone());
        }
        let address = Config::read(&args.named.config)?.node.http_address;
        match TcpListener::bind(&address) {
            Ok(socket) => Self::listen(socket, provider, real),
            Err(_) => Ok(
                Self::watch(vec![format!("http://{address}")]).unwrap_or_else(|why| {
                    eprintln!("warning: cannot observe webhooks: {why:#}");
                    Self::Unavailable
                }),
            ),
        }
    }

    fn listen(socket: TcpListener, provider: &str, real: &Arc<Real>) -> anyhow::Result<Self> {
        let [path, alias] = ["webhook", "news"].map(|name| format!("/payments/{provider}/{name}"));
        println!(
            "Listening for webhooks at http://{}{path}",
            socket.local_addr()?
        );
        let inbox = Data::new(Inbox {
            real: Arc::clone(real),
            seen: Mutex::default(),
        });
        let shared = inbox.clone();
        let app = move || {
            App::new()
                .app_data(shared.clone())
                .route(&path, web::post().to(receive))
                .route(&alias, web::post().to(receive))
        };
        tokio::spawn(
            HttpServer::new(app)
                .workers(1)
                .disable_signals()
                .listen(socket)?
                .run(),
        );
        Ok(Self::Here(inbox))
    }

    fn watch(urls: Vec<String>) -> anyhow::Result<Self> {
        let before = counts(&urls)?;
        println!("Watching for webhooks at {}", urls.join(", "));
        println!(
            "note: nodes count the webhooks of all accounts together, so test while nobody else pays"
        );
        Ok(Self::Nodes { urls, before })
    }

    /// Returns whether a valid webhook has arrived. Fails if one was rejected.
    pub fn has_accepted(&self, payment: PaymentId) -> anyhow::Result<bool> {
        match self {
            Self::Here(inbox) => {
                let seen = inbox.seen();
                if let Some(why) = &seen.rejection {
                    bail!("a webhook was rejected: {why}. {ADVICE}");
                }
                Ok(seen.payment == Some(payment))
            }
            Self::Nodes { urls, before } => {
                let [accepted, rejected] = counts(urls)?;
                ensure!(
                    rejected <= before[1],
                    "a webhook was rejected, and the node's log says why. {ADVICE}"
                );
                Ok(accepted > before[0])
            }
            Self::Unavailable => Ok(false),
        }
    }
}

impl Inbox {
    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn receive(request: HttpRequest, inbox: Data<Inbox>, body: Bytes) -> HttpResponse {
    let headers = request.headers().iter();
    let headers = headers
        .filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned())));
    let message = Message {
        headers: headers.collect(),
        body: body.into(),
    };
    let (payment, (status, text)) = match inbox.real.hear(message).await {
        Ok((Heard::Stands(standing), receipt)) => (standing.payment.parse().ok(), receipt),
        Ok((Heard::Approved(payment), receipt)) => (Some(payment), receipt),
        Ok((Heard::Nothing, receipt)) => (None, receipt),
        Err(why @ (Failure::Unknown(_) | Failure::Limited(_))) => {
            eprintln!("warning: cannot check a webhook: {why}");
            return HttpResponse::ServiceUnavailable().finish();
        }
        Err(why) => {
            inbox.seen().rejection = Some(why);
            return HttpResponse::Unauthorized().finish();
        }
    };
    // The provider must repeat the webhook of a real order until a node has it.
    if payment.is_some_and(|it: PaymentId| it.event != 0) {
        return HttpResponse::ServiceUnavailable().finish();
    }
    let mut seen = inbox.seen();
    seen.payment = seen.payment.max(payment);
    HttpResponse::build(StatusCode::from_u16(status).unwrap_or(StatusCode::OK)).body(text)
}

/// Returns how many webhooks the nodes have accepted and rejected.
fn counts(urls: &[String]) -> anyhow::Result<[u64; 2]> {
    let options = outbound::Options {
        timeout: Some(Duration::from_secs(10)),
        ..outbound::Options::default()
    };
    let agent = outbound::agent(outbound::Destination::ClusterApi, options);
    let mut metrics = String::new();
    for url in urls {
        let url = format!("{}/metrics", url.trim_end_matches('/'));
        let mut answer = agent
            .get(&url)
            .call()
            .with_context(|| format!("cannot read {url}"))?;
        if answer.status() == 401
            && let Ok(key) = std::env::var("ONSALE_KEY")
        {
            answer = agent
                .get(&url)
                .header("authorization", format!("Bearer {key}"))
                .call()?;
        }
        ensure!(
            answer.status() == 200,
            "{url} answered {}. Check the address and ONSALE_KEY",
            answer.status()
        );
        metrics += &answer.body_mut().read_to_string()?;
    }
    let own = metrics
        .lines()
        .filter(|it| it.starts_with("onsale_provider_webhooks_total{"));
    Ok(["\"accepted\"", "\"rejected\""].map(|outcome| {
        let lines = own.clone().filter(|it| it.contains(outcome));
        lines
            .filter_map(|it| it.rsplit(' ').next()?.parse::<u64>().ok())
            .sum()
    }))
}

//! Observes a provider's webhooks: by receiving them in place of a node, or in the metrics of running nodes.

use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use actix_web::http::StatusCode;
use actix_web::web::{self, Bytes, Data};
use actix_web::{App, HttpRequest, HttpResponse, HttpServer};
use anyhow::{Context as _, bail, ensure};
use onsale_engine::providers::LiveAccount;
use onsale_payments::PaymentId;
use onsale_payments::account::wire::Message;
use onsale_payments::account::{Failure, WebhookEvent};
use onsale_units::lock;

use super::Args;
use crate::config::Config;

const ADVICE: &str = "Check the account's webhook secret, keys and permissions, and the clock";

pub enum Receiver {
    Listener(Data<Inbox>),
    Nodes { urls: Vec<String>, before: Counts },
    Unavailable,
}

pub struct Counts {
    accepted: u64,
    rejected: u64,
}

pub struct Inbox {
    client: Arc<LiveAccount>,
    state: Mutex<InboxState>,
}

#[derive(Default)]
struct InboxState {
    /// The newest test payment for which a webhook arrived. Test payment IDs increase over time.
    payment: Option<PaymentId>,
    rejection: Option<Failure>,
}

impl Receiver {
    pub fn open(args: &Args, client: &Arc<LiveAccount>) -> anyhow::Result<Self> {
        let provider = &args.named.provider;
        if let Some(address) = args.listen {
            let socket = TcpListener::bind(address);
            let socket =
                socket.with_context(|| format!("cannot listen on {address}. If a node runs there, use --node"))?;
            return Self::listen(socket, provider, client);
        }
        if !args.node.is_empty() {
            return Self::watch(args.node.clone());
        }
        // Listen at the node's own address. If it is in use, assume that the node is running, and watch its metrics.
        let address = Config::read(&args.named.config)?.node.http_address;
        match TcpListener::bind(&address) {
            Ok(socket) => Self::listen(socket, provider, client),
            Err(_) => Ok(Self::watch(vec![format!("http://{address}")]).unwrap_or_else(|error| {
                eprintln!("warning: cannot observe webhooks: {error:#}");
                Self::Unavailable
            })),
        }
    }

    fn listen(socket: TcpListener, provider: &str, client: &Arc<LiveAccount>) -> anyhow::Result<Self> {
        let [path, alias] = ["webhook", "news"].map(|name| format!("/payments/{provider}/{name}"));
        let address = socket.local_addr()?;
        println!("Listening for webhooks at http://{address}{path}");
        let inbox = Data::new(Inbox { client: Arc::clone(client), state: Mutex::default() });
        let shared = inbox.clone();
        let app = move || {
            App::new()
                .app_data(shared.clone())
                .route(&path, web::post().to(receive))
                .route(&alias, web::post().to(receive))
        };
        let server = HttpServer::new(app).workers(1).disable_signals();
        tokio::spawn(server.listen(socket)?.run());
        Ok(Self::Listener(inbox))
    }

    fn watch(urls: Vec<String>) -> anyhow::Result<Self> {
        let before = counts(&urls)?;
        println!("Watching for webhooks at {}", urls.join(", "));
        println!("note: nodes count the webhooks of all accounts together, so test while nobody else pays");
        Ok(Self::Nodes { urls, before })
    }

    /// Returns whether a valid webhook has arrived. Fails if one was rejected.
    pub(crate) fn has_accepted(&self, payment: PaymentId) -> anyhow::Result<bool> {
        match self {
            Self::Listener(inbox) => {
                let state = lock(&inbox.state);
                if let Some(error) = &state.rejection {
                    bail!("a webhook was rejected: {error}. {ADVICE}");
                }
                Ok(state.payment == Some(payment))
            }
            Self::Nodes { urls, before } => {
                let Counts { accepted, rejected } = counts(urls)?;
                ensure!(rejected <= before.rejected, "a webhook was rejected, and the node's log says why. {ADVICE}");
                Ok(accepted > before.accepted)
            }
            Self::Unavailable => Ok(false),
        }
    }
}

async fn receive(request: HttpRequest, inbox: Data<Inbox>, body: Bytes) -> HttpResponse {
    let headers = request.headers().iter();
    let headers = headers.filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned())));
    let message = Message { headers: headers.collect(), body: body.into() };
    // The `receipt` is the HTTP status and body that the provider expects.
    let (payment, (status, text)) = match inbox.client.parse_webhook(message).await {
        Ok((WebhookEvent::Status(state), receipt)) => (state.payment.parse().ok(), receipt),
        Ok((WebhookEvent::Approved(payment), receipt)) => (Some(payment), receipt),
        Ok((WebhookEvent::Nothing, receipt)) => (None, receipt),
        Err(error @ (Failure::Unknown(_) | Failure::Limited(_))) => {
            eprintln!("warning: cannot check a webhook: {error}");
            return HttpResponse::ServiceUnavailable().finish();
        }
        Err(error) => {
            lock(&inbox.state).rejection = Some(error);
            return HttpResponse::Unauthorized().finish();
        }
    };
    // Test payments belong to event 0. Do not acknowledge a real order's webhook: the provider must retry it until a
    // node receives it.
    if payment.is_some_and(|it: PaymentId| it.event != 0) {
        return HttpResponse::ServiceUnavailable().finish();
    }
    let mut state = lock(&inbox.state);
    state.payment = state.payment.max(payment);
    HttpResponse::build(StatusCode::from_u16(status).unwrap_or(StatusCode::OK)).body(text)
}

/// Returns how many webhooks the nodes have accepted and rejected.
fn counts(urls: &[String]) -> anyhow::Result<Counts> {
    let options =
        onsale_outbound::Options { timeout: Some(Duration::from_secs(10)), ..onsale_outbound::Options::default() };
    let agent = onsale_outbound::agent(onsale_outbound::Destination::ClusterApi, options);
    let mut metrics = String::new();
    for url in urls {
        let url = format!("{}/metrics", url.trim_end_matches('/'));
        let mut response = agent.get(&url).call().with_context(|| format!("cannot read {url}"))?;
        if response.status() == 401
            && let Ok(key) = std::env::var("ONSALE_KEY")
        {
            let bearer = format!("Bearer {key}");
            response = agent.get(&url).header("authorization", bearer).call()?;
        }
        ensure!(response.status() == 200, "{url} answered {}. Check the address and ONSALE_KEY", response.status());
        metrics += &response.body_mut().read_to_string()?;
    }
    let samples = metrics.lines().filter(|it| it.starts_with("onsale_provider_webhooks_total{"));
    let [accepted, rejected] = ["\"accepted\"", "\"rejected\""].map(|outcome| {
        let lines = samples.clone().filter(|it| it.contains(outcome));
        lines.filter_map(|it| it.rsplit(' ').next()?.parse::<u64>().ok()).sum::<u64>()
    });
    Ok(Counts { accepted, rejected })
}

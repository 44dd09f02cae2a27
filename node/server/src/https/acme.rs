//! Orders a certificate with the HTTP-01 challenge of ACME (RFC 8555), and explains why an order failed.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, bail};
use bytes::Bytes;
use futures::future::BoxFuture;
use http_body_util::{BodyExt as _, Full};
use hyper::{Method, Request, Response};
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeType, Error, HttpClient, Identifier, NewAccount,
    NewOrder, Order, OrderStatus, Problem, RetryPolicy,
};
use onsale_auth::trust::Trust;
use tokio::sync::Mutex;

use super::Host;
use super::store::Store;
use crate::config::https::HttpsConfig;

const ACCOUNT_FILE: &str = "account.json";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_secs(120));

pub(super) struct Acme {
    pub store: Store,
    config: HttpsConfig,
    /// Held during an order, so that the hosts register only one account.
    client: Mutex<Client>,
}

pub(super) struct Failure {
    pub reason: String,
    /// The least time until the next attempt.
    pub pause_s: u64,
}

impl Acme {
    pub fn new(config: &HttpsConfig, store: Store) -> anyhow::Result<Acme> {
        let roots = config.acme_ca_cert.as_path();
        let trust = Trust { ca_cert: (!roots.as_os_str().is_empty()).then_some(roots), ..Trust::default() };
        let options = onsale_outbound::Options {
            tls: Some(trust.config()?),
            timeout: Some(REQUEST_TIMEOUT),
            ..Default::default()
        };
        Ok(Acme {
            store,
            config: config.clone(),
            client: Mutex::new(Client {
                agent: onsale_outbound::agent(onsale_outbound::Destination::IdentityProvider, options),
                pause_s: Arc::default(),
            }),
        })
    }

    /// Returns a new private key and its certificate chain, in PEM.
    pub async fn order(&self, host: &Host) -> Result<String, Failure> {
        let client = self.client.lock().await;
        let result = async { complete(self.open_order(&client, host).await?, host).await }.await;
        host.challenge.send_replace(None);
        let pause_s = client.pause_s.swap(0, Ordering::Relaxed);
        result.map_err(|error| Failure { reason: explain(&error), pause_s })
    }

    async fn open_order(&self, client: &Client, host: &Host) -> anyhow::Result<Order> {
        let builder = || Account::builder_with_http(Box::new(client.clone()));
        let names = [Identifier::Dns(host.name.clone())];
        let order = NewOrder::new(&names);
        let stored = self.store.read(ACCOUNT_FILE).unwrap_or_default();
        if let Ok(credentials) = serde_json::from_str(&stored) {
            let account = builder().from_credentials(credentials).await?;
            match account.new_order(&order).await {
                // The CA has lost or deactivated the account.
                Err(Error::Api(it)) if matches!(kind(&it), "accountDoesNotExist" | "unauthorized") => {}
                result => return Ok(result?),
            }
        }
        let contact = onsale_units::email::to_ascii(&self.config.email).map(|it| format!("mailto:{it}"));
        let contact = contact.as_deref().ok();
        let new =
            NewAccount { contact: contact.as_slice(), terms_of_service_agreed: true, only_return_existing: false };
        let directory = self.config.acme_directory.clone();
        let (account, credentials) = builder().create(&new, directory, None).await?;
        self.store.write(ACCOUNT_FILE, &serde_json::to_string(&credentials)?)?;
        Ok(account.new_order(&order).await?)
    }
}

async fn complete(mut order: Order, host: &Host) -> anyhow::Result<String> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await.context("the order has no authorization")??;
    // The CA may remember an earlier validation.
    if authorization.status == AuthorizationStatus::Pending {
        let challenge = authorization.challenge(ChallengeType::Http01);
        let mut challenge = challenge.context("the certificate authority offers no HTTP-01 challenge")?;
        let response = challenge.key_authorization().as_str().to_owned();
        host.challenge.send_replace(Some((challenge.token.clone(), response)));
        challenge.set_ready().await?;
    }
    if order.poll_ready(&POLLING).await? != OrderStatus::Ready {
        // Only the challenge has the reason.
        if let Some(Ok(mut authorization)) = order.authorizations().next().await {
            let challenges = &authorization.refresh().await?.challenges;
            if let Some(problem) = challenges.iter().find_map(|it| it.error.clone()) {
                return Err(Error::Api(problem).into());
            }
        }
        bail!("the certificate authority refused the order without a reason");
    }
    let key = order.finalize().await?;
    let chain = order.poll_certificate(&POLLING).await?;
    Ok(format!("{key}\n{chain}"))
}

fn kind(problem: &Problem) -> &str {
    let name = problem.r#type.as_deref().unwrap_or_default();
    name.trim_start_matches("urn:ietf:params:acme:error:")
}

fn explain(error: &anyhow::Error) -> String {
    let problem = match error.downcast_ref::<Error>() {
        Some(Error::Api(problem)) => problem,
        Some(other) => {
            return format!(
                "the certificate authority gave no usable response ({other}). Check this server's outgoing \
                 connections and clock, and https.acme_directory"
            );
        }
        None => return format!("{error:#}"),
    };
    let remedy = match kind(problem) {
        "dns" => "Create a DNS record for the name that points to this server",
        "connection" => {
            "Open port 80 in the firewall, and check that the name's A and AAAA records point to this server"
        }
        "unauthorized" | "incorrectResponse" | "tls" => {
            "Another server may have answered. Check that the name's A and AAAA records point to this one"
        }
        "caa" => "Allow this certificate authority in the domain's CAA record",
        "rejectedIdentifier" => "Use a public domain that you own",
        "invalidContact" | "unsupportedContact" => "Use another email address",
        "externalAccountRequired" => "Use a certificate authority that needs no external account",
        _ => "Try again later",
    };
    let detail = problem.detail.as_deref().unwrap_or(kind(problem));
    format!("the certificate authority reports: {}. {remedy}", detail.trim_end_matches('.'))
}

/// Sends the requests of `instant_acme` with the blocking client.
#[derive(Clone)]
struct Client {
    agent: ureq::Agent,
    /// The last response's `Retry-After`, which the library's errors omit.
    pause_s: Arc<AtomicU64>,
}

impl Client {
    fn send(&self, request: Request<Vec<u8>>) -> Result<BytesResponse, ureq::Error> {
        let response =
            if request.method() == Method::POST { self.agent.run(request) } else { self.agent.run(request.map(drop)) };
        let (head, mut body) = response?.into_parts();
        let pause_s = head.headers.get("retry-after").and_then(|value| {
            let text = value.to_str().ok()?;
            let Ok(date) = httpdate::parse_http_date(text) else {
                return text.parse().ok();
            };
            Some(date.duration_since(SystemTime::now()).ok()?.as_secs())
        });
        self.pause_s.store(pause_s.unwrap_or(0), Ordering::Relaxed);
        let body = Full::new(Bytes::from(body.read_to_vec()?));
        Ok(Response::from_parts(head, body).into())
    }
}

impl HttpClient for Client {
    fn request(&self, request: Request<BodyWrapper<Bytes>>) -> BoxFuture<'static, Result<BytesResponse, Error>> {
        let client = self.clone();
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let Ok(body) = body.collect().await;
            let request = Request::from_parts(head, body.to_bytes().to_vec());
            let result = tokio::task::spawn_blocking(move || client.send(request)).await;
            let result = result.map_err(|error| Error::Other(error.into()))?;
            result.map_err(|error| Error::Other(error.into()))
        })
    }
}

//! Orders a certificate with the HTTP-01 challenge of ACME (RFC 8555), and explains why an order failed. It also
//! asks the authority when to renew (ARI, RFC 9773).

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, bail};
use bytes::Bytes;
use futures::future::BoxFuture;
use http_body_util::{BodyExt as _, Full};
use hyper::{Method, Request, Response};
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, CertificateIdentifier, ChallengeType, Error, HttpClient,
    Identifier, NewAccount, NewOrder, Order, OrderStatus, Problem, RetryPolicy,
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

/// What the certificate authority says about a certificate's renewal.
pub(super) struct Advice {
    /// It is in the past if the certificate was revoked.
    pub renew_at_s: u64,
    /// The time until the authority wants to be asked again.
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
    #[tracing::instrument(target = "onsale::task", name = "order_certificate", skip_all)]
    pub async fn order(&self, host: &Host) -> Result<String, Failure> {
        let client = self.client.lock().await;
        let result = async { complete(self.open_order(&client, host).await?, host).await }.await;
        host.challenge.send_replace(None);
        let pause_s = client.pause_s.swap(0, Ordering::Relaxed);
        result.map_err(|error| Failure { reason: explain(&error), pause_s })
    }

    /// Returns `None` if the authority gives no advice, or cannot be reached.
    pub async fn advice(&self, id: &CertificateIdentifier<'_>) -> Option<Advice> {
        let credentials = serde_json::from_str(&self.store.read(ACCOUNT_FILE)?).ok()?;
        // A client of its own keeps this response's `Retry-After` from delaying an order.
        let client = Client { agent: self.client.lock().await.agent.clone(), pause_s: Arc::default() };
        let account = Account::builder_with_http(Box::new(client)).from_credentials(credentials).await.ok()?;
        let (info, pause) = account.renewal_info(id).await.ok()?;
        let window = info.suggested_window;
        let [start_s, end_s] = [window.start, window.end].map(|it| it.unix_timestamp().max(0) as u64);
        // Clients spread over the window. A hash keeps the choice the same at every check.
        let mut hasher = DefaultHasher::new();
        id.serial.hash(&mut hasher);
        let offset_s = hasher.finish().checked_rem(end_s.checked_sub(start_s)?).unwrap_or(0);
        Some(Advice { renew_at_s: start_s + offset_s, pause_s: pause.as_secs() })
    }

    async fn open_order(&self, client: &Client, host: &Host) -> anyhow::Result<Order> {
        let builder = || Account::builder_with_http(Box::new(client.clone()));
        let names = [Identifier::Dns(host.name.clone())];
        let order = NewOrder::new(&names);
        let stored = self.store.read(ACCOUNT_FILE).unwrap_or_default();
        if let Ok(credentials) = serde_json::from_str(&stored) {
            let account = builder().from_credentials(credentials).await?;
            // Naming the old certificate exempts a renewal from rate limits. An authority may refuse that, though.
            let replaced = host.certificate.borrow().as_ref().and_then(|it| it.id.clone());
            if let Some(id) = replaced {
                match account.new_order(&NewOrder::new(&names).replaces(id)).await {
                    Ok(order) => return Ok(order),
                    Err(Error::Api(it)) if kind(&it) == "rateLimited" => return Err(Error::Api(it).into()),
                    Err(_) => {}
                }
            }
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

#[cfg(test)]
mod tests {
    use onsale_mocks::http::{respond_with, serve};
    use serde_json::json;
    use tokio::sync::watch;

    use super::super::store::Certificate;
    use super::*;
    use crate::config::https::Site;

    /// The example in RFC 9773. Its serial number needs a leading zero.
    const ID: &str = "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE";
    const KEY_ID: &[u8] = b"\x69\x88\x5b\x6b\x87\x46\x40\x41\xe1\xb3\x7b\x84\x7b\xa0\xae\x2c\xde\x01\xc8\xd4";

    fn certificate() -> Certificate {
        let key = rcgen::KeyPair::generate().unwrap();
        let mut params = rcgen::CertificateParams::new(["a.example".to_owned()]).unwrap();
        params.serial_number = Some(0x8765_4321_u64.into());
        params.key_identifier_method = rcgen::KeyIdMethod::PreSpecified(KEY_ID.into());
        params.use_authority_key_identifier_extension = true;
        Certificate::parse(&(key.serialize_pem() + &params.self_signed(&key).unwrap().pem())).unwrap()
    }

    #[tokio::test]
    async fn authority_can_ask_for_an_early_renewal_and_refuse_the_replacement() {
        let orders = Arc::new(AtomicU64::new(0));
        let counted = Arc::clone(&orders);
        let address = serve(move |request, stream| {
            let url = |path: &str| format!("http://{}/{path}", request.header("host"));
            let (status, body) = match request.route()[..] {
                [.., "directory"] => {
                    let [nonce, account, order, info] = ["nonce", "account", "order", "info"].map(url);
                    (200, json!({ "newNonce": nonce, "newAccount": account, "newOrder": order, "renewalInfo": info }))
                }
                [.., "info", ID] => {
                    let window = json!({ "start": "2020-01-01T00:00:00Z", "end": "2020-01-01T01:00:00Z" });
                    (200, json!({ "suggestedWindow": window }))
                }
                [.., "order"] => {
                    counted.fetch_add(1, Ordering::SeqCst);
                    (409, json!({ "type": "urn:ietf:params:acme:error:alreadyReplaced" }))
                }
                _ => (200, json!({})),
            };
            let head =
                format!("{status} Mock\r\nreplay-nonce: n\r\nlocation: /a\r\nretry-after: 600\r\nconnection: close");
            respond_with(stream, &head, body.to_string())
        });
        let dir = tempfile::tempdir().unwrap();
        let config = HttpsConfig { acme_directory: format!("http://{address}/directory"), ..Default::default() };
        let acme = Acme::new(&config, Store::new(dir.path(), "ca")).unwrap();
        let host = Host {
            name: "a.example".into(),
            site: Site::Shop,
            certificate: watch::Sender::new(Some(certificate())),
            challenge: watch::Sender::new(None),
        };
        // The first order creates the account. The second names the old certificate, and is then repeated without it.
        for expected in [1, 3] {
            assert!(acme.order(&host).await.is_err());
            assert_eq!(orders.load(Ordering::SeqCst), expected);
        }
        let advice = acme.advice(&certificate().id.unwrap()).await.unwrap();
        assert!((1_577_836_800..1_577_840_400).contains(&advice.renew_at_s) && advice.pause_s > 500);
    }
}

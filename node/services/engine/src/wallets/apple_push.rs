//! Tells Apple devices that a pass has changed, through the Apple Push Notification service (APNs). The push is empty,
//! and the device then asks the pass's web service.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::client::conn::http2::{self, SendRequest};
use hyper::{Request, Uri};
use hyper_util::rt::{TokioExecutor, TokioIo};
use onsale_actors::outbox_worker::passes::PassUpdate;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio_rustls::TlsConnector;

/// Passes always use the production service.
const DEFAULT_URL: &str = "https://api.push.apple.com";
const TIMEOUT: Duration = Duration::from_secs(15);
const RESPONSE_BYTES_MAX: usize = 4096;
/// How long Apple keeps a push for a device that is offline.
const KEEP_S: i64 = 28 * 86_400;

type Sender = SendRequest<Full<Bytes>>;

/// The pass certificate with its issuer's, and its key, in DER.
#[derive(Clone)]
pub(super) struct Credentials {
    pub chain: [Vec<u8>; 2],
    pub key: Vec<u8>,
}

pub struct ApplePush {
    url: String,
    /// The pass type ID.
    topic: String,
    credentials: Credentials,
    /// All pushes share one connection.
    sender: Mutex<Option<Sender>>,
}

impl ApplePush {
    pub(super) fn new(url: &str, pass_type_id: &str, credentials: Credentials) -> ApplePush {
        let url = if url.is_empty() { DEFAULT_URL } else { url };
        let url = url.trim_end_matches('/').to_owned();
        ApplePush { url, topic: pass_type_id.into(), credentials, sender: Mutex::default() }
    }

    /// Sends one push. After an error, try again later.
    pub async fn push(&self, token: &str) -> anyhow::Result<PassUpdate> {
        let sent = tokio::time::timeout(TIMEOUT, self.send(token)).await;
        let sent = sent.unwrap_or_else(|_| Err(anyhow!("timed out")));
        // The connection may be dead without having been closed.
        if sent.is_err()
            && let Ok(mut sender) = self.sender.try_lock()
        {
            *sender = None;
        }
        let (status, reason) = sent?;
        match (status, reason.as_str()) {
            (200, _) => Ok(PassUpdate::Done),
            (410, _) | (400, "BadDeviceToken" | "DeviceTokenNotForTopic") => Ok(PassUpdate::Gone),
            _ => bail!("HTTP {status} {reason:?}"),
        }
    }

    /// Returns the status, and the reason for a refusal.
    async fn send(&self, token: &str) -> anyhow::Result<(u16, String)> {
        let request = Request::post(format!("{}/3/device/{token}", self.url))
            .header("apns-topic", self.topic.as_str())
            .header("apns-expiration", (super::now_s() + KEEP_S).to_string())
            .header("user-agent", onsale_outbound::USER_AGENT)
            .body(Full::new(Bytes::from_static(b"{}")))?;
        let mut sender = self.sender().await?;
        let response = sender.send_request(request).await?;
        let status = response.status().as_u16();
        let body = Limited::new(response.into_body(), RESPONSE_BYTES_MAX).collect().await;
        let body = body.map_err(|error| anyhow!("cannot read the response: {error}"))?.to_bytes();
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        Ok((status, body["reason"].as_str().unwrap_or_default().to_owned()))
    }

    async fn sender(&self) -> anyhow::Result<Sender> {
        let mut cached = self.sender.lock().await;
        if let Some(sender) = cached.as_ref().filter(|it| !it.is_closed()) {
            return Ok(sender.clone());
        }
        let sender = self.connect().await?;
        *cached = Some(sender.clone());
        Ok(sender)
    }

    async fn connect(&self) -> anyhow::Result<Sender> {
        tokio::task::spawn_blocking(onsale_outbound::copy::check).await??;
        let url: Uri = self.url.parse()?;
        let host = url.host().context("wallet.apple_push_url has no host")?.to_owned();
        let stream = TcpStream::connect((host.as_str(), url.port_u16().unwrap_or(443))).await?;
        // The configuration allows this only on loopback.
        if url.scheme_str() == Some("http") {
            return handshake(stream).await;
        }
        let credentials = self.credentials.clone();
        let config = tokio::task::spawn_blocking(move || tls_config(credentials)).await??;
        let name = ServerName::try_from(host)?;
        let stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await?;
        handshake(stream).await
    }
}

async fn handshake(stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> anyhow::Result<Sender> {
    let (sender, connection) = http2::handshake(TokioExecutor::new(), TokioIo::new(stream)).await?;
    // It ends when the last sender is dropped. Its error also fails the requests in flight.
    tokio::spawn(connection);
    Ok(sender)
}

/// Blocks while it reads the system's trust store.
fn tls_config(Credentials { chain, key }: Credentials) -> anyhow::Result<ClientConfig> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    let key = PrivateKeyDer::try_from(key).map_err(|error| anyhow!("wallet.apple_key: {error}"))?;
    let mut config = ClientConfig::builder_with_provider(onsale_tls::cryptography())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_client_auth_cert(Vec::from(chain.map(CertificateDer::from)), key)?;
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(config)
}

//! Turns addresses into channels, which connect at their first call and after each lost connection.

use std::error::Error;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use hyper_util::rt::TokioIo;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint, Uri};

use crate::error::ConfigError;

/// Includes the TLS handshake. Calls move to another node sooner.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Certificates and a private key in PEM format.
#[derive(Default)]
pub struct Tls {
    pub ca_certificate: Option<Vec<u8>>,
    pub identity: Option<(Vec<u8>, Vec<u8>)>,
}

trait Io: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

/// Returns the HTTP/2 settings for `HOST:PORT`.
pub fn endpoint(address: &str) -> Result<Endpoint, tonic::transport::Error> {
    Ok(Endpoint::from_shared(format!("http://{address}"))?
        // Thousands of responses may be in flight on one stream.
        .initial_stream_window_size(4 << 20)
        .initial_connection_window_size(8 << 20)
        // Generous timeouts keep a slow node on a busy machine from being considered dead.
        .http2_keep_alive_interval(Duration::from_secs(5))
        .keep_alive_timeout(Duration::from_secs(10))
        .keep_alive_while_idle(true))
}

/// Uses TLS for all addresses or for none, so that a failover cannot expose the API key.
pub fn channels(addresses: &[String], tls: &Tls) -> Result<Vec<Channel>, ConfigError> {
    let is_secure =
        tls.ca_certificate.is_some() || tls.identity.is_some() || addresses.iter().any(|it| it.starts_with("https://"));
    let tls = is_secure
        .then(|| tls.connector())
        .transpose()
        .map_err(|error| ConfigError(format!("cannot set up TLS: {error}. Pass the contents of the PEM files")))?;
    let scheme = if is_secure { "https://" } else { "http://" };
    let open = |address: &String| {
        let authority = address.strip_prefix(scheme).unwrap_or(address);
        channel(scheme, authority.trim_end_matches('/'), tls.clone()).ok_or_else(|| {
            ConfigError(format!("{address:?} is not a valid address for this client. Use {scheme}HOST:PORT"))
        })
    };
    addresses.iter().map(open).collect()
}

fn channel(scheme: &str, authority: &str, tls: Option<TlsConnector>) -> Option<Channel> {
    if authority.contains(['/', '@', '?', '#']) {
        return None;
    }
    let origin: Uri = format!("{scheme}{authority}").parse().ok()?;
    let host = origin.host()?;
    let has_default_port = tls.is_some() && host == authority;
    let port = origin.port_u16().or(has_default_port.then_some(443))?;
    let address = format!("{host}:{port}");
    let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).ok()?;
    let tls = tls.map(|tls| (tls, name));
    let connector = tower::service_fn(move |_: Uri| connect(address.clone(), tls.clone()));
    let endpoint = endpoint(authority).ok()?.origin(origin);
    Some(endpoint.connect_with_connector_lazy(connector))
}

async fn connect(
    address: String,
    tls: Option<(TlsConnector, ServerName<'static>)>,
) -> io::Result<TokioIo<Box<dyn Io>>> {
    let connecting = async {
        let stream = TcpStream::connect(address.as_str()).await?;
        stream.set_nodelay(true)?;
        let stream: Box<dyn Io> = match tls {
            Some((tls, name)) => Box::new(tls.connect(name, stream).await?),
            None => Box::new(stream),
        };
        io::Result::Ok(TokioIo::new(stream))
    };
    let result = tokio::time::timeout(CONNECT_TIMEOUT, connecting).await;
    let result = result.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    result.map_err(|error| io::Error::other(format!("cannot connect to {address}: {error}")))
}

impl Tls {
    fn connector(&self) -> Result<TlsConnector, Box<dyn Error>> {
        let certificates = |pem: &[u8]| CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>();
        let mut roots = rustls::RootCertStore::empty();
        roots.add_parsable_certificates(match &self.ca_certificate {
            Some(pem) => certificates(pem)?,
            None => rustls_native_certs::load_native_certs().certs,
        });
        if roots.is_empty() {
            return Err("no CA certificate was found".into());
        }
        #[allow(deprecated, reason = "the alternative to ring needs cmake")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config = rustls::ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots);
        let mut config = match &self.identity {
            Some((chain, key)) => {
                config.with_client_auth_cert(certificates(chain)?, PrivateKeyDer::from_pem_slice(key)?)?
            }
            None => config.with_no_client_auth(),
        };
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Arc::new(config).into())
    }
}

//! TLS wrappers for [`Net`]: one for connections between nodes, and one for tools that call a node as a client.

use std::io;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use onsale_cluster::components::{Incoming, Io, Net};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, RootCertStore};
use tokio_rustls::TlsConnector;

use crate::errors::explain;
use crate::handshake::Listener;
use crate::names::PEER_DNS_NAME;
use crate::{Tls, cryptography};

/// The listener of another node to connect to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Peers,
    Http,
}

pub(crate) struct TlsNet {
    pub(crate) net: Arc<dyn Net>,
    pub(crate) tls: Arc<Tls>,
    pub(crate) target: Target,
}

#[async_trait]
impl Net for TlsNet {
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>> {
        let certificates = self.tls.current.load_full();
        let config = match self.target {
            Target::Peers => &certificates.to_peers,
            Target::Http => &certificates.forwarding,
        };
        let io = self.net.dial(address).await?;
        let name = ServerName::try_from(PEER_DNS_NAME).map_err(io::Error::other)?;
        match TlsConnector::from(Arc::clone(config)).connect(name, io).await {
            Ok(stream) => Ok(Box::new(stream)),
            Err(error) if self.tls.settings.allows_plaintext && is_plaintext_peer(&error) => {
                self.net.dial(address).await
            }
            Err(error) => Err(io::Error::new(error.kind(), explain(&error))),
        }
    }

    async fn listen(&self, address: &str) -> io::Result<Incoming> {
        let incoming = self.net.listen(address).await?;
        Ok(self.tls.accept_all(Listener::Peers, incoming))
    }
}

/// Returns whether an error suggests a peer without TLS, which closes the connection or replies in plaintext.
fn is_plaintext_peer(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref());
    matches!(inner, Some(rustls::Error::InvalidMessage(_)))
        || matches!(error.kind(), UnexpectedEof | ConnectionReset | BrokenPipe)
}

/// Returns whether a certificate and a private key, both in PEM, belong together.
pub fn is_pair(certificate: &[u8], key: &[u8]) -> bool {
    let certificate = CertificateDer::from_pem_slice(certificate);
    let (Ok(certificate), Ok(key)) = (certificate, PrivateKeyDer::from_pem_slice(key)) else {
        return false;
    };
    CertifiedKey::from_der(vec![certificate], key, &cryptography()).is_ok()
}

/// A TLS client for a node's partner API.
pub struct Client {
    net: Arc<dyn Net>,
    config: Arc<ClientConfig>,
}

impl Client {
    /// `ca_cert` verifies the nodes. `identity` is a client certificate and its key, used instead of an API key.
    pub fn new(net: Arc<dyn Net>, ca_cert: &Path, identity: Option<(&Path, &Path)>) -> io::Result<Client> {
        let mut roots = RootCertStore::empty();
        let read = |path: &Path| onsale_units::file::read(path, onsale_units::file::SETTINGS_BYTES_MAX);
        for certificate in CertificateDer::pem_slice_iter(&read(ca_cert)?) {
            roots.add(certificate.map_err(io::Error::other)?).map_err(io::Error::other)?;
        }
        let config = ClientConfig::builder_with_provider(cryptography())
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .with_root_certificates(roots);
        let mut config = match identity {
            None => config.with_no_client_auth(),
            Some((certificate, key)) => {
                let chain = CertificateDer::pem_slice_iter(&read(certificate)?)
                    .collect::<Result<Vec<_>, _>>()
                    .map_err(io::Error::other)?;
                let key = PrivateKeyDer::from_pem_slice(&read(key)?).map_err(io::Error::other)?;
                config.with_client_auth_cert(chain, key).map_err(io::Error::other)?
            }
        };
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Client { net, config: Arc::new(config) })
    }

    /// Negotiates HTTP/1.1, for calling a node's HTTP API instead.
    pub fn for_http_1(mut self) -> Client {
        Arc::make_mut(&mut self.config).alpn_protocols = vec![b"http/1.1".to_vec()];
        self
    }
}

#[async_trait]
impl Net for Client {
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let host = host.trim_matches(['[', ']']).to_owned();
        let name = ServerName::try_from(host).map_err(io::Error::other)?;
        let io = self.net.dial(address).await?;
        let connected = TlsConnector::from(Arc::clone(&self.config)).connect(name, io).await;
        connected
            .map(|stream| Box::new(stream) as Box<dyn Io>)
            .map_err(|error| io::Error::new(error.kind(), explain(&error)))
    }

    async fn listen(&self, _: &str) -> io::Result<Incoming> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

//! Calling through TLS: a node calls other nodes, a tool calls a node as any partner would.

use std::io;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use cluster::components::{Incoming, Io, Net};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, RootCertStore};
use tokio_rustls::TlsConnector;

use crate::greeting::Listener;
use crate::names::PEER;
use crate::trouble::explain;
use crate::{Tls, cryptography, greeting};

/// To which address of another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    Peers,
    Hops,
}

/// A network between nodes with TLS around it.
pub(crate) struct Sealed {
    pub(crate) net: Arc<dyn Net>,
    pub(crate) tls: Arc<Tls>,
    pub(crate) way: Way,
}

#[async_trait]
impl Net for Sealed {
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>> {
        let certificates = self.tls.current.load_full();
        let config = match self.way {
            Way::Peers => &certificates.to_peers,
            Way::Hops => &certificates.hops,
        };
        let io = self.net.dial(address).await?;
        let name = ServerName::try_from(PEER).map_err(io::Error::other)?;
        match TlsConnector::from(Arc::clone(config))
            .connect(name, io)
            .await
        {
            Ok(stream) => Ok(Box::new(stream)),
            Err(error) if self.tls.place.takes_plain && speaks_plain(&error) => {
                self.net.dial(address).await
            }
            Err(error) => Err(io::Error::new(error.kind(), explain(&error))),
        }
    }

    async fn listen(&self, address: &str) -> io::Result<Incoming> {
        let incoming = self.net.listen(address).await?;
        Ok(greeting::greet_all(
            Arc::clone(&self.tls),
            Listener::Peers,
            incoming,
        ))
    }
}

/// A node that has no certificates yet hangs up, or answers in its own language.
fn speaks_plain(error: &io::Error) -> bool {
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

/// Calls partners' addresses of nodes, as the programs of partners do.
pub struct Client {
    net: Arc<dyn Net>,
    config: Arc<ClientConfig>,
}

impl Client {
    /// `trusts`: who signs the certificates of the nodes; `shows`: certificate and key, for callers without a key.
    pub fn new(
        net: Arc<dyn Net>,
        trusts: &Path,
        shows: Option<(&Path, &Path)>,
    ) -> io::Result<Client> {
        let mut roots = RootCertStore::empty();
        let read = |path: &Path| units::file::read(path, units::file::SETTINGS_BYTES_MAX);
        for certificate in CertificateDer::pem_slice_iter(&read(trusts)?) {
            roots
                .add(certificate.map_err(io::Error::other)?)
                .map_err(io::Error::other)?;
        }
        let config = ClientConfig::builder_with_provider(cryptography())
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .with_root_certificates(roots);
        let mut config = match shows {
            None => config.with_no_client_auth(),
            Some((certificate, key)) => {
                let chain = CertificateDer::pem_slice_iter(&read(certificate)?)
                    .collect::<Result<Vec<_>, _>>()
                    .map_err(io::Error::other)?;
                let key = PrivateKeyDer::from_pem_slice(&read(key)?).map_err(io::Error::other)?;
                config
                    .with_client_auth_cert(chain, key)
                    .map_err(io::Error::other)?
            }
        };
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Client {
            net,
            config: Arc::new(config),
        })
    }

    /// Calls the nodes' HTTP addresses instead.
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
        let connected = TlsConnector::from(Arc::clone(&self.config))
            .connect(name, io)
            .await;
        connected
            .map(|stream| Box::new(stream) as Box<dyn Io>)
            .map_err(|error| io::Error::new(error.kind(), explain(&error)))
    }

    async fn listen(&self, _: &str) -> io::Result<Incoming> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

//! Reads and validates the files in a node's certificate directory, and builds TLS configurations from them.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::{ClientHello, ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use webpki::{EndEntityCert, KeyUsage};

use crate::cryptography;
use crate::errors::{describe, format_date};
use crate::names::{Name, Owner, PEER_DNS_NAME};
use crate::verifier::ClientVerifier;

/// The CA certificate for nodes. During a rotation, the file holds both the old and the new one.
pub const NODE_CA_FILE: &str = "nodes.pem";
/// The CA certificate for API callers. Without it, callers can authenticate only with API keys.
pub(crate) const CALLER_CA_FILE: &str = "callers.pem";
/// The certificate that this node presents to other nodes.
pub(crate) const PEER_CERTIFICATE: &str = "peer.pem";
pub(crate) const PEER_KEY: &str = "peer.key";
/// The certificate that this node presents to partners and browsers.
pub(crate) const SERVER_CERTIFICATE: &str = "server.pem";
pub(crate) const SERVER_KEY: &str = "server.key";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsSettings {
    pub directory: PathBuf,
    /// The paths of a server certificate and key from a public CA. They replace those in the directory.
    pub server: Option<(PathBuf, PathBuf)>,
    pub node: u64,
    /// Whether to accept plaintext connections, and to fall back on plaintext for nodes that have no TLS yet.
    pub allows_plaintext: bool,
}

/// An unusable certificate or key file, with the reason and the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}: {why}", file.display())]
pub struct LoadError {
    pub file: PathBuf,
    pub why: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expiry {
    pub certificate: &'static str,
    pub ends_s: u64,
}

/// The path and content of each file. Two values are compared to detect a change.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Files(BTreeMap<&'static str, (PathBuf, Vec<u8>)>);

/// The TLS configurations for a node's listeners and clients.
pub(crate) struct Certificates {
    pub(crate) peers: Arc<ServerConfig>,
    pub(crate) to_peers: Arc<ClientConfig>,
    pub(crate) partners: Arc<ServerConfig>,
    pub(crate) http: Arc<ServerConfig>,
    /// For forwarding HTTP requests to other nodes.
    pub(crate) forwarding: Arc<ClientConfig>,
    pub(crate) expiries: Vec<Expiry>,
}

const HTTP_2: &[u8] = b"h2";
const HTTP_1: &[u8] = b"http/1.1";

impl Files {
    pub(crate) fn read(settings: &TlsSettings) -> Result<Files, LoadError> {
        let mut files = BTreeMap::new();
        let dir = &settings.directory;
        let (server, server_key) = match &settings.server {
            Some((certificate, key)) => (certificate.clone(), key.clone()),
            None => (dir.join(SERVER_CERTIFICATE), dir.join(SERVER_KEY)),
        };
        for (name, path) in [
            (NODE_CA_FILE, dir.join(NODE_CA_FILE)),
            (CALLER_CA_FILE, dir.join(CALLER_CA_FILE)),
            (PEER_CERTIFICATE, dir.join(PEER_CERTIFICATE)),
            (PEER_KEY, dir.join(PEER_KEY)),
            (SERVER_CERTIFICATE, server),
            (SERVER_KEY, server_key),
        ] {
            match onsale_units::file::read(&path, onsale_units::file::SETTINGS_BYTES_MAX) {
                Ok(bytes) => files.insert(name, (path, bytes)),
                Err(error) if name == CALLER_CA_FILE && error.kind() == io::ErrorKind::NotFound => None,
                Err(error) => {
                    let why = match error.kind() {
                        io::ErrorKind::NotFound => "is missing. Create the cluster's certificates with `onsale \
                             certs init`"
                            .into(),
                        _ => error.to_string(),
                    };
                    return Err(LoadError { file: path, why });
                }
            };
        }
        Ok(Files(files))
    }

    /// Validates the files at the given time, and builds the configurations.
    pub(crate) fn certificates(&self, settings: &TlsSettings, now_s: u64) -> Result<Certificates, LoadError> {
        let provider = cryptography();
        let nodes = self.roots(NODE_CA_FILE)?;
        let peer = self.pair(PEER_CERTIFICATE, PEER_KEY, &provider)?;
        let server = self.pair(SERVER_CERTIFICATE, SERVER_KEY, &provider)?;
        self.check_peer_certificate(&peer, settings.node, now_s)?;

        let invalid = |file| move |error: rustls::Error| self.error(file, describe(&error));
        let invalid_ca = |file| move |error: rustls::server::VerifierBuilderError| self.error(file, error.to_string());
        let client_verifier = |roots: Arc<RootCertStore>| {
            WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&provider)).build()
        };
        let verifier = client_verifier(Arc::clone(&nodes)).map_err(invalid_ca(NODE_CA_FILE))?;
        let callers = if self.0.contains_key(CALLER_CA_FILE) {
            Some(client_verifier(self.roots(CALLER_CA_FILE)?).map_err(invalid_ca(CALLER_CA_FILE))?)
        } else {
            None
        };

        // The peer port accepts only other nodes.
        let mut peers = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&TLS13])
            .map_err(invalid(PEER_CERTIFICATE))?
            .with_client_cert_verifier(Arc::clone(&verifier))
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(peer.clone())));
        peers.alpn_protocols = vec![HTTP_2.to_vec()];

        // The partner and HTTP ports accept both API callers and other nodes.
        let resolver = SniResolver { peer: Arc::new(peer.clone()), server: Arc::new(server.clone()) };
        let mut partners = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(invalid(SERVER_CERTIFICATE))?
            .with_client_cert_verifier(Arc::new(ClientVerifier::new(verifier, callers)))
            .with_cert_resolver(Arc::new(resolver));
        partners.alpn_protocols = vec![HTTP_2.to_vec(), HTTP_1.to_vec()];
        let mut http = partners.clone();
        http.alpn_protocols = vec![HTTP_1.to_vec()];

        // As a client of other nodes, this node presents its peer certificate.
        let mut to_peers = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])
            .map_err(invalid(PEER_CERTIFICATE))?
            .with_root_certificates(nodes)
            .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(peer.clone())));
        to_peers.alpn_protocols = vec![HTTP_2.to_vec()];
        let mut forwarding = to_peers.clone();
        forwarding.alpn_protocols = vec![HTTP_1.to_vec()];

        let mut expiries = vec![
            self.expiry("peer", &peer.cert, PEER_CERTIFICATE)?,
            self.expiry("server", &server.cert, SERVER_CERTIFICATE)?,
        ];
        for (certificate, file) in [("nodes", NODE_CA_FILE), ("callers", CALLER_CA_FILE)] {
            if self.0.contains_key(file) {
                expiries.push(self.expiry(certificate, &self.chain(file)?, file)?);
            }
        }
        Ok(Certificates {
            peers: Arc::new(peers),
            to_peers: Arc::new(to_peers),
            partners: Arc::new(partners),
            http: Arc::new(http),
            forwarding: Arc::new(forwarding),
            expiries,
        })
    }

    fn error(&self, name: &str, reason: impl Into<String>) -> LoadError {
        let file = self.0.get(name).map(|(path, _)| path.clone());
        LoadError { file: file.unwrap_or_else(|| name.into()), why: reason.into() }
    }

    fn bytes(&self, name: &str) -> &[u8] {
        self.0.get(name).map_or(&[], |(_, bytes)| bytes)
    }

    fn chain(&self, name: &str) -> Result<Vec<CertificateDer<'static>>, LoadError> {
        let parsed: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(self.bytes(name)).collect();
        match parsed {
            Ok(chain) if chain.is_empty() => Err(self.error(name, "contains no PEM certificate")),
            Ok(chain) => Ok(chain),
            Err(error) => Err(self.error(name, error.to_string())),
        }
    }

    fn roots(&self, name: &str) -> Result<Arc<RootCertStore>, LoadError> {
        let mut roots = RootCertStore::empty();
        for certificate in self.chain(name)? {
            roots.add(certificate).map_err(|error| self.error(name, describe(&error)))?;
        }
        Ok(Arc::new(roots))
    }

    fn pair(&self, certificate: &str, key: &str, provider: &CryptoProvider) -> Result<CertifiedKey, LoadError> {
        let chain = self.chain(certificate)?;
        let private = PrivateKeyDer::from_pem_slice(self.bytes(key));
        let private = private.map_err(|error| self.error(key, error.to_string()))?;
        CertifiedKey::from_der(chain, private, provider).map_err(|error| self.error(certificate, describe(&error)))
    }

    /// Rejects a certificate that other nodes would refuse, so that the operator sees the error on this node.
    fn check_peer_certificate(&self, peer: &CertifiedKey, node: u64, now_s: u64) -> Result<(), LoadError> {
        let renew = format!("Issue a new one with `onsale certs node {node}`");
        let invalid = |reason: String| self.error(PEER_CERTIFICATE, format!("{reason}. {renew}"));
        let chain = &peer.cert;
        match Name::of(&chain[0]).map(|name| name.owner) {
            Some(Owner::Node(id)) if id == node => {}
            Some(Owner::Node(id)) => return Err(invalid(format!("belongs to node {id}, but this is node {node}"))),
            _ => return Err(invalid("does not contain a node ID".into())),
        }
        let roots = self.chain(NODE_CA_FILE)?;
        let anchors: Result<Vec<_>, _> = roots.iter().map(webpki::anchor_from_trusted_cert).collect();
        let anchors = anchors.map_err(|error| self.error(NODE_CA_FILE, error.to_string()))?;
        let leaf = EndEntityCert::try_from(&chain[0]).map_err(|error| invalid(error.to_string()))?;
        let now = UnixTime::since_unix_epoch(Duration::from_secs(now_s));
        let algorithms = webpki::ALL_VERIFICATION_ALGS;
        let verified =
            leaf.verify_for_usage(algorithms, &anchors, &chain[1..], now, KeyUsage::client_auth(), None, None);
        match verified {
            Ok(_) => Ok(()),
            Err(webpki::Error::CertExpired { not_after, .. }) => {
                Err(invalid(format!("expired on {}", format_date(not_after))))
            }
            Err(webpki::Error::CertNotValidYet { not_before, .. }) => {
                let date = format_date(not_before);
                Err(self.error(PEER_CERTIFICATE, format!("is not valid until {date}. Check this machine's clock")))
            }
            Err(webpki::Error::UnknownIssuer | webpki::Error::InvalidSignatureForPublicKey) => {
                Err(invalid(format!("was not signed by the CA in {NODE_CA_FILE}, so it belongs to another cluster")))
            }
            Err(error) => Err(invalid(error.to_string())),
        }
    }

    /// Returns the earliest expiry in a certificate chain, or the latest in a CA file.
    fn expiry(&self, certificate: &'static str, chain: &[CertificateDer<'_>], file: &str) -> Result<Expiry, LoadError> {
        let ends = chain.iter().map(not_after_s).collect::<Result<Vec<_>, _>>();
        let ends = ends.map_err(|error| self.error(file, error.to_string()))?;
        // An old CA stays in the file until all certificates are reissued, so its expiry does not count.
        let is_authority = [NODE_CA_FILE, CALLER_CA_FILE].contains(&file);
        let ends_s = if is_authority { ends.into_iter().max() } else { ends.into_iter().min() };
        Ok(Expiry { certificate, ends_s: ends_s.unwrap_or(0) })
    }
}

/// Returns when a certificate is valid, in Unix seconds.
pub fn validity_s(certificate: &CertificateDer<'_>) -> Option<std::ops::Range<u64>> {
    let leaf = EndEntityCert::try_from(certificate).ok()?;
    let epoch = UnixTime::since_unix_epoch(Duration::ZERO);
    let verified = leaf.verify_for_usage(&[], &[], &[], epoch, KeyUsage::server_auth(), None, None);
    let Err(webpki::Error::CertNotValidYet { not_before, .. }) = verified else {
        return None;
    };
    Some(not_before.as_secs()..not_after_s(certificate).ok()?)
}

/// Returns a certificate's expiry. webpki reveals it only in the error from verifying at a far-future time.
pub fn not_after_s(certificate: &CertificateDer<'_>) -> Result<u64, webpki::Error> {
    let certificate = EndEntityCert::try_from(certificate)?;
    let far = UnixTime::since_unix_epoch(Duration::from_secs(u64::MAX >> 1));
    match certificate.verify_for_usage(&[], &[], &[], far, KeyUsage::client_auth(), None, None) {
        Err(webpki::Error::CertExpired { not_after, .. }) => Ok(not_after.as_secs()),
        Err(error) => Err(error),
        Ok(_) => Ok(u64::MAX),
    }
}

/// Chooses a certificate by SNI: the peer certificate for other nodes, and the server certificate otherwise.
#[derive(Debug)]
struct SniResolver {
    peer: Arc<CertifiedKey>,
    server: Arc<CertifiedKey>,
}

impl ResolvesServerCert for SniResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(Arc::clone(match hello.server_name() {
            Some(PEER_DNS_NAME) => &self.peer,
            _ => &self.server,
        }))
    }
}

/// Atomically writes a file that only its owner can read.
pub fn write(path: &Path, text: &str) -> io::Result<()> {
    use std::io::Write as _;
    use std::os::unix::fs::OpenOptionsExt as _;
    let temporary = path.with_extension("new");
    // An interrupted attempt may have left this file behind, with different permissions.
    if let Err(error) = std::fs::remove_file(&temporary)
        && error.kind() != io::ErrorKind::NotFound
    {
        return Err(error);
    }
    let mut file = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&temporary)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    std::fs::rename(&temporary, path)
}

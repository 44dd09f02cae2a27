//! The folder of a node's certificates: which files it has, and whether they can be used together.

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
use crate::names::{Name, Owner, PEER};
use crate::trouble::{day, refused};
use crate::verifier::ByOwner;

/// Who signs the certificates of nodes; one file may hold the old and the new one while they change.
pub const NODES: &str = "nodes.pem";
/// Who signs those of callers; without it callers show keys only.
pub const CALLERS: &str = "callers.pem";
/// What this node shows other nodes.
pub const PEER_CERTIFICATE: &str = "peer.pem";
pub const PEER_KEY: &str = "peer.key";
/// What it shows partners and people.
pub const SERVER_CERTIFICATE: &str = "server.pem";
pub const SERVER_KEY: &str = "server.key";

/// Where the certificates of a node are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    pub folder: PathBuf,
    /// Of a public authority, from wherever its tool puts them; else those in the folder.
    pub server: Option<(PathBuf, PathBuf)>,
    pub node: u64,
    /// Connections without TLS are taken too, and nodes that have none yet are called without.
    pub takes_plain: bool,
}

/// Why certificates cannot be used, and what helps.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}: {why}", file.display())]
pub struct Fault {
    pub file: PathBuf,
    pub why: String,
}

/// Until when a certificate is good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Life {
    pub certificate: &'static str,
    /// Unix seconds.
    pub ends_s: u64,
}

/// The files as they are; compared to see whether any has changed.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Files(BTreeMap<&'static str, (PathBuf, Vec<u8>)>);

/// All that connections are made with.
pub(crate) struct Certificates {
    /// What other nodes reach, and how they are reached.
    pub(crate) peers: Arc<ServerConfig>,
    pub(crate) to_peers: Arc<ClientConfig>,
    pub(crate) partners: Arc<ServerConfig>,
    pub(crate) http: Arc<ServerConfig>,
    pub(crate) hops: Arc<ClientConfig>,
    pub(crate) lives: Vec<Life>,
}

const HTTP_2: &[u8] = b"h2";
const HTTP_1: &[u8] = b"http/1.1";

impl Files {
    pub(crate) fn read(place: &Place) -> Result<Files, Fault> {
        let mut files = BTreeMap::new();
        let folder = &place.folder;
        let (server, server_key) = match &place.server {
            Some((certificate, key)) => (certificate.clone(), key.clone()),
            None => (folder.join(SERVER_CERTIFICATE), folder.join(SERVER_KEY)),
        };
        for (name, path) in [
            (NODES, folder.join(NODES)),
            (CALLERS, folder.join(CALLERS)),
            (PEER_CERTIFICATE, folder.join(PEER_CERTIFICATE)),
            (PEER_KEY, folder.join(PEER_KEY)),
            (SERVER_CERTIFICATE, server),
            (SERVER_KEY, server_key),
        ] {
            match units::file::read(&path, units::file::SETTINGS_BYTES_MAX) {
                Ok(bytes) => files.insert(name, (path, bytes)),
                Err(error) if name == CALLERS && error.kind() == io::ErrorKind::NotFound => None,
                Err(error) => {
                    let why = match error.kind() {
                        io::ErrorKind::NotFound => {
                            "is missing. Create the cluster's certificates with `onsale \
                             certs init`"
                                .into()
                        }
                        _ => error.to_string(),
                    };
                    return Err(Fault { file: path, why });
                }
            };
        }
        Ok(Files(files))
    }

    /// What can be made of them at this moment.
    pub(crate) fn certificates(&self, place: &Place, now_s: u64) -> Result<Certificates, Fault> {
        let provider = cryptography();
        let nodes = self.roots(NODES)?;
        let peer = self.pair(PEER_CERTIFICATE, PEER_KEY, &provider)?;
        let server = self.pair(SERVER_CERTIFICATE, SERVER_KEY, &provider)?;
        self.must_be_ours(&peer, place.node, now_s)?;

        let other = |file| move |error: rustls::Error| self.fault(file, refused(&error));
        let not_built = |file| {
            move |error: rustls::server::VerifierBuilderError| self.fault(file, error.to_string())
        };
        let of_nodes = || {
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&nodes), Arc::clone(&provider))
        };
        let verifier = of_nodes().build().map_err(not_built(NODES))?;
        let callers = match self.0.contains_key(CALLERS) {
            false => None,
            true => {
                let roots = self.roots(CALLERS)?;
                let verifier =
                    WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&provider));
                Some(verifier.build().map_err(not_built(CALLERS))?)
            }
        };

        let mut peers = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&TLS13])
            .map_err(other(PEER_CERTIFICATE))?
            .with_client_cert_verifier(Arc::clone(&verifier))
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(peer.clone())));
        peers.alpn_protocols = vec![HTTP_2.to_vec()];

        let by_name = ByName {
            peer: Arc::new(peer.clone()),
            server: Arc::new(server.clone()),
        };
        let mut partners = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(other(SERVER_CERTIFICATE))?
            .with_client_cert_verifier(Arc::new(ByOwner::new(verifier, callers)))
            .with_cert_resolver(Arc::new(by_name));
        partners.alpn_protocols = vec![HTTP_2.to_vec()];
        let mut http = partners.clone();
        http.alpn_protocols = vec![HTTP_1.to_vec()];

        let mut to_peers = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])
            .map_err(other(PEER_CERTIFICATE))?
            .with_root_certificates(nodes)
            .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(peer.clone())));
        to_peers.alpn_protocols = vec![HTTP_2.to_vec()];
        let mut hops = to_peers.clone();
        hops.alpn_protocols = vec![HTTP_1.to_vec()];

        let mut lives = vec![
            self.life("peer", &peer.cert, PEER_CERTIFICATE)?,
            self.life("server", &server.cert, SERVER_CERTIFICATE)?,
        ];
        for (certificate, file) in [("nodes", NODES), ("callers", CALLERS)] {
            if self.0.contains_key(file) {
                lives.push(self.life(certificate, &self.chain(file)?, file)?);
            }
        }
        Ok(Certificates {
            peers: Arc::new(peers),
            to_peers: Arc::new(to_peers),
            partners: Arc::new(partners),
            http: Arc::new(http),
            hops: Arc::new(hops),
            lives,
        })
    }

    fn fault(&self, name: &str, why: impl Into<String>) -> Fault {
        let file = self.0.get(name).map(|(path, _)| path.clone());
        Fault {
            file: file.unwrap_or_else(|| name.into()),
            why: why.into(),
        }
    }

    fn bytes(&self, name: &str) -> &[u8] {
        self.0.get(name).map_or(&[], |(_, bytes)| bytes)
    }

    fn chain(&self, name: &str) -> Result<Vec<CertificateDer<'static>>, Fault> {
        let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(self.bytes(name)).collect();
        match read {
            Ok(chain) if chain.is_empty() => Err(self.fault(name, "contains no PEM certificate")),
            Ok(chain) => Ok(chain),
            Err(error) => Err(self.fault(name, error.to_string())),
        }
    }

    fn roots(&self, name: &str) -> Result<Arc<RootCertStore>, Fault> {
        let mut roots = RootCertStore::empty();
        for certificate in self.chain(name)? {
            let added = roots.add(certificate);
            added.map_err(|error| self.fault(name, refused(&error)))?;
        }
        Ok(Arc::new(roots))
    }

    fn pair(
        &self,
        certificate: &str,
        key: &str,
        provider: &CryptoProvider,
    ) -> Result<CertifiedKey, Fault> {
        let chain = self.chain(certificate)?;
        let private = PrivateKeyDer::from_pem_slice(self.bytes(key));
        let private = private.map_err(|error| self.fault(key, error.to_string()))?;
        CertifiedKey::from_der(chain, private, provider)
            .map_err(|error| self.fault(certificate, refused(&error)))
    }

    /// A node that others would refuse is told so here, where somebody looks.
    fn must_be_ours(&self, peer: &CertifiedKey, node: u64, now_s: u64) -> Result<(), Fault> {
        let renew = format!("Issue a new one with `onsale certs node {node}`");
        let fault = |why: String| self.fault(PEER_CERTIFICATE, format!("{why}. {renew}"));
        let chain = &peer.cert;
        match Name::of(&chain[0]).map(|name| name.owner) {
            Some(Owner::Node(named)) if named == node => {}
            Some(Owner::Node(named)) => {
                return Err(fault(format!(
                    "belongs to node {named}, but this is node {node}"
                )));
            }
            _ => return Err(fault("does not contain a node ID".into())),
        }
        let roots = self.chain(NODES)?;
        let anchors: Result<Vec<_>, _> =
            roots.iter().map(webpki::anchor_from_trusted_cert).collect();
        let anchors = anchors.map_err(|error| self.fault(NODES, error.to_string()))?;
        let end = EndEntityCert::try_from(&chain[0]).map_err(|error| fault(error.to_string()))?;
        let now = UnixTime::since_unix_epoch(Duration::from_secs(now_s));
        let algorithms = webpki::ALL_VERIFICATION_ALGS;
        let verified = end.verify_for_usage(
            algorithms,
            &anchors,
            &chain[1..],
            now,
            KeyUsage::client_auth(),
            None,
            None,
        );
        match verified {
            Ok(_) => Ok(()),
            Err(webpki::Error::CertExpired { not_after, .. }) => {
                Err(fault(format!("expired on {}", day(not_after))))
            }
            Err(webpki::Error::CertNotValidYet { not_before, .. }) => {
                let begins = format!(
                    "is not valid until {}. Check this machine's clock",
                    day(not_before)
                );
                Err(self.fault(PEER_CERTIFICATE, begins))
            }
            Err(webpki::Error::UnknownIssuer | webpki::Error::InvalidSignatureForPublicKey) => {
                let other = format!(
                    "was not signed by the CA in {NODES}, so it belongs to another cluster"
                );
                Err(fault(other))
            }
            Err(error) => Err(fault(error.to_string())),
        }
    }

    /// The end of the first in a chain that ends.
    fn life(
        &self,
        certificate: &'static str,
        chain: &[CertificateDer<'_>],
        file: &str,
    ) -> Result<Life, Fault> {
        let ends = chain.iter().map(ends_s).collect::<Result<Vec<_>, _>>();
        let ends = ends.map_err(|error| self.fault(file, error.to_string()))?;
        // Of authorities the last counts: the old one stays until all certificates are of the new.
        let is_authority = [NODES, CALLERS].contains(&file);
        let ends_s = match is_authority {
            true => ends.into_iter().max(),
            false => ends.into_iter().min(),
        };
        Ok(Life {
            certificate,
            ends_s: ends_s.unwrap_or(0),
        })
    }
}

/// When a certificate ends: who verifies one of the far future is told.
fn ends_s(certificate: &CertificateDer<'_>) -> Result<u64, webpki::Error> {
    let certificate = EndEntityCert::try_from(certificate)?;
    let far = UnixTime::since_unix_epoch(Duration::from_secs(u64::MAX >> 1));
    match certificate.verify_for_usage(&[], &[], &[], far, KeyUsage::client_auth(), None, None) {
        Err(webpki::Error::CertExpired { not_after, .. }) => Ok(not_after.as_secs()),
        Err(error) => Err(error),
        Ok(_) => Ok(u64::MAX),
    }
}

/// Shows other nodes what only they can check, and everybody else what names a host.
#[derive(Debug)]
struct ByName {
    peer: Arc<CertifiedKey>,
    server: Arc<CertifiedKey>,
}

impl ResolvesServerCert for ByName {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(Arc::clone(match hello.server_name() {
            Some(PEER) => &self.peer,
            _ => &self.server,
        }))
    }
}

/// Writes a file that only its owner reads, whole or not at all.
pub fn write(path: &Path, text: &str) -> io::Result<()> {
    use std::io::Write as _;
    use std::os::unix::fs::OpenOptionsExt as _;
    let beside = path.with_extension("new");
    // One of an attempt that broke off may be there, with other rights.
    if let Err(error) = std::fs::remove_file(&beside)
        && error.kind() != io::ErrorKind::NotFound
    {
        return Err(error);
    }
    let mut file = std::fs::OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&beside)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    std::fs::rename(&beside, path)
}

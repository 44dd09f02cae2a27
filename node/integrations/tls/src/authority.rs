//! Creates certificate authorities (CAs) and issues certificates. Nodes and API callers have separate CAs, so that a
//! caller's certificate can never pass as a node's.

use std::net::IpAddr;
use std::time::Duration;

use rcgen::string::Ia5String;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, SanType, date_time_ymd,
};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use crate::names::{Name, Owner, PEER_DNS_NAME};

const DAY_S: u64 = 86_400;
/// Certificates are backdated, because the clocks of newly installed machines may be wrong.
const BACKDATE_S: u64 = 3_600;
const AUTHORITY_DAYS: u64 = 3_650;
/// The lifetime of a certificate: a month less than the maximum that browsers accept.
pub(crate) const VALIDITY_DAYS: u64 = 365;

/// A certificate and its private key, both in PEM.
#[derive(Clone, PartialEq, Eq)]
pub struct PemPair {
    pub certificate: String,
    pub key: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    Node(u64),
    /// A node's server, which clients reach under one of these host names or addresses.
    Hosts(Vec<String>),
    Key(String),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IssueError {
    #[error("{0:?} is not a valid host name or cluster name")]
    Name(String),
    #[error(
        "the CA certificate was not created by `onsale certs init`. Issue this certificate \
         with the tool that created the CA"
    )]
    Foreign,
    #[error("{0}")]
    Other(String),
}

impl From<rcgen::Error> for IssueError {
    fn from(error: rcgen::Error) -> Self {
        IssueError::Other(error.to_string())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CaKind {
    Nodes,
    Callers,
}

/// A CA with its signing key.
pub struct Authority {
    cluster: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Creates a CA for a cluster. It also returns the certificate and key, which the caller must store.
    pub fn make(kind: CaKind, cluster: &str, now_s: u64) -> Result<(Authority, PemPair), IssueError> {
        let is_allowed = |it: char| it.is_ascii_alphanumeric() || "-_.".contains(it);
        if cluster.is_empty() || !cluster.chars().all(is_allowed) {
            return Err(IssueError::Name(cluster.to_owned()));
        }
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = authority_params(kind, cluster)?;
        (params.not_before, params.not_after) = validity(now_s, AUTHORITY_DAYS);
        let pair = PemPair { certificate: params.self_signed(&key)?.pem(), key: key.serialize_pem() };
        let authority = Authority { cluster: cluster.to_owned(), issuer: Issuer::new(params, key) };
        Ok((authority, pair))
    }

    /// Loads a CA that [`Authority::make`] created.
    pub fn read(pair: &PemPair) -> Result<Authority, IssueError> {
        let certificate = CertificateDer::from_pem_slice(pair.certificate.as_bytes());
        let certificate = certificate.map_err(|error| IssueError::Other(error.to_string()))?;
        let Name { cluster, owner } = Name::of(&certificate).ok_or(IssueError::Foreign)?;
        let kind = match owner {
            Owner::Nodes => CaKind::Nodes,
            Owner::Callers => CaKind::Callers,
            Owner::Node(_) | Owner::Key(_) => return Err(IssueError::Foreign),
        };
        let key = KeyPair::from_pem(&pair.key)?;
        Ok(Authority { issuer: Issuer::new(authority_params(kind, &cluster)?, key), cluster })
    }

    pub fn issue(&self, subject: &Subject, now_s: u64, days: u64) -> Result<PemPair, IssueError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::default();
        let name = |owner| Name { cluster: self.cluster.clone(), owner };
        let (names, usages) = match subject {
            Subject::Node(id) => (
                vec![dns(PEER_DNS_NAME)?, uri(&name(Owner::Node(*id)))?],
                // A node uses the same certificate as a client and as a server.
                vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth],
            ),
            Subject::Hosts(hosts) => {
                let names = hosts.iter().map(|host| match host.parse::<IpAddr>() {
                    Ok(address) => Ok(SanType::IpAddress(address)),
                    Err(_) => dns(host),
                });
                let names = names.collect::<Result<_, _>>()?;
                (names, vec![ExtendedKeyUsagePurpose::ServerAuth])
            }
            Subject::Key(id) => (vec![uri(&name(Owner::Key(id.clone())))?], vec![ExtendedKeyUsagePurpose::ClientAuth]),
        };
        params.subject_alt_names = names;
        params.extended_key_usages = usages;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = true;
        params.distinguished_name = common_name(match subject {
            Subject::Node(id) => format!("{} node {id}", self.cluster),
            Subject::Hosts(hosts) => hosts.first().cloned().unwrap_or_default(),
            Subject::Key(id) => format!("{} key {id}", self.cluster),
        });
        (params.not_before, params.not_after) = validity(now_s, days);
        let certificate = params.signed_by(&key, &self.issuer)?;
        Ok(PemPair { certificate: certificate.pem(), key: key.serialize_pem() })
    }
}

/// Returns a CA's parameters. They are deterministic, so that certificates issued later name the same issuer.
fn authority_params(kind: CaKind, cluster: &str) -> Result<CertificateParams, IssueError> {
    let mut params = CertificateParams::default();
    let (owner, label) = match kind {
        CaKind::Nodes => (Owner::Nodes, "nodes"),
        CaKind::Callers => (Owner::Callers, "callers"),
    };
    params.subject_alt_names = vec![uri(&Name { cluster: cluster.to_owned(), owner })?];
    params.distinguished_name = common_name(format!("{cluster} {label}"));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

fn common_name(name: String) -> DistinguishedName {
    let mut names = DistinguishedName::new();
    names.push(DnType::CommonName, name);
    names
}

fn validity(now_s: u64, days: u64) -> (time::OffsetDateTime, time::OffsetDateTime) {
    let at = |seconds| date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds);
    (at(now_s.saturating_sub(BACKDATE_S)), at(now_s + days * DAY_S))
}

fn dns(host: &str) -> Result<SanType, IssueError> {
    let is_host = !host.is_empty() && !host.contains([' ', '/', ':', '@']);
    let name = Ia5String::try_from(host).ok().filter(|_| is_host);
    name.map(SanType::DnsName).ok_or_else(|| IssueError::Name(host.to_owned()))
}

fn uri(name: &Name) -> Result<SanType, IssueError> {
    let uri = name.uri();
    Ia5String::try_from(uri.as_str()).map(SanType::URI).map_err(|_| IssueError::Name(uri))
}

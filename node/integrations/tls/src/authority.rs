//! Makes certificates: an authority signs those of nodes, another those of whoever calls them, so that no caller's
//! certificate is ever a node's.

use std::net::IpAddr;
use std::time::Duration;

use rcgen::string::Ia5String;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, SanType, date_time_ymd,
};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use crate::names::{Name, Owner, PEER};

const DAY_S: u64 = 86_400;
/// Clocks of machines that have just been set up differ.
const EARLIER_S: u64 = 3_600;
const AUTHORITY_DAYS: u64 = 3_650;
/// What browsers take at most, less a month.
pub const DAYS: u64 = 365;

/// A certificate and its key, as text of two files.
#[derive(Clone, PartialEq, Eq)]
pub struct Pair {
    pub certificate: String,
    pub key: String,
}

/// Whose certificate it is to be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// What a node shows other nodes.
    Node(u64),
    /// What a node shows everybody else, who look for one of these hosts.
    Hosts(Vec<String>),
    /// The holder of an API key.
    Key(String),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotMade {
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

impl From<rcgen::Error> for NotMade {
    fn from(error: rcgen::Error) -> Self {
        NotMade::Other(error.to_string())
    }
}

/// Whose certificates an authority signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signs {
    Nodes,
    Callers,
}

impl Signs {
    fn owner(self) -> Owner {
        match self {
            Signs::Nodes => Owner::Nodes,
            Signs::Callers => Owner::Callers,
        }
    }
}

/// Who signs: what is needed to make more certificates.
pub struct Authority {
    cluster: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// A new one for a cluster of this name, with what is to be kept of it.
    pub fn make(signs: Signs, cluster: &str, now_s: u64) -> Result<(Authority, Pair), NotMade> {
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
        if cluster.is_empty() || !cluster.chars().all(is_plain) {
            return Err(NotMade::Name(cluster.to_owned()));
        }
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = authority_params(signs, cluster)?;
        (params.not_before, params.not_after) = life(now_s, AUTHORITY_DAYS);
        let pair = Pair {
            certificate: params.self_signed(&key)?.pem(),
            key: key.serialize_pem(),
        };
        let authority = Authority {
            cluster: cluster.to_owned(),
            issuer: Issuer::new(params, key),
        };
        Ok((authority, pair))
    }

    /// One that was made before.
    pub fn read(pair: &Pair) -> Result<Authority, NotMade> {
        let certificate = CertificateDer::from_pem_slice(pair.certificate.as_bytes());
        let certificate = certificate.map_err(|error| NotMade::Other(error.to_string()))?;
        let Name { cluster, owner } = Name::of(&certificate).ok_or(NotMade::Foreign)?;
        let signs = match owner {
            Owner::Nodes => Signs::Nodes,
            Owner::Callers => Signs::Callers,
            Owner::Node(_) | Owner::Key(_) => return Err(NotMade::Foreign),
        };
        let key = KeyPair::from_pem(&pair.key)?;
        Ok(Authority {
            issuer: Issuer::new(authority_params(signs, &cluster)?, key),
            cluster,
        })
    }

    pub fn issue(&self, subject: &Subject, now_s: u64, days: u64) -> Result<Pair, NotMade> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::default();
        let name = |owner| Name {
            cluster: self.cluster.clone(),
            owner,
        };
        let (names, usages) = match subject {
            Subject::Node(id) => (
                vec![dns(PEER)?, uri(&name(Owner::Node(*id)))?],
                // A node calls and is called with the same one.
                vec![
                    ExtendedKeyUsagePurpose::ServerAuth,
                    ExtendedKeyUsagePurpose::ClientAuth,
                ],
            ),
            Subject::Hosts(hosts) => {
                let names = hosts.iter().map(|host| match host.parse::<IpAddr>() {
                    Ok(address) => Ok(SanType::IpAddress(address)),
                    Err(_) => dns(host),
                });
                let names = names.collect::<Result<_, _>>()?;
                (names, vec![ExtendedKeyUsagePurpose::ServerAuth])
            }
            Subject::Key(id) => (
                vec![uri(&name(Owner::Key(id.clone())))?],
                vec![ExtendedKeyUsagePurpose::ClientAuth],
            ),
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
        (params.not_before, params.not_after) = life(now_s, days);
        let certificate = params.signed_by(&key, &self.issuer)?;
        Ok(Pair {
            certificate: certificate.pem(),
            key: key.serialize_pem(),
        })
    }
}

/// What is the same each time, so that a certificate that is signed later names the same issuer.
fn authority_params(signs: Signs, cluster: &str) -> Result<CertificateParams, NotMade> {
    let mut params = CertificateParams::default();
    let name = Name {
        cluster: cluster.to_owned(),
        owner: signs.owner(),
    };
    params.subject_alt_names = vec![uri(&name)?];
    params.distinguished_name = common_name(match signs {
        Signs::Nodes => format!("{cluster} nodes"),
        Signs::Callers => format!("{cluster} callers"),
    });
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

fn common_name(name: String) -> DistinguishedName {
    let mut names = DistinguishedName::new();
    names.push(DnType::CommonName, name);
    names
}

fn life(now_s: u64, days: u64) -> (time::OffsetDateTime, time::OffsetDateTime) {
    let at = |seconds| date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds);
    (
        at(now_s.saturating_sub(EARLIER_S)),
        at(now_s + days * DAY_S),
    )
}

fn dns(host: &str) -> Result<SanType, NotMade> {
    let is_host = !host.is_empty() && !host.contains([' ', '/', ':', '@']);
    let name = Ia5String::try_from(host).ok().filter(|_| is_host);
    name.map(SanType::DnsName)
        .ok_or_else(|| NotMade::Name(host.to_owned()))
}

fn uri(name: &Name) -> Result<SanType, NotMade> {
    let uri = name.uri();
    let name = Ia5String::try_from(uri.as_str());
    name.map(SanType::URI).map_err(|_| NotMade::Name(uri))
}

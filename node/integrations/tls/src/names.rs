//! The identity in a certificate: a node, a CA, or the holder of an API key. It is encoded as a URI, because the host
//! names and addresses of nodes change.

use onsale_cluster::components::ClientIdentity;
use rustls::pki_types::CertificateDer;
use webpki::EndEntityCert;

/// The DNS name that all nodes share, because TLS needs a server name to verify.
pub(crate) const PEER_DNS_NAME: &str = "peer.onsale";

const SCHEME: &str = "onsale://";

/// The parsed URI of a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    /// The name given to `onsale certs init`. Trust depends only on the CA, even if two clusters share a name.
    pub cluster: String,
    pub owner: Owner,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Owner {
    Nodes,
    Callers,
    Node(u64),
    /// The ID of an API key. The certificate has that key's permissions, and stops working when the key does.
    Key(String),
}

impl Name {
    pub fn uri(&self) -> String {
        let cluster = &self.cluster;
        match &self.owner {
            Owner::Nodes => format!("{SCHEME}{cluster}/nodes"),
            Owner::Callers => format!("{SCHEME}{cluster}/callers"),
            Owner::Node(id) => format!("{SCHEME}{cluster}/node/{id}"),
            Owner::Key(id) => format!("{SCHEME}{cluster}/key/{id}"),
        }
    }

    /// Extracts the name from a certificate. Returns `None` if it has no Onsale URI.
    pub fn of(certificate: &CertificateDer<'_>) -> Option<Name> {
        EndEntityCert::try_from(certificate).ok()?.valid_uri_names().find_map(Name::parse)
    }

    fn parse(uri: &str) -> Option<Name> {
        let (cluster, owner) = uri.strip_prefix(SCHEME)?.split_once('/')?;
        let owner = match owner.split_once('/') {
            None if owner == "nodes" => Owner::Nodes,
            None if owner == "callers" => Owner::Callers,
            Some(("node", id)) => Owner::Node(id.parse().ok()?),
            Some(("key", id)) => Owner::Key(id.to_owned()),
            _ => return None,
        };
        Some(Name { cluster: cluster.to_owned(), owner })
    }
}

pub fn identity(certificate: &CertificateDer<'_>) -> ClientIdentity {
    match Name::of(certificate).map(|name| name.owner) {
        Some(Owner::Node(id)) => ClientIdentity::Node(id),
        Some(Owner::Key(id)) => ClientIdentity::Key(id.into()),
        Some(Owner::Nodes | Owner::Callers) | None => ClientIdentity::Nobody,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_round_trips_through_its_uri() {
        for owner in [Owner::Nodes, Owner::Callers, Owner::Node(3), Owner::Key("00ab12cd".into())] {
            let name = Name { cluster: "east".into(), owner };
            assert_eq!(Name::parse(&name.uri()), Some(name));
        }
        for other in ["https://east/node/3", "onsale://east", "onsale://east/node/x"] {
            assert_eq!(Name::parse(other), None, "{other}");
        }
    }
}

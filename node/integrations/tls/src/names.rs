//! Whom a certificate names: a node, an authority, or the holder of an API key. It stands in a URI, because hosts and
//! addresses of nodes change.

use cluster::components::Certified;
use rustls::pki_types::CertificateDer;
use webpki::EndEntityCert;

/// The one DNS name of all nodes: TLS wants a name to look for.
pub const PEER: &str = "peer.onsale";

const SCHEME: &str = "onsale://";

/// What stands in the URI of a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    /// As `onsale certs init` was told; two clusters of one name still trust each other's authority only.
    pub cluster: String,
    pub owner: Owner,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Owner {
    /// Signs the certificates of nodes.
    Nodes,
    /// Signs those of whoever calls them.
    Callers,
    Node(u64),
    /// The id of an API key: what its holder may do stands with the key, and ends with it.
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

    /// The name in a certificate; `None` where another program has made it.
    pub fn of(certificate: &CertificateDer<'_>) -> Option<Name> {
        let certificate = EndEntityCert::try_from(certificate).ok()?;
        certificate.valid_uri_names().find_map(Name::read)
    }

    fn read(uri: &str) -> Option<Name> {
        let (cluster, owner) = uri.strip_prefix(SCHEME)?.split_once('/')?;
        let owner = match owner.split_once('/') {
            None if owner == "nodes" => Owner::Nodes,
            None if owner == "callers" => Owner::Callers,
            Some(("node", id)) => Owner::Node(id.parse().ok()?),
            Some(("key", id)) => Owner::Key(id.to_owned()),
            _ => return None,
        };
        Some(Name {
            cluster: cluster.to_owned(),
            owner,
        })
    }
}

/// Who a verified certificate says is at the other end.
pub fn certified(certificate: &CertificateDer<'_>) -> Certified {
    match Name::of(certificate).map(|name| name.owner) {
        Some(Owner::Node(id)) => Certified::Node(id),
        Some(Owner::Key(id)) => Certified::Key(id.into()),
        Some(Owner::Nodes | Owner::Callers) | None => Certified::Nobody,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_read_as_it_was_written() {
        for owner in [
            Owner::Nodes,
            Owner::Callers,
            Owner::Node(3),
            Owner::Key("00ab12cd".into()),
        ] {
            let name = Name {
                cluster: "east".into(),
                owner,
            };
            assert_eq!(Name::read(&name.uri()), Some(name));
        }
        for other in [
            "https://east/node/3",
            "onsale://east",
            "onsale://east/node/x",
        ] {
            assert_eq!(Name::read(other), None, "{other}");
        }
    }
}

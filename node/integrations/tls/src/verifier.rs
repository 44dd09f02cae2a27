//! Verifies client certificates on the partner and HTTP listeners: a node's against the nodes' CA, and any other
//! against the callers' CA. A certificate is optional, because a client may use an API key instead.

use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use crate::names::{Name, Owner};

#[derive(Debug)]
pub struct ClientVerifier {
    nodes: Arc<dyn ClientCertVerifier>,
    callers: Option<Arc<dyn ClientCertVerifier>>,
    /// The names of the accepted CAs. They keep browsers from offering the user's unrelated certificates.
    hints: Vec<DistinguishedName>,
}

impl ClientVerifier {
    pub fn new(nodes: Arc<dyn ClientCertVerifier>, callers: Option<Arc<dyn ClientCertVerifier>>) -> ClientVerifier {
        let all = std::iter::once(&nodes).chain(&callers);
        let hints = all.flat_map(|verifier| verifier.root_hint_subjects().to_vec());
        ClientVerifier { hints: hints.collect(), nodes, callers }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.hints
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let verifier = match Name::of(end_entity).map(|name| name.owner) {
            Some(Owner::Node(_)) => Some(&self.nodes),
            _ => self.callers.as_ref(),
        };
        let unknown = Error::InvalidCertificate(CertificateError::UnknownIssuer);
        verifier.ok_or(unknown)?.verify_client_cert(end_entity, intermediates, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.nodes.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.nodes.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.nodes.supported_verify_schemes()
    }
}

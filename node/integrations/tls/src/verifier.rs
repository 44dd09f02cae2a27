//! Checks the certificates of those who call partners' and operators' addresses: nodes by the authority of nodes,
//! everybody else by that of callers. Whoever shows none may still show a key.

use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use crate::names::{Name, Owner};

#[derive(Debug)]
pub struct ByOwner {
    nodes: Arc<dyn ClientCertVerifier>,
    callers: Option<Arc<dyn ClientCertVerifier>>,
    /// By these browsers know that none of their certificates is wanted.
    hints: Vec<DistinguishedName>,
}

impl ByOwner {
    pub fn new(
        nodes: Arc<dyn ClientCertVerifier>,
        callers: Option<Arc<dyn ClientCertVerifier>>,
    ) -> ByOwner {
        let all = std::iter::once(&nodes).chain(&callers);
        let hints = all.flat_map(|verifier| verifier.root_hint_subjects().to_vec());
        ByOwner {
            hints: hints.collect(),
            nodes,
            callers,
        }
    }
}

impl ClientCertVerifier for ByOwner {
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
        verifier
            .ok_or(unknown)?
            .verify_client_cert(end_entity, intermediates, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.nodes
            .verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.nodes
            .verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.nodes.supported_verify_schemes()
    }
}

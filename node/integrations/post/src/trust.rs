//! The TLS crypto provider, and the CA certificates that verify a destination.

use std::sync::Arc;

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

/// Reads the CA certificates in a PEM file, or the system's if `file` is empty.
pub(crate) fn ca_certs(file: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    if file.is_empty() {
        return Ok(rustls_native_certs::load_native_certs().certs);
    }
    let pem = onsale_units::file::read(file, onsale_units::file::SETTINGS_BYTES_MAX)
        .map_err(|error| format!("ca_cert: {file}: {error}"))?;
    let certs = CertificateDer::pem_slice_iter(&pem)
        .collect::<Result<Vec<_>, _>>()
        .map_err(|error| format!("ca_cert: {file}: {error}"))?;
    let (usable, _) = RootCertStore::empty().add_parsable_certificates(certs.clone());
    if usable == 0 {
        return Err(format!("ca_cert: {file}: contains no PEM certificate"));
    }
    Ok(certs)
}

#[allow(deprecated, reason = "the alternative to ring needs cmake")]
pub(crate) fn crypto_provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

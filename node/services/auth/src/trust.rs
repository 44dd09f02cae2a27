//! TLS settings for outgoing HTTPS: the trusted CA certificates, and an optional client certificate.

use std::path::Path;

use anyhow::{Context as _, bail};
use onsale_tls::provision::{CALLER_CERTIFICATE, CALLER_KEY};
use ureq::tls::{
    Certificate, ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig, TlsConfigBuilder, TlsProvider, parse_pem,
};

#[derive(Clone, Copy, Debug, Default)]
pub struct Trust<'a> {
    /// A PEM file of CA certificates. Defaults to the system trust store.
    pub ca_cert: Option<&'a Path>,
    /// A directory with the client certificate and key, as created by `onsale certs caller`.
    pub client_dir: Option<&'a Path>,
}

impl Trust<'_> {
    pub fn config(self) -> anyhow::Result<TlsConfig> {
        let roots = match self.ca_cert {
            Some(file) => certificates(file)?,
            None => {
                let certs = rustls_native_certs::load_native_certs().certs;
                certs.iter().map(|der| Certificate::from_der(der).to_owned()).collect()
            }
        };
        let client = self.client_dir.map(|dir| {
            let (key_file, certificate_file) = (dir.join(CALLER_KEY), dir.join(CALLER_CERTIFICATE));
            let key = read(&key_file)?;
            // The HTTP client would panic on a mismatched pair.
            if !onsale_tls::is_pair(&read(&certificate_file)?, &key) {
                bail!(
                    "{}: {CALLER_CERTIFICATE} does not match {CALLER_KEY}. Create both with \
                     `onsale certs caller KEY_ID`",
                    dir.display()
                );
            }
            let key = PrivateKey::from_pem(&key).with_context(|| key_file.display().to_string())?;
            let chain = certificates(&certificate_file)?;
            anyhow::Ok(ClientCert::new_with_certs(&chain, key))
        });
        Ok(base().root_certs(RootCerts::new_with_certs(&roots)).client_cert(client.transpose()?).build())
    }
}

/// Disables certificate verification. Use it only for payloads that are themselves encrypted and authenticated.
pub fn insecure_skip_verify() -> TlsConfig {
    base().disable_verification(true).build()
}

fn base() -> TlsConfigBuilder {
    TlsConfig::builder().provider(TlsProvider::Rustls).unversioned_rustls_crypto_provider(onsale_tls::cryptography())
}

fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    onsale_units::file::read(file, onsale_units::file::SETTINGS_BYTES_MAX).with_context(|| file.display().to_string())
}

fn certificates(file: &Path) -> anyhow::Result<Vec<Certificate<'static>>> {
    let text = read(file)?;
    let items = parse_pem(&text).filter_map(|item| match item {
        Ok(PemItem::Certificate(certificate)) => Some(Ok(certificate)),
        Ok(_) => None,
        Err(error) => Some(Err(error)),
    });
    let certs: Vec<_> = items.collect::<Result<_, _>>().with_context(|| file.display().to_string())?;
    if certs.is_empty() {
        bail!("{}: contains no PEM certificate", file.display());
    }
    Ok(certs)
}

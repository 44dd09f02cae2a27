//! HTTPS from here to elsewhere: whom this program trusts, and what it shows. By the authorities of this machine, or by
//! those of a file.

use std::path::Path;

use anyhow::{Context as _, bail};
use tls::making::{CALLER_CERTIFICATE, CALLER_KEY};
use ureq::tls::{
    Certificate, ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig, TlsConfigBuilder,
    TlsProvider, parse_pem,
};

/// What a caller trusts and shows.
#[derive(Clone, Copy, Debug, Default)]
pub struct Trust<'a> {
    /// Who signs the certificates of whoever is called; `None`: whom this machine trusts.
    pub authority: Option<&'a Path>,
    /// The folder that `onsale certs caller` has made.
    pub shows: Option<&'a Path>,
}

impl Trust<'_> {
    pub fn config(self) -> anyhow::Result<TlsConfig> {
        let roots = match self.authority {
            Some(file) => certificates(file)?,
            None => {
                let found = rustls_native_certs::load_native_certs().certs;
                found
                    .iter()
                    .map(|one| Certificate::from_der(one).to_owned())
                    .collect()
            }
        };
        let shows = self.shows.map(|folder| {
            let key = read(&folder.join(CALLER_KEY))?;
            // The HTTP client would panic.
            if !tls::is_pair(&read(&folder.join(CALLER_CERTIFICATE))?, &key) {
                bail!(
                    "{}: {CALLER_CERTIFICATE} does not match {CALLER_KEY}. Create both with \
                     `onsale certs caller KEY_ID`",
                    folder.display()
                );
            }
            let key = PrivateKey::from_pem(&key)
                .with_context(|| format!("{}", folder.join(CALLER_KEY).display()))?;
            anyhow::Ok(ClientCert::new_with_certs(
                &certificates(&folder.join(CALLER_CERTIFICATE))?,
                key,
            ))
        });
        Ok(base()
            .root_certs(RootCerts::new_with_certs(&roots))
            .client_cert(shows.transpose()?)
            .build())
    }
}

/// For what is sealed in itself: whoever answers can neither read nor change it.
pub fn anybody() -> TlsConfig {
    base().disable_verification(true).build()
}

fn base() -> TlsConfigBuilder {
    TlsConfig::builder()
        .provider(TlsProvider::Rustls)
        .unversioned_rustls_crypto_provider(tls::cryptography())
}

fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    units::file::read(file, units::file::SETTINGS_BYTES_MAX)
        .with_context(|| format!("{}", file.display()))
}

fn certificates(file: &Path) -> anyhow::Result<Vec<Certificate<'static>>> {
    let text = read(file)?;
    let items = parse_pem(&text).filter_map(|item| match item {
        Ok(PemItem::Certificate(certificate)) => Some(Ok(certificate)),
        Ok(_) => None,
        Err(error) => Some(Err(error)),
    });
    let found: Vec<_> = items
        .collect::<Result<_, _>>()
        .with_context(|| format!("{}", file.display()))?;
    match found.is_empty() {
        true => bail!("{}: contains no PEM certificate", file.display()),
        false => Ok(found),
    }
}

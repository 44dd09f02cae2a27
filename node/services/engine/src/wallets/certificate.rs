//! Reads the certificates and the key with which the node signs Apple passes and pushes their updates.

use std::path::Path;

use anyhow::{Context as _, anyhow};
use onsale_tickets::wallet::cms::{Certificate, Identity, IdentityError};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::apple_push::Credentials;
use super::{WalletConfig, is_set, now_s, read};

const EXPIRY_WARNING_S: i64 = 30 * 86_400;

/// A certificate that phones would reject causes only a warning, so that its expiry cannot prevent startup.
pub(super) fn open(config: &WalletConfig) -> anyhow::Result<(Identity, Credentials)> {
    let mut chain = Vec::new();
    for (key, file) in
        [("apple_certificate", &config.apple_certificate), ("apple_intermediate", &config.apple_intermediate)]
    {
        if is_set(file) {
            chain.extend(certificates(file).with_context(|| format!("wallet.{key} {}", file.display()))?);
        }
    }
    let key_file = if is_set(&config.apple_key) { &config.apple_key } else { &config.apple_certificate };
    let bytes = read(key_file).with_context(|| format!("wallet.apple_key {}", key_file.display()))?;
    let key = PrivateKeyDer::from_pem_slice(&bytes).map_or(bytes, |key| key.secret_der().to_vec());
    let identity = Identity::new(&key, &chain).map_err(|error| match error {
        IdentityError::Key => anyhow!("wallet.apple_key {}: {error}", key_file.display()),
        IdentityError::Certificate => anyhow!("wallet.apple_certificate: {error}"),
        IdentityError::Intermediate => anyhow!("wallet.apple_intermediate: {error}"),
    })?;
    let expires = identity.expires();
    if expires.as_second() - now_s() < EXPIRY_WARNING_S {
        tracing::warn!(
            "Apple passes cannot be signed after {expires}. Renew wallet.apple_certificate or wallet.apple_intermediate"
        );
    }
    if !identity.subject_contains(&config.apple_pass_type_id) || !identity.subject_contains(&config.apple_team_id) {
        tracing::warn!(
            "phones will reject Apple passes, because wallet.apple_certificate was issued for other IDs. Check \
             wallet.apple_pass_type_id and wallet.apple_team_id"
        );
    }
    let credentials = Credentials { chain: identity.chain(), key };
    Ok((identity, credentials))
}

/// Reads PEM, or DER as in the `.cer` files that Apple provides.
fn certificates(file: &Path) -> anyhow::Result<Vec<Certificate>> {
    let bytes = read(file)?;
    if let Some(certificate) = Certificate::read(&bytes) {
        return Ok(vec![certificate]);
    }
    let all: Option<Vec<_>> = CertificateDer::pem_slice_iter(&bytes).map(|der| Certificate::read(&der.ok()?)).collect();
    all.filter(|all| !all.is_empty())
        .context("is not a certificate in PEM or DER format. Convert a .p12 file with `openssl pkcs12 -legacy -nodes`")
}

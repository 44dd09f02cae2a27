//! Verifies UnionPay 5.1.0 signatures: RSA over the hexadecimal SHA-256 of the sorted fields. Each message includes its
//! signing certificate.

use std::collections::BTreeMap;

use jiff::Timestamp;
use ring::digest::{SHA256, digest};
use ring::signature::{RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY, RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey};

use super::{VerifyError, check_rsa, der};

pub type Fields = BTreeMap<String, String>;

/// The holder's name in UnionPay's certificates, and in those of its test system.
const HOLDER: &str = "中国银联股份有限公司";
const TEST_HOLDER: &str = "00040000:SIGN";

/// The authority that issues UnionPay's signing certificates.
pub struct Issuer {
    /// The intermediate certificate, in PEM.
    pub pem: String,
    pub is_test: bool,
}

pub fn signed_text(fields: &Fields) -> String {
    hex::encode(digest(&SHA256, joined(fields).as_bytes()))
}

fn joined(fields: &Fields) -> String {
    let pairs: Vec<String> = (fields.iter())
        .filter(|(name, _)| *name != "signature")
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    pairs.join("&")
}

pub fn check(issuer: &Issuer, fields: &Fields, now_s: u64) -> Result<(), VerifyError> {
    let field = |name: &str| fields.get(name).ok_or(VerifyError::Unreadable);
    let (pem, signature) = (field("signPubKeyCert")?, field("signature")?);
    check_certificate(issuer, pem, now_s)?;
    // Values are joined unescaped. Another merchant could get UnionPay to sign our merchant ID inside a free-text
    // field, and then split the message into different fields. Its own `merId` would still be present.
    if joined(fields).matches("merId=").count() > 1 {
        return Err(VerifyError::Wrong);
    }
    check_rsa(pem, signed_text(fields).as_bytes(), signature)
}

fn check_certificate(issuer: &Issuer, pem: &str, now_s: u64) -> Result<(), VerifyError> {
    let bytes = der::decode(pem).ok_or(VerifyError::Unreadable)?;
    let certificate = der::certificate(&bytes).ok_or(VerifyError::Unreadable)?;
    let key = der::rsa_key(&issuer.pem).ok_or(VerifyError::Key)?;
    // The authority still issues certificates with SHA-1.
    let algorithms = [&RSA_PKCS1_2048_8192_SHA256, &RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY];
    let is_issued = algorithms.into_iter().any(|algorithm| {
        UnparsedPublicKey::new(algorithm, &key).verify(certificate.signed, certificate.signature).is_ok()
    });
    // Every merchant has a certificate from the same CA. The holder is the third part of the common name.
    let subject = String::from_utf8_lossy(certificate.subject);
    let holder = subject.split('@').nth(2).unwrap_or("");
    let is_unionpay = holder == HOLDER || (issuer.is_test && holder == TEST_HOLDER);
    let now = Timestamp::from_second(now_s as i64).map_err(|_| VerifyError::Unreadable)?;
    let now = now.strftime("%Y%m%d%H%M%SZ").to_string();
    let [from, until] = certificate.validity;
    if is_issued && is_unionpay && (from..=until).contains(&now) { Ok(()) } else { Err(VerifyError::Wrong) }
}

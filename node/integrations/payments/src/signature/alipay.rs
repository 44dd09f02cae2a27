//! Alipay's `RSA2`: all fields of the form but the signature and its kind, sorted by name; empty ones are left out.

use super::{Fault, check_rsa};

/// `form` after URL decoding, `pem` Alipay's public key.
pub fn check(pem: &str, form: &[(String, String)]) -> Result<(), Fault> {
    let (mut signed, mut signature) = (Vec::new(), None);
    for (name, value) in form {
        match name.as_str() {
            "sign" => signature = Some(value),
            "sign_type" => {}
            _ if value.is_empty() => {}
            name => signed.push(format!("{name}={value}")),
        }
    }
    signed.sort_unstable();
    let signature = signature.ok_or(Fault::Unreadable)?;
    check_rsa(pem, signed.join("&").as_bytes(), signature)
}

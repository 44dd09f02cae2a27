//! Verifies Alipay's `RSA2` signature, which covers the sorted, non-empty form fields except `sign` and `sign_type`.

use super::{VerifyError, check_rsa};

/// `form` must be URL-decoded, and `pem` is Alipay's public key.
pub fn check(pem: &str, form: &[(String, String)]) -> Result<(), VerifyError> {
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
    let signature = signature.ok_or(VerifyError::Unreadable)?;
    check_rsa(pem, signed.join("&").as_bytes(), signature)
}

//! Verifies PayPal's RSA signature over the transmission headers and a checksum of the body. The key is in the
//! certificate whose URL the message names. A caller that fetches this URL must accept only HTTPS hosts under
//! paypal.com, and must check the chain.

use super::{VerifyError, check_rsa};

#[derive(Clone, Copy, Debug)]
pub struct Headers<'a> {
    /// `paypal-transmission-id`
    pub id: &'a str,
    /// `paypal-transmission-time`
    pub time: &'a str,
    /// `paypal-transmission-sig`
    pub signature: &'a str,
}

/// `pem` is PayPal's public key or certificate, and `webhook_id` is PayPal's ID for our webhook endpoint.
pub fn check(pem: &str, headers: Headers<'_>, webhook_id: &str, body: &[u8]) -> Result<(), VerifyError> {
    let Headers { id, time, .. } = headers;
    let signed = format!("{id}|{time}|{webhook_id}|{}", crc32fast::hash(body));
    check_rsa(pem, signed.as_bytes(), headers.signature)
}

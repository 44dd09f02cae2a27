//! PayPal: RSA over the transmission and a checksum of the body. In life the key is in the certificate whose address the
//! message names: take only https and hosts of paypal.com, and check its chain.

use super::{Fault, check_rsa};

/// The headers of a message.
#[derive(Clone, Copy, Debug)]
pub struct Headers<'a> {
    /// `paypal-transmission-id`
    pub id: &'a str,
    /// `paypal-transmission-time`
    pub time: &'a str,
    /// `paypal-transmission-sig`
    pub signature: &'a str,
}

/// `pem` is PayPal's public key or certificate, `webhook_id` that of our own webhook there.
pub fn check(pem: &str, headers: Headers<'_>, webhook_id: &str, body: &[u8]) -> Result<(), Fault> {
    let Headers {
        id,
        time,
        signature,
    } = headers;
    let signed = format!("{id}|{time}|{webhook_id}|{}", crc32fast::hash(body));
    check_rsa(pem, signed.as_bytes(), signature)
}

//! The signed token in the URLs through which a node redirects a buyer to a provider and back. It contains everything
//! that is sent to the provider, so starting a payment needs no API call, and any node can serve the URL.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use subtle::ConstantTimeEq as _;

use crate::PaymentId;
use crate::account::{PaymentTerms, Purchase};
use crate::signature::mac;

/// Alipay and UnionPay limit return URLs to 256 characters, so the HMAC is truncated to half its length.
const TAG_BYTES: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    pub terms: PaymentTerms,
    /// When the payment page expires, in Unix seconds.
    pub until_s: u64,
    /// The shop's URL to which the buyer returns afterwards, or empty.
    pub back: String,
    /// The content of a QR code that the provider has already issued, or empty.
    pub code: String,
    /// Encrypted in the token, because it contains the buyer's email address and proxies log URLs.
    pub purchase: Purchase,
}

impl Link {
    /// Makes the link to which the provider returns the buyer. It depends on the terms alone.
    pub fn for_return(terms: &PaymentTerms) -> Link {
        Link {
            terms: terms.clone(),
            until_s: 0,
            back: String::new(),
            code: String::new(),
            purchase: Purchase::default(),
        }
    }

    /// Encodes and signs the link as one URL path segment.
    pub fn sign(&self, secret: &[u8]) -> String {
        let PaymentTerms { id, amount, currency, started_s } = &self.terms;
        let mut bytes = [
            &id.event.to_be_bytes()[..],
            &id.order.to_be_bytes(),
            &amount.to_be_bytes(),
            &started_s.to_be_bytes(),
            &self.until_s.to_be_bytes(),
            format!("{currency}\n{}\n{}", self.back, self.code).as_bytes(),
        ]
        .concat();
        if let Some(purchase) = encrypt(&self.purchase, &bytes, secret) {
            bytes.push(b'\n');
            bytes.extend(purchase);
        }
        let tag = mac(secret, &[&bytes]);
        bytes.extend_from_slice(&tag.as_ref()[..TAG_BYTES]);
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// Verifies and decodes a link. Returns `None` if it was altered or signed with another secret.
    pub fn verify(text: &str, secret: &[u8]) -> Option<Link> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (payload, tag) = bytes.split_last_chunk::<TAG_BYTES>()?;
        if !bool::from(mac(secret, &[payload]).as_ref()[..TAG_BYTES].ct_eq(tag)) {
            return None;
        }
        let (event, rest) = payload.split_first_chunk()?;
        let (order, rest) = rest.split_first_chunk()?;
        let (amount, rest) = rest.split_first_chunk()?;
        let (started_s, rest) = rest.split_first_chunk()?;
        let (until_s, rest) = rest.split_first_chunk()?;
        let mut parts = rest.splitn(4, |byte| *byte == b'\n');
        let mut text = || String::from_utf8(parts.next()?.to_vec()).ok();
        Some(Link {
            terms: PaymentTerms {
                id: PaymentId { event: u64::from_be_bytes(*event), order: u128::from_be_bytes(*order) },
                amount: i64::from_be_bytes(*amount),
                currency: text()?,
                started_s: u64::from_be_bytes(*started_s),
            },
            until_s: u64::from_be_bytes(*until_s),
            back: text()?,
            code: text()?,
            purchase: match parts.next() {
                Some(encrypted) => decrypt(encrypted, secret)?,
                None => Purchase::default(),
            },
        })
    }
}

/// The nonce is derived from the content, so that a retry produces the same link.
fn encrypt(purchase: &Purchase, link: &[u8], secret: &[u8]) -> Option<Vec<u8>> {
    let purchase = Purchase { mobile_ip: None, ..purchase.clone() };
    if purchase == Purchase::default() {
        return None;
    }
    let mut text = serde_json::to_vec(&purchase).ok()?;
    let tag = mac(secret, &[b"nonce", link, &text]);
    let nonce = *tag.as_ref().first_chunk()?;
    let unique = Nonce::assume_unique_for_key(nonce);
    cipher(secret)?.seal_in_place_append_tag(unique, Aad::empty(), &mut text).ok()?;
    Some([&nonce[..], &text].concat())
}

fn decrypt(encrypted: &[u8], secret: &[u8]) -> Option<Purchase> {
    let (nonce, text) = encrypted.split_first_chunk()?;
    let (nonce, mut text) = (Nonce::assume_unique_for_key(*nonce), text.to_vec());
    let plain = cipher(secret)?.open_in_place(nonce, Aad::empty(), &mut text);
    serde_json::from_slice(plain.ok()?).ok()
}

fn cipher(secret: &[u8]) -> Option<LessSafeKey> {
    UnboundKey::new(&CHACHA20_POLY1305, mac(secret, &[b"purchase"]).as_ref()).ok().map(LessSafeKey::new)
}

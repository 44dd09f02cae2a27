//! Static ticket codes in the `pretix_sig1` format, which existing scanners support. A code is the reversed base64 of a
//! version byte, two lengths, a protobuf payload and its Ed25519 signature.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};
use prost::Message;

use super::CodeError;

const VERSION: u8 = 1;
/// Scanners misread longer payloads.
const PAYLOAD_MAX: usize = 255;
/// Longer input is rejected without being decoded.
const CODE_MAX: usize = 1_024;

/// The signed content, with pretix's field names: `seed` is the ticket's ID, `item` its type, and `subevent` the
/// event's ID. Times are Unix seconds, or 0 if they are not set.
#[derive(Clone, PartialEq, Message)]
pub struct Payload {
    #[prost(string, tag = "1")]
    pub seed: String,
    #[prost(int64, tag = "2")]
    pub item: i64,
    #[prost(int64, tag = "3")]
    pub variation: i64,
    #[prost(int64, tag = "4")]
    pub subevent: i64,
    #[prost(int64, tag = "5")]
    pub valid_from: i64,
    #[prost(int64, tag = "6")]
    pub valid_until: i64,
}

pub fn write(payload: &Payload, key: &SigningKey) -> String {
    let payload = payload.encode_to_vec();
    debug_assert!(payload.len() <= PAYLOAD_MAX);
    let signature = key.sign(&payload).to_bytes();
    let mut bytes = vec![VERSION];
    for part in [payload.len(), signature.len()] {
        bytes.extend_from_slice(&(part as u16).to_be_bytes());
    }
    bytes.extend_from_slice(&payload);
    bytes.extend_from_slice(&signature);
    STANDARD.encode(bytes).chars().rev().collect()
}

/// Reads a code that one of these keys has signed.
pub fn read(code: &str, keys: &[[u8; 32]]) -> Result<Payload, CodeError> {
    verify(code, &keys.iter().filter_map(|key| VerifyingKey::from_bytes(key).ok()).collect::<Vec<_>>())
}

pub(super) fn verify(code: &str, keys: &[VerifyingKey]) -> Result<Payload, CodeError> {
    if code.len() > CODE_MAX {
        return Err(CodeError::Unreadable);
    }
    let reversed: String = code.chars().rev().collect();
    let bytes = STANDARD.decode(reversed).map_err(|_| CodeError::Unreadable)?;
    let (payload, signature) = parts(&bytes).ok_or(CodeError::Unreadable)?;
    let signature = Signature::from_slice(signature).map_err(|_| CodeError::Unreadable)?;
    let has_signed = |key: &VerifyingKey| key.verify_strict(payload, &signature).is_ok();
    if keys.iter().any(has_signed) {
        Payload::decode(payload).map_err(|_| CodeError::Unreadable)
    } else {
        Err(CodeError::Forged)
    }
}

pub(super) fn unverified(code: &str) -> Option<Payload> {
    let reversed: String = code.chars().rev().take(CODE_MAX).collect();
    let bytes = STANDARD.decode(reversed).ok()?;
    Payload::decode(parts(&bytes)?.0).ok()
}

/// Returns the payload and the signature.
fn parts(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (head, rest) = bytes.split_first_chunk::<5>()?;
    let [VERSION, a, b, c, d] = *head else { return None };
    let (payload, signature) = rest.split_at_checked(u16::from_be_bytes([a, b]).into())?;
    (signature.len() == usize::from(u16::from_be_bytes([c, d]))).then_some((payload, signature))
}

/// The DER prefix of an Ed25519 `SubjectPublicKeyInfo` (RFC 8410).
const KEY_HEADER: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];

/// Encodes a public key as scanners expect it: a PEM document, encoded in base64 once more.
pub(super) fn scanner_key(public: &[u8; 32]) -> String {
    let der = [&KEY_HEADER[..], public].concat();
    let body = STANDARD.encode(der);
    STANDARD.encode(format!("-----BEGIN PUBLIC KEY-----\n{body}\n-----END PUBLIC KEY-----\n"))
}

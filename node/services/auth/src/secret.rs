//! Generates secrets, encrypts them, and reads them from files.

use std::path::Path;

use anyhow::Context as _;
use rand::TryRng as _;
use rand::rngs::SysRng;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;

/// The length of the random salt with which the result of [`encrypt`] begins.
pub const SALT_BYTES: usize = 32;

/// Returns random bytes from the operating system. Secrets must never come from a seeded generator.
pub fn random<const N: usize>() -> anyhow::Result<[u8; N]> {
    let mut bytes = [0; N];
    SysRng.try_fill_bytes(&mut bytes)?;
    Ok(bytes)
}

/// Reads a file that holds a key of 256 bits in hexadecimal.
pub fn read_key(path: &Path) -> anyhow::Result<[u8; 32]> {
    let digits = onsale_units::file::read_to_string(path, onsale_units::file::SETTINGS_BYTES_MAX)?;
    hex::FromHex::from_hex(digits.trim_ascii()).ok().context("the file must contain 64 hexadecimal digits")
}

/// Encrypts with a key derived from a salt and from `key`, which must be random. Decrypting needs the same `context`.
pub fn encrypt(key: &[u8], context: &str, mut bytes: Vec<u8>) -> Option<Vec<u8>> {
    let salt = random::<SALT_BYTES>().ok()?;
    let (cipher, nonce) = cipher(key, &salt)?;
    cipher.seal_in_place_append_tag(nonce, Aad::from(context), &mut bytes).ok()?;
    Some([&salt[..], &bytes[..]].concat())
}

pub fn decrypt(key: &[u8], context: &str, encrypted: &[u8]) -> Option<Vec<u8>> {
    let (salt, bytes) = encrypted.split_first_chunk::<SALT_BYTES>()?;
    let ((cipher, nonce), mut bytes) = (cipher(key, salt)?, bytes.to_vec());
    let secret = cipher.open_in_place(nonce, Aad::from(context), &mut bytes).ok()?;
    Some(secret.to_vec())
}

/// Each derived key encrypts one message, so its nonce can be fixed.
fn cipher(key: &[u8], salt: &[u8]) -> Option<(LessSafeKey, Nonce)> {
    let derived = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), &[&b"stored secret\0"[..], salt].concat());
    let key = UnboundKey::new(&AES_256_GCM, derived.as_ref()).ok()?;
    Some((LessSafeKey::new(key), Nonce::assume_unique_for_key([0; NONCE_LEN])))
}

//! Verifies WeChat Pay API v3 messages. They are signed with RSA, and a webhook's payload is also encrypted.

use aes::Aes256;
use aes::cipher::{Array, BlockCipherDecrypt as _, KeyInit as _};
use md5::{Digest as _, Md5};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

use super::{VerifyError, base64, check_age, check_rsa};

#[derive(Clone, Copy, Debug)]
pub struct Headers<'a> {
    /// `Wechatpay-Timestamp`
    pub timestamp: &'a str,
    /// `Wechatpay-Nonce`
    pub nonce: &'a str,
    /// `Wechatpay-Signature`
    pub signature: &'a str,
}

/// `pem` is the certificate whose serial number the message names.
pub fn check(pem: &str, headers: Headers<'_>, body: &[u8], now_s: u64) -> Result<(), VerifyError> {
    check_age(headers.timestamp, now_s)?;
    let head = format!("{}\n{}\n", headers.timestamp, headers.nonce);
    let signed = [head.as_bytes(), body, b"\n"].concat();
    check_rsa(pem, &signed, headers.signature)
}

/// A webhook's encrypted payload, from its `resource` field.
#[derive(Clone, Copy, Debug)]
pub struct EncryptedResource<'a> {
    pub nonce: &'a str,
    pub associated_data: &'a str,
    pub ciphertext: &'a str,
}

/// Decrypts a payload with the merchant's 32-byte APIv3 key.
pub fn decrypt(key: &str, sealed: EncryptedResource<'_>) -> Result<Vec<u8>, VerifyError> {
    let key = UnboundKey::new(&AES_256_GCM, key.as_bytes()).map_err(|_| VerifyError::Key)?;
    let nonce: [u8; NONCE_LEN] = (sealed.nonce.as_bytes().try_into()).map_err(|_| VerifyError::Unreadable)?;
    let mut text = base64(sealed.ciphertext)?;
    let aad = Aad::from(sealed.associated_data.as_bytes());
    let nonce = Nonce::assume_unique_for_key(nonce);
    let len = LessSafeKey::new(key).open_in_place(nonce, aad, &mut text).map_err(|_| VerifyError::Wrong)?.len();
    text.truncate(len);
    Ok(text)
}

/// Decrypts the `req_info` of a refund notice of API v2. Nothing authenticates the result.
pub fn decrypt_v2(key: &str, ciphertext: &str) -> Result<Vec<u8>, VerifyError> {
    let cipher = Aes256::new_from_slice(hex::encode(Md5::digest(key)).as_bytes()).map_err(|_| VerifyError::Key)?;
    let mut text = base64(ciphertext)?;
    let (blocks, []) = text.as_chunks_mut::<16>() else {
        return Err(VerifyError::Unreadable);
    };
    for block in blocks {
        let mut plain = Array::from(*block);
        cipher.decrypt_block(&mut plain);
        *block = plain.into();
    }
    // PKCS #7 pads with bytes that hold their own count.
    let padding = text.last().map(|count| usize::from(*count)).filter(|count| (1..=16).contains(count));
    text.truncate(text.len() - padding.ok_or(VerifyError::Wrong)?);
    Ok(text)
}

//! WeChat Pay, third version: notices are signed by RSA, and what they are about is sealed with the shop's own key.

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

use super::{Fault, base64, check_age, check_rsa};

/// The headers of a notice.
#[derive(Clone, Copy, Debug)]
pub struct Headers<'a> {
    /// `Wechatpay-Timestamp`
    pub timestamp: &'a str,
    /// `Wechatpay-Nonce`
    pub nonce: &'a str,
    /// `Wechatpay-Signature`
    pub signature: &'a str,
}

/// `pem` is the certificate whose serial number the notice names.
pub fn check(pem: &str, headers: Headers<'_>, body: &[u8], now_s: u64) -> Result<(), Fault> {
    let Headers {
        timestamp,
        nonce,
        signature,
    } = headers;
    check_age(timestamp, now_s)?;
    let signed = [
        timestamp.as_bytes(),
        b"\n",
        nonce.as_bytes(),
        b"\n",
        body,
        b"\n",
    ]
    .concat();
    check_rsa(pem, &signed, signature)
}

/// What a notice is about, as it stands under `resource`.
#[derive(Clone, Copy, Debug)]
pub struct Sealed<'a> {
    pub nonce: &'a str,
    pub associated_data: &'a str,
    pub ciphertext: &'a str,
}

/// Opens it with the shop's APIv3 key of 32 bytes.
pub fn open(key: &str, sealed: Sealed<'_>) -> Result<Vec<u8>, Fault> {
    let key = UnboundKey::new(&AES_256_GCM, key.as_bytes()).map_err(|_| Fault::Key)?;
    let nonce: [u8; NONCE_LEN] =
        (sealed.nonce.as_bytes().try_into()).map_err(|_| Fault::Unreadable)?;
    let mut text = base64(sealed.ciphertext)?;
    let said = Aad::from(sealed.associated_data.as_bytes());
    let nonce = Nonce::assume_unique_for_key(nonce);
    let opened = LessSafeKey::new(key).open_in_place(nonce, said, &mut text);
    let len = opened.map_err(|_| Fault::Wrong)?.len();
    text.truncate(len);
    Ok(text)
}

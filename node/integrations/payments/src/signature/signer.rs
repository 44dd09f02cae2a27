//! Signs requests to Alipay, WeChat Pay and UnionPay with the merchant's RSA key.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};

use super::{VerifyError, der};

pub struct Signer(RsaKeyPair);

impl Signer {
    /// Reads an unencrypted key of at least 2,048 bits, in PKCS #8 or PKCS #1.
    pub fn read(pem: &str) -> Result<Signer, VerifyError> {
        // `openssl pkcs12` writes attributes before the key.
        let pem = &pem[pem.find("-----BEGIN").unwrap_or(0)..];
        let der = der::decode(pem).ok_or(VerifyError::Key)?;
        let pair = RsaKeyPair::from_pkcs8(&der).or_else(|_| RsaKeyPair::from_der(&der));
        pair.map(Signer).map_err(|_| VerifyError::Key)
    }

    /// Returns the base64-encoded RSA-SHA256 signature.
    pub fn sign(&self, text: &[u8]) -> Result<String, VerifyError> {
        let mut signature = vec![0; self.0.public().modulus_len()];
        let random = SystemRandom::new();
        self.0.sign(&RSA_PKCS1_SHA256, &random, text, &mut signature).map_err(|_| VerifyError::Key)?;
        Ok(STANDARD.encode(signature))
    }
}

//! Connects `jsonwebtoken` to ring, because its built-in providers would add a second cryptography library.

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::signature::{Error, Verifier};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind};
use ring::signature::{self as schemes, RsaPublicKeyComponents, UnparsedPublicKey};

static RING: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::InvalidAlgorithm.into()),
    verifier_factory: |algorithm, key| {
        if algorithm.family() != key.family() {
            return Err(ErrorKind::InvalidAlgorithm.into());
        }
        Ok(Box::new(RingVerifier { algorithm: *algorithm, key: key.clone() }))
    },
    key_utils: KeyUtils::new_unimplemented(),
};

pub(super) fn install() {
    let _already_installed = RING.install_default();
}

struct RingVerifier {
    algorithm: Algorithm,
    key: DecodingKey,
}

impl JwtVerifier for RingVerifier {
    fn algorithm(&self) -> Algorithm {
        self.algorithm
    }
}

impl Verifier<Vec<u8>> for RingVerifier {
    fn verify(&self, message: &[u8], signature: &Vec<u8>) -> Result<(), Error> {
        let verified = match (self.algorithm, self.key.kind()) {
            (algorithm, DecodingKeyKind::RsaModulusExponent { n, e }) => {
                let scheme = match algorithm {
                    Algorithm::RS256 => &schemes::RSA_PKCS1_2048_8192_SHA256,
                    Algorithm::RS384 => &schemes::RSA_PKCS1_2048_8192_SHA384,
                    Algorithm::RS512 => &schemes::RSA_PKCS1_2048_8192_SHA512,
                    Algorithm::PS256 => &schemes::RSA_PSS_2048_8192_SHA256,
                    Algorithm::PS384 => &schemes::RSA_PSS_2048_8192_SHA384,
                    Algorithm::PS512 => &schemes::RSA_PSS_2048_8192_SHA512,
                    _ => return Err(Error::new()),
                };
                RsaPublicKeyComponents { n, e }.verify(scheme, message, signature)
            }
            (Algorithm::ES256, DecodingKeyKind::SecretOrDer(point)) => {
                UnparsedPublicKey::new(&schemes::ECDSA_P256_SHA256_FIXED, point).verify(message, signature)
            }
            (Algorithm::ES384, DecodingKeyKind::SecretOrDer(point)) => {
                UnparsedPublicKey::new(&schemes::ECDSA_P384_SHA384_FIXED, point).verify(message, signature)
            }
            (Algorithm::EdDSA, DecodingKeyKind::SecretOrDer(point)) => {
                UnparsedPublicKey::new(&schemes::ED25519, point).verify(message, signature)
            }
            _ => return Err(Error::new()),
        };
        verified.map_err(|_| Error::new())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MODULUS: &str = "juH3I1x5Kl6ZiXeleduiHD3ZhLv3Pw1L592yy0pvUCAWrVZCmVzAYmTc7-4ggrV_sQKzvQXgZPaEkOPjbqEha4GM\
        ap8Nz7aKdBBPWG4LbcXex1MqHdbGMLMnODW-fC9p6lHoQBVO3j3r5WcQdI7p6mnI49MHvd2iEoZuQuwKzBoAOYDD\
        PYN608eI-lZIoBMPVurEvM-QglPSq0nb0Sq2VcNR5FLnvSfKrA5rrMBXYFWYXEzv9HXGKxjy8gBszNHf_TPIOepG\
        y4EaK00p_Uwj0HV99Ua_lRkIgsYa6r5s6cs8Y77snb8j4op_XWA6oXUirxodSJATCa7YTkWRSvTlWQ";
    /// The output of `printf message | openssl dgst -sha256 -sign KEY`.
    const SIGNATURE: &str = "hmYtj7C7ubPwH8qGoyzGYqHkWYOTTNOpnZ-a-RzpDPSRcbTBk2uBo6hSTZhaS3KOsCLb_7bGpzvPaE3VAkVSqlvJ\
        XfIuQOXm3TbGo7j9Xrq3OWRaVnkvvRLEmY5fxXeHBbXyEQJ-S7JTAfM_NJh0avHUpOyGBxnYa0OJ8u2w9Cl0h5K0\
        wgRvSBKlJtOKUUDt-HMYn_Da8lWqHQA3mqLAxCJiziQhyEnoJb5nkOnCOb8kSkEtdtwkPIELQZxxot7o35-sJRw9\
        8kB0hVJErsIlTfPAG5vcL9E7E2qXUba5UgBmdfoc8T5NI3AOsHS0YA97kxbjAz2PJ1u322j0mfOL7Q";

    #[test]
    fn rsa_signature_is_valid_only_for_its_algorithm() {
        install();
        let key = DecodingKey::from_rsa_components(MODULUS, "AQAB").unwrap();
        let is_valid = |message: &[u8], algorithm| {
            jsonwebtoken::crypto::verify(SIGNATURE, message, &key, algorithm).unwrap_or(false)
        };
        assert!(is_valid(b"message", Algorithm::RS256));
        assert!(!is_valid(b"changed", Algorithm::RS256));
        for other in [Algorithm::RS512, Algorithm::PS256, Algorithm::HS256] {
            assert!(!is_valid(b"message", other), "{other:?}");
        }
    }
}

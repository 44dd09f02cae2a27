//! RSA keys and certificates for the mock providers. They are computed from the largest primes below 2¹⁰²⁴, so they are
//! not secret.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_SHA256, RsaKeyPair, UnparsedPublicKey};
use std::sync::LazyLock;

pub static MERCHANT: LazyLock<Key> = LazyLock::new(|| Key::from_primes(105, 179));
pub static PROVIDER: LazyLock<Key> = LazyLock::new(|| Key::from_primes(1_397, 3_177));
pub static CA: LazyLock<Key> = LazyLock::new(|| Key::from_primes(5_025, 5_409));

const E: u64 = 65_537;

pub struct Key {
    private: Vec<u8>,
    pair: RsaKeyPair,
}

/// A big integer, as little-endian bytes.
type BigInt = Vec<u8>;

impl Key {
    /// Builds the key from the primes 2¹⁰²⁴ − `a` and 2¹⁰²⁴ − `b`.
    fn from_primes(a: u16, b: u16) -> Key {
        let below = |by: u16| [&by.wrapping_neg().to_le_bytes()[..], &[0xff; 126]].concat();
        let (p, q) = (below(a), below(b));
        // The fields of a PKCS #1 private key: version, modulus, public and private exponent, both primes, their
        // exponents, and the inverse of p modulo q, where p mod q is `b - a`.
        let numbers = [
            vec![0],
            multiply(&p, &q),
            E.to_le_bytes().to_vec(),
            inverse(E, &multiply(&below(a + 1), &below(b + 1))),
            q.clone(),
            p,
            inverse(E, &below(b + 1)),
            inverse(E, &below(a + 1)),
            inverse((b - a).into(), &q),
        ];
        let private = der(0x30, &numbers.map(|number| integer(&number)).concat());
        let pair = RsaKeyPair::from_der(&private).unwrap();
        Key { private, pair }
    }

    pub fn private_pem(&self) -> String {
        pem("RSA PRIVATE KEY", &self.private)
    }

    pub fn public_pem(&self) -> String {
        pem("PUBLIC KEY", &self.public_key_info())
    }

    fn public_key_info(&self) -> Vec<u8> {
        der(0x30, &[algorithm(1), bit_string(self.pair.public().as_ref())].concat())
    }

    /// Issues a certificate for this key that expires at the end of the two-digit `year`.
    pub fn certificate(&self, subject: &str, year: u8, issuer: &Key) -> String {
        let name = |common: &str| {
            let pair = [der(6, &[0x55, 4, 3]), der(0x0c, common.as_bytes())].concat();
            der(0x30, &der(0x31, &der(0x30, &pair)))
        };
        let validity = [der(0x17, b"200101000000Z"), der(0x17, format!("{year}1231235959Z").as_bytes())];
        // The X.509 fields: version 3, serial number, algorithm, issuer, validity, subject and public key.
        let fields = [
            der(0xa0, &integer(&[2])),
            integer(&[1]),
            algorithm(11),
            name("authority"),
            der(0x30, &validity.concat()),
            name(subject),
            self.public_key_info(),
        ];
        let signed = der(0x30, &fields.concat());
        let signature = bit_string(&STANDARD.decode(issuer.sign(&signed)).unwrap());
        pem("CERTIFICATE", &der(0x30, &[signed, algorithm(11), signature].concat()))
    }

    pub fn sign(&self, text: impl AsRef<[u8]>) -> String {
        let (mut signature, random) = ([0; 256], ring::rand::SystemRandom::new());
        self.pair.sign(&RSA_PKCS1_SHA256, &random, text.as_ref(), &mut signature).unwrap();
        STANDARD.encode(signature)
    }

    pub fn verify(&self, text: &str, signature: &str) -> bool {
        let key = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, self.pair.public().as_ref());
        STANDARD.decode(signature).is_ok_and(|signature| key.verify(text.as_bytes(), &signature).is_ok())
    }
}

/// Long multiplication: each output byte sums the products of the input bytes whose positions add up to its own.
fn multiply(a: &[u8], b: &[u8]) -> BigInt {
    let mut carry = 0;
    let digit = |place: usize| {
        let products = a.iter().enumerate().filter_map(|(at, a)| {
            let b = b.get(place.checked_sub(at)?)?;
            Some(u64::from(*a) * u64::from(*b))
        });
        let sum = carry + products.sum::<u64>();
        carry = sum >> 8;
        sum as u8
    };
    (0..a.len() + b.len()).map(digit).collect()
}

/// Returns the quotient and the remainder.
fn divide(number: &[u8], divisor: u64) -> (BigInt, u64) {
    let (mut quotient, mut rest) = (number.to_vec(), 0);
    for digit in quotient.iter_mut().rev() {
        let value = rest << 8 | u64::from(*digit);
        (*digit, rest) = ((value / divisor) as u8, value % divisor);
    }
    (quotient, rest)
}

/// Returns the modular inverse of a small number: (k × modulus + 1) / small, for the k that makes it an integer.
fn inverse(small: u64, modulus: &[u8]) -> BigInt {
    let (_, rest) = divide(modulus, small);
    let k = (1..small).find(|k| (k * rest + 1) % small == 0).unwrap();
    let mut multiple = multiply(modulus, &k.to_le_bytes());
    // Add one, with carry.
    for digit in &mut multiple {
        *digit = digit.wrapping_add(1);
        if *digit != 0 {
            break;
        }
    }
    divide(&multiple, small).0
}

/// Encodes a DER value. The tags used are INTEGER (2), BIT STRING (3), NULL (5), OID (6), UTF8String (0x0c), UTCTime
/// (0x17), SEQUENCE (0x30), SET (0x31) and a certificate's version (0xa0).
fn der(tag: u8, content: &[u8]) -> Vec<u8> {
    let head = match (content.len() as u16).to_be_bytes() {
        [0, low @ ..0x80] => vec![tag, low],
        [0, low] => vec![tag, 0x81, low],
        [high, low] => vec![tag, 0x82, high, low],
    };
    [&head, content].concat()
}

fn integer(number: &[u8]) -> Vec<u8> {
    let big_endian = number.iter().rev().copied();
    let mut bytes: Vec<u8> = big_endian.skip_while(|byte| *byte == 0).collect();
    // DER integers are signed, so a leading zero keeps this one positive.
    if bytes.first().is_none_or(|first| *first >= 0x80) {
        bytes.insert(0, 0);
    }
    der(2, &bytes)
}

fn bit_string(bytes: &[u8]) -> Vec<u8> {
    der(3, &[&[0], bytes].concat())
}

/// Encodes the algorithm identifier of RSA (1) or of RSA with SHA-256 (11).
fn algorithm(number: u8) -> Vec<u8> {
    let oid = [0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, number];
    der(0x30, &[der(6, &oid), der(5, &[])].concat())
}

fn pem(label: &str, der: &[u8]) -> String {
    format!("-----BEGIN {label}-----\r\n{}\r\n-----END {label}-----", STANDARD.encode(der))
}

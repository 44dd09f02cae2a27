//! Signs the manifest of an Apple pass: detached CMS signed data (RFC 5652) with RSA and SHA-256.

use jiff::Timestamp;
use ring::signature::RsaKeyPair;
use sha2::{Digest as _, Sha256};
use yasna::models::ObjectIdentifier;
use yasna::tags::{TAG_GENERALIZEDTIME, TAG_UTCTIME};
use yasna::{ASN1Result, Tag, construct_der};

const DATA: &[u64] = &[1, 2, 840, 113_549, 1, 7, 1];
const SIGNED_DATA: &[u64] = &[1, 2, 840, 113_549, 1, 7, 2];
const CONTENT_TYPE: &[u64] = &[1, 2, 840, 113_549, 1, 9, 3];
const MESSAGE_DIGEST: &[u64] = &[1, 2, 840, 113_549, 1, 9, 4];
const SIGNING_TIME: &[u64] = &[1, 2, 840, 113_549, 1, 9, 5];
const RSA: &[u64] = &[1, 2, 840, 113_549, 1, 1, 1];
const SHA256: &[u64] = &[2, 16, 840, 1, 101, 3, 4, 2, 1];

/// A pass certificate with its key and its issuer's certificate.
pub struct Identity {
    key: RsaKeyPair,
    certificate: Certificate,
    intermediate: Certificate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdentityError {
    #[error("is not an unencrypted RSA key of 2048 to 4096 bits")]
    Key,
    #[error("has no certificate that belongs to the key")]
    Certificate,
    #[error("must be the WWDR certificate that issued the pass certificate")]
    Intermediate,
}

/// An X.509 certificate, with the fields that signing needs in DER.
#[derive(Clone)]
pub struct Certificate {
    der: Vec<u8>,
    serial: Vec<u8>,
    issuer: Vec<u8>,
    subject: Vec<u8>,
    public_key: Vec<u8>,
    expires: Timestamp,
}

impl Identity {
    /// Takes a key in PKCS #8 or PKCS #1, and finds its chain among the certificates.
    pub fn new(key: &[u8], certificates: &[Certificate]) -> Result<Identity, IdentityError> {
        let key = RsaKeyPair::from_pkcs8(key).or_else(|_| RsaKeyPair::from_der(key)).map_err(|_| IdentityError::Key)?;
        let newest = |fits: &dyn Fn(&Certificate) -> bool| {
            let candidates = certificates.iter().filter(|cert| fits(cert));
            candidates.max_by_key(|cert| cert.expires).cloned()
        };
        let certificate =
            newest(&|cert| cert.public_key.ends_with(key.public().as_ref())).ok_or(IdentityError::Certificate)?;
        let intermediate = newest(&|cert| cert.subject == certificate.issuer).ok_or(IdentityError::Intermediate)?;
        Ok(Identity { key, certificate, intermediate })
    }

    /// Returns when the first of the two certificates expires.
    pub fn expires(&self) -> Timestamp {
        self.certificate.expires.min(self.intermediate.expires)
    }

    /// Returns the pass certificate and its issuer's, in DER.
    pub fn chain(&self) -> [Vec<u8>; 2] {
        [self.certificate.der.clone(), self.intermediate.der.clone()]
    }

    /// Checks whether the certificate's subject contains an ID.
    pub fn subject_contains(&self, id: &str) -> bool {
        String::from_utf8_lossy(&self.certificate.subject).contains(id)
    }

    /// Returns the `signature` file of a pass.
    pub fn sign(&self, manifest: &[u8], now_s: i64) -> Result<Vec<u8>, &'static str> {
        let now = Timestamp::from_second(now_s).map_err(|_| "the clock is out of range")?;
        if now > self.expires() {
            return Err("the pass certificate or its issuer's has expired. Renew it and restart the node");
        }
        let attributes =
            [(CONTENT_TYPE, oid(DATA)), (SIGNING_TIME, time(now)), (MESSAGE_DIGEST, octets(&Sha256::digest(manifest)))]
                .map(|(kind, value)| sequence(&[oid(kind), set(&[value])]));
        let signature =
            super::rsa_sign(&self.key, &set(&attributes)).ok_or("cannot sign with the certificate's key")?;
        let version = construct_der(|writer| writer.write_u8(1));
        let signer_info = sequence(&[
            version.clone(),
            sequence(&[self.certificate.issuer.clone(), self.certificate.serial.clone()]),
            sequence(&[oid(SHA256)]),
            tagged(&attributes),
            sequence(&[oid(RSA), construct_der(|writer| writer.write_null())]),
            octets(&signature),
        ]);
        let mut chain = vec![self.certificate.der.clone(), self.intermediate.der.clone()];
        chain.dedup();
        let signed_data = sequence(&[
            version,
            set(&[sequence(&[oid(SHA256)])]),
            sequence(&[oid(DATA)]),
            tagged(&chain),
            set(&[signer_info]),
        ]);
        Ok(sequence(&[oid(SIGNED_DATA), tagged(&[signed_data])]))
    }
}

impl Certificate {
    /// Returns `None` if the bytes are not a certificate in DER.
    pub fn read(der: &[u8]) -> Option<Certificate> {
        let fields = elements(elements(der).ok()?.first()?).ok()?;
        // The version, with the tag [0], is optional.
        let has_version = fields.first()?.starts_with(&[0xa0]);
        let [serial, _, issuer, validity, subject, public_key, ..] = &fields[usize::from(has_version)..] else {
            return None;
        };
        let end = elements(validity).ok()?.pop()?;
        let end = yasna::parse_der(&end, |reader| reader.read_tagged_der()).ok()?;
        let digits = str::from_utf8(end.value()).ok()?;
        // UTCTime has a two-digit year, which RFC 5280 maps to 1950-2049. GeneralizedTime has all four digits.
        let century = match end.tag() {
            TAG_UTCTIME if digits < "50" => "20",
            TAG_UTCTIME => "19",
            _ => "",
        };
        let digits = format!("{century}{digits}");
        let (date, clock) = digits.split_at_checked(8)?;
        Some(Certificate {
            der: der.to_vec(),
            serial: serial.clone(),
            issuer: issuer.clone(),
            subject: subject.clone(),
            public_key: public_key.clone(),
            // The date that stands for "never" is just outside the range of a timestamp.
            expires: if date == "99991231" { Timestamp::MAX } else { format!("{date}T{clock}").parse().ok()? },
        })
    }
}

fn elements(sequence: &[u8]) -> ASN1Result<Vec<Vec<u8>>> {
    yasna::parse_der(sequence, |reader| reader.collect_sequence_of(|element| element.read_der()))
}

fn sequence(elements: &[Vec<u8>]) -> Vec<u8> {
    construct_der(|writer| writer.write_sequence(|writer| writer.next().write_der(&elements.concat())))
}

fn set(elements: &[Vec<u8>]) -> Vec<u8> {
    construct_der(|writer| write_set(writer, elements))
}

/// Returns a set with the implicit tag [0]. For one element, that is the same as an explicit tag.
fn tagged(elements: &[Vec<u8>]) -> Vec<u8> {
    construct_der(|writer| writer.write_tagged_implicit(Tag::context(0), |writer| write_set(writer, elements)))
}

fn write_set(writer: yasna::DERWriter<'_>, elements: &[Vec<u8>]) {
    writer.write_set_of(|writer| elements.iter().for_each(|element| writer.next().write_der(element)));
}

fn oid(arcs: &[u64]) -> Vec<u8> {
    construct_der(|writer| writer.write_oid(&ObjectIdentifier::from_slice(arcs)))
}

fn octets(bytes: &[u8]) -> Vec<u8> {
    construct_der(|writer| writer.write_bytes(bytes))
}

fn time(at: Timestamp) -> Vec<u8> {
    let digits = at.strftime("%Y%m%d%H%M%SZ").to_string();
    let (tag, digits) =
        if digits.as_str() < "2050" { (TAG_UTCTIME, &digits[2..]) } else { (TAG_GENERALIZEDTIME, digits.as_str()) };
    construct_der(|writer| writer.write_tagged_implicit(tag, |writer| writer.write_bytes(digits.as_bytes())))
}

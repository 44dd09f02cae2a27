//! Parses just enough of PEM and DER public keys and certificates to verify signatures.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use der::asn1::{AnyRef, BitStringRef};
use der::{Decode as _, Reader as _, SliceReader, Tag, TagNumber, Tagged as _};

const VERSION: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber(0) };

/// Returns the bytes of a PEM text. Its first and last line may be missing, as in Alipay's console.
pub(super) fn decode(pem: &str) -> Option<Vec<u8>> {
    let lines = pem.lines().map(str::trim);
    let text: String = lines.filter(|line| !line.starts_with("-----")).collect();
    STANDARD.decode(text).ok()
}

/// The parts of a certificate that are needed to check its subject, validity and issuer.
pub(super) struct Certificate<'a> {
    pub signed: &'a [u8],
    pub signature: &'a [u8],
    pub subject: &'a [u8],
    /// The first and the last second of its validity, as `YYYYMMDDhhmmssZ`.
    pub validity: [String; 2],
}

pub(super) fn certificate(der: &[u8]) -> Option<Certificate<'_>> {
    let mut parts = fields(der)?;
    let signed = parts.tlv_bytes().ok()?;
    let _algorithm = sequence(&mut parts)?;
    let mut rest = from_validity(signed)?;
    let mut validity = fields(rest.tlv_bytes().ok()?)?;
    Some(Certificate {
        signed,
        signature: bit_string(&mut parts)?,
        subject: sequence(&mut rest)?,
        validity: [time(&mut validity)?, time(&mut validity)?],
    })
}

/// Extracts an RSA public key in the encoding of RFC 8017.
pub(super) fn rsa_key(pem: &str) -> Option<Vec<u8>> {
    let der = decode(pem)?;
    let mut info = if pem.contains("CERTIFICATE") {
        let mut rest = from_validity(fields(&der)?.tlv_bytes().ok()?)?;
        let _validity = rest.tlv_bytes().ok()?;
        let _subject = rest.tlv_bytes().ok()?;
        fields(rest.tlv_bytes().ok()?)?
    } else {
        fields(&der)?
    };
    let _algorithm = sequence(&mut info)?;
    bit_string(&mut info).map(Vec::from)
}

/// Returns the fields of a `TBSCertificate` (RFC 5280), starting at its validity.
fn from_validity(signed: &[u8]) -> Option<SliceReader<'_>> {
    let mut reader = fields(signed)?;
    if Tag::peek(&reader).ok()? == VERSION {
        reader.tlv_bytes().ok()?;
    }
    let _serial = reader.tlv_bytes().ok()?;
    let _algorithm = reader.tlv_bytes().ok()?;
    let _issuer = reader.tlv_bytes().ok()?;
    Some(reader)
}

/// Returns the fields of the first sequence. Whatever follows it, such as the rest of a chain, is ignored.
fn fields(der: &[u8]) -> Option<SliceReader<'_>> {
    SliceReader::new(sequence(&mut SliceReader::new(der).ok()?)?).ok()
}

fn sequence<'a>(reader: &mut SliceReader<'a>) -> Option<&'a [u8]> {
    let value = AnyRef::decode(reader).ok()?;
    (value.tag() == Tag::Sequence).then(|| value.value())
}

fn bit_string<'a>(reader: &mut SliceReader<'a>) -> Option<&'a [u8]> {
    BitStringRef::decode(reader).ok()?.as_bytes()
}

fn time(reader: &mut SliceReader<'_>) -> Option<String> {
    let text = String::from_utf8_lossy(AnyRef::decode(reader).ok()?.value());
    let is_short = text.len() == "YYMMDDhhmmssZ".len();
    Some(format!("{}{text}", if is_short { "20" } else { "" }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Encodes a value of less than 128 bytes.
    fn value(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
        let contents = parts.concat();
        [vec![tag, contents.len() as u8], contents].concat()
    }

    /// Returns a certificate and its signed part.
    fn sample(version: &[u8]) -> (Vec<u8>, Vec<u8>) {
        let (serial, empty) = (value(2, &[&[0, 1]]), value(0x30, &[]));
        let validity = value(0x30, &[b"\x17\x0d200101000000Z\x18\x0f20601231235959Z"]);
        let subject = value(0x30, &[b"holder"]);
        let key = value(0x30, &[&empty, &value(3, &[b"\0key"])]);
        let signed = value(0x30, &[version, &serial, &empty, &empty, &validity, &subject, &key]);
        let signature = value(3, &[b"\0signature"]);
        (value(0x30, &[&signed, &empty, &signature]), signed)
    }

    #[test]
    fn first_certificate_of_a_chain_is_read_with_or_without_a_version() {
        for version in [&[][..], &[0xa0, 3, 2, 1, 2]] {
            let (der, signed) = sample(version);
            let chain = der.repeat(2);
            let parsed = certificate(&chain).unwrap();
            assert_eq!(parsed.signed, signed);
            assert_eq!(parsed.signature, b"signature");
            assert_eq!(parsed.subject, b"holder");
            assert_eq!(parsed.validity, ["20200101000000Z", "20601231235959Z"]);
            let pem = format!("-----BEGIN CERTIFICATE-----\n{}", STANDARD.encode(&chain));
            assert_eq!(rsa_key(&pem).unwrap(), b"key");
        }
    }

    #[test]
    fn invalid_lengths_are_refused() {
        let (der, _) = sample(&[]);
        assert!((0..der.len()).all(|len| certificate(&der[..len]).is_none()));
        assert!(certificate(&[&[0x30, 0x80], &der[2..], &[0, 0]].concat()).is_none());
        assert!(certificate(&value(0x30, &[&[0x30, 0x88], &[0xff; 8]])).is_none());
    }
}

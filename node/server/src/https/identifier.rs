//! Derives the name under which a certificate authority knows a certificate (RFC 9773, section 4.1).
//!
//! `instant_acme` can do this only with a whole X.509 parser, which nothing else here needs.

use instant_acme::CertificateIdentifier;
use rustls::pki_types::Der;

/// The encoded OID 2.5.29.35.
const AUTHORITY_KEY_IDENTIFIER: [u8; 5] = [0x06, 0x03, 0x55, 0x1d, 0x23];
/// The tags of a certificate's extensions, and of the key's ID within that extension.
const EXTENSIONS: u8 = 0xa3;
const KEY_ID: u8 = 0x80;

/// Returns `None` if the certificate does not name its authority's key.
pub(super) fn of(certificate: &[u8]) -> Option<CertificateIdentifier<'static>> {
    let fields = items(items(certificate)?.first()?)?;
    // A certificate with extensions begins with its version.
    let (serial, extensions) = (contents(fields.get(1)?)?, items(&tagged(&fields, EXTENSIONS)?)?);
    let mut extensions = extensions.iter().filter_map(|it| items(it));
    let extension = extensions.find(|it| it.first().is_some_and(|oid| *oid == AUTHORITY_KEY_IDENTIFIER))?;
    let key_id = tagged(&items(&contents(extension.last()?)?)?, KEY_ID)?;
    Some(CertificateIdentifier::new(Der::from(key_id), Der::from(serial)))
}

/// Splits a sequence into its encoded items.
fn items(der: &[u8]) -> Option<Vec<Vec<u8>>> {
    yasna::parse_der(der, |reader| reader.collect_sequence_of(|item| item.read_der())).ok()
}

/// Removes a value's tag and length.
fn contents(der: &[u8]) -> Option<Vec<u8>> {
    Some(yasna::parse_der(der, |reader| reader.read_tagged_der()).ok()?.value().to_vec())
}

fn tagged(items: &[Vec<u8>], tag: u8) -> Option<Vec<u8>> {
    contents(items.iter().find(|it| it.first() == Some(&tag))?)
}

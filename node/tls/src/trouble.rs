//! Why there is no connection, in words that name the cause and what helps.

use std::io;

use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error, InconsistentKeys};

const RENEW: &str =
    "`onsale certs node` makes a new one for a node, `onsale certs caller` for a key";

/// An error of a handshake, as the end that sees it would tell a person.
pub fn explain(error: &io::Error) -> String {
    let inner = error
        .get_ref()
        .and_then(|inner| inner.downcast_ref::<Error>());
    match inner {
        Some(error) => refused(error),
        None if error.kind() == io::ErrorKind::UnexpectedEof => {
            "the other end hung up: does it speak TLS, and does it know this authority?".into()
        }
        None => error.to_string(),
    }
}

pub(crate) fn refused(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(fault) => certificate(fault),
        Error::AlertReceived(alert) => alerted(*alert),
        Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => {
            "does not belong to the key beside it: one of the two was replaced without the other; copy both, \
             or make both with `onsale certs node`".into()
        }
        Error::NoCertificatesPresented => {
            "the other end shows no certificate: it may speak without TLS, or have no certificate of a node".into()
        }
        Error::InvalidMessage(_) => "the other end does not speak TLS".into(),
        other => other.to_string(),
    }
}

fn certificate(fault: &CertificateError) -> String {
    match fault {
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("the other end's certificate has ended on {}; {RENEW}", day(*not_after))
        }
        CertificateError::NotValidYetContext { not_before, .. } => format!(
            "the other end's certificate begins on {}: one of the two clocks is wrong",
            day(*not_before)
        ),
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            format!("the other end's certificate was signed by an authority that is not known here: it is of another \
                 cluster, or not of a node; {RENEW}")
        }
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            "the other end's certificate does not have the name that was called; `onsale certs node --host NAME` adds it".into()
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            format!("the other end's certificate was made for something else; {RENEW}")
        }
        other => format!("the other end's certificate cannot be used: {other:?}"),
    }
}

/// What the other end says of the certificate it was shown.
fn alerted(alert: AlertDescription) -> String {
    let why = match alert {
        AlertDescription::CertificateExpired => {
            format!("has ended, or has not begun by its clock; {RENEW}")
        }
        // Of an authority with the same name the signature does not fit.
        AlertDescription::UnknownCA | AlertDescription::DecryptError => {
            format!("was signed by an authority that is not known there; {RENEW}")
        }
        AlertDescription::CertificateRequired => "is missing: only nodes are let in there".into(),
        AlertDescription::BadCertificate | AlertDescription::AccessDenied => {
            format!("is not one that it takes; {RENEW}")
        }
        other => return format!("the other end ended it: {other:?}"),
    };
    format!("the other end refuses: this certificate {why}")
}

/// The day a moment is on, like `2026-12-24`.
pub(crate) fn day(at: UnixTime) -> String {
    let at = i64::try_from(at.as_secs())
        .ok()
        .and_then(|s| time::OffsetDateTime::from_unix_timestamp(s).ok());
    at.map_or_else(
        || "a day beyond all calendars".into(),
        |at| at.date().to_string(),
    )
}

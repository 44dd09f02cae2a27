//! Turns TLS errors into messages that state the cause and the remedy.

use std::io;

use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error, InconsistentKeys};

const RENEW: &str = "Issue a new certificate with `onsale certs node` for a node, or `onsale certs caller` \
     for an API key";

/// Explains a handshake error from the point of view of the side that got it.
pub fn explain(error: &io::Error) -> String {
    match error.get_ref().and_then(|it| it.downcast_ref::<Error>()) {
        Some(error) => describe(error),
        None if error.kind() == io::ErrorKind::UnexpectedEof => {
            "the other end closed the connection. Check that it uses TLS and trusts this CA".into()
        }
        None => error.to_string(),
    }
}

pub(crate) fn describe(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(error) => describe_certificate_error(error),
        Error::AlertReceived(alert) => describe_alert(*alert),
        Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => {
            "does not match its private key. Copy both files, or create both with `onsale certs node`".into()
        }
        Error::NoCertificatesPresented => {
            "the other end presented no certificate. Check that it uses TLS and has a node certificate".into()
        }
        Error::InvalidMessage(_) => "the other end does not use TLS".into(),
        other => other.to_string(),
    }
}

fn describe_certificate_error(error: &CertificateError) -> String {
    match error {
        CertificateError::ExpiredContext { not_after, .. } => {
            let date = format_date(*not_after);
            format!("the other end's certificate expired on {date}. {RENEW}")
        }
        CertificateError::NotValidYetContext { not_before, .. } => format!(
            "the other end's certificate is not valid until {}. Check the clocks of both machines",
            format_date(*not_before)
        ),
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            format!(
                "the other end's certificate was signed by an unknown CA: it belongs to another \
                 cluster or is not a node certificate. {RENEW}"
            )
        }
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            "the other end's certificate does not include the requested host name. Add it \
             with `onsale certs node ID --host NAME`"
                .into()
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            format!("the other end's certificate was issued for a different purpose. {RENEW}")
        }
        other => format!("the other end's certificate cannot be used: {other:?}"),
    }
}

/// Describes the alert with which the other end rejected our certificate.
fn describe_alert(alert: AlertDescription) -> String {
    let reason = match alert {
        AlertDescription::CertificateExpired => {
            format!("has expired or is not valid yet by the other end's clock. {RENEW}")
        }
        // A different CA with the same name causes a signature mismatch, which arrives as `DecryptError`.
        AlertDescription::UnknownCA | AlertDescription::DecryptError => {
            format!("was signed by a CA that the other end does not trust. {RENEW}")
        }
        AlertDescription::CertificateRequired => "is missing, and only nodes may connect to that address".into(),
        AlertDescription::BadCertificate | AlertDescription::AccessDenied => format!("was not accepted. {RENEW}"),
        other => return format!("the other end aborted the TLS connection: {other:?}"),
    };
    format!("the other end refused the connection: our certificate {reason}")
}

/// Formats a time as a date, such as `2026-12-24`.
pub(crate) fn format_date(at: UnixTime) -> String {
    let at = i64::try_from(at.as_secs()).ok().and_then(|s| time::OffsetDateTime::from_unix_timestamp(s).ok());
    at.map_or_else(|| "an out-of-range date".into(), |at| at.date().to_string())
}

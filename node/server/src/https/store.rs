//! The files of the built-in HTTPS: the ACME account, and each host's certificate and failed attempts.
//!
//! They are in `DATA_DIR/https/AUTHORITY/`, so a change of the certificate authority replaces them all. No backup has
//! them, because a new server obtains its own. `onsale setup` reads them to follow the node's progress.

use std::fs;
use std::ops::Range;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use instant_acme::CertificateIdentifier;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use serde::{Deserialize, Serialize};

const HOUR_S: u64 = 3600;
/// Let's Encrypt allows five failed validations of a name in an hour.
const FAILURES_PER_HOUR: usize = 4;
const FIRST_PAUSE_S: u64 = 15;
const PAUSE_S_MAX: u64 = 6 * HOUR_S;
/// Enough to reach the longest pause.
const FAILURES_KEPT: usize = 8;

/// Returns the system's time. Browsers judge a certificate by theirs, so the cluster's clock is irrelevant.
pub fn now_s() -> u64 {
    onsale_backup::now_ms() / 1000
}

pub struct Store(PathBuf);

impl Store {
    pub fn new(data_dir: &Path, acme_directory: &str) -> Store {
        let name = acme_directory.trim_start_matches("https://").replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        Store(data_dir.join("https").join(name))
    }

    /// A damaged file counts as missing, and so is replaced.
    pub fn certificate(&self, host: &str) -> Option<Certificate> {
        Certificate::parse(&self.read(&format!("{host}.pem"))?).ok()
    }

    pub(crate) fn save_certificate(&self, host: &str, pem: &str) -> anyhow::Result<()> {
        self.write(&format!("{host}.pem"), pem)
    }

    pub fn failures(&self, host: &str) -> Failures {
        let text = self.read(&format!("{host}.json")).unwrap_or_default();
        serde_json::from_str(&text).unwrap_or_default()
    }

    pub(crate) fn save_failures(&self, host: &str, failures: &Failures) -> anyhow::Result<()> {
        self.write(&format!("{host}.json"), &serde_json::to_string(failures)?)
    }

    pub fn read(&self, name: &str) -> Option<String> {
        onsale_units::file::read_to_string(self.0.join(name), onsale_units::file::SETTINGS_BYTES_MAX).ok()
    }

    pub fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        let path = self.0.join(name);
        let created = fs::DirBuilder::new().mode(0o700).recursive(true).create(&self.0);
        created
            .and_then(|()| onsale_tls::directory::write(&path, text))
            .with_context(|| format!("cannot write {}", path.display()))
    }
}

#[derive(Debug)]
pub struct Certificate {
    pub key: Arc<CertifiedKey>,
    pub validity_s: Range<u64>,
    /// Its name in requests for renewal information, if it has one.
    pub id: Option<CertificateIdentifier<'static>>,
}

impl Certificate {
    /// Reads a chain and its private key. They share a file, so that they are replaced together.
    pub fn parse(pem: &str) -> anyhow::Result<Certificate> {
        let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>()?;
        let validity_s = chain.first().and_then(onsale_tls::directory::validity_s);
        let private = PrivateKeyDer::from_pem_slice(pem.as_bytes())?;
        Ok(Certificate {
            id: chain.first().and_then(|leaf| super::identifier::of(leaf)),
            validity_s: validity_s.context("the certificate is malformed")?,
            key: Arc::new(CertifiedKey::from_der(chain, private, &onsale_tls::cryptography())?),
        })
    }

    /// Returns the time at which a third of the lifetime remains.
    pub(crate) fn renew_at_s(&self) -> u64 {
        let Range { start, end } = self.validity_s;
        end - end.saturating_sub(start) / 3
    }
}

/// A host's failed attempts since its last certificate. They are stored, so that restarts respect the CA's limits.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Failures {
    /// The latest comes first.
    pub times_s: Vec<u64>,
    /// The latest attempt's error.
    pub reason: String,
    /// The least pause after it, usually the CA's `Retry-After`.
    pause_s: u64,
}

impl Failures {
    pub fn record(&mut self, now_s: u64, reason: String, pause_s: u64) {
        self.times_s.retain(|it| *it <= now_s);
        self.times_s.insert(0, now_s);
        self.times_s.truncate(FAILURES_KEPT);
        (self.reason, self.pause_s) = (reason, pause_s.min(7 * 24 * HOUR_S));
    }

    /// Returns when the next attempt may begin. A restart suggests a fix, so then only the CA's limits apply.
    pub(crate) fn retry_at_s(&self, now_s: u64, is_restart: bool) -> u64 {
        // A failure in the future was recorded with a wrong clock.
        let Some(latest_s) = self.times_s.first().filter(|it| **it <= now_s) else {
            return 0;
        };
        let backoff_s = if is_restart {
            0
        } else {
            PAUSE_S_MAX.min(FIRST_PAUSE_S << (2 * (self.times_s.len().min(FAILURES_KEPT) - 1)))
        };
        let hourly_s = self.times_s.get(FAILURES_PER_HOUR - 1).map_or(0, |it| it + HOUR_S);
        hourly_s.max(latest_s + backoff_s.max(self.pause_s))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_is_kept_for_its_authority_and_renewed_with_a_third_left() {
        let key = rcgen::KeyPair::generate().unwrap();
        let mut params = rcgen::CertificateParams::new(["a.example".to_owned()]).unwrap();
        params.not_before = rcgen::date_time_ymd(2030, 1, 1);
        params.not_after = rcgen::date_time_ymd(2030, 4, 1);
        let chain = params.self_signed(&key).unwrap().pem();
        let dir = tempfile::tempdir().unwrap();
        let [store, other] = ["https://ca.example", "https://ca.example/test"].map(|it| Store::new(dir.path(), it));
        store.save_certificate("a.example", &(key.serialize_pem() + &chain)).unwrap();
        let found = store.certificate("a.example").unwrap();
        assert_eq!(found.renew_at_s() - found.validity_s.start, 60 * 24 * HOUR_S);
        assert!(other.certificate("a.example").is_none());

        let wrong_key = rcgen::KeyPair::generate().unwrap().serialize_pem();
        assert!(Certificate::parse(&(wrong_key + &chain)).is_err());
    }

    #[test]
    fn attempts_stay_within_the_hourly_limit_even_in_a_restart_loop() {
        for is_restart in [false, true] {
            let (mut failures, mut times) = (Failures::default(), vec![1]);
            for attempt in 0..50 {
                failures.record(times[attempt], String::new(), 0);
                times.push(failures.retry_at_s(times[attempt], is_restart));
            }
            assert!(times.windows(5).all(|it| it[4] - it[0] >= HOUR_S));
            assert!(times[1] - times[0] <= FIRST_PAUSE_S);
            assert_eq!(times[50] - times[49] == PAUSE_S_MAX, !is_restart);
        }
    }

    #[test]
    fn requested_pause_outlasts_a_restart_but_not_a_corrected_clock() {
        let dir = tempfile::tempdir().unwrap();
        let (store, mut failures) = (Store::new(dir.path(), "ca"), Failures::default());
        failures.record(1000, "rate limit".into(), 500);
        store.save_failures("a.example", &failures).unwrap();
        assert_eq!(store.failures("a.example").retry_at_s(1001, true), 1500);
        assert_eq!(failures.retry_at_s(10, false), 0);
    }
}

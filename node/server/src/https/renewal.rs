//! Keeps one host's certificate current, and reports to the operator when it cannot.

use std::sync::Arc;
use std::time::{Duration, Instant};

use onsale_platform::Subjects;

use super::Host;
use super::acme::{Acme, Failure};
use super::store::{Certificate, Failures, now_s};

/// The clock is read at least this often, because it may be set.
const SLEEP_S_MAX: u64 = 60;
/// Let's Encrypt issues five certificates a week for the same name.
const DUPLICATE_PAUSE_S: u64 = 2 * 86_400;
/// The limits of the time between two requests for the authority's advice. The minimum also applies after a new
/// certificate, so that bad advice cannot cause a stream of orders.
const ADVICE_PAUSE_S_MIN: u64 = 3_600;
const ADVICE_PAUSE_S_MAX: u64 = 6 * 3_600;

pub(super) async fn run(host: Arc<Host>, acme: Arc<Acme>, admin: Arc<Subjects>) {
    let (name, store) = (host.name.as_str(), &acme.store);
    let (mut failures, mut is_restart) = (store.failures(name), true);
    // A certificate is served even while a full disk keeps it from being stored.
    let mut unsaved: Option<String> = None;
    // The renewal time that the certificate authority advises, and when to ask it again.
    let (mut advised_s, mut ask_at) = (u64::MAX, Instant::now());
    loop {
        if let Some(pem) = unsaved.take()
            && let Err(error) = store.save_certificate(name, &pem)
        {
            tracing::warn!(error = format!("{error:#}"), "cannot store a certificate; retrying");
            unsaved = Some(pem);
        }
        let id = host.certificate.borrow().as_ref().and_then(|it| it.id.clone());
        if let Some(id) = id.filter(|_| Instant::now() >= ask_at) {
            let advice = acme.advice(&id).await;
            let pause_s = advice.as_ref().map_or(0, |it| it.pause_s).clamp(ADVICE_PAUSE_S_MIN, ADVICE_PAUSE_S_MAX);
            advised_s = advice.map_or(advised_s, |it| it.renew_at_s);
            ask_at = Instant::now() + Duration::from_secs(pause_s);
        }
        let now = now_s();
        let times = |it: &Certificate| (it.renew_at_s().min(advised_s), it.validity_s.end);
        let (due_s, ends_s) = host.certificate.borrow().as_ref().map_or((0, 0), times);
        // One failed renewal is no problem while the certificate is valid.
        let tolerated = usize::from(now < ends_s);
        admin.platform.report_certificate(name, due_s <= now && failures.times_s.len() > tolerated);
        let next_s = due_s.max(failures.retry_at_s(now, is_restart));
        if now < next_s {
            tokio::time::sleep(Duration::from_secs(SLEEP_S_MAX.min(next_s - now))).await;
            continue;
        }
        is_restart = false;
        let result = acme.order(&host).await;
        match result.and_then(|pem| install(&host, pem, &mut unsaved)) {
            Ok(()) => {
                tracing::info!(host = name, "obtained a certificate");
                failures = Failures::default();
                (advised_s, ask_at) = (u64::MAX, Instant::now() + Duration::from_secs(ADVICE_PAUSE_S_MIN));
            }
            Err(Failure { reason, pause_s }) => {
                tracing::warn!(host = name, reason, "cannot obtain a certificate; retrying later");
                failures.record(now_s(), reason, pause_s);
            }
        }
        if let Err(error) = store.save_failures(name, &failures) {
            tracing::warn!(error = format!("{error:#}"), "cannot store the result of a certificate order");
        }
    }
}

/// Serves a new certificate. It is a failure if another would be ordered at once.
fn install(host: &Host, pem: String, unsaved: &mut Option<String>) -> Result<(), Failure> {
    let failure = |reason| Failure { reason, pause_s: DUPLICATE_PAUSE_S };
    let certificate =
        Certificate::parse(&pem).map_err(|error| failure(format!("the new certificate is unusable: {error:#}")))?;
    let is_due = certificate.renew_at_s() <= now_s();
    host.certificate.send_replace(Some(certificate));
    *unsaved = Some(pem);
    if is_due {
        return Err(failure("the new certificate is already due for renewal. Check this server's clock".into()));
    }
    Ok(())
}

//! Remembers why this node cannot confirm a payment, make a refund or process a genuine webhook, so that an alert can
//! name the cause. The work itself stays due in its sale, so another leader finds the same failures again.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use onsale_domain::orders::PaymentTask;
use onsale_payments::PaymentId;
use onsale_payments::account::Failure;
use onsale_units::lock;
use tokio::time::Instant;

/// A possibly transient error is reported once it has recurred for this long.
const GRACE: Duration = Duration::from_secs(60);
/// The payment worker repeats a step at least every 16 minutes, and providers repeat a webhook after about an hour.
const STEP_TTL: Duration = Duration::from_secs(20 * 60);
const WEBHOOK_TTL: Duration = Duration::from_secs(2 * 3_600);
/// The most failures that are kept for one kind of work at one account.
const FAILURES_MAX: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    Payment,
    Refund,
    Webhook,
}

impl Work {
    pub(super) const NAMES: [(Work, &'static str); 3] =
        [(Work::Payment, "payment"), (Work::Refund, "refund"), (Work::Webhook, "webhook")];

    pub(super) fn of(task: &PaymentTask) -> Work {
        match task {
            PaymentTask::Poll { .. } => Work::Payment,
            PaymentTask::Refund { .. } => Work::Refund,
        }
    }
}

/// The failures of each account, oldest first.
type Accounts = BTreeMap<(Work, String), Vec<Entry>>;

#[derive(Default)]
pub struct Unsettled(Mutex<Accounts>);

struct Entry {
    payment: Option<PaymentId>,
    /// Set once the failure is worth an alert.
    cause: Option<String>,
    first: Instant,
    last: Instant,
}

impl Unsettled {
    /// Records an attempt. A success clears only its own payment, because unpaid ones need fewer permissions.
    pub fn record(&self, account: &str, work: Work, payment: Option<PaymentId>, failure: Option<&Failure>) {
        self.record_at((work, account.to_owned()), payment, failure, Instant::now());
    }

    fn record_at(&self, key: (Work, String), payment: Option<PaymentId>, failure: Option<&Failure>, now: Instant) {
        let mut accounts = lock(&self.0);
        let reason = match (key.0, failure) {
            (_, Some(Failure::Limited(_))) => return,
            // A refused refund stops, and its sale keeps the reason.
            (_, None) | (Work::Refund, Some(Failure::Refused(_))) => {
                if let Some(entries) = accounts.get_mut(&key) {
                    entries.retain(|it| it.payment != payment);
                }
                return;
            }
            (_, Some(Failure::Blocked(it) | Failure::Refused(it) | Failure::Unknown(it))) => it.clone(),
            (_, Some(other)) => other.to_string(),
        };
        let entries = accounts.entry(key).or_default();
        if entries.len() < FAILURES_MAX && entries.iter().all(|it| it.payment != payment) {
            entries.push(Entry { payment, cause: None, first: now, last: now });
        }
        if let Some(entry) = entries.iter_mut().find(|it| it.payment == payment) {
            entry.last = now;
            if matches!(failure, Some(Failure::Blocked(_))) || now - entry.first >= GRACE {
                // With its request ID, every attempt would look like a new problem.
                entry.cause = reason.split(" (request ID ").next().map(str::to_owned);
            }
        }
    }

    /// Returns `ACCOUNT (CAUSE)` for each account at which this work fails, and forgets what has not recurred.
    pub fn causes(&self, work: Work, now: Instant) -> Vec<String> {
        let mut accounts = lock(&self.0);
        accounts.retain(|(work, _), entries| {
            let ttl = if *work == Work::Webhook { WEBHOOK_TTL } else { STEP_TTL };
            entries.retain(|it| now < it.last + ttl);
            !entries.is_empty()
        });
        let failing = accounts.iter().filter(|(key, _)| key.0 == work);
        Vec::from_iter(failing.filter_map(|((_, account), entries)| {
            let cause = entries.iter().find_map(|it| it.cause.as_ref())?;
            Some(format!("{account} ({cause})"))
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_is_reported_once_it_is_certain_and_until_its_payment_succeeds() {
        let (unsettled, now) = (Unsettled::default(), Instant::now());
        let record = |order, failure: Option<Failure>, at| {
            let payment = Some(PaymentId { event: 1, order });
            unsettled.record_at((Work::Payment, "own".into()), payment, failure.as_ref(), at);
            unsettled.causes(Work::Payment, at)
        };
        let denied = Failure::Blocked("HTTP 403 (request ID 7)".into());
        assert_eq!(record(1, Some(denied), now), ["own (HTTP 403)"]);
        assert_eq!(record(2, None, now), ["own (HTTP 403)"]);
        assert!(record(1, None, now).is_empty());
        let timeout = || Some(Failure::Unknown("timeout".into()));
        assert!(record(3, timeout(), now).is_empty());
        assert_eq!(record(3, timeout(), now + GRACE), ["own (timeout)"]);
        assert!(record(2, None, now + GRACE + STEP_TTL).is_empty());
    }
}

//! A *probe* tests one capability of a payment account, such as refunds, without moving money. All providers share
//! these results and rules.
//!
//! A permission to write is tried on an object that does not exist. Providers check the permission first, so
//! "not found" shows that the account has it.

use ring::rand::{SystemRandom, generate};

use super::{Failure, PaymentTerms};
use crate::PaymentId;

/// What was learned about one subject, in sentences for staff.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Probe {
    pub subject: Subject,
    pub verdict: Verdict,
    pub detail: String,
    /// Empty if the probe has passed.
    pub remedy: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Passed,
    Failed,
    NotProven,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    Credentials,
    Sale,
    Refund,
    Dispute,
    Statement,
    Mode,
    Payee,
    Webhook,
}

/// An action, such as "read charges", and the result of trying it.
pub(super) type Attempt = (&'static str, Result<(), Failure>);

impl Subject {
    pub fn name(self) -> &'static str {
        match self {
            Subject::Credentials => "credentials",
            Subject::Sale => "sale",
            Subject::Refund => "refund",
            Subject::Dispute => "dispute",
            Subject::Statement => "statement",
            Subject::Mode => "mode",
            Subject::Payee => "payee",
            Subject::Webhook => "webhook",
        }
    }

    pub fn passed(self, detail: &str) -> Probe {
        self.result(Verdict::Passed, detail, "")
    }

    pub fn failed(self, detail: &str, remedy: &str) -> Probe {
        self.result(Verdict::Failed, detail, remedy)
    }

    pub fn not_proven(self, detail: &str, remedy: &str) -> Probe {
        self.result(Verdict::NotProven, detail, remedy)
    }

    fn result(self, verdict: Verdict, detail: &str, remedy: &str) -> Probe {
        Probe { subject: self, verdict, detail: detail.into(), remedy: remedy.into() }
    }

    /// Fails if the provider has denied an attempt. Any other error proves nothing.
    pub(super) fn needs(self, attempts: &[Attempt], remedy: &str) -> Probe {
        let errors = attempts.iter().filter_map(|(action, result)| Some((*action, result.as_ref().err()?)));
        let (denied, unclear): (Vec<_>, Vec<_>) = errors.partition(|(_, error)| matches!(error, Failure::Blocked(_)));
        if let Some((_, Failure::Blocked(reason))) = denied.first() {
            let actions = Vec::from_iter(denied.iter().map(|(action, _)| *action)).join(" or ");
            self.failed(&format!("The account has no permission to {actions} [{reason}]."), remedy)
        } else if let Some((action, error)) = unclear.first() {
            self.not_proven(
                &format!("The attempt to {action} had no clear result [{error}]."),
                "Try again. If the result stays the same, buy one ticket and refund it.",
            )
        } else {
            let actions = Vec::from_iter(attempts.iter().map(|(action, _)| *action)).join(", ");
            self.passed(&format!("The account may: {actions}."))
        }
    }
}

/// Counts a refusal with one of these codes as a success, because the request named an object that does not exist.
pub(super) fn or_missing<T>(result: Result<T, Failure>, codes: &[&str]) -> Result<(), Failure> {
    match result {
        Err(Failure::Refused(reason)) if codes.iter().any(|code| reason.contains(code)) => Ok(()),
        other => other.map(drop),
    }
}

/// Turns the failed probes into one error. The webhook is exempt, because a form is tested before it is registered.
pub(super) fn require(probes: &[Probe]) -> Result<(), Failure> {
    let failed = probes.iter().filter(|it| it.verdict == Verdict::Failed && it.subject != Subject::Webhook);
    let texts = Vec::from_iter(failed.map(|it| format!("{} {}", it.detail, it.remedy)));
    if texts.is_empty() { Ok(()) } else { Err(Failure::Blocked(texts.join(" "))) }
}

/// Describes a new payment that nobody is asked to make. No cluster has an event 0.
pub(super) fn trial_payment(now_s: u64, currency: &str) -> PaymentTerms {
    let random = generate::<[u8; 16]>(&SystemRandom::new());
    let order = random.map_or(now_s.into(), |it| u128::from_be_bytes(it.expose()));
    PaymentTerms { id: PaymentId { event: 0, order }, amount: 100, currency: currency.into(), started_s: now_s }
}

pub(super) fn no_disputes() -> Probe {
    Subject::Dispute.passed("Onsale reads no disputes from this provider, so it needs no permission.")
}

/// Describes the webhook of a provider that is given its address with each payment.
pub(super) fn webhook_in_request(url: &str) -> Probe {
    Subject::Webhook.passed(&format!("The webhook needs no registration, because each payment names {url}."))
}

/// Returns whether two addresses reach the same webhook. Its route has two names.
pub(super) fn is_same_webhook(registered: &str, expected: &str) -> bool {
    let base = |url: &str| {
        let url = url.split('?').next()?;
        let base = url.strip_suffix("/webhook").or(url.strip_suffix("/news"))?;
        Some(base.to_ascii_lowercase().replacen(":443/", "/", 1))
    };
    base(registered).is_some_and(|it| Some(it) == base(expected))
}

/// Checks a webhook's events, which may end with `*`. A needed event may have alternatives, separated by ` or `.
pub(super) fn webhook_events(registered: &[&str], needed: &[&str]) -> Probe {
    let has = |event: &str| {
        registered.iter().any(|it| match it.strip_suffix('*') {
            Some(prefix) => event.starts_with(prefix),
            None => *it == event,
        })
    };
    let missing = Vec::from_iter(needed.iter().copied().filter(|it| !it.split(" or ").any(has)));
    if missing.is_empty() {
        return Subject::Webhook.passed("The webhook is registered for all events that Onsale needs.");
    }
    Subject::Webhook.failed(
        &format!("The webhook is not registered for these events: {}.", missing.join(", ")),
        "Add them to the webhook in the provider's dashboard.",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhook_address_may_differ_only_in_spelling() {
        for (registered, is_same) in [
            ("https://Pay.example:443/payments/own/news?from=stripe", true),
            ("https://pay.example/payments/own/webhook/", false),
            ("http://pay.example/payments/own/webhook", false),
            ("https://pay.example/payments/other/webhook", false),
        ] {
            let expected = "https://pay.example/payments/own/webhook";
            assert_eq!(is_same_webhook(registered, expected), is_same, "{registered}");
        }
    }

    #[test]
    fn outage_proves_nothing_and_hides_no_denial() {
        let attempts =
            [("read", Err(Failure::Unknown("timeout".into()))), ("write", Err(Failure::Blocked("HTTP 403".into())))];
        assert_eq!(Subject::Sale.needs(&attempts[..1], "").verdict, Verdict::NotProven);
        assert_eq!(Subject::Sale.needs(&attempts, "").verdict, Verdict::Failed);
    }
}

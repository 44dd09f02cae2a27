//! Counts the attempts to deliver notifications.

use onsale_post::{DeliveryError, PayloadKind};
use prometheus::{IntCounterVec, Opts, Registry};

#[derive(Clone)]
pub struct DeliveryMetrics(IntCounterVec);

impl DeliveryMetrics {
    pub fn new() -> prometheus::Result<DeliveryMetrics> {
        let help = "Attempts to deliver a notification. `deferred` and `refused` concern one message, and \
             `unavailable` the destination. The kind `mailing` has messages, reminders and campaigns.";
        let options = Opts::new("onsale_notification_attempts_total", help);
        let attempts = IntCounterVec::new(options, &["kind", "outcome"])?;
        for kind in ["email", "sms", "webhook"] {
            for outcome in ["delivered", "deferred", "refused", "unavailable"] {
                attempts.with_label_values(&[kind, outcome]);
            }
        }
        Ok(DeliveryMetrics(attempts))
    }

    pub fn register(&self, registry: &Registry) -> prometheus::Result<()> {
        registry.register(Box::new(self.0.clone()))
    }

    pub(crate) fn count_attempt(&self, carries: PayloadKind, error: Option<&DeliveryError>) {
        let kind = match carries {
            PayloadKind::Email => "email",
            PayloadKind::Sms => "sms",
            _ => "webhook",
        };
        self.count(kind, error);
    }

    pub fn count(&self, kind: &str, error: Option<&DeliveryError>) {
        let outcome = match error {
            None => "delivered",
            Some(DeliveryError::Deferred { .. }) => "deferred",
            Some(DeliveryError::Refused(_)) => "refused",
            Some(DeliveryError::Later { .. }) => "unavailable",
        };
        self.0.with_label_values(&[kind, outcome]).inc();
    }
}

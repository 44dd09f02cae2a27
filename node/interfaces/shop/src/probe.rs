//! Finds out whether this instance can sell, with the same client, keys and retries as a buyer's hold.

use std::time::Duration;

use proto::channel::v1::{ListPassKeysRequest, ProbeSalesRequest};
use tokio::time::{Instant, sleep};

use crate::LOG_TARGET;
use crate::error::Refusal;
use crate::health::Problem;
use crate::metrics::Metrics;
use crate::shop::Shop;

const INTERVAL: Duration = Duration::from_secs(2);
/// An instance that could sell reports a problem once its probes have failed for this long.
const GRACE: Duration = Duration::from_secs(3);

/// Probes until it is dropped.
pub async fn run(shop: Shop) {
    let mut verdict = Verdict::default();
    loop {
        let began = Instant::now();
        let result = probe(&shop).await;
        verdict.update(shop.metrics(), began, result);
        sleep(INTERVAL).await;
    }
}

async fn probe(shop: &Shop) -> Result<(), Refusal> {
    let idempotency_key = shop.new_key();
    match shop.call(ProbeSalesRequest { idempotency_key }).await {
        // A node of release 0.3 can only confirm the API key.
        Err(refusal) if refusal.is("UNKNOWN_METHOD") => {
            shop.call(ListPassKeysRequest::default()).await.map(drop)
        }
        result => result.map(drop),
    }
}

#[derive(Default)]
struct Verdict {
    failing_since: Option<Instant>,
}

impl Verdict {
    fn update(&mut self, metrics: &Metrics, began: Instant, result: Result<(), Refusal>) {
        let before = metrics.problem();
        match result {
            Ok(()) => {
                if self.failing_since.take().is_some() && before.is_some() {
                    tracing::info!(target: LOG_TARGET, "the shop can sell again");
                }
                metrics.set_problem(None);
            }
            // The limit of probes says nothing about holds.
            Err(refusal) if refusal.is("RATE_LIMITED") => {}
            Err(refusal) => {
                let has_lasted = self.failing_since.get_or_insert(began).elapsed() >= GRACE;
                let problem = Some(Problem::of(&refusal));
                if (has_lasted || before.is_some()) && problem != before {
                    tracing::warn!(target: LOG_TARGET, reason = %refusal.reason, detail = %refusal.message, "the shop cannot sell");
                    metrics.set_problem(problem);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_lasting_failures_withdraw_an_instance() {
        let metrics = Metrics::new(&prometheus::Registry::new()).unwrap();
        let mut verdict = Verdict::default();
        for (reason, takes_s, expected) in [
            (Some("RATE_LIMITED"), 8, Some("starting")),
            (Some("API_KEY_INVALID"), 0, Some("api_key")),
            (None, 0, None),
            (Some("KEY_FROM_FUTURE"), 0, None),
            (None, 0, None),
            (Some("KEY_FROM_FUTURE"), 0, None),
            (Some("KEY_FROM_FUTURE"), 0, None),
            (Some("KEY_FROM_FUTURE"), 0, Some("clock")),
            (None, 7, None),
            (Some("RATE_LIMITED"), 8, None),
            (Some("NO_LEADER"), 8, Some("no_leader")),
        ] {
            let began = Instant::now();
            sleep(Duration::from_secs(takes_s)).await;
            verdict.update(
                &metrics,
                began,
                reason.map(Refusal::new).map_or(Ok(()), Err),
            );
            assert_eq!(
                metrics.problem().map(|problem| problem.name),
                expected,
                "{reason:?}"
            );
            sleep(INTERVAL).await;
        }
    }
}

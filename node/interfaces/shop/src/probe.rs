//! Finds out whether this instance can sell, with the same client, keys and retries as a buyer's hold.

use std::time::Duration;

use onsale_proto::channel::v1::ProbeSalesRequest;
use tokio::time::{Instant, sleep};

use crate::error::Refusal;
use crate::health::Problem;
use crate::metrics::Metrics;
use crate::shop::Shop;

const INTERVAL: Duration = Duration::from_secs(2);
/// An instance that could sell reports a problem once its probes have failed for this long.
const GRACE: Duration = Duration::from_secs(3);

/// Probes until it is dropped.
pub async fn run(shop: Shop) {
    let mut monitor = Monitor::default();
    loop {
        let started = Instant::now();
        let result = probe(&shop).await;
        monitor.update(shop.metrics(), started, result);
        sleep(INTERVAL).await;
    }
}

async fn probe(shop: &Shop) -> Result<(), Refusal> {
    let idempotency_key = shop.new_key();
    shop.call(ProbeSalesRequest { idempotency_key }).await.map(drop)
}

#[derive(Default)]
struct Monitor {
    failing_since: Option<Instant>,
}

impl Monitor {
    fn update(&mut self, metrics: &Metrics, started: Instant, result: Result<(), Refusal>) {
        let before = metrics.problem();
        match result {
            Ok(()) => {
                if self.failing_since.take().is_some() && before.is_some() {
                    tracing::info!("the shop can sell again");
                }
                metrics.set_problem(None);
            }
            // A rate-limited probe does not imply that holds fail.
            Err(refusal) if refusal.is("RATE_LIMITED") => {}
            Err(refusal) => {
                let has_lasted = self.failing_since.get_or_insert(started).elapsed() >= GRACE;
                let problem = Some(Problem::from_refusal(&refusal));
                // A healthy instance gets a grace period. One that already has a problem reports a new reason at once.
                if (has_lasted || before.is_some()) && problem != before {
                    tracing::warn!(reason = %refusal.reason, detail = %refusal.message, "the shop cannot sell");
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
        let mut monitor = Monitor::default();
        // Each row has a probe's error, its duration, and the problem reported afterwards.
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
            let started = Instant::now();
            sleep(Duration::from_secs(takes_s)).await;
            let result = reason.map(Refusal::new).map_or(Ok(()), Err);
            monitor.update(&metrics, started, result);
            assert_eq!(metrics.problem().map(|problem| problem.name), expected, "{reason:?}");
            sleep(INTERVAL).await;
        }
    }
}

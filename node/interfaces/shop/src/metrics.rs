//! Measures the shop: its health, its responses, the steps of a purchase, and its calls to the engine.

use std::sync::OnceLock;

use prometheus::{
    Histogram, HistogramTimer, HistogramVec, IntCounter, IntCounterVec, IntGauge, Registry,
    register_histogram_vec_with_registry, register_int_counter_vec_with_registry, register_int_gauge_vec_with_registry,
    register_int_gauge_with_registry,
};

use crate::error::Error;
use crate::health::Problem;

const STATUS_CLASSES: [&str; 4] = ["2xx", "3xx", "4xx", "5xx"];
const LATENCY_BUCKETS_S: [f64; 6] = [0.01, 0.05, 0.25, 1.0, 2.5, 10.0];
const STEPS: [&str; 4] = ["basket", "checkout", "payment", "confirmation"];
const OUTCOMES: [&str; 4] = ["ok", "refused", "busy", "failed"];

/// A step of a purchase, in the order of `STEPS`.
#[derive(Clone, Copy)]
pub enum Step {
    Basket,
    Checkout,
    Payment,
    Confirmation,
}

/// How a step ended, in the order of `OUTCOMES`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Ok,
    /// A rule of the sale or the buyer's input prevented it.
    Refused,
    /// The engine is overloaded.
    Busy,
    /// Something is broken that the buyer cannot fix.
    Failed,
}

impl Outcome {
    pub(crate) fn from_result<T>(result: &Result<T, Error>) -> Outcome {
        match result {
            Ok(_) => Outcome::Ok,
            Err(Error::Internal(_)) => Outcome::Failed,
            Err(Error::Refused(refusal)) => match refusal.reason.as_str() {
                // With `breaker`, BUSY means that a payment provider is suspended, not that the engine is overloaded.
                "BUSY" | "RATE_LIMITED" if refusal.get("breaker").is_empty() => Outcome::Busy,
                "FORBIDDEN" | "KEY_EXPIRED" | "KEY_FROM_FUTURE" | "NO_MASTER_KEY" | "OTHER_MASTER_KEY"
                | "UPGRADE_UNFINISHED" => Outcome::Failed,
                _ if refusal.is_unavailable() => Outcome::Failed,
                _ => Outcome::Refused,
            },
            Err(_) => Outcome::Refused,
        }
    }
}

pub struct Metrics {
    can_sell: IntGauge,
    problems: [(Problem, IntGauge); Problem::ALL.len()],
    responses: [IntCounter; STATUS_CLASSES.len()],
    requests: IntCounterVec,
    seconds: HistogramVec,
    steps: [[IntCounter; OUTCOMES.len()]; STEPS.len()],
    calls: IntCounterVec,
}

/// The series of one route. Each is looked up once, at its first use.
pub struct RouteSeries {
    method: &'static str,
    route: &'static str,
    requests: [OnceLock<IntCounter>; STATUS_CLASSES.len()],
    seconds: OnceLock<Histogram>,
}

impl RouteSeries {
    pub fn new(method: &'static str, route: &'static str) -> RouteSeries {
        RouteSeries { method, route, requests: Default::default(), seconds: OnceLock::new() }
    }

    /// Stands for all requests that match no route.
    pub fn other() -> RouteSeries {
        RouteSeries::new("other", "other")
    }
}

impl Metrics {
    pub fn new(registry: &Registry) -> prometheus::Result<Metrics> {
        let problems = register_int_gauge_vec_with_registry!(
            "onsale_shop_problem",
            "1 for the reason why this shop instance cannot sell.",
            &["reason"],
            registry
        )?;
        let responses = register_int_counter_vec_with_registry!(
            "onsale_shop_responses_total",
            "HTTP responses of the shop, by status class.",
            &["status"],
            registry
        )?;
        let steps = register_int_counter_vec_with_registry!(
            "onsale_shop_steps_total",
            "Attempts at each step of a purchase, including repeated ones.",
            &["step", "outcome"],
            registry
        )?;
        let calls = register_int_counter_vec_with_registry!(
            "onsale_shop_engine_calls_total",
            "Calls from the shop to the partner API, including retries.",
            &["method"],
            registry
        )?;
        // Create one series now, so that the metric is exported before the first call.
        calls.with_label_values(&["get_offer"]);
        let metrics = Metrics {
            can_sell: register_int_gauge_with_registry!(
                "onsale_shop_can_sell",
                "1 while this shop instance can sell, as reported by /healthz/sales.",
                registry
            )?,
            problems: Problem::ALL.map(|problem| (problem, problems.with_label_values(&[problem.name]))),
            responses: STATUS_CLASSES.map(|class| responses.with_label_values(&[class])),
            requests: register_int_counter_vec_with_registry!(
                "onsale_shop_requests_total",
                "Completed requests to the shop, by route and status class.",
                &["method", "route", "status"],
                registry
            )?,
            seconds: register_histogram_vec_with_registry!(
                "onsale_shop_request_seconds",
                "Time to produce a response that was not in the page cache, in seconds.",
                &["method", "route"],
                LATENCY_BUCKETS_S.to_vec(),
                registry
            )?,
            steps: STEPS.map(|step| OUTCOMES.map(|outcome| steps.with_label_values(&[step, outcome]))),
            calls,
        };
        // Likewise, export the metrics by route before the first request.
        let (requests, seconds) = (&metrics.requests, &metrics.seconds);
        requests.with_label_values(&["other", "other", "5xx"]);
        seconds.with_label_values(&["other", "other"]);
        metrics.set_problem(Some(Problem::STARTING));
        Ok(metrics)
    }

    /// Returns why the instance cannot sell. The health check reads the gauges, so the two never disagree.
    pub fn problem(&self) -> Option<Problem> {
        let (problem, _) = self.problems.iter().find(|(_, gauge)| gauge.get() == 1)?;
        Some(*problem)
    }

    pub(crate) fn set_problem(&self, current: Option<Problem>) {
        for (problem, gauge) in &self.problems {
            gauge.set((current == Some(*problem)).into());
        }
        self.can_sell.set(current.is_none().into());
    }

    pub(crate) fn count_response(&self, series: &RouteSeries, status: u16) {
        let class = usize::from(status / 100).clamp(2, 5) - 2;
        self.responses[class].inc();
        let labels = [series.method, series.route, STATUS_CLASSES[class]];
        series.requests[class].get_or_init(|| self.requests.with_label_values(&labels)).inc();
    }

    /// The timer records when it is dropped, so a request also counts if the buyer gives up waiting.
    pub(crate) fn time_request(&self, series: &RouteSeries) -> HistogramTimer {
        let labels = [series.method, series.route];
        series.seconds.get_or_init(|| self.seconds.with_label_values(&labels)).start_timer()
    }

    pub(crate) fn count_step(&self, step: Step, outcome: Outcome) {
        self.steps[step as usize][outcome as usize].inc();
    }

    pub(crate) fn count_call(&self, method: &str) {
        self.calls.with_label_values(&[method]).inc();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Refusal;

    #[test]
    fn step_fails_only_if_something_is_broken() {
        for (reason, outcome) in [
            ("SOLD_OUT", Outcome::Refused),
            ("QUEUE_REQUIRED", Outcome::Refused),
            ("BUSY", Outcome::Busy),
            ("KEY_FROM_FUTURE", Outcome::Failed),
            ("API_KEY_INVALID", Outcome::Failed),
            ("OTHER_MASTER_KEY", Outcome::Failed),
        ] {
            let actual = Outcome::from_result::<()>(&Err(Refusal::new(reason).into()));
            assert_eq!(actual, outcome, "{reason}");
        }
    }
}

//! Counts the shop's responses and its calls to the engine.

use prometheus::{IntCounter, IntCounterVec, Registry, register_int_counter_vec_with_registry};

pub struct Metrics {
    responses: [IntCounter; 4],
    calls: IntCounterVec,
}

impl Metrics {
    pub fn new(registry: &Registry) -> prometheus::Result<Metrics> {
        let responses = register_int_counter_vec_with_registry!(
            "onsale_shop_responses_total",
            "HTTP responses of the shop, by status class.",
            &["status"],
            registry
        )?;
        let calls = register_int_counter_vec_with_registry!(
            "onsale_shop_engine_calls_total",
            "Calls from the shop to the partner API, including retries.",
            &["method"],
            registry
        )?;
        calls.with_label_values(&["get_offer"]);
        let responses =
            ["2xx", "3xx", "4xx", "5xx"].map(|class| responses.with_label_values(&[class]));
        Ok(Metrics { responses, calls })
    }

    pub fn count_response(&self, status: u16) {
        self.responses[usize::from(status / 100).clamp(2, 5) - 2].inc();
    }

    pub fn count_call(&self, method: &str) {
        self.calls.with_label_values(&[method]).inc();
    }
}

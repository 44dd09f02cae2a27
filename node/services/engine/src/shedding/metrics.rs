//! Metrics for load shedding and circuit breakers.

use onsale_api::shedding::Class;
use onsale_auth::breaker::{BreakerState, Breakers, Kind};
use prometheus::{
    IntCounter, IntGauge, Registry, register_int_counter_vec_with_registry, register_int_gauge_vec_with_registry,
};

pub struct ShedMetrics {
    manual: IntGauge,
    by_pressure: IntGauge,
    calls: [IntCounter; Class::ALL.len()],
    open: [IntGauge; Kind::ALL.len()],
    deferred: [IntCounter; Kind::ALL.len()],
}

impl ShedMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<ShedMetrics> {
        let classes = register_int_gauge_vec_with_registry!(
            "onsale_shed_classes",
            "Number of call classes being shed, manually or automatically. The order is \
             browsing, watching, polls, holds, payments.",
            &["by"],
            registry
        )?;
        let calls = register_int_counter_vec_with_registry!(
            "onsale_shed_calls_total",
            "Calls refused and streams ended by shedding, by class.",
            &["class"],
            registry
        )?;
        let open = register_int_gauge_vec_with_registry!(
            "onsale_breakers_open",
            "Circuit breakers that are not closed, by kind of service.",
            &["kind"],
            registry
        )?;
        let deferred = register_int_counter_vec_with_registry!(
            "onsale_breaker_deferred_calls_total",
            "Calls to external services that an open circuit breaker deferred, by kind of service.",
            &["kind"],
            registry
        )?;
        Ok(ShedMetrics {
            manual: classes.with_label_values(&["hand"]),
            by_pressure: classes.with_label_values(&["pressure"]),
            calls: Class::ALL.map(|class| calls.with_label_values(&[class.name()])),
            open: Kind::ALL.map(|kind| open.with_label_values(&[kind.name()])),
            deferred: Kind::ALL.map(|kind| deferred.with_label_values(&[kind.name()])),
        })
    }

    pub(super) fn observe_depths(&self, manual: u8, by_pressure: u8) {
        self.manual.set(manual.into());
        self.by_pressure.set(by_pressure.into());
    }

    pub(super) fn observe_shed(&self, calls: [u64; Class::ALL.len()]) {
        for (counter, calls) in self.calls.iter().zip(calls) {
            counter.inc_by(calls);
        }
    }

    pub(super) fn observe_breakers(&self, breakers: &Breakers) {
        let (mut open, mut deferred) = ([0; Kind::ALL.len()], [0; Kind::ALL.len()]);
        for (kind, breaker) in breakers.all().into_values() {
            open[kind as usize] += i64::from(breaker.current_state() != BreakerState::Closed);
            deferred[kind as usize] += breaker.deferred();
        }
        for (at, counter) in self.deferred.iter().enumerate() {
            self.open[at].set(open[at]);
            counter.inc_by(deferred[at].saturating_sub(counter.get()));
        }
    }
}

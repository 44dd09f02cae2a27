//! The gateway's metrics: calls by entry point, command and outcome. They are updated once per batch.

use std::time::Duration;

use onsale_core::ids::ChannelId;
use onsale_domain::command::MetricCategory;
use prometheus::{
    IntCounter, IntGauge, Registry, register_int_counter_vec_with_registry, register_int_counter_with_registry,
    register_int_gauge_with_registry,
};

use super::channels::ChannelCalls;
use super::commands::{Outcome, Tally};
use super::histogram::BatchHistogram;

/// How calls reached the gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryPoint {
    /// Unary gRPC calls.
    Unary,
    /// A partner's session stream.
    Session,
    /// The HTTP API.
    Operator,
}

impl EntryPoint {
    fn label(self) -> &'static str {
        match self {
            EntryPoint::Unary => "unary",
            EntryPoint::Session => "session",
            EntryPoint::Operator => "operator",
        }
    }
}

/// The labels of undecided calls: "unknown", then each `FailureReason` at the index of its number.
const ENDINGS: [&str; 9] = [
    "unknown",
    "bad_request",
    "unknown_event",
    "busy",
    "no_leader",
    "deadline_passed",
    "sale_frozen",
    "forbidden",
    "disk_full",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BusyCause {
    /// The node's limit on calls in flight.
    Calls,
    /// The node's limit on bytes in flight.
    Bytes,
    /// The link to the sale's leader.
    Link,
    /// The sale's own queue, whether local or remote.
    Owner,
}

impl BusyCause {
    const ALL: [BusyCause; 4] = [BusyCause::Calls, BusyCause::Bytes, BusyCause::Link, BusyCause::Owner];

    fn label(self) -> &'static str {
        match self {
            BusyCause::Calls => "node_calls",
            BusyCause::Bytes => "node_bytes",
            BusyCause::Link => "link",
            BusyCause::Owner => "owner_queue",
        }
    }
}

/// The label pairs that have a series. All operators' commands share the last one.
const SERIES: [(EntryPoint, MetricCategory); 9] = [
    (EntryPoint::Unary, MetricCategory::Hold),
    (EntryPoint::Unary, MetricCategory::Checkout),
    (EntryPoint::Unary, MetricCategory::Join),
    (EntryPoint::Unary, MetricCategory::Other),
    (EntryPoint::Session, MetricCategory::Hold),
    (EntryPoint::Session, MetricCategory::Checkout),
    (EntryPoint::Session, MetricCategory::Join),
    (EntryPoint::Session, MetricCategory::Other),
    (EntryPoint::Operator, MetricCategory::Other),
];

fn series_index(entry: EntryPoint, command: MetricCategory) -> usize {
    let commands = MetricCategory::ALL.len();
    match entry {
        EntryPoint::Unary => command as usize,
        EntryPoint::Session => commands + command as usize,
        EntryPoint::Operator => 2 * commands,
    }
}

pub struct GatewayMetrics {
    pub(super) local: Destination,
    pub(super) remote: Destination,
    /// In the order of `BusyCause::ALL`.
    busy_calls: [IntCounter; 4],
    retried_calls: IntCounter,
    in_flight: IntGauge,
    /// In the order of `SERIES`.
    answer_seconds: BatchHistogram,
    /// Indexed like `SERIES`, then like `Outcome::ALL`.
    answered_calls: [[IntCounter; 3]; SERIES.len()],
    /// Indexed like `SERIES`, then like `ENDINGS`.
    undecided_calls: [[IntCounter; ENDINGS.len()]; SERIES.len()],
    channels: ChannelCalls,
}

pub(super) struct Destination {
    batches: IntCounter,
    /// In the order of `MetricCategory::ALL`.
    calls: [IntCounter; 4],
}

impl Destination {
    pub(super) fn count(&self, calls: [u32; 4]) {
        self.batches.inc();
        for (counter, calls) in self.calls.iter().zip(calls) {
            if calls > 0 {
                counter.inc_by(calls.into());
            }
        }
    }
}

impl GatewayMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<GatewayMetrics> {
        let batches = register_int_counter_vec_with_registry!(
            "onsale_gateway_batches_total",
            "Batches of calls passed to the sale's owner, on this node (here) or another (there).",
            &["to"],
            registry
        )?;
        let calls = register_int_counter_vec_with_registry!(
            "onsale_gateway_calls_total",
            "Calls passed to the sale's owner, on this node (here) or another (there), by command.",
            &["to", "command"],
            registry
        )?;
        let to = |owner: &str| Destination {
            batches: batches.with_label_values(&[owner]),
            calls: MetricCategory::ALL.map(|command| calls.with_label_values(&[owner, command.label()])),
        };
        let answered = register_int_counter_vec_with_registry!(
            "onsale_gateway_answered_calls_total",
            "Calls answered, by command and outcome: done, rejected by the sale, or undecided.",
            &["entry", "command", "outcome"],
            registry
        )?;
        let undecided = register_int_counter_vec_with_registry!(
            "onsale_gateway_undecided_calls_total",
            "Calls answered without a decision by the sale, by command and reason.",
            &["entry", "command", "ending"],
            registry
        )?;
        let busy = register_int_counter_vec_with_registry!(
            "onsale_gateway_busy_calls_total",
            "Calls refused because this node, the link to the owner or the owner's queue was full.",
            &["bound"],
            registry
        )?;
        let answer_seconds = BatchHistogram::new(
            registry,
            "onsale_gateway_answer_seconds",
            "Time from receiving a batch of calls to answering each call, including retries, in seconds.",
            ["command", "entry"],
            SERIES.map(|(entry, command)| [command.label(), entry.label()]),
        )?;
        Ok(GatewayMetrics {
            local: to("here"),
            remote: to("there"),
            busy_calls: BusyCause::ALL.map(|cause| busy.with_label_values(&[cause.label()])),
            retried_calls: register_int_counter_with_registry!(
                "onsale_gateway_repeated_calls_total",
                "Calls retried because there was no leader or the outcome was unknown.",
                registry
            )?,
            in_flight: register_int_gauge_with_registry!(
                "onsale_gateway_calls_under_way",
                "Calls received on this node and not yet answered.",
                registry
            )?,
            answer_seconds,
            answered_calls: SERIES.map(|(entry, command)| {
                let (entry, command) = (entry.label(), command.label());
                Outcome::ALL.map(|outcome| answered.with_label_values(&[entry, command, outcome.label()]))
            }),
            undecided_calls: SERIES.map(|(entry, command)| {
                let (entry, command) = (entry.label(), command.label());
                ENDINGS.map(|ending| undecided.with_label_values(&[entry, command, ending]))
            }),
            channels: ChannelCalls::new(registry)?,
        })
    }

    pub(super) fn observe_accepted(&self, calls: usize) {
        self.in_flight.add(calls as i64);
    }

    /// Records the answers to one batch. `channel` is `None` for operators' calls.
    pub(super) fn observe_answers(&self, entry: EntryPoint, channel: Option<ChannelId>, tally: &Tally, took: Duration) {
        let mut total = 0;
        for command in MetricCategory::ALL {
            let calls = tally.for_command(command);
            if calls == 0 {
                continue;
            }
            total += calls;
            let series = series_index(entry, command);
            self.answer_seconds.observe(series, calls, took);
            for outcome in Outcome::ALL {
                let calls = tally.count(command, outcome);
                if calls > 0 {
                    self.answered_calls[series][outcome as usize].inc_by(calls.into());
                }
            }
        }
        self.in_flight.sub(total.into());
        if let Some(channel) = channel {
            self.channels.count(channel, tally);
        }
    }

    /// `failure` is the number of a `FailureReason`, or `None` if the outcome is unknown.
    pub(super) fn observe_undecided(
        &self,
        entry: EntryPoint,
        command: MetricCategory,
        failure: Option<u16>,
        calls: u32,
    ) {
        let ending = failure.map_or(0, usize::from);
        if let Some(counter) = self.undecided_calls[series_index(entry, command)].get(ending) {
            counter.inc_by(calls.into());
        }
    }

    pub(super) fn observe_busy(&self, cause: BusyCause, calls: usize) {
        self.busy_calls[cause as usize].inc_by(calls as u64);
    }

    pub(super) fn observe_retry(&self, calls: usize) {
        self.retried_calls.inc_by(calls as u64);
    }
}

#[cfg(test)]
mod tests {
    use onsale_proto::channel::v1::FailureReason;

    use super::*;

    #[test]
    fn every_entry_and_command_has_a_series() {
        for (at, (entry, command)) in SERIES.into_iter().enumerate() {
            assert_eq!(series_index(entry, command), at);
        }
        assert_eq!(series_index(EntryPoint::Operator, MetricCategory::Hold), SERIES.len() - 1);
    }

    #[test]
    fn endings_have_the_names_of_their_failures() {
        for (number, ending) in (1..).zip(ENDINGS.iter().skip(1)) {
            let reason = FailureReason::try_from(number).unwrap();
            let name = format!("FAILURE_REASON_{}", ending.to_uppercase());
            assert_eq!(reason.as_str_name(), name);
        }
        let next = i32::try_from(ENDINGS.len()).unwrap();
        assert!(FailureReason::try_from(next).is_err(), "a new reason");
    }
}

//! Accepts partners' calls on any node, and delivers them in batches to the node that leads the sale.
//!
//! ```text
//! submit ─ InFlightBatch ─┬─ local:  the sale's queue
//!               ↑         └─ remote: Link ── one stream per peer ── Forwarding ─ the sale's queue
//!               └── answers, passed through unchanged, or retried where that is safe
//! ```
//!
//! An `InFlightBatch` is one delivery attempt. The gateway reads only the status of each packed answer. Every queue is
//! bounded, and calls that do not fit are answered BUSY. The leader is looked up for each attempt, so a leadership
//! change delays calls, but does not fail them before their deadline.

mod batcher;
mod channels;
mod commands;
mod directory;
mod flight;
mod forwarding;
mod histogram;
mod link;
mod metrics;
mod slow;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use onsale_actors::calls::{AnswerReceiver as _, CallIds, Calls};
use onsale_core::ids::{ChannelId, SaleId};
use onsale_proto::channel::v1::FailureReason;

pub use self::batcher::Batcher;
use self::commands::Tally;
pub use self::directory::{Directory, PeerChannel, Route, boxed};
use self::flight::InFlightBatch;
pub use self::forwarding::Forwarding;
use self::link::Links;
use self::metrics::BusyCause;
pub use self::metrics::{EntryPoint, GatewayMetrics};
use self::slow::SlowBatches;
use crate::answers::pack_failures;
use crate::feature_flags::FeatureFlags;
use crate::trace::CallSpan;

#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    /// The maximum number of calls in flight on this node, across all partners.
    pub calls_max: usize,
    /// The maximum total size of those calls, which is limited too because partners control it.
    pub call_bytes_max: usize,
    /// The maximum number of calls in flight to one peer.
    pub link_calls_max: usize,
    /// The maximum number of batches queued for one peer.
    pub link_batches_max: usize,
    /// The retry delay suggested in a BUSY answer.
    pub busy_retry_ms: u32,
    /// A session's batch that takes longer than this is logged. Zero disables the log.
    pub slow_call: Duration,
}

impl Default for Config {
    fn default() -> Self {
        Config {
            calls_max: 1 << 18,
            call_bytes_max: 64 << 20,
            link_calls_max: 1 << 16,
            link_batches_max: 4096,
            busy_retry_ms: 50,
            slow_call: Duration::ZERO,
        }
    }
}

/// Routes calls to each sale's leader. Cheap to clone.
#[derive(Clone)]
pub struct Gateway {
    inner: Arc<Inner>,
    entry: EntryPoint,
}

struct Inner {
    config: Config,
    directory: Arc<dyn Directory>,
    links: Links,
    in_flight: AtomicUsize,
    bytes_in_flight: AtomicUsize,
    batches_in_flight: AtomicUsize,
    metrics: GatewayMetrics,
    slow: SlowBatches,
    flags: FeatureFlags,
}

impl Gateway {
    /// Creates a gateway whose calls count as operators' calls. See [`Gateway::with_entry_point`].
    pub fn new(config: Config, directory: Arc<dyn Directory>, metrics: GatewayMetrics) -> Gateway {
        let links = Links::new(&config, directory.clone());
        let slow = SlowBatches::new(config.slow_call);
        Gateway {
            inner: Arc::new(Inner {
                config,
                directory,
                links,
                in_flight: AtomicUsize::new(0),
                bytes_in_flight: AtomicUsize::new(0),
                batches_in_flight: AtomicUsize::new(0),
                metrics,
                slow,
                flags: FeatureFlags::default(),
            }),
            entry: EntryPoint::Operator,
        }
    }

    /// Returns a handle to the same gateway for another entry point.
    pub fn with_entry_point(&self, entry: EntryPoint) -> Gateway {
        Gateway { inner: self.inner.clone(), entry }
    }

    /// Delivers calls to the sale's leader. Each is answered exactly once, by its deadline or soon after.
    /// `span` is the trace span that they belong to.
    pub fn submit(&self, sale: SaleId, mut calls: Calls, span: Option<Arc<CallSpan>>) {
        if self.inner.flags.is_any() && self.entry != EntryPoint::Operator {
            self.inner.flags.apply_to_holds(sale, &mut calls);
        }
        let (count, bytes) = (calls.call_ids.len(), calls.records.len());
        let config = &self.inner.config;
        let before = self.inner.in_flight.fetch_add(count, Ordering::Relaxed);
        let full = if before + count > config.calls_max {
            Some(BusyCause::Calls)
        } else if self.bytes_in_flight() + bytes > config.call_bytes_max {
            Some(BusyCause::Bytes)
        } else {
            None
        };
        if let Some(full) = full {
            self.inner.in_flight.fetch_sub(count, Ordering::Relaxed);
            self.inner.metrics.observe_busy(full, count);
            let (packed, count) = self.busy(&calls.call_ids);
            calls.answers.answer(packed, count);
            return;
        }
        self.inner.metrics.observe_accepted(count);
        let batch = InFlightBatch::first_attempt(self.clone(), sale, calls, span);
        self.dispatch(batch);
    }

    /// Returns the number of calls that are submitted but not yet answered.
    pub fn calls_in_flight(&self) -> usize {
        self.inner.in_flight.load(Ordering::Relaxed)
    }

    /// Returns the number of batches that are on their first attempt. A unary call is a batch of its own.
    pub(crate) fn batches_in_flight(&self) -> usize {
        self.inner.batches_in_flight.load(Ordering::Relaxed)
    }

    pub fn feature_flags(&self) -> &FeatureFlags {
        &self.inner.flags
    }

    fn bytes_in_flight(&self) -> usize {
        self.inner.bytes_in_flight.load(Ordering::Relaxed)
    }

    /// Returns whether the gateway is more than half full, in which case deferrable work should wait.
    pub fn is_over_half_full(&self) -> bool {
        let config = &self.inner.config;
        self.calls_in_flight() > config.calls_max / 2 || self.bytes_in_flight() > config.call_bytes_max / 2
    }

    /// Sends a batch to the sale's leader. If that is not possible, answers its calls with a failure.
    fn dispatch(&self, batch: Arc<InFlightBatch>) {
        let inner = &self.inner;
        let (sale, counts) = (batch.sale(), batch.counts());
        // For partners, an organiser's actor does not exist.
        let route = if sale.is_organiser() && self.entry != EntryPoint::Operator {
            Route::UnknownSale(batch.calls())
        } else {
            inner.directory.route(sale, batch.calls())
        };
        let (packed, count) = match route {
            Route::Taken => return inner.metrics.local.count(counts),
            Route::Node(node, calls) => {
                batch.set_peer(node);
                match inner.directory.peer(node) {
                    Some(_) => match inner.links.send(node, sale, calls) {
                        Ok(()) => return inner.metrics.remote.count(counts),
                        Err(calls) => {
                            batch.mark_link_full();
                            self.busy(&calls.call_ids)
                        }
                    },
                    None => pack_failures(&calls.call_ids, FailureReason::NoLeader, 0),
                }
            }
            Route::Full(calls) => self.busy(&calls.call_ids),
            Route::NoLeader(calls) => pack_failures(&calls.call_ids, FailureReason::NoLeader, 0),
            Route::UnknownSale(calls) => pack_failures(&calls.call_ids, FailureReason::UnknownEvent, 0),
        };
        batch.answer(packed, count);
    }

    fn busy(&self, call_ids: &CallIds) -> (bytes::Bytes, u32) {
        pack_failures(call_ids, FailureReason::Busy, self.inner.config.busy_retry_ms)
    }

    fn finish(&self, channel: Option<ChannelId>, count: u32, tally: &Tally, took: Duration) {
        self.inner.metrics.observe_answers(self.entry, channel, tally, took);
        self.inner.in_flight.fetch_sub(count as usize, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests;

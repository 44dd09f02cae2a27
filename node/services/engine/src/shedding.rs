//! Load shedding: refuses partners' calls class by class, so that confirmations, releases, refunds and tickets
//! continue.
//!
//! Classes are shed in a fixed order: browsing, watching, polls, holds, payments. The first three are reads. A class's
//! *depth* is its position in that order, from 1.
//!
//! `grpc/src/policy.rs` assigns each rpc a class. Calls, sessions and open streams consult the [`Shedder`], which
//! [`Watch`] updates from manual overrides and measured load. Operators' calls, check-in and webhooks are never shed.
//!
//! The measure of load is the delay of the runtime's run queue, which all calls share. A slow or unavailable group does
//! not add to it. Each sale looks after its own queue (`actors/src/sale/backlog.rs`).

mod config;
mod crowd;
mod metrics;
mod passes;
mod pressure;
mod watch;

use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64};
use std::time::Duration;

use onsale_api::shedding::Class;
use onsale_units::overload::{ConcurrencyLimit, PROBE_EVERY, Share, scatter};
use tokio::time::{Instant, sleep_until};

use crate::gateway::Gateway;

pub use self::config::SheddingConfig;
pub use self::crowd::Crowd;
pub use self::metrics::ShedMetrics;
pub use self::watch::Watch;

/// The minimum retry delays. Jitter makes them up to twice as long, so that callers do not return together.
const RETRY_MS: u32 = 2_000;
const RATIONED_RETRY_MS: u32 = 250;
/// A longer timeout, or none, counts as this one.
const TIMEOUT_MS_MAX: u64 = 3_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shed {
    pub class: Class,
    pub retry_after_ms: u32,
}

/// The node's current shedding state.
pub struct Shedder {
    gateway: Gateway,
    /// The number of classes that are blocked or were recently rationed.
    depth: AtomicU8,
    /// The number of classes refused entirely.
    blocked: AtomicU8,
    /// *Rations* the other classes by the gateway's batches in flight. It is set only if shedding is automatic.
    limit: OnceLock<ConcurrencyLimit>,
    crowd: Crowd,
    /// Since the last sample: the depth of the last class that was rationed, and whether there was a standing delay.
    rationed: AtomicU8,
    is_delayed: AtomicBool,
    /// The depth that the measured load alone requires, without manual overrides.
    by_pressure: AtomicU8,
    /// Publishes `blocked` to open streams.
    updates: tokio::sync::watch::Sender<u8>,
    /// The reads admitted, and the calls shed in each class, since the last sample.
    reads: AtomicU64,
    shed: [AtomicU64; Class::ALL.len()],
}

impl Shedder {
    pub fn new(gateway: Gateway) -> Shedder {
        Shedder {
            gateway,
            depth: AtomicU8::new(0),
            blocked: AtomicU8::new(0),
            limit: OnceLock::new(),
            crowd: Crowd::new(Instant::now()),
            rationed: AtomicU8::new(0),
            is_delayed: AtomicBool::new(false),
            by_pressure: AtomicU8::new(0),
            updates: tokio::sync::watch::Sender::new(0),
            reads: AtomicU64::new(0),
            shed: Default::default(),
        }
    }

    /// Admits or refuses one call, and counts it. A call without a class is essential, and always admitted.
    #[inline]
    pub fn admit(&self, class: Option<Class>) -> Result<(), Shed> {
        self.decide(class, || false, || 0)
    }

    /// Like `admit`, for a call whose caller waits for this one answer, for `timeout` at most.
    #[inline]
    pub fn admit_call(&self, class: Option<Class>, timeout: impl FnOnce() -> Option<Duration>) -> Result<(), Shed> {
        if class == Some(Class::Payments) {
            self.admit(class)?;
        } else {
            self.decide(class, || self.would_wait_too_long(timeout), || self.crowd.reserve_return(Instant::now()))?;
        }
        self.crowd.observe_admitted();
        Ok(())
    }

    /// `is_late` is a further reason to ration the call, and `return_ms` is the least delay of a rationed call.
    #[inline]
    fn decide(
        &self,
        class: Option<Class>,
        is_late: impl FnOnce() -> bool,
        return_ms: impl FnOnce() -> u32,
    ) -> Result<(), Shed> {
        let Some(class) = class else { return Ok(()) };
        if class.depth() <= self.blocked.load(Relaxed) {
            return Err(self.refuse(class, RETRY_MS));
        }
        if self.is_over_limit(class) || is_late() {
            self.rationed.fetch_max(class.depth(), Relaxed);
            let retry_after_ms = self.refuse(class, RATIONED_RETRY_MS).retry_after_ms.max(return_ms());
            return Err(Shed { class, retry_after_ms });
        }
        if class.is_read() {
            self.reads.fetch_add(1, Relaxed);
        }
        Ok(())
    }

    fn would_wait_too_long(&self, timeout: impl FnOnce() -> Option<Duration>) -> bool {
        let longest = Duration::from_millis(TIMEOUT_MS_MAX);
        self.crowd.is_present() && self.crowd.refuses(timeout().map_or(longest, |it| it.min(longest)), Instant::now())
    }

    pub fn crowd(&self) -> &Crowd {
        &self.crowd
    }

    /// Returns whether any class would be refused now. If not, a whole batch of commands can skip `admit`.
    pub fn is_shedding(&self) -> bool {
        self.blocked.load(Relaxed) > 0 || self.is_over_limit(Class::Browsing)
    }

    fn is_over_limit(&self, class: Class) -> bool {
        let now = || Instant::now().into_std();
        self.limit.get().is_some_and(|limit| !limit.admits(share(class), self.gateway.batches_in_flight(), now))
    }

    /// Measures the delay of the run queue and adjusts the limit, until it is dropped.
    async fn probe(&self, config: &SheddingConfig) {
        let slow = Duration::from_millis(config.slow_ms);
        let limit =
            self.limit.get_or_init(|| ConcurrencyLimit::new(config.calls_least, slow, Instant::now().into_std()));
        loop {
            let due = Instant::now() + PROBE_EVERY;
            limit.expect_probe(due.into_std());
            self.crowd.expect_probe(due);
            sleep_until(due).await;
            // A timer may wake its task ahead of the others.
            tokio::task::yield_now().await;
            let delay = due.elapsed();
            self.crowd.record_probe(PROBE_EVERY, delay);
            let is_standing = limit.record_probe(delay, self.gateway.batches_in_flight());
            self.is_delayed.fetch_or(is_standing, Relaxed);
        }
    }

    /// Returns the last class that this node sheds because of its own load.
    pub fn by_pressure(&self) -> Option<Class> {
        Class::from_depth(self.by_pressure.load(Relaxed).into())
    }

    /// Resolves when an open stream of this class has to end.
    pub async fn wait_until_shed(&self, class: Option<Class>) -> Shed {
        let Some(class) = class else {
            return std::future::pending().await;
        };
        let mut updates = self.updates.subscribe();
        // The sender lives as long as `self`.
        let _is_shed = updates.wait_for(|blocked| class.depth() <= *blocked).await.is_ok();
        self.refuse(class, RETRY_MS)
    }

    #[cold]
    fn refuse(&self, class: Class, min_ms: u32) -> Shed {
        let before = self.shed[class as usize].fetch_add(1, Relaxed);
        Shed { class, retry_after_ms: min_ms + scatter(before, min_ms.into()) as u32 }
    }

    fn set(&self, manual: u8, pressure: &pressure::Pressure) {
        let blocked = manual.max(pressure.blocked());
        self.blocked.store(blocked, Relaxed);
        self.depth.store(manual.max(pressure.depth()), Relaxed);
        self.by_pressure.store(pressure.depth(), Relaxed);
        self.updates.send_if_modified(|current| std::mem::replace(current, blocked) != blocked);
    }
}

/// Holds fill the limit. Reads give way before that, and payments go on well beyond it.
fn share(class: Class) -> Share {
    let percent = match class {
        Class::Browsing => 60,
        Class::Watching => 70,
        Class::Polls => 80,
        Class::Holds => 100,
        Class::Payments => 200,
    };
    Share { percent }
}

//! Circuit breakers for payment providers, CAPTCHA services and notification destinations.
//!
//! Payments and notifications remain due in their sale, so a blocked call is deferred, never lost. Each node has its
//! own breakers. The engine's `shedding` module applies operators' cluster-wide overrides to them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_log::v1::PutBrake;
use onsale_units::lock;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

/// The number of consecutive failures that opens a breaker.
const FAILURES_MAX: u32 = 5;
/// The time between a failure and the next probe.
const PAUSE: Duration = Duration::from_secs(3);
/// Older failures are ignored. This must exceed every caller's backoff.
const FAILURE_TTL: Duration = Duration::from_secs(600);
const PROBE_POLL: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Payment,
    Captcha,
    /// A notification destination.
    Post,
}

impl Kind {
    pub const ALL: [Kind; 3] = [Kind::Payment, Kind::Captcha, Kind::Post];

    pub fn name(self) -> &'static str {
        match self {
            Kind::Payment => "payment",
            Kind::Captcha => "captcha",
            Kind::Post => "post",
        }
    }
}

/// The state of a circuit breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "BreakerState")]
pub enum BreakerState {
    /// Calls are made.
    Closed,
    /// The service has failed, and no call is made.
    Open,
    /// One call at a time probes the service.
    HalfOpen,
    /// An operator has opened it, or the service has asked for no more calls. No call is made.
    HeldOpen,
}

/// One service's circuit breaker, shared between clones. The default is disabled, and allows every call.
#[derive(Clone, Debug, Default)]
pub struct Breaker(Option<Arc<Shared>>);

#[derive(Debug)]
struct Shared {
    name: String,
    state: Mutex<State>,
    deferred: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    failures: u32,
    failed_at: Option<Instant>,
    is_probing: bool,
    is_held_open: bool,
    is_disabled: bool,
    /// The Unix time of the last manual override.
    overridden_at_ms: u64,
}

/// The breaker is open, so the call must be postponed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("its circuit breaker is open")]
pub struct Deferred;

/// Permission for one call. If it is dropped without `record_outcome`, the call counts as neither success nor failure.
#[derive(Debug)]
pub struct Permit {
    breaker: Breaker,
    is_probe: bool,
}

impl Breaker {
    /// Returns the name under which its overrides are stored.
    pub fn name(&self) -> Option<&str> {
        self.0.as_ref().map(|shared| shared.name.as_str())
    }

    pub fn admit(&self) -> Result<Permit, Deferred> {
        let mut is_probe = false;
        if let Some(shared) = &self.0 {
            let mut state = lock(&shared.state);
            if state.blocks_calls() {
                shared.deferred.fetch_add(1, Ordering::Relaxed);
                return Err(Deferred);
            }
            is_probe = state.current() == BreakerState::HalfOpen;
            state.is_probing |= is_probe;
        }
        Ok(Permit { breaker: self.clone(), is_probe })
    }

    /// Like `admit`, but first waits for a running probe, so that a backlog proceeds as soon as the probe succeeds.
    pub async fn admit_behind_probe(&self) -> Result<Permit, Deferred> {
        while self.read(|state| state.is_probing) {
            sleep(PROBE_POLL).await;
        }
        self.admit()
    }

    pub fn current_state(&self) -> BreakerState {
        self.read(|state| Some(state.current())).unwrap_or(BreakerState::Closed)
    }

    pub fn failures(&self) -> u32 {
        self.read(State::failures)
    }

    /// Returns the calls that were deferred since the node started.
    pub fn deferred(&self) -> u64 {
        self.0.as_ref().map_or(0, |shared| shared.deferred.load(Ordering::Relaxed))
    }

    /// Applies the operator's latest manual override, which holds the breaker open until its `until_ms`.
    pub fn apply_override(&self, manual: Option<&PutBrake>, now_ms: u64) {
        let Some(shared) = &self.0 else { return };
        let (set_at_ms, until_ms) = manual.map_or((0, 0), |it| (it.set_at_ms, it.until_ms));
        let mut state = lock(&shared.state);
        // The same override is applied repeatedly. Only a new one, recognised by its time (0 if there is none), resets
        // the failure count, and disables or enables the service.
        if std::mem::replace(&mut state.overridden_at_ms, set_at_ms) != set_at_ms && set_at_ms != 0 {
            (state.failures, state.is_disabled) = (0, manual.is_some_and(|it| it.is_disabled));
        }
        state.is_held_open = now_ms < until_ms;
    }

    /// Holds the breaker open until an operator's next override, because the service has asked for no more calls.
    pub fn disable(&self) {
        if let Some(shared) = &self.0 {
            lock(&shared.state).is_disabled = true;
        }
    }

    pub fn is_disabled(&self) -> bool {
        self.read(|state| state.is_disabled)
    }

    fn read<T: Default>(&self, read: impl FnOnce(&State) -> T) -> T {
        self.0.as_ref().map_or_else(T::default, |shared| read(&lock(&shared.state)))
    }
}

impl PartialEq for Breaker {
    fn eq(&self, other: &Breaker) -> bool {
        self.0.as_ref().map(Arc::as_ptr) == other.0.as_ref().map(Arc::as_ptr)
    }
}

impl Eq for Breaker {}

impl Permit {
    /// Records whether the service responded. A rejection counts as a response.
    pub fn record_outcome(self, has_answered: bool) {
        let Some(shared) = &self.breaker.0 else {
            return;
        };
        let (breaker, mut state) = (shared.name.as_str(), lock(&shared.state));
        let before = state.failures();
        if has_answered {
            state.failures = 0;
        } else {
            state.failures = before.saturating_add(1);
            state.failed_at = Some(Instant::now());
        }
        match (before >= FAILURES_MAX, state.failures >= FAILURES_MAX) {
            (false, true) => tracing::warn!(breaker, "a breaker opens because its service is failing"),
            (true, false) => tracing::info!(breaker, "a breaker closes because its service has recovered"),
            _ => {}
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        // However a probe ends, even by cancellation, the next one must be able to start.
        if let Some(shared) = self.breaker.0.as_ref().filter(|_| self.is_probe) {
            lock(&shared.state).is_probing = false;
        }
    }
}

impl State {
    fn has_failed_within(&self, time: Duration) -> bool {
        self.failed_at.is_some_and(|at| at.elapsed() < time)
    }

    fn failures(&self) -> u32 {
        if self.has_failed_within(FAILURE_TTL) { self.failures } else { 0 }
    }

    fn current(&self) -> BreakerState {
        if self.is_held_open || self.is_disabled {
            BreakerState::HeldOpen
        } else if self.failures() < FAILURES_MAX {
            BreakerState::Closed
        } else if self.has_failed_within(PAUSE) {
            BreakerState::Open
        } else {
            BreakerState::HalfOpen
        }
    }

    fn blocks_calls(&self) -> bool {
        match self.current() {
            BreakerState::Closed => false,
            BreakerState::HalfOpen => self.is_probing,
            BreakerState::Open | BreakerState::HeldOpen => true,
        }
    }
}

/// All breakers of a node, by names like `payment:stripe`. Clones share them.
#[derive(Clone, Default)]
pub struct Breakers(Arc<Mutex<BTreeMap<String, (Kind, Breaker)>>>);

impl Breakers {
    /// Returns a service's breaker, creating it on first use.
    pub fn get_or_create(&self, kind: Kind, service: &str) -> Breaker {
        let mut all = lock(&self.0);
        let entry = all.entry(format!("{}:{service}", kind.name()));
        let (_, breaker) = entry.or_insert_with_key(|name| {
            let shared = Shared { name: name.clone(), state: Mutex::default(), deferred: AtomicU64::new(0) };
            (kind, Breaker(Some(Arc::new(shared))))
        });
        breaker.clone()
    }

    pub fn all(&self) -> BTreeMap<String, (Kind, Breaker)> {
        lock(&self.0).clone()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    fn failing(times: u32) -> Breaker {
        let breaker = Breakers::default().get_or_create(Kind::Payment, "stripe");
        fail(&breaker, times);
        breaker
    }

    fn fail(breaker: &Breaker, times: u32) {
        (0..times).for_each(|_| breaker.admit().expect("may call").record_outcome(false));
    }

    #[tokio::test(start_paused = true)]
    async fn breaker_opens_on_consecutive_failures_and_closes_after_a_probe() {
        let breaker = failing(FAILURES_MAX - 1);
        breaker.admit().expect("is closed").record_outcome(true);
        fail(&breaker, FAILURES_MAX);
        assert_eq!(breaker.admit().err(), Some(Deferred));
        advance(PAUSE).await;
        fail(&breaker, 1);
        assert_eq!(breaker.current_state(), BreakerState::Open);
        advance(PAUSE).await;
        drop(breaker.admit().expect("a probe that is given up"));
        let probe = breaker.admit().expect("the next probe");
        assert!(breaker.admit().is_err(), "one probe at a time");
        let mut queued = Box::pin(breaker.admit_behind_probe());
        assert!(futures::poll!(&mut queued).is_pending());
        probe.record_outcome(true);
        assert!(queued.await.is_ok());
        assert_eq!(breaker.current_state(), BreakerState::Closed);
        assert_eq!(breaker.deferred(), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn disabled_service_gets_no_probe_until_an_operator_closes_its_breaker() {
        let breaker = failing(0);
        breaker.disable();
        advance(2 * FAILURE_TTL).await;
        breaker.apply_override(None, 5);
        assert!(breaker.admit().is_err());
        breaker.apply_override(Some(&PutBrake { set_at_ms: 1, ..PutBrake::default() }), 5);
        assert!(breaker.admit().is_ok());
        // Another node, or this one before a restart, was asked to stop.
        breaker.apply_override(Some(&PutBrake { set_at_ms: 2, is_disabled: true, ..PutBrake::default() }), 5);
        assert!(breaker.admit().is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn override_blocks_probes_and_resets_failures_only_once() {
        let breaker = failing(FAILURES_MAX);
        let set = |set_at_ms, until_ms| {
            let manual = PutBrake { set_at_ms, until_ms, ..PutBrake::default() };
            breaker.apply_override(Some(&manual), 5);
        };
        // The time is 5, so the first override holds the breaker open and the second closes it.
        set(1, 6);
        advance(2 * PAUSE).await;
        assert!(breaker.admit().is_err());
        set(2, 0);
        fail(&breaker, FAILURES_MAX);
        // Applying the same override again does not reset the new failures.
        set(2, 0);
        assert_eq!(breaker.current_state(), BreakerState::Open);
        advance(FAILURE_TTL).await;
        assert_eq!(breaker.current_state(), BreakerState::Closed);
        assert_eq!(breaker.failures(), 0);
    }
}

//! The node's clock, which decides when to trust the system clock. `clock_sync` supplies the readings.
//!
//! The *confirmed* time stamps the log and drives everything irreversible. If the system clock jumps, or the node was
//! down for long, the confirmed time ignores that *gap* and is *provisional* until peers, a synchronised kernel clock
//! or an operator confirm the new time. The *apparent* time includes the gap immediately. It is used for idempotency
//! keys, signatures, and credentials that must stay expired.

pub(crate) mod kernel;
#[cfg(test)]
mod tests;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_actors::clock::{Clock, DisciplinedClock, Gap, believes_own_clock, median_ms};
use onsale_api::responses::ClockState;
use onsale_api::text::time_text;
use onsale_cluster::components::WallClock;
use onsale_core::ids::SaleId;
use onsale_units::lock;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Clocks that differ by no more than this agree.
const AGREE_MS: u64 = 5_000;
/// A smaller difference is slewed, and is no reason to doubt the time.
const NEAR_MS: u64 = 60_000;
/// The tolerance for a time that an operator states. Also the shortest gap by which holds are extended.
const TOLERANCE_MS: u64 = 300_000;
/// The longest gap that needs no confirmation, such as that of a reboot.
const SHORT_GAP_MS: u64 = 1_800_000;
/// Without time synchronisation, a running node accepts a jump only after it has lasted this long.
const STEADY: Duration = Duration::from_secs(20);

pub struct NodeClock {
    system: Arc<dyn WallClock>,
    confirmed: Arc<DisciplinedClock>,
    inner: Mutex<Inner>,
    /// Whether the apparent time is the system time. This field and the next let requests avoid the lock.
    uses_system: AtomicBool,
    /// Only times before this can precede the last gap. It is 0 if there is no gap.
    gap_from_ms: AtomicU64,
    /// Signals that the [`ClockCheckpoint`] should be saved immediately.
    pub(crate) changed: Notify,
}

/// The state of a node's clock. Times are Unix milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct Status {
    pub state: ClockState,
    /// Whether the system clock differs from the other nodes'. This is possible in provisional time too.
    pub disagrees: bool,
    pub system_ms: u64,
    /// The time that a confirmation would set.
    pub proposed_ms: u64,
    pub confirmed_ms: u64,
}

impl Status {
    pub fn offset_ms(&self) -> i64 {
        difference(self.system_ms, self.confirmed_ms)
    }
}

/// A checkpoint of the clock that survives restarts. The log is not enough, because an idle node appends nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClockCheckpoint {
    pub confirmed_ms: u64,
    pub provisional_since_ms: Option<u64>,
}

/// One round of readings, in Unix milliseconds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Readings {
    pub own_ms: u64,
    pub is_synchronised: bool,
    /// The known clocks of the nodes that count towards a majority, and the number of such nodes.
    pub voters_ms: Vec<u64>,
    pub voters: usize,
    /// The clocks of the other nodes, such as standbys.
    pub others_ms: Vec<u64>,
    /// The last timestamp in the log, or 0 if there is none. It is read only if the clock cannot be set without it.
    pub log_ms: Option<u64>,
}

#[derive(Default)]
struct Inner {
    /// The confirmed time that the previous run saved.
    checkpoint_ms: Option<u64>,
    /// The log's time, while the clocks are behind it and there is no checkpoint. The confirmed time does not start
    /// from it, because earlier releases could leave one event far ahead of the others.
    log_ahead_ms: Option<u64>,
    provisional_since_ms: Option<u64>,
    /// Whether the time has been confirmed since startup.
    was_confirmed: bool,
    /// Whether a second clock has agreed with the time since startup.
    was_witnessed: bool,
    /// Whether the previous run ended in provisional time.
    was_provisional: bool,
    events_ahead: Vec<SaleId>,
    disagrees: bool,
    /// The proposed time minus the confirmed one.
    offset_ms: i64,
    /// The current offset, and since when it has been stable.
    steady: Option<(i64, Instant)>,
    gap: Option<Gap>,
}

impl NodeClock {
    pub fn new(system: Arc<dyn WallClock>) -> NodeClock {
        let confirmed = Arc::new(DisciplinedClock::new(system.now_ms()));
        NodeClock::wrapping(confirmed, system)
    }

    pub(crate) fn wrapping(confirmed: Arc<DisciplinedClock>, system: Arc<dyn WallClock>) -> NodeClock {
        NodeClock {
            system,
            confirmed,
            inner: Mutex::default(),
            uses_system: AtomicBool::new(true),
            gap_from_ms: AtomicU64::new(0),
            changed: Notify::new(),
        }
    }

    pub fn status(&self) -> Status {
        let inner = lock(&self.inner);
        let state = if !self.is_set() {
            ClockState::Starting
        } else if inner.provisional_since_ms.is_some() {
            ClockState::Provisional
        } else if inner.disagrees {
            ClockState::Disagrees
        } else {
            ClockState::Confirmed
        };
        Status {
            state,
            disagrees: inner.disagrees,
            system_ms: self.system_ms(),
            proposed_ms: self.proposed_ms(&inner),
            confirmed_ms: self.confirmed_ms(),
        }
    }

    /// Confirms a provisional time. Returns false, and changes nothing, unless the operator's time is near the proposed
    /// one.
    pub fn confirm(&self, stated_ms: u64) -> bool {
        let mut inner = lock(&self.inner);
        let proposed_ms = self.proposed_ms(&inner);
        let matches = self.is_set() && stated_ms.abs_diff(proposed_ms) <= TOLERANCE_MS;
        if matches && inner.provisional_since_ms.is_some() {
            self.accept(&mut inner, proposed_ms, "an operator");
        }
        matches
    }

    /// Returns the local events whose timestamps are in the future because of a wrong clock.
    pub fn events_ahead(&self) -> Vec<SaleId> {
        lock(&self.inner).events_ahead.clone()
    }

    /// Updates `events_ahead` from the ID and last timestamp of each local event.
    pub(crate) fn update_events_ahead(&self, stamps: &[(SaleId, u64)]) {
        let limit_ms = self.confirmed_ms().saturating_add(TOLERANCE_MS);
        let ahead = stamps.iter().filter(|(_, at_ms)| *at_ms > limit_ms);
        lock(&self.inner).events_ahead = ahead.map(|(id, _)| *id).collect();
    }

    /// Restores the checkpoint that the previous run saved.
    pub(crate) fn resume(&self, checkpoint: ClockCheckpoint) {
        let mut inner = lock(&self.inner);
        inner.checkpoint_ms = Some(checkpoint.confirmed_ms);
        inner.provisional_since_ms = checkpoint.provisional_since_ms;
        inner.was_provisional = checkpoint.provisional_since_ms.is_some();
        if !is_short_gap(self.system_ms(), checkpoint.confirmed_ms) {
            self.confirmed.step(checkpoint.confirmed_ms);
        }
    }

    pub(crate) fn checkpoint(&self) -> Option<ClockCheckpoint> {
        let inner = lock(&self.inner);
        (self.is_set() && inner.log_ahead_ms.is_none()).then(|| ClockCheckpoint {
            confirmed_ms: self.confirmed_ms(),
            provisional_since_ms: inner.provisional_since_ms,
        })
    }

    /// Compares the readings with the confirmed time, and slews it, steps it or marks it provisional.
    pub(crate) fn observe(&self, readings: &Readings) {
        let Some(median_ms) = median_ms(readings.voters_ms.clone(), readings.voters) else {
            return;
        };
        // A deliberate bug for mutation tests, which skips all the checks below.
        if believes_own_clock() {
            return self.confirmed.steer_towards(median_ms);
        }
        let inner = &mut *lock(&self.inner);
        // Find the *expected* time, which continues the last confirmed one, and the *proposed* time, which the readings
        // suggest. Without a second source (a witness), propose the voter's clock that best fits the expected time.
        let witness = readings.witness(median_ms);
        let expected_ms = if self.is_set() {
            Some(inner.log_ahead_ms.unwrap_or(self.confirmed_ms()))
        } else {
            inner.last_known_ms(readings, median_ms, witness.is_some())
        };
        let Some(expected_ms) = expected_ms else {
            return;
        };
        let voters_ms = readings.voters_ms.iter().copied();
        let is_restart = |ms: u64| !inner.was_confirmed && is_short_gap(ms, expected_ms);
        // Prefer a clock that an ordinary restart explains (`false` sorts first), and then the nearest one.
        let closest_ms = voters_ms.clone().min_by_key(|ms| (!is_restart(*ms), ms.abs_diff(expected_ms)));
        let closest_ms = closest_ms.unwrap_or(median_ms);
        let proposed_ms = witness.map_or(closest_ms, |(ms, _)| ms);
        let (is_restart, distance_ms) = (is_restart(proposed_ms), proposed_ms.abs_diff(expected_ms));

        // Advance the apparent time to the latest clock reading. Once two clocks have agreed, ignore a clock that is
        // far ahead, which would otherwise expire all sessions. Before that, it may be the correct one.
        inner.was_witnessed |= witness.is_some();
        let credible = voters_ms.filter(|ms| !inner.was_witnessed || ms.saturating_sub(proposed_ms) <= TOLERANCE_MS);
        self.confirmed.observe_latest(credible.fold(proposed_ms, u64::max));
        inner.check_agreement(readings.own_ms, proposed_ms);

        let is_steady = inner.track_steadiness(difference(proposed_ms, expected_ms));
        let is_synchronised = readings.is_synchronised && !inner.disagrees;
        // An unreachable node may have the only correct clock. So a jump while running, or a time that was provisional
        // before a restart, needs the agreement of all voters.
        let agreeing = readings.voters_ms.iter().filter(|ms| ms.abs_diff(proposed_ms) <= AGREE_MS);
        let is_unanimous = agreeing.count() == readings.voters;
        let peers_suffice =
            if inner.was_confirmed { is_unanimous && is_steady } else { is_unanimous || !inner.was_provisional };
        // Stepping backwards cannot trigger a deadline.
        let harmless_ms = if proposed_ms < expected_ms { SHORT_GAP_MS } else { NEAR_MS };
        // Step to the proposed time if something confirms it. Otherwise slew a small difference, or treat a large one
        // as an unconfirmed gap.
        let confirmed_by = match witness {
            _ if inner.was_confirmed && distance_ms <= AGREE_MS => None,
            Some((_, by)) if is_synchronised || peers_suffice => Some(by),
            _ if is_restart || (is_steady && distance_ms <= harmless_ms) => Some("the last confirmed time"),
            _ => None,
        };
        if let Some(by) = confirmed_by {
            self.accept(inner, proposed_ms, by);
        } else if distance_ms <= NEAR_MS {
            self.confirmed.steer_towards(proposed_ms);
            self.leave_provisional(inner, "the last confirmed time");
        } else {
            self.enter_provisional(inner, expected_ms, proposed_ms);
        }
        inner.offset_ms = difference(proposed_ms, self.confirmed_ms());
        let uses_system = inner.provisional_since_ms.is_none() && !inner.disagrees;
        self.uses_system.store(uses_system, Ordering::Relaxed);
    }

    /// Marks the time as provisional, and keeps the clock running from the expected time.
    fn enter_provisional(&self, inner: &mut Inner, expected_ms: u64, proposed_ms: u64) {
        if !self.is_set() || inner.provisional_since_ms.is_none() {
            tracing::warn!(
                expected = time_text(expected_ms),
                proposed = time_text(proposed_ms),
                "the clock has jumped, so the time is provisional. Only what is on sale by both times is sold, and other \
                 deadlines ignore the gap. Correct the clock, or run `onsale ctl clock confirm` if it is right"
            );
            self.changed.notify_one();
        }
        inner.provisional_since_ms.get_or_insert(expected_ms);
        // A leader that finds the clock set must not take it as confirmed.
        self.uses_system.store(false, Ordering::Relaxed);
        let mut now_ms = expected_ms;
        // The clocks were behind the log. Follow them until they catch up, instead of jumping to the log's time.
        if inner.log_ahead_ms.is_some() {
            inner.log_ahead_ms.take_if(|log_ms| *log_ms <= proposed_ms);
            now_ms = now_ms.min(proposed_ms);
            if now_ms.abs_diff(self.confirmed_ms()) > NEAR_MS {
                self.confirmed.step(now_ms);
            }
        }
        self.confirmed.steer_towards(now_ms);
    }

    /// Steps the clock to a time that the source `by` has confirmed, and records a long forward jump as a gap.
    fn accept(&self, inner: &mut Inner, to_ms: u64, by: &str) {
        let from_ms = if self.is_set() { self.confirmed_ms() } else { inner.checkpoint_ms.unwrap_or(to_ms) };
        // Holds placed after `since_ms` are extended by the gap: those from provisional time and, if the clock jumped
        // while the node was running, those from shortly before the jump.
        let since_ms = inner.was_confirmed.then_some(from_ms.saturating_sub(SHORT_GAP_MS));
        let since_ms = since_ms.into_iter().chain(inner.provisional_since_ms).min();
        // An event's time can be a little ahead of a clock that was resumed from its checkpoint.
        let near_ms = from_ms.saturating_add(TOLERANCE_MS);
        inner.gap = (to_ms > near_ms).then(|| Gap { since_ms: since_ms.unwrap_or(near_ms), from_ms, to_ms });
        self.gap_from_ms.store(inner.gap.map_or(0, |_| near_ms), Ordering::SeqCst);
        if self.is_set() {
            let (from, to) = (time_text(from_ms), time_text(to_ms));
            tracing::info!(from, to, "the node's time was stepped");
        }
        self.confirmed.step(to_ms);
        self.confirmed.steer_towards(to_ms);
        inner.was_confirmed = true;
        inner.offset_ms = 0;
        (inner.log_ahead_ms, inner.steady) = (None, None);
        self.leave_provisional(inner, by);
        self.changed.notify_one();
    }

    fn leave_provisional(&self, inner: &mut Inner, by: &str) {
        if inner.provisional_since_ms.take().is_some() {
            tracing::info!(by, "the clock is confirmed");
            self.changed.notify_one();
        }
    }

    fn proposed_ms(&self, inner: &Inner) -> u64 {
        self.confirmed_ms().saturating_add_signed(inner.offset_ms)
    }
}

impl Readings {
    /// Returns a time that a second source confirms, and the name of that source.
    fn witness(&self, median_ms: u64) -> Option<(u64, &'static str)> {
        let agreeing = |clocks: &[u64]| clocks.iter().filter(|ms| ms.abs_diff(median_ms) <= AGREE_MS).count();
        let voters = agreeing(&self.voters_ms);
        // A majority of the voters must agree, and at least two clocks in all, so that a single node cannot confirm
        // itself.
        if voters * 2 > self.voters && voters + agreeing(&self.others_ms) > 1 {
            Some((median_ms, "a majority of the nodes"))
        } else {
            self.is_synchronised.then_some((self.own_ms, "time synchronisation"))
        }
    }
}

impl Inner {
    /// Returns the time at which the previous run ended, or `None` if the log has to be read for that.
    fn last_known_ms(&mut self, readings: &Readings, median_ms: u64, has_witness: bool) -> Option<u64> {
        if has_witness || self.checkpoint_ms.is_some_and(|ms| is_short_gap(median_ms, ms)) {
            return self.checkpoint_ms.or(Some(median_ms));
        }
        let log_ms = readings.log_ms?;
        Some(match self.checkpoint_ms {
            // In provisional time, the log's time may be one that a caller supplied, so it is not trusted.
            Some(checkpoint_ms) if self.provisional_since_ms.is_some() && !is_short_gap(log_ms, checkpoint_ms) => {
                checkpoint_ms
            }
            // The checkpoint is stale if the disk was full, or if an earlier release ran in between.
            Some(checkpoint_ms) if log_ms <= median_ms => checkpoint_ms.max(log_ms),
            Some(checkpoint_ms) => checkpoint_ms,
            None if log_ms == 0 => median_ms,
            None => {
                self.log_ahead_ms = (log_ms > median_ms).then_some(log_ms);
                log_ms
            }
        })
    }

    fn check_agreement(&mut self, own_ms: u64, proposed_ms: u64) {
        let offset_ms = difference(own_ms, proposed_ms);
        let disagrees = offset_ms.unsigned_abs() > AGREE_MS;
        if disagrees && !self.disagrees {
            tracing::warn!(
                offset_ms,
                "the system clock disagrees with the other nodes. Check this machine's time synchronisation"
            );
        } else if self.disagrees && !disagrees {
            tracing::info!("the system clock agrees with the other nodes again");
        }
        self.disagrees = disagrees;
    }

    /// Records the offset, and returns whether it has stayed about the same for `STEADY`.
    fn track_steadiness(&mut self, offset_ms: i64) -> bool {
        self.steady.take_if(|(known_ms, _)| known_ms.abs_diff(offset_ms) > AGREE_MS);
        let (_, since) = self.steady.get_or_insert((offset_ms, Instant::now()));
        since.elapsed() >= STEADY
    }
}

/// Returns whether a node that stopped at `last_ms` can start at `now_ms` without confirmation. After a stop at 12:00,
/// that is from 11:59 to 12:30.
fn is_short_gap(now_ms: u64, last_ms: u64) -> bool {
    (last_ms.saturating_sub(NEAR_MS)..=last_ms.saturating_add(SHORT_GAP_MS)).contains(&now_ms)
}

fn difference(left_ms: u64, right_ms: u64) -> i64 {
    left_ms.wrapping_sub(right_ms) as i64
}

impl Clock for NodeClock {
    fn now_ms(&self) -> u64 {
        self.confirmed.now_ms()
    }

    fn latest_ms(&self) -> u64 {
        self.confirmed.latest_ms()
    }

    fn is_set(&self) -> bool {
        self.confirmed.is_set()
    }

    fn may_be_slow(&self) -> bool {
        let inner = lock(&self.inner);
        inner.log_ahead_ms.is_some() || (inner.provisional_since_ms.is_some() && inner.offset_ms < 0)
    }

    fn unconfirmed_ms(&self) -> Option<u64> {
        if self.uses_system.load(Ordering::Relaxed) {
            return None;
        }
        let inner = lock(&self.inner);
        (inner.provisional_since_ms.is_some() && inner.offset_ms > 0).then(|| self.proposed_ms(&inner))
    }

    fn gap_after(&self, at_ms: u64) -> Option<Gap> {
        if at_ms >= self.gap_from_ms.load(Ordering::SeqCst) {
            return None;
        }
        lock(&self.inner).gap
    }
}

impl WallClock for NodeClock {
    fn now_ms(&self) -> u64 {
        if self.uses_system.load(Ordering::Relaxed) { self.system.now_ms() } else { self.confirmed.latest_ms() }
    }

    fn now_ns(&self) -> u64 {
        self.system.now_ns()
    }

    fn confirmed_ms(&self) -> u64 {
        self.confirmed.now_ms()
    }

    fn is_confirmed(&self) -> bool {
        self.is_set() && (self.uses_system.load(Ordering::Relaxed) || lock(&self.inner).provisional_since_ms.is_none())
    }

    fn system_ms(&self) -> u64 {
        self.system.now_ms()
    }
}

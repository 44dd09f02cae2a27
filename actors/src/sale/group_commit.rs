//! Group commit: delays small batches so that many callers share one Raft round, whose cost hardly depends on its size.
//!
//! While calls overlap, a sale with a waiting room proposes once in each *window*. That helps only if more calls arrive
//! meanwhile. Callers who just wait for their last answer leave the second half of a window empty, and the sale then
//! returns to proposing at once.
//!
//! A read needs no round of its own during a window. An entry that is proposed after the read arrived, and commits,
//! follows every write that was acknowledged before the read.

use std::sync::{Arc, Mutex, MutexGuard};

use onsale_units::lock;
use tokio::sync::oneshot;
use tokio::time::{Duration, Instant, sleep_until};

use super::message::Note;
use super::owner::Owner;

const WINDOW: Duration = Duration::from_millis(16);
/// With a lower latency target, the wait itself would slow admission.
const HOLD_TARGET_MIN_MS: u32 = 100;
/// A batch with several callers adds this to the `overlap` score, and any other subtracts one. Windows begin when the
/// score reaches `OVERLAP_MIN`.
const OVERLAP_STEP: u32 = 4;
const OVERLAP_MIN: u32 = 8 * OVERLAP_STEP;
/// A useful window earns one credit, and any other costs one. Windows end with the last credit.
const CREDIT_INITIAL: u32 = 4;
const CREDIT_MAX: u32 = 16;
/// The pause after windows that only delayed their callers. It doubles with each such attempt.
const PAUSE_MIN: Duration = Duration::from_millis(125);
const PAUSE_MAX: Duration = Duration::from_secs(8);
const READERS_MAX: usize = 4_096;

#[derive(Default)]
pub(super) struct GroupCommit {
    window: Option<Window>,
    /// Whether calls of an earlier window still wait, for example behind a slow commit.
    is_due: bool,
    overlap: u32,
    credit: u32,
    pause: Duration,
    paused_until: Option<Instant>,
}

struct Window {
    end: Instant,
    arrivals: u32,
    /// The arrivals in its second half.
    late_arrivals: u32,
}

impl GroupCommit {
    /// Returns whether a small batch must wait for the end of the window.
    pub(crate) fn is_collecting(&self) -> bool {
        self.window.is_some() && !self.is_due
    }

    pub(crate) fn record_arrival(&mut self) {
        if let Some(window) = &mut self.window {
            window.arrivals += 1;
            window.late_arrivals += u32::from(Instant::now() + WINDOW / 2 >= window.end);
        }
    }

    /// Counts a batch outside a window, and returns whether to begin one.
    fn record_batch(&mut self, callers: usize, now: Instant) -> bool {
        self.overlap =
            if callers > 1 { (self.overlap + OVERLAP_STEP).min(OVERLAP_MIN) } else { self.overlap.saturating_sub(1) };
        if self.overlap < OVERLAP_MIN || self.paused_until.is_some_and(|until| now < until) {
            return false;
        }
        (self.overlap, self.credit) = (0, CREDIT_INITIAL);
        true
    }

    /// Counts a finished window, and returns whether to begin another.
    fn record_window(&mut self, window: &Window) -> bool {
        // Background commands alone, such as admissions, must not make a window look useful.
        let is_useful = window.arrivals > 2 && 8 * window.late_arrivals >= window.arrivals;
        self.credit = if is_useful { (self.credit + 1).min(CREDIT_MAX) } else { self.credit - 1 };
        if self.credit == CREDIT_MAX {
            self.pause = Duration::ZERO;
        } else if self.credit == 0 && window.arrivals > 0 {
            self.pause = (2 * self.pause).clamp(PAUSE_MIN, PAUSE_MAX);
            self.paused_until = Some(window.end + self.pause);
        }
        self.credit > 0
    }
}

/// Receives the log index of the entry that proves leadership. If it is dropped, the reader asks the group instead.
type Reader = oneshot::Sender<u64>;

/// The readers that wait for the next proposal. There is a list only during windows.
#[derive(Default)]
pub(crate) struct Readers(Mutex<Option<Vec<Reader>>>);

impl Readers {
    pub(super) fn join(&self) -> Option<oneshot::Receiver<u64>> {
        let mut list = self.lock();
        let list = list.as_mut().filter(|list| list.len() < READERS_MAX)?;
        let (reader, proof) = oneshot::channel();
        list.push(reader);
        Some(proof)
    }

    pub(super) fn take(&self) -> Vec<Reader> {
        self.lock().as_mut().map(std::mem::take).unwrap_or_default()
    }

    fn lock(&self) -> MutexGuard<'_, Option<Vec<Reader>>> {
        lock(&self.0)
    }
}

impl Owner {
    /// Proposes the waiting calls, unless they should wait for more.
    pub(super) fn propose_when_due(&mut self) {
        let state = &mut self.group_commit;
        if let Some(window) = state.window.take_if(|it| it.end <= Instant::now()) {
            state.is_due = true;
            if state.record_window(&window) && self.may_use_windows() {
                self.begin_window();
            } else {
                *self.shared.readers.lock() = None;
            }
        }
        self.propose_batches();
        if self.group_commit.is_due && self.waiting.is_empty() {
            self.group_commit.is_due = false;
            // The window may have had reads but no proposal.
            drop(self.shared.readers.take());
        }
    }

    pub(super) fn record_batch(&mut self, callers: usize) {
        if self.group_commit.window.is_none()
            && self.may_use_windows()
            && self.group_commit.record_batch(callers, Instant::now())
        {
            self.begin_window();
        }
    }

    pub(super) fn reset_group_commit(&mut self) {
        self.group_commit = GroupCommit::default();
        *self.shared.readers.lock() = None;
    }

    /// The callers behind a waiting room are people, who do not notice a window.
    fn may_use_windows(&self) -> bool {
        let room = self.live().ok().and_then(|sale| sale.room());
        room.is_some_and(|room| room.plan().ceilings.hold_ms >= HOLD_TARGET_MIN_MS)
    }

    fn begin_window(&mut self) {
        let end = Instant::now() + WINDOW;
        self.group_commit.window = Some(Window { end, arrivals: 0, late_arrivals: 0 });
        self.shared.readers.lock().get_or_insert_default();
        let shared = Arc::clone(&self.shared);
        tokio::spawn(async move {
            sleep_until(end).await;
            shared.mailbox.note(Note::Tick);
        });
    }
}

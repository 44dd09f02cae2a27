//! Spares followers the messages that no caller waits for. An append costs both sides nearly the same whatever it
//! carries.
//!
//! - A request that only reports a commit waits a moment, and the next entries carry the commit instead.
//! - A follower that the quorum did without gets its entries in larger steps, for as long as that stays so.
//!
//! Both apply only under a lasting load: after a script of some hundred calls its writes are on every copy at once.
//! Requests are only delayed, or dropped in favour of a later one that says more. Answers are untouched, so an entry is
//! still committed by a majority's disks.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};

use futures::{Stream, StreamExt as _};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Duration, Instant, Sleep, sleep};

use super::last_of;
use crate::types::{Entry, EntryPayload, LogId};
use crate::wire::Append;

/// The longest that a prompt follower's commit waits for entries to travel with.
const COMMIT_WAIT: Duration = Duration::from_millis(2);
/// The time between two steps of a spare follower, and so the longest extra wait if another one stalls.
const STEP: Duration = Duration::from_millis(8);
/// Steps after which the followers race again, so that the slower one becomes the spare.
const STEPS_MAX: u32 = 32;

/// The work after which a group counts as busy: one for each entry, and one for each `WORK_BYTES` in it.
const BUSY_WORK: usize = 1024;
const WORK_BYTES: usize = 256;
/// The most that one entry counts, so that a seating plan is no load.
const ENTRY_WORK_MAX: usize = 32;
/// The pause after which work counts from zero again.
const PAUSE: Duration = Duration::from_millis(25);

/// The role of the spare follower. A group has one, so the others always make a prompt quorum.
#[derive(Clone)]
pub(crate) struct Spare {
    role: Arc<Semaphore>,
    busy_work: usize,
}

impl Spare {
    pub(crate) fn new(is_always_busy: bool) -> Spare {
        Spare {
            role: Arc::new(Semaphore::new(1)),
            busy_work: if is_always_busy { 0 } else { BUSY_WORK },
        }
    }
}

/// The last index that a follower has acknowledged on one stream.
#[derive(Clone, Default)]
pub(crate) struct Acknowledged(Arc<AtomicU64>);

impl Acknowledged {
    pub(crate) fn reach(&self, id: Option<LogId>) {
        self.0.store(index(id), Ordering::Relaxed);
    }
}

fn index(id: Option<LogId>) -> u64 {
    id.map_or(0, |id| id.index)
}

fn work(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(payload) => (1 + payload.0.len() / WORK_BYTES).min(ENTRY_WORK_MAX),
        _ => 1,
    }
}

/// The requests for one follower.
pub(crate) struct Paced<S> {
    requests: futures::stream::Fuse<S>,
    acknowledged: Acknowledged,
    spare: Spare,
    role: Option<OwnedSemaphorePermit>,
    steps: u32,
    /// The work since the last pause, and the time of the latest entry.
    streak: (usize, Instant),
    /// A request without entries that waits for `timer`.
    commit: Option<Append>,
    /// The end of a spare's step, or of a commit's wait.
    timer: Pin<Box<Sleep>>,
}

impl<S: Stream<Item = Append> + Unpin> Paced<S> {
    pub(crate) fn new(requests: S, spare: Spare, acknowledged: Acknowledged) -> Paced<S> {
        Paced {
            requests: requests.fuse(),
            acknowledged,
            spare,
            role: None,
            steps: 0,
            streak: (0, Instant::now()),
            commit: None,
            timer: Box::pin(sleep(Duration::ZERO)),
        }
    }

    /// Counts a request, and returns whether the group is busy.
    fn note(&mut self, request: &Append) -> bool {
        if !request.entries.is_empty() {
            let (now, (before, latest)) = (Instant::now(), self.streak);
            let before = if now - latest > PAUSE { 0 } else { before };
            let more = request.entries.iter().map(work).sum();
            self.streak = (before.saturating_add(more), now);
        }
        self.streak.0 >= self.spare.busy_work
    }

    /// Returns whether entries were committed without this follower, though it is not catching up.
    fn is_overtaken(&self, request: &Append) -> bool {
        let acknowledged = self.acknowledged.0.load(Ordering::Relaxed);
        let committed = index(request.leader_commit);
        acknowledged > 0 && committed > acknowledged && index(last_of(request)) >= committed
    }

    /// Takes or keeps the role of the spare, and begins a step; `false`: the follower stays prompt.
    fn begin_step(&mut self, role: Option<OwnedSemaphorePermit>) -> bool {
        self.steps = if role.is_some() { self.steps + 1 } else { 0 };
        if self.steps < STEPS_MAX {
            self.role = role.or_else(|| Arc::clone(&self.spare.role).try_acquire_owned().ok());
        }
        if self.role.is_some() {
            self.timer.as_mut().reset(Instant::now() + STEP);
        }
        self.role.is_some()
    }
}

impl<S: Stream<Item = Append> + Unpin> Stream for Paced<S> {
    type Item = Append;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Append>> {
        loop {
            if self.role.is_some() {
                ready!(self.timer.as_mut().poll(cx));
            }
            let role = self.role.take();
            let request = match self.requests.poll_next_unpin(cx) {
                Poll::Ready(Some(request)) => request,
                Poll::Ready(None) => return Poll::Ready(self.commit.take()),
                Poll::Pending if self.commit.is_none() => return Poll::Pending,
                Poll::Pending => {
                    ready!(self.timer.as_mut().poll(cx));
                    return Poll::Ready(self.commit.take());
                }
            };
            let has_waited = self.commit.take().is_some();
            if !self.note(&request) {
                return Poll::Ready(Some(request));
            }
            let is_spare = self.is_overtaken(&request) && self.begin_step(role);
            if !request.entries.is_empty() {
                return Poll::Ready(Some(request));
            }
            if !has_waited && !is_spare {
                self.timer.as_mut().reset(Instant::now() + COMMIT_WAIT);
            }
            self.commit = Some(request);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;
    use tokio_stream::wrappers::ReceiverStream;

    use super::*;
    use crate::types::{CommittedLeaderId, Payload, Vote};

    fn id(index: u64) -> LogId {
        LogId::new(CommittedLeaderId::new(1), index)
    }

    /// Returns a request with the entries behind `prev` up to `last`.
    fn request(prev: u64, last: u64, committed: u64) -> Append {
        let entry = |index| Entry {
            log_id: id(index),
            payload: EntryPayload::Blank,
        };
        Append {
            vote: Vote::new_committed(1, 1),
            prev_log_id: Some(id(prev)),
            entries: (prev + 1..=last).map(entry).collect(),
            leader_commit: Some(id(committed)),
        }
    }

    struct Follower(mpsc::Sender<Append>, Paced<ReceiverStream<Append>>);

    impl Follower {
        /// Returns a follower of a busy group that has acknowledged entry 1.
        fn of(spare: &Spare) -> Follower {
            let (sender, requests) = mpsc::channel(4);
            let mut paced = Paced::new(requests.into(), spare.clone(), Acknowledged::default());
            paced.acknowledged.reach(Some(id(1)));
            paced.streak.0 = BUSY_WORK;
            Follower(sender, paced)
        }

        /// Returns how long the request was held back, in virtual time.
        async fn wait(&mut self, request: Append) -> Duration {
            let (began, last) = (Instant::now(), last_of(&request));
            self.0.try_send(request).expect("room");
            assert_eq!(last_of(&self.1.next().await.expect("a request")), last);
            began.elapsed()
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_commit_travels_with_the_next_entries_or_alone_soon_after() {
        let mut follower = Follower::of(&Spare::new(false));
        assert_eq!(follower.wait(request(1, 1, 1)).await, COMMIT_WAIT);
        assert!(follower.0.try_send(request(1, 1, 1)).is_ok());
        assert_eq!(follower.wait(request(1, 2, 1)).await, Duration::ZERO);
        assert!(tokio::time::timeout(STEP, follower.1.next()).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn the_last_request_of_a_stream_is_not_lost() {
        let probe = futures::stream::iter([request(1, 1, 1)]);
        let mut paced = Paced::new(probe, Spare::new(false), Acknowledged::default());
        paced.streak.0 = BUSY_WORK;
        assert_eq!(paced.count().await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn one_follower_is_spare_until_the_quorum_needs_it() {
        let spare = Spare::new(false);
        let (mut first, mut second) = (Follower::of(&spare), Follower::of(&spare));
        assert_eq!(first.wait(request(2, 3, 2)).await, Duration::ZERO);
        assert_eq!(second.wait(request(2, 3, 2)).await, Duration::ZERO);
        assert_eq!(second.wait(request(3, 4, 3)).await, Duration::ZERO);
        first.1.acknowledged.reach(Some(id(3)));
        assert_eq!(first.wait(request(3, 4, 3)).await, STEP);
        assert_eq!(first.wait(request(4, 5, 3)).await, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn a_spare_gets_another_chance() {
        let mut follower = Follower::of(&Spare::new(false));
        let mut waited = Duration::ZERO;
        for prev in 2..u64::from(STEPS_MAX) + 4 {
            waited += follower.wait(request(prev, prev + 1, prev)).await;
        }
        assert_eq!(waited, STEP * STEPS_MAX);
    }

    #[tokio::test(start_paused = true)]
    async fn a_follower_that_catches_up_is_not_slowed() {
        let mut follower = Follower::of(&Spare::new(false));
        for prev in 1..10 {
            assert_eq!(
                follower.wait(request(prev, prev + 1, 500)).await,
                Duration::ZERO
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn nothing_waits_in_a_quiet_group() {
        let mut follower = Follower::of(&Spare::new(false));
        sleep(2 * PAUSE).await;
        assert_eq!(follower.wait(request(1, 2, 1)).await, Duration::ZERO);
        assert_eq!(follower.wait(request(2, 2, 2)).await, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn a_script_of_single_calls_is_no_load_but_full_batches_are() {
        for (entries, bytes, wait) in [
            (500, 150, Duration::ZERO),
            (3, 1 << 20, Duration::ZERO),
            (40, 64 << 10, COMMIT_WAIT),
        ] {
            let mut follower = Follower::of(&Spare::new(false));
            sleep(2 * PAUSE).await;
            for prev in 0..entries {
                let mut request = request(prev, prev + 1, 1);
                request.entries[0].payload = EntryPayload::Normal(Payload(vec![0; bytes].into()));
                follower.wait(request).await;
            }
            assert_eq!(follower.wait(request(entries, entries, 1)).await, wait);
        }
    }
}

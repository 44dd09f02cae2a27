//! Reduces the number of appends sent to followers, because an append costs both sides nearly the same whatever it
//! carries.
//!
//! - A request that only reports a commit waits briefly, so that the next entries can carry the commit instead.
//! - Entries in quick succession repeat the last commit index, so that the follower applies several at once.
//! - One follower that the quorum does not need becomes the *spare*. It gets one request per interval, called a *step*,
//!   until the quorum needs it again.
//!
//! Pacing applies only under sustained load, so the writes of a script with a few hundred calls reach every replica at
//! once. Requests are only delayed, or superseded by later ones. Responses are untouched, so a commit still needs a
//! majority's disks.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};

use futures::{Stream, StreamExt as _};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Duration, Instant, Sleep, sleep};

use super::last_id;
use crate::types::{Entry, EntryPayload, LogId};
use crate::wire::Append;

/// The longest that a commit for a follower other than the spare waits for entries to carry it.
const COMMIT_WAIT: Duration = Duration::from_millis(8);
/// How long new entries repeat the commit index that was reported last.
const COMMIT_REPEAT: Duration = Duration::from_millis(4);
/// The minimum length of a step. If another follower stalls, a commit waits at most twice this long.
const STEP: Duration = Duration::from_millis(8);
/// How often a step is extended by `STEP` while the others keep committing.
const EXTENSIONS_MAX: u32 = 4;
/// The backlog that ends the extensions. It is well below what one request can carry.
const BACKLOG_ENTRIES: u64 = 64;
const BACKLOG_BYTES: u64 = 256 << 10;
/// Steps after which the followers race again, so that the slower one becomes the spare.
const STEPS_MAX: u32 = 32;

/// The work after which a group counts as busy: one for each entry, and one for each `WORK_BYTES` in it.
const BUSY_WORK: usize = 1024;
const WORK_BYTES: usize = 256;
/// The cap on one entry's work, so that a large seating plan alone does not make a group busy.
const ENTRY_WORK_MAX: usize = 32;
/// The idle time after which the work counter is reset.
const IDLE_RESET: Duration = Duration::from_millis(100);

/// The role of the spare follower. A group has only one, so the others always form a quorum without delay.
#[derive(Clone)]
pub(crate) struct SpareFollower {
    role: Arc<Semaphore>,
    traffic: Arc<Traffic>,
    busy_work: usize,
}

/// The traffic to all followers. The spare relies on it, because it does not poll its own requests during a step.
#[derive(Default)]
struct Traffic {
    committed: AtomicU64,
    bytes: AtomicU64,
}

/// The current step of a spare follower.
#[derive(Default)]
struct Step {
    extensions: u32,
    /// The commit index when the step began or was last extended.
    committed: u64,
    /// The traffic at which the backlog is worth a request.
    committed_max: u64,
    bytes_max: u64,
}

impl Step {
    fn begin(traffic: &Traffic) -> Step {
        let committed = traffic.committed.load(Ordering::Relaxed);
        Step {
            extensions: 0,
            committed,
            committed_max: committed + BACKLOG_ENTRIES,
            bytes_max: traffic.bytes.load(Ordering::Relaxed) + BACKLOG_BYTES,
        }
    }

    /// Returns whether the step goes on, because the group commits without the spare and the backlog is small.
    fn try_extend(&mut self, traffic: &Traffic) -> bool {
        let before = self.committed;
        self.committed = traffic.committed.load(Ordering::Relaxed);
        self.extensions += 1;
        // The commit index must have advanced, or the quorum may be waiting for the spare. If the step began at index
        // 100, the first extension needs 101 to 163; at 164 the backlog is worth sending.
        self.extensions <= EXTENSIONS_MAX
            && (before + 1..self.committed_max).contains(&self.committed)
            && traffic.bytes.load(Ordering::Relaxed) < self.bytes_max
    }
}

impl SpareFollower {
    pub(crate) fn new(is_always_busy: bool) -> SpareFollower {
        SpareFollower {
            role: Arc::new(Semaphore::new(1)),
            traffic: Arc::default(),
            busy_work: if is_always_busy { 0 } else { BUSY_WORK },
        }
    }
}

/// The last index that a follower has acknowledged on one stream.
#[derive(Clone, Default)]
pub(crate) struct Acknowledged(Arc<AtomicU64>);

impl Acknowledged {
    pub(crate) fn set(&self, id: Option<LogId>) {
        self.0.store(index(id), Ordering::Relaxed);
    }
}

fn index(id: Option<LogId>) -> u64 {
    id.map_or(0, |id| id.index)
}

fn payload_bytes(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(payload) => payload.0.len(),
        _ => 0,
    }
}

fn work(entry: &Entry) -> usize {
    (1 + payload_bytes(entry) / WORK_BYTES).min(ENTRY_WORK_MAX)
}

pub(crate) struct Paced<S> {
    requests: futures::stream::Fuse<S>,
    acknowledged: Acknowledged,
    spare: SpareFollower,
    /// Held while this follower is the spare.
    role: Option<OwnedSemaphorePermit>,
    /// The number of consecutive steps as the spare.
    steps: u32,
    step: Step,
    /// The work since the last pause.
    work: usize,
    last_entry_at: Instant,
    /// A request without entries that waits for `timer`.
    waiting_commit: Option<Append>,
    /// The commit index that new entries repeat.
    repeated: Option<LogId>,
    repeat_until: Instant,
    /// The end of a spare's step, or of a commit's wait.
    timer: Pin<Box<Sleep>>,
}

impl<S: Stream<Item = Append> + Unpin> Paced<S> {
    pub(crate) fn new(requests: S, spare: SpareFollower, acknowledged: Acknowledged) -> Paced<S> {
        Paced {
            requests: requests.fuse(),
            acknowledged,
            spare,
            role: None,
            steps: 0,
            step: Step::default(),
            work: 0,
            last_entry_at: Instant::now(),
            waiting_commit: None,
            repeated: None,
            repeat_until: Instant::now(),
            timer: Box::pin(sleep(Duration::ZERO)),
        }
    }

    fn record_and_check_busy(&mut self, request: &Append) -> bool {
        let (traffic, committed) = (&self.spare.traffic, index(request.leader_commit));
        traffic.committed.fetch_max(committed, Ordering::Relaxed);
        if !request.entries.is_empty() {
            let bytes: usize = request.entries.iter().map(payload_bytes).sum();
            traffic.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
            let now = Instant::now();
            if now - self.last_entry_at > IDLE_RESET {
                self.work = 0;
            }
            let added = request.entries.iter().map(work).sum();
            self.work = self.work.saturating_add(added);
            self.last_entry_at = now;
        }
        self.work >= self.spare.busy_work
    }

    /// Returns whether entries were committed without this follower, though it is not catching up.
    fn is_overtaken(&self, request: &Append) -> bool {
        let acknowledged = self.acknowledged.0.load(Ordering::Relaxed);
        let committed = index(request.leader_commit);
        acknowledged > 0 && committed > acknowledged && index(last_id(request)) >= committed
    }

    /// Tries to take or keep the role of the spare, and begins a step. Returns whether this follower is the spare.
    fn begin_step(&mut self, role: Option<OwnedSemaphorePermit>) -> bool {
        // `role` is the permit from the previous step, if any. At `STEPS_MAX` it is dropped instead of renewed.
        self.steps = if role.is_some() { self.steps + 1 } else { 0 };
        if self.steps < STEPS_MAX {
            self.role = role.or_else(|| Arc::clone(&self.spare.role).try_acquire_owned().ok());
        }
        if self.role.is_some() {
            self.step = Step::begin(&self.spare.traffic);
            self.timer.as_mut().reset(Instant::now() + STEP);
        }
        self.role.is_some()
    }

    /// Holds back a newer commit index if the request has uncommitted entries, whose commit will cause another request.
    fn repeat_commit(&mut self, mut request: Append) -> Append {
        if self.last_entry_at < self.repeat_until && last_id(&request) > request.leader_commit {
            request.leader_commit = self.repeated;
        } else {
            self.repeated = request.leader_commit;
            self.repeat_until = self.last_entry_at + COMMIT_REPEAT;
        }
        request
    }

    fn poll_step(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            ready!(self.timer.as_mut().poll(cx));
            if !self.step.try_extend(&self.spare.traffic) {
                return Poll::Ready(());
            }
            self.timer.as_mut().reset(Instant::now() + STEP);
        }
    }
}

impl<S: Stream<Item = Append> + Unpin> Stream for Paced<S> {
    type Item = Append;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Append>> {
        loop {
            // The spare takes no request until its step ends, so entries accumulate into one request.
            if self.role.is_some() {
                ready!(self.poll_step(cx));
            }
            // The role is released, unless `begin_step` renews it below.
            let role = self.role.take();
            let request = match self.requests.poll_next_unpin(cx) {
                Poll::Ready(Some(request)) => request,
                Poll::Ready(None) => return Poll::Ready(self.waiting_commit.take()),
                Poll::Pending if self.waiting_commit.is_none() => return Poll::Pending,
                Poll::Pending => {
                    ready!(self.timer.as_mut().poll(cx));
                    return Poll::Ready(self.waiting_commit.take());
                }
            };
            // A new request supersedes the waiting commit.
            let has_waited = self.waiting_commit.take().is_some();
            if !self.record_and_check_busy(&request) {
                return Poll::Ready(Some(request));
            }
            let is_spare = self.is_overtaken(&request) && self.begin_step(role);
            if !request.entries.is_empty() {
                return Poll::Ready(Some(self.repeat_commit(request)));
            }
            // The request only reports a commit, so hold it back. A timer that is already running is not restarted.
            if !has_waited && !is_spare {
                self.timer.as_mut().reset(Instant::now() + COMMIT_WAIT);
            }
            self.waiting_commit = Some(request);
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

    /// Returns a request with the entries after `prev`, up to `last`.
    fn request(prev: u64, last: u64, committed: u64) -> Append {
        let entry = |index| Entry { log_id: id(index), payload: EntryPayload::Blank };
        Append {
            vote: Vote::new_committed(1, 1),
            prev_log_id: Some(id(prev)),
            entries: (prev + 1..=last).map(entry).collect(),
            leader_commit: Some(id(committed)),
        }
    }

    struct Follower {
        sender: mpsc::Sender<Append>,
        paced: Paced<ReceiverStream<Append>>,
    }

    impl Follower {
        /// Returns a follower of a busy group that has acknowledged entry 1.
        fn new(spare: &SpareFollower) -> Follower {
            let (sender, requests) = mpsc::channel(4);
            let mut paced = Paced::new(requests.into(), spare.clone(), Acknowledged::default());
            paced.acknowledged.set(Some(id(1)));
            paced.work = BUSY_WORK;
            Follower { sender, paced }
        }

        /// Returns how long the request was held back, in virtual time.
        async fn wait(&mut self, request: Append) -> Duration {
            let (started, last) = (Instant::now(), last_id(&request));
            self.sender.try_send(request).unwrap();
            assert_eq!(last_id(&self.paced.next().await.expect("a request")), last);
            started.elapsed()
        }
    }

    #[tokio::test(start_paused = true)]
    async fn commit_is_sent_with_the_next_entries_or_alone_soon_after() {
        let mut follower = Follower::new(&SpareFollower::new(false));
        assert_eq!(follower.wait(request(1, 1, 1)).await, COMMIT_WAIT);
        assert!(follower.sender.try_send(request(1, 1, 1)).is_ok());
        assert_eq!(follower.wait(request(1, 2, 1)).await, Duration::ZERO);
        let next = tokio::time::timeout(IDLE_RESET, follower.paced.next());
        assert!(next.await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn uncommitted_entries_repeat_the_commit_index_briefly() {
        let mut follower = Follower::new(&SpareFollower::new(false));
        // Row 2 repeats the old index. Row 3 comes too late for that, and row 4 has no uncommitted entry.
        for (pause, last, committed, reported) in
            [(Duration::ZERO, 2, 1, 1), (Duration::ZERO, 3, 2, 1), (COMMIT_REPEAT, 4, 3, 3), (Duration::ZERO, 5, 5, 5)]
        {
            tokio::time::advance(pause).await;
            follower.paced.acknowledged.set(Some(id(last - 1)));
            let append = request(last - 1, last, committed);
            follower.sender.try_send(append).unwrap();
            let sent = follower.paced.next().await.expect("a request");
            assert_eq!(index(sent.leader_commit), reported);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_last_request_of_a_stream_is_not_lost() {
        let probe = futures::stream::iter([request(1, 1, 1)]);
        let mut paced = Paced::new(probe, SpareFollower::new(false), Acknowledged::default());
        paced.work = BUSY_WORK;
        assert_eq!(paced.count().await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn one_follower_is_spare_until_the_quorum_needs_it() {
        let spare = SpareFollower::new(false);
        let (mut first, mut second) = (Follower::new(&spare), Follower::new(&spare));
        assert_eq!(first.wait(request(2, 3, 2)).await, Duration::ZERO);
        assert_eq!(second.wait(request(2, 3, 2)).await, Duration::ZERO);
        assert_eq!(second.wait(request(3, 4, 3)).await, Duration::ZERO);
        first.paced.acknowledged.set(Some(id(3)));
        // Entry 3 was committed during the step, which extends it once.
        assert_eq!(first.wait(request(3, 4, 3)).await, 2 * STEP);
        assert_eq!(first.wait(request(4, 5, 3)).await, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn a_step_is_extended_while_the_others_commit_small_entries() {
        // The step is ended by the limit on extensions, by the end of commits, and by a large backlog, respectively.
        for (commits, bytes, steps) in [(9, 100, 1 + EXTENSIONS_MAX), (2, 100, 3), (9, BACKLOG_BYTES as usize, 1)] {
            let role = SpareFollower::new(false);
            let (mut spare, mut prompt) = (Follower::new(&role), Follower::new(&role));
            spare.wait(request(2, 3, 2)).await;
            let committing = async {
                sleep(STEP / 2).await;
                for prev in 3..3 + commits {
                    let mut request = request(prev, prev + 1, prev);
                    request.entries[0].payload = EntryPayload::Normal(Payload(vec![0; bytes].into()));
                    prompt.paced.acknowledged.set(Some(id(prev)));
                    assert_eq!(prompt.wait(request).await, Duration::ZERO);
                    sleep(STEP).await;
                }
            };
            let (waited, ()) = tokio::join!(spare.wait(request(3, 4, 3)), committing);
            assert_eq!(waited, STEP * steps);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn spare_role_is_released_after_the_step_limit() {
        let mut follower = Follower::new(&SpareFollower::new(false));
        let mut waited = Duration::ZERO;
        for prev in 2..u64::from(STEPS_MAX) + 4 {
            waited += follower.wait(request(prev, prev + 1, prev)).await;
        }
        assert_eq!(waited, STEP * STEPS_MAX);
    }

    #[tokio::test(start_paused = true)]
    async fn a_follower_that_catches_up_is_not_slowed() {
        let mut follower = Follower::new(&SpareFollower::new(false));
        for prev in 1..10 {
            let delay = follower.wait(request(prev, prev + 1, 500)).await;
            assert_eq!(delay, Duration::ZERO);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn nothing_waits_in_a_quiet_group() {
        let mut follower = Follower::new(&SpareFollower::new(false));
        sleep(2 * IDLE_RESET).await;
        assert_eq!(follower.wait(request(1, 2, 1)).await, Duration::ZERO);
        assert_eq!(follower.wait(request(2, 2, 2)).await, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn full_batches_make_a_group_busy_but_single_calls_do_not() {
        // The work is 500 * 1, 3 * 32 and 40 * 32. Only the last reaches `BUSY_WORK`.
        for (entries, bytes, wait) in
            [(500, 150, Duration::ZERO), (3, 1 << 20, Duration::ZERO), (40, 64 << 10, COMMIT_WAIT)]
        {
            let mut follower = Follower::new(&SpareFollower::new(false));
            sleep(2 * IDLE_RESET).await;
            for prev in 0..entries {
                let mut request = request(prev, prev + 1, 1);
                request.entries[0].payload = EntryPayload::Normal(Payload(vec![0; bytes].into()));
                follower.wait(request).await;
            }
            assert_eq!(follower.wait(request(entries, entries, 1)).await, wait);
        }
    }
}

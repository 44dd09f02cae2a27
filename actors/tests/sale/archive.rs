//! Tests that archiving a finished sale is invisible outside its node.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures::{FutureExt as _, stream};
use onsale_actors::archive::{Archive, ArchivedBytes, CachedSummary, Reopened};
use onsale_actors::codec::answer::Answer;
use onsale_actors::sale::ReadFailure;
use onsale_actors::sales::sweep::{Scope, Sweep};
use onsale_actors::{Config, SaleHandle};
use onsale_cluster::piece::{Frame, Segment};
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;
use onsale_domain::command::Command;
use onsale_map::level::{FIRST, HIGHEST, Level};

use crate::actor_crash::{inject_crash, wait_for_crash, wait_for_stop};
use crate::idle::visit;
use crate::solo::{NOW_MS, TestNode, confirm, hold_one};

const DAY_MS: u64 = 86_400_000;

/// An in-memory archive. Each stored sale holds a reference to the flag, so its reference count shows how many there
/// are.
#[derive(Debug, Default)]
struct MockArchive(Arc<IsBroken>);

type IsBroken = AtomicBool;

struct MockBytes(Vec<u8>, Arc<IsBroken>);

impl Archive for MockArchive {
    fn put(&self, bytes: Vec<u8>, _: &[u8], _: &CachedSummary) -> io::Result<Box<dyn ArchivedBytes>> {
        Ok(Box::new(MockBytes(bytes, Arc::clone(&self.0))))
    }

    /// Returns the cached value that answers scans without loading the sale. Here it is just its creation time.
    fn note(&self, _: &Sale, now_ms: u64) -> CachedSummary {
        CachedSummary { content: Box::new(now_ms), until_ms: now_ms + DAY_MS }
    }
}

impl ArchivedBytes for MockBytes {
    fn read(&self) -> io::Result<Vec<u8>> {
        if self.1.load(Ordering::SeqCst) {
            return Err(io::Error::other("too many open files"));
        }
        Ok(self.0.clone())
    }
}

/// The actor's summaries, and the expiry of the node's.
type KeptSummaries = (Vec<u8>, u64);

/// An in-memory archive that outlives its node. Its summaries last for a week.
#[derive(Debug, Default)]
struct LastingArchive {
    /// By state.
    kept: Mutex<BTreeMap<Vec<u8>, KeptSummaries>>,
    /// The number of decoded sales that it has summarised.
    summarised: AtomicUsize,
}

impl Archive for LastingArchive {
    fn put(&self, state: Vec<u8>, resident: &[u8], cached: &CachedSummary) -> io::Result<Box<dyn ArchivedBytes>> {
        self.kept.lock().unwrap().insert(state.clone(), (resident.to_vec(), cached.until_ms));
        Ok(Box::new(MockBytes(state, Arc::default())))
    }

    fn reopen(&self, state: &[u8]) -> Option<Reopened> {
        let (resident, until_ms) = self.kept.lock().unwrap().get(state)?.clone();
        let cached = CachedSummary { content: Box::new(()), until_ms };
        Some(Reopened { stored: Box::new(MockBytes(state.to_vec(), Arc::default())), resident, cached })
    }

    fn note(&self, _: &Sale, now_ms: u64) -> CachedSummary {
        self.summarised.fetch_add(1, Ordering::SeqCst);
        CachedSummary { content: Box::new(()), until_ms: now_ms + 7 * DAY_MS }
    }
}

impl LastingArchive {
    /// Starts a node from a snapshot, some days after `NOW_MS`. Returns it and the number of sales that it summarised.
    async fn restart(self: &Arc<Self>, snapshot: &Bytes, days: u64) -> (TestNode, usize) {
        let node = TestNode::at_level(FIRST, Config::default()).await;
        node.sales.set_archive(self.clone());
        node.clock.0.fetch_add(days * DAY_MS, Ordering::SeqCst);
        self.summarised.store(0, Ordering::SeqCst);
        node.machine.restore(snapshot.clone()).await.unwrap();
        (node, self.summarised.load(Ordering::SeqCst))
    }
}

/// An in-memory archive that compresses. It lists what it has stored.
#[derive(Debug, Default)]
struct CompressingArchive(Mutex<Vec<CompressedBytes>>);

#[derive(Clone, Debug)]
struct CompressedBytes {
    frame: Frame,
    decompressions: Arc<AtomicUsize>,
}

impl Archive for CompressingArchive {
    fn put(&self, state: Vec<u8>, _: &[u8], _: &CachedSummary) -> io::Result<Box<dyn ArchivedBytes>> {
        let stored = CompressedBytes { frame: Frame::compress(&state)?, decompressions: Arc::default() };
        self.0.lock().unwrap().push(stored.clone());
        Ok(Box::new(stored))
    }

    fn note(&self, _: &Sale, _: u64) -> CachedSummary {
        CachedSummary { content: Box::new(()), until_ms: u64::MAX }
    }
}

impl ArchivedBytes for CompressedBytes {
    fn read(&self) -> io::Result<Vec<u8>> {
        self.decompressions.fetch_add(1, Ordering::SeqCst);
        self.frame.decompress()
    }

    fn segment(&self) -> io::Result<Segment> {
        Ok(Segment::Compressed(self.frame.clone()))
    }
}

async fn start() -> (TestNode, Arc<MockArchive>) {
    start_at(HIGHEST).await
}

async fn start_at(level: Level) -> (TestNode, Arc<MockArchive>) {
    let node = TestNode::at_level(level, Config::default()).await;
    let archive = Arc::<MockArchive>::default();
    node.sales.set_archive(archive.clone());
    (node, archive)
}

async fn sale_with_order(node: &TestNode, id: u64, is_closed: bool) -> SaleHandle {
    let sale = node.open_sale(id, 2, &SaleRules::default()).await;
    let commands = [hold_one(1), confirm(1)].into_iter();
    for command in commands.chain(is_closed.then_some(Command::CloseSale)) {
        let answer = node.execute(&sale, command).await;
        assert!(matches!(answer, Answer::Done { .. }));
    }
    sale
}

/// Runs the archiver twice: the first pass clears each sale's "used" flag, and the second archives. Every event has
/// this start time (0 for none). Returns the number of archived sales.
async fn run_archiver(node: &TestNode, starts_at_ms: u64) -> f64 {
    for _ in 0..2 {
        node.sales.archive_all_finished(|_| starts_at_ms).await;
    }
    node.metric("onsale_sale_resting")
}

/// Returns the group's snapshot and digest.
async fn replica_state(node: &TestNode) -> (Bytes, u64) {
    (node.snapshot().await, node.digest().await)
}

#[tokio::test(start_paused = true)]
async fn only_finished_idle_sales_are_archived() {
    let (node, _archive) = start().await;
    let closed = sale_with_order(&node, 1, true).await;
    let _open = sale_with_order(&node, 2, false).await;
    assert_eq!(run_archiver(&node, 0).await, 0.0, "not idle yet");
    node.clock.0.fetch_add(2 * DAY_MS, Ordering::SeqCst);
    for _ in 0..3 {
        closed.order(OrderId(1)).await.unwrap();
        node.sales.archive_all_finished(|_| 0).await;
    }
    assert_eq!(node.metric("onsale_sale_resting"), 0.0, "still being read");
    let archived = run_archiver(&node, NOW_MS + 2 * DAY_MS).await;
    assert_eq!(archived, 1.0, "the open event has only just started");
    assert_eq!(run_archiver(&node, NOW_MS).await, 2.0);
}

#[tokio::test(start_paused = true)]
async fn archived_sale_gives_the_same_snapshot_digest_and_stats_without_loading() {
    for level in FIRST..=HIGHEST {
        let (node, _archive) = start_at(level).await;
        let sale = sale_with_order(&node, 1, true).await;
        let _open = sale_with_order(&node, 2, false).await;
        node.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
        let observe = async || {
            let views = (sale.summary().await, sale.leader_stats().await, sale.remarks().await);
            (replica_state(&node).await, format!("{views:?}"))
        };
        let before = observe().await;
        assert_eq!(run_archiver(&node, 0).await, 1.0);
        assert_eq!(observe().await, before);
        assert_eq!(node.metric("onsale_sale_loads_total"), 0.0);

        // A node that restores the snapshot archives the sale at once, and reaches the same state.
        let (restarted, _archive) = start_at(FIRST).await;
        restarted.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
        let ((snapshot, digest), _views) = before;
        restarted.machine.restore(snapshot.clone()).await.unwrap();
        assert_eq!(restarted.metric("onsale_sale_resting"), 1.0);
        assert_eq!(replica_state(&restarted).await, (snapshot, digest));
        let sale = restarted.sales.get(SaleId(1)).unwrap();
        assert_eq!(sale.layout().await.unwrap(), "layout");
    }
}

#[tokio::test(start_paused = true)]
async fn snapshots_copy_an_archived_sale_without_decompressing_it() {
    let node = TestNode::at_level(HIGHEST, Config::default()).await;
    let archive = Arc::<CompressingArchive>::default();
    node.sales.set_archive(archive.clone());
    let sale = sale_with_order(&node, 1, true).await;
    let open = sale_with_order(&node, 2, false).await;
    node.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    let in_memory = node.snapshot().await;
    assert_eq!(run_archiver(&node, 0).await, 1.0);
    assert_eq!(node.snapshot().await, in_memory);

    let stored = archive.0.lock().unwrap()[0].clone();
    let is_copied = async || {
        let state = node.machine.capture().await.unwrap().await.unwrap();
        state(0).unwrap().unwrap().0.contains(&Segment::Compressed(stored.frame.clone()))
    };
    assert!(is_copied().await);
    node.execute(&open, Command::CloseSale).await;
    assert!(is_copied().await, "only another sale has changed");
    assert_eq!((archive.0.lock().unwrap().len(), stored.decompressions.load(Ordering::SeqCst)), (1, 0));

    node.execute(&sale, Command::CancelOrder { order: OrderId(1) }).await;
    assert!(!is_copied().await);
    assert_eq!(stored.decompressions.load(Ordering::SeqCst), 1);
}

#[tokio::test(start_paused = true)]
async fn restart_decodes_only_the_finished_sales_that_the_archive_lacks() {
    for level in [FIRST, HIGHEST] {
        let (node, archive) = (TestNode::at_level(level, Config::default()).await, Arc::<LastingArchive>::default());
        node.sales.set_archive(archive.clone());
        let sale = sale_with_order(&node, 1, true).await;
        sale_with_order(&node, 2, true).await;
        // The snapshot is taken while the sales are still in memory.
        let before = replica_state(&node).await;
        node.clock.0.fetch_add(2 * DAY_MS, Ordering::SeqCst);
        assert_eq!(run_archiver(&node, 0).await, 2.0);
        let views = async |node: &TestNode| {
            let sale = node.sales.get(SaleId(1)).unwrap();
            let actors = (sale.summary().await, sale.leader_stats().await, sale.remarks().await, sale.level().await);
            format!("{actors:?} {:?} {:?}", sale.archived_partners().await, sale.archived_audit_period_ms().await)
        };

        let (restarted, summarised) = archive.restart(&before.0, 2).await;
        assert_eq!((summarised, restarted.metric("onsale_sale_resting")), (0, 2.0));
        assert_eq!(replica_state(&restarted).await, before);
        let (rebuilt, summarised) = Arc::<LastingArchive>::default().restart(&before.0, 2).await;
        assert_eq!(summarised, 2);
        assert_eq!(views(&restarted).await, views(&rebuilt).await);
        assert_eq!(restarted.metric("onsale_sale_loads_total"), 0.0);
        assert!(restarted.sales.get(SaleId(1)).unwrap().order(OrderId(1)).await.unwrap().is_some());

        // The snapshot decides which state a sale has, whether the archive's is older or newer.
        node.execute(&sale, Command::CancelOrder { order: OrderId(1) }).await;
        let after = replica_state(&node).await;
        for (state, expected) in [(&after, 1), (&before, 0)] {
            let (restarted, summarised) = archive.restart(&state.0, 4).await;
            assert_eq!(summarised, expected);
            assert_eq!(replica_state(&restarted).await, *state);
        }

        // Summaries from the future, and then expired ones, are made again, once.
        for (days, expected) in [(1, 2), (9, 2), (9, 0)] {
            assert_eq!(archive.restart(&before.0, days).await.1, expected, "day {days}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn sale_archived_during_an_upgrade_agrees_with_replayed_and_restored_replicas() {
    let (node, _archive) = start_at(FIRST).await;
    let raise = async |level| {
        node.sales.set_cluster_level(level);
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    };
    // Archive a sale with a ledger posting just below the log level at which the digest starts to cover the ledger.
    raise(Feature::LedgerDigest.level() - 1).await;
    let sale = node.open_sale(1, 2, &SaleRules::default()).await;
    node.sell_at_a_price(&sale, 1).await;
    node.execute(&sale, Command::CloseSale).await;
    node.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    assert_eq!(run_archiver(&node, 0).await, 1.0);
    let checkpoint = async || (Some(replica_state(&node).await.0), node.group.log().len());
    let before = checkpoint().await;
    raise(HIGHEST).await;
    let after = checkpoint().await;
    node.execute(&sale, Command::CancelOrder { order: OrderId(1) }).await;
    assert_eq!(sale.read(|sale| sale.ledger().postings_len()).await, Ok(2));

    // Rebuild from the log alone, and from snapshots taken before and after the upgrade.
    for (snapshot, applied) in [(None, 0), before, after] {
        let (replica, _archive) = start_at(FIRST).await;
        if let Some(snapshot) = snapshot {
            replica.machine.restore(snapshot).await.unwrap();
        }
        let entries = node.group.log()[applied..].to_vec();
        for entry in entries {
            replica.machine.deliver(entry).await.unwrap();
        }
        let (_, rebuilt_digest) = replica_state(&replica).await;
        let (_, original_digest) = replica_state(&node).await;
        assert_eq!(rebuilt_digest, original_digest);
    }
}

#[tokio::test(start_paused = true)]
async fn late_command_loads_the_sale_and_removes_it_from_the_archive() {
    let (node, archive) = start().await;
    let sale = sale_with_order(&node, 1, true).await;
    node.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    assert_eq!(run_archiver(&node, 0).await, 1.0);
    // Returns the note's creation time, or 0 if the sale had to be loaded.
    let read_note = async || sale.read_or_cached(|_, _| 0, |at_ms: &u64| Some(*at_ms)).await.unwrap();
    assert_eq!(read_note().await, NOW_MS + DAY_MS);
    assert_eq!(node.metric("onsale_sale_loads_total"), 0.0);
    node.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    assert_eq!(read_note().await, 0, "the note has expired");
    assert_eq!(read_note().await, NOW_MS + 2 * DAY_MS, "the note was renewed");
    assert_eq!(sale.bookings().await.unwrap().orders.len(), 1);
    assert_eq!(node.metric("onsale_sale_resting"), 1.0);
    // One reference belongs to the archive, and one to the stored sale.
    assert_eq!(Arc::strong_count(&archive.0), 2);
    let cancel = Command::CancelOrder { order: OrderId(1) };
    assert!(matches!(node.execute(&sale, cancel).await, Answer::Done { .. }));
    assert_eq!(sale.summary().await.unwrap().counts.sold, 0);
    assert_eq!(run_archiver(&node, 0).await, 0.0);
    assert_eq!(Arc::strong_count(&archive.0), 1);
}

#[tokio::test(start_paused = true)]
async fn only_a_loaded_sale_has_an_actor_beside_its_task() {
    let (node, _archive) = start().await;
    let sale = sale_with_order(&node, 1, true).await;
    node.clock.0.fetch_add(2 * DAY_MS, Ordering::SeqCst);
    let tasks = async || {
        // Paused time advances only when every task is idle.
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        tokio::runtime::Handle::current().metrics().num_alive_tasks()
    };
    for _ in 0..2 {
        assert_eq!(run_archiver(&node, 0).await, 1.0);
        let dormant = tasks().await;
        assert!(sale.order(OrderId(1)).await.unwrap().is_some());
        assert_eq!(tasks().await, dormant + 1);
    }
    assert_eq!(node.metric("onsale_sale_actors_failed_total"), 0.0);
}

#[tokio::test]
async fn crash_stops_the_replica_whether_the_sale_is_dormant_or_loaded_again() {
    for is_dormant in [true, false] {
        let (node, archive) = start().await;
        let sale = sale_with_order(&node, 1, true).await;
        node.clock.0.fetch_add(2 * DAY_MS, Ordering::SeqCst);
        assert_eq!(run_archiver(&node, 0).await, 1.0);
        // A sale that cannot be loaded stays dormant.
        archive.0.store(is_dormant, Ordering::SeqCst);
        assert_eq!(sale.order(OrderId(1)).await.is_err(), is_dormant);
        inject_crash(&node, &sale);
        wait_for_crash(&node).await;
        wait_for_stop(&node).await;
        assert_eq!(node.metric("onsale_sale_actors_failed_total"), 1.0);
        assert_eq!(sale.summary().await.err(), Some(ReadFailure::Stopped));
        assert_eq!(node.metric("onsale_sale_resting"), 0.0);
    }
}

#[tokio::test(start_paused = true)]
async fn overlapping_scans_do_not_archive_a_stale_copy() {
    let (node, _archive) = start().await;
    let sale = sale_with_order(&node, 1, true).await;
    node.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    node.sales.archive_all_finished(|_| 0).await;
    // This scan asks for its copy before the cancellation, and stores it after the next scan.
    let mut slow = Box::pin(node.sales.archive_all_finished(|_| 0));
    assert!(slow.as_mut().now_or_never().is_none());
    assert_eq!(sale.summary().await.unwrap().counts.sold, 1);
    node.execute(&sale, Command::CancelOrder { order: OrderId(1) }).await;
    node.sales.archive_all_finished(|_| 0).await;
    slow.await;
    assert_eq!(sale.summary().await.unwrap().counts.sold, 0);
}

#[tokio::test(start_paused = true)]
async fn sweep_skips_an_archived_sale_unless_asked_for_it() {
    let (node, _archive) = start().await;
    let (sweep, in_memory) = (&mut Sweep::default(), &Scope::default());
    let sale = sale_with_order(&node, 1, true).await;
    assert_eq!(visit(&node, sweep, in_memory, &[]).await, [(1, 1)]);
    node.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    assert_eq!(run_archiver(&node, 0).await, 1.0);
    assert_eq!(visit(&node, sweep, in_memory, &[]).await, []);
    let all = Scope { includes_archived: true, ..Scope::default() };
    let visited = visit(&node, &mut Sweep::default(), &all, &[]).await;
    assert_eq!(visited, [(1, 1)]);

    sale.order(OrderId(1)).await.unwrap();
    assert_eq!(visit(&node, sweep, in_memory, &[]).await, [(1, 1)]);
}

#[tokio::test(start_paused = true)]
async fn archive_outage_fails_calls_but_not_the_replica() {
    let (node, archive) = start().await;
    let sale = sale_with_order(&node, 1, true).await;
    node.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    assert_eq!(run_archiver(&node, 0).await, 1.0);
    let cancel = || node.execute(&sale, Command::CancelOrder { order: OrderId(1) });
    archive.0.store(true, Ordering::SeqCst);
    assert!(sale.order(OrderId(1)).await.is_err() && sale.export().await.is_err());
    assert!(matches!(cancel().await, Answer::Failed { .. }));
    archive.0.store(false, Ordering::SeqCst);
    assert!(matches!(cancel().await, Answer::Done { .. }));
}

#[tokio::test(start_paused = true)]
async fn events_that_are_over_are_archived_early_only_beyond_the_budget() {
    let (node, _archive) = start().await;
    // The budget holds 500 empty events.
    for id in 1..=510 {
        node.open_sale(id, 1, &SaleRules::default()).await;
    }
    node.clock.0.fetch_add(3_600_000, Ordering::SeqCst);
    let in_use = node.sales.get(SaleId(1)).unwrap();
    for _ in 0..5 {
        in_use.read(|_| ()).await.unwrap();
        node.sales.archive_excess(|id| if id.0 == 2 { NOW_MS } else { NOW_MS - 2 * DAY_MS }).await;
    }
    assert_eq!(node.sales.in_memory().len(), 501);
    let is_archived = |id| node.sales.get(SaleId(id)).unwrap().is_archived();
    assert_eq!([1, 2, 3].map(is_archived), [false, false, true]);

    let sale = node.sales.get(SaleId(3)).unwrap();
    assert!(sale.revision().now_or_never().is_some(), "the actor is not asked");
    node.execute(&sale, Command::CloseSale).await;
    assert_eq!((sale.is_archived(), node.sales.in_memory().len()), (false, 502));
}

#[tokio::test(start_paused = true)]
async fn snapshot_streams_one_sale_at_a_time_and_takes_effect_only_at_its_end() {
    let (node, _archive) = start().await;
    for id in 1..=3 {
        sale_with_order(&node, id, true).await;
    }
    let state = node.machine.capture().await.unwrap().await.unwrap();
    let pieces = Vec::from_iter((0..10).map_while(&*state).map(|it| it.unwrap().into_bytes().unwrap()));
    assert_eq!(pieces.len(), 4);

    let (replica, archive) = start().await;
    replica.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    for is_intact in [false, true] {
        let archive = Arc::clone(&archive);
        let bytes = pieces.clone().into_iter().enumerate().flat_map(move |(number, piece)| {
            assert_eq!(Arc::strong_count(&archive.0), 1 + number, "earlier sales are archived");
            piece.into_iter().map(|byte| Ok(Bytes::from(vec![byte])))
        });
        let end = (!is_intact).then(|| Err(io::Error::other("wrong checksum")));
        let restored = replica.machine.restore_from(Box::pin(stream::iter(bytes.chain(end))));
        assert_eq!(restored.await.is_ok(), is_intact);
        assert_eq!(replica.sales.ids().is_empty(), !is_intact);
    }
    assert_eq!(replica_state(&replica).await, replica_state(&node).await);
    assert!(replica.sales.in_memory().is_empty());
}

//! Drives the index worker tick by tick, to test its pacing and when it rebuilds a sale or discards its store.
//!
//! There are 20 ticks in a second. `harness.act` changes a sale and sends the changes to the index's feed, whereas
//! `sales.act` bypasses the feed, as if they were lost. A sale's *watermark* records how far it is indexed.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use onsale_actors::feed::{FeedItem, Reservation};
use onsale_core::ids::SaleId;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::super::store::Visitor;
use super::super::worker::{BUSY_CHANGES, Backoff};
use super::super::{
    Batch, Cause, Config, Index, IndexMetrics, IndexStore, Kind, MemoryStore, Opener, Page, Query, QueryError,
    SledOpener, StoreError, TICKS_PER_S,
};
use super::mock_sales::{Action, MockSales};

const HOLD: Action = Action::Hold { buyer: 1, partner: 1 };

/// A running index over mock sales.
struct Harness {
    sales: MockSales,
    index: Index,
    feed: mpsc::Sender<FeedItem>,
    ticker: mpsc::Sender<u64>,
    metrics: IndexMetrics,
    worker: JoinHandle<()>,
}

impl Harness {
    fn start(sales: &MockSales, opener: Box<dyn Opener>, rows_per_s_max: u32) -> Harness {
        let (feed, receiver) = mpsc::channel(1024);
        let (ticker, ticks) = mpsc::channel(1);
        let metrics = IndexMetrics::new(&prometheus::Registry::new()).unwrap();
        let config = Config { rows_per_s_max };
        let source = Arc::new(sales.clone());
        let (index, worker) = Index::with_ticks(config, opener, source, receiver, metrics.clone(), ticks);
        Harness { sales: sales.clone(), index, feed, ticker, metrics, worker: tokio::spawn(worker.run()) }
    }

    fn in_memory(sales: &MockSales) -> Harness {
        Harness::start(sales, Box::new(MemoryStore::default()), 1_000_000)
    }

    async fn ticks(&self, ticks: u32) {
        for _ in 0..ticks {
            self.ticker.send(1).await.unwrap();
        }
        // The worker serves searches between ticks, so this waits for the tick in progress.
        let _ = self.index.search(Query::default()).await;
    }

    async fn act(&self, sale: u64, act: Action) {
        let changes = self.sales.act(sale, act);
        let sale = SaleId(sale);
        let item = FeedItem::Changes { sale, changes, room: Reservation::default() };
        self.feed.send(item).await.unwrap();
    }

    async fn holds(&self) -> Page {
        let query = Query { kind: Kind::Holds, ..Query::default() };
        self.index.search(query).await.unwrap()
    }

    /// Asserts that the index has the same rows as the model.
    async fn assert_in_sync(&self) {
        let page = self.holds().await;
        let query = Query { kind: Kind::Holds, ..Query::default() };
        assert_eq!(page.rows, self.sales.rows(&query));
        assert_eq!(page.sales_missing, 0);
    }

    async fn stop(self) {
        drop(self.index);
        self.worker.await.unwrap();
    }
}

#[tokio::test]
async fn holds_from_before_startup_are_indexed() {
    let sales = MockSales::with(&[1, 2]);
    sales.act(1, HOLD);
    sales.act(2, HOLD);
    let harness = Harness::in_memory(&sales);
    harness.ticks(3).await;
    harness.assert_in_sync().await;
    harness.act(1, Action::Release(0)).await;
    harness.act(2, HOLD).await;
    harness.ticks(1).await;
    harness.assert_in_sync().await;
    assert_eq!(harness.metrics.rebuilds(Cause::New), 2);
    harness.stop().await;
}

#[tokio::test]
async fn index_reports_lag_under_load_and_then_catches_up() {
    let sales = MockSales::with(&[1]);
    let harness = Harness::in_memory(&sales);
    harness.ticks(3).await;
    sales.is_under_load.store(true, Ordering::Relaxed);
    harness.act(1, HOLD).await;
    harness.act(1, Action::Release(0)).await;
    harness.ticks(200).await;
    let page = harness.holds().await;
    assert_eq!((page.rows.len(), page.sales_missing), (0, 1));
    sales.is_under_load.store(false, Ordering::Relaxed);
    assert_eq!(harness.holds().await.sales_missing, 1);
    harness.ticks(5).await;
    harness.assert_in_sync().await;
    assert_eq!(harness.metrics.rebuilds(Cause::Behind), 0);
    harness.stop().await;
}

#[tokio::test]
async fn feed_gap_triggers_rebuild() {
    let sales = MockSales::with(&[1]);
    let harness = Harness::in_memory(&sales);
    harness.ticks(3).await;
    harness.act(1, HOLD).await;
    harness.ticks(1).await;
    sales.act(1, HOLD);
    let gap = FeedItem::Gap { sale: SaleId(1) };
    harness.feed.send(gap).await.unwrap();
    harness.act(1, HOLD).await;
    harness.ticks(2).await;
    // During the backoff between two rebuilds, the index reports the sale as missing.
    assert_eq!(harness.holds().await.sales_missing, 1);
    harness.ticks(25).await;
    harness.assert_in_sync().await;
    assert_eq!(harness.metrics.rebuilds(Cause::Gap), 1);
    harness.stop().await;
}

/// If sales outpace the index, each one is invalidated again right after its rebuild. Rebuilding it continuously would
/// only take CPU time from selling.
#[tokio::test]
async fn repeated_rebuilds_back_off_exponentially() {
    let sales = MockSales::with(&[1]);
    let harness = Harness::in_memory(&sales);
    harness.ticks(3).await;
    let gap = || FeedItem::Gap { sale: SaleId(1) };
    for _ in 0..60 * 20 {
        harness.feed.send(gap()).await.unwrap();
        harness.ticks(1).await;
    }
    // Waits of 1, 2, 4, … seconds give six rebuilds in a minute instead of sixty.
    assert_eq!(harness.metrics.rebuilds(Cause::Gap), 6);
    // A long quiet period resets the backoff, so the gaps that follow cause rebuilds at once.
    harness.ticks(200 * 20).await;
    harness.assert_in_sync().await;
    assert_eq!(harness.metrics.rebuilds(Cause::Gap), 6);
    for _ in 0..4 * 20 {
        harness.feed.send(gap()).await.unwrap();
        harness.ticks(1).await;
    }
    assert_eq!(harness.metrics.rebuilds(Cause::Gap), 10);
    harness.stop().await;
}

#[tokio::test]
async fn busy_sale_is_written_less_often() {
    let sales = MockSales::with(&[1, 2]);
    let harness = Harness::in_memory(&sales);
    harness.ticks(3).await;
    for _ in 0..BUSY_CHANGES {
        harness.act(1, HOLD).await;
    }
    harness.ticks(2).await;
    harness.act(2, HOLD).await;
    // The burst pauses writing for four ticks, so the next hold does not appear at once.
    for (ticks, rows) in [(2, 0), (2, 1)] {
        harness.ticks(ticks).await;
        let query = Query { kind: Kind::Holds, event: Some(SaleId(2)), ..Query::default() };
        assert_eq!(harness.index.search(query).await.unwrap().rows.len(), rows);
    }
    harness.stop().await;
}

#[tokio::test]
async fn watermarks_of_many_sales_are_written_less_often() {
    let sales = MockSales::with(&(1..=200).collect::<Vec<u64>>());
    let harness = Harness::in_memory(&sales);
    harness.ticks(6).await;
    let last_sale_rows = || async {
        let query = Query { kind: Kind::Holds, event: Some(SaleId(200)), ..Query::default() };
        let page = harness.index.search(query).await;
        page.unwrap().rows.len()
    };
    let hold_in_all_sales = || async {
        for sale in 1..=200 {
            harness.act(sale, HOLD).await;
        }
    };
    hold_in_all_sales().await;
    harness.ticks(1).await;
    assert_eq!(last_sale_rows().await, 1);
    hold_in_all_sales().await;
    harness.ticks(1).await;
    assert_eq!(last_sale_rows().await, 1, "the worker should pause for a tick");
    harness.ticks(1).await;
    assert_eq!(last_sale_rows().await, 2);
    harness.stop().await;
}

#[tokio::test]
async fn silently_lost_changes_are_detected_while_other_sales_are_busy() {
    let sales = MockSales::with(&(1..=201).collect::<Vec<u64>>());
    let harness = Harness::in_memory(&sales);
    harness.ticks(6).await;
    sales.act(1, HOLD);
    for _ in 0..8 * 20 {
        for sale in 2..=201 {
            harness.act(sale, HOLD).await;
        }
        harness.ticks(1).await;
    }
    assert_eq!(harness.metrics.rebuilds(Cause::Behind), 1);
    harness.stop().await;
}

/// With thousands of invalid sales, each waits a long time for its rebuild. That wait must not reset its backoff.
#[test]
fn backoff_grows_even_if_rebuild_was_delayed() {
    let second = TICKS_PER_S;
    let mut backoff = Backoff::after(None, 1, 0);
    assert_eq!(backoff.until, second);
    let mut now = 0;
    for seconds in [2, 4, 8] {
        backoff.on_invalidation(now + 1);
        now += 40 * second;
        backoff = Backoff::after(Some(&backoff), 1, now);
        assert_eq!(backoff.until - now, seconds * second);
    }
    backoff.on_invalidation(now + 60 * second);
    assert_eq!(Backoff::after(Some(&backoff), 1, now).until - now, second);
}

#[tokio::test]
async fn silently_lost_changes_are_detected_by_comparing_revisions() {
    let sales = MockSales::with(&[1]);
    let harness = Harness::in_memory(&sales);
    harness.ticks(3).await;
    sales.act(1, HOLD);
    harness.ticks(120).await;
    harness.assert_in_sync().await;
    assert_eq!(harness.metrics.rebuilds(Cause::Behind), 1);
    harness.stop().await;
}

#[tokio::test]
async fn sale_whose_revision_decreased_is_rebuilt() {
    let sales = MockSales::with(&[1]);
    let harness = Harness::in_memory(&sales);
    harness.ticks(3).await;
    harness.act(1, HOLD).await;
    harness.ticks(1).await;
    *sales.lock() = MockSales::with(&[1]).lock().clone();
    harness.ticks(100).await;
    harness.assert_in_sync().await;
    assert_eq!(harness.metrics.rebuilds(Cause::Ahead), 1);
    harness.stop().await;
}

#[tokio::test]
async fn rows_are_removed_when_sale_leaves_node() {
    let sales = MockSales::with(&[1, 2]);
    let harness = Harness::in_memory(&sales);
    harness.ticks(3).await;
    harness.act(1, HOLD).await;
    harness.act(2, HOLD).await;
    harness.ticks(1).await;
    sales.lock().remove(&1);
    harness.ticks(100).await;
    harness.assert_in_sync().await;
    assert_eq!(harness.holds().await.rows.len(), 1);
    harness.stop().await;
}

#[tokio::test]
async fn writes_respect_rate_limit() {
    let sales = MockSales::with(&[1]);
    let harness = Harness::start(&sales, Box::new(MemoryStore::default()), 20);
    harness.ticks(3).await;
    for _ in 0..60 {
        harness.act(1, HOLD).await;
    }
    harness.ticks(1).await;
    // A single drain is written in full, even if it exceeds the budget.
    assert_eq!(harness.holds().await.rows.len(), 60);
    harness.act(1, HOLD).await;
    // 40 rows over the budget: 40 ticks at one row a tick.
    harness.ticks(30).await;
    assert_eq!(harness.holds().await.rows.len(), 60);
    harness.ticks(12).await;
    harness.assert_in_sync().await;
    harness.stop().await;
}

#[tokio::test]
async fn restart_resumes_without_rebuild() {
    let dir = tempfile::tempdir().unwrap();
    let opener = || Box::new(SledOpener::new(dir.path(), 4));
    let sales = MockSales::with(&[1]);
    let harness = Harness::start(&sales, opener(), 1_000);
    harness.ticks(3).await;
    harness.act(1, HOLD).await;
    harness.act(1, Action::Release(0)).await;
    harness.ticks(1).await;
    harness.stop().await;

    let harness = Harness::start(&sales, opener(), 1_000);
    harness.act(1, HOLD).await;
    harness.ticks(3).await;
    // The released hold is still there, which a rebuild would have lost.
    harness.assert_in_sync().await;
    assert_eq!(harness.metrics.rebuilds(Cause::New), 0);
    harness.stop().await;
}

#[tokio::test]
async fn incompatible_or_corrupt_store_is_discarded() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("index");
    let sales = MockSales::with(&[1]);
    sales.act(1, HOLD);

    let mut store = SledOpener::new(&path, 4).open().unwrap();
    let mut batch = Batch::default();
    // The key `f` holds the format version.
    batch.put(b"f".to_vec(), b"another".to_vec());
    store.apply(batch).unwrap();
    drop(store);
    let harness = Harness::start(&sales, Box::new(SledOpener::new(&path, 4)), 1_000);
    harness.ticks(50).await;
    harness.assert_in_sync().await;
    assert_eq!(harness.metrics.rebuilds(Cause::Format), 1);
    harness.stop().await;

    std::fs::write(path.join("conf"), "nonsense".repeat(9)).unwrap();
    let harness = Harness::start(&sales, Box::new(SledOpener::new(&path, 4)), 1_000);
    harness.ticks(50).await;
    harness.assert_in_sync().await;
    assert_eq!(harness.metrics.rebuilds(Cause::Store), 1);
    harness.stop().await;

    // sled may either report this corruption or treat the store as empty. The index must recover in both cases.
    let length = std::fs::metadata(path.join("db")).unwrap().len();
    for (damage, at) in [(0xff, 0), (0, length / 2), (0xaa, 64)] {
        let mut bytes = std::fs::read(path.join("db")).unwrap();
        let from = bytes.len().min(at as usize);
        bytes[from..].fill(damage);
        std::fs::write(path.join("db"), bytes).unwrap();
        let harness = Harness::start(&sales, Box::new(SledOpener::new(&path, 4)), 1_000);
        harness.ticks(50).await;
        harness.assert_in_sync().await;
        harness.stop().await;
    }
}

/// A store in memory whose n-th write fails.
struct FailingStore {
    store: MemoryStore,
    writes_left: Arc<AtomicU32>,
}

impl IndexStore for FailingStore {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.store.get(key)
    }

    fn apply(&mut self, batch: Batch) -> Result<(), StoreError> {
        if self.writes_left.fetch_sub(1, Ordering::Relaxed) == 1 {
            return Err(StoreError("injected".into()));
        }
        self.store.apply(batch)
    }

    fn scan(&self, from: &[u8], end: Option<&[u8]>, each: Visitor<'_>) -> Result<(), StoreError> {
        self.store.scan(from, end, each)
    }
}

struct FailingOpener(Arc<AtomicU32>);

impl Opener for FailingOpener {
    fn open(&mut self) -> Result<Box<dyn IndexStore>, StoreError> {
        Ok(Box::new(FailingStore { store: MemoryStore::default(), writes_left: Arc::clone(&self.0) }))
    }

    fn renew(&mut self) -> Result<Box<dyn IndexStore>, StoreError> {
        self.open()
    }
}

#[tokio::test]
async fn index_recovers_from_any_failed_write() {
    for nth in 1..12 {
        let sales = MockSales::with(&[1, 2]);
        sales.act(1, HOLD);
        let opener = FailingOpener(Arc::new(AtomicU32::new(nth)));
        let harness = Harness::start(&sales, Box::new(opener), 1_000);
        harness.ticks(3).await;
        for act in [HOLD, Action::Confirm(0), HOLD, HOLD] {
            harness.act(1, act).await;
            harness.act(2, act).await;
            harness.ticks(1).await;
        }
        harness.ticks(100).await;
        let page = harness.holds().await;
        assert_eq!(page.sales_missing, 0, "write {nth}");
        let query = Query { kind: Kind::Holds, ..Query::default() };
        let ids = |rows: &[super::super::Row]| rows.iter().map(|row| row.id()).collect::<Vec<_>>();
        assert_eq!(ids(&page.rows), ids(&sales.rows(&query)), "write {nth}");
        harness.stop().await;
    }
}

#[tokio::test]
async fn invalid_page_token_is_refused() {
    let harness = Harness::in_memory(&MockSales::with(&[1]));
    for token in ["", "x", &"é".repeat(32), &"g".repeat(64)] {
        let query = Query { page_token: Some(token.to_owned()), ..Query::default() };
        let error = harness.index.search(query).await.unwrap_err();
        assert!(matches!(error, QueryError::PageToken), "{token}");
    }
    harness.stop().await;
}

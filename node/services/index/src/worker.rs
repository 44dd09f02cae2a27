//! The index's worker thread. On each tick it drains the change feed and rebuilds invalidated sales, and between ticks
//! it serves searches. Ticks are its only clock, so a test or a simulation can drive it.
//!
//! A sale's *watermark* is the revision up to which it is indexed. The worker regularly compares it with the sale's own
//! revision, to detect lost changes. While the sales are under heavy load (`is_rushed`), nothing is written.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use onsale_actors::feed::FeedItem;
use onsale_core::ids::SaleId;
use tokio::sync::mpsc;

use super::coalesce::{Drain, Outcome};
use super::metrics::Cause;
use super::query::{Page, Query, QueryError};
use super::rebuild::{Progress, Rebuild};
use super::search::{self, SearchError};
use super::source::Source;
use super::state::IndexState;
use super::store::{Opener, StoreError};
use super::{Config, IndexMetrics, SearchRequest, TICKS_PER_S};

/// The approximate maximum number of changes in one batch.
const DRAIN_CHANGES: usize = 40_000;
/// A drain writes a watermark for each sale that it touched. The next drain waits one tick per this many.
const WATERMARKS_PER_TICK: usize = 100;
const PAUSE_TICKS_MAX: u64 = TICKS_PER_S / 2;
/// After this many changes from a few sales, the next drain waits. Most rows then go straight into full chunks instead
/// of being written twice. With more sales there is no such wait, because their batches could fill the feed.
pub(super) const BUSY_CHANGES: usize = 512;
const BUSY_SALES_MAX: usize = 8;
const BUSY_PAUSE_TICKS: u64 = 4;
/// After heavy load, delayed changes need this long to arrive. Only then does an empty feed mean that none are left.
const AFTER_RUSH_TICKS: u64 = 3;
/// How often revisions are compared, and for how many sales at a time.
const COMPARE_TICKS: u64 = 2 * TICKS_PER_S;
const COMPARED_MAX: usize = 500;
/// The minimum backoff between two rebuilds of a sale.
const REBUILD_TICKS_MIN: u64 = TICKS_PER_S;
/// The backoff is this many times the duration of the last rebuild.
const BACKOFF_FACTOR: u64 = 4;
/// The backoff doubles each time that a sale is invalidated soon after a rebuild, up to this limit.
const REBUILD_TICKS_MAX: u64 = 60 * TICKS_PER_S;
/// The maximum number of rebuilds in one tick. Most rebuilt sales are small or new.
const REBUILDS_PER_TICK: usize = 64;
/// The maximum number of chunks that are checked for stale rows in one tick.
const SWEEPS_PER_TICK: usize = 8;
/// How long to wait before trying again to recreate the store.
const RECREATE_TICKS: u64 = 30 * TICKS_PER_S;

pub struct Worker {
    opener: Box<dyn Opener>,
    /// `None` while the store can be neither opened nor recreated.
    index: Option<IndexState>,
    source: Arc<dyn Source>,
    feed: mpsc::Receiver<FeedItem>,
    metrics: IndexMetrics,
    ticks: mpsc::Receiver<u64>,
    requests: mpsc::Receiver<SearchRequest>,
    /// The sales that need a rebuild, each with the earliest tick at which it may start.
    rebuild_at: BTreeMap<u64, u64>,
    rebuilding: Option<Rebuild>,
    backoffs: HashMap<u64, Backoff>,
    last_revisions: HashMap<u64, u64>,
    /// The last sale ID compared, or 0 to start from the beginning.
    compare_cursor: u64,
    /// Rows that may still be written; negative after a large drain.
    budget: i64,
    rows_per_s_max: i64,
    tick: u64,
    // The earliest ticks for the next recreation of the store, comparison and drain.
    recreate_tick: u64,
    compare_tick: u64,
    drain_tick: u64,
    /// Whether the feed was read to its end since revisions were last compared.
    feed_was_emptied: bool,
    /// Whether changes that heavy load delayed may still be in the feed.
    has_backlog: bool,
}

/// The delay before a sale may be rebuilt again.
pub(super) struct Backoff {
    pub until: u64,
    ticks: u64,
    /// Whether the sale was invalidated again soon after its rebuild.
    should_double: bool,
}

impl Backoff {
    /// Returns the backoff after a rebuild that took `duration` ticks and ended at `tick`.
    pub fn after(last: Option<&Backoff>, duration: u64, tick: u64) -> Backoff {
        let base = duration * BACKOFF_FACTOR;
        let ticks = match last {
            Some(last) if last.should_double => base.max(last.ticks * 2),
            _ => base,
        };
        let ticks = ticks.clamp(REBUILD_TICKS_MIN, REBUILD_TICKS_MAX);
        Backoff { until: tick + ticks, ticks, should_double: false }
    }

    /// Records that the sale was invalidated at `tick`. The next backoff doubles if less than twice this one has passed
    /// since the rebuild: for a rebuild that ended at tick 100 with a backoff of 20, before tick 140.
    pub(crate) fn on_invalidation(&mut self, tick: u64) {
        self.should_double = tick < self.until + self.ticks;
    }
}

impl Worker {
    pub(super) fn new(
        config: Config,
        opener: Box<dyn Opener>,
        source: Arc<dyn Source>,
        feed: mpsc::Receiver<FeedItem>,
        metrics: IndexMetrics,
        ticks: mpsc::Receiver<u64>,
        requests: mpsc::Receiver<SearchRequest>,
    ) -> Worker {
        let rows_per_s_max = i64::from(config.rows_per_s_max.max(1));
        Worker {
            opener,
            index: None,
            source,
            feed,
            metrics,
            ticks,
            requests,
            rebuild_at: BTreeMap::new(),
            rebuilding: None,
            backoffs: HashMap::new(),
            last_revisions: HashMap::new(),
            compare_cursor: 0,
            budget: rows_per_s_max,
            rows_per_s_max,
            tick: 0,
            recreate_tick: 0,
            compare_tick: 0,
            drain_tick: 0,
            feed_was_emptied: false,
            has_backlog: false,
        }
    }

    /// Runs until the ticker or the last `Index` handle is dropped.
    pub async fn run(mut self) {
        self.open();
        loop {
            tokio::select! {
                biased;
                request = self.requests.recv() => match request {
                    Some(request) => {
                        let result = self.search(&request.query);
                        // The caller may have stopped waiting.
                        let _ = request.reply.send(result);
                    }
                    None => return,
                },
                tick = self.ticks.recv() => match tick {
                    Some(elapsed) => self.tick(elapsed).await,
                    None => return,
                },
            }
        }
    }

    async fn tick(&mut self, elapsed: u64) {
        self.tick += elapsed;
        // Refill the write budget by one tick's share, saving up at most one second's worth.
        let share = (self.rows_per_s_max / TICKS_PER_S as i64).max(1);
        self.budget = (self.budget + share).min(self.rows_per_s_max);
        if self.index.is_none() && self.tick >= self.recreate_tick {
            self.recreate_store(Cause::Store, "it was not usable");
        }
        if self.index.is_none() {
            // Discard the changes, so that the feed does not fill up needlessly.
            while self.feed.try_recv().is_ok() {}
            return;
        }
        if let Err(error) = self.work().await {
            self.recreate_store(Cause::Store, &error.0);
        }
        self.metrics.observe_missing(self.sales_missing());
    }

    fn sales_missing(&self) -> usize {
        self.rebuild_at.len() + usize::from(self.rebuilding.is_some())
    }

    async fn work(&mut self) -> Result<(), StoreError> {
        if self.source.is_rushed() {
            // Delayed changes are not lost, so the comparison must only measure the lag.
            self.feed_was_emptied = false;
            self.has_backlog = true;
            self.drain_tick = self.tick + AFTER_RUSH_TICKS;
        } else {
            self.write().await?;
        }
        if self.tick >= self.compare_tick {
            self.compare_tick = self.tick + COMPARE_TICKS;
            self.compare_revisions().await;
        }
        Ok(())
    }

    async fn write(&mut self) -> Result<(), StoreError> {
        if self.budget > 0 && self.tick >= self.drain_tick {
            self.drain()?;
        }
        if self.budget > 0 {
            self.rebuild().await?;
        }
        if let Some(index) = &mut self.index {
            // Sweeps are not charged to the budget, because they free the space of rebuilds that were already charged.
            for _ in 0..SWEEPS_PER_TICK {
                if !index.sweep()? {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Writes the feed's changes as one batch, and invalidates the sales whose changes cannot be applied.
    fn drain(&mut self) -> Result<(), StoreError> {
        let Some(index) = &mut self.index else { return Ok(()) };
        let mut drain = Drain::new(index);
        let mut change_count = 0;
        let mut invalid = Vec::new();
        while change_count < DRAIN_CHANGES {
            let (sale, changes) = match self.feed.try_recv() {
                Ok(FeedItem::Changes { sale, changes, .. }) => (sale, changes),
                Ok(FeedItem::Gap { sale }) => {
                    invalid.push((sale, Cause::Gap));
                    continue;
                }
                Err(_) => {
                    self.feed_was_emptied = true;
                    self.has_backlog = false;
                    break;
                }
            };
            change_count += changes.len();
            if let Some(rebuild) = self.rebuilding.as_mut().filter(|rebuild| rebuild.sale == sale) {
                if !rebuild.buffer(changes) {
                    invalid.push((sale, Cause::Gap));
                }
                continue;
            }
            let is_invalid = self.rebuild_at.contains_key(&sale.0) || invalid.iter().any(|(other, _)| *other == sale);
            if is_invalid {
                continue;
            }
            if index.watermark(sale).is_none() {
                invalid.push((sale, Cause::New));
            } else if drain.apply(sale, &changes) == Outcome::Mismatch {
                invalid.push((sale, Cause::Mismatch));
            }
        }
        let writes = drain.finish()?;
        self.metrics.count_write(change_count, writes.rows);
        self.budget -= writes.rows as i64;
        let pause = if change_count >= BUSY_CHANGES && writes.watermarks.len() <= BUSY_SALES_MAX {
            BUSY_PAUSE_TICKS
        } else {
            (writes.watermarks.len() / WATERMARKS_PER_TICK) as u64
        };
        // After a full batch more changes are probably waiting, so there is no pause.
        if change_count < DRAIN_CHANGES {
            self.drain_tick = self.tick + pause.min(PAUSE_TICKS_MAX);
        }
        index.write(writes)?;
        for (sale, cause) in invalid {
            self.invalidate(sale, cause);
        }
        Ok(())
    }

    /// Hides a sale from searches, and schedules its rebuild for the end of its backoff.
    fn invalidate(&mut self, sale: SaleId, cause: Cause) {
        if self.rebuilding.as_ref().is_some_and(|rebuild| rebuild.sale == sale) {
            self.end_rebuild();
        }
        if let Some(index) = &mut self.index {
            index.invalidate(sale);
        }
        let backoff = self.backoffs.get_mut(&sale.0);
        let due = backoff.as_ref().map_or(0, |backoff| backoff.until).max(self.tick);
        if self.rebuild_at.insert(sale.0, due).is_none() {
            if let Some(backoff) = backoff {
                backoff.on_invalidation(self.tick);
            }
            self.metrics.count_rebuild(cause);
        }
    }

    async fn rebuild(&mut self) -> Result<(), StoreError> {
        for _ in 0..REBUILDS_PER_TICK {
            if self.rebuilding.is_none() && !self.begin_rebuild().await? {
                return Ok(());
            }
            while let (Some(rebuild), Some(index)) = (&mut self.rebuilding, &mut self.index) {
                if self.budget <= 0 {
                    return Ok(());
                }
                match rebuild.step(index)? {
                    Progress::More(rows) => self.budget -= rows as i64,
                    Progress::Done(rows) => {
                        self.budget -= rows as i64;
                        self.complete_rebuild()?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Starts the rebuild that has been due the longest. Returns false if none is due.
    async fn begin_rebuild(&mut self) -> Result<bool, StoreError> {
        let due = self.rebuild_at.iter().filter(|(_, due)| **due <= self.tick);
        let Some((sale, _)) = due.min_by_key(|(_, due)| **due) else { return Ok(false) };
        let sale = SaleId(*sale);
        let bookings = self.source.bookings(sale).await;
        let is_local = |sales: Vec<SaleId>| sales.contains(&sale);
        if bookings.is_none() && self.source.sales().is_none_or(is_local) {
            // The sale is frozen or still arriving on this node, so try again later.
            self.rebuild_at.insert(sale.0, self.tick + REBUILD_TICKS_MIN);
            return Ok(true);
        }
        self.rebuild_at.remove(&sale.0);
        if let Some(index) = &mut self.index {
            self.rebuilding = Some(Rebuild::begin(index, sale, bookings, self.tick)?);
        }
        Ok(true)
    }

    /// Applies the changes that were buffered during the rebuild.
    fn complete_rebuild(&mut self) -> Result<(), StoreError> {
        let (Some(rebuild), Some(index)) = (self.end_rebuild(), &mut self.index) else { return Ok(()) };
        if !rebuild.sale_exists() {
            self.backoffs.remove(&rebuild.sale.0);
            return Ok(());
        }
        let mut drain = Drain::new(index);
        let mismatch = rebuild.waiting.iter().any(|changes| drain.apply(rebuild.sale, changes) == Outcome::Mismatch);
        let writes = drain.finish()?;
        self.budget -= writes.rows as i64;
        index.write(writes)?;
        if mismatch {
            self.invalidate(rebuild.sale, Cause::Mismatch);
        }
        Ok(())
    }

    fn end_rebuild(&mut self) -> Option<Rebuild> {
        let rebuild = self.rebuilding.take()?;
        let duration = self.tick.saturating_sub(rebuild.started_tick);
        let sale = rebuild.sale.0;
        let backoff = Backoff::after(self.backoffs.get(&sale), duration, self.tick);
        self.backoffs.insert(sale, backoff);
        Some(rebuild)
    }

    /// Compares the watermarks of the next batch of sales with their revisions, and removes sales that left the node.
    async fn compare_revisions(&mut self) {
        let (Some(mut sales), Some(index)) = (self.source.sales(), &mut self.index) else { return };
        sales.sort();
        let is_local = |sale: &u64| sales.binary_search(&SaleId(*sale)).is_ok();
        let departed: Vec<u64> = index.indexed_sales().filter(|sale| !is_local(sale)).collect();
        for sale in departed {
            // This is not an error, so it does not count as a rebuild in the metrics.
            index.invalidate(SaleId(sale));
            self.last_revisions.remove(&sale);
            self.rebuild_at.insert(sale, self.tick);
        }
        let from = sales.partition_point(|sale| sale.0 <= self.compare_cursor);
        let batch: Vec<SaleId> = sales[from..].iter().copied().take(COMPARED_MAX).collect();
        self.compare_cursor = if from + batch.len() < sales.len() { batch.last().map_or(0, |sale| sale.0) } else { 0 };
        let emptied = std::mem::take(&mut self.feed_was_emptied);
        let mut lag = 0;
        for sale in batch {
            let is_invalid = self.rebuild_at.contains_key(&sale.0)
                || self.rebuilding.as_ref().is_some_and(|rebuild| rebuild.sale == sale);
            let Some(revision) = self.source.revision(sale).await.filter(|_| !is_invalid) else { continue };
            let before = self.last_revisions.insert(sale.0, revision.0);
            let watermark = self.index.as_ref().and_then(|index| index.watermark(sale));
            match watermark.map(|watermark| watermark.revision) {
                None => self.invalidate(sale, Cause::New),
                Some(indexed) if indexed > revision.0 => self.invalidate(sale, Cause::Ahead),
                Some(indexed) => {
                    lag += revision.0 - indexed;
                    // If the feed was emptied and the index is still behind the previous comparison, changes were lost.
                    let stuck = before.is_some_and(|before| indexed < before);
                    if stuck && emptied {
                        self.invalidate(sale, Cause::Behind);
                    }
                }
            }
        }
        self.metrics.observe_lag(lag);
    }

    fn search(&mut self, query: &Query) -> Result<Page, QueryError> {
        let Some(index) = &self.index else { return Err(QueryError::Unavailable) };
        match search::run_query(index, query) {
            Ok(mut page) => {
                page.sales_missing = self.sales_missing();
                // Changes are being delayed, so mark the result as possibly incomplete.
                if self.has_backlog || self.source.is_rushed() {
                    page.sales_missing = page.sales_missing.max(1);
                }
                Ok(page)
            }
            Err(SearchError::Query(error)) => Err(error),
            Err(SearchError::Store(error)) => {
                self.recreate_store(Cause::Store, &error.0);
                Err(QueryError::Unavailable)
            }
        }
    }

    fn open(&mut self) {
        match self.opener.open().and_then(IndexState::open) {
            Ok(Some(index)) => {
                self.index = Some(index);
                self.metrics.observe_store(true);
            }
            Ok(None) => self.recreate_store(Cause::Format, "another version wrote it"),
            Err(error) => self.recreate_store(Cause::Store, &error.0),
        }
    }

    /// Discards the whole store. The next comparison finds every sale missing, and schedules its rebuild.
    fn recreate_store(&mut self, cause: Cause, why: &str) {
        tracing::warn!(why, "discarding and rebuilding the index");
        self.metrics.count_rebuild(cause);
        // Close the store first, because sled locks its directory.
        self.index = None;
        self.rebuilding = None;
        self.last_revisions.clear();
        self.backoffs.clear();
        match self.opener.renew().and_then(IndexState::open) {
            Ok(index) => self.index = index,
            Err(fault) => tracing::error!(%fault, "the index is unavailable on this node"),
        }
        if self.index.is_none() {
            self.recreate_tick = self.tick + RECREATE_TICKS;
        }
        self.metrics.observe_store(self.index.is_some());
    }
}

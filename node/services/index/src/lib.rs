//! Each node's rebuildable index of orders and holds, which serves operators' searches.
//!
//! The index consumes the changes of every sale on the node. It never blocks a sale, and no decision depends on it. If
//! it may have missed a change or be corrupt, it discards the affected rows and rebuilds them from the sales. No data
//! exists only here, because sled's flush is not safe against power loss.
//!
//! ```text
//! sales ─ feed ──► worker (a thread of its own) ──► store (sled, or memory in tests)
//! serve ─ ticks ─►   │ drains, coalesces, paces
//! http ── Index ──►  │ answers searches between writes
//! ```
//!
//! A rebuild loses some history, because a sale does not keep ended holds. Holds that ended before the rebuild can no
//! longer be found, and a confirmed hold has only the time of its order.

mod archive;
mod chunk;
mod coalesce;
mod keys;
mod live;
mod metrics;
mod query;
mod rebuild;
mod row;
mod search;
mod sled_store;
mod source;
mod state;
mod store;
mod worker;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::{mpsc, oneshot};

pub use metrics::{Cause, IndexMetrics};
pub use query::{Kind, Page, Query, QueryError};
pub use row::{Row, RowState};
pub use sled_store::SledOpener;
pub use source::{SaleActors, Source};
#[cfg(test)]
pub(crate) use store::MemoryStore;
pub use store::{Batch, IndexStore, Opener, StoreError};
pub use worker::Worker;

/// The interval between reads of the change feed. A hold that is placed and confirmed within it is written once.
pub const TICK: Duration = Duration::from_millis(50);
pub(crate) const TICKS_PER_S: u64 = 20;
/// The maximum number of queued searches. A request makes one for each group.
const QUERIES_MAX: usize = 512;

#[derive(Clone, Debug)]
pub struct Config {
    /// The maximum number of orders and holds written per second.
    pub rows_per_s_max: u32,
}

pub(crate) struct SearchRequest {
    pub query: Query,
    pub reply: oneshot::Sender<Result<Page, QueryError>>,
}

/// A handle for searching the index. It is cheap to clone, and the worker stops when the last one is dropped.
#[derive(Clone)]
pub struct Index {
    queries: mpsc::Sender<SearchRequest>,
}

impl Index {
    /// Starts the index. `run` receives the worker, which blocks on writes and therefore needs its own thread. Must be
    /// called in a Tokio runtime, which runs only the ticker.
    pub fn start(
        config: Config,
        opener: Box<dyn Opener>,
        source: Arc<dyn Source>,
        feed: mpsc::Receiver<onsale_actors::feed::FeedItem>,
        metrics: IndexMetrics,
        run: impl FnOnce(BoxFuture<'static, ()>),
    ) -> Index {
        let (ticker, ticks) = mpsc::channel(1);
        let (index, worker) = Index::with_ticks(config, opener, source, feed, metrics, ticks);
        tokio::spawn(tick(ticker));
        run(Box::pin(worker.run()));
        index
    }

    /// Creates a handle and its worker, for a caller that supplies the clock. Each message on `ticks` is the number of
    /// ticks since the previous one.
    pub fn with_ticks(
        config: Config,
        opener: Box<dyn Opener>,
        source: Arc<dyn Source>,
        feed: mpsc::Receiver<onsale_actors::feed::FeedItem>,
        metrics: IndexMetrics,
        ticks: mpsc::Receiver<u64>,
    ) -> (Index, Worker) {
        let (queries, requests) = mpsc::channel(QUERIES_MAX);
        let worker = Worker::new(config, opener, source, feed, metrics, ticks, requests);
        (Index { queries }, worker)
    }

    pub async fn search(&self, query: Query) -> Result<Page, QueryError> {
        let (reply, response) = oneshot::channel();
        let request = SearchRequest { query, reply };
        self.queries.try_send(request).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => QueryError::Busy,
            mpsc::error::TrySendError::Closed(_) => QueryError::Stopped,
        })?;
        response.await.unwrap_or(Err(QueryError::Stopped))
    }
}

/// Sends ticks until the worker stops. A busy worker later learns how many it missed, but gets no write budget for
/// them.
async fn tick(ticker: mpsc::Sender<u64>) {
    let mut interval = tokio::time::interval(TICK);
    interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut elapsed = 0;
    loop {
        interval.tick().await;
        elapsed += 1;
        match ticker.try_send(elapsed) {
            Ok(()) => elapsed = 0,
            Err(mpsc::error::TrySendError::Full(_)) => {}
            Err(mpsc::error::TrySendError::Closed(_)) => return,
        }
    }
}

#[cfg(test)]
mod tests;

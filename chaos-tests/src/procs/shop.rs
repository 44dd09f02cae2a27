//! Generates the workload: buyers that call the public gRPC API with idempotency keys, on their own Tokio runtime.
//! Their calls are recorded here, and checked later by `verdict`.

pub mod buyer;
pub mod call;
pub mod connections;
pub mod recorder;

use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use super::{BoxError, box_error};
use connections::Connections;
use recorder::Recorder;

/// State that all buyers share.
pub struct ShopContext {
    pub connections: Connections,
    pub recorder: Recorder,
    pub sales: Vec<u64>,
    /// True while faults may make a gateway resend a call without the caller's knowledge.
    has_faults: AtomicBool,
    closing: AtomicBool,
    /// The highest number of attempts that a request has needed since the last reset.
    max_attempts: AtomicU32,
    /// The time on the recorder's clock at which buyers stop retrying.
    retry_until_ms: AtomicU64,
}

pub struct Shop {
    context: Arc<ShopContext>,
    runtime: Option<Runtime>,
    buyers: Mutex<Vec<JoinHandle<()>>>,
}

/// How long buyers keep retrying after the shop has closed.
const RETRY_PERIOD: Duration = Duration::from_secs(30);

impl Shop {
    /// Starts the buyers in the calling thread's network namespace.
    pub fn open(addresses: &[String], key: &str, sales: &[u64], buyers: u32, seed: u64) -> Result<Shop, BoxError> {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        let connections = {
            let _guard = runtime.enter();
            Connections::new(addresses, key)?
        };
        let context = Arc::new(ShopContext {
            connections,
            recorder: Recorder::new(),
            sales: sales.to_vec(),
            has_faults: AtomicBool::new(false),
            closing: AtomicBool::new(false),
            max_attempts: AtomicU32::new(0),
            retry_until_ms: AtomicU64::new(u64::MAX),
        });
        let shop = Shop { context, runtime: Some(runtime), buyers: Mutex::default() };
        for number in 0..buyers {
            let context = Arc::clone(&shop.context);
            shop.spawn(buyer::buy(context, number, seed));
        }
        Ok(shop)
    }

    /// Adds a node for buyers to call.
    pub(crate) fn add_node(&self, address: &str) -> Result<(), BoxError> {
        let runtime = self.runtime.as_ref();
        let runtime = runtime.ok_or_else(|| box_error("the shop is closed"))?;
        let _guard = runtime.enter();
        self.context.connections.add(address)
    }

    pub fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        if let Some(runtime) = &self.runtime {
            let mut buyers = self.buyers.lock().unwrap_or_else(PoisonError::into_inner);
            buyers.push(runtime.spawn(work));
        }
    }

    pub fn context(&self) -> &Arc<ShopContext> {
        &self.context
    }

    pub fn recorder(&self) -> &Recorder {
        &self.context.recorder
    }

    pub(crate) fn set_has_faults(&self, has_faults: bool) {
        self.context.has_faults.store(has_faults, Ordering::Relaxed);
    }

    /// Returns and resets the highest number of attempts that a request has needed.
    pub(crate) fn take_max_attempts(&self) -> u32 {
        self.context.max_attempts.swap(0, Ordering::Relaxed)
    }

    /// Waits until `count` more writes have succeeded, and returns how long that took.
    pub(crate) fn wait_for_writes(&self, count: u64, timeout: Duration) -> Result<Duration, BoxError> {
        let started = Instant::now();
        let before = self.recorder().write_count();
        while self.recorder().write_count() < before + count {
            if started.elapsed() > timeout {
                let sold = self.recorder().write_count() - before;
                return Err(box_error(format!(
                    "only {sold} writes succeeded within {} s; last error: {}",
                    timeout.as_secs(),
                    self.recorder().last_error()
                )));
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(started.elapsed())
    }

    /// Stops the buyers, and waits for them to finish their current purchases.
    pub(crate) fn close(&mut self) -> Result<(), BoxError> {
        let end_ms = self.recorder().now_ns() / 1_000_000 + RETRY_PERIOD.as_millis() as u64;
        self.context.retry_until_ms.store(end_ms, Ordering::Relaxed);
        self.context.closing.store(true, Ordering::Relaxed);
        let buyers: Vec<_> = {
            let mut buyers = self.buyers.lock().unwrap_or_else(PoisonError::into_inner);
            buyers.drain(..).collect()
        };
        let Some(runtime) = &self.runtime else {
            return Ok(());
        };
        let timeout = RETRY_PERIOD + Duration::from_secs(10);
        runtime.block_on(async {
            let join_all = async {
                for buyer in buyers {
                    buyer.await?;
                }
                Ok::<(), BoxError>(())
            };
            let result = tokio::time::timeout(timeout, join_all).await;
            result.map_err(|_| box_error("a buyer never received a response"))?
        })
    }

    pub fn block_on<T>(&self, work: impl Future<Output = T>) -> Result<T, BoxError> {
        let runtime = self.runtime.as_ref();
        let runtime = runtime.ok_or_else(|| box_error("the shop is closed"))?;
        Ok(runtime.block_on(work))
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            // Do not wait for calls that may never be answered.
            runtime.shutdown_background();
        }
    }
}

impl ShopContext {
    pub(crate) fn is_closing(&self) -> bool {
        self.closing.load(Ordering::Relaxed)
    }

    fn has_faults(&self) -> bool {
        self.has_faults.load(Ordering::Relaxed)
    }

    fn may_retry(&self) -> bool {
        let now_ms = self.recorder.now_ns() / 1_000_000;
        now_ms < self.retry_until_ms.load(Ordering::Relaxed)
    }

    fn record_attempts(&self, attempts: u32) {
        self.max_attempts.fetch_max(attempts, Ordering::Relaxed);
    }
}

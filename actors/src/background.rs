//! Runs long work for a node's sales away from the threads that serve requests.

use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use onsale_cluster::components::WorkerSpawner;
use tokio::sync::{Mutex, oneshot};

#[derive(Default)]
pub(crate) struct Background {
    /// The node's background threads. If unset, work runs in ordinary Tokio tasks.
    pub lanes: OnceLock<Arc<dyn WorkerSpawner>>,
    serial: Arc<Mutex<()>>,
}

impl Background {
    pub fn run(&self, name: &str, work: impl Future<Output = ()> + Send + 'static) {
        let work: BoxFuture<'static, ()> = Box::pin(work);
        match self.lanes.get() {
            Some(lanes) => lanes.run(name, work),
            None => drop(tokio::spawn(work)),
        }
    }

    /// Runs blocking work. Returns `None` if it panicked or was cancelled.
    pub async fn run_blocking<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let (done, result) = oneshot::channel();
        // The caller may have gone.
        self.run(name, async move { drop(done.send(work())) });
        result.await.ok()
    }

    /// Like `run_blocking`, but runs one job at a time on this node. A job is skipped if its caller gives up while it waits.
    pub(crate) async fn run_blocking_serially<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let guard = Arc::clone(&self.serial).lock_owned().await;
        let work = move || {
            let _guard = guard;
            work()
        };
        self.run_blocking(name, work).await
    }
}

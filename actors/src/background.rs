//! Runs long work for a node's sales away from the threads that serve requests.

use std::sync::{Arc, OnceLock};

use cluster::components::Lanes;
use tokio::sync::{Mutex, oneshot};

#[derive(Default)]
pub(crate) struct Background {
    /// Without them the work is done in tasks of the runtime.
    pub lanes: OnceLock<Arc<dyn Lanes>>,
    turn: Arc<Mutex<()>>,
}

impl Background {
    pub fn run(&self, name: &str, work: impl Future<Output = ()> + Send + 'static) {
        match self.lanes.get() {
            Some(lanes) => lanes.run(name, Box::pin(work)),
            None => drop(tokio::spawn(work)),
        }
    }

    /// Does work that blocks; `None`: it broke off.
    pub async fn work<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let (done, result) = oneshot::channel();
        // The caller may have gone.
        self.run(name, async move { drop(done.send(work())) });
        result.await.ok()
    }

    /// Does what `work` does, one at a time on this node. Work whose caller gives up before its turn is not done.
    pub async fn work_in_turn<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let turn = Arc::clone(&self.turn).lock_owned().await;
        let work = move || {
            let _turn = turn;
            work()
        };
        self.work(name, work).await
    }
}

//! Spawns background tasks as one type, because tokio's task code is compiled again for each type of future.

use futures::FutureExt as _;

pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(task.boxed());
}

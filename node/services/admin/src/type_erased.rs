//! Runs closures on blocking threads and sale actors, with their types erased.
//!
//! Otherwise the task and channel code would be compiled once for each of about a hundred callers.

use std::any::Any;

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_actors::sale::ReadFailure;
use onsale_api::problem::Problem;
use onsale_domain::Sale;
use tokio::task::{JoinError, JoinHandle};

use crate::refusals::internal;

type Value = Box<dyn Any + Send>;

type Read = Box<dyn FnOnce(&Sale, u64) -> Value + Send>;

/// Runs `work` on a blocking thread.
pub(crate) async fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    let work = Box::new(move || Box::new(work()) as Value);
    spawn_boxed(work).await.map(downcast)
}

/// Runs `work` on a blocking thread, and reports a panic as an internal error.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Problem> {
    let result = spawn_blocking(work).await;
    result.map_err(internal)
}

/// Works like `SaleHandle::read_now`.
pub(crate) async fn read_now<T: Send + 'static>(
    replica: &SaleHandle,
    read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
) -> Result<T, ReadFailure> {
    let read: Read = Box::new(move |sale, now_ms| Box::new(read(sale, now_ms)));
    read_boxed(replica, read).await.map(downcast)
}

fn spawn_boxed(work: Box<dyn FnOnce() -> Value + Send>) -> JoinHandle<Value> {
    tokio::task::spawn_blocking(work)
}

fn read_boxed(replica: &SaleHandle, read: Read) -> BoxFuture<'_, Result<Value, ReadFailure>> {
    Box::pin(replica.read_now(read))
}

fn downcast<T: 'static>(value: Value) -> T {
    *value.downcast().expect("it was boxed as a T")
}

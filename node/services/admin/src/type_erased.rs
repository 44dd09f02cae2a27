//! Erases the types of closures that run on blocking threads and sale actors.
//!
//! Otherwise the task and channel code would be compiled once for each of about a hundred callers.

use std::any::Any;

use onsale_api::problem::Problem;
use onsale_domain::Sale;
use tokio::task::{JoinError, JoinHandle};

use crate::refusals::internal;

pub(crate) type Value = Box<dyn Any + Send>;

pub(crate) type Read = Box<dyn FnOnce(&Sale, u64) -> Value + Send>;

pub(crate) async fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    let work = Box::new(move || Box::new(work()) as Value);
    spawn_boxed(work).await.map(downcast)
}

/// Runs `work` on a blocking thread, and reports a panic as an internal error.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Problem> {
    spawn_blocking(work).await.map_err(internal)
}

pub(crate) fn erase<T: Send + 'static>(read: impl FnOnce(&Sale, u64) -> T + Send + 'static) -> Read {
    Box::new(move |sale, now_ms| Box::new(read(sale, now_ms)))
}

fn spawn_boxed(work: Box<dyn FnOnce() -> Value + Send>) -> JoinHandle<Value> {
    tokio::task::spawn_blocking(work)
}

pub(crate) fn downcast<T: 'static>(value: Value) -> T {
    *value.downcast().expect("it was boxed as a T")
}

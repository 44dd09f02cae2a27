//! The client library for Onsale's partner API. It generates idempotency keys, retries, fails over between nodes, and
//! batches concurrent calls. Start with [`Client`], and read [`Error`] before you handle money.
//!
//! ```text
#![doc = include_str!("../examples/sale.rs")]
//! ```

// A call passes from `client`, `sales` or `feed` to `retry`, which chooses one of the `nodes` for each attempt. The
// attempt is batched by `session` or `multiplex`, or sent alone by `transport`.

#![forbid(unsafe_code)]

mod builder;
mod client;
mod dial;
mod error;
mod feed;
mod keys;
mod leaders;
mod multiplex;
mod nodes;
mod packed;
mod retry;
mod sales;
mod session;
mod silence;
mod transport;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use bytes::Bytes;
pub use onsale_proto::Rpc;
/// The requests and responses of all rpcs.
pub use onsale_proto::channel::v1 as api;

pub use self::builder::Builder;
pub use self::client::{Client, Stream};
#[doc(hidden)]
pub use self::dial::endpoint;
pub use self::error::{ConfigError, Error, Failure, UNREACHABLE};
pub use self::feed::Feed;
pub use self::retry::Stats;
pub use self::sales::{Confirm, Held, Hold};

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

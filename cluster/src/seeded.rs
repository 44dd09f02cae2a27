//! The runtime and scope of a simulated node, which draw Raft's randomness from a seed. Production never uses them,
//! because its election timeouts must be truly random.

use std::sync::atomic::{AtomicU64, Ordering};

use futures::future::BoxFuture;
use openraft_rt::deterministic_rng::DeterministicRng;

use crate::components::RaftScope;

/// Tokio with seeded randomness. Any call into Raft outside a [`SeededScope`] panics.
pub(crate) type SeededRuntime = DeterministicRng<openraft::TokioRuntime>;

/// Gives each task that may call into Raft the next seed of this process.
pub struct SeededScope(AtomicU64);

impl SeededScope {
    pub fn new(seed: u64) -> Self {
        SeededScope(AtomicU64::new(seed))
    }
}

impl RaftScope for SeededScope {
    fn enter<'a>(&self, future: BoxFuture<'a, ()>) -> BoxFuture<'a, ()> {
        let seed = self.0.fetch_add(1, Ordering::Relaxed);
        Box::pin(SeededRuntime::scope(seed, future))
    }
}

//! Seeded random numbers for sampling and IDs, so that a simulation is repeatable.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use opentelemetry::{SpanId, TraceId};
use opentelemetry_sdk::trace::IdGenerator;
use sha2::{Digest as _, Sha256};

/// SplitMix64 (Steele, Lea and Flood), which threads can share through one atomic counter.
#[derive(Clone, Debug)]
pub(super) struct Random(Arc<AtomicU64>);

impl Random {
    pub fn new(seed: u64) -> Random {
        // Partners see the IDs, and the seed also generates secrets, so it must not be recoverable from them.
        let digest = Sha256::digest([b"spans".as_slice(), &seed.to_le_bytes()].concat());
        Random(Arc::new(u64::from_le_bytes(std::array::from_fn(|index| digest[index])).into()))
    }

    /// Never returns 0, which W3C Trace Context defines as an invalid ID.
    pub fn draw(&self) -> u64 {
        let mut mixed = self.0.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::Relaxed);
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)).max(1)
    }
}

impl IdGenerator for Random {
    fn new_trace_id(&self) -> TraceId {
        (u128::from(self.draw()) << 64 | u128::from(self.draw())).into()
    }

    fn new_span_id(&self) -> SpanId {
        self.draw().into()
    }
}

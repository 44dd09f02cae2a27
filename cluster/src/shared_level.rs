//! The cluster's log level as far as this node knows. The root state machine raises it, and file writers read it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use onsale_map::level::{FIRST, Level};

#[derive(Clone, Default)]
pub(crate) struct SharedLevel(Arc<AtomicU32>);

impl SharedLevel {
    pub(crate) fn get(&self) -> Level {
        self.0.load(Ordering::Acquire).max(FIRST)
    }

    pub(crate) fn raise(&self, level: Level) {
        self.0.fetch_max(level, Ordering::AcqRel);
    }
}

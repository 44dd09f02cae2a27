//! The log level of one group, shared by its machine, which hears of it from the log, with the sales that
//! are asked what may be proposed.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use cluster::level::{self, FIRST, Level};
use domain::Feature;

// `cluster` cannot depend on `domain`, so it repeats the levels that it needs.
const _: () = {
    assert!(FIRST == domain::sale::FIRST_LEVEL);
    assert!(level::HIGHEST == Feature::HIGHEST_LEVEL);
    assert!(level::AUDIT_LOG == Feature::AuditLog.level());
    assert!(level::MOVES == Feature::Moves.level());
    assert!(level::SITES == Feature::Sites.level());
    assert!(level::SCHEDULES == Feature::Schedules.level());
    assert!(level::OPEN_ENDED_EVENTS == Feature::OpenEndedEvents.level());
};

/// Only rises. A sale that reads it early proposes nothing too soon: what it proposes then comes behind the
/// entry that raised it.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupLevel(Arc<AtomicU32>);

impl GroupLevel {
    pub fn get(&self) -> Level {
        self.0.load(Ordering::Acquire).max(FIRST)
    }

    pub fn raise(&self, level: Level) {
        self.0.fetch_max(level, Ordering::AcqRel);
    }
}

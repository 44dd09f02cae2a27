//! A group's log level. The state machine sets it, and the group's sales read it to decide what they may propose.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use onsale_core::features::Feature;
use onsale_map::level;
use onsale_map::level::{FIRST, Level};

// `cluster` cannot depend on `domain`, so it repeats the levels that it needs.
const _: () = {
    assert!(FIRST == onsale_core::bounds::FIRST_LEVEL);
    assert!(level::HIGHEST == Feature::HIGHEST_LEVEL);
    assert!(level::AUDIT_LOG == Feature::AuditLog.level());
    assert!(level::MOVES == Feature::Moves.level());
    assert!(level::SITES == Feature::Sites.level());
    assert!(level::SCHEDULES == Feature::Schedules.level());
    assert!(level::UPLOAD_FILES == Feature::UploadFiles.level());
    assert!(level::OPEN_ENDED_EVENTS == Feature::OpenEndedEvents.level());
    assert!(level::SAFE_DEFAULTS == Feature::SafeDefaults.level());
    assert!(level::ORGANISERS == Feature::Organisers.level());
    assert!(onsale_core::ids::SaleId(onsale_map::Map::ORGANISER_IDS.start).is_organiser());
    assert!(onsale_core::ids::SaleId(onsale_map::Map::ORGANISER_IDS.end - 1).is_organiser());
};

/// The level never decreases. A sale may read it before applying earlier entries, which is safe: anything that it then
/// proposes follows the entry that raised the level.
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

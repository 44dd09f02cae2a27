//! Log levels: which commands, changes and formats may stand in a cluster's logs and snapshots.
//!
//! Nodes are upgraded one after the other, and an upgraded node can be taken back as long as nothing was
//! written that its old version cannot read. So a new format waits for its level, and the level is raised
//! by command once every node knows it. It stands in the cluster map and, because each group has a
//! sequence of its own, in the log of each group: entries before that point are decided as they always
//! were, on every replica and after every restart.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use proto::log::v1::LogLevel;

/// A log level. Rises, never falls.
pub type Level = u32;

/// What the first release knows.
pub const FIRST: Level = 1;

/// The highest level that this version knows.
pub const HIGHEST: Level = 4;

// The levels of the features that this crate implements. `actors` asserts that they match `domain::Feature`.
#[doc(hidden)]
pub const AUDIT_LOG: Level = 2;
#[doc(hidden)]
pub const MOVES: Level = 2;
#[doc(hidden)]
pub const SITES: Level = 2;
#[doc(hidden)]
pub const SCHEDULES: Level = 3;
#[doc(hidden)]
pub const OPEN_ENDED_EVENTS: Level = 4;

/// The first release of onsale that knows a level; for the levels of this version.
pub const fn release(level: Level) -> &'static str {
    match level {
        ..=FIRST => "0.1.0",
        2 => "0.2.0",
        3 => "0.3.0",
        _ => "0.4.0",
    }
}

/// A level that only later versions know.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "log level {level} is not supported by this version (the highest is {HIGHEST}): start \
     onsale {release} or later on this node"
)]
pub struct LaterLevel {
    pub level: Level,
    /// The first release that knows it, as whoever raised the level has written down.
    pub release: String,
}

/// Reads a level: absent is the first. Refuses one that this version does not know.
pub fn read(stored: Option<&LogLevel>) -> Result<Level, LaterLevel> {
    match stored {
        None => Ok(FIRST),
        Some(LogLevel { level, release }) if *level > HIGHEST => Err(LaterLevel {
            level: *level,
            release: release.clone(),
        }),
        Some(LogLevel { level, release: _ }) => Ok(FIRST.max(*level)),
    }
}

/// Writes a level: the first is absent, so that the first release finds nothing new.
pub fn write(level: Level) -> Option<LogLevel> {
    (level > FIRST).then(|| LogLevel {
        level,
        release: release(level).to_owned(),
    })
}

/// The cluster's log level as far as this node has heard. Told by the root group's machine, asked by
/// whoever writes a file.
#[derive(Clone, Default)]
pub(crate) struct Reached(Arc<AtomicU32>);

impl Reached {
    pub(crate) fn get(&self) -> Level {
        self.0.load(Ordering::Acquire).max(FIRST)
    }

    pub(crate) fn reach(&self, level: Level) {
        self.0.fetch_max(level, Ordering::AcqRel);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_level_is_read_as_it_was_written() {
        for level in FIRST..=HIGHEST {
            assert_eq!(read(write(level).as_ref()), Ok(level));
        }
        assert_eq!(write(FIRST), None, "the first release would stop at it");
    }

    #[test]
    fn a_later_level_is_refused_with_the_release_to_take() {
        let later = LogLevel {
            level: HIGHEST + 1,
            release: "9.8.7".into(),
        };
        let refused = read(Some(&later)).expect_err("not known here").to_string();
        assert!(refused.contains("start onsale 9.8.7 or later"), "{refused}");
    }
}

//! Log levels version the commands and formats in a cluster's logs and snapshots. They are unrelated to verbosity.
//!
//! Nodes are upgraded one at a time, and can be rolled back as long as nothing was written that the old version cannot
//! read. A new format is therefore used only from its level on, and an operator raises the level once every node
//! supports it. The level is stored in the cluster map, and also in each group's log, because each log has its own
//! order. Entries before that point keep their old behaviour, on every replica and after every restart.

use onsale_log::v1::{GroupSnapshot, LogLevel};

/// A log level. A cluster's level never decreases.
pub type Level = u32;

pub const FIRST: Level = 1;

/// The lowest level at which a cluster serves. Lower levels are only replayed: see `onsale_cluster::migration`.
pub const SERVED: Level = 4;

pub const HIGHEST: Level = 5;

// The levels of the features that the map and the cluster implement. `actors` asserts that they match `domain::Feature`.
pub const AUDIT_LOG: Level = 2;
pub const MOVES: Level = 2;
pub const SITES: Level = 2;
pub const SCHEDULES: Level = 3;
pub const OPEN_ENDED_EVENTS: Level = 4;
pub const UPLOAD_FILES: Level = 4;
pub const ORGANISERS: Level = 4;
pub const AUDITED_VALUES: Level = 4;
pub const PROVIDER_COMPARISONS: Level = 5;
pub const SAFE_DEFAULTS: Level = 5;
/// A backup stores a large snapshot as several objects.
pub const SNAPSHOT_PARTS: Level = 4;
/// The map records sign-outs and used sign-in emails.
pub const REVOKED_TOKENS: Level = 5;
/// An installation that is founded at this level keeps no unsafe default of earlier releases.
pub const KEPT_DEFAULTS: Level = 5;
/// Every node reads the fence, and sells under a lease if the cluster has a standby site.
pub const FENCES: Level = 5;
/// The map has a lock for rollouts.
pub const ROLLOUT_LOCKS: Level = 5;
/// The map records the recovery file of any backup, and why real sales may open.
pub const PROTECTED_BACKUPS: Level = 5;
/// A partner's webhook is stopped instead of deleted when its key ends.
pub(crate) const STOPPED_WEBHOOKS: Level = 5;
/// The map records that a configured webhook has answered 410.
pub const DISABLED_WEBHOOKS: Level = 5;
pub const REPLICA_COUNT: Level = 5;
/// The map lists the kind of each sale.
pub const SALE_KINDS: Level = 5;
/// The map remembers the IDs of removed nodes.
pub(crate) const REMOVED_NODES: Level = 5;

/// Returns the first release that supports `level`, which must not exceed [`HIGHEST`].
pub const fn first_release(level: Level) -> &'static str {
    match level {
        ..=FIRST => "0.1.0",
        2 => "0.2.0",
        3 => "0.3.0",
        4 => "0.4.0",
        _ => "0.5.0",
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "log level {level} is not supported by this version (the highest is {HIGHEST}): start \
     onsale {release} or later on this node"
)]
pub struct UnsupportedLevel {
    pub level: Level,
    /// The first release that supports the level, as recorded by the node that raised it.
    pub release: String,
}

/// Decodes a level, where absent means the first. Fails if this version does not support it.
pub fn from_proto(stored: Option<&LogLevel>) -> Result<Level, UnsupportedLevel> {
    match stored {
        None => Ok(FIRST),
        Some(LogLevel { level, release }) if *level > HIGHEST => {
            Err(UnsupportedLevel { level: *level, release: release.clone() })
        }
        Some(LogLevel { level, release: _ }) => Ok(FIRST.max(*level)),
    }
}

pub fn of_group(group: &GroupSnapshot) -> Result<Level, UnsupportedLevel> {
    from_proto(group.log_level.as_ref())
}

/// Encodes a level. The first is omitted, so that the first release sees no unknown field.
pub fn to_proto(level: Level) -> Option<LogLevel> {
    (level > FIRST).then(|| LogLevel { level, release: first_release(level).to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn level_round_trips() {
        for level in FIRST..=HIGHEST {
            assert_eq!(from_proto(to_proto(level).as_ref()), Ok(level));
        }
        assert_eq!(to_proto(FIRST), None, "the first release rejects this field");
    }

    #[test]
    fn unsupported_level_error_names_the_required_release() {
        let later = LogLevel { level: HIGHEST + 1, release: "9.8.7".into() };
        let error = from_proto(Some(&later)).unwrap_err().to_string();
        assert!(error.contains("start onsale 9.8.7 or later"), "{error}");
    }
}

//! Openraft's settings, the same for every group.

use openraft::{ConfigError, SnapshotPolicy, StepDownPolicy};

use crate::bugs::{Bug, planted};
use crate::config::Config;

/// The maximum number of entries in one append. The log reader's byte limit usually applies first.
const PAYLOAD_ENTRIES_MAX: u64 = 128;

pub(crate) fn build(config: &Config) -> Result<openraft::Config, ConfigError> {
    openraft::Config {
        cluster_name: "onsale".into(),
        heartbeat_interval: config.heartbeat_ms,
        election_timeout_min: config.election_min_ms,
        election_timeout_max: config.election_max_ms,
        // `candidacy` switches elections on.
        enable_elect: false,
        // Resend the entries that an outdated copy of a data directory lacks. This is safe, because its replicas do not
        // vote until they have them (see `candidacy`), and a wiped directory counts as a different member.
        allow_log_reversion: Some(true),
        // A node that cannot win must not raise the term under a healthy leader.
        enable_pre_vote: Some(true),
        // By default, a restarted leader resumes its term and may assign a log ID twice, which loses acknowledged
        // writes after a power failure. Only a mutation test enables that, as a deliberate bug.
        enable_leader_restore: Some(planted(Bug::LeaderRestored)),
        // A leader without a quorum pauses its heartbeats periodically, so that followers that still hear it can elect
        // another.
        quorum_loss_probe_interval: Some(config.election_max_ms * 2),
        // `maintenance` triggers snapshots by bytes, because an entry may hold one command or a thousand.
        snapshot_policy: SnapshotPolicy::Never,
        // `maintenance` also decides when to purge. Openraft's own policy would retract a purge that is waiting for a
        // silent follower, which crashes its core.
        max_in_snapshot_log_to_keep: u64::MAX,
        max_payload_entries: PAYLOAD_ENTRIES_MAX,
        install_snapshot_timeout: 120_000,
        api_batch_linger_ms: Some(0),
        api_channel_size: Some(4_096),
        notification_channel_size: Some(4_096),
        state_machine_channel_size: Some(64),
        removed_leader_step_down: StepDownPolicy::After(config.heartbeat_ms),
        ..openraft::Config::default()
    }
    .validate()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn config_is_valid_and_has_the_safety_settings() {
        for (heartbeat_ms, election_min_ms, election_max_ms) in [(250, 1_000, 1_500), (40, 150, 250)] {
            let config = Config { heartbeat_ms, election_min_ms, election_max_ms, ..Config::default() };
            let raft = build(&config).unwrap();
            assert_eq!(raft.enable_leader_restore, Some(false));
            assert_eq!(raft.enable_pre_vote, Some(true));
            assert!(!raft.enable_elect);
            assert_eq!(raft.allow_log_reversion, Some(true));
            assert_eq!(raft.snapshot_policy, SnapshotPolicy::Never);
            assert_eq!(raft.max_in_snapshot_log_to_keep, u64::MAX);
        }
    }
}

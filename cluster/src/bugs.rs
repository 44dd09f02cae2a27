//! Deliberate replication and storage bugs, which prove that the simulation would find real ones.

onsale_bugs::deliberate_bugs! {
    /// A follower acknowledges entries before it has processed them.
    AckBeforeQuorum => "an acknowledgement before a quorum has it",
    /// A write is acknowledged before the disk has synced it.
    AckBeforeSync => "an acknowledgement before the sync",
    /// The log is written and never synced.
    SyncSkipped => "the log is never synced",
    /// A failed sync is retried, and the kernel reports success although the data is lost.
    SyncRetried => "a failed sync is tried again",
    /// A leader resumes its term after a restart, which is openraft's default.
    LeaderRestored => "a restarted leader resumes its term",
    /// Recovery restores entries but not votes.
    VoteForgotten => "a restarted node votes again in the same term",
    /// A deposed leader serves reads until it learns of its successor.
    ReadUnproved => "a read without proof of leadership",
    /// A new leader reads before it has applied what the old one acknowledged.
    ReadOvertakes => "a read overtakes a delivery",
    /// A damaged record and everything after it are treated as a torn write.
    TruncatedAtDamage => "the log is cut at a damaged record",
    /// The remains of a torn write stay after the end of the log.
    TornTailKept => "a torn write is not cleared away",
    /// A locally discarded proposal is reported as failed, although it may still commit.
    DiscardedIsFailed => "a discarded proposal is reported as failed",
    /// A snapshot captures the state when it is written instead of when it was requested.
    BarrierLate => "a snapshot's barrier is queued too late",
    /// The log is purged up to a snapshot that is still only in the page cache.
    SnapshotUnsynced => "a snapshot is not synced",
    /// Like `SnapshotUnsynced`, for a snapshot received from the leader.
    InstalledUnsynced => "an installed snapshot is not synced",
    /// A replica whose digest differs from the majority's is reported but keeps running.
    DifferenceUnheeded => "a replica that differs goes on",
    /// The fact that a replica was stopped is not persisted.
    StopForgotten => "a restart takes a stopped replica up again",
    /// A returning replica stands for election under an outdated membership while it catches up.
    StandsAsAnother => "a returning replica stands for election on an old membership",
    /// Removing a replica from its node leaves no record on disk.
    LeaveUnnoted => "a replica that leaves its node leaves no note",
    /// The node answers a request that is addressed to another of its incarnations.
    NameUnchecked => "the identity of a data directory is not checked",
    /// The first founder does not wait until all founders have confirmed that they are new.
    FoundedAlone => "a founder founds alone",
    /// A node starts on another node's data directory.
    ForeignDataDirAccepted => "the data directory of another node is accepted",
    /// A node starts although its snapshot directory is missing.
    PartialDataDirAccepted => "an incomplete data directory is accepted",
}

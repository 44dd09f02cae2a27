//! Deliberate bugs in the protocol between actors.

bugs! {
    OF_PROTOCOL {
        DuplicateDelivered => "a repeated message takes effect again",
        AcknowledgesTooMuch => "an acknowledgement drops later messages too",
        RefusalCountsAsVote => "the coordinator commits despite a refusal",
        FirstVoteDecides => "the coordinator does not wait for all votes",
        ParticipantTimesOut => "a prepared participant aborts by itself",
        OnlyCoordinatorRecaps => "the resolver trusts the coordinator's log alone",
        LostPartIgnored => "the resolver marks a lost part as committed",
    }
}

#[cfg(feature = "bugs")]
thread_local! {
    static PLANTED: core::cell::Cell<Option<Bug>> = const { core::cell::Cell::new(None) };
}

/// Enables a bug in this thread. `None` disables it.
#[cfg(feature = "bugs")]
pub fn plant(bug: Option<Bug>) {
    PLANTED.set(bug);
}

#[cfg(feature = "bugs")]
pub(crate) fn planted(bug: Bug) -> bool {
    PLANTED.get() == Some(bug)
}

#[cfg(not(feature = "bugs"))]
pub(crate) const fn planted(_: Bug) -> bool {
    false
}

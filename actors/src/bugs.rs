//! Deliberate bugs in the sale actors, which prove that the simulation would detect them. As in `onsale_cluster::bugs`, they
//! are compiled only with the `bugs` feature.

onsale_bugs::deliberate_bugs! {
    /// Each replica expires holds by its own node's clock.
    ExpiryByOwnClock => "holds expire by each replica's own clock",
    /// A node trusts its own wall clock and ignores those of its peers.
    WallClockStamps => "a leader stamps with its own wall clock",
    /// Idempotency keys are stored in the leader's process instead of the sale.
    DedupByNode => "keys are remembered by a node-local map",
    /// A sale answers "sold out" without confirming that it is still the leader.
    RefusedUnproved => "a refusal without proof of leadership",
    /// A call that is in flight at its deadline is reported as failed instead of unknown.
    OverdueIsFailed => "a call under way at its deadline is reported as failed",
    /// A panic is only logged, and the sale continues with half-updated state.
    PanicPassesBy => "a sale goes on after its logic panicked",
    /// A snapshot stores a frozen sale's last good state as if the sale were live.
    FreezeNotInSnapshot => "snapshots forget that a sale is frozen",
    /// An unfrozen sale resumes from its last checkpoint without replaying the journal.
    JournalForgotten => "a released sale forgets its journal",
    /// A request to a payment provider counts as done even if it got no response.
    AskedIsDone => "a payment provider is asked only once",
}

/// Changes the idempotency key of every record, deterministically for a given `salt`.
#[cfg(feature = "bugs")]
pub fn rekey(records: &mut [u8], salt: u32) {
    let mut at = 0;
    while let Some(header) = records.get(at..at + crate::codec::record::HEADER_LEN) {
        let length = usize::from(u16::from_le_bytes([header[0], header[1]]));
        let key_end = at + crate::codec::record::HEADER_LEN;
        for (byte, salt) in records[key_end - 4..key_end].iter_mut().zip(salt.to_le_bytes()) {
            *byte ^= salt;
        }
        at += length.max(1);
    }
}

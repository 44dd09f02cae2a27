//! The faults that the domain simulation injects, and counters for them.

use serde_json::{Map, Value};

macro_rules! faults {
    ($($(#[$doc:meta])* $kind:ident => $name:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Fault { $($(#[$doc])* $kind,)* }

        impl Fault {
            pub const ALL: &[Fault] = &[$(Fault::$kind,)*];

            pub fn name(self) -> &'static str {
                match self { $(Fault::$kind => $name,)* }
            }
        }
    };
}

faults! {
    /// A replica loses its memory and replays from its last snapshot.
    CrashToSnapshot => "crash_to_snapshot",
    /// A replica loses memory and snapshot and replays the whole log.
    CrashToNothing => "crash_to_nothing",
    Snapshot => "snapshot",
    /// A follower installs the leader's snapshot.
    SnapshotInstalled => "snapshot_installed",
    /// A replica falls behind the log.
    Lag => "lag",
    /// A new term begins, and timestamps come from the new leader's clock.
    LeaderChange => "leader_change",
    ClockJumpForward => "clock_jump_forward",
    ClockJumpBack => "clock_jump_back",
    /// A leader's timestamps oscillate.
    ClockStrobe => "clock_strobe",
    /// No call arrives for more than a day, so idempotency keys expire.
    IdleDay => "night",
    /// A command is committed, but its response is lost.
    AnswerLost => "answer_lost",
    /// A command is never committed, and the caller gets no response.
    ProposalDiscarded => "proposal_discarded",
    /// A call arrives again with the same key.
    DuplicateCallback => "duplicate_callback",
    /// A call arrives after the hold's deadline.
    LateCallback => "late_callback",
    /// A call overtakes the one that it depends on.
    ReorderedCallback => "reordered_callback",
    /// A call is repeated a day later.
    OldKey => "old_key",
    /// A different request reuses an idempotency key.
    KeyReused => "key_reused",
    KeyMissing => "key_missing",
    KeyFromFuture => "key_from_future",
}

/// The number of times that each kind of fault occurred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts([u64; Fault::ALL.len()]);

impl Counts {
    pub fn count(&mut self, fault: Fault) {
        self.0[fault as usize] += 1;
    }

    pub fn get(&self, fault: Fault) -> u64 {
        self.0[fault as usize]
    }

    pub fn add(&mut self, other: &Counts) {
        for (sum, count) in self.0.iter_mut().zip(other.0) {
            *sum += count;
        }
    }

    /// Returns the names of the faults that never occurred.
    pub fn missing(&self) -> Vec<&'static str> {
        let kinds = Fault::ALL.iter().filter(|fault| self.get(**fault) == 0);
        kinds.map(|fault| fault.name()).collect()
    }

    pub fn to_json(self) -> Value {
        let pairs = Fault::ALL.iter().map(|fault| (fault.name().to_owned(), self.get(*fault).into()));
        Value::Object(pairs.collect::<Map<String, Value>>())
    }
}

//! Classifies the commands in a batch (hold, checkout, join or other), and tallies their outcomes for metrics. It reads
//! only each record's kind, and allocates only if a batch mixes classes.

use std::sync::atomic::{AtomicUsize, Ordering};

use onsale_actors::calls::CallIds;
use onsale_actors::codec::record::{self, Records};
use onsale_domain::command::{CommandKind, MetricCategory};

use crate::answers::CallOutcome;

fn class_of(record: &[u8]) -> MetricCategory {
    let kind = CommandKind::from_number(record::kind_number(record));
    kind.map_or(MetricCategory::Other, |kind| kind.about().load)
}

/// The classes of a batch's commands, in call order.
pub struct Commands {
    /// In the order of `MetricCategory::ALL`.
    counts: [u32; 4],
    classes: Classes,
}

enum Classes {
    Uniform(MetricCategory),
    /// Each call's class, and the index at which the next search starts. Answers mostly arrive in call order.
    Mixed(Box<[MetricCategory]>, AtomicUsize),
}

impl Commands {
    pub fn new(records: &[u8], calls: usize) -> Commands {
        let mut counts = [0; 4];
        let mut commands = Records::new(records).map(class_of);
        let Some(first) = commands.next() else {
            return Commands { counts, classes: Classes::Uniform(MetricCategory::Other) };
        };
        let (mut run_len, mut next) = (1, commands.next());
        while next == Some(first) {
            run_len += 1;
            next = commands.next();
        }
        counts[first as usize] = run_len;
        let Some(other) = next else {
            return Commands { counts, classes: Classes::Uniform(first) };
        };
        let mut mixed = Vec::with_capacity(calls);
        mixed.resize(run_len as usize, first);
        for class in std::iter::once(other).chain(commands) {
            counts[class as usize] += 1;
            mixed.push(class);
        }
        Commands { counts, classes: Classes::Mixed(mixed.into(), AtomicUsize::new(0)) }
    }

    /// Returns the number of calls in each class, in the order of `MetricCategory::ALL`.
    pub fn counts(&self) -> [u32; 4] {
        self.counts
    }

    /// Returns the class of one call. `call_ids` must be those of the batch.
    pub fn find(&self, call_ids: &CallIds, call_id: u32) -> MetricCategory {
        let (mixed, next) = match &self.classes {
            Classes::Uniform(class) => return *class,
            Classes::Mixed(mixed, next) => (mixed, next),
        };
        let from = next.load(Ordering::Relaxed);
        let mut indexes = (from..mixed.len()).chain(0..from.min(mixed.len()));
        let index = indexes.find(|index| call_ids.get(*index) == Some(call_id));
        index.map_or(MetricCategory::Other, |index| {
            next.store(index + 1, Ordering::Relaxed);
            mixed[index]
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Done,
    Rejected,
    /// The call failed, or its outcome is unknown.
    Undecided,
}

impl Outcome {
    pub const ALL: [Outcome; 3] = [Outcome::Done, Outcome::Rejected, Outcome::Undecided];

    pub fn label(self) -> &'static str {
        match self {
            Outcome::Done => "done",
            Outcome::Rejected => "rejected",
            Outcome::Undecided => "undecided",
        }
    }
}

/// The outcome counts of one batch, collected locally before they are added to the shared counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// By command, then by outcome.
    answers: [[u32; 3]; 4],
}

impl Tally {
    pub fn add(&mut self, class: MetricCategory, ending: CallOutcome) {
        let outcome = match ending {
            CallOutcome::Done => Outcome::Done,
            CallOutcome::Rejected | CallOutcome::KeyExpired => Outcome::Rejected,
            CallOutcome::Failed(_) | CallOutcome::Unknown => Outcome::Undecided,
        };
        self.answers[class as usize][outcome as usize] += 1;
    }

    pub fn count(&self, class: MetricCategory, outcome: Outcome) -> u32 {
        self.answers[class as usize][outcome as usize]
    }

    pub(crate) fn for_command(&self, class: MetricCategory) -> u32 {
        self.answers[class as usize].iter().sum()
    }

    pub(crate) fn for_outcome(&self, outcome: Outcome) -> u32 {
        self.answers.iter().map(|counts| counts[outcome as usize]).sum()
    }
}

#[cfg(test)]
mod tests {
    use onsale_actors::codec::record::{Header, put_header};
    use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId};

    use super::*;

    fn records(kinds: &[CommandKind]) -> Vec<u8> {
        let mut records = Vec::new();
        for kind in kinds {
            let header = Header {
                body_level: 0,
                kind: *kind,
                partner: PartnerId(1),
                channel: ChannelId(1),
                key: IdempotencyKey(1),
            };
            put_header(&mut records, header, 0).expect("fits");
        }
        records
    }

    #[test]
    fn uniform_batch_needs_no_call_ids() {
        let commands = Commands::new(&records(&[CommandKind::ConfirmHold; 3]), 3);
        assert_eq!(commands.counts(), [0, 3, 0, 0]);
        assert!(matches!(commands.classes, Classes::Uniform(MetricCategory::Checkout)));
        assert_eq!(commands.find(&CallIds::default(), 7), MetricCategory::Checkout);
    }

    #[test]
    fn mixed_batch_is_searched_in_any_order() {
        let kinds = [
            CommandKind::PlaceHold,
            CommandKind::PlaceHoldWithPass,
            CommandKind::JoinRoom,
            CommandKind::ConfirmHold,
            CommandKind::CancelOrder,
        ];
        let commands = Commands::new(&records(&kinds), kinds.len());
        assert_eq!(commands.counts(), [2, 1, 1, 1]);
        let ids: CallIds = [50, 51, 52, 53, 54].into_iter().collect();
        for (call_id, command) in [
            (52, MetricCategory::Join),
            (53, MetricCategory::Checkout),
            (50, MetricCategory::Hold),
            (54, MetricCategory::Other),
            (51, MetricCategory::Hold),
            (99, MetricCategory::Other),
        ] {
            assert_eq!(commands.find(&ids, call_id), command, "{call_id}");
        }
    }
}

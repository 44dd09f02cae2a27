//! Lets staff sell house seats, which are blocked from public sale. When a hold or order releases such a seat, it is
//! blocked again before the next command.

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::rejection::Rejection;

use crate::sale::Sale;

impl Sale {
    /// Unblocks the house seats among the sorted `places` and calls `take`. Rolls back if `take` fails.
    pub(crate) fn with_house_seats<T>(
        &mut self,
        places: &SeatRuns,
        changes: &mut Vec<Change>,
        take: impl FnOnce(&mut Sale, &mut Vec<Change>) -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        let (revision, count) = (self.revision, changes.len());
        self.checks_passed = true;
        let lent = self.seating.unblock_house_seats(places.as_slice());
        self.emit_seats(&lent, SeatState::Blocked, SeatState::Free, changes);
        take(self, changes).inspect_err(|_| {
            self.seating.reblock_house_seats(&lent);
            self.revision = revision;
            changes.truncate(count);
        })
    }

    /// Blocks the house seats that the changes from `first` on have left available.
    #[cold]
    pub(crate) fn recall_house_seats(&mut self, first: usize, changes: &mut Vec<Change>) {
        let freed = changes.iter().skip(first).filter_map(|change| match change.fact {
            Fact::SeatsChanged { run, to: SeatState::Free, .. } => Some(run),
            _ => None,
        });
        let freed: Vec<SeatRun> = freed.collect();
        self.checks_passed = true;
        let blocked = self.seating.reblock_house_seats(&freed);
        self.emit_seats(&blocked, SeatState::Free, SeatState::Blocked, changes);
    }
}

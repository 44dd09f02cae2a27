//! `HoldHouseSeats`: staff hold named places, which may include house seats. No other channel can take those in between.
//!
//! It is an ordinary hold in every other way. A house seat that comes back, from a hold or an order, is blocked again
//! before the next command is decided.

use super::service::Served;
use super::{PlaceHold, Request};
use crate::change::{Change, Fact, SeatState};
use crate::ids::{BuyerId, HoldId};
use crate::outcome::{SeatRun, SeatRuns};
use crate::price::PurchaseOptions;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    /// `places` are in the order of the ticket types in `options`.
    pub(super) fn hold_house_seats(
        &mut self,
        request: &Request<'_>,
        (hold, places): (HoldId, &[SeatRun]),
        options: &PurchaseOptions,
        changes: &mut Vec<Change>,
    ) -> Served {
        let hold = self.passing_hold(hold, BuyerId(0), request.partner, request.channel);
        let sorted = self.check_exactly(&hold, places)?;
        let exactly = self.exactly(&SeatRuns::from_slice(places));
        let ask = PlaceHold {
            wishes: Some(options),
            ..exactly.ask(&hold)
        };
        self.with_house_seats(&sorted, changes, |sale, changes| {
            Ok(sale.place_hold(request, &ask, changes)?.seats)
        })
    }

    /// Makes the house seats among sorted `places` available to `take`. If that refuses, nothing has changed.
    pub(crate) fn with_house_seats<T>(
        &mut self,
        places: &SeatRuns,
        changes: &mut Vec<Change>,
        take: impl FnOnce(&mut Sale, &mut Vec<Change>) -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        let (revision, count) = (self.revision, changes.len());
        self.changing = true;
        let lent = self.seating.lend(places.as_slice());
        self.tell_seats(&lent, SeatState::Blocked, SeatState::Free, changes);
        take(self, changes).inspect_err(|_| {
            self.seating.recall(&lent);
            self.revision = revision;
            changes.truncate(count);
        })
    }

    /// Blocks the house seats that the changes from `first` on have left available.
    #[cold]
    pub(crate) fn recall_house_seats(&mut self, first: usize, changes: &mut Vec<Change>) {
        let freed = changes
            .iter()
            .skip(first)
            .filter_map(|change| match change.fact {
                Fact::SeatsChanged {
                    run,
                    to: SeatState::Free,
                    ..
                } => Some(run),
                _ => None,
            });
        let freed: Vec<SeatRun> = freed.collect();
        self.changing = true;
        let blocked = self.seating.recall(&freed);
        self.tell_seats(&blocked, SeatState::Free, SeatState::Blocked, changes);
    }
}

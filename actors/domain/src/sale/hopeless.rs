//! Whether a hold would be refused for want of seats, decided without a log entry.
//!
//! Changes no state: `&mut` is for the caches of best available. It answers only with what `apply`
//! would answer on the present state for lack of seats or of an open sale; everything else, and
//! everything in doubt, goes through the log. The caller sees to it that the state is current and
//! that no command in flight could matter.

use crate::bounds::TIME_MAX_MS;
use crate::command::{Command, Request};
use crate::hold_request::PlaceHold;
use crate::idempotency::Recall;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    /// The rejection of a `PlaceHold` at `now_ms` if that is sure: `SoldOut`, `NoSuchSeats`, `SeatTaken`,
    /// `SeatBlocked`, `NotEnoughAdjacent`, `EntryEnded`, `NoEntry` or `NotOnSale`. `None` if the hold may succeed, if a
    /// hold is due, if the key is known or in question, or for any other command.
    pub fn hopeless(&mut self, request: &Request<'_>, now_ms: u64) -> Option<Rejection> {
        let Command::PlaceHold(ask) = &request.command else {
            return None;
        };
        let now_ms = self.now_ms.max(now_ms.min(TIME_MAX_MS));
        if self.due_ms <= now_ms {
            return None;
        }
        // What `apply` forgets first may make this key one that nobody knows of any more.
        if self.memory.has_old(now_ms) {
            return None;
        }
        if self
            .memory
            .recall(request.partner, request.key, request.hash, now_ms)
            != Recall::Fresh
        {
            return None;
        }
        if self.may_lack_entry(now_ms) || self.entry_misses_event(now_ms) {
            let found = self.with_open_entry(ask, now_ms, |sale, ask| {
                Ok(sale.hopeless_hold(request, ask, now_ms))
            });
            return found.unwrap_or_else(Some);
        }
        self.hopeless_hold(request, ask, now_ms)
    }

    #[inline]
    fn hopeless_hold(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        now_ms: u64,
    ) -> Option<Rejection> {
        if self.seating.has_roles() {
            return self.hopeless_composed(request, ask, now_ms);
        }
        match self.check_place_hold(request, ask) {
            Ok(_) => self.seating.hopeless_line(ask, &self.closed(ask)),
            Err(rejection @ Rejection::NotOnSale { .. }) => Some(rejection),
            Err(_) => None,
        }
    }

    /// Picks the places as `apply` would, and puts them back.
    #[cold]
    fn hopeless_composed(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        now_ms: u64,
    ) -> Option<Rejection> {
        use Rejection::*;
        match self.compose(request, ask, now_ms) {
            Ok((_, composed)) => {
                self.seating.give_up(composed.picked);
                None
            }
            Err(
                why @ (NotOnSale { .. }
                | SoldOut { .. }
                | SeatTaken { .. }
                | SeatBlocked { .. }
                | NotEnoughAdjacent { .. }),
            ) => Some(why),
            Err(_) => None,
        }
    }
}

//! Detects *hopeless* hold requests, which are certain to fail, so that the leader can reject them without a log entry.
//!
//! The check changes no state; it takes `&mut self` only for the best-available caches. It returns the rejection that
//! `apply` would return when seats are unavailable or the sale is not open. Every other or uncertain case goes through
//! the log. The caller must ensure that the state is current and that no command in flight can affect the result.

use onsale_core::bounds::TIME_MAX_MS;
use onsale_core::hold_request::PlaceHold;
use onsale_core::idempotency::Lookup;
use onsale_core::rejection::Rejection;

use crate::command::{Command, Request};
use crate::sale::Sale;

impl Sale {
    /// Returns the rejection that a `PlaceHold` is certain to get at `now_ms`: `SoldOut`, `NoSuchSeats`, `SeatTaken`,
    /// `SeatBlocked`, `NotEnoughAdjacent`, `EntryEnded`, `NoEntry` or `NotOnSale`. Returns `None` if the hold may
    /// succeed, a timer is due, the idempotency key may not be fresh, or the command is of another kind.
    pub fn early_rejection(&mut self, request: &Request<'_>, now_ms: u64) -> Option<Rejection> {
        let Command::PlaceHold(params) = &request.command else {
            return None;
        };
        let now_ms = self.now_ms.max(now_ms.min(TIME_MAX_MS));
        if self.due_ms <= now_ms || self.check_seller(request.partner).is_err() {
            return None;
        }
        // `apply` would first evict old keys, which could change the result of looking up this one.
        if self.idempotency.has_expired(now_ms) {
            return None;
        }
        let keys = &self.idempotency;
        if keys.lookup(request.partner, request.key, request.hash, now_ms) != Lookup::Fresh {
            return None;
        }
        // Some tickets might no longer admit anyone. Consider only those that do, or reject the hold for that reason.
        if self.calendar().may_lack_entry(now_ms) || self.entry_misses_event(now_ms) {
            let result = self.with_open_entry(self.hold_action(request.key), params, now_ms, |sale, params| {
                Ok(sale.hopeless_hold(request, params, now_ms))
            });
            return result.unwrap_or_else(Some);
        }
        self.hopeless_hold(request, params, now_ms)
    }

    #[inline]
    fn hopeless_hold(&mut self, request: &Request<'_>, params: &PlaceHold<'_>, now_ms: u64) -> Option<Rejection> {
        if self.seating.has_inventory() {
            return self.hopeless_composed(request, params, now_ms);
        }
        match self.check_place_hold(request, params) {
            Ok(_) => self.seating.first_line_rejection(params, &self.pricing().exclusions(params)),
            Err(rejection @ Rejection::NotOnSale { .. }) => Some(rejection),
            Err(_) => None,
        }
    }

    /// Handles events with passes, trips, tables or add-ons: picks the places as `apply` would, then releases them.
    #[cold]
    fn hopeless_composed(&mut self, request: &Request<'_>, params: &PlaceHold<'_>, now_ms: u64) -> Option<Rejection> {
        use Rejection::*;
        match self.compose(request, params, now_ms) {
            Ok((_, composed)) => {
                self.seating.cancel_pick(composed.picked);
                None
            }
            Err(
                rejection @ (NotOnSale { .. }
                | SoldOut { .. }
                | SeatTaken { .. }
                | SeatBlocked { .. }
                | NotEnoughAdjacent { .. }),
            ) => Some(rejection),
            Err(_) => None,
        }
    }
}

//! `HoldRenewal`: holds some or all of the places that a renewal offers, even before the sale opens.
//!
//! An offer has one hold at a time. A new one replaces the last, unless that is being paid for.

use onsale_core::change::Change;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, SeatRef};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::rejection::Rejection;

use super::renewal::{Offer, PURPOSE};
use crate::command::Request;
use crate::command::service::CommandResult;
use crate::event::on_sale::SaleAction;
use crate::holds::cart::CounterCart;
use crate::sale::Sale;
use crate::sale::parts::Seats;

impl Sale {
    /// Only the lines, seats and options of `cart` count.
    pub(crate) fn hold_renewal(
        &mut self,
        request: &Request<'_>,
        hold: HoldId,
        buyer: BuyerId,
        code: u128,
        cart: &CounterCart,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let cmd = PlaceHold {
            hold,
            buyer,
            ttl_ms: 0,
            lines: &cart.lines,
            seats: &cart.seats,
            sections: &[],
            token: None,
            options: Some(&cart.options),
        };
        self.seating.check_places(&cmd)?;
        let offer = self.check_renewal(code, self.now_ms)?;
        check_offered(offer, cart)?;
        let code = self.extensions.renewals.offers.period.code(offer.order);
        let earlier = self.extensions.renewals.offers.holds.get(&code).copied();
        let Some(old) = earlier.and_then(|id| self.seating.hold(id)) else {
            return self.hold_kept_seats(request, &cmd, code, changes);
        };
        let (id, partner) = (old.id, old.partner);
        self.commitments().check_unpinned_hold(id, partner)?;
        self.orders.check_no_open_payment(id)?;
        let held = self.seating.check_hold(id, partner)?;

        // A refusal must change nothing, so if the new hold fails now, the answer is a success without seats.
        self.release_held(held, changes);
        Ok(self.hold_kept_seats(request, &cmd, code, changes).unwrap_or_default())
    }

    fn hold_kept_seats(
        &mut self,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        code: u128,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let kept = cmd.seats.iter().filter(|seat| self.seats().is_kept_for_renewal(**seat));
        let mut kept = Vec::from_iter(kept.map(|seat| SeatRun { section: seat.section, count: 1, first: seat.seat }));
        kept.sort_unstable_by_key(|run| (run.section, run.first));
        let done = self.with_house_seats(&SeatRuns::from_slice(&kept), changes, |sale, changes| {
            let (terms, (picked, price)) = sale.with_open_entry(SaleAction::House, cmd, sale.now_ms, |sale, cmd| {
                let is_exempt = true;
                sale.pick_cart(request, cmd, &CounterCart::default(), is_exempt, None)
            })?;
            Ok(sale.hold_picked(request, cmd, terms, picked, price, changes))
        })?;
        let offers = self.renewal_offers_mut();
        if let Some(earlier) = offers.holds.insert(code, cmd.hold) {
            offers.orders.remove(&earlier);
        }
        offers.orders.insert(cmd.hold, None);
        Ok(done.seats)
    }
}

impl Seats<'_> {
    pub(crate) fn is_kept_for_renewal(self, seat: SeatRef) -> bool {
        self.seating.purposes().iter().any(|it| it.name == PURPOSE && it.contains(seat))
    }
}

fn check_offered(offer: &Offer, cart: &CounterCart) -> Result<(), Rejection> {
    let mut left = Vec::from_iter(offer.places.iter().map(|(seat, _)| *seat));
    let mut take = |seat: SeatRef| {
        let at = left.iter().position(|it| *it == seat);
        left.swap_remove(at.ok_or(Rejection::SeasonSeatsDiffer)?);
        Ok::<(), Rejection>(())
    };
    for line in &cart.lines {
        match *line {
            HoldLine::Seats { .. } => {}
            HoldLine::General { section, quantity } => {
                (0..quantity).try_for_each(|_| take(SeatRef { section, seat: 0 }))?;
            }
            HoldLine::BestAvailable { .. } => return Err(Rejection::SeasonSeatsDiffer),
        }
    }
    cart.seats.iter().copied().try_for_each(take)
}

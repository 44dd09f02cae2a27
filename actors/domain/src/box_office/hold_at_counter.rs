//! `HoldAtCounter`: staff fill or change a cart. No other channel can take its seats in between.
//!
//! Complimentary tickets and carts of only house seats (seats blocked for the venue's own use) are *exempt*: they
//! ignore the sale's opening, release batches, the waiting room, and the limits per hold and per buyer. Other carts
//! follow the rules of `PlaceHold`.

use onsale_core::change::Change;
use onsale_core::hold::Hold;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, SeatRef};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::Price;

use crate::command::Request;
use crate::command::service::CommandResult;
use crate::event::on_sale::SaleAction;
use crate::holds::cart::CounterCart;
use crate::sale::Sale;
use crate::sale::parts::Contacts;

impl Sale {
    pub(crate) fn hold_at_counter(
        &mut self,
        request: &Request<'_>,
        hold: HoldId,
        cart: &CounterCart,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        // A cart that replaces a live hold keeps that hold's ID and channel. `BuyerId(0)` is anonymous.
        let old = match cart.replaces.filter(|id| self.seating.hold(*id).is_some()) {
            Some(id) => Some(self.contacts().check_cart(id, request.partner)?.hold().clone()),
            None => None,
        };
        let request = &Request { channel: old.as_ref().map_or(request.channel, |old| old.channel), ..request.clone() };
        let cmd = PlaceHold {
            hold: old.as_ref().map_or(hold, |old| old.id),
            buyer: BuyerId(0),
            ttl_ms: 0,
            lines: &cart.lines,
            seats: &cart.seats,
            sections: &cart.sections,
            token: None,
            options: Some(&cart.options),
        };
        self.seating.check_places(&cmd)?;
        let run = |seat: &SeatRef| SeatRun { section: seat.section, count: 1, first: seat.seat };
        let mut named = Vec::from_iter(cart.seats.iter().map(run));
        named.sort_unstable_by_key(|run| (run.section, run.first));
        let house_seats = if cart.takes_house_seats { SeatRuns::from_slice(&named) } else { SeatRuns::default() };
        let is_reserved = old.as_ref().is_some_and(|old| self.contacts().is_within_reservation(old, cart, &named));

        // Temporarily unblock (*lend*) the named house seats. If no other seat is named, the cart has only house seats.
        self.with_house_seats(&house_seats, changes, |sale, changes| {
            let is_named = |line: &HoldLine| matches!(line, HoldLine::Seats { .. });
            let is_all_named = cart.lines.iter().all(is_named);
            let is_exempt =
                is_reserved || cart.is_complimentary || (is_all_named && sale.seating.without_lent(&named).is_empty());
            let mode = if is_reserved {
                SaleAction::Checkout
            } else if is_exempt {
                SaleAction::House
            } else {
                SaleAction::Counter
            };
            let pick = |sale: &mut Sale, old_price: Option<&Price>| {
                sale.with_open_entry(mode, &cmd, sale.now_ms, |sale, cmd| {
                    sale.pick_cart(request, cmd, cart, is_exempt, old_price)
                })
            };
            let Some(old) = &old else {
                let (terms, (picked, price)) = pick(sale, None)?;
                return Ok(sale.hold_picked(request, &cmd, terms, picked, price, changes).seats);
            };
            let done = sale.replace_contents(old, changes, |sale, old_price| Ok(pick(sale, old_price)?.1))?;
            // Each change restarts the hold's timer (a TTL of 0 means the default). A reservation keeps its deadline.
            if let Ok(held) = sale.seating.check_hold(old.id, old.partner)
                && let Ok(deadline_ms) = sale.seating.check_extension(&held, 0, sale.now_ms)
                && !sale.contacts().is_reservation(old)
            {
                sale.move_deadline(held, deadline_ms, changes);
            }
            Ok(done.seats)
        })
    }
}

impl Contacts<'_> {
    /// Returns whether a cart only drops tickets of a reservation (a cart kept under a customer's name, to be paid
    /// later) or changes their types, which is part of collecting it.
    fn is_within_reservation(self, old: &Hold, cart: &CounterCart, named: &[SeatRun]) -> bool {
        let mut places = named.to_vec();
        for line in &cart.lines {
            match *line {
                HoldLine::Seats { .. } => {}
                HoldLine::General { section, quantity } => places.push(SeatRun { section, count: quantity, first: 0 }),
                HoldLine::BestAvailable { .. } => return false,
            }
        }
        // Seats that were taken as complimentary must not be sold ahead of the public.
        let was_free = self.book.pricing().price_of_hold(old.id).is_some_and(|it| it.price.total == 0);
        let held = self.book.seating.check_hold(old.id, old.partner);
        self.is_reservation(old)
            && !was_free
            && !cart.is_complimentary
            && held.is_ok_and(|held| self.book.seating.check_partial_release(&held, &places).is_ok())
    }
}

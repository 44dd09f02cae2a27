//! `HoldAtCounter`: staff fill or change a cart. No other channel can take its seats in between.
//!
//! Complimentary tickets and carts of only house seats (seats blocked for the venue's own use) are *exempt*: they
//! ignore the sale's opening, release batches, the waiting room, and the limits per hold and per buyer. Other carts
//! follow the rules of `PlaceHold`.

use super::service::SeatsResult;
use super::{CategoryChoice, HoldLine, PlaceHold, Request};
use crate::change::Change;
use crate::hold::Hold;
use crate::ids::{BuyerId, ChannelId, HoldId, SeatRef};
use crate::orders::NewPrice;
use crate::outcome::{SeatRun, SeatRuns};
use crate::price::{Price, PurchaseOptions, TICKETS_MAX};
use crate::rejection::Rejection;
use crate::sale::{Sale, SaleAction};
use crate::seating::{LimitUsage, Picked, PickedTickets, SaleContext, Terms};

/// The contents of a cart. `lines` and `seats` are those of `PlaceHold`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CounterCart {
    /// The hold that gets these contents, and keeps its ID. If it has ended, a new one is placed.
    pub replaces: Option<HoldId>,
    pub lines: Vec<HoldLine>,
    pub seats: Vec<SeatRef>,
    pub options: PurchaseOptions,
    pub takes_house_seats: bool,
    pub is_complimentary: bool,
    /// The seller is the venue, which needs no waiting-room pass while the queue is empty.
    pub is_in_house: bool,
    /// The sections of the best-available lines. Needs `Feature::CounterSections`.
    pub sections: Vec<u16>,
}

stored!(CounterCart: replaces [139: 1 sections] lines seats options takes_house_seats is_complimentary is_in_house);
stored!(SeatRef: section seat);
stored!(HoldLine: 1 Seats { count }, 2 BestAvailable { quantity category section_count accessible split },
    3 General { section quantity });

stored_as! {
    CategoryChoice: |choice| pack(*choice), Some(unpack(choice));
}

/// Returns the stored form: the category, and whether cheaper ones are also accepted.
fn pack(choice: CategoryChoice) -> Option<(u16, bool)> {
    match choice {
        CategoryChoice::Any => None,
        CategoryChoice::Exactly(category) => Some((category, false)),
        CategoryChoice::AtMost(category) => Some((category, true)),
    }
}

fn unpack(choice: Option<(u16, bool)>) -> CategoryChoice {
    match choice {
        None => CategoryChoice::Any,
        Some((category, false)) => CategoryChoice::Exactly(category),
        Some((category, true)) => CategoryChoice::AtMost(category),
    }
}

impl Sale {
    pub(super) fn hold_at_counter(
        &mut self,
        request: &Request<'_>,
        hold: HoldId,
        cart: &CounterCart,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        // A cart that replaces a live hold keeps that hold's ID and channel. Counter buyers are anonymous
        // (`BuyerId(0)`).
        let old = match cart.replaces.filter(|id| self.seating.hold(*id).is_some()) {
            Some(id) => Some(self.check_cart(id, request.partner)?.hold().clone()),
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
        let is_reserved = old.as_ref().is_some_and(|old| self.is_within_reservation(old, cart, &named));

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
                sale.with_open_entry_for(mode, &cmd, sale.now_ms, |sale, cmd| {
                    sale.pick_cart(request, cmd, cart, is_exempt, old_price)
                })
            };
            let Some(old) = &old else {
                let (terms, picked) = pick(sale, None)?;
                let done = sale.hold_picked(request, &cmd, terms, picked, changes);
                return Ok(done.seats);
            };
            let done = sale.replace_contents(old, changes, |sale, old_price| Ok(pick(sale, old_price)?.1))?;
            // Each change restarts the hold's timer (a TTL of 0 means the default). A reservation keeps its deadline.
            if let Ok(held) = sale.seating.check_hold(old.id, old.partner)
                && let Ok(deadline_ms) = sale.seating.check_extension(&held, 0, sale.now_ms)
                && !sale.is_reservation(old)
            {
                sale.move_deadline(held, deadline_ms, changes);
            }
            Ok(done.seats)
        })
    }

    /// Returns whether a cart only drops tickets of a reservation (a cart kept under a customer's name, to be paid
    /// later) or changes their types, which is part of collecting it.
    fn is_within_reservation(&self, old: &Hold, cart: &CounterCart, named: &[SeatRun]) -> bool {
        let mut places = named.to_vec();
        for line in &cart.lines {
            match *line {
                HoldLine::Seats { .. } => {}
                HoldLine::General { section, quantity } => places.push(SeatRun { section, count: quantity, first: 0 }),
                HoldLine::BestAvailable { .. } => return false,
            }
        }
        // Seats that were taken as complimentary must not be sold ahead of the public.
        let priced = self.price_of_hold(old.id);
        let was_free = priced.is_some_and(|it| it.price.total == 0);
        let held = self.seating.check_hold(old.id, old.partner);
        self.is_reservation(old)
            && !was_free
            && !cart.is_complimentary
            && held.is_ok_and(|held| self.seating.check_partial_release(&held, &places).is_ok())
    }

    pub(super) fn pick_cart(
        &mut self,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        cart: &CounterCart,
        is_exempt: bool,
        old_price: Option<&Price>,
    ) -> Result<(Terms, (Picked, Option<NewPrice>)), Rejection> {
        let (partner, channel) = (request.partner, request.channel);
        // An exempt cart may exceed the limit per hold, up to the most tickets that can be priced.
        let terms = match self.seating.check_composed_terms(cmd, channel, self.now_ms) {
            Err(Rejection::TooManySeats { asked, .. }) if is_exempt && asked as usize <= TICKETS_MAX => {
                Terms { seats: asked, ttl_ms: self.seating.default_ttl_ms(channel) }
            }
            checked => checked?,
        };
        // A counter must not jump the queue: only the venue itself may sell, and only while nobody is waiting.
        let room = self.room().filter(|_| terms.seats > 0 || !self.is_linked_hold(cmd.hold));
        if !is_exempt && room.is_some_and(|room| !cart.is_in_house || room.visitor_counts().waiting > 0) {
            return Err(Rejection::QueueRequired);
        }
        if !is_exempt {
            self.check_kept_standing(cmd.lines)?;
        }
        // A ticket can span several places, and `heads` has the first of each. `weight` counts both tickets and places.
        let PickedTickets { picked, heads, trip, weight } = self.pick_places(cmd, channel, is_exempt)?;
        // Zero tickets skips the buyer's limit. The places still count against the channel's quota.
        let tickets = if is_exempt { 0 } else { weight.tickets };
        let usage = LimitUsage { tickets, ..weight };
        let limits = self.seating.check_limits(partner, cmd.buyer, channel, usage);
        let priced = limits.and_then(|()| {
            if cart.is_complimentary {
                let prices = self.orders.prices();
                return prices.map(|prices| prices.complimentary(&cart.options, &heads, self.now_ms)).transpose();
            }
            // A changed cart keeps its earlier prices, unless it was complimentary.
            let old_price = old_price.filter(|price| price.total > 0);
            self.price_replacing(old_price, request, cmd, |_, places| *places = heads, trip)
        });
        match priced {
            Ok(price) => Ok((terms, (picked, price))),
            Err(rejection) => {
                self.seating.cancel_pick(picked);
                Err(rejection)
            }
        }
    }

    fn pick_places(
        &mut self,
        cmd: &PlaceHold<'_>,
        channel: ChannelId,
        is_exempt: bool,
    ) -> Result<PickedTickets, Rejection> {
        let closed = self.exclusions(cmd);
        if !self.seating.has_inventory() {
            let picked = self.seating.pick(cmd, &closed)?;
            let heads = self.seating.places(cmd, &picked);
            return Ok(PickedTickets { weight: LimitUsage::from_seats(heads.len() as u32), picked, heads, trip: None });
        }
        let mut context = SaleContext { channel: (!is_exempt).then_some(channel), now_ms: self.now_ms };
        let spare = self.spare_for_hold(cmd.hold);
        loop {
            match self.seating.compose(cmd, &closed, context, &spare) {
                // An exempt cart may take places that go on sale later, so retry as of that time.
                Err(Rejection::SectionNotOnSale { from_ms, .. }) if is_exempt && from_ms > context.now_ms => {
                    context.now_ms = from_ms
                }
                composed => return composed,
            }
        }
    }
}

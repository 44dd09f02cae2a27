//! Picks and prices the seats of a cart at the counter, or of a season ticket's renewal.

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{ChannelId, HoldId, SeatRef};
use onsale_core::orders::NewPrice;
use onsale_core::price::{Price, PurchaseOptions, TICKETS_MAX};
use onsale_core::rejection::Rejection;
use onsale_core::seating::{LimitUsage, Picked, PickedTickets, SaleContext, Terms};
use onsale_core::stored;

use crate::command::Request;
use crate::sale::Sale;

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

impl Sale {
    /// An exempt cart ignores the waiting room, the limits per hold and per buyer, and the places kept for renewals.
    /// `old_price` is that of the hold which the cart replaces.
    pub(crate) fn pick_cart(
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
        let room = self.room().filter(|_| terms.seats > 0 || !self.ticket_book().is_linked_hold(cmd.hold));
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
        let closed = self.pricing().exclusions(cmd);
        if !self.seating.has_inventory() {
            let picked = self.seating.pick(cmd, &closed)?;
            let heads = self.seating.places(cmd, &picked);
            return Ok(PickedTickets { weight: LimitUsage::from_seats(heads.len() as u32), picked, heads, trip: None });
        }
        let mut context = SaleContext { channel: (!is_exempt).then_some(channel), now_ms: self.now_ms };
        let spare = self.ticket_book().spare_for_hold(cmd.hold);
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

//! Reads of one event of a season, which any node can send to that event's leader.

use onsale_core::ids::{HoldId, OrderId, SeatRef};
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::{stored, stored_empty};

use super::renewal::{BATCH_MAX, Offer, Period};
use crate::event::queries::EventQuery;
use crate::orders::season_part::{Season, SeasonStatus};
use crate::sale::Sale;

pub struct GetOverview;

pub struct Overview {
    /// The event is cancelled, or its sale has closed.
    pub is_over: bool,
    pub shows_season_code: bool,
    pub renewal: Period,
    pub offered: u32,
    pub renewed: u32,
}

stored_empty!(GetOverview);

stored!(Overview: is_over shows_season_code renewal offered renewed);

impl EventQuery for GetOverview {
    const NUMBER: u32 = 120;
    type Output = Overview;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<Overview, Rejection> {
        let offers = &sale.extensions.renewals.offers;
        Ok(Overview {
            is_over: sale.phase() == Phase::Closed || sale.is_event_cancelled(),
            shows_season_code: sale.options().shows_season_code,
            renewal: offers.period.clone(),
            offered: offers.all.len() as u32,
            renewed: offers.holds.keys().filter(|it| sale.is_renewed(**it)).count() as u32,
        })
    }
}

/// Describes the event's part of a season ticket whose hold or order has this ID.
pub struct GetPart {
    pub id: u128,
}

pub struct EventPart {
    pub season: Option<Season>,
    pub places: Vec<SeatRef>,
    pub total: i64,
    pub currency: String,
}

stored!(GetPart: id);
stored!(EventPart: season places total currency);

impl EventQuery for GetPart {
    const NUMBER: u32 = 121;
    type Output = EventPart;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<EventPart, Rejection> {
        let (hold, order) = (HoldId(self.id), OrderId(self.id));
        let (places, priced) = match (sale.hold(hold), sale.tickets(order)) {
            (Some(held), _) => (sale.places_of(&sale.primary_places(&held.seats)).collect(), sale.price_of_hold(hold)),
            (None, Ok(tickets)) => (tickets.iter().map(|it| it.place).collect(), sale.price_of_order(order)),
            (None, Err(_)) => (Vec::new(), None),
        };
        Ok(EventPart {
            season: sale.season(order).cloned(),
            places,
            total: priced.as_ref().map_or(0, |it| it.price.total),
            currency: priced.map(|it| it.price_list.list.currency.clone()).unwrap_or_default(),
        })
    }
}

/// Lists the season tickets among a page of orders, and returns the number at which the next page starts.
/// A ticket that has been returned has no places.
pub struct ListHolders {
    pub from: u32,
}

pub struct Holder {
    pub offer: Offer,
    pub has_email: bool,
}

stored!(ListHolders: from);
stored!(Holder: offer has_email);

impl EventQuery for ListHolders {
    const NUMBER: u32 = 122;
    type Output = (Vec<Holder>, Option<u32>);

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<Self::Output, Rejection> {
        let mut numbers = self.from..sale.orders_placed();
        let holders = numbers.by_ref().take(BATCH_MAX).filter_map(|number| {
            let order = sale.nth_order(number)?;
            let is_sold = sale.season(order)?.standing == SeasonStatus::Sold;
            let tickets = if sale.is_paid(order) { sale.tickets(order).ok().filter(|_| is_sold)? } else { Vec::new() };
            let places = tickets.iter().map(|it| (it.place, sale.ticket_class(it).kind.to_owned()));
            Some(Holder {
                offer: Offer { order, places: places.collect() },
                has_email: sale.contact(order).is_some_and(|it| it.tags.mail != 0),
            })
        });
        Ok((holders.collect(), numbers.next()))
    }
}

/// Returns the seats of these offers that cannot be kept, because somebody else has them.
pub struct FindUnavailable {
    pub offers: Vec<Offer>,
}

stored!(FindUnavailable: offers);

impl EventQuery for FindUnavailable {
    const NUMBER: u32 = 123;
    type Output = Vec<SeatRef>;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<Vec<SeatRef>, Rejection> {
        let period = &sale.extensions.renewals.offers.period;
        let open = self.offers.iter().filter(|it| !sale.is_renewed(period.code(it.order)));
        Ok(Vec::from_iter(open.flat_map(|it| &it.places).map(|(seat, _)| *seat).filter(|seat| {
            sale.seating.is_seated(seat.section)
                && !sale.is_seat_available(*seat)
                && !sale.seats().is_kept_for_renewal(*seat)
        })))
    }
}

/// Returns the offer of a renewal code, and its deadline.
pub struct GetRenewal {
    pub code: u128,
}

stored!(GetRenewal: code);

impl EventQuery for GetRenewal {
    const NUMBER: u32 = 124;
    type Output = (Offer, u64);

    fn run(&self, sale: &Sale, now_ms: u64) -> Result<(Offer, u64), Rejection> {
        let mut offer = sale.check_renewal(self.code, now_ms)?.clone();
        offer.places.retain(|(place, _)| !sale.is_retired(*place));
        if offer.places.is_empty() {
            return Err(Rejection::UnknownOrder);
        }
        Ok((offer, sale.extensions.renewals.offers.period.until_ms))
    }
}

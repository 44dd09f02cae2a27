//! Adds the seats' printed names to responses and errors. A `Place` is a seat, or several tickets of a section.

use futures::future::BoxFuture;
use onsale_api::problem::Problem;
use onsale_api::responses;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::outcome::SeatRun;
use onsale_domain::sale::HoldLookup;
use onsale_plan::names::{Named, SeatRange, seat_names};
use onsale_proto::channel::v1::SeatMap;

use crate::LocalNode;
use crate::commands::Executed;

/// The most runs of seats that the response to a command names.
const PLACES_MAX: usize = 100;

impl LocalNode {
    pub fn with_places(&self, Executed { applied, seats }: Executed) -> BoxFuture<'_, responses::Applied> {
        Box::pin(async move {
            let sale = SaleId(applied.event_id);
            responses::Applied { places: truncate(self.places(sale, seats.as_slice()).await), ..applied }
        })
    }

    /// Names the seats that an order has or had, if this node has a replica of the event.
    pub fn places_of_order(&self, sale: SaleId, order: OrderId) -> BoxFuture<'_, Vec<responses::Place>> {
        Box::pin(async move {
            let Some(handle) = self.router().sales.get(sale) else {
                return Vec::new();
            };
            match handle.order(order).await {
                Ok(Some(order)) => self.places(sale, order.seats.as_slice()).await,
                _ => Vec::new(),
            }
        })
    }

    /// Names the seats of an active or confirmed hold, if this node has a replica of the event.
    pub fn places_of_hold(&self, sale: SaleId, hold: HoldId) -> BoxFuture<'_, Vec<responses::Place>> {
        Box::pin(async move {
            let Some(handle) = self.router().sales.get(sale) else {
                return Vec::new();
            };
            match handle.hold(hold).await {
                Ok(HoldLookup::Held(held)) => self.places(sale, held.seats.as_slice()).await,
                Ok(HoldLookup::Ordered(order)) => self.places(sale, order.seats.as_slice()).await,
                _ => Vec::new(),
            }
        })
    }

    /// Names seats from this node's copy of the plan. Returns nothing if there is no copy.
    async fn places(&self, sale: SaleId, runs: &[SeatRun]) -> Vec<responses::Place> {
        self.read_layout(sale).await.map(|layout| places(&layout.map, runs)).unwrap_or_default()
    }
}

pub fn truncate(mut places: Vec<responses::Place>) -> Vec<responses::Place> {
    places.truncate(PLACES_MAX);
    places
}

/// Names seats, a row at a time.
pub fn places(map: &SeatMap, runs: &[SeatRun]) -> Vec<responses::Place> {
    let rows = runs.iter().flat_map(|run| {
        let seats = SeatRange { section: run.section, first: run.first, count: run.count.into() };
        seat_names(map, seats)
    });
    let place = |run: Named<'_>| responses::Place {
        section: run.section.into(),
        row: run.row.into(),
        first: run.first.into(),
        last: run.last.into(),
        count: run.count,
        name: run.to_string(),
    };
    rows.map(place).collect()
}

/// Adds the printed name of the seat to an error that identifies one by its index.
pub fn with_seat_name(problem: Problem, map: &SeatMap) -> Problem {
    let number = |name: &str| problem.in_the_way.get(name)?.parse::<u32>().ok();
    let (Some(section), Some(first)) = (number("section"), number("seat")) else {
        return problem;
    };
    let seats = SeatRange { section: u16::try_from(section).unwrap_or(u16::MAX), first, count: 1 };
    match seat_names(map, seats).first() {
        Some(seat) => problem.with("seat_name", seat.to_string()),
        None => problem,
    }
}

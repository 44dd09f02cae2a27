//! Seats off sale and on again, and the names by which operators say and read which seats are meant.

use domain::command::Command;
use domain::ids::{HoldId, IdempotencyKey, OrderId, SaleId};
use domain::outcome::SeatRun;
use domain::sale::HoldNow;
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::Problem;
use onsale_api::requests::SeatList;
use onsale_api::responses;
use plan::names::{Numbered, named};
use proto::channel::v1::SeatMap;

use crate::Admin;
use crate::commands::Carried;

/// Rows that an answer to a command names at most.
const PLACES_MAX: usize = 100;

impl Admin {
    /// Takes free seats off sale.
    pub async fn block(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        list: SeatList,
    ) -> Answer<responses::Applied> {
        let purpose = list.purpose()?;
        list.check()?;
        let map = self.read_layout(event_id).await?.map;
        let seats = &list.into_domain(&map)?;
        let block = match &purpose {
            Some(purpose) => Command::BlockSeatsFor { purpose, seats },
            None => Command::BlockSeats { seats },
        };
        self.command_on_seats(event_id, key, block, &map).await
    }

    /// Puts blocked seats back on sale: those named, or all that are kept for a purpose.
    pub async fn unblock(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        list: SeatList,
    ) -> Answer<responses::Applied> {
        let purpose = list.purpose()?;
        match &purpose {
            Some(_) if !list.is_empty() => {
                let why = "purpose: selects all seats blocked for that purpose, so it cannot be \
                     combined with a list of seats";
                return Err(Problem::bad_request(why).into());
            }
            Some(_) => {}
            None => list.check()?,
        }
        let map = self.read_layout(event_id).await?.map;
        let seats = match &purpose {
            Some(_) => Vec::new(),
            None => list.into_domain(&map)?,
        };
        let unblock = match &purpose {
            Some(purpose) => Command::UnblockPurpose { purpose },
            None => Command::UnblockSeats { seats: &seats },
        };
        self.command_on_seats(event_id, key, unblock, &map).await
    }

    /// Has the sale decide; names the seats that changed, or the one that is in the way.
    async fn command_on_seats(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        command: Command<'_>,
        map: &SeatMap,
    ) -> Answer<responses::Applied> {
        match self.carry_out(event_id, key, command).await {
            Ok(Carried { applied, seats }) => Ok(responses::Applied {
                places: first(places(map, seats.as_slice())),
                ..applied
            }),
            Err(Refusal::Problem(problem)) => Err(with_name(problem, map).into()),
            Err(elsewhere) => Err(elsewhere),
        }
    }

    /// Adds the names of the seats to what was done.
    pub async fn with_places(&self, Carried { applied, seats }: Carried) -> responses::Applied {
        let sale = SaleId(applied.event_id);
        responses::Applied {
            places: first(self.places(sale, seats.as_slice()).await),
            ..applied
        }
    }

    /// Names the seats that an order has or had, if this node carries the event.
    pub(crate) async fn places_of_order(
        &self,
        sale: SaleId,
        order: OrderId,
    ) -> Vec<responses::Place> {
        let Some(handle) = self.parts.place.sales.get(sale) else {
            return Vec::new();
        };
        match handle.order(order).await {
            Ok(Some(order)) => self.places(sale, order.seats.as_slice()).await,
            _ => Vec::new(),
        }
    }

    /// Names the seats of a hold that lives or was paid, if this node carries the event.
    pub(crate) async fn places_of_hold(&self, sale: SaleId, hold: HoldId) -> Vec<responses::Place> {
        let Some(handle) = self.parts.place.sales.get(sale) else {
            return Vec::new();
        };
        match handle.hold(hold).await {
            Ok(HoldNow::Held(held)) => self.places(sale, held.seats.as_slice()).await,
            Ok(HoldNow::Ordered(order)) => self.places(sale, order.seats.as_slice()).await,
            _ => Vec::new(),
        }
    }

    /// Names seats by this node's copy of the plan; none where it has none.
    async fn places(&self, sale: SaleId, runs: &[SeatRun]) -> Vec<responses::Place> {
        match self.read_layout(sale.0).await {
            Ok(layout) => places(&layout.map, runs),
            Err(_) => Vec::new(),
        }
    }
}

/// Leaves as many names as the answer to a command may list.
fn first(mut places: Vec<responses::Place>) -> Vec<responses::Place> {
    places.truncate(PLACES_MAX);
    places
}

/// Names seats, a row at a time.
pub(crate) fn places(map: &SeatMap, runs: &[SeatRun]) -> Vec<responses::Place> {
    let named = runs.iter().flat_map(|run| {
        let seats = Numbered {
            section: run.section,
            first: run.first,
            count: run.count.into(),
        };
        named(map, seats)
    });
    let place = |named: plan::names::Named<'_>| responses::Place {
        section: named.section.into(),
        row: named.row.into(),
        first: named.first.into(),
        last: named.last.into(),
        count: named.count,
        name: named.to_string(),
    };
    named.map(place).collect()
}

/// A refusal that counts a seat from 0 says what is printed on it, too.
pub fn with_name(problem: Problem, map: &SeatMap) -> Problem {
    let number = |name: &str| problem.in_the_way.get(name)?.parse::<u32>().ok();
    let (Some(section), Some(first)) = (number("section"), number("seat")) else {
        return problem;
    };
    let seats = Numbered {
        section: u16::try_from(section).unwrap_or(u16::MAX),
        first,
        count: 1,
    };
    let name = named(map, seats).first().map(|seat| seat.to_string());
    match name {
        Some(name) => problem.with("seat_name", name),
        None => problem,
    }
}

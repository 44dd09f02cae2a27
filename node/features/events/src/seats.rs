//! Lets staff take seats off sale (block them), optionally for a named purpose, and put them back.

use onsale_admin::commands::Executed;
use onsale_admin::places::{places, truncate, with_seat_name};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::events::seats::{BlockSeats, UnblockSeats};
use onsale_api::problem::Problem;
use onsale_api::requests::SeatList;
use onsale_api::responses::Applied;
use onsale_core::ids::{IdempotencyKey, SaleId, SeatRef};
use onsale_core::outcome::SeatRun;
use onsale_domain::command::Command;
use onsale_proto::channel::v1::SeatMap;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::block_seats);
    routes.add(EventAdmin::unblock_seats);
}

pub fn seats_in(runs: &[SeatRun]) -> impl Iterator<Item = SeatRef> {
    runs.iter().flat_map(|run| {
        let section = run.section;
        (run.first..run.first + u32::from(run.count)).map(move |seat| SeatRef { section, seat })
    })
}

/// Looks a seat up in a bitmap with one bit per seat, lowest bit first.
pub(crate) fn has_seat(bitmap: &[u8], seat: u32) -> bool {
    bitmap.get(seat as usize / 8).is_some_and(|byte| (byte >> (seat % 8)) & 1 == 1)
}

impl EventAdmin {
    async fn block_seats(&self, call: &Call, BlockSeats { event_id, body }: BlockSeats) -> Answer<Applied> {
        self.block(event_id, call.key, body).await
    }

    async fn unblock_seats(&self, call: &Call, UnblockSeats { event_id, body }: UnblockSeats) -> Answer<Applied> {
        self.unblock(event_id, call.key, body).await
    }

    pub(crate) async fn block(&self, event_id: SaleId, key: IdempotencyKey, list: SeatList) -> Answer<Applied> {
        let purpose = list.purpose()?;
        list.check()?;
        let map = self.node.read_layout(event_id).await?.map;
        let seats = &list.into_domain(&map)?;
        let block = match &purpose {
            Some(purpose) => Command::BlockSeatsFor { purpose, seats },
            None => Command::BlockSeats { seats },
        };
        self.command_on_seats(event_id, key, block, &map).await
    }

    /// Puts blocked seats back on sale: either the listed ones, or all that are blocked for a purpose.
    pub(crate) async fn unblock(&self, event_id: SaleId, key: IdempotencyKey, list: SeatList) -> Answer<Applied> {
        let purpose = list.purpose()?;
        match &purpose {
            Some(_) if !list.is_empty() => {
                let reason = "purpose: selects all seats blocked for that purpose, so it cannot be \
                     combined with a list of seats";
                return Err(Problem::bad_request(reason).into());
            }
            Some(_) => {}
            None => list.check()?,
        }
        let map = self.node.read_layout(event_id).await?.map;
        let seats = if purpose.is_some() { Vec::new() } else { list.into_domain(&map)? };
        let unblock = match &purpose {
            Some(purpose) => Command::UnblockPurpose { purpose },
            None => Command::UnblockSeats { seats: &seats },
        };
        self.command_on_seats(event_id, key, unblock, &map).await
    }

    /// Runs a command. The result names the seats that changed, or the seat that caused a rejection.
    async fn command_on_seats(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        command: Command<'_>,
        map: &SeatMap,
    ) -> Answer<Applied> {
        match self.node.command_with_seats(event_id, key, command).await {
            Ok(Executed { applied, seats }) => {
                Ok(Applied { places: truncate(places(map, seats.as_slice())), ..applied })
            }
            Err(Refusal::Problem(problem)) => Err(with_seat_name(problem, map).into()),
            Err(redirect) => Err(redirect),
        }
    }
}

//! What a visitor is told of their place: the room's own words, the flow, and the truth about the
//! stock left.

use actors::sale::RoomView;
use domain::ids::PartnerId;
use domain::rejection::Phase;
use domain::waiting_room::{Status, Turn};
use onsale_engine::wait_times::forecast::Flow;
use proto::channel::v1::{Place, VisitorPhase};

/// Below so many who have bought or gone the demand of those ahead is anybody's guess.
const SEEN_LEAST: u64 = 50;

/// A visitor of another partner is none.
pub fn place(
    room: &RoomView,
    flow: Option<Flow>,
    reader: PartnerId,
    status: Option<Status>,
) -> Place {
    let Some(status) = status.filter(|status| status.partner == reader) else {
        return Place {
            phase: VisitorPhase::Unknown.into(),
            ..Place::default()
        };
    };
    let mut told = Place {
        number: status.number,
        lane: status.lane.into(),
        rank: status.rank,
        party_size: status.party.into(),
        ..Place::default()
    };
    let phase = match status.turn {
        Turn::Lobby if room.sale_phase == Phase::Closed => VisitorPhase::Closed,
        Turn::Lobby => {
            told.opens_at_ms = room.open_at_ms;
            VisitorPhase::Lobby
        }
        Turn::Waiting {
            place,
            ahead,
            before,
            passed_with,
        } => {
            told.place = Some(place);
            told.ahead = Some(ahead);
            told.passed_over_with = passed_with.map(u32::from);
            told.paused = is_paused(room);
            let wait = flow
                .filter(|_| !told.paused)
                .and_then(|flow| flow.wait_ms(before));
            told.wait_ms = wait.map(|(mean, _)| mean);
            told.wait_p90_ms = wait.map(|(_, p90)| p90);
            told.out_of_reach = reach(room).is_some_and(|reach| u64::from(before) >= reach);
            waiting(room)
        }
        Turn::Admitted {
            ends_ms,
            tickets_left,
        } => {
            told.pass_ends_ms = ends_ms;
            told.tickets_left = tickets_left.into();
            told.tickets_max = room.pass_tickets.into();
            told.pass_from_ms = ends_ms.saturating_sub(room.pass_life_ms.into());
            VisitorPhase::Admitted
        }
        Turn::Served => VisitorPhase::Served,
        Turn::Expired => VisitorPhase::Expired,
        Turn::Left => VisitorPhase::Left,
        Turn::Removed { reason } => {
            told.removal_reason = reason;
            VisitorPhase::Removed
        }
    };
    told.phase = phase.into();
    told
}

fn waiting(room: &RoomView) -> VisitorPhase {
    if room.sale_phase == Phase::Closed {
        VisitorPhase::Closed
    } else if room.is_sold_out() {
        VisitorPhase::SoldOut
    } else if room.census.released == 0 {
        VisitorPhase::Shuffled
    } else {
        VisitorPhase::Waiting
    }
}

pub fn is_paused(room: &RoomView) -> bool {
    room.is_paused || room.sale_phase == Phase::Paused
}

/// Returns for how many waiting visitors the tickets will last, if they buy as those before them did.
pub fn reach(room: &RoomView) -> Option<u64> {
    let census = room.census;
    let seen = census.released.saturating_sub(census.at_the_desk);
    let taken = u64::from(room.sold) + u64::from(room.held);
    if seen < SEEN_LEAST || taken == 0 {
        return None;
    }
    let left = u64::from(room.free) + u64::from(room.held) + u64::from(room.later);
    let visitors = (left + 1).saturating_mul(seen).div_ceil(taken);
    // Those who have a pass come first.
    Some(visitors.saturating_sub(census.at_the_desk))
}

/// Nothing changes any more for who is told this.
pub fn is_last(place: &Place) -> bool {
    matches!(
        place.phase(),
        VisitorPhase::Served
            | VisitorPhase::Expired
            | VisitorPhase::Left
            | VisitorPhase::Removed
            | VisitorPhase::Closed
    )
}

#[cfg(test)]
mod tests {
    use domain::waiting_room::Census;
    use onsale_engine::example::open_room;

    use super::*;

    fn room() -> RoomView {
        RoomView {
            census: Census {
                joined: 1_000,
                waiting: 800,
                released: 200,
                at_the_desk: 100,
                ..Census::default()
            },
            ..open_room()
        }
    }

    /// In a lane that is one of three of the same weight.
    fn waits(room: &RoomView, before: u32) -> Place {
        let status = Status {
            number: 5,
            partner: PartnerId(1),
            lane: 0,
            rank: 5,
            party: 4,
            turn: Turn::Waiting {
                place: 300,
                ahead: before / 3,
                before,
                passed_with: Some(3),
            },
        };
        let flow = Flow {
            mean: 10.0,
            slow: 5.0,
        };
        place(room, Some(flow), PartnerId(1), Some(status))
    }

    #[test]
    fn the_stock_left_is_told_truthfully() {
        // 100 have come and taken 200 seats, 100 are at the desk: 600 are left for 300 visitors.
        assert!(!waits(&room(), 199).out_of_reach);
        assert!(waits(&room(), 201).out_of_reach);
        let told = waits(&room(), 1);
        assert_eq!((told.party_size, told.passed_over_with), (4, Some(3)));
        let gone = RoomView {
            free: 0,
            held: 0,
            sold: 700,
            ..room()
        };
        assert_eq!(waits(&gone, 1).phase(), VisitorPhase::SoldOut);
        let early = RoomView {
            census: Census {
                at_the_desk: 180,
                ..room().census
            },
            ..room()
        };
        assert!(!waits(&early, 700).out_of_reach, "too few have been seen");
        let closed = RoomView {
            sale_phase: Phase::Closed,
            ..room()
        };
        let told = waits(&closed, 1);
        assert_eq!(told.phase(), VisitorPhase::Closed);
        assert!(is_last(&told));
    }

    #[test]
    fn a_batch_to_come_is_stock_that_is_left() {
        let between_batches = RoomView {
            free: 0,
            held: 0,
            sold: 200,
            later: 600,
            ..room()
        };
        let told = waits(&between_batches, 199);
        assert_eq!(
            (told.phase(), told.out_of_reach),
            (VisitorPhase::Waiting, false)
        );
        assert!(waits(&between_batches, 201).out_of_reach);
    }

    #[test]
    fn the_wait_is_for_all_who_come_in_before() {
        let told = waits(&room(), 300);
        assert_eq!(told.ahead, Some(100));
        assert_eq!(
            (told.wait_ms, told.wait_p90_ms),
            (Some(30_000), Some(60_000))
        );
    }

    #[test]
    fn paused_room_promises_no_wait() {
        let place = waits(
            &RoomView {
                is_paused: true,
                ..room()
            },
            300,
        );
        assert_eq!((place.paused, place.wait_ms), (true, None));
    }

    #[test]
    fn a_stranger_is_told_nothing() {
        let status = Status {
            number: 5,
            partner: PartnerId(1),
            lane: 0,
            rank: 5,
            party: 1,
            turn: Turn::Served,
        };
        let told = place(&room(), None, PartnerId(2), Some(status));
        assert_eq!(told.phase(), VisitorPhase::Unknown);
        assert_eq!(told.number, 0);
        assert_eq!(place(&room(), None, PartnerId(2), None), told);
    }
}

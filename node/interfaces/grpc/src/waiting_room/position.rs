//! Builds the queue position (`Place`) that a visitor sees: their phase, the estimated wait, and whether the remaining
//! tickets are likely to last.
//!
//! In a room's `census`, `released` counts all visitors admitted so far, and `active` those still checking out.

use onsale_actors::sale::RoomView;
use onsale_core::ids::PartnerId;
use onsale_core::rejection::Phase;
use onsale_core::waiting_room::{QueueState, Status};
use onsale_engine::wait_times::forecast::AdmissionRate;
use onsale_proto::channel::v1::{Place, VisitorPhase};

/// Demand is not estimated until this many admitted visitors have bought or left.
const SAMPLE_MIN: u64 = 50;

/// Builds a visitor's position. Another partner's visitor is reported as unknown.
pub fn place(room: &RoomView, rate: Option<AdmissionRate>, reader: PartnerId, status: Option<Status>) -> Place {
    let Some(status) = status.filter(|status| status.partner == reader) else {
        return Place { phase: VisitorPhase::Unknown.into(), ..Place::default() };
    };
    let mut message = Place {
        number: status.number,
        lane: status.lane.into(),
        rank: status.rank,
        party_size: status.party.into(),
        ..Place::default()
    };
    let phase = match status.turn {
        QueueState::Lobby if room.sale_phase == Phase::Closed => VisitorPhase::Closed,
        QueueState::Lobby => {
            message.opens_at_ms = room.open_at_ms;
            VisitorPhase::Lobby
        }
        QueueState::Waiting { place, ahead, before, passed_with } => {
            // `ahead` counts the visitors in front in the same lane, and `before` those in all lanes.
            message.place = Some(place);
            message.ahead = Some(ahead);
            message.passed_over_with = passed_with.map(u32::from);
            message.paused = is_paused(room);
            let wait = rate.filter(|_| !message.paused).and_then(|rate| rate.wait_ms(before));
            message.wait_ms = wait.map(|(mean, _)| mean);
            message.wait_p90_ms = wait.map(|(_, p90)| p90);
            message.out_of_reach = servable_visitors(room).is_some_and(|reach| u64::from(before) >= reach);
            waiting_phase(room)
        }
        QueueState::Admitted { ends_ms, tickets_left } => {
            message.pass_ends_ms = ends_ms;
            message.tickets_left = tickets_left.into();
            message.tickets_max = room.pass_tickets.into();
            message.pass_from_ms = ends_ms.saturating_sub(room.pass_ttl_ms.into());
            VisitorPhase::Admitted
        }
        QueueState::Served => VisitorPhase::Served,
        QueueState::Expired => VisitorPhase::Expired,
        QueueState::Left => VisitorPhase::Left,
        QueueState::Removed { reason } => {
            message.removal_reason = reason;
            VisitorPhase::Removed
        }
    };
    message.phase = phase.into();
    message
}

fn waiting_phase(room: &RoomView) -> VisitorPhase {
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
pub(crate) fn servable_visitors(room: &RoomView) -> Option<u64> {
    let census = room.census;
    let finished = census.released.saturating_sub(census.active);
    let taken = u64::from(room.sold) + u64::from(room.held);
    if finished < SAMPLE_MIN || taken == 0 {
        return None;
    }
    // Held tickets may come back, and `later` counts batches that are not on sale yet.
    let left = u64::from(room.free) + u64::from(room.held) + u64::from(room.later);
    let visitors = (left + 1).saturating_mul(finished).div_ceil(taken);
    // Admitted visitors who are still checking out come first.
    Some(visitors.saturating_sub(census.active))
}

/// Returns whether the position can no longer change.
pub fn is_final(place: &Place) -> bool {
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
    use onsale_core::waiting_room::VisitorCounts;
    use onsale_engine::example::open_room;

    use super::*;

    fn room() -> RoomView {
        RoomView {
            census: VisitorCounts {
                joined: 1_000,
                waiting: 800,
                released: 200,
                active: 100,
                ..VisitorCounts::default()
            },
            ..open_room()
        }
    }

    /// Returns the position of a visitor behind `before` others, in one of three equally weighted lanes.
    fn queued(room: &RoomView, before: u32) -> Place {
        let status = Status {
            number: 5,
            partner: PartnerId(1),
            lane: 0,
            rank: 5,
            party: 4,
            turn: QueueState::Waiting { place: 300, ahead: before / 3, before, passed_with: Some(3) },
        };
        let rate = AdmissionRate { mean: 10.0, slow: 5.0 };
        place(room, Some(rate), PartnerId(1), Some(status))
    }

    #[test]
    fn position_reflects_remaining_stock() {
        // 100 visitors have taken 200 seats, so the remaining 600 last for 300, of whom 100 are checking out.
        assert!(!queued(&room(), 199).out_of_reach);
        assert!(queued(&room(), 201).out_of_reach);
        let message = queued(&room(), 1);
        assert_eq!((message.party_size, message.passed_over_with), (4, Some(3)));
        let sold_out = RoomView { free: 0, held: 0, sold: 700, ..room() };
        assert_eq!(queued(&sold_out, 1).phase(), VisitorPhase::SoldOut);
        let early = RoomView { census: VisitorCounts { active: 180, ..room().census }, ..room() };
        assert!(!queued(&early, 700).out_of_reach, "the sample is too small");
        let closed = RoomView { sale_phase: Phase::Closed, ..room() };
        let message = queued(&closed, 1);
        assert_eq!(message.phase(), VisitorPhase::Closed);
        assert!(is_final(&message));
    }

    #[test]
    fn future_batch_counts_as_remaining_stock() {
        let between_batches = RoomView { free: 0, held: 0, sold: 200, later: 600, ..room() };
        let message = queued(&between_batches, 199);
        assert_eq!(message.phase(), VisitorPhase::Waiting);
        assert!(!message.out_of_reach);
        assert!(queued(&between_batches, 201).out_of_reach);
    }

    #[test]
    fn wait_counts_visitors_in_all_lanes() {
        let message = queued(&room(), 300);
        assert_eq!(message.ahead, Some(100));
        assert_eq!(message.wait_ms, Some(30_000));
        assert_eq!(message.wait_p90_ms, Some(60_000));
    }

    #[test]
    fn paused_room_has_no_wait_estimate() {
        let mut paused = room();
        paused.is_paused = true;
        let place = queued(&paused, 300);
        assert_eq!((place.paused, place.wait_ms), (true, None));
    }

    #[test]
    fn another_partners_visitor_is_unknown() {
        let status = Status { number: 5, partner: PartnerId(1), lane: 0, rank: 5, party: 1, turn: QueueState::Served };
        let message = place(&room(), None, PartnerId(2), Some(status));
        assert_eq!(message.phase(), VisitorPhase::Unknown);
        assert_eq!(message.number, 0);
        assert_eq!(place(&room(), None, PartnerId(2), None), message);
    }
}

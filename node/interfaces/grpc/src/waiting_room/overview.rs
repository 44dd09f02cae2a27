//! The state of a waiting room that is the same for all visitors, so that shops can cache it.
//!
//! Visitors who join before the opening form the *lobby*. The *draw* shuffles them with a seed and a *beacon*, a public
//! random value. `reach` is the number of waiting visitors for whom the tickets should last.

use bytes::Bytes;
use onsale_actors::sale::RoomView;
use onsale_core::rejection::Phase;
use onsale_core::waiting_room::RoomPhase;
use onsale_domain::Sale;
use onsale_engine::wait_times::forecast::AdmissionRate;
use onsale_proto::channel::v1 as pb;

use super::position;

/// Until purchases show the demand, one in this many visitors is expected to buy a ticket.
const VISITORS_PER_TICKET: u64 = 4;

/// Reads the lanes, the draw and the organiser's options.
pub fn read(sale: &Sale, now_ms: u64) -> Option<pb::Room> {
    let (room, options) = (sale.room()?, &sale.after_sale_header().room_options);
    let (seed, beacon) = room.revealed();
    let bytes = |hash: [u8; 32]| Bytes::copy_from_slice(&hash);
    let lanes = room.progress().map(|lane| pb::RoomLane {
        head: lane.head,
        waiting: lane.waiting,
        lobby_len: lane.lobby_len,
        weight: lane.weight,
    });
    Some(pb::Room {
        read_at_ms: now_ms,
        lanes: lanes.collect(),
        commitment: bytes(room.plan().seed.commitment()),
        seed: seed.map(|seed| bytes(seed.0)).unwrap_or_default(),
        beacon: beacon.map(bytes).unwrap_or_default(),
        high_demand: options.is_high_demand,
        slow_lane: room.slow_lane().filter(|_| options.is_fair).map(|lane| lane as u32),
        message: options.message.iter().cloned().collect(),
        ..pb::Room::default()
    })
}

/// Adds the phase, the pace and the stock. `view` must be read before `room`, or it could report an open room whose
/// seed is still missing.
pub(crate) fn with_view(room: pb::Room, view: &RoomView, rate: Option<AdmissionRate>) -> pb::Room {
    let phase = match view.phase {
        _ if view.sale_phase == Phase::Closed => pb::RoomPhase::Ended,
        RoomPhase::Gathering => pb::RoomPhase::Lobby,
        RoomPhase::AwaitsBeacon => pb::RoomPhase::AwaitingBeacon,
        RoomPhase::Open if view.is_sold_out() => pb::RoomPhase::SoldOut,
        RoomPhase::Open => pb::RoomPhase::Admitting,
    };
    // `later` counts the tickets of batches that are not on sale yet.
    let left = u64::from(view.free) + u64::from(view.held) + u64::from(view.later);
    let paused = position::is_paused(view);
    // The wait for 1,000 visitors in milliseconds equals the wait for one in microseconds.
    let wait = rate.filter(|_| !paused).and_then(|rate| rate.wait_ms(1_000));
    pb::Room {
        phase: phase.into(),
        paused,
        closed: view.is_closed,
        lobby_at_ms: view.lobby_at_ms,
        opens_at_ms: view.open_at_ms,
        pass_ttl_ms: view.pass_ttl_ms,
        pass_tickets: view.pass_tickets.into(),
        wait_per_visitor_us: wait.map(|(mean, _)| mean),
        wait_per_visitor_p90_us: wait.map(|(_, slow)| slow),
        reach: position::servable_visitors(view).or(Some(left * VISITORS_PER_TICKET)),
        ..room
    }
}

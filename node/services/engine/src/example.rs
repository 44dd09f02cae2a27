//! A waiting-room fixture for the tests of metrics and wait times.

use onsale_actors::sale::RoomView;
use onsale_core::rejection::Phase;
use onsale_core::waiting_room::{RoomPhase, VisitorCounts};

/// Returns an open waiting room without visitors.
pub fn open_room() -> RoomView {
    RoomView {
        applied_index: 1,
        now_ms: 1_000_000,
        sale_phase: Phase::Open,
        phase: RoomPhase::Open,
        is_paused: false,
        is_closed: false,
        lobby_at_ms: 1,
        open_at_ms: 2,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        census: VisitorCounts::default(),
        free: 500,
        held: 100,
        sold: 100,
        later: 0,
        finds_enough: true,
    }
}

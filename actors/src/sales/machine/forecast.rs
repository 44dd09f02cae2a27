//! Predicts which sales a group will have after its unapplied log entries, without applying them. It mirrors the state
//! transitions in `copies`. Deletions are ignored, because only unused sales can be deleted.
//!
//! During a move, the target receives `Piece`s, of which only the last has a digest, and `Open` activates its copy. On
//! the source, `Fence` stops writes and `Lift` resumes them.

use std::collections::BTreeMap;

use onsale_log::peer::v1::{Inventory, WholeSale};
use onsale_log::v1 as log;
use onsale_log::v1::move_step::Step;
use onsale_log::v1::part::Body;
use onsale_map::CollectMap as _;

use super::Registry;

pub(super) struct Forecast(BTreeMap<u64, State>);

/// The state of a sale's copy in this group. Moves are numbered from 1. `origin_move` brought the copy here (0 if it
/// was created here), and `current_move` is in progress.
#[derive(Clone, Copy)]
enum State {
    Active { origin_move: u32 },
    Fenced { origin_move: u32, current_move: u32, at_ms: u64 },
    Arriving { current_move: u32, received: u64 },
    Arrived { current_move: u32, at_ms: u64 },
}

impl Forecast {
    pub fn new(registry: &Registry) -> Forecast {
        let sales = registry.sales.keys().map(|id| {
            let moved = registry.copies.get(*id);
            let (origin_move, at_ms) = (moved.came_by, moved.fenced_at_ms);
            match moved.fenced_by {
                0 => (id.0, State::Active { origin_move }),
                current_move => (id.0, State::Fenced { origin_move, current_move, at_ms }),
            }
        });
        let arrivals = registry.copies.arrivals.iter().map(|(id, arrival)| {
            let (current_move, received, at_ms) = (arrival.number, arrival.received, arrival.at_ms);
            if arrival.is_complete {
                (id.0, State::Arrived { current_move, at_ms })
            } else {
                (id.0, State::Arriving { current_move, received })
            }
        });
        Forecast(sales.chain(arrivals).collect_map())
    }

    pub fn apply(&mut self, part: log::Part) {
        let state = self.0.remove(&part.sale_id);
        let next = match part.body {
            Some(Body::CreateSale(_)) => state.or(Some(State::Active { origin_move: 0 })),
            Some(Body::MoveStep(log::MoveStep { number, step: Some(step) })) if number > 0 => {
                next_state(state, number, step, part.at_ms)
            }
            _ => state,
        };
        self.0.extend(next.map(|next| (part.sale_id, next)));
    }

    /// Lists the complete copies. `came_by` is the origin move, and `stopped_by` keeps the copy from selling, or is 0.
    pub fn inventory(self) -> Inventory {
        let sales = self.0.into_iter().filter_map(|(sale_id, state)| {
            let (origin_move, stopped_by, stopped_at_ms) = match state {
                State::Active { origin_move } => (origin_move, 0, 0),
                State::Fenced { origin_move, current_move, at_ms } => (origin_move, current_move, at_ms),
                State::Arrived { current_move, at_ms } => (current_move, current_move, at_ms),
                State::Arriving { .. } => return None,
            };
            let is_arrival = matches!(state, State::Arrived { .. });
            Some(WholeSale { sale_id, came_by: origin_move, stopped_by, stopped_at_ms, is_arrival })
        });
        Inventory { sales: sales.collect(), listed: Vec::new() }
    }
}

/// Returns a copy's state after a step that belongs to the move numbered `step_move`.
fn next_state(state: Option<State>, step_move: u32, step: Step, at_ms: u64) -> Option<State> {
    let receive = |piece: log::MovePiece| {
        let received = piece.offset + piece.bytes.len() as u64;
        Some(match piece.digest {
            Some(_) => State::Arrived { current_move: step_move, at_ms },
            None => State::Arriving { current_move: step_move, received },
        })
    };
    match (step, state) {
        (Step::Piece(piece), None) if piece.offset == 0 => receive(piece),
        (Step::Fence(fence), Some(State::Active { origin_move })) if fence.came_by == origin_move => {
            Some(State::Fenced { origin_move, current_move: step_move, at_ms })
        }
        // A step of any other move than the current one has no effect.
        (
            _,
            Some(
                State::Fenced { current_move: current, .. }
                | State::Arriving { current_move: current, .. }
                | State::Arrived { current_move: current, .. },
            ),
        ) if current != step_move => state,
        (Step::Piece(piece), Some(State::Arriving { received, .. })) if piece.offset == received => receive(piece),
        (Step::Open(_), Some(State::Arrived { .. })) => Some(State::Active { origin_move: step_move }),
        (Step::Lift(_), Some(State::Fenced { origin_move, .. })) => Some(State::Active { origin_move }),
        (Step::Discard(_), Some(State::Fenced { .. } | State::Arriving { .. } | State::Arrived { .. })) => None,
        _ => state,
    }
}

//! Predicts which sales a group will have after its unapplied log entries, without applying them. It mirrors the state
//! transitions in `copies`. Deletions are ignored, because only unused sales can be deleted.
//!
//! During a move, the target receives `Piece`s, of which only the last has a digest, and `Open` activates its copy. On
//! the source, `Fence` stops writes and `Lift` resumes them.

use std::collections::BTreeMap;

use proto::cluster::v1::{Inventory, WholeSale};
use proto::log::v1 as log;
use proto::log::v1::move_step::Step;
use proto::log::v1::part::Body;

use super::Registry;

pub(super) struct Forecast(BTreeMap<u64, State>);

/// The state of one copy. `came_by` is the number of the move that brought it here, and `by` that of the current move.
#[derive(Clone, Copy)]
enum State {
    Active { came_by: u32 },
    Fenced { came_by: u32, by: u32, at_ms: u64 },
    Arriving { by: u32, received: u64 },
    Arrived { by: u32, at_ms: u64 },
}

impl Forecast {
    pub fn new(registry: &Registry) -> Forecast {
        let sales = registry.sales.keys().map(|id| {
            let moved = registry.copies.get(*id);
            let (came_by, at_ms) = (moved.came_by, moved.fenced_at_ms);
            match moved.fenced_by {
                0 => (id.0, State::Active { came_by }),
                by => (id.0, State::Fenced { came_by, by, at_ms }),
            }
        });
        let arrivals = registry.copies.arrivals.iter().map(|(id, arrival)| {
            let (by, received, at_ms) = (arrival.number, arrival.received, arrival.at_ms);
            if arrival.is_complete {
                (id.0, State::Arrived { by, at_ms })
            } else {
                (id.0, State::Arriving { by, received })
            }
        });
        Forecast(sales.chain(arrivals).collect())
    }

    pub fn apply(&mut self, part: log::Part) {
        let state = self.0.remove(&part.sale_id);
        let next = match part.body {
            Some(Body::CreateSale(_)) => state.or(Some(State::Active { came_by: 0 })),
            Some(Body::MoveStep(log::MoveStep {
                number,
                step: Some(step),
            })) if number > 0 => next_state(state, number, step, part.at_ms),
            _ => state,
        };
        self.0.extend(next.map(|next| (part.sale_id, next)));
    }

    /// Lists the complete copies. `stopped_by` is the move that keeps a copy from selling, or 0.
    pub fn inventory(self) -> Inventory {
        let sales = self.0.into_iter().filter_map(|(sale_id, state)| {
            let (came_by, stopped_by, stopped_at_ms) = match state {
                State::Active { came_by } => (came_by, 0, 0),
                State::Fenced { came_by, by, at_ms } => (came_by, by, at_ms),
                State::Arrived { by, at_ms } => (by, by, at_ms),
                State::Arriving { .. } => return None,
            };
            let is_arrival = matches!(state, State::Arrived { .. });
            Some(WholeSale {
                sale_id,
                came_by,
                stopped_by,
                stopped_at_ms,
                is_arrival,
            })
        });
        Inventory {
            sales: sales.collect(),
            listed: Vec::new(),
        }
    }
}

/// Returns a copy's state after a step of move number `by`.
fn next_state(state: Option<State>, by: u32, step: Step, at_ms: u64) -> Option<State> {
    let receive = |piece: log::MovePiece| {
        let received = piece.offset + piece.bytes.len() as u64;
        Some(match piece.digest {
            Some(_) => State::Arrived { by, at_ms },
            None => State::Arriving { by, received },
        })
    };
    match (step, state) {
        (Step::Piece(piece), None) if piece.offset == 0 => receive(piece),
        (Step::Fence(fence), Some(State::Active { came_by })) if fence.came_by == came_by => {
            Some(State::Fenced { came_by, by, at_ms })
        }
        // A step of any other move than the current one has no effect.
        (
            _,
            Some(
                State::Fenced { by: current, .. }
                | State::Arriving { by: current, .. }
                | State::Arrived { by: current, .. },
            ),
        ) if current != by => state,
        (Step::Piece(piece), Some(State::Arriving { received, .. }))
            if piece.offset == received =>
        {
            receive(piece)
        }
        (Step::Open(_), Some(State::Arrived { .. })) => Some(State::Active { came_by: by }),
        (Step::Lift(_), Some(State::Fenced { came_by, .. })) => Some(State::Active { came_by }),
        (
            Step::Discard(_),
            Some(State::Fenced { .. } | State::Arriving { .. } | State::Arrived { .. }),
        ) => None,
        _ => state,
    }
}

//! Works out which sales a group will have after entries that are not applied yet, without applying them. It follows
//! the steps of `copies`. A deletion is passed over: only a sale that nobody has anything of is deleted.

use std::collections::BTreeMap;

use proto::cluster::v1::{Inventory, WholeSale};
use proto::log::v1 as log;
use proto::log::v1::move_step::Step;
use proto::log::v1::part::Body;

use super::Registry;

pub(super) struct Stock(BTreeMap<u64, Held>);

/// The numbers are those of moves.
#[derive(Clone, Copy)]
enum Held {
    Deciding { came_by: u32 },
    Fenced { came_by: u32, by: u32, at_ms: u64 },
    Arriving { by: u32, received: u64 },
    Arrived { by: u32, at_ms: u64 },
}

impl Stock {
    pub fn of(registry: &Registry) -> Stock {
        let sales = registry.sales.keys().map(|id| {
            let moved = registry.copies.of(*id);
            let (came_by, at_ms) = (moved.came_by, moved.fenced_at_ms);
            match moved.fenced_by {
                0 => (id.0, Held::Deciding { came_by }),
                by => (id.0, Held::Fenced { came_by, by, at_ms }),
            }
        });
        let arrivals = registry.copies.arrivals.iter().map(|(id, arrival)| {
            let (by, received, at_ms) = (arrival.number, arrival.received, arrival.at_ms);
            if arrival.is_whole {
                (id.0, Held::Arrived { by, at_ms })
            } else {
                (id.0, Held::Arriving { by, received })
            }
        });
        Stock(sales.chain(arrivals).collect())
    }

    pub fn foresee(&mut self, part: log::Part) {
        let held = self.0.remove(&part.sale_id);
        let next = match part.body {
            Some(Body::CreateSale(_)) => held.or(Some(Held::Deciding { came_by: 0 })),
            Some(Body::MoveStep(log::MoveStep {
                number,
                step: Some(step),
            })) if number > 0 => after(held, number, step, part.at_ms),
            _ => held,
        };
        self.0.extend(next.map(|next| (part.sale_id, next)));
    }

    pub fn inventory(self) -> Inventory {
        let sales = self.0.into_iter().filter_map(|(sale_id, held)| {
            let (came_by, stopped_by, stopped_at_ms) = match held {
                Held::Deciding { came_by } => (came_by, 0, 0),
                Held::Fenced { came_by, by, at_ms } => (came_by, by, at_ms),
                Held::Arrived { by, at_ms } => (by, by, at_ms),
                Held::Arriving { .. } => return None,
            };
            let is_arrival = matches!(held, Held::Arrived { .. });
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

/// Returns what a step of the move `by` leaves of a copy.
fn after(held: Option<Held>, by: u32, step: Step, at_ms: u64) -> Option<Held> {
    let with = |piece: log::MovePiece| {
        let received = piece.offset + piece.bytes.len() as u64;
        Some(match piece.digest {
            Some(_) => Held::Arrived { by, at_ms },
            None => Held::Arriving { by, received },
        })
    };
    match (step, held) {
        (Step::Piece(piece), None) if piece.offset == 0 => with(piece),
        (Step::Fence(fence), Some(Held::Deciding { came_by })) if fence.came_by == came_by => {
            Some(Held::Fenced { came_by, by, at_ms })
        }
        (
            _,
            Some(
                Held::Fenced { by: own, .. }
                | Held::Arriving { by: own, .. }
                | Held::Arrived { by: own, .. },
            ),
        ) if own != by => held,
        (Step::Piece(piece), Some(Held::Arriving { received, .. })) if piece.offset == received => {
            with(piece)
        }
        (Step::Open(_), Some(Held::Arrived { .. })) => Some(Held::Deciding { came_by: by }),
        (Step::Lift(_), Some(Held::Fenced { came_by, .. })) => Some(Held::Deciding { came_by }),
        (
            Step::Discard(_),
            Some(Held::Fenced { .. } | Held::Arriving { .. } | Held::Arrived { .. }),
        ) => None,
        _ => held,
    }
}

//! Limits the memory of finished sales that are not yet due for archiving. An import, the replay of a long log, or a
//! reader of many old events would otherwise keep years of orders in memory.

use std::sync::atomic::Ordering;

use onsale_core::ids::SaleId;
use onsale_domain::Sale;

use super::Sales;
use super::sweep::{Scope, Sweep};
use crate::sale::SaleHandle;

/// The total weight of the finished sales that may stay in memory. An order weighs 1.
const BUDGET: usize = 32_000;
/// The weight that one group may keep when it reads a snapshot.
pub(super) const GROUP_ALLOWANCE: usize = BUDGET / 8;
const WEIGHT_MIN: usize = 64;
/// A few large events always fit, so that staff can work on yesterday's without loading it again and again.
const WEIGHT_MAX: usize = BUDGET / 4;
const SEATS_PER_WEIGHT: usize = 64;
/// An unchanged sale is weighed again after this many rounds, because time alone can finish it.
const WEIGH_EVERY: u64 = 600;

#[derive(Default)]
pub(super) struct Weights {
    round: u64,
    sweep: Sweep<Seen>,
}

#[derive(Clone, Copy, Default)]
struct Seen {
    /// The number of delivered entries, and the round in which it last changed.
    entries: Option<u64>,
    changed_in: u64,
    weight: Option<usize>,
}

fn delivered(sale: &SaleHandle) -> Option<u64> {
    Some(sale.shared.delivered.load(Ordering::Relaxed))
}

pub(crate) fn weight(sale: &Sale) -> usize {
    let counts = sale.counts();
    let seats = counts.free as usize + counts.sold as usize + counts.blocked as usize;
    (WEIGHT_MIN + counts.orders + seats / SEATS_PER_WEIGHT).min(WEIGHT_MAX)
}

impl Sales {
    /// Runs one round, which archives the finished sales that exceed the budget, longest idle first. It wakes no sale
    /// that has had a command since the last round. `starts_at_ms` returns an event's start in the cluster map, or 0.
    pub async fn archive_excess(&self, starts_at_ms: impl Fn(SaleId) -> u64) {
        if self.context.archive.get().is_none() {
            return;
        }
        let Weights { round, sweep } = &mut *self.weights.lock().await;
        *round += 1;
        let weighs_all = round.is_multiple_of(WEIGH_EVERY);
        if weighs_all {
            sweep.visit_all();
        }
        for (sale, mut seen) in sweep.next_round(self, Scope::default()) {
            let entries = delivered(&sale);
            if seen.entries != entries {
                seen = Seen { entries, changed_in: *round, weight: None };
            } else if seen.weight.is_none() || weighs_all {
                seen.weight = Some(sale.finished_weight(starts_at_ms(sale.id())).await);
            }
            sweep.put(&sale, seen, seen.weight.is_some());
        }
        let mut finished = Vec::from_iter(
            sweep.states().filter_map(|(id, seen)| Some((id, *seen, seen.weight.filter(|it| *it > 0)?))),
        );
        finished.sort_by_key(|(_, seen, _)| seen.changed_in);
        let mut total: usize = finished.iter().map(|(_, _, weight)| weight).sum();
        for (id, seen, weight) in finished {
            if total <= BUDGET {
                break;
            }
            let Some(sale) = self.actor(id).filter(|it| delivered(it) == seen.entries) else {
                continue;
            };
            let is_urgent = true;
            sale.archive(starts_at_ms(id), is_urgent).await;
            if sale.is_archived() {
                total -= weight;
                sweep.forget(id);
            }
        }
    }
}

//! Limits the memory of finished sales that are not yet due for archiving. An import, the replay of a long log, or a
//! reader of many old events would otherwise keep years of orders in memory.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use domain::Sale;
use domain::ids::SaleId;

use super::Sales;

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

/// The sales that were in memory in the last round.
#[derive(Default)]
pub(super) struct Weights(BTreeMap<SaleId, Seen>);

#[derive(Clone, Copy, Default)]
struct Seen {
    /// The number of delivered entries, and the number of rounds since it changed.
    entries: u64,
    idle_rounds: u64,
    weight: usize,
}

pub(crate) fn weight(sale: &Sale) -> usize {
    let counts = sale.counts();
    let seats = counts.free as usize + counts.sold as usize + counts.blocked as usize;
    (WEIGHT_MIN + counts.orders + seats / SEATS_PER_WEIGHT).min(WEIGHT_MAX)
}

impl Sales {
    /// Runs one round, which archives the finished sales that exceed the budget, longest idle first. It wakes no sale
    /// that has had a command since the last round. `starts_at_ms` returns an event's start in the cluster map, or 0.
    #[doc(hidden)]
    pub async fn archive_excess(&self, starts_at_ms: impl Fn(SaleId) -> u64) {
        if self.context.archive.get().is_none() {
            return;
        }
        let mut weights = self.weights.lock().await;
        let (last, mut finished) = (std::mem::take(&mut weights.0), Vec::new());
        for sale in self.in_memory() {
            let (id, entries) = (sale.id(), sale.shared.delivered.load(Ordering::Relaxed));
            let mut seen = match last.get(&id) {
                Some(seen) if seen.entries == entries => Seen {
                    idle_rounds: seen.idle_rounds + 1,
                    ..*seen
                },
                _ => Seen {
                    entries,
                    ..Seen::default()
                },
            };
            if seen.idle_rounds % WEIGH_EVERY == 1 {
                seen.weight = sale.finished_weight(starts_at_ms(id)).await;
            }
            weights.0.insert(id, seen);
            if seen.weight > 0 {
                finished.push((seen, sale));
            }
        }
        finished.sort_by_key(|(seen, _)| std::cmp::Reverse(seen.idle_rounds));
        let mut total: usize = finished.iter().map(|(seen, _)| seen.weight).sum();
        for (seen, sale) in finished {
            if total <= BUDGET {
                break;
            }
            sale.archive(starts_at_ms(sale.id()), true).await;
            if sale.is_archived() {
                total -= seen.weight;
                weights.0.remove(&sale.id());
            }
        }
    }
}

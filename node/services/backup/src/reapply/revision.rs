//! Brings back the plan revisions that followed a restore point, because the recorded orders refer to their seats.
//!
//! The venue is widened before the orders are merged. Seats are retired afterwards, once those orders have left them.

use std::sync::Arc;

use anyhow::ensure;
use onsale_core::seating::SectionPlanes::{General, Seated};
use onsale_domain::event::sections::{PlanState, SectionStatus};
use onsale_domain::sale::state::SaleState;

use super::record::merge_value;
use super::seats::{bits, cleared, rebuild_planes};
use crate::rewind::bit_of;

/// Returns whether `later` has every section and seat of `base`.
pub fn covers(base: &SaleState, later: &SaleState) -> bool {
    base.planes.len() <= later.planes.len()
        && base.planes.iter().zip(&later.planes).all(|pair| match pair {
            (Seated { seats: old, .. }, Seated { seats, .. }) => old <= seats,
            (General { .. }, General { .. }) => true,
            _ => false,
        })
}

/// Returns `current` with the recorded venue, or `None` if it has all recorded revisions already.
pub(crate) fn widen(recorded: &SaleState, current: &SaleState) -> anyhow::Result<Option<SaleState>> {
    let [recorded_revisions, current_revisions] = [recorded, current].map(|it| &it.extensions.plan.revisions);
    if current_revisions.starts_with(recorded_revisions) && covers(recorded, current) {
        return Ok(None);
    }
    ensure!(
        recorded_revisions.starts_with(current_revisions) && covers(current, recorded),
        "the event's plan was revised differently after the restore, so the recorded seats would be other seats. \
         Restore again, and reinstate the orders before you change the plan"
    );
    let mut state = current.clone();
    state.venue = recorded.venue.clone();
    state.planes = cleared(&recorded.planes);
    for pair in state.planes.iter_mut().zip(&current.planes) {
        if let (Seated { blocked, .. }, Seated { seats, blocked: old, .. }) = pair {
            // The existing seats are blocked as they are now, and the new ones as recorded.
            for seat in 0..*seats {
                let (word, bit) = bit_of(seat);
                blocked[word] = (blocked[word] & !bit) | (old[word] & bit);
            }
        }
    }
    rebuild_planes(&mut state);
    Ok(Some(state))
}

/// Completes the merge into a widened state: retires seats, and sets the terms that were made for the recorded plan.
/// Terms that staff have set since the restore stay.
pub fn adopt(merged: &mut SaleState, sides: [&SaleState; 3]) -> anyhow::Result<()> {
    let [_, recorded, current] = sides;
    let mut plan = PlanState::clone(&recorded.extensions.plan);
    retire(merged, &plan)?;
    let current_plan = &current.extensions.plan;
    plan.statuses
        .retain(|section, status| *status == SectionStatus::Retired || usize::from(*section) >= current.planes.len());
    for (section, status) in &current_plan.statuses {
        plan.statuses.entry(*section).or_insert(*status);
    }
    plan.to_refund.clone_from(&current_plan.to_refund);
    plan.refunded.extend(&current_plan.refunded);
    merged.extensions.plan = Arc::new(plan);
    merged.extensions.options = Arc::clone(merge_value(sides.map(|it| &it.extensions.options)));

    let list = merge_value(sides.map(|it| it.prices.lists.last()));
    if merged.prices.lists.last() != list {
        merged.prices.lists.extend(list.cloned());
    }
    let policy = merge_value(sides.map(|it| Some(&it.after_sale.as_ref()?.header.policies.last()?.1)));
    let next = merged.orders.len() as u32;
    if let Some((policy, after_sale)) = policy.zip(merged.after_sale.as_mut()) {
        after_sale.header.policies.retain(|(from, _)| *from < next);
        after_sale.header.policies.push((next, Arc::clone(policy)));
    }
    Ok(())
}

fn retire(state: &mut SaleState, plan: &PlanState) -> anyhow::Result<()> {
    let mut is_clear = state.planes.iter().all(|section| match section {
        General { capacity, held, sold } => held + sold <= *capacity,
        Seated { .. } => true,
    });
    for run in &plan.retired {
        let Some(Seated { held, sold, blocked, .. }) = state.planes.get_mut(usize::from(run.section)) else {
            continue;
        };
        for (word, bit) in bits(run).take_while(|(word, _)| *word < held.len()) {
            is_clear &= (held[word] | sold[word]) & bit == 0;
            blocked[word] |= bit;
        }
    }
    ensure!(
        is_clear,
        "the recorded orders need a later plan, which lacks places that are now held or sold. Release or refund \
         what was taken since the restore, and leave no order out"
    );
    for purpose in &mut state.purposes {
        purpose.seats = plan.without_retired(&purpose.seats);
    }
    state.purposes.retain(|purpose| !purpose.seats.is_empty());
    Ok(())
}

//! Prepares a point-in-time restore so that the orders placed after the restore point can be reinstated under their
//! original numbers. `reapply` does that from the [`Recording`] that is made here.
//!
//! An order's number is its position in the event's list of orders, and its ticket codes depend on it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use onsale_actors::codec::snapshot;
use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_core::orders::Deal;
use onsale_domain::Sale;
use onsale_domain::orders::season_part::PURCHASE_ROUND;
use onsale_domain::orders::vault::VaultState;
use onsale_domain::sale::after_sale::{AfterSaleHeader, AfterSaleState};
use onsale_domain::sale::state::SaleState;
use onsale_log::v1 as log;
use onsale_map::level;

use crate::cut::{Groups, RestoreState, all_sales, unpack};
use crate::reapply::{Choices, Recording, placeholder, rebuild_planes};
use crate::rewind;

/// Raises all events to the backup's last log level, which their later orders need.
pub(crate) fn keep_log_level(restore: &mut RestoreState) -> Result<()> {
    let level = restore.later_map.log_level();
    for group in restore.groups.values_mut().chain(restore.later_groups.values_mut()) {
        if level::of_group(group)? >= level {
            continue;
        }
        group.log_level = level::to_proto(level);
        for stored in &mut group.sales {
            let mut sale = unpack(stored)?;
            sale.raise_level(level);
            let encoded = snapshot::write(&sale.export(), level);
            (stored.contents, stored.chapters) = (encoded.contents, encoded.chapters);
            // `unpack` has applied a frozen sale's journal, which must not be applied twice.
            stored.frozen.iter_mut().for_each(|it| it.journal.clear());
        }
    }
    Ok(())
}

/// Adds the events that were created later and have orders: with their last settings, without orders, and not on sale.
pub(crate) fn add_later_events(restore: &mut RestoreState, notes: &mut Vec<String>) -> Result<()> {
    let mut existing: BTreeSet<u64> = all_sales(&restore.groups).map(|sale| sale.sale_id).collect();
    for (group, later) in &restore.later_groups {
        for stored in later.sales.iter().filter(|sale| existing.insert(sale.sale_id)) {
            let event = SaleId(stored.sale_id);
            let entry = restore.map.sales.get(&event.0);
            let group = entry.map_or(*group, |entry| entry.group);
            let last = unpack(stored)?.export();
            let state = restore.groups.get_mut(&group);
            // An event without orders has nothing to reinstate, and is left out.
            let Some(state) = state.filter(|_| !last.orders.is_empty()) else {
                continue;
            };
            let level = level::of_group(state)?;
            // Skip an event whose group is at too low a log level for it, or is not in the restored map.
            if level < last.level || !restore.map.groups.contains_key(&group) {
                continue;
            }
            state.sales.push(log::SaleSnapshot {
                sale_id: event.0,
                layout: stored.layout.clone(),
                ..snapshot::write(&settings_of(last)?, level)
            });
            restore.adopted.insert(event);
            notes.push(format!(
                "event {event} was created later. It is restored with its latest settings, and is not on sale"
            ));
        }
    }
    Ok(())
}

/// Resets the events that left test mode later to their last settings, without orders. Their test tickets would
/// otherwise be valid instead of the real ones.
pub(crate) fn keep_events_live(restore: &mut RestoreState, notes: &mut Vec<String>) -> Result<()> {
    for group in restore.groups.values_mut() {
        let level = level::of_group(group)?;
        for stored in &mut group.sales {
            let event = SaleId(stored.sale_id);
            let modes = [&restore.map, &restore.later_map].map(|map| map.sales.get(&event.0).map(|it| it.test_mode));
            // Both the cluster map and the event itself must show test mode at the restore point, but not at the end.
            if modes == [Some(true), Some(false)]
                && let Some(last) = all_sales(&restore.later_groups).find(|it| it.sale_id == event.0)
                && let last = unpack(last)?.export()
                && !last.rules.test_mode
                && last.level <= level
                && let base = unpack(stored)?.export()
                && base.rules.test_mode
            {
                // The audit log stays as it was at the restore point.
                let mut state = settings_of(last)?;
                state.audit_log = base.audit_log;
                // Keep the transactions' records, or the resolver would bring test orders back from other actors.
                state.extensions.protocol = base.extensions.protocol;
                let encoded = snapshot::write(&state, level);
                (stored.contents, stored.chapters) = (encoded.contents, encoded.chapters);
                stored.frozen = None;
                restore.adopted.insert(event);
                notes.push(format!("kept: the end of test mode in event {event}, and its latest settings"));
            }
        }
    }
    Ok(())
}

/// Returns a state with the settings of `last`, but without its orders, holds and personal data.
fn settings_of(last: SaleState) -> Result<SaleState> {
    let mut state = SaleState {
        phase: last.phase,
        now_ms: last.now_ms,
        planes: last.planes,
        purposes: last.purposes,
        note: last.note,
        extensions: rewind::extensions::settings_of(last.extensions),
        ..Sale::new(&last.venue, last.rules, last.hash_seed, last.level)?.export()
    };
    // Without orders and holds, only the blocked seats remain in the seat bitmaps (`planes`).
    rebuild_planes(&mut state);
    state.feed.epoch = last.feed.epoch;
    state.prices.lists = last.prices.lists;
    state.prices.codes = last.prices.codes;
    // Of the after-sale state, keep the newest policy, in force from order 0, and the notification destinations, with
    // their delivery progress reset.
    state.after_sale = last.after_sale.map(|after_sale| {
        let mut header = after_sale.header;
        for position in &mut header.positions {
            *position = onsale_domain::orders::outbox::OutboxCursor {
                destination: std::mem::take(&mut position.destination),
                ..Default::default()
            };
        }
        let header = AfterSaleHeader {
            policies: Vec::from_iter(header.policies.pop().map(|(_, policy)| (0, policy))),
            positions: header.positions,
            default_email: header.default_email,
            schedule: header.schedule,
            ..AfterSaleHeader::default()
        };
        AfterSaleState { header, ..AfterSaleState::default() }
    });
    // Of the personal data store (`vault`), keep only the newest privacy terms.
    state.vault = last.vault.map(|mut last| {
        let mut vault = VaultState::default();
        let terms = last.ledger.terms.pop().map(|(_, terms)| (0, terms));
        vault.ledger.terms.extend(terms);
        vault
    });
    Ok(state)
}

/// Returns the season tickets that are being bought at the restore point.
pub(crate) fn seasons_in_flight(groups: &Groups) -> Result<BTreeSet<u128>> {
    let mut orders = BTreeSet::new();
    for stored in all_sales(groups) {
        if snapshot::chapters::has_seasons(&stored.chapters) {
            let seasons = snapshot::chapters::read(&stored.chapters)?.seasons.into_iter();
            let open = seasons.filter(|(_, season)| season.round == PURCHASE_ROUND && !season.is_idle());
            orders.extend(open.map(|(order, _)| order.0));
        }
    }
    Ok(orders)
}

/// Returns for each event the season tickets that another event may still complete, because their purchase or their
/// payment is open.
pub(crate) fn awaited_seasons(groups: &Groups) -> Result<BTreeMap<SaleId, BTreeSet<u128>>> {
    let mut awaited = BTreeMap::<SaleId, BTreeSet<u128>>::new();
    for stored in all_sales(groups) {
        let sale = unpack(stored)?;
        let state = sale.export();
        for (order, season) in &state.seasons {
            if season.round == PURCHASE_ROUND && !season.is_idle() {
                for event in &season.others {
                    awaited.entry(*event).or_default().insert(order.0);
                }
            }
        }
        // A payment can stay open after it has bought its order. Restoring only the other parts of that purchase would
        // make the resolver reverse it.
        let open = state.payments.iter().filter(|it| it.is_open);
        for payment in open.filter(|it| sale.order(it.order).is_none()) {
            if let Some(Deal::AcrossEvents { parts }) = payment.deal.as_deref() {
                // The first part belongs to this event, which takes the payment.
                for (event, _) in parts.iter().skip(1) {
                    awaited.entry(*event).or_default().insert(payment.order.0);
                }
            }
        }
    }
    Ok(awaited)
}

/// Prepares an event for season tickets that may reach it before it is reinstated, which a pause does not prevent. Their
/// parts take their recorded state, and placeholders reserve the numbers of later orders. `placed_ms` has the time of
/// every order in the backup.
pub(crate) fn prepare_for_seasons(
    state: &mut SaleState,
    recording: &Recording,
    orders: &BTreeSet<u128>,
    placed_ms: &[u64],
) {
    merge_only(state, recording, orders);
    for (number, &at_ms) in (0..).zip(placed_ms).skip(state.orders.len()) {
        state.orders.push(placeholder(number, at_ms));
        state.now_ms = state.now_ms.max(at_ms);
    }
}

/// Records the changes after the restore point, if there are any and the log level supports reinstating them.
///
/// A purchase that completed by itself in the restored cluster would take a later order's number. To prevent that, the
/// season tickets `in_flight` are completed now, as recorded, and open payments without a charge are removed from
/// `state` until the recording is reinstated.
pub fn record(state: &mut SaleState, last: SaleState, in_flight: &BTreeSet<u128>) -> Option<Recording> {
    if !Feature::Moves.is_active_at(state.level) || last.level > state.level {
        return None;
    }
    let recording = Recording::new(state.clone(), last.clone()).filter(Recording::has_changes)?;
    if last.seasons.iter().any(|(id, _)| in_flight.contains(&id.0)) {
        merge_only(state, &recording, in_flight);
    }
    let ids = |state: &SaleState| Vec::from_iter(state.orders.iter().map(|order| order.id));
    if ids(state) != ids(&last) {
        state.payments.retain(|it| !it.is_open || !it.charges.is_empty());
    }
    // `state` may have changed above, so record the difference again.
    Recording::new(state.clone(), last)
}

/// Reinstates only these orders, immediately. One that cannot be merged on its own is left to the running cluster.
fn merge_only(state: &mut SaleState, recording: &Recording, orders: &BTreeSet<u128>) {
    let choices = Choices { skipped: &recording.ids() - orders, allows_new_codes: false };
    if let Ok((sale, _)) = recording.merge(state, &choices, state.now_ms) {
        *state = sale.export();
    }
}

/// Adds a second sale group if there is only one, because a recording is installed by moving the event.
pub(crate) fn ensure_two_groups(restore: &mut RestoreState) {
    if let [only] = Vec::from_iter(restore.map.groups.keys().copied())[..] {
        restore.map.groups.insert(only + 1, restore.map.groups[&only].clone());
        let empty = log::GroupSnapshot { log_level: restore.groups[&only].log_level.clone(), ..Default::default() };
        restore.groups.insert(only + 1, empty);
    }
}

//! Turns a cut into the state that a restored cluster begins with.
//!
//! `Map::rewind` and `rewind` declare which later changes are kept. This module applies them, and repeats erasures. What
//! the world has seen since must not come again with another meaning, so revisions and feeds move on.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use actors::codec::snapshot;
use anyhow::{Context as _, anyhow};
use cluster::map::{Map, PassKey, Rewound, SaleState};
use cluster::types::{GroupId, ROOT_GROUP};
use domain::after_sale::EventStatus;
use domain::command::{Command, Request, Service};
use domain::ids::{ChannelId, HoldId, IdempotencyKey, PartnerId};
use domain::order::OrderState;
use domain::outcome::Outcome;
use domain::rejection::Phase;
use domain::vault::{AT_ONCE_MAX, Origin};
use domain::{Feature, Sale};
use onsale_api::gap::{Line, Recorded};
use onsale_auth::pass;
use onsale_auth::secret::random;
use proto::log::v1 as log;
use proto::log::v1::map_change::Change;

use crate::cut::{Cut, unpack};
use crate::{earlier, gap, now_ms, rewind};

/// Revisions go on this far beyond the last that the backup knows. A watcher's old one is then refused as too old.
const REVISION_JUMP: u64 = 1_000_000_000;

/// Holds that became orders later last this long after the restore.
const PAID_HOLD_MS: u64 = 86_400_000;

/// What was found and done.
#[derive(Debug, Default)]
pub struct CarriedOver {
    /// The orders of each event, cancelled ones included.
    pub orders: BTreeMap<u64, usize>,
    /// The entries of personal data that were erased again, and those that are left.
    pub erased: usize,
    pub sealed: u64,
    pub revoked: usize,
    /// What partners were told after the cut.
    pub gap: Vec<Line>,
    pub recordings: Vec<Recorded>,
    /// What an operator has to look at.
    pub notes: Vec<String>,
    /// What an operator has to do in another cluster that gets only the gap file, as after a forced takeover.
    pub manual_steps: Vec<String>,
}

pub fn mend(cut: &mut Cut) -> anyhow::Result<CarriedOver> {
    let mut mended = CarriedOver::default();
    let homes = homes(&cut.map, &cut.groups);
    let mut rewound = mended.rewind_map(cut, &homes)?;
    // The logs end at different times, so the map may still name the group that a sale has left. A move raises its index.
    let mut later = BTreeMap::<u64, &log::SaleSnapshot>::new();
    for sale in cut.later_groups.values().flat_map(|state| &state.sales) {
        let newest = later.entry(sale.sale_id).or_insert(sale);
        if sale.applied_index > newest.applied_index {
            *newest = sale;
        }
    }

    let in_flight = earlier::seasons_in_flight(&cut.groups)?;
    let awaited = if cut.groups == cut.later_groups {
        BTreeMap::new()
    } else {
        earlier::awaited_seasons(&cut.later_groups)?
    };
    let mut begun = cut.adopted.clone();
    for (group, state) in &mut cut.groups {
        let log::GroupSnapshot {
            sales,
            log_level,
            arrivals,
            erased_index,
            // Later deletions and moves are undone, and `Map::rewind` lists them.
            retired: _,
            moved: _,
        } = state;
        let level = cluster::level::read(log_level.as_ref())?;
        // The group that these came from still has the sale, and takes it back.
        arrivals.clear();
        // The new directory has never held erased data.
        *erased_index = 0;
        for stored in sales {
            let event = stored.sale_id;
            let mut sale = unpack(stored)?;
            let changed = later.get(&event).filter(|last| **last != stored);
            let mut changed = changed.map(|last| unpack(last)).transpose()?;
            let last = changed.as_ref().or(later.get(&event).map(|_| &sale));
            let mut gone = gone_envelopes(&sale, last);
            let unreached = cut.seen.erased.get(&event).into_iter().flatten();
            gone.extend(unreached.filter(|number| sale.vault().get(**number).is_some()));
            let paid_later = changed.as_ref().map(|last| paid_later(&sale, last));
            if homes.get(&event) == Some(group) {
                mended.orders.insert(event, sale.counts().orders);
                mended.erased += gone.len();
                mended.sealed += u64::from(sale.vault().held()) - gone.len() as u64;
            }
            erase(&mut sale, gone);
            begun.extend((sale.phase() != Phase::Announced).then_some(event));
            let is_cancelled = |sale: &Sale| sale.desk().fate == EventStatus::Cancelled;
            let was_cancelled = changed.as_ref().is_some_and(is_cancelled) && !is_cancelled(&sale);
            let undone = rewound.events.entry(event).or_default();
            let mut state = carry_on(&sale, changed.as_ref(), &paid_later.unwrap_or_default())?;
            if let Some(last) = changed
                .as_mut()
                .filter(|_| homes.get(&event) == Some(group))
            {
                erase(
                    last,
                    cut.seen.erased.get(&event).cloned().unwrap_or_default(),
                );
                if sale.ticket_secret().is_none() && last.ticket_secret().is_some() {
                    mended.manual_steps.push(format!(
                        "test a ticket code of event {event} with `tickets check`. If it \
                         fails, resend the tickets to all buyers of the event"
                    ));
                }
                let lines = gap::between(event, Some(&sale), last, &cut.seen);
                let last = last.export();
                rewind::event(&mut state, &last, undone);
                mended.add_later(event, &mut state, last, lines, &in_flight, &awaited)?;
            }
            if homes.get(&event) == Some(group) {
                let is_incomplete = [ROOT_GROUP, *group]
                    .iter()
                    .any(|it| cut.seen.incomplete.contains(it));
                undone.pause("any that are missing from the backup", is_incomplete);
                undone.pause("deletion", !later.contains_key(&event));
                if let Some(entry) = cut
                    .map
                    .sales
                    .get(&event)
                    .filter(|_| undone.needs_pause || !undone.changes.is_empty())
                {
                    let start = u64::try_from(entry.starts_at_ms)
                        .ok()
                        .filter(|at_ms| *at_ms > 0);
                    let start = start.map_or("no date".into(), crate::moment);
                    mended.notes.push(format!("{:?}, {start}:", entry.name));
                }
                if !undone.changes.is_empty() {
                    let lost = undone.changes.join(", ");
                    mended
                        .notes
                        .push(format!("event {event} loses these later changes: {lost}"));
                }
                if undone.needs_pause || cut.adopted.contains(&event) {
                    mended
                        .notes
                        .extend(rewind::stop_sales(event, &mut state, &mut cut.map));
                } else if cut.awaits_reinstatement
                    && mended
                        .recordings
                        .last()
                        .is_some_and(|it| it.event_id == event)
                    && changed.is_some_and(|last| last.phase() == Phase::Open)
                {
                    rewind::pause_until_reinstated(&mut state);
                }
                if undone.changes.iter().any(|it| it == "postponement") {
                    mended.notes.push(format!(
                        "buyers of event {event} were told of a new date or venue. Repeat that change, or tell them"
                    ));
                }
            }
            if was_cancelled {
                mended.manual_steps.push(format!(
                    "pause event {event} now, and cancel it again after `orders reinstate`"
                ));
                mended.notes.push(format!(
                    "event {event} was cancelled after the restore point. Run `orders reinstate` \
                     before you cancel it again or resume it"
                ));
            }
            let written = snapshot::write(&state, level);
            let log::SaleSnapshot {
                contents,
                chapters,
                frozen,
                // These never change, or describe the log.
                sale_id: _,
                layout: _,
                applied_index: _,
            } = stored;
            (*contents, *chapters) = (written.contents, written.chapters);
            if let Some(frozen) = frozen {
                frozen.journal.clear();
            }
        }
    }
    for (event, last) in later.iter().filter(|(event, _)| !homes.contains_key(event)) {
        mended.notes.push(format!(
            "event {event} was created later and is not restored"
        ));
        let lines = gap::between(*event, None, &unpack(last)?, &cut.seen);
        mended.gap.extend(lines);
    }

    reconcile(cut, &homes, &begun, &mut mended.notes)?;
    mended.notes.extend(rewound.notes);
    rewind::audit_log(&mut cut.trail, &cut.later_trail, &mut mended.notes)?;
    Ok(mended)
}

impl CarriedOver {
    fn rewind_map(
        &mut self,
        cut: &mut Cut,
        homes: &BTreeMap<u64, GroupId>,
    ) -> anyhow::Result<Rewound> {
        withdraw_unreached(cut);
        let (map, mut adopted) = (&mut cut.map, homes.clone());
        adopted.retain(|event, group| {
            map.groups.contains_key(group)
                && (cut.adopted.contains(event) || !map.sales.contains_key(event))
        });
        let keys = map.keys.clone();
        let deleted = map
            .payment_accounts
            .keys()
            .filter(|name| !cut.later_map.payment_accounts.contains_key(*name));
        self.notes.extend(deleted.map(|name| {
            format!("undone: deletion of payment account {name:?}. It takes no new payments")
        }));
        let rewound = map.rewind(&cut.later_map, &adopted);
        self.revoked = keys.len() - map.keys.len();
        for (id, before) in keys {
            self.manual_steps.extend(match map.keys.get(&id) {
                None => Some(format!("revoke key {id} again")),
                Some(key) if *key == before => None,
                Some(_) => Some(format!(
                    "check the roles of {id}, and reset that user's password"
                )),
            });
        }
        if !map.pass_keys.is_empty() {
            let made = pass::PassKey::new(random()?, now_ms());
            map.pass_keys = vec![PassKey {
                key_id: made.key_id,
                secret: made.secret,
                public: made.public,
                made_at_ms: made.made_at_ms,
            }];
        }
        Ok(rewound)
    }

    /// Lists and records what happened to an event after the restore point.
    fn add_later(
        &mut self,
        event: u64,
        state: &mut domain::state::SaleState,
        last: domain::state::SaleState,
        lines: Vec<Line>,
        in_flight: &BTreeSet<u128>,
        awaited: &BTreeMap<u64, BTreeSet<u128>>,
    ) -> anyhow::Result<()> {
        let placed_ms = Vec::from_iter(last.orders.iter().map(|it| it.placed_at_ms));
        if let Some(recording) = earlier::record(state, last, in_flight) {
            if let Some(orders) = awaited.get(&event) {
                earlier::prepare_for_seasons(state, &recording, orders, &placed_ms);
            }
            self.recordings.push(Recorded {
                event_id: event,
                ids: lines.iter().map(Line::id).collect(),
                recording: recording.encode()?,
            });
        }
        self.gap.extend(lines);
        Ok(())
    }
}

/// Returns the group of each sale. While a sale moves two groups have it: the one that the map names counts.
fn homes(map: &Map, groups: &BTreeMap<GroupId, log::GroupSnapshot>) -> BTreeMap<u64, GroupId> {
    let mut homes = BTreeMap::new();
    for (group, state) in groups {
        for event in state.sales.iter().map(|sale| sale.sale_id) {
            let is_named = map.sales.get(&event).map(|entry| entry.group) == Some(*group);
            if is_named || !homes.contains_key(&event) {
                homes.insert(event, *group);
            }
        }
    }
    homes
}

/// Returns the envelopes of a sale that it no longer has at last. A sale that was deleted has none.
fn gone_envelopes(sale: &Sale, last: Option<&Sale>) -> BTreeSet<u32> {
    let has = |sale: &Sale, number: u32| sale.vault().get(number).is_some();
    let kept = (0..sale.vault().taken()).filter(|number| has(sale, *number));
    kept.filter(|number| {
        !last.is_some_and(|last| has(last, *number) || was_applied(sale, last, *number))
    })
    .collect()
}

/// Returns whether the envelope of an unpaid order is only gone because the payment has moved it to another number.
fn was_applied(sale: &Sale, last: &Sale, number: u32) -> bool {
    let kept = sale.vault().get(number);
    kept.filter(|kept| matches!(kept.origin, Origin::Checkout { .. }))
        .is_some_and(|kept| {
            let tag = kept.envelope.tags.all().take(1);
            let mut later = tag.flat_map(|tag| last.vault().tagged(tag, number));
            // A rotation of the master key changes the rest of an envelope.
            later.any(|later| {
                last.vault()
                    .get(later)
                    .is_some_and(|it| it.envelope.sealed == kept.envelope.sealed)
            })
        })
}

fn erase(sale: &mut Sale, numbers: BTreeSet<u32>) {
    for numbers in Vec::from_iter(numbers).chunks(AT_ONCE_MAX) {
        let numbers = numbers.to_vec();
        apply(
            sale,
            PartnerId(0),
            Service::EraseEnvelopes { numbers }.into(),
        );
    }
}

/// Applies a command at the sale's own time, so that no hold expires.
pub fn apply(sale: &mut Sale, partner: PartnerId, command: Command<'_>) -> Outcome {
    // A UUIDv7 of that time. The digest differs after every command, so the key does too.
    let key = u128::from(sale.now_ms()) << 80 | 7 << 76 | 2 << 62 | u128::from(sale.digest() >> 2);
    let request = Request {
        partner,
        channel: ChannelId(0),
        key: IdempotencyKey(key),
        hash: 0,
        command,
    };
    sale.apply(sale.now_ms(), &request, &mut Vec::new())
}

/// Returns the holds of a sale that are paid orders at last.
fn paid_later(sale: &Sale, last: &Sale) -> BTreeSet<HoldId> {
    let paid = last
        .orders()
        .filter(|order| order.state == OrderState::Paid);
    let waiting =
        paid.filter(|order| sale.hold(order.hold).is_some() && sale.order(order.id).is_none());
    waiting.map(|order| order.hold).collect()
}

/// Returns the sale's state with what it takes over from its last one.
fn carry_on(
    sale: &Sale,
    last: Option<&Sale>,
    paid_later: &BTreeSet<HoldId>,
) -> anyhow::Result<domain::state::SaleState> {
    let mut state = sale.image().state();
    // If these ended, their seats would be sold again, and a provider's money for them would be sent back as too late.
    let until_ms = now_ms() + PAID_HOLD_MS;
    for hold in state
        .holds
        .iter_mut()
        .filter(|hold| paid_later.contains(&hold.id))
    {
        let latest_ms = hold.placed_at_ms + u64::from(u32::MAX);
        hold.deadline_ms = hold.deadline_ms.max(until_ms.min(latest_ms));
    }
    state.holds.sort_by_key(|hold| (hold.deadline_ms, hold.id));
    let newest = last.unwrap_or(sale);
    state.revision.0 = newest.revision().0.saturating_add(REVISION_JUMP);
    if Feature::OrderFeed.is_active_at(state.level) {
        // A new epoch restarts every order feed from the first order.
        state.feed.trials = new_feed_epoch()?;
    }
    state.gate.secret = state.gate.secret.or(newest.ticket_secret());
    if let Some(last) = last.filter(|last| last.trials() == sale.trials()) {
        let reissued = Arc::unwrap_or_clone(last.image().state().gate.reissued).into_iter();
        let reissued = reissued.filter(|known| (known.ticket.order as usize) < state.orders.len());
        state.gate.reissued = Arc::new(reissued.collect());
    }
    // Better now than when the node starts.
    let checked = Sale::restore(state.clone());
    checked.map_err(|fault| {
        anyhow!("cannot restore an event because its state would be invalid: {fault}")
    })?;
    Ok(state)
}

/// Returns the epoch of a restored order feed. It is random, because a backup does not know how often it was restored.
/// Its range is far above the epochs that were counted from 0, and leaves room to count on.
fn new_feed_epoch() -> anyhow::Result<u32> {
    Ok((1 << 30) + u32::from_le_bytes(random()?) / 8)
}

/// Makes the map and the groups agree where the cut fell into the creation or deletion of an event.
fn reconcile(
    cut: &mut Cut,
    homes: &BTreeMap<u64, GroupId>,
    begun: &BTreeSet<u64>,
    notes: &mut Vec<String>,
) -> anyhow::Result<()> {
    for group in cut.map.groups.keys() {
        let carries = cut.map.sales.values().any(|sale| sale.group == *group);
        anyhow::ensure!(
            cut.groups.contains_key(group) || !carries,
            "the backup has no data for group {group}, which contains events"
        );
        cut.groups.entry(*group).or_default();
    }
    cut.groups
        .retain(|group, _| cut.map.groups.contains_key(group));
    for (event, entry) in &mut cut.map.sales {
        if !homes.contains_key(event) {
            entry.state = SaleState::Reserved;
            cut.map.stays.remove(event);
            notes.push(format!(
                "event {event} was being created or deleted. Repeat that command"
            ));
        }
    }
    for (event, group) in homes {
        if cut.map.sales.contains_key(event) {
            continue;
        }
        let listed = cut.map.apply(&Change::ReserveSale(log::ReserveSale {
            sale_id: *event,
            group_id: *group,
            name: format!("event {event}"),
            ..Default::default()
        }));
        listed.with_context(|| format!("cannot add event {event} to the cluster map"))?;
        if begun.contains(event) {
            cut.map.unpublish(*event);
            notes.push(format!(
                "event {event} has lost its name, organiser and listing, and is a draft. Set them with \
                 `events change`"
            ));
        }
    }
    for (event, entry) in &mut cut.map.sales {
        // Only an event whose creation was finished can have gone on sale.
        if entry.state == SaleState::Reserved && begun.contains(event) {
            entry.state = SaleState::Opened;
        } else if entry.state == SaleState::Reserved && homes.contains_key(event) {
            notes.push(format!(
                "event {event} was being created. Repeat that request with the same idempotency key"
            ));
        }
    }
    Ok(())
}

/// Takes from the last map what the entries behind a missing object have withdrawn.
fn withdraw_unreached(cut: &mut Cut) {
    let (map, seen) = (&mut cut.later_map, &cut.seen);
    map.keys.retain(|id, _| !seen.revoked.contains(id));
    seen.drafts.iter().for_each(|event| map.unpublish(*event));
    for put in &seen.releases {
        if put.is_removed {
            map.releases.remove(&put.name);
        } else if let Some(release) = map.releases.get_mut(&put.name) {
            release.buckets = release.buckets.min(put.buckets);
            if !put.returned.is_empty() {
                release.returned.clone_from(&put.returned);
            }
        }
    }
}

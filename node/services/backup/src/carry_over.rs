//! Turns the states at the restore point and at the end of the backup into a restored cluster's first state.
//!
//! `Map::rewind` and `rewind` declare which later changes are kept. This module applies them, and erases again the
//! *envelopes* (encrypted personal data) that were erased later. Revisions and feed positions that clients have already
//! seen must not be reused with another meaning, so both jump ahead.
//!
//! `last` and `later` are states at the end of the backup. A sale's *home* is the Raft group that owns it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::{Context as _, Result, anyhow};
use onsale_actors::codec::snapshot;
use onsale_api::gap::{Line, Recorded};
use onsale_api::requests::Acknowledged;
use onsale_auth::pass;
use onsale_auth::secret::random;
use onsale_core::features::Feature;
use onsale_core::ids::{ChannelId, HoldId, IdempotencyKey, PartnerId, SaleId};
use onsale_core::order::OrderState;
use onsale_core::outcome::Outcome;
use onsale_core::rejection::Phase;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::event::sections::SectionStatus;
use onsale_domain::orders::vault::{ENVELOPES_PER_COMMAND_MAX, Origin};
use onsale_domain::sale::after_sale::EventStatus;
use onsale_domain::sale::organiser::Organiser;
use onsale_domain::sale::state::SaleState;
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_map::{GroupId, Map, PassKey, ROOT_GROUP, RewindReport, UndoneChanges};

use crate::cut::{Groups, RestoreState, all_sales, sort_holds, unpack};
use crate::{gap, later_orders, now_ms, organisers, rewind};

/// Revisions continue this far beyond the backup's last, so that a watcher's old revision is refused as too old.
const REVISION_JUMP: u64 = 1_000_000_000;

/// Holds that became orders later last this long after the restore.
const PAID_HOLD_MS: u64 = 86_400_000;

#[derive(Debug, Default)]
pub struct CarriedOver {
    /// The number of orders in each event, including cancelled ones.
    pub orders: BTreeMap<SaleId, usize>,
    /// The number of personal data entries that were erased again.
    pub erased: usize,
    /// The number of personal data entries that remain.
    pub sealed: u64,
    /// The number of API keys that were revoked again.
    pub revoked: usize,
    /// The changes that were acknowledged to partners after the restore point.
    pub gap: Vec<Line>,
    /// The data from which `orders reinstate` reapplies those changes, for each event.
    pub recordings: Vec<Recorded>,
    pub notes: Vec<String>,
    /// Those of the notes that ask for a decision, each with its event.
    pub decisions: Vec<(SaleId, String)>,
    /// The number of later orders that the restore has brought back or changed.
    pub reinstated: usize,
    /// The operator's tasks in another cluster that gets only the gap file, as after a forced takeover.
    pub manual_steps: Vec<String>,
    /// The last states of the organisers whose later bank bookings have not been brought back yet, by actor.
    pub later_books: BTreeMap<SaleId, Arc<Organiser>>,
}

/// Rewrites the map, groups and audit log at the restore point, so that a cluster can start from them.
pub fn prepare(restore: &mut RestoreState) -> Result<CarriedOver> {
    let mut report = CarriedOver::default();
    let homes = homes(&restore.map, &restore.groups);
    let mut rewound = report.rewind_map(restore, &homes)?;
    let later = newest_sales(&restore.later_groups);

    // Season tickets span several events, so find the unfinished ones before changing any event.
    let in_flight = later_orders::seasons_in_flight(&restore.groups)?;
    let awaited = if restore.groups == restore.later_groups {
        BTreeMap::new()
    } else {
        later_orders::awaited_seasons(&restore.later_groups)?
    };
    // Collects the events whose creation must have finished. That includes the `adopted` ones, which are restored with
    // their last settings.
    let mut opened = restore.adopted.clone();
    for (group, state) in &mut restore.groups {
        let log::GroupSnapshot {
            sales,
            log_level,
            arrivals,
            erased_index,
            // Later deletions and moves are undone, and `Map::rewind` lists them.
            retired: _,
            moved: _,
        } = state;
        let level = onsale_map::level::from_proto(log_level.as_ref())?;
        // The source group of an unfinished move still has the sale, and takes it back.
        arrivals.clear();
        // The new directory has never held erased data.
        *erased_index = 0;
        for stored in sales {
            let event = SaleId(stored.sale_id);
            let is_home = homes.get(&event) == Some(group);
            let mut sale = unpack(stored)?;
            // `changed` is the last state if it differs. `last` is `None` only if the event was deleted.
            let mut changed = later.get(&event).filter(|last| **last != stored).map(|last| unpack(last)).transpose()?;
            // An organiser keeps the consents of its last state. That state lacks the withdrawals that follow a hole
            // (a missing part of the log), so they are applied here.
            for command in restore.facts.withdrawals.get(&event).into_iter().flatten() {
                apply(changed.as_mut().unwrap_or(&mut sale), OPERATOR, command.clone().into());
            }
            let last = changed.as_ref().or(later.get(&event).map(|_| &sale));
            // Repeat the later erasures of personal data.
            let mut erased = erased_envelopes(&sale, last);
            // Entries after a hole cannot be replayed, so `last` lacks their erasures.
            let after_hole = restore.facts.erased.get(&event).into_iter().flatten();
            erased.extend(after_hole.filter(|number| sale.vault().get(**number).is_some()));
            let paid_later = changed.as_ref().map(|last| paid_later(&sale, last));
            if is_home {
                report.erased += erased.len();
                report.sealed += u64::from(sale.vault().live_count()) - erased.len() as u64;
            }
            erase(&mut sale, erased);
            opened.extend((sale.phase() != Phase::Announced).then_some(event));
            let is_cancelled = |sale: &Sale| sale.after_sale_header().status == EventStatus::Cancelled;
            let was_cancelled_later = changed.as_ref().is_some_and(is_cancelled) && !is_cancelled(&sale);
            let undone = rewound.events.entry(event.0).or_default();
            let mut state = carry_forward(&sale, changed.as_ref(), &paid_later.unwrap_or_default())?;
            // The restore runs the resolver itself, and the next takeover's term may be lower than the last one's.
            if state.extensions != Default::default() {
                Arc::make_mut(&mut state.extensions.protocol).takeover_term = restore.takeover_term;
            }
            // An organiser has no orders, so only its extensions are rewound.
            if event.is_organiser() {
                if let Some(last) = &changed {
                    rewind::extensions::keep_later_vault(&mut state, last);
                    if let (Some(own), Some(later)) = (&state.extensions.organiser, &last.extensions().organiser)
                        && own.bank.version() != later.bank.version()
                    {
                        report.later_books.insert(event, Arc::clone(later));
                    }
                    let notes = rewind::extensions::rewind(&mut state.extensions, last.extensions(), undone);
                    report.notes.extend(notes.into_iter().filter(|_| is_home));
                }
                store_state(stored, &state, level);
                continue;
            }
            report.orders.extend(is_home.then_some((event, sale.counts().orders)));
            // Apply the later changes that a restore keeps, and record the later orders for reinstatement.
            if is_home && let Some(last) = &mut changed {
                erase(last, restore.facts.erased.get(&event).cloned().unwrap_or_default());
                if sale.ticket_secret().is_none() && last.ticket_secret().is_some() {
                    report.manual_steps.push(format!(
                        "test a ticket code of event {event} with `tickets check`. If it \
                         fails, resend the tickets to all buyers of the event"
                    ));
                }
                let lines = gap::between(event, Some(&sale), last, &restore.facts);
                let last = last.export();
                rewind::compare_event(&mut state, &last, &stored.layout, undone);
                rewind::extensions::keep_closed_sections(&mut state, &last.extensions);
                report.notes.extend(rewind::extensions::rewind(&mut state.extensions, &last.extensions, undone));
                let mut until_reinstated = UndoneChanges::default();
                rewind::extensions::compare_reinstated(&state.extensions, &last.extensions, &mut until_reinstated);
                let cancelled = Vec::from_iter(last.extensions.plan.sections(SectionStatus::Cancelled));
                restore.cancelled_sections.extend((!cancelled.is_empty()).then_some((event, cancelled)));
                let has_orders = lines.iter().any(|it| it.request.acknowledged == Acknowledged::Confirmed);
                report.add_later(event, &mut state, last, lines, &in_flight, &awaited)?;
                let is_recorded = report.has_recording(event);
                // The changes in `until_reinstated` count as lost if this restore does not reinstate, or if one of
                // them requires a pause and no recording can bring it back.
                if !restore.reinstates || (!is_recorded && until_reinstated.needs_pause) {
                    undone.changes.extend(until_reinstated.changes);
                    undone.needs_pause |= until_reinstated.needs_pause;
                }
                let lacks_orders = restore.awaits_reinstatement && has_orders && !is_recorded && !state.rules.test_mode;
                undone.list_and_pause("orders, which `orders reinstate` can enter again", lacks_orders);
            }
            // Report the lost changes, and stop sales that are unsafe until the operator has acted.
            if is_home {
                let incomplete = &restore.facts.incomplete;
                let is_incomplete = incomplete.contains(&ROOT_GROUP) || incomplete.contains(group);
                undone.list_and_pause("any that are missing from the backup", is_incomplete);
                undone.list_and_pause("deletion", !later.contains_key(&event));
                report.list_undone(event, &restore.map, undone);
                let had_moved = changed
                    .as_ref()
                    .is_some_and(|last| last.extensions().moved.last_request != state.extensions.moved.last_request);
                if undone.needs_pause || restore.adopted.contains(&event) {
                    restore.stopped.insert(event);
                    if let Some(text) = rewind::stop_sales(event, &mut state, &mut restore.map) {
                        report.leave_to_operator(event, text);
                    }
                } else if restore.awaits_reinstatement
                    && report.has_recording(event)
                    && changed.is_some_and(|last| last.phase() == Phase::Open)
                {
                    restore.stopped.insert(event);
                    rewind::pause_until_reinstated(&mut state);
                }
                if had_moved && restore.reinstates {
                    report.notes.push(format!("kept: the move of event {event} to another hall"));
                } else if had_moved {
                    report.notes.push(format!(
                        "event {event} had moved to another hall. Reinstate its orders to bring the move back; do not repeat it"
                    ));
                } else if undone.changes.iter().any(|it| it == "postponement") {
                    report.notes.push(format!(
                        "buyers of event {event} were told of a new date or venue. Repeat that change, or tell them"
                    ));
                }
            }
            if was_cancelled_later {
                report
                    .manual_steps
                    .push(format!("pause event {event} now, and cancel it again after `orders reinstate`"));
                let first = if restore.reinstates { "Its refunds are kept" } else { "First run `orders reinstate`" };
                let text = format!(
                    "event {event} was cancelled after the restore point. {first}. Cancel it again, or resume it"
                );
                report.leave_to_operator(event, text);
            }
            store_state(stored, &state, level);
        }
    }
    for (event, last) in later.iter().filter(|(event, _)| !homes.contains_key(event)) {
        report.notes.push(format!("event {event} was created later and is not restored"));
        report.gap.extend(gap::between(*event, None, &unpack(last)?, &restore.facts));
    }

    reconcile(restore, &homes, &opened, &mut report.notes)?;
    organisers::reconcile(restore, &homes)?;
    report.notes.extend(rewound.notes);
    rewind::rewind_audit_log(&mut restore.audit, &restore.later_audit, &mut report.notes);
    Ok(report)
}

/// Returns each sale's newest snapshot. The logs end at different times, so a moved sale may be in two groups. The copy
/// with the higher applied index is the one after the move.
pub(crate) fn newest_sales(groups: &Groups) -> BTreeMap<SaleId, &log::SaleSnapshot> {
    let mut sales = BTreeMap::<SaleId, &log::SaleSnapshot>::new();
    for sale in all_sales(groups) {
        let newest = sales.entry(SaleId(sale.sale_id)).or_insert(sale);
        if sale.applied_index > newest.applied_index {
            *newest = sale;
        }
    }
    sales
}

fn store_state(stored: &mut log::SaleSnapshot, state: &SaleState, level: onsale_map::level::Level) {
    let encoded = crate::scratch::share_unchanged(snapshot::write(state, level), stored);
    let log::SaleSnapshot {
        contents,
        chapters,
        frozen,
        feed_marks,
        // These never change, or describe the log.
        sale_id: _,
        layout: _,
        applied_index: _,
    } = stored;
    (*contents, *chapters) = (encoded.contents, encoded.chapters);
    feed_marks.clear();
    if let Some(frozen) = frozen {
        frozen.journal.clear();
    }
}

impl CarriedOver {
    pub(crate) fn leave_to_operator(&mut self, event: SaleId, text: String) {
        self.notes.push(text.clone());
        self.decisions.push((event, text));
    }

    /// Returns whether the event that is being prepared has a recording.
    fn has_recording(&self, event: SaleId) -> bool {
        self.recordings.last().is_some_and(|it| it.event_id == event.0)
    }

    /// Notes the changes that an event loses, under a heading with its name and date.
    fn list_undone(&mut self, event: SaleId, map: &Map, undone: &UndoneChanges) {
        if let Some(entry) = map.sales.get(&event.0)
            && (undone.needs_pause || !undone.changes.is_empty())
        {
            let start = u64::try_from(entry.starts_at_ms).ok().filter(|ms| *ms > 0);
            self.notes.push(format!("{:?}, {}:", entry.name, start.map_or("no date".into(), crate::format_time)));
        }
        if !undone.changes.is_empty() {
            self.notes.push(format!("event {event} loses these later changes: {}", undone.changes.join(", ")));
        }
    }

    /// Rewinds the cluster map, reports the later changes to keys, and replaces the key that signs passes and tokens.
    fn rewind_map(&mut self, restore: &mut RestoreState, homes: &BTreeMap<SaleId, GroupId>) -> Result<RewindReport> {
        apply_after_hole(restore);
        let map = &mut restore.map;
        let adopted = homes.iter().filter(|&(event, group)| {
            map.groups.contains_key(group) && (restore.adopted.contains(event) || !map.sales.contains_key(&event.0))
        });
        let adopted = BTreeMap::from_iter(adopted.map(|(event, group)| (event.0, *group)));
        let keys = map.keys.clone();
        let deleted =
            map.payment_accounts.keys().filter(|name| !restore.later_map.payment_accounts.contains_key(*name));
        self.notes.extend(
            deleted.map(|name| format!("undone: deletion of payment account {name:?}. It takes no new payments")),
        );
        let rewound = map.rewind(&restore.later_map, &adopted);
        if Feature::PartnerFeed.is_active_at(map.log_level()) {
            map.restore_id = u64::from_le_bytes(random()?);
        }
        self.revoked = keys.len() - map.keys.len();
        for (id, before) in keys {
            self.manual_steps.extend(match map.keys.get(&id) {
                None => Some(format!("revoke key {id} again")),
                Some(key) if onsale_map::differs_only_by_attempts(&key.to_proto(), &before.to_proto()) => None,
                Some(key) if !key.hash.is_empty() => Some(format!("check when key {id} ends")),
                Some(_) => Some(format!("check the roles of {id}, and reset that user's password")),
            });
        }
        if !map.pass_keys.is_empty() {
            let key = pass::PassKey::new(random()?, now_ms());
            map.pass_keys = vec![PassKey {
                key_id: key.key_id,
                secret: key.secret,
                public: key.public,
                made_at_ms: key.made_at_ms,
            }];
        }
        Ok(rewound)
    }

    /// Lists and records what happened to an event after the restore point.
    fn add_later(
        &mut self,
        event: SaleId,
        state: &mut SaleState,
        last: SaleState,
        lines: Vec<Line>,
        in_flight: &BTreeSet<u128>,
        awaited: &BTreeMap<SaleId, BTreeSet<u128>>,
    ) -> Result<()> {
        let placed_ms = Vec::from_iter(last.orders.iter().map(|it| it.placed_at_ms));
        if let Some(recording) = later_orders::record(state, last, in_flight) {
            if let Some(orders) = awaited.get(&event) {
                later_orders::prepare_for_seasons(state, &recording, orders, &placed_ms);
            }
            self.recordings.push(Recorded {
                event_id: event.0,
                ids: lines.iter().map(Line::id).collect(),
                recording: recording.encode()?,
            });
        }
        self.gap.extend(lines);
        Ok(())
    }
}

/// Returns the group of each sale. During a move, two groups have the sale, and the one that the map names wins.
fn homes(map: &Map, groups: &Groups) -> BTreeMap<SaleId, GroupId> {
    let mut homes = BTreeMap::new();
    for (group, state) in groups {
        for event in state.sales.iter().map(|sale| SaleId(sale.sale_id)) {
            let is_named = map.actor(event.0).map(|entry| entry.group) == Some(*group);
            if is_named || !homes.contains_key(&event) {
                homes.insert(event, *group);
            }
        }
    }
    homes
}

/// Returns the sale's envelopes that its last state no longer has. If the sale was deleted, that is all of them.
pub(crate) fn erased_envelopes(sale: &Sale, last: Option<&Sale>) -> BTreeSet<u32> {
    let has = |sale: &Sale, number: u32| sale.vault().get(number).is_some();
    let present = (0..sale.vault().total_stored()).filter(|number| has(sale, *number));
    present
        .filter(|number| !last.is_some_and(|last| has(last, *number) || was_renumbered(sale, last, *number)))
        .collect()
}

/// Returns whether the envelope of an unpaid order is only gone because the payment has moved it to another number.
fn was_renumbered(sale: &Sale, last: &Sale, number: u32) -> bool {
    let entry = sale.vault().get(number);
    entry.filter(|entry| matches!(entry.origin, Origin::Checkout { .. })).is_some_and(|entry| {
        let tag = entry.envelope.tags.all().take(1);
        let mut later = tag.flat_map(|tag| last.vault().tagged(tag, number));
        // Compare only the ciphertext, because a rotation of the master key changes the rest of an envelope.
        later.any(|later| last.vault().get(later).is_some_and(|it| it.envelope.sealed == entry.envelope.sealed))
    })
}

fn erase(sale: &mut Sale, numbers: BTreeSet<u32>) {
    for numbers in Vec::from_iter(numbers).chunks(ENVELOPES_PER_COMMAND_MAX).map(Vec::from) {
        apply(sale, OPERATOR, Service::EraseEnvelopes { numbers }.into());
    }
}

/// The partner ID under which the operator and the system send commands.
pub(crate) const OPERATOR: PartnerId = PartnerId(0);

/// Applies a command at the sale's own time, so that no hold expires.
pub fn apply(sale: &mut Sale, partner: PartnerId, command: Command<'_>) -> Outcome {
    // A UUIDv7 of that time. The digest differs after every command, so the key does too.
    let key = u128::from(sale.now_ms()) << 80 | 7 << 76 | 2 << 62 | u128::from(sale.digest() >> 2);
    let request = Request { partner, channel: ChannelId(0), key: IdempotencyKey(key), hash: 0, command };
    sale.apply(sale.now_ms(), &request, &mut Vec::new())
}

/// Cancels those of the sections that are not cancelled yet, which refunds the orders that are left in them. Returns
/// whether there were any.
pub(crate) fn cancel_sections(sale: &mut Sale, sections: &[u16]) -> bool {
    let known = sections.iter().copied().filter(|it| usize::from(*it) < sale.venue().sections.len());
    let sections = Vec::from_iter(known.filter(|it| sale.section_status(*it) < SectionStatus::Cancelled));
    if sections.is_empty() {
        return false;
    }
    // The list already names the passes that were cancelled with their days.
    let cancel = Service::SetSectionStatus { sections, status: SectionStatus::Cancelled, keeps_passes: true };
    matches!(apply(sale, OPERATOR, cancel.into()), Outcome::Done(_))
}

/// Returns the sale's holds that are paid orders in its last state.
fn paid_later(sale: &Sale, last: &Sale) -> BTreeSet<HoldId> {
    let paid = last.orders().filter(|it| it.state == OrderState::Paid);
    let waiting = paid.filter(|order| sale.hold(order.hold).is_some() && sale.order(order.id).is_none());
    waiting.map(|order| order.hold).collect()
}

/// Returns the sale's state with a new revision and feed epoch, and with the ticket secret and reissues of `last`.
fn carry_forward(sale: &Sale, last: Option<&Sale>, paid_later: &BTreeSet<HoldId>) -> Result<SaleState> {
    let mut state = sale.export();
    // Extend the holds that were paid after the restore point. If they expired, their seats would be sold again, and
    // their payments would be refunded as too late.
    let until_ms = now_ms() + PAID_HOLD_MS;
    for hold in state.holds.iter_mut().filter(|hold| paid_later.contains(&hold.id)) {
        // A hold's lifetime must fit in a `u32` of milliseconds, which is about 49 days.
        let latest_ms = hold.placed_at_ms + u64::from(u32::MAX);
        hold.deadline_ms = hold.deadline_ms.max(until_ms.min(latest_ms));
    }
    sort_holds(&mut state);
    let newest = last.unwrap_or(sale);
    state.revision.0 = newest.revision().0.saturating_add(REVISION_JUMP);
    if Feature::OrderFeed.is_active_at(state.level) {
        // A new epoch restarts every order feed from the first order.
        state.feed.epoch = new_feed_epoch()?;
    }
    state.ticket_codes.secret = state.ticket_codes.secret.or(newest.ticket_secret());
    // Keep later reissues, so that replaced ticket codes stay invalid. After a reset of test data, the order numbers
    // refer to other orders.
    if let Some(last) = last.filter(|last| last.reset_count() == sale.reset_count()) {
        let reissued = Arc::unwrap_or_clone(last.image().state().ticket_codes.reissued).into_iter();
        let reissued = reissued.filter(|it| (it.ticket.order as usize) < state.orders.len());
        state.ticket_codes.reissued = Arc::new(reissued.collect());
        if Feature::NewTicketNumbers.is_active_at(state.level) {
            let kept = state.ticket_codes.reissued.iter().filter(|it| last.number_generation(it.ticket) == 0);
            let kept = kept.map(|it| (it.ticket, it.generation)).collect();
            state.extensions.kept_numbers = Arc::new(kept);
        }
        if Feature::KeyedTicketNumbers.is_active_at(state.level) {
            state.extensions.public_numbers = Arc::clone(&last.extensions().public_numbers);
        }
        if Feature::SeasonCards.is_active_at(state.level) {
            state.extensions.season_cards = Arc::clone(&last.extensions().season_cards);
        }
    }
    // An invalid state should fail the restore, rather than the node's start.
    Sale::restore(state.clone())
        .map_err(|error| anyhow!("cannot restore an event because its state would be invalid: {error}"))?;
    Ok(state)
}

/// Returns the epoch of a restored order feed. It is random, because a backup does not know how often it was restored.
/// Its range is far above the epochs that were counted from 0, and leaves room to count on.
fn new_feed_epoch() -> Result<u32> {
    Ok((1 << 30) + u32::from_le_bytes(random()?) / 8)
}

/// Makes the map and the groups agree if the restore point falls within the creation or deletion of an event.
fn reconcile(
    restore: &mut RestoreState,
    homes: &BTreeMap<SaleId, GroupId>,
    opened: &BTreeSet<SaleId>,
    notes: &mut Vec<String>,
) -> Result<()> {
    for group in restore.map.groups.keys() {
        let has_events = restore.map.actors().any(|sale| sale.group == *group);
        anyhow::ensure!(
            restore.groups.contains_key(group) || !has_events,
            "the backup has no data for group {group}, which contains events"
        );
        restore.groups.entry(*group).or_default();
    }
    restore.groups.retain(|group, _| restore.map.groups.contains_key(group));
    // An event that is in the map but in no group becomes unfinished (`Reserved`), and loses its group assignment.
    for (event, entry) in &mut restore.map.sales {
        if !homes.contains_key(&SaleId(*event)) {
            entry.state = onsale_map::SaleState::Reserved;
            restore.map.assignments.remove(event);
            notes.push(format!("event {event} was being created or deleted. Repeat that command"));
        }
    }
    // An event that is in a group but not in the map is added under a placeholder name.
    for (event, group) in homes {
        if restore.map.sales.contains_key(&event.0) || event.is_organiser() {
            continue;
        }
        let result = restore.map.apply(&Change::ReserveSale(log::ReserveSale {
            sale_id: event.0,
            group_id: *group,
            name: format!("event {event}"),
            ..Default::default()
        }));
        result.with_context(|| format!("cannot add event {event} to the cluster map"))?;
        if opened.contains(event) {
            restore.map.unpublish(event.0);
            notes.push(format!(
                "event {event} has lost its name, organiser and listing, and is a draft. Set them with `events change`"
            ));
        }
    }
    for (event, entry) in &mut restore.map.sales {
        // Only an event whose creation was finished can have gone on sale.
        if entry.state == onsale_map::SaleState::Reserved && opened.contains(&SaleId(*event)) {
            entry.state = onsale_map::SaleState::Opened;
        } else if entry.state == onsale_map::SaleState::Reserved && homes.contains_key(&SaleId(*event)) {
            notes.push(format!("event {event} was being created. Repeat that request with the same idempotency key"));
        }
    }
    Ok(())
}

/// Updates the last map with the revoked keys, unpublished events and reduced feature flags that follow a hole in the
/// log.
fn apply_after_hole(restore: &mut RestoreState) {
    let (map, facts) = (&mut restore.later_map, &restore.facts);
    map.keys.retain(|id, _| !facts.revoked.contains(id));
    facts.drafts.iter().for_each(|event| map.unpublish(event.0));
    // The map calls a flag a release. `buckets` is its share of buyers, and `returned` the reason for its rollback.
    for put in &facts.flags {
        if put.is_removed {
            map.feature_flags.remove(&put.name);
        } else if let Some(flag) = map.feature_flags.get_mut(&put.name) {
            flag.buckets = flag.buckets.min(put.buckets);
            if !put.returned.is_empty() {
                flag.returned.clone_from(&put.returned);
            }
        }
    }
}

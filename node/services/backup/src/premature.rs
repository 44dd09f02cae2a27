//! Undoes what the backed-up cluster did too early, because its clock was ahead or an event had a wrong date.
//!
//! It restores *envelopes* (encrypted personal data) whose retention has not ended, and holds that are not yet due.
//! Times in the future are set back to the present. The last states are corrected too, so that neither the restore nor
//! `orders reinstate` repeats the mistake. Requested erasures are never undone.
//!
//! A [`RestoreState`] has two states of each event: at the restore point (`base`) and at the end of the backup
//! (`last`). A time is in the future if it is after `horizon_ms`, the present plus the allowed clock skew. An event's
//! *vault* stores its envelopes by number in `kept`, where an erased one leaves an empty slot.

use std::collections::{BTreeMap, BTreeSet};

use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record::Records;
use onsale_actors::codec::snapshot;
use onsale_core::bounds::PINNED_MS;
use onsale_core::ids::SaleId;
use onsale_core::orders::Stage;
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Phase;
use onsale_core::seating::SectionPlanes;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::orders::vault::{ENVELOPES_PER_COMMAND_MAX, Origin, VaultEntry};
use onsale_domain::sale::state::SaleState;
use onsale_log::v1 as log;
use onsale_map::{CollectMap as _, GroupId, ROOT_GROUP, RootAuditLog, level};
use prost::Message as _;

use crate::cut::{RestoreState, decode_service, each_entry, horizon_ms, newest_copy, sort_holds, unpack};
use crate::playback::Playback;
use crate::reapply::{bits, rebuild_planes};
use crate::{Backup, ReplayStart, format_time, now_ms};

/// The facts about one event that are collected from the log.
#[derive(Default)]
struct Evidence {
    /// The envelopes that were erased on request.
    erasures: BTreeSet<u32>,
    /// The envelopes that retention erased after the restore point, or at a time in the future.
    expired: BTreeMap<u32, VaultEntry>,
    /// The first timestamp in the future, and the state before it.
    jump: Option<(u64, SaleState)>,
}

/// A batch that may have acted too early, so that the event has to be read just before it.
struct Suspect {
    index: u64,
    event: SaleId,
    at_ms: u64,
    /// The event's start time, as given in each `ExpireEnvelopes` command of the batch.
    expiries: Vec<u64>,
}

/// Corrects the states at the restore point and at the end of the backup. Returns notes for the operator.
pub async fn undo(backup: &Backup, restore: &mut RestoreState, at_ms: Option<u64>) -> anyhow::Result<Vec<String>> {
    let (now_ms, mut notes) = (now_ms(), Vec::new());
    // Without a restorable span, the whole backup lies in the future, so this machine's clock is the wrong one.
    if backup.groups.values().all(|it| it.spans().is_empty()) {
        return Ok(notes);
    }
    // Search the logs for what the affected events lost.
    let events = restore.facts.future_dated.iter().chain(&restore.facts.expired);
    let mut events = events.map(|event| (*event, Evidence::default())).collect_map();
    for group in backup.groups() {
        if group != ROOT_GROUP && !events.is_empty() {
            // This is not fatal, because the restore itself may not need the object that cannot be read.
            if let Err(error) = collect_evidence(backup, group, at_ms, &mut events).await {
                notes.push(format!("cannot search group {group} for data that expired too early: {error:#}"));
            }
        }
    }
    // Correct each event. `rewritten` collects the names of the audit logs whose times change.
    let mut rewritten = Vec::new();
    for (event, evidence) in &mut events {
        let [base, last] =
            [&restore.groups, &restore.later_groups].map(|groups| newest_copy(groups, *event).map(unpack).transpose());
        let (base, Some(last)) = (base?, last?) else {
            continue;
        };
        if let Some(base) = &base {
            evidence.infer_expired(base, &last);
            rewritten.extend((base.now_ms() > horizon_ms()).then(|| format!("event/{event}/")));
        }
        let entry = restore.map.sales.get(&event.0).or(restore.later_map.sales.get(&event.0));
        let restored = base.as_ref().unwrap_or(&last);
        let retention = restored.retention(entry.map_or(0, |it| it.starts_at_ms.max(0) as u64));
        // Restore only the envelopes that are gone, although the terms of either state would still retain them.
        evidence.expired.retain(|number, item| {
            // The restored state may lack the entry's order, and then does not know its tickets.
            let is_known = item.origin.order().is_none_or(|it| restored.order(it).is_some());
            let starts_ms = if is_known { retention.starts_ms(item) } else { retention.latest_ms };
            let mut terms = [restored, &last].into_iter().map(Sale::vault);
            last.vault().get(*number).is_none() && terms.any(|it| it.retained_until_ms(item, starts_ms) > now_ms)
        });
        if last.now_ms() > horizon_ms() {
            notes.push(format!(
                "the clock of event {event} is set back from {} to {}. If this machine's clock is wrong, \
                 correct it and restore again",
                format_time(last.now_ms()),
                format_time(now_ms)
            ));
        } else if evidence.expired.is_empty() {
            continue;
        }
        if !evidence.expired.is_empty() {
            notes.push(format!(
                "event {event} keeps {} personal data entries that expired too early. Requests for erasure \
                 could not find them since then: repeat those requests",
                evidence.expired.len()
            ));
        }
        for group in restore.groups.values_mut().chain(restore.later_groups.values_mut()) {
            let level = level::of_group(group)?;
            for stored in group.sales.iter_mut().filter(|it| it.sale_id == event.0) {
                let state = evidence.correct(unpack(stored)?.export(), now_ms);
                let encoded = snapshot::write(&state, level);
                (stored.contents, stored.chapters) = (encoded.contents, encoded.chapters);
                stored.frozen.iter_mut().for_each(|it| it.journal.clear());
            }
        }
    }
    let last_audit_ms = restore.audit.iter().last().map_or(0, |it| it.at_ms);
    if !rewritten.is_empty() || last_audit_ms > horizon_ms() {
        for audit in [&mut restore.audit, &mut restore.later_audit] {
            set_back_audit_log(audit, &rewritten, now_ms);
        }
        notes.push("times in the audit log are set back, so saved checkpoints may no longer match".into());
    }
    Ok(notes)
}

/// Replays a group up to each suspect batch, and reads what that batch is about to remove.
async fn collect_evidence(
    backup: &Backup,
    group: GroupId,
    point_ms: Option<u64>,
    events: &mut BTreeMap<SaleId, Evidence>,
) -> anyhow::Result<()> {
    let (starts, horizon_ms) = (backup.history(group)?.starts(), horizon_ms());
    let mut current = None::<(ReplayStart, Playback)>;
    for Suspect { index, event, at_ms, expiries } in suspects(backup, group, point_ms, events)? {
        let covers = |start: &&ReplayStart| (start.first()..=start.end).contains(&index);
        let Some(start) = starts.iter().rfind(covers) else {
            continue;
        };
        // The suspects are in log order, so a replay from the same start can continue where it stopped.
        let mut playback = match current.take() {
            Some((previous, playback)) if previous == *start => playback,
            _ => Playback::begin(backup, group, start).await?,
        };
        playback.play(|entry, _| entry.index >= index, |_| ()).await?;
        let read = move |sale: &Sale| {
            let vault = sale.vault();
            let is_jump = sale.now_ms() <= horizon_ms && at_ms > horizon_ms;
            let overdue = expiries.iter().flat_map(|starts_ms| {
                let overdue = sale.retention(*starts_ms).overdue(at_ms.max(sale.now_ms()));
                // Each command erases at most `ENVELOPES_PER_COMMAND_MAX` envelopes.
                overdue.take(ENVELOPES_PER_COMMAND_MAX * expiries.len())
            });
            let expired = overdue.filter_map(|number| Some((number, vault.get(number)?.clone())));
            let jump = is_jump.then(|| (at_ms, sale.export()));
            (Vec::from_iter(expired), jump)
        };
        for (_, (expired, jump)) in playback.read(Some(event), read).await? {
            let evidence = events.entry(event).or_default();
            evidence.expired.extend(expired);
            evidence.jump = evidence.jump.take().or(jump);
        }
        current = Some((*start, playback));
    }
    Ok(())
}

/// Finds the suspect batches in a group's log, and notes the requested erasures.
fn suspects(
    backup: &Backup,
    group: GroupId,
    point_ms: Option<u64>,
    events: &mut BTreeMap<SaleId, Evidence>,
) -> anyhow::Result<Vec<Suspect>> {
    let (mut suspects, mut jumped) = (Vec::new(), BTreeSet::new());
    let (mut scratch, horizon_ms) = (Scratch::default(), horizon_ms());
    each_entry(backup, group, 0..u64::MAX, |entry| {
        for part in log::Entry::decode(entry.payload.clone())?.parts {
            let (index, event, at_ms) = (entry.index, SaleId(part.sale_id), part.at_ms);
            let (Some(evidence), Some(log::part::Body::Commands(commands))) = (events.get_mut(&event), &part.body)
            else {
                continue;
            };
            let mut expiries = Vec::new();
            for bytes in Records::new(&commands.records) {
                match decode_service(bytes, &mut scratch) {
                    Some(Service::EraseEnvelopes { numbers }) => evidence.erasures.extend(numbers),
                    Some(Service::ExpireEnvelopes { starts_at_ms }) if at_ms > point_ms.unwrap_or(horizon_ms) => {
                        expiries.push(starts_at_ms);
                    }
                    _ => {}
                }
            }
            // A batch is suspect if it is the event's first with a future time, or if it expires envelopes.
            if (at_ms > horizon_ms && jumped.insert(event)) || !expiries.is_empty() {
                suspects.push(Suspect { index, event, at_ms, expiries });
            }
        }
        Ok(())
    })?;
    // The backup's log chunks may overlap, so entries can arrive out of order.
    suspects.sort_by_key(|it| it.index);
    Ok(suspects)
}

impl Evidence {
    /// Finds expiries that fell into a hole in the log. If the known requests explain all of the vault's erasures, any
    /// other missing envelope of an order or ticket must have expired. The caller drops those that are not missing.
    fn infer_expired(&mut self, base: &Sale, last: &Sale) {
        let (before, after) = (base.vault(), last.vault());
        // Count the known requests that took effect after the restore point, to compare with the vault's own counter.
        let was_unerased_at_base = |number: &&u32| **number >= before.total_stored() || before.get(**number).is_some();
        let requested = self.erasures.iter().filter(was_unerased_at_base);
        let requested = requested.filter(|number| after.get(**number).is_none()).count() as u32;
        if base.reset_count() == last.reset_count() && after.header().erased == before.header().erased + requested {
            for number in 0..before.total_stored() {
                let lasting = before.get(number).filter(|item| {
                    matches!(
                        item.origin,
                        Origin::Order { .. }
                            | Origin::Ticket { .. }
                            | Origin::Recipient { .. }
                            | Origin::CardRecipient { is_pending: true, .. }
                            | Origin::Booking { .. }
                    ) || item.answered().is_some()
                });
                self.expired.extend(lasting.map(|item| (number, item.clone())));
            }
        }
        self.expired.retain(|number, _| !self.erasures.contains(number));
    }

    /// Restores the expired envelopes. If the state's clock is in the future, also sets it back and revives the holds.
    fn correct(&self, mut state: SaleState, now_ms: u64) -> SaleState {
        let expired = self.expired.iter().map(|(number, it)| (*number, it));
        let count = self.put_back(&mut state, expired);
        if let Some(vault) = &mut state.vault {
            vault.ledger.expired = vault.ledger.expired.saturating_sub(count);
        }
        if state.now_ms <= horizon_ms() {
            return state;
        }
        set_back(&mut state, now_ms);
        let mut revived = state.clone();
        self.revive_holds(&mut revived);
        // A later change, such as a new inventory, may have left no room for the revived holds.
        if Sale::restore(revived.clone()).is_ok() { revived } else { state }
    }

    /// Restores the missing envelopes, except requested erasures, and returns their number.
    fn put_back<'a>(&self, state: &mut SaleState, envelopes: impl Iterator<Item = (u32, &'a VaultEntry)>) -> u32 {
        let Some(vault) = &mut state.vault else {
            return 0;
        };
        // Only envelopes under the same master key as the remaining ones are restored.
        let master = vault.kept.iter().flatten().next().map(|it| it.envelope.master);
        let mut count = 0;
        for (number, item) in envelopes.filter(|(number, _)| !self.erasures.contains(number)) {
            if let Some(slot @ None) = vault.kept.get_mut(number as usize)
                && master.is_none_or(|master| master == item.envelope.master)
            {
                *slot = Some(item.clone());
                count += 1;
            }
        }
        count
    }

    /// Restores the holds that the clock jump expired, with their payments and contacts, if their seats are still
    /// available.
    fn revive_holds(&self, state: &mut SaleState) {
        let Some((jump_ms, before)) = &self.jump else {
            return;
        };
        let pending = before.payments.iter().filter(|it| it.stage == Stage::Awaiting);
        let pending = pending.map(|it| (it.hold, it)).collect_map();
        let mut payments = state.payments.drain(..).map(|it| (it.order, it)).collect_map();
        let sold = BTreeSet::from_iter(state.orders.iter().map(|order| order.hold));
        let mut revived = BTreeSet::new();
        for hold in &before.holds {
            let payment = pending.get(&hold.id).copied();
            let was_charged =
                payment.is_some_and(|base| payments.get(&base.order).is_some_and(|now| now.charges != base.charges));
            let runs = hold.seats.as_slice();
            // The deadline is still ahead, so only the jump expired the hold. It must not have been paid or confirmed
            // since.
            if (state.now_ms + 1..=*jump_ms).contains(&hold.deadline_ms)
                && !was_charged
                && !sold.contains(&hold.id)
                && runs.iter().all(|run| is_available(state, run))
            {
                state.holds.push(hold.clone());
                payments.extend(payment.map(|it| (it.order, it.clone())));
                revived.insert(hold.id);
            }
        }
        // Restore the prices and contacts of the revived holds, and forget that they ended.
        state.payments = payments.into_values().collect();
        sort_holds(state);
        state.ended.retain(|it| !revived.contains(&it.hold));
        let prices = before.prices.of_holds.iter().filter(|(id, _)| revived.contains(id));
        state.prices.of_holds.extend(prices.cloned());
        state.prices.of_holds.sort_by_key(|(id, _)| *id);
        let envelopes = (0..).zip(before.vault.iter().flat_map(|it| &it.kept));
        let envelopes = envelopes.filter_map(|(number, item)| Some((number, item.as_ref()?)));
        let contacts = envelopes.filter(
            |(_, item)| matches!(item.origin, Origin::Checkout { hold: Some(hold), .. } if revived.contains(&hold)),
        );
        self.put_back(state, contacts);
        rebuild_planes(state);
    }
}

fn is_available(state: &SaleState, run: &SeatRun) -> bool {
    match &state.planes[usize::from(run.section)] {
        SectionPlanes::General { capacity, held, sold } => held + sold + u32::from(run.count) <= *capacity,
        SectionPlanes::Seated { held, sold, blocked, .. } => {
            bits(run).all(|(word, bit)| (held[word] | sold[word] | blocked[word]) & bit == 0)
        }
    }
}

/// Sets an event's clock back, together with the times that later decisions depend on.
fn set_back(state: &mut SaleState, now_ms: u64) {
    let clamp = |at_ms: &mut u64| *at_ms = now_ms.min(*at_ms);
    state.now_ms = now_ms;
    for hold in &mut state.holds {
        // A hold keeps its duration. `PINNED_MS` marks one that does not expire, because a season ticket has locked it.
        if hold.deadline_ms != PINNED_MS {
            // A 10-minute hold that was placed an hour in the future now ends 10 minutes from now.
            hold.deadline_ms -= hold.placed_at_ms.saturating_sub(now_ms);
        }
        clamp(&mut hold.placed_at_ms);
    }
    sort_holds(state);
    // The stored results and watermarks by which retried commands are recognised.
    for success in &mut state.successes {
        let early_ms = success.at_ms.saturating_sub(now_ms);
        success.done.deadline_ms = success.done.deadline_ms.saturating_sub(early_ms);
        clamp(&mut success.at_ms);
    }
    for watermark in state.watermarks.iter_mut() {
        clamp(&mut watermark.made_at_ms);
    }
    for order in &mut state.orders {
        clamp(&mut order.placed_at_ms);
    }
    for payment in &mut state.payments {
        clamp(&mut payment.asked_at_ms);
    }
    state.audit_log.iter_mut().for_each(|it| clamp(&mut it.at_ms));
    for item in state.vault.iter_mut().flat_map(|it| &mut it.kept).flatten() {
        clamp(&mut item.at_ms);
        clamp(&mut item.missed_ms);
    }
    // If the wrong clock opened the waiting room early, its shuffle cannot be undone, so pause the sale instead.
    let is_early = state.room.as_ref().is_some_and(|room| room.plan.open_at_ms > now_ms);
    if is_early && state.phase == Phase::Open {
        state.phase = Phase::Paused;
    }
    let Some(after_sale) = &mut state.after_sale else {
        return;
    };
    clamp(&mut after_sale.header.waitlist_next_ms);
    after_sale.header.closed_ms.retain(|at_ms| *at_ms <= now_ms);
    for posting in &mut after_sale.postings {
        clamp(&mut posting.at_ms);
    }
    for notification in &mut after_sale.outbox {
        clamp(&mut notification.at_ms);
    }
    for position in &mut after_sale.header.positions {
        for message in position.retrying.iter_mut() {
            clamp(&mut message.due_ms);
        }
    }
    for (_, ticket) in &mut after_sale.ticket_records {
        clamp(&mut ticket.reissued_ms);
        ticket.scans.iter_mut().for_each(|it| clamp(&mut it.at_ms));
    }
}

/// Sets the audit log's times back, and drops the tree heads of the event logs with these name prefixes. The next
/// checkpoint records them again.
fn set_back_audit_log(audit: &mut RootAuditLog, rewritten: &[String], now_ms: u64) {
    let is_stale = |head: &log::Seal| rewritten.iter().any(|it| head.log_name.starts_with(it));
    let records = audit.iter().filter(|it| !it.tree_head.as_ref().is_some_and(is_stale));
    let records = records.map(|it| log::AuditRecord { at_ms: it.at_ms.min(now_ms), ..it.clone() });
    *audit = RootAuditLog::from_records(audit.secret(), records.collect());
}

//! Builds the merged state of an event by writing a [`Plan`]'s order records into its current state.
//!
//! [`Versions`] has the three sides of the merge: `base` (the restore point), `recorded` (the end of the backup) and
//! `current`. Orders refer to price lists and personal data by number. A number with the `FOREIGN` bit exists only in
//! the recorded state, so its item is copied and renumbered.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::bounds::PINNED_MS;
use onsale_core::ids::OrderId;
use onsale_core::ticket::{Reissued, TicketNumber};
use onsale_domain::event::policy::Policy;
use onsale_domain::money::ledger::Account;
use onsale_domain::orders::outbox::{OutboxEntry, OutboxTopic};
use onsale_domain::orders::vault::{Origin, VaultEntry};
use onsale_domain::sale::after_sale::{AfterSaleState, EventStatus};
use onsale_domain::sale::state::SaleState;
use onsale_map::CollectMap as _;

use super::plan::Plan;
use super::record::{self, AddressFacts, FOREIGN, Record, TRANSFERS, Versions, index_or_push, merge_value};
use super::seats;
use crate::cut::sort_holds;

pub(crate) fn merged_state(versions: &Versions<'_>, plan: &mut Plan) -> SaleState {
    let mut state = versions.current.state.clone();
    state.now_ms = state.now_ms.max(versions.recorded.state.now_ms);
    // No change leads to this revision, so watchers and the index take a new snapshot.
    state.revision.0 += 1;
    import_price_lists(&mut state, versions, plan);
    import_envelopes(&mut state, versions, plan);
    let records = versions.current.records.iter().chain(&plan.records).collect_map();
    put_orders(&mut state, versions, plan);
    put_tables(&mut state, &records, plan);
    put_address_facts(&mut state, plan);
    if let Some(recorded) = &versions.recorded.state.after_sale {
        let orders = state.orders.len() as u32;
        let after_sale = state.after_sale.get_or_insert_default();
        put_tickets(after_sale, &records);
        put_policies(after_sale, recorded, versions, plan, orders);
        put_ledger(after_sale, recorded, versions, plan);
        put_lists(after_sale, recorded, versions, plan);
    }
    seats::rebuild_planes(&mut state);
    seats::block_occupied(&mut state, versions.base.state, versions.recorded.state);
    state
}

/// Adds the price lists that recorded orders were sold by. The current one stays in force.
fn import_price_lists(state: &mut SaleState, versions: &Versions<'_>, plan: &mut Plan) {
    let lists = &mut state.prices.lists;
    let recorded = &versions.recorded.state.prices.lists;
    let in_force = lists.last().or(recorded.last()).cloned();
    let mut numbers = BTreeMap::new();
    for price in plan.records.values_mut().flat_map(Record::prices_mut) {
        // Price list versions count from 1.
        if let Some(index) = price.version.checked_sub(FOREIGN + 1)
            && let Some(list) = recorded.get(index as usize)
        {
            let number = numbers.entry(price.version).or_insert_with(|| index_or_push(lists, list) + 1);
            Arc::make_mut(price).version = *number;
        }
    }
    // The last list is the one in force, so append it again after the imported ones.
    if !numbers.is_empty() && lists.last() != in_force.as_ref() {
        lists.extend(in_force);
    }
}

/// Adds the envelopes (encrypted personal data) that recorded orders and tickets refer to.
fn import_envelopes(state: &mut SaleState, versions: &Versions<'_>, plan: &mut Plan) {
    let mut checkouts = missing_checkouts(versions, plan);
    checkouts.extend(missing_by_position(versions, plan, VaultEntry::answered));
    checkouts.extend(missing_by_position(versions, plan, VaultEntry::addressed_card));
    let references = plan.records.values_mut().flat_map(Record::envelopes_mut).chain(&mut checkouts);
    let mut references: Vec<&mut u32> = references.filter(|number| **number >= FOREIGN).collect();
    let recorded = versions.recorded.state.vault.as_ref();
    let Some(recorded) = recorded.filter(|_| !references.is_empty()) else {
        return;
    };
    let base = versions.base.state.vault.as_ref();
    let vault = state.vault.get_or_insert_default();
    plan.report.has_missed_erasures = vault.ledger.erasures > base.map_or(0, |it| it.ledger.erasures);
    // `kept` lists the envelopes by number. Those below `base_len` have the same number in all three states.
    let base_len = base.map_or(0, |it| it.kept.len() as u32);
    let newest_ms = vault.kept.iter().flatten().next_back().map_or(0, |entry| entry.at_ms);
    let envelope = |number: u32| recorded.kept.get(number as usize)?.as_ref();
    // Copy each envelope once, and point all references to it at the copy.
    references.sort_unstable();
    for same in references.chunk_by_mut(|prev, next| prev == next) {
        let mut entry = envelope(*same[0] - FOREIGN).cloned();
        if let Some(entry) = &mut entry {
            // Keep the envelopes in time order.
            entry.at_ms = entry.at_ms.max(newest_ms);
            // `replaces` links an envelope to its predecessor. An erasure follows these links, so skip the predecessors
            // from after the restore point, whose numbers are not valid in the merged state.
            while let Some(number) = entry.replaces.filter(|number| *number >= base_len) {
                entry.replaces = envelope(number).and_then(|it| it.replaces).filter(|it| *it < number);
            }
        }
        same.iter_mut().for_each(|number| **number = vault.kept.len() as u32);
        vault.kept.push(entry);
    }
}

/// Returns references to the contacts and holders of reinstated orders that are still unpaid.
fn missing_checkouts(versions: &Versions<'_>, plan: &Plan) -> Vec<u32> {
    let base_len = versions.base.state.vault.as_ref().map_or(0, |it| it.kept.len());
    let recorded = versions.recorded.state.vault.iter().flat_map(|it| &it.kept);
    let later = (FOREIGN..).zip(recorded).skip(base_len);
    let missing = later.filter_map(|(number, entry)| match entry.as_ref()?.origin {
        Origin::Checkout { order, .. } if plan.records.contains_key(&order) => Some(number),
        _ => None,
    });
    missing.collect()
}

/// Returns references to the later answers or gift card recipients of reinstated orders, except those that were set
/// since the restore. `position` returns the order and the position of an entry of that kind.
fn missing_by_position(
    versions: &Versions<'_>,
    plan: &Plan,
    position: fn(&VaultEntry) -> Option<(OrderId, u16)>,
) -> Vec<u32> {
    let base = versions.base.state.vault.as_ref();
    let later = |state: &SaleState| {
        let entries = (FOREIGN..).zip(state.vault.iter().flat_map(|it| &it.kept));
        let entries = entries.skip(base.map_or(0, |it| it.kept.len()));
        entries.filter_map(|(number, it)| Some((position(it.as_ref()?)?, number))).collect_map()
    };
    let current = later(versions.current.state);
    let mut missing = later(versions.recorded.state);
    missing.retain(|key, _| plan.records.contains_key(&key.0) && !current.contains_key(key));
    missing.into_values().collect()
}

/// Stores each order under its number, and fills any unused numbers before it with placeholders.
fn put_orders(state: &mut SaleState, versions: &Versions<'_>, plan: &Plan) {
    for (number, order) in plan.records.values().flat_map(|record| &record.order) {
        for next in state.orders.len()..=*number as usize {
            let original = versions.recorded.state.orders.get(next).unwrap_or(order);
            state.orders.push(record::placeholder(next as u32, original.placed_at_ms));
        }
        state.orders[*number as usize] = order.clone();
        if (*number as usize) < versions.current.state.orders.len() {
            state.feed.changes.push(*number);
        }
    }
}

/// Rebuilds the prices, season tickets, payments, reissued tickets and holds from the records.
fn put_tables(state: &mut SaleState, records: &BTreeMap<&OrderId, &Record>, plan: &Plan) {
    let all = || records.iter().map(|(id, record)| (**id, *record));
    state.prices.of_orders = all().filter_map(|(id, it)| Some((id, it.price.clone()?))).collect();
    state.seasons = all().filter_map(|(id, it)| Some((id, it.season.clone()?))).collect();
    state.payments = all().filter_map(|(_, it)| it.payment.clone()).collect();

    let mut reissued = Vec::new();
    for (order, record) in all().filter_map(|(_, it)| Some((it.number()?, it))) {
        for (&place, &generation) in &record.generations {
            reissued.push(Reissued { ticket: TicketNumber { order, place }, generation });
        }
    }
    reissued.sort_unstable_by_key(|it| it.ticket);
    state.ticket_codes.reissued = Arc::new(reissued);

    (state.holds, state.prices.of_holds) = Default::default();
    let holds = all().flat_map(|(_, it)| &it.hold);
    for (mut hold, price) in holds.chain(plan.holds.values()).cloned() {
        if hold.deadline_ms != PINNED_MS {
            // An overdue hold expires with the next command, and its payment lapses as usual.
            hold.deadline_ms = hold.deadline_ms.max(state.now_ms + 1);
            // A hold's lifetime must fit in a `u32` of milliseconds.
            let earliest_ms = hold.deadline_ms.saturating_sub(u32::MAX.into());
            hold.placed_at_ms = hold.placed_at_ms.max(earliest_ms.min(state.now_ms));
        }
        if let Some(price) = price {
            state.prices.of_holds.push((hold.id, price));
        }
        state.holds.push(hold);
    }
    sort_holds(state);
    state.prices.of_holds.sort_unstable_by_key(|(id, _)| *id);
}

fn put_address_facts(state: &mut SaleState, plan: &Plan) {
    let corrections = Arc::make_mut(&mut state.extensions.corrections);
    for (id, record) in &plan.records {
        let AddressFacts { unpaid_changes, is_disowned, is_unverified } = record.address;
        corrections.unpaid.remove(id);
        corrections.unpaid.extend((unpaid_changes > 0).then_some((*id, unpaid_changes)));
        for (set, is_in) in [(&mut corrections.disowned, is_disowned), (&mut corrections.unverified, is_unverified)] {
            set.remove(id);
            set.extend(is_in.then_some(*id));
        }
    }
}

/// Rebuilds the after-sale records of orders and tickets. A ticket's key combines its order's number and its position.
fn put_tickets(merged: &mut AfterSaleState, records: &BTreeMap<&OrderId, &Record>) {
    (merged.records, merged.ticket_records) = Default::default();
    for (id, record) in records {
        merged.records.extend(record.after_sale.clone().map(|after_sale| (id.0, after_sale)));
        if let Some(number) = record.number() {
            for (&place, ticket) in &record.tickets {
                let key = u128::from(number) << 16 | u128::from(place);
                merged.ticket_records.push((key, ticket.clone()));
            }
        }
    }
    merged.ticket_records.sort_unstable_by_key(|(key, _)| *key);
    let entered = merged.ticket_records.iter().filter(|(_, it)| it.has_entered());
    merged.header.tally.entered = entered.count() as u32;
}

/// Gives each order the policy that it was placed under. The current one stays in force.
fn put_policies(
    merged: &mut AfterSaleState,
    recorded: &AfterSaleState,
    versions: &Versions<'_>,
    plan: &Plan,
    orders: u32,
) {
    let default = Arc::<Policy>::default();
    let policy_at = |side: &AfterSaleState, number: u32| {
        let entry = side.header.policies.iter().rfind(|(from, _)| *from <= number);
        Arc::clone(entry.map_or(&default, |(_, policy)| policy))
    };
    // Maps each order's merged number to its number in the recorded version.
    let numbers = plan.records.iter().filter_map(|(id, record)| {
        let [_, recorded, _] = versions.get(*id);
        record.number().zip(recorded.number())
    });
    let numbers = numbers.collect_map();
    // Each policy is stored with the first order that it applies to: orders under A, A and B give (0, A) and (2, B).
    // The range includes the next order's number, which gets the current policy.
    let (mut policies, mut last) = (Vec::new(), Arc::clone(&default));
    for number in 0..=orders {
        let policy = match numbers.get(&number) {
            Some(old_number) => policy_at(recorded, *old_number),
            // A placeholder has no policy of its own.
            None if (versions.current.state.orders.len() as u32..orders).contains(&number) => continue,
            None => policy_at(merged, number),
        };
        if policy != last {
            policies.push((number, Arc::clone(&policy)));
        }
        last = policy;
    }
    merged.header.policies = policies;
}

/// Appends the missing postings, and the notifications that the backed-up cluster had not sent yet.
fn put_ledger(merged: &mut AfterSaleState, recorded: &AfterSaleState, versions: &Versions<'_>, plan: &Plan) {
    merged.custodians.clone_from(&versions.custodians);
    let mut missing: Vec<_> = plan.records.values().flat_map(|it| &it.postings).collect();
    missing.sort_by_key(|(number, _)| *number);
    let mut legs = missing.iter().flat_map(|(_, posting)| posting.legs.iter());
    // Voucher transfers and all orders that use vouchers are reinstated together or not at all. If one of them is in
    // the plan, the recorded voucher state therefore applies as a whole.
    if plan.records.contains_key(&TRANSFERS)
        || !recorded.vouchers.is_empty() && legs.any(|leg| leg.account == Account::Vouchers)
    {
        merged.vouchers.clone_from(&recorded.vouchers);
        merged.voucher_labels.clone_from(&recorded.voucher_labels);
        merged.transfers.clone_from(&recorded.transfers);
    }
    let mut numbers = BTreeMap::new();
    let closed_ms = merged.header.closed_ms.last().copied().unwrap_or(0);
    for (number, mut posting) in missing.into_iter().cloned() {
        // The ledger's time never goes back, and a closed period never changes.
        let last_ms = merged.postings.last().map_or(0, |last| last.at_ms);
        posting.at_ms = posting.at_ms.max(closed_ms).max(last_ms);
        numbers.insert(number, merged.postings.len() as u32);
        merged.postings.push(posting);
    }
    put_unsent_notifications(merged, recorded, versions, plan, &numbers);
}

/// `numbers` maps each reinstated posting's recorded number to its merged one.
fn put_unsent_notifications(
    merged: &mut AfterSaleState,
    recorded: &AfterSaleState,
    versions: &Versions<'_>,
    plan: &Plan,
    numbers: &BTreeMap<usize, u32>,
) {
    // `positions` has each notification destination's progress through the outbox.
    if merged.header.positions.is_empty() {
        return;
    }
    let base_len = versions.base.state.after_sale.as_ref().map_or(0, |it| it.outbox.len());
    let positions = &recorded.header.positions;
    // The outbox has sequence numbers from 1. An entry is unsent if the slowest destination has not reached it, or any
    // destination has it as failed or retrying.
    let sent = positions.iter().map(|it| it.next as usize).min().unwrap_or(usize::MAX);
    let undelivered: BTreeSet<usize> = positions
        .iter()
        .flat_map(|it| it.retrying.iter().chain(&it.failed))
        .map(|message| message.sequence as usize)
        .collect();
    let later = recorded.outbox.iter().zip(1_usize..).skip(base_len);
    let unsent = later.filter(|(_, sequence)| *sequence > sent || undelivered.contains(sequence));
    // An entry's `subject` is the number of a posting or an order, which may have changed. Entries about anything else
    // are dropped.
    merged.outbox.extend(unsent.filter_map(|(entry, _)| {
        let old_number = entry.subject as usize;
        let subject = match entry.topic {
            OutboxTopic::Reminder | OutboxTopic::EventMoved | OutboxTopic::EventCancelled => return None,
            topic if topic.is_for_visitor() => return None,
            OutboxTopic::Posting => *numbers.get(&old_number)?,
            _ => {
                let order = versions.recorded.state.orders.get(old_number)?;
                plan.records.get(&order.id)?.number()?
            }
        };
        Some(OutboxEntry { subject, ..*entry })
    }));
}

/// Updates the lists and sums that mention orders.
fn put_lists(merged: &mut AfterSaleState, recorded: &AfterSaleState, versions: &Versions<'_>, plan: &Plan) {
    let is_new = |id: &OrderId| matches!(versions.get(*id), [_, _, current] if current.order.is_none());
    let new: BTreeSet<OrderId> = plan.records.keys().copied().filter(is_new).collect();
    merged.header.leases.extend(recorded.header.leases.iter().filter(|id| new.contains(id)));
    merged.unusual.extend(recorded.unusual.iter().filter(|it| new.contains(&it.order)));
    merged.group_deadlines.extend(recorded.group_deadlines.iter().filter(|(_, id)| new.contains(id)));
    // Sort only the deadlines of group purchases that are not processed yet.
    merged.group_deadlines[merged.header.processed_group_deadlines as usize..].sort_by_key(|(until_ms, _)| *until_ms);

    // Take the recorded version of a buying group with a reinstated order, unless the current one has more members.
    let mut groups = merged.groups.drain(..).collect_map();
    for (key, group) in &recorded.groups {
        let is_behind = groups.get(key).is_some_and(|now| now.orders.len() > group.orders.len());
        if !is_behind && group.orders.iter().any(|id| plan.records.contains_key(id)) {
            groups.insert(*key, group.clone());
        }
    }
    merged.groups.extend(groups);

    // Restart the sweep that refunds a cancelled event's orders, so that it covers the reinstated ones.
    if merged.header.status == EventStatus::Cancelled {
        merged.header.swept = 0;
    }
    // These sums cannot be split by order, so they are merged only if everything is reinstated.
    if plan.is_complete {
        let base = versions.base.state.after_sale.as_ref().map_or(&[][..], |it| &it.forfeits);
        merged.forfeits = merge_value([base, &recorded.forfeits, &merged.forfeits]).to_vec();
        let (tally, later) = (&mut merged.header.tally, recorded.header.tally);
        tally.returned = tally.returned.max(later.returned);
        tally.exchanged = tally.exchanged.max(later.exchanged);
        tally.resold = tally.resold.max(later.resold);
    }
}

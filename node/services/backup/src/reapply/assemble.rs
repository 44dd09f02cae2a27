//! Puts the records of a plan into the current state.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use domain::after_sale::{AfterSaleState, EventStatus, OutboxEntry, OutboxTopic};
use domain::ids::OrderId;
use domain::ledger::Account;
use domain::policy::Policy;
use domain::season::PINNED_MS;
use domain::state::SaleState;
use domain::vault::Origin;
use domain::{Reissued, TicketNumber};

use super::plan::Plan;
use super::record::{self, FOREIGN, Record, TRANSFERS, Versions, index_or_push, pick};
use super::seats;

pub fn state(versions: &Versions<'_>, plan: &mut Plan) -> SaleState {
    let mut state = versions.current.state.clone();
    if plan.report.changes_nothing() {
        return state;
    }
    state.now_ms = state.now_ms.max(versions.recorded.state.now_ms);
    // No change leads to this revision, so watchers and the index take a new snapshot.
    state.revision.0 += 1;
    import_price_lists(&mut state, versions, plan);
    import_envelopes(&mut state, versions, plan);
    let records: BTreeMap<&OrderId, &Record> = versions
        .current
        .records
        .iter()
        .chain(&plan.records)
        .collect();
    put_orders(&mut state, versions, plan);
    put_tables(&mut state, &records, plan);
    if let Some(recorded) = &versions.recorded.state.office {
        let orders = state.orders.len() as u32;
        let office = state.office.get_or_insert_default();
        put_tickets(office, &records);
        put_policies(office, recorded, versions, plan, orders);
        put_ledger(office, recorded, versions, plan);
        put_lists(office, recorded, versions, plan);
    }
    seats::redraw(&mut state);
    seats::block_occupied(&mut state, versions.base.state, versions.recorded.state);
    state
}

/// Adds the price lists that recorded orders were sold by. The current one stays in force.
fn import_price_lists(state: &mut SaleState, versions: &Versions<'_>, plan: &mut Plan) {
    let (lists, recorded) = (
        &mut state.prices.lists,
        &versions.recorded.state.prices.lists,
    );
    let in_force = lists.last().or(recorded.last()).cloned();
    let mut numbers = BTreeMap::new();
    for price in plan.records.values_mut().flat_map(Record::prices_mut) {
        if let Some(list) = price
            .version
            .checked_sub(FOREIGN + 1)
            .and_then(|at| recorded.get(at as usize))
        {
            let number = numbers
                .entry(price.version)
                .or_insert_with(|| index_or_push(lists, list) + 1);
            Arc::make_mut(price).version = *number;
        }
    }
    if !numbers.is_empty() && lists.last() != in_force.as_ref() {
        lists.extend(in_force);
    }
}

/// Adds the sealed personal data that recorded orders and tickets refer to.
fn import_envelopes(state: &mut SaleState, versions: &Versions<'_>, plan: &mut Plan) {
    let mut checkouts = missing_checkouts(versions, plan);
    let references = plan.records.values_mut().flat_map(Record::envelopes_mut);
    let references = references.chain(&mut checkouts);
    let mut references: Vec<&mut u32> = references.filter(|number| **number >= FOREIGN).collect();
    let Some(recorded) = versions
        .recorded
        .state
        .vault
        .as_ref()
        .filter(|_| !references.is_empty())
    else {
        return;
    };
    let (base, vault) = (
        versions.base.state.vault.as_ref(),
        state.vault.get_or_insert_default(),
    );
    plan.report.has_missed_erasures =
        vault.ledger.erasures > base.map_or(0, |it| it.ledger.erasures);
    let shared = base.map_or(0, |it| it.kept.len() as u32);
    let newest_ms = vault
        .kept
        .iter()
        .flatten()
        .next_back()
        .map_or(0, |kept| kept.at_ms);
    let envelope = |number: u32| recorded.kept.get(number as usize)?.as_ref();
    references.sort_unstable();
    for same in references.chunk_by_mut(|one, next| one == next) {
        let mut kept = envelope(*same[0] - FOREIGN).cloned();
        if let Some(kept) = &mut kept {
            kept.at_ms = kept.at_ms.max(newest_ms);
            // An erasure follows this chain, so it skips the envelopes that do not come back.
            while let Some(number) = kept.replaces.filter(|number| *number >= shared) {
                kept.replaces = envelope(number)
                    .and_then(|it| it.replaces)
                    .filter(|it| *it < number);
            }
        }
        same.iter_mut()
            .for_each(|number| **number = vault.kept.len() as u32);
        vault.kept.push(kept);
    }
}

/// Returns references to the contacts and holders of unpaid orders that come back.
fn missing_checkouts(versions: &Versions<'_>, plan: &Plan) -> Vec<u32> {
    let shared = versions
        .base
        .state
        .vault
        .as_ref()
        .map_or(0, |it| it.kept.len());
    let recorded = versions.recorded.state.vault.iter().flat_map(|it| &it.kept);
    let later = (FOREIGN..).zip(recorded).skip(shared);
    let missing = later.filter_map(|(number, kept)| match kept.as_ref()?.origin {
        Origin::Checkout { order, .. } if plan.records.contains_key(&order) => Some(number),
        _ => None,
    });
    missing.collect()
}

fn put_orders(state: &mut SaleState, versions: &Versions<'_>, plan: &Plan) {
    for (number, order) in plan.records.values().flat_map(|record| &record.order) {
        for next in state.orders.len()..=*number as usize {
            let like = versions.recorded.state.orders.get(next).unwrap_or(order);
            state
                .orders
                .push(record::placeholder(next as u32, like.placed_at_ms));
        }
        state.orders[*number as usize] = order.clone();
        if (*number as usize) < versions.current.state.orders.len() {
            state.feed.later.push(*number);
        }
    }
}

fn put_tables(state: &mut SaleState, records: &BTreeMap<&OrderId, &Record>, plan: &Plan) {
    let all = || records.iter().map(|(id, record)| (**id, *record));
    state.prices.of_orders = all()
        .filter_map(|(id, it)| Some((id, it.price.clone()?)))
        .collect();
    state.seasons = all()
        .filter_map(|(id, it)| Some((id, it.season.clone()?)))
        .collect();
    state.payments = all().filter_map(|(_, it)| it.payment.clone()).collect();

    let mut reissued = Vec::new();
    for (order, record) in all().filter_map(|(_, it)| Some((it.number()?, it))) {
        reissued.extend(
            record
                .generations
                .iter()
                .map(|(&place, &generation)| Reissued {
                    ticket: TicketNumber { order, place },
                    generation,
                }),
        );
    }
    reissued.sort_unstable_by_key(|it| it.ticket);
    state.gate.reissued = Arc::new(reissued);

    (state.holds, state.prices.of_holds) = Default::default();
    for (mut hold, price) in all()
        .flat_map(|(_, it)| &it.hold)
        .chain(plan.holds.values())
        .cloned()
    {
        if hold.deadline_ms != PINNED_MS {
            // One that is overdue expires with the next command, and its payment lapses as usual.
            hold.deadline_ms = hold.deadline_ms.max(state.now_ms + 1);
            hold.placed_at_ms = hold.placed_at_ms.max(
                hold.deadline_ms
                    .saturating_sub(u32::MAX.into())
                    .min(state.now_ms),
            );
        }
        state
            .prices
            .of_holds
            .extend(price.map(|price| (hold.id, price)));
        state.holds.push(hold);
    }
    state
        .holds
        .sort_unstable_by_key(|hold| (hold.deadline_ms, hold.id));
    state.prices.of_holds.sort_unstable_by_key(|(id, _)| *id);
}

fn put_tickets(office: &mut AfterSaleState, records: &BTreeMap<&OrderId, &Record>) {
    (office.cases, office.stubs) = Default::default();
    for (id, record) in records {
        office
            .cases
            .extend(record.case.clone().map(|case| (id.0, case)));
        if let Some(number) = record.number() {
            let key = |place: u16| u128::from(number) << 16 | u128::from(place);
            office.stubs.extend(
                record
                    .stubs
                    .iter()
                    .map(|(place, stub)| (key(*place), stub.clone())),
            );
        }
    }
    office.stubs.sort_unstable_by_key(|(key, _)| *key);
    office.desk.tally.entered = office
        .stubs
        .iter()
        .filter(|(_, stub)| stub.has_entered())
        .count() as u32;
}

/// Gives each order the policy that it was placed under. The current one stays in force.
fn put_policies(
    office: &mut AfterSaleState,
    recorded: &AfterSaleState,
    versions: &Versions<'_>,
    plan: &Plan,
    orders: u32,
) {
    let plain = Arc::<Policy>::default();
    let at = |office: &AfterSaleState, number: u32| {
        let found = office
            .desk
            .policies
            .iter()
            .rfind(|(from, _)| *from <= number);
        Arc::clone(found.map_or(&plain, |(_, policy)| policy))
    };
    let numbers = plan
        .records
        .iter()
        .filter_map(|(id, it)| it.number().zip(versions.of(*id)[1].number()));
    let numbers: BTreeMap<u32, u32> = numbers.collect();
    let (mut policies, mut last) = (Vec::new(), Arc::clone(&plain));
    for number in 0..=orders {
        let policy = match numbers.get(&number) {
            Some(then) => at(recorded, *then),
            // A placeholder has no policy of its own.
            None if (versions.current.state.orders.len() as u32..orders).contains(&number) => {
                continue;
            }
            None => at(office, number),
        };
        if policy != last {
            policies.push((number, Arc::clone(&policy)));
        }
        last = policy;
    }
    office.desk.policies = policies;
}

/// Appends the missing postings, and the notifications that the backed-up cluster had not sent yet.
fn put_ledger(
    office: &mut AfterSaleState,
    recorded: &AfterSaleState,
    versions: &Versions<'_>,
    plan: &Plan,
) {
    office.providers.clone_from(&versions.providers);
    let mut missing: Vec<_> = plan.records.values().flat_map(|it| &it.postings).collect();
    missing.sort_by_key(|(number, _)| *number);
    let mut legs = missing.iter().flat_map(|(_, posting)| posting.legs.iter());
    // All orders that use vouchers are one family with the transfers.
    if plan.records.contains_key(&TRANSFERS) || legs.any(|leg| leg.account == Account::Vouchers) {
        office.vouchers.clone_from(&recorded.vouchers);
        office.voucher_labels.clone_from(&recorded.voucher_labels);
        office.transfers.clone_from(&recorded.transfers);
    }
    let (mut numbers, closed_ms) = (
        BTreeMap::new(),
        office.desk.closed_ms.last().copied().unwrap_or(0),
    );
    for (number, mut posting) in missing.into_iter().cloned() {
        // The ledger's time never goes back, and a closed period never changes.
        posting.at_ms = posting
            .at_ms
            .max(closed_ms)
            .max(office.postings.last().map_or(0, |last| last.at_ms));
        numbers.insert(number, office.postings.len() as u32);
        office.postings.push(posting);
    }

    let known = versions
        .base
        .state
        .office
        .as_ref()
        .map_or(0, |it| it.news.len());
    let sent = recorded
        .desk
        .positions
        .iter()
        .map(|it| it.next as usize)
        .min();
    let sent = sent
        .filter(|_| !office.desk.positions.is_empty())
        .unwrap_or(usize::MAX);
    let undelivered: BTreeSet<usize> = (recorded.desk.positions.iter())
        .filter(|_| !office.desk.positions.is_empty())
        .flat_map(|it| it.retrying.iter().chain(&it.failed))
        .map(|message| message.sequence as usize)
        .collect();
    office.news.extend(
        recorded
            .news
            .iter()
            .zip(1_usize..)
            .skip(known)
            .filter(|(_, sequence)| *sequence > sent || undelivered.contains(sequence))
            .filter_map(|(news, _)| {
                let then = news.subject as usize;
                let subject = match news.what {
                    OutboxTopic::Reminder
                    | OutboxTopic::EventMoved
                    | OutboxTopic::EventCancelled => return None,
                    what if what.is_for_visitor() => return None,
                    OutboxTopic::Posting => *numbers.get(&then)?,
                    _ => plan
                        .records
                        .get(&versions.recorded.state.orders.get(then)?.id)?
                        .number()?,
                };
                Some(OutboxEntry { subject, ..*news })
            }),
    );
}

/// Updates the lists and sums that mention orders.
fn put_lists(
    office: &mut AfterSaleState,
    recorded: &AfterSaleState,
    versions: &Versions<'_>,
    plan: &Plan,
) {
    let changed = || plan.records.keys().copied();
    let new: BTreeSet<OrderId> = changed()
        .filter(|id| versions.of(*id)[2].order.is_none())
        .collect();
    office
        .desk
        .leases
        .extend(recorded.desk.leases.iter().filter(|id| new.contains(id)));
    office
        .unusual
        .extend(recorded.unusual.iter().filter(|it| new.contains(&it.order)));
    office.gatherings.extend(
        recorded
            .gatherings
            .iter()
            .filter(|(_, id)| new.contains(id)),
    );
    office.gatherings[office.desk.gathered as usize..].sort_by_key(|(until_ms, _)| *until_ms);

    let mut groups: BTreeMap<_, _> = office.groups.drain(..).collect();
    for (key, group) in &recorded.groups {
        let is_behind = groups
            .get(key)
            .is_some_and(|now| now.orders.len() > group.orders.len());
        if !is_behind && group.orders.iter().any(|id| plan.records.contains_key(id)) {
            groups.insert(*key, group.clone());
        }
    }
    office.groups.extend(groups);

    if office.desk.fate == EventStatus::Cancelled {
        office.desk.swept = 0;
    }
    // These sums cannot be split by order.
    if plan.is_complete {
        let base = versions
            .base
            .state
            .office
            .as_ref()
            .map_or(&[][..], |it| &it.forfeits);
        office.forfeits = pick([base, &recorded.forfeits, &office.forfeits]).to_vec();
        let (tally, later) = (&mut office.desk.tally, recorded.desk.tally);
        tally.returned = tally.returned.max(later.returned);
        tally.exchanged = tally.exchanged.max(later.exchanged);
        tally.resold = tally.resold.max(later.resold);
    }
}

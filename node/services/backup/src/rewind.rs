//! Declares what a point-in-time restore does with each later change to an event, and with the cluster's audit log.
//!
//! A change is kept, brought back by `orders reinstate`, or undone and listed. Undoing one that may have taken something
//! off sale pauses the event. No pattern here has `..`, so new state does not compile until it has a rule. The map's
//! rules are in `cluster/map/src/rewind.rs`, and `docs/reference/restores.md` lists them all.
//!
//! `base` is a value at the restore point, and `last` or `later` is that value at the end of the backup. If its
//! condition is true, `undone.record_if_changed` reports an undone change to the operator, and `undone.list_and_pause`
//! also pauses the event.

pub mod extensions;

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::bounds::PINNED_MS;
use onsale_core::ids::SaleId;
use onsale_core::orders::{FeedState, PricesState};
use onsale_core::price::List;
use onsale_core::rejection::Phase;
use onsale_core::rules::SaleRules;
use onsale_core::seating::{OCCUPIED, SectionPlanes};
use onsale_core::ticket::TicketCodes;
use onsale_core::waiting_room::state::RoomState;
use onsale_domain::event::policy::Policy;
use onsale_domain::orders::vault::{Purpose, Terms, VaultHeader, VaultState};
use onsale_domain::sale::after_sale::{AfterSaleHeader, AfterSaleState, EventStatus};
use onsale_domain::sale::state::SaleState;
use onsale_map::{Map, RootAuditLog, UndoneChanges};
use onsale_plan::names::{SeatRange, seat_names};
use onsale_proto::channel::v1::SeatMap;

use crate::now_ms;

/// Prefixes the note of an event that is paused only until its later orders are reinstated. Staff see it, and a merge
/// recognises it.
const AWAITING: &str = "[Paused by a restore until `onsale ctl orders reinstate`] ";

/// Compares an event at the restore point with its last state. `layout` is the plan with which it was created.
pub(crate) fn compare_event(state: &mut SaleState, last: &SaleState, layout: &[u8], undone: &mut UndoneChanges) {
    let opens_by_itself = opens_by_itself(state);
    let SaleState {
        // Undone, and listed by `extensions::rewind`.
        venue: _,
        // It never changes.
        hash_seed: _,
        // These describe the log, which starts again.
        now_ms: _,
        digest: _,
        ended: _,
        successes: _,
        rejections: _,
        watermarks: _,
        // Kept by `later_orders::keep_log_level`.
        level: _,
        // Kept or advanced by `carry_over::carry_forward`.
        revision: _,
        feed: FeedState { epoch: _, changes: _ },
        ticket_codes: TicketCodes { secret: _, reissued: _ },
        // Reinstated.
        orders,
        payments: _,
        seasons: _,
        // The functions below have a rule for each part of these.
        prices,
        after_sale,
        vault,
        // Undone.
        rules,
        phase,
        planes,
        purposes,
        holds,
        room,
        note,
        audit_log: audit,
        // `extensions::rewind` has their rules.
        extensions: _,
    } = state;
    compare_price_lists(prices, &last.prices, undone);
    let empty = AfterSaleState::default();
    let [base, later] = [&*after_sale, &last.after_sale].map(|it| it.as_ref().unwrap_or(&empty));
    compare_after_sale(base, later, undone);
    if let Some(later) = &last.vault {
        personal_data(vault, later, undone);
    }
    compare_sale_rules(rules, &last.rules, undone);
    let is_changed = *phase != last.phase;
    match last.phase {
        Phase::Closed => undone.list_and_pause("end of the sale", is_changed),
        Phase::Paused | Phase::Announced => undone.needs_pause |= is_changed,
        Phase::Open => undone.record_if_changed("opening", is_changed && !opens_by_itself),
    }
    compare_blocked_seats(planes, last, layout, undone);
    let [base, later] = [&*purposes, &last.purposes].map(|all| all.iter().filter(|it| it.name != OCCUPIED));
    undone.record_if_changed("purposes of blocked seats", !base.eq(later));
    // Unexpired holds that were placed or extended later are lost, unless a payment brings them back. One that lasts
    // longer than the rules allow for buyers is a reservation. `PINNED_MS` is the deadline of a hold that a season
    // ticket has locked.
    let paid_for = BTreeSet::from_iter(last.payments.iter().map(|payment| payment.hold));
    let existing = BTreeSet::from_iter(holds.iter().map(|hold| (hold.id, hold.deadline_ms)));
    let running = now_ms()..PINNED_MS;
    for hold in &last.holds {
        if running.contains(&hold.deadline_ms)
            && !paid_for.contains(&hold.id)
            && !existing.contains(&(hold.id, hold.deadline_ms))
        {
            let is_long = hold.deadline_ms > hold.placed_at_ms + u64::from(last.rules.hold_lifetime_max_ms);
            undone.list_and_pause("reservations", is_long);
            undone.record_if_changed("unpaid holds", !is_long);
        }
    }
    match (&*room, &last.room) {
        (Some(base), Some(later)) => compare_waiting_room(base, later, undone),
        (base, later) => undone.list_and_pause("waiting room", base.is_some() != later.is_some()),
    }
    // Orders are otherwise only appended, so a shorter list or a changed ID means that they were reset.
    let mut pairs = orders.iter().zip(&last.orders);
    let is_reset = last.orders.len() < orders.len() || pairs.any(|(old, new)| old.id != new.id);
    undone.record_if_changed("reset of test orders", rules.test_mode && is_reset);
    undone.record_if_changed("note", *note != last.note);
    undone.record_if_changed("audit records", audit.len() != last.audit_log.len());
}

fn compare_price_lists(base: &PricesState, last: &PricesState, undone: &mut UndoneChanges) {
    let PricesState {
        lists,
        codes,
        // Reinstated.
        of_holds: _,
        of_orders: _,
    } = base;
    match (lists.last(), last.lists.last()) {
        (Some(base), Some(later)) if !may_offer_more(&base.list, &later.list) => {
            undone.record_if_changed("price list", base != later);
        }
        (base, later) => undone.list_and_pause("price list", base != later),
    }
    let is_any_removed = codes.0.iter().any(|(target, codes)| {
        let later = last.codes.0.get(target);
        later.is_none_or(|later| codes.keys().any(|code| !later.contains_key(code)))
    });
    undone.list_and_pause("promo codes", is_any_removed);
    undone.record_if_changed("promo codes", *codes != last.codes);
}

/// Returns whether a list may sell a ticket, or accept a code, that the later one does not.
fn may_offer_more(base: &List, later: &List) -> bool {
    let List {
        types,
        prices,
        limits,
        presale_until_ms,
        // These only change amounts.
        currency: _,
        decimals: _,
        taxes: _,
        fees: _,
        terms: _,
    } = base;
    // Compare only which entries have a price at all, and ignore the amounts.
    let [sold, sold_later] = [prices, &later.prices].map(|it| it.iter().flatten().map(Option::is_some));
    *types != later.types
        || *presale_until_ms < later.presale_until_ms
        || !sold.eq(sold_later)
        || limits.iter().any(|it| !later.limits.contains(it))
}

fn compare_sale_rules(base: &SaleRules, last: &SaleRules, undone: &mut UndoneChanges) {
    let SaleRules {
        buyer_limit,
        hold_seats_max,
        shared_buyers,
        test_mode,
        channels,
        // These do not limit what is sold.
        hold_ttl_ms: _,
        hold_lifetime_max_ms: _,
    } = base;
    // A limit of 0 is no limit, so `wrapping_sub` turns it into the largest value.
    let is_stricter = last.buyer_limit.wrapping_sub(1) < buyer_limit.wrapping_sub(1)
        || last.hold_seats_max < *hold_seats_max
        || last.shared_buyers != *shared_buyers
        || last.channels != *channels;
    undone.list_and_pause("rules", is_stricter);
    undone.record_if_changed("rules", base != last);
    undone.list_and_pause("test mode", *test_mode != last.test_mode);
}

fn compare_after_sale(base: &AfterSaleState, last: &AfterSaleState, undone: &mut UndoneChanges) {
    let AfterSaleState {
        header,
        // Unsent messages are reinstated.
        outbox,
        // Listed with their contacts, in `personal_data`.
        reminders: _,
        // Counts recent orders for the fraud checks, which go on from the restore point.
        payment_tries: _,
        // Reinstated.
        custodians: _,
        postings: _,
        records: _,
        ticket_records: _,
        vouchers: _,
        voucher_labels: _,
        transfers: _,
        unusual: _,
        forfeits: _,
        groups: _,
        group_deadlines: _,
    } = base;
    let AfterSaleHeader {
        policies,
        status,
        reviewed,
        positions,
        closed_ms,
        room_options,
        // The leader copies these from the map and the configuration.
        schedule: _,
        default_email: _,
        // The leader's progress. It does that work again.
        swept: _,
        reminded: _,
        processed_group_deadlines: _,
        waitlist_next_ms: _,
        // Reinstated.
        leases: _,
        tally: _,
        // Those under way are ended by `converge`, and their orders are reinstated.
        imports: _,
        rebookings: _,
    } = header;
    let has_new_messages = !last.header.positions.is_empty() && outbox.len() != last.outbox.len();
    undone.record_if_changed("history of sent messages", has_new_messages);
    let (last, default) = (&last.header, Policy::default());
    let [base, later] = [policies, &last.policies].map(|all| all.last().map_or(&default, |(_, it)| &**it));
    compare_policy(base, later, undone);
    let name = match last.status {
        EventStatus::Cancelled => "cancellation",
        _ => "postponement",
    };
    undone.list_and_pause(name, *status != last.status);
    let is_stricter = last.room_options.is_high_demand && !room_options.is_high_demand
        || last.room_options.is_fair && !room_options.is_fair;
    undone.list_and_pause("waiting room", is_stricter);
    undone.record_if_changed("waiting room", *room_options != last.room_options);
    undone.record_if_changed("closed settlement periods", *closed_ms != last.closed_ms);
    undone.record_if_changed("reviews of unusual orders", *reviewed != last.reviewed);
    let [base, later] = [positions, &last.positions].map(|all| all.iter().flat_map(|it| &it.failed));
    undone.record_if_changed("list of failed messages", !base.eq(later));
}

fn compare_policy(base: &Policy, last: &Policy, undone: &mut UndoneChanges) {
    let Policy {
        entry,
        transfer,
        sellers,
        inventory,
        // These do not limit what is sold.
        source: _,
        starts_at_ms: _,
        returns: _,
        referrals: _,
        suppliers: _,
        platform_pays: _,
        destinations: _,
        is_silent: _,
        is_rotating_only: _,
        remind_at_ms: _,
        opens_at_ms: _,
        watch: _,
        groups: _,
        slow_payment_ms: _,
        bank_transfer: _,
        statement_descriptor: _,
    } = base;
    let later = (&last.entry, &last.transfer, &last.sellers, &last.inventory);
    undone.list_and_pause("policy", (entry, transfer, sellers, inventory) != later);
    undone.record_if_changed("policy", base != last);
}

/// Keeps a longer retention, because the restored cluster would otherwise erase data for good.
fn personal_data(base: &mut Option<VaultState>, last: &VaultState, undone: &mut UndoneChanges) {
    let empty = VaultState::default();
    let VaultState {
        // Erasures are repeated by `carry_over::prepare`, and the data of later orders is reinstated.
        kept: entries,
        ledger:
            VaultHeader {
                terms,
                // These counters describe the restored state's own history.
                erased: _,
                expired: _,
                erasures: _,
                readings: _,
            },
    } = base.as_ref().unwrap_or(&empty);
    let mut added = last.kept.iter().skip(entries.len()).flatten();
    let has_sign_ups = added.any(|it| it.origin.purpose() == Purpose::Reminder);
    undone.record_if_changed("sign-ups for reminders or the waiting list", has_sign_ups);
    let [before, later] = [terms, &last.ledger.terms].map(|all| all.last().cloned().unwrap_or_default().1);
    let (mut terms, from) = (Terms::clone(&before), entries.len() as u32);
    let Terms { real_names, contact, admission, reminder } = &mut terms;
    undone.list_and_pause("privacy terms", later.real_names && !*real_names);
    for (term, later) in [(contact, &later.contact), (admission, &later.admission), (reminder, &later.reminder)] {
        term.keep_days = term.keep_days.max(later.keep_days);
    }
    undone.record_if_changed("privacy terms", terms != *later);
    if terms != *before {
        base.get_or_insert_default().ledger.terms.push((from, Arc::new(terms)));
    }
}

fn compare_waiting_room(base: &RoomState, last: &RoomState, undone: &mut UndoneChanges) {
    let RoomState {
        plan,
        is_paused,
        is_closed,
        beacon,
        removals,
        visitors,
        released,
        // These follow from the fields above and from the time.
        phase: _,
        own_keys: _,
        lobby_len: _,
        credits: _,
        passes: _,
        outside: _,
    } = base;
    let is_stopped = (last.is_paused && !is_paused) || (last.is_closed && !is_closed);
    undone.list_and_pause("waiting room", is_stopped || *plan != last.plan);
    undone.record_if_changed(
        "waiting room",
        (*is_paused, *is_closed, beacon) != (last.is_paused, last.is_closed, &last.beacon),
    );
    undone.list_and_pause("removals of visitors", *removals != last.removals);
    let has_moved = (visitors, released) != (&last.visitors, &last.released);
    undone.record_if_changed("queue positions", has_moved);
}

/// Returns the section and number of each seat that is blocked as occupied.
pub(crate) fn occupied_seats(state: &SaleState) -> BTreeSet<(u16, u32)> {
    let purposes = state.purposes.iter().filter(|it| it.name == OCCUPIED);
    let runs = purposes.flat_map(|it| &it.seats);
    runs.flat_map(|run| (run.first..).take(run.count.into()).map(|seat| (run.section, seat))).collect()
}

/// Lists the seats that were blocked later, in the syntax of `events block`. Sales, and blocks of occupied seats, are
/// reinstated.
fn compare_blocked_seats(planes: &[SectionPlanes], last: &SaleState, layout: &[u8], undone: &mut UndoneChanges) {
    let (occupied, mut runs) = (occupied_seats(last), Vec::new());
    for ((base, later), section) in planes.iter().zip(&last.planes).zip(0..=u16::MAX) {
        let (before, seats, held, sold, blocked) = match (base, later) {
            (
                SectionPlanes::Seated { seats, held: _, sold: _, blocked: before },
                SectionPlanes::Seated {
                    // A revision may have added some.
                    seats: _,
                    held,
                    sold,
                    blocked,
                },
            ) => (before, seats, held, sold, blocked),
            (SectionPlanes::General { capacity: _, held: _, sold: _ }, _)
            | (_, SectionPlanes::General { capacity: _, held: _, sold: _ }) => continue,
        };
        let has = |plane: &[u64], seat: u32| {
            let (word, bit) = bit_of(seat);
            plane[word] & bit != 0
        };
        let is_available = |seat| !(has(held, seat) || has(sold, seat) || has(blocked, seat));
        let has_unblocked = (0..*seats).any(|seat| has(before, seat) && is_available(seat));
        undone.record_if_changed("unblocked seats", has_unblocked);
        let added = (0..*seats).filter(|seat| has(blocked, *seat) && !has(before, *seat));
        let added = Vec::from_iter(added.filter(|seat| !occupied.contains(&(section, *seat))));
        for run in added.chunk_by(|prev, next| prev + 1 == *next) {
            runs.push(SeatRange { section, first: run[0], count: run.len() as u32 });
        }
    }
    if runs.is_empty() {
        return;
    }
    let revised = last.extensions.plan.layout.as_slice();
    let map = onsale_plan::layout_from_bytes(if revised.is_empty() { layout } else { revised });
    let map = map.map(|(_, map)| map).unwrap_or_default();
    undone.list_and_pause(&format!("blocked seats {}", name_seats(&map, &runs)), true);
}

/// Returns the seats as arguments of a command: by name, or by number if the plan lacks them.
pub(crate) fn name_seats(map: &SeatMap, runs: &[SeatRange]) -> String {
    let mut words = Vec::new();
    for run in runs {
        let names = seat_names(map, *run);
        if names.is_empty() {
            words.push(format!("{}:{}-{}", run.section, run.first, run.first + run.count - 1));
        }
        words.extend(names.iter().map(|name| format!("\"{name}\"")));
    }
    words.join(" ")
}

fn opens_by_itself(state: &SaleState) -> bool {
    let schedule = state.after_sale.as_ref().and_then(|it| it.header.schedule);
    state.phase == Phase::Announced
        && (state.room.is_some() || schedule.is_some_and(|it| it.sale_opens_at_ms.is_some()))
}

/// Keeps an event from selling, now and by its schedule. Returns a line for the operator if that changes anything.
pub fn stop_sales(event: SaleId, state: &mut SaleState, map: &mut Map) -> Option<String> {
    if let Some(note) = state.note.strip_prefix(AWAITING) {
        state.note = note.to_owned();
    }
    let is_draft = map.listings.get(&event.0).is_some_and(|it| it.0.is_draft);
    let opens_ms = map.sales.get_mut(&event.0).map(|it| &mut it.details.sale_opens_at_ms);
    // A scheduled opening counts only if it is set (not 0) and the sale has not opened yet.
    let opens_ms = opens_ms.filter(|at_ms| **at_ms > 0 && state.phase == Phase::Announced);
    if state.phase != Phase::Open && !opens_by_itself(state) && opens_ms.is_none() {
        return None;
    }
    // Pausing a draft would reveal it, because the shop hides it completely only while it is announced. Remove its
    // opening time instead.
    if let Some(opens_ms) = opens_ms.filter(|_| is_draft && state.room.is_none()) {
        *opens_ms = 0;
        extensions::remove_opening_time(&mut state.extensions);
        if let Some(after_sale) = &mut state.after_sale
            && let Some(schedule) = &mut after_sale.header.schedule
        {
            schedule.sale_opens_at_ms = None;
        }
        return Some(format!("event {event} will not open by itself. Review it, then set its sales window again"));
    }
    state.phase = Phase::Paused;
    Some(format!("event {event} is paused. Review it, then run `onsale ctl events resume {event}`"))
}

/// Pauses an event that is on sale or opens by itself, and returns whether it was.
pub(crate) fn pause(state: &mut SaleState) -> bool {
    let sells = state.phase == Phase::Open || opens_by_itself(state);
    if sells {
        state.phase = Phase::Paused;
    }
    sells
}

/// Keeps the seats of later orders from being sold again. `resume_reinstated` ends this pause.
pub(crate) fn pause_until_reinstated(state: &mut SaleState) {
    if pause(state) {
        state.note.insert_str(0, AWAITING);
    }
}

/// Ends the pause of `pause_until_reinstated`, and returns whether there was one.
pub(crate) fn resume_reinstated(state: &mut SaleState) -> bool {
    let Some(note) = state.note.strip_prefix(AWAITING) else {
        return false;
    };
    state.note = note.to_owned();
    state.revision.0 += 1;
    if state.phase == Phase::Paused {
        state.phase = Phase::Open;
    }
    true
}

/// Undoes the later records of the cluster's audit log, because they contain tree heads of events' records that are
/// undone too. Keeps the key that signs checkpoints.
pub(crate) fn rewind_audit_log(audit: &mut RootAuditLog, last: &RootAuditLog, notes: &mut Vec<String>) {
    let lost = last.len().saturating_sub(audit.len());
    if lost > 0 {
        notes.push(format!("undone: {lost} records of the cluster's audit log"));
    }
    *audit = RootAuditLog::from_records(audit.secret().or(last.secret()), audit.iter().cloned().collect());
}

/// Returns the word of a bit plane that has a seat, and the seat's mask in it.
pub(crate) fn bit_of(seat: u32) -> (usize, u64) {
    (seat as usize / 64, 1 << (seat % 64))
}

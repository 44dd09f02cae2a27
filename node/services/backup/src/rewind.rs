//! Declares what a restore to a point does with each later change to an event, and to the cluster's audit log.
//!
//! A change is kept, brought back by `orders reinstate`, or undone and listed. Undoing one that may have taken something
//! off sale pauses the event. No pattern here has `..`, so new state does not compile until it has a rule. The map's
//! rules are in `cluster/src/map/rewind.rs`, and `docs/operator/backup-and-restore.md` lists them all.

use std::collections::BTreeSet;
use std::sync::Arc;

use cluster::map::{Map, Trail, Undone};
use domain::after_sale::{AfterSaleHeader, AfterSaleState, EventStatus, OCCUPIED};
use domain::policy::Policy;
use domain::price::List;
use domain::rejection::Phase;
use domain::rules::SaleRules;
use domain::season::PINNED_MS;
use domain::state::SaleState;
use domain::vault::{Purpose, Terms, VaultHeader, VaultState};
use domain::waiting_room::state::RoomState;
use domain::{FeedState, PricesState, SectionPlanes, TicketCodes};
use prost::Message as _;
use proto::log::v1::AuditSnapshot;

use crate::now_ms;

/// Starts the note of an event that only waits for its later orders. Staff see it, and a merge recognises it.
const AWAITING: &str = "[Paused by a restore until `onsale ctl orders reinstate`] ";

/// Compares an event at the restore point with its last state.
pub fn event(state: &mut SaleState, last: &SaleState, undone: &mut Undone) {
    let opens_by_itself = opens_by_itself(state);
    let SaleState {
        // These never change.
        venue: _,
        hash_seed: _,
        // These describe the log, which starts again.
        now_ms: _,
        digest: _,
        ended: _,
        successes: _,
        rejections: _,
        watermarks: _,
        // Kept by `earlier::keep_log_level`.
        level: _,
        // Kept or advanced by `carry_over::carry_on`.
        revision: _,
        feed: FeedState {
            trials: _,
            later: _,
        },
        gate: TicketCodes {
            secret: _,
            reissued: _,
        },
        // Reinstated.
        orders,
        payments: _,
        seasons: _,
        // Declared part by part.
        prices,
        office,
        vault,
        // Undone.
        rules,
        phase,
        planes,
        purposes,
        holds,
        room,
        note,
        trail,
    } = state;
    price_lists(prices, &last.prices, undone);
    let unused = AfterSaleState::default();
    let [then, later] = [&*office, &last.office].map(|it| it.as_ref().unwrap_or(&unused));
    after_sale(then, later, undone);
    if let Some(later) = &last.vault {
        personal_data(vault, later, undone);
    }
    sale_rules(rules, &last.rules, undone);
    let is_changed = *phase != last.phase;
    match last.phase {
        Phase::Closed => undone.pause("end of the sale", is_changed),
        Phase::Paused | Phase::Announced => undone.needs_pause |= is_changed,
        Phase::Open => undone.list("opening", is_changed && !opens_by_itself),
    }
    blocks(planes, last, undone);
    let [then, later] =
        [&*purposes, &last.purposes].map(|all| all.iter().filter(|it| it.name != OCCUPIED));
    undone.list("purposes of blocked seats", !then.eq(later));
    let paid_for = last
        .payments
        .iter()
        .map(|payment| payment.hold)
        .collect::<BTreeSet<_>>();
    let known = holds
        .iter()
        .map(|hold| (hold.id, hold.deadline_ms))
        .collect::<BTreeSet<_>>();
    let running = now_ms()..PINNED_MS;
    for hold in &last.holds {
        if running.contains(&hold.deadline_ms)
            && !paid_for.contains(&hold.id)
            && !known.contains(&(hold.id, hold.deadline_ms))
        {
            let is_long =
                hold.deadline_ms > hold.placed_at_ms + u64::from(last.rules.hold_life_max_ms);
            undone.pause("reservations", is_long);
            undone.list("unpaid holds", !is_long);
        }
    }
    match (&*room, &last.room) {
        (Some(then), Some(later)) => waiting_room(then, later, undone),
        (then, later) => undone.pause("waiting room", then.is_some() != later.is_some()),
    }
    let mut ids = orders
        .iter()
        .zip(&last.orders)
        .map(|(then, later)| (then.id, later.id));
    let is_reset = last.orders.len() < orders.len() || ids.any(|(then, later)| then != later);
    undone.list("reset of test orders", rules.test_mode && is_reset);
    undone.list("note", *note != last.note);
    undone.list("audit records", trail.len() != last.trail.len());
}

fn price_lists(then: &PricesState, last: &PricesState, undone: &mut Undone) {
    let PricesState {
        lists,
        codes,
        // Reinstated.
        of_holds: _,
        of_orders: _,
    } = then;
    match (lists.last(), last.lists.last()) {
        (Some(then), Some(later)) if !may_offer_more(&then.list, &later.list) => {
            undone.list("price list", then != later);
        }
        (then, later) => undone.pause("price list", then != later),
    }
    let is_any_removed = codes.0.iter().any(|(target, codes)| {
        let later = last.codes.0.get(target);
        later.is_none_or(|later| codes.keys().any(|code| !later.contains_key(code)))
    });
    undone.pause("promo codes", is_any_removed);
    undone.list("promo codes", *codes != last.codes);
}

/// Returns whether a list may sell a ticket, or accept a code, that the later one does not.
fn may_offer_more(then: &List, later: &List) -> bool {
    let List {
        types,
        prices,
        limits,
        // These only change amounts.
        currency: _,
        decimals: _,
        taxes: _,
        fees: _,
        terms: _,
    } = then;
    let [sold, sold_later] =
        [prices, &later.prices].map(|it| it.iter().flatten().map(Option::is_some));
    *types != later.types
        || !sold.eq(sold_later)
        || limits.iter().any(|it| !later.limits.contains(it))
}

fn sale_rules(then: &SaleRules, last: &SaleRules, undone: &mut Undone) {
    let SaleRules {
        buyer_limit,
        hold_seats_max,
        shared_buyers,
        test_mode,
        channels,
        // These do not limit what is sold.
        hold_ttl_ms: _,
        hold_life_max_ms: _,
    } = then;
    // A limit of 0 is no limit.
    let is_stricter = last.buyer_limit.wrapping_sub(1) < buyer_limit.wrapping_sub(1)
        || last.hold_seats_max < *hold_seats_max
        || last.shared_buyers != *shared_buyers
        || last.channels != *channels;
    undone.pause("rules", is_stricter);
    undone.list("rules", then != last);
    undone.pause("test mode", *test_mode != last.test_mode);
}

fn after_sale(then: &AfterSaleState, last: &AfterSaleState, undone: &mut Undone) {
    let AfterSaleState {
        desk,
        // Unsent messages are reinstated.
        news,
        // Listed with their contacts, in `personal_data`.
        reminders: _,
        // Counts recent orders for the fraud checks, which go on from the restore point.
        watched: _,
        // Reinstated.
        providers: _,
        postings: _,
        cases: _,
        stubs: _,
        vouchers: _,
        voucher_labels: _,
        transfers: _,
        unusual: _,
        forfeits: _,
        groups: _,
        gatherings: _,
    } = then;
    let AfterSaleHeader {
        policies,
        fate,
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
        gathered: _,
        waitlist_next_ms: _,
        // Reinstated.
        leases: _,
        tally: _,
        // Those under way are ended by `converge::point`, and their orders are reinstated.
        imports: _,
        rebookings: _,
    } = desk;
    undone.list(
        "history of sent messages",
        !last.desk.positions.is_empty() && news.len() != last.news.len(),
    );
    let (last, plain) = (&last.desk, Policy::default());
    let [then, later] =
        [policies, &last.policies].map(|all| all.last().map_or(&plain, |(_, it)| &**it));
    policy(then, later, undone);
    let name = match last.fate {
        EventStatus::Cancelled => "cancellation",
        _ => "postponement",
    };
    undone.pause(name, *fate != last.fate);
    undone.pause(
        "waiting room",
        last.room_options.is_high_demand && !room_options.is_high_demand,
    );
    undone.list("waiting room", *room_options != last.room_options);
    undone.list("closed settlement periods", *closed_ms != last.closed_ms);
    undone.list("reviews of unusual orders", *reviewed != last.reviewed);
    let [then, later] =
        [positions, &last.positions].map(|all| all.iter().flat_map(|it| &it.failed));
    undone.list("list of failed messages", !then.eq(later));
}

fn policy(then: &Policy, last: &Policy, undone: &mut Undone) {
    let Policy {
        entry,
        handover,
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
    } = then;
    let later = (&last.entry, &last.handover, &last.sellers, &last.inventory);
    undone.pause("policy", (entry, handover, sellers, inventory) != later);
    undone.list("policy", then != last);
}

/// Keeps a longer retention, because the restored cluster would otherwise erase data for good.
fn personal_data(then: &mut Option<VaultState>, last: &VaultState, undone: &mut Undone) {
    let unused = VaultState::default();
    let VaultState {
        // Erasures are repeated by `carry_over::mend`, and the data of later orders is reinstated.
        kept,
        ledger:
            VaultHeader {
                terms,
                // These count what the restored state has been through.
                erased: _,
                expired: _,
                erasures: _,
                readings: _,
            },
    } = then.as_ref().unwrap_or(&unused);
    let mut added = last.kept.iter().skip(kept.len()).flatten();
    undone.list(
        "sign-ups for reminders or the waiting list",
        added.any(|it| it.origin.purpose() == Purpose::Reminder),
    );
    let [before, later] =
        [terms, &last.ledger.terms].map(|all| all.last().cloned().unwrap_or_default().1);
    let (mut terms, from) = (Terms::clone(&before), kept.len() as u32);
    let Terms {
        real_names,
        contact,
        admission,
        reminder,
    } = &mut terms;
    undone.pause("privacy terms", later.real_names && !*real_names);
    for (term, later) in [
        (contact, &later.contact),
        (admission, &later.admission),
        (reminder, &later.reminder),
    ] {
        term.keep_days = term.keep_days.max(later.keep_days);
    }
    undone.list("privacy terms", terms != *later);
    if terms != *before {
        then.get_or_insert_default()
            .ledger
            .terms
            .push((from, Arc::new(terms)));
    }
}

fn waiting_room(then: &RoomState, last: &RoomState, undone: &mut Undone) {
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
    } = then;
    let is_stopped = (last.is_paused && !is_paused) || (last.is_closed && !is_closed);
    undone.pause("waiting room", is_stopped || *plan != last.plan);
    undone.list(
        "waiting room",
        (*is_paused, *is_closed, beacon) != (last.is_paused, last.is_closed, &last.beacon),
    );
    undone.pause("removals of visitors", *removals != last.removals);
    undone.list(
        "queue positions",
        (visitors, released) != (&last.visitors, &last.released),
    );
}

/// Lists the seats as `events block` takes them. Sales, and blocks of occupied seats, are reinstated.
fn blocks(planes: &[SectionPlanes], last: &SaleState, undone: &mut Undone) {
    let occupied = last
        .purposes
        .iter()
        .filter(|it| it.name == OCCUPIED)
        .flat_map(|it| &it.seats);
    let occupied = occupied.flat_map(|run| {
        (run.first..)
            .take(run.count.into())
            .map(|seat| (run.section, seat))
    });
    let (occupied, mut runs) = (BTreeSet::from_iter(occupied), String::new());
    for ((then, later), section) in planes.iter().zip(&last.planes).zip(0..=u16::MAX) {
        let (before, seats, held, sold, blocked) = match (then, later) {
            (
                SectionPlanes::Seated {
                    seats: _,
                    held: _,
                    sold: _,
                    blocked: before,
                },
                SectionPlanes::Seated {
                    seats,
                    held,
                    sold,
                    blocked,
                },
            ) => (before, seats, held, sold, blocked),
            (
                SectionPlanes::General {
                    capacity: _,
                    held: _,
                    sold: _,
                },
                _,
            )
            | (
                _,
                SectionPlanes::General {
                    capacity: _,
                    held: _,
                    sold: _,
                },
            ) => continue,
        };
        let has = |plane: &[u64], seat: u32| plane[seat as usize / 64] >> (seat % 64) & 1 == 1;
        let is_available = |seat| !(has(held, seat) || has(sold, seat) || has(blocked, seat));
        undone.list(
            "unblocked seats",
            (0..*seats).any(|seat| has(before, seat) && is_available(seat)),
        );
        let added = (0..*seats).filter(|seat| has(blocked, *seat) && !has(before, *seat));
        let added = Vec::from_iter(added.filter(|seat| !occupied.contains(&(section, *seat))));
        for run in added.chunk_by(|one, next| one + 1 == *next) {
            runs += &format!(" {section}:{}-{}", run[0], run[run.len() - 1]);
        }
    }
    undone.pause(&format!("blocked seats{runs}"), !runs.is_empty());
}

fn opens_by_itself(state: &SaleState) -> bool {
    let schedule = state
        .office
        .as_ref()
        .and_then(|office| office.desk.schedule);
    state.phase == Phase::Announced
        && (state.room.is_some() || schedule.is_some_and(|it| it.sale_opens_at_ms.is_some()))
}

/// Keeps an event from selling, now and by its schedule. Returns a line for the operator if that changes anything.
pub fn stop_sales(event: u64, state: &mut SaleState, map: &mut Map) -> Option<String> {
    if let Some(note) = state.note.strip_prefix(AWAITING) {
        state.note = note.to_owned();
    }
    let is_draft = map.listings.get(&event).is_some_and(|it| it.0.is_draft);
    let opens_ms = map
        .sales
        .get_mut(&event)
        .map(|it| &mut it.details.sale_opens_at_ms);
    let opens_ms = opens_ms.filter(|at_ms| **at_ms > 0 && state.phase == Phase::Announced);
    if state.phase != Phase::Open && !opens_by_itself(state) && opens_ms.is_none() {
        return None;
    }
    // The shop hides a draft completely only while it is announced.
    if let Some(opens_ms) = opens_ms.filter(|_| is_draft && state.room.is_none()) {
        *opens_ms = 0;
        if let Some(schedule) = state
            .office
            .as_mut()
            .and_then(|it| it.desk.schedule.as_mut())
        {
            schedule.sale_opens_at_ms = None;
        }
        return Some(format!(
            "event {event} will not open by itself. Review it, then set its sales window again"
        ));
    }
    state.phase = Phase::Paused;
    Some(format!(
        "event {event} is paused. Review it, then run `onsale ctl events resume {event}`"
    ))
}

/// Keeps the seats of later orders from being sold again. `resume_reinstated` ends this pause.
pub fn pause_until_reinstated(state: &mut SaleState) {
    if state.phase == Phase::Open || opens_by_itself(state) {
        state.phase = Phase::Paused;
        state.note.insert_str(0, AWAITING);
    }
}

/// Returns whether the event was waiting for its later orders.
pub fn resume_reinstated(state: &mut SaleState) -> bool {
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

/// Undoes the later records of the cluster's audit log, because they seal events' records that are undone too. Keeps the
/// key that signs checkpoints.
pub fn audit_log(trail: &mut Trail, last: &Trail, notes: &mut Vec<String>) -> anyhow::Result<()> {
    let lost = last.len().saturating_sub(trail.len());
    if lost > 0 {
        notes.push(format!("undone: {lost} records of the cluster's audit log"));
    }
    let stored = AuditSnapshot {
        records: trail.iter().cloned().collect(),
        secret: trail
            .secret()
            .or(last.secret())
            .map(Vec::from)
            .unwrap_or_default()
            .into(),
    };
    *trail = Trail::decode(stored.encode_to_vec().into())?;
    Ok(())
}

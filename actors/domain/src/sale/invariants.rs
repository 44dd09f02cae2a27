//! Checks a sale's invariants by recomputing them, without trusting its cached counters. Property tests, debug builds
//! and chaos tests call this.
//!
//! Each check calls `claim` with the invariant's name, whether it holds, and details for the report.

// This never runs while a command is applied, and an overflow here would itself reveal a violation.
#![allow(clippy::arithmetic_side_effects)]

mod after_sale;
mod reversals;

use std::collections::BTreeSet;

use onsale_core::order::OrderState;
use onsale_core::violation::{InvariantReporter, Violation};
use onsale_core::waiting_room::WaitingRoom;
use onsale_core::waiting_room::shuffle::verify;

use crate::sale::Sale;

pub fn check(sale: &Sale) -> Vec<Violation> {
    let mut violations = Vec::new();
    let mut claim = |invariant: &'static str, holds: bool, detail: String| {
        if !holds {
            violations.push(Violation { invariant, detail });
        }
    };
    sale.seating.check(sale.now_ms, &mut claim);
    check_orders(sale, &mut claim);
    sale.orders.check(&sale.seating, &mut claim);
    check_payments(sale, &mut claim);
    sale.check_add_ons(&mut claim);
    if sale.has_after_sale {
        sale.check_after_sale(&mut claim);
        sale.check_reversals(&mut claim);
        sale.check_purchases(&mut claim);
    }
    sale.check_cancelled_sections(&mut claim);
    check_idempotency(sale, &mut claim);
    sale.check_references(&mut claim);
    check_room(sale, &mut claim);
    sale.order_book().check_moved_orders(&mut claim);
    sale.extensions.waitlist.check_invariants(&mut claim);
    sale.member_cards().check_memberships(&mut claim);
    sale.stored_value().check_gift_cards(&mut claim);
    if let Some(organiser) = sale.organiser() {
        organiser.bank.check(&mut claim);
        organiser.customers.check(&mut claim);
        claim(
            "a consent has a key and an envelope, and only the newest is active",
            organiser.customers.has_sound_consents(sale.vault()),
            String::new(),
        );
    }
    sale.check_seasons(&mut claim);
    violations
}

/// Runs the checks that are cheap enough to follow every command.
pub fn check_cheap(sale: &Sale) -> Option<Violation> {
    let due_ms = sale.next_due_ms();
    if sale.due_ms != due_ms {
        return Some(Violation {
            invariant: "the cached time of the next timer is correct",
            detail: format!("{due_ms}, not {}", sale.due_ms),
        });
    }
    sale.seating.check_cheap(sale.now_ms)
}

/// Checks that each order has its own seats, that they are sold exactly while it is paid, and that nothing else is
/// sold.
fn check_orders(sale: &Sale, claim: &mut InvariantReporter<'_>) {
    let mut numbers = BTreeSet::new();
    let mut cancelled = 0;
    for (number, (id, record)) in (0..).zip(sale.orders.records()) {
        if record.sold.index() != number {
            claim("an order and its sold seats have the same index", false, format!("{number} {record:?}"));
        }
        let is_cancelled = record.state == OrderState::Cancelled;
        cancelled += usize::from(is_cancelled);
        let sold = sale.seating.sold(record.sold);
        let is_consistent = sold.is_some_and(|sold| sold.is_returned == is_cancelled);
        claim(
            "an order has seats of its own",
            is_consistent && numbers.insert(record.sold),
            format!("{id:?} {record:?} {sold:?}"),
        );
    }
    let sold = sale.seating.sold_len();
    claim("all sold seats belong to an order", sold == numbers.len(), format!("{sold} {}", numbers.len()));
    claim(
        "cancelled orders are counted",
        cancelled == sale.orders.cancelled(),
        format!("{cancelled} {}", sale.orders.cancelled()),
    );
}

fn check_payments(sale: &Sale, claim: &mut InvariantReporter<'_>) {
    claim(
        "each payment's stage matches its order or hold",
        sale.orders.payments_are_valid(),
        format!("{:?}", sale.payment_counts()),
    );
}

fn check_idempotency(sale: &Sale, claim: &mut InvariantReporter<'_>) {
    let image = sale.idempotency.image();
    let (successes, rejections) = (image.successes(), image.rejections());
    let watermarks = &image.watermarks;
    let count = successes.len() + rejections.len();
    claim("the key index covers the table", sale.idempotency.index_len() == count, format!("{count}"));
    let keys = successes.iter().map(|it| (it.partner, it.key));
    let refused = rejections.iter().map(|it| (it.partner, it.key));
    for (partner, key) in keys.chain(refused) {
        // There are many keys, so format the details only for a missing one.
        if !sale.idempotency.contains(partner, key) {
            claim("a remembered key is found", false, format!("{partner:?} {key:?}"));
        }
    }
    let fits = successes.len() <= sale.idempotency.success_capacity();
    claim("the table is bounded", fits, successes.len().to_string());
    let sorted = watermarks.is_sorted_by(|a, b| a.partner < b.partner);
    claim("watermarks are sorted", sorted, format!("{watermarks:?}"));
}

/// Checks that the waiting room's counters and derived data match its exported state.
fn check_room(sale: &Sale, claim: &mut InvariantReporter<'_>) {
    let Some(room) = &sale.room else { return };
    match WaitingRoom::restore(sale.hash_seed, room.export(), None) {
        Ok(restored) => claim(
            "the waiting room's counters match its visitors",
            restored.visitor_counts() == room.visitor_counts(),
            format!("{:?}, not {:?}", room.visitor_counts(), restored.visitor_counts()),
        ),
        Err(error) => claim("the room can be restored", false, format!("{error:?}")),
    }
    let due = room.next_event_ms().filter(|at_ms| *at_ms <= sale.now_ms);
    claim("nothing due remains in the room", due.is_none(), format!("{due:?}"));
    if room.is_open() {
        let verified = verify(&room.evidence(), &room.evidence_entries());
        claim("the queue order matches the published evidence", verified.is_ok(), format!("{verified:?}"));
    }
}

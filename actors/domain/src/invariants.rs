//! What must always be true of a sale, checked slowly and independently of the sums it keeps.
//!
//! Written once; property tests, debug builds and chaos tests call it.

// Never called while a command is applied; an overflow here is a violation found.
#![allow(clippy::arithmetic_side_effects)]

mod after_sale;
mod reversals;

pub use crate::violation::Violation;

use std::collections::BTreeSet;

use crate::order::OrderState;
use crate::sale::Sale;
use crate::violation::Claim;
use crate::waiting_room::WaitingRoom;
use crate::waiting_room::shuffle::verify;

/// All violations; none is what is wanted.
pub fn check(sale: &Sale) -> Vec<Violation> {
    let mut found = Vec::new();
    let mut claim = |invariant: &'static str, holds: bool, detail: String| {
        if !holds {
            found.push(Violation { invariant, detail });
        }
    };
    sale.seating.check(sale.now_ms, &mut claim);
    check_orders(sale, &mut claim);
    sale.orders.check(&sale.seating, &mut claim);
    check_payments(sale, &mut claim);
    if sale.is_served {
        sale.check_after_sale(&mut claim);
        sale.check_reversals(&mut claim);
    }
    check_memory(sale, &mut claim);
    check_room(sale, &mut claim);
    sale.check_seasons(&mut claim);
    found
}

/// The part of `check` that costs next to nothing, for after every command.
pub fn check_cheap(sale: &Sale) -> Option<Violation> {
    let due_ms = sale.next_due_ms();
    if sale.due_ms != due_ms {
        return Some(Violation {
            invariant: "what is due next is known",
            detail: format!("{due_ms}, not {}", sale.due_ms),
        });
    }
    sale.seating.check_cheap(sale.now_ms)
}

/// Each order has its own seats on the floor, which are sold as long as it is paid, and nothing else is sold.
fn check_orders(sale: &Sale, claim: &mut Claim<'_>) {
    let mut numbers = BTreeSet::new();
    let mut cancelled = 0;
    for (number, (id, bill)) in (0..).zip(sale.orders.bills()) {
        if bill.sold.count() != number {
            claim(
                "an order's number is that of its seats",
                false,
                format!("{number} {bill:?}"),
            );
        }
        let is_cancelled = bill.state == OrderState::Cancelled;
        cancelled += usize::from(is_cancelled);
        let sold = sale.seating.sold(bill.sold);
        let agree = sold.is_some_and(|sold| sold.is_back == is_cancelled);
        claim(
            "an order has seats of its own",
            agree && numbers.insert(bill.sold),
            format!("{id:?} {bill:?} {sold:?}"),
        );
    }
    let sold = sale.seating.sold_len();
    claim(
        "what is sold has an order",
        sold == numbers.len(),
        format!("{sold} {}", numbers.len()),
    );
    claim(
        "cancelled orders are counted",
        cancelled == sale.orders.cancelled(),
        format!("{cancelled} {}", sale.orders.cancelled()),
    );
}

fn check_payments(sale: &Sale, claim: &mut Claim<'_>) {
    claim(
        "payments stand as their orders and holds do",
        sale.payments_are_sound(),
        format!("{:?}", sale.payment_counts()),
    );
}

fn check_memory(sale: &Sale, claim: &mut Claim<'_>) {
    let memory = sale.memory.remembered();
    let (successes, rejections) = (memory.successes(), memory.rejections());
    let watermarks = &memory.watermarks;
    let remembered = successes.len() + rejections.len();
    claim(
        "the key index covers the table",
        sale.memory.index_len() == remembered,
        format!("{remembered}"),
    );
    let keys = successes
        .iter()
        .map(|success| (success.partner, success.key));
    let refused = rejections
        .iter()
        .map(|rejection| (rejection.partner, rejection.key));
    for (partner, key) in keys.chain(refused) {
        // There are many of them: words only for one that is missing.
        if !sale.memory.is_found(partner, key) {
            claim(
                "a remembered key is found",
                false,
                format!("{partner:?} {key:?}"),
            );
        }
    }
    let within = successes.len() <= sale.memory.successes_most();
    claim(
        "the table is bounded",
        within,
        format!("{}", successes.len()),
    );
    let sorted = watermarks.is_sorted_by(|a, b| a.partner < b.partner);
    claim("watermarks are sorted", sorted, format!("{watermarks:?}"));
}

/// What the room counts and derives is what its plain values say.
fn check_room(sale: &Sale, claim: &mut Claim<'_>) {
    let Some(room) = &sale.room else { return };
    match WaitingRoom::restore(sale.hash_seed, room.export()) {
        Ok(restored) => claim(
            "the room's counts are what its visitors add up to",
            restored.census() == room.census(),
            format!("{:?}, not {:?}", room.census(), restored.census()),
        ),
        Err(fault) => claim("the room can be restored", false, format!("{fault:?}")),
    }
    let due = room.next_event_ms().filter(|at_ms| *at_ms <= sale.now_ms);
    claim(
        "nothing due remains in the room",
        due.is_none(),
        format!("{due:?}"),
    );
    if room.is_open() {
        let verified = verify(&room.evidence(), &room.lines());
        claim(
            "the room's sequence can be proved",
            verified.is_ok(),
            format!("{verified:?}"),
        );
    }
}

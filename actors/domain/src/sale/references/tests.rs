//! Tests how long references last, and what they answer.

// These lints prevent panics in apply. In a test, a panic only reports a failure.
#![allow(clippy::unwrap_used, clippy::arithmetic_side_effects)]

use onsale_core::features::Feature;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, IdempotencyKey};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rules::SaleRules;
use onsale_core::stored::Stored as _;
use onsale_core::venue::{SectionPlan, Venue};

use super::*;

const PARTNER: PartnerId = PartnerId(1);
const MONTH_MS: u64 = 30 * 86_400_000;
const CANCEL: Command<'static> = Command::CancelOrder { order: OrderId(1) };
const REUSED: Outcome = Outcome::Rejected(Rejection::KeyReused);

/// Opens a sale of two places.
fn open() -> Sale {
    let sections = vec![SectionPlan::General { capacity: 2, category: 0 }];
    let rules = SaleRules { test_mode: true, ..SaleRules::default() };
    let mut sale = Sale::new(&Venue { sections }, rules, 1, Feature::HIGHEST_LEVEL).unwrap();
    done(&mut sale, "", Command::OpenSale);
    sale
}

fn request(reference: &str, command: Command<'static>) -> Request<'static> {
    Request {
        partner: PARTNER,
        channel: ChannelId(1),
        key: IdempotencyKey(xxh3_64_with_seed(reference.as_bytes(), command.kind() as u64).into()),
        hash: xxh3_64(format!("{command:?}").as_bytes()),
        command,
    }
}

fn send(sale: &mut Sale, reference: &str, command: Command<'static>) -> Outcome {
    sale.apply_referenced(0, &request(reference, command), reference, &mut Vec::new())
}

#[track_caller]
fn done(sale: &mut Sale, reference: &str, command: Command<'static>) -> Outcome {
    let outcome = send(sale, reference, command);
    assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    outcome
}

fn hold(id: u128) -> Command<'static> {
    Command::PlaceHold(PlaceHold {
        token: None,
        options: None,
        hold: HoldId(id),
        buyer: BuyerId(id),
        ttl_ms: 0,
        lines: &[HoldLine::General { section: 0, quantity: 1 }],
        seats: &[],
        sections: &[],
    })
}

fn release(id: u128) -> Command<'static> {
    Command::ReleaseHold { hold: HoldId(id) }
}

fn confirm(id: u128) -> Command<'static> {
    Command::ConfirmHold { hold: HoldId(id), order: OrderId(id), payment: PaymentReference::new(b"paid").unwrap() }
}

fn restart_a_month_later(sale: &mut Sale) {
    sale.apply(MONTH_MS, &request("", Command::ExpireHolds), &mut Vec::new());
    assert!(crate::sale::invariants::check(sale).is_empty());
    let mut state = sale.export();
    let bytes = state.extensions.references.to_bytes();
    state.extensions.references = Option::from_bytes(&bytes).unwrap();
    *sale = Sale::restore(state).unwrap();
}

#[test]
fn calls_are_answered_for_as_long_as_their_order_exists() {
    let sale = &mut open();
    let calls = || [("cart", hold(1)), ("ORD-1", confirm(1)), ("ORD-1", CANCEL)];
    let first = calls().map(|(reference, command)| done(sale, reference, command));
    restart_a_month_later(sale);
    let revision = sale.revision();
    assert_eq!(calls().map(|(reference, command)| send(sale, reference, command)), first);
    assert_eq!(send(sale, "cart", hold(2)), REUSED);
    assert_eq!(send(sale, "ORD-1", confirm(2)), REUSED);
    assert_eq!(sale.revision(), revision);
    assert_eq!(sale.order_reference(OrderId(1)), Some("ORD-1"));
    for reference in ["cart", "ORD-1"] {
        assert_eq!(sale.orders_by_reference(PARTNER, reference), [OrderId(1)]);
        assert!(sale.orders_by_reference(PartnerId(2), reference).is_empty());
    }
}

#[test]
fn reference_is_available_after_a_rejection_an_ended_hold_or_a_reset() {
    let sale = &mut open();
    done(sale, "a", hold(1));
    done(sale, "b", hold(2));
    assert_eq!(sale.early_referenced_rejection(request("a", hold(1)), 1), None);
    let sold_out = sale.early_referenced_rejection(request("c", hold(3)), 1);
    assert_eq!(send(sale, "c", hold(3)), Outcome::Rejected(sold_out.unwrap()));
    for _ in 0..2 {
        done(sale, "a", hold(1));
        let released = done(sale, "a", release(1));
        assert_eq!(send(sale, "a", release(1)), released);
    }
    done(sale, "c", hold(3));
    done(sale, "c", confirm(3));
    done(sale, "", Command::ReopenSale);
    done(sale, "c", hold(4));
    restart_a_month_later(sale);
    done(sale, "b", hold(2));
    done(sale, "b", confirm(2));
}

#[test]
fn ended_holds_and_repeated_changes_take_bounded_memory() {
    let sale = &mut open();
    let kept = done(sale, "kept", hold(1));
    for id in 2..2_500 {
        done(sale, &id.to_string(), hold(id));
        done(sale, &id.to_string(), release(id));
    }
    assert!(sale.references().unwrap().fingerprints().count() < 1_030);
    assert_eq!(send(sale, "kept", hold(1)), kept);

    let extend = || Command::ExtendHold { hold: HoldId(1), ttl_ms: 0 };
    for number in 1..CALLS_MAX {
        done(sale, &number.to_string(), extend());
    }
    assert!(matches!(send(sale, "more", extend()), Outcome::Rejected(Rejection::TooMuchToKeep { .. })));
    done(sale, "kept", confirm(1));
    done(sale, "kept", CANCEL);
    restart_a_month_later(sale);
}

#[test]
fn reinstated_order_answers_its_calls_again() {
    let sale = &mut open();
    let held = done(sale, "a", hold(1));
    let restored = sale.extensions.references.clone();
    let confirmed = done(sale, "a", confirm(1));
    let recorded = std::mem::replace(&mut sale.extensions.references, restored);
    sale.reinstate_references(&recorded.unwrap(), &[OrderId(1)].into());
    restart_a_month_later(sale);
    assert_eq!(send(sale, "a", hold(1)), held);
    assert_eq!(send(sale, "a", confirm(1)), confirmed);
}

#[test]
fn retry_learns_the_id_of_the_attempt_that_succeeded() {
    const FIRST: u128 = 0xfedc_ba98_7654;
    let place = |sale: &mut Sale, id| {
        let call = Request { hash: 1, ..request("a", hold(id)) };
        let Outcome::Done(mut held) = sale.apply_referenced(0, &call, "a", &mut Vec::new()) else {
            return None;
        };
        let id = attempt::resolve(HoldId(id), &mut held);
        assert_eq!(held.seats.as_slice().len(), 1);
        Some(id.0)
    };
    let sale = &mut open();
    assert_eq!(place(sale, FIRST), Some(FIRST));
    assert_eq!(place(sale, 2), Some(FIRST));
    done(sale, "a", release(FIRST));
    assert_eq!(place(sale, 3), Some(3));
    done(sale, "a", release(FIRST));
    assert!(matches!(send(sale, "a", confirm(FIRST)), Outcome::Rejected(_)));
    done(sale, "a", confirm(3));
    restart_a_month_later(sale);
    assert_eq!(place(sale, 4), Some(3));
}

#[test]
fn expired_references_are_erased_and_still_answer_retries() {
    let sale = &mut open();
    let calls = || [("Ada's cart", hold(1)), ("ada@example.org", confirm(1))];
    let first = calls().map(|(reference, command)| done(sale, reference, command));
    done(sale, "Bob's cart", hold(2));
    let expire = request("", Service::ExpireTexts { starts_at_ms: 1 }.into());
    for (months, references) in [(13, 3), (14, 0)] {
        sale.apply(months * MONTH_MS, &expire, &mut Vec::new());
        assert_eq!(sale.references().unwrap().fingerprints().count(), references);
    }
    assert_eq!(crate::sale::invariants::check(sale), []);
    assert_eq!(sale.order_reference(OrderId(1)), None);
    assert_eq!(calls().map(|(reference, command)| send(sale, reference, command)), first);
}

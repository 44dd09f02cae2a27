//! Tests when the idempotency table evicts keys, and how the sale then answers a retry.
//!
//! A key contains its creation time. Eviction raises the partner's *watermark*, and an unknown key that is not newer
//! than the watermark is rejected as expired.

use onsale_core::bounds::FIRST_LEVEL;
use onsale_core::features::Feature;
use onsale_core::outcome::Outcome;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;

use crate::model::steps::{Action, Step, key, standing_sale};

const HOUR_MS: u64 = 60 * 60 * 1000;

fn sale() -> Sale {
    sale_at(Feature::HIGHEST_LEVEL)
}

fn sale_at(level: u32) -> Sale {
    standing_sale(10, SaleRules::default(), level)
}

/// Builds request number `n`, with a key that was created at `at_ms`.
fn step(at_ms: u64, n: u64, action: Action) -> Step {
    Step { partner: 1, channel: 1, key: key(at_ms, n), hash: n, action }
}

fn apply(sale: &mut Sale, at_ms: u64, step: &Step) -> Outcome {
    sale.apply(at_ms, &step.request(), &mut Vec::new())
}

#[test]
fn a_success_is_forgotten_after_24_hours() {
    let mut sale = sale();
    let start = 100 * HOUR_MS;
    let open = step(start, 1, Action::Open);
    let first = apply(&mut sale, start, &open);
    assert_eq!(apply(&mut sale, start + 24 * HOUR_MS - 1, &open), first);
    assert_eq!(apply(&mut sale, start + 24 * HOUR_MS, &open), Outcome::Rejected(Rejection::KeyExpired));
    // Another partner has a watermark of its own.
    let other = Step { partner: 2, ..step(start, 1, Action::Pause) };
    assert!(matches!(apply(&mut sale, start + 24 * HOUR_MS, &other), Outcome::Done(_)));
}

#[test]
fn request_whose_key_would_expire_is_not_rejected_early() {
    let mut sale = sale();
    let start = 100 * HOUR_MS;
    apply(&mut sale, start, &step(start, 1, Action::Open));
    apply(&mut sale, start, &step(start, 2, Action::Pause));
    let place = step(start, 3, Action::hold_standing(1, 1, 0, 1));
    let phase = Phase::Paused;
    let late = start + 24 * HOUR_MS;
    // `early_rejection` predicts a rejection without applying the request.
    assert_eq!(sale.early_rejection(&place.request(), late - 1), Some(Rejection::NotOnSale { phase }));
    assert_eq!(sale.early_rejection(&place.request(), late), None);
    assert_eq!(apply(&mut sale, late, &place), Outcome::Rejected(Rejection::KeyExpired));
}

#[test]
fn rejections_are_kept_for_65536_entries_and_then_expire_keys_at_level_1() {
    let mut sale = sale_at(FIRST_LEVEL);
    let mut steps = Vec::new();
    let mut snapshot = None;
    // The table may exceed its capacity by 64 entries, and then evicts 64 at once.
    for n in 0..65_536 + 65_u64 {
        let step = step(1_000 + n, n + 1, Action::Release { hold: 7 });
        let outcome = apply(&mut sale, 1_000 + n, &step);
        assert_eq!(outcome, Outcome::Rejected(Rejection::UnknownHold));
        steps.push(step);
        if n == 65_000 {
            snapshot = Some((sale.image(), sale.export()));
        }
    }
    // Eviction from the sale does not affect an earlier image.
    assert!(snapshot.is_some_and(|(image, state)| image.state() == state));
    let now = sale.now_ms();
    for (n, step) in steps.iter().enumerate() {
        let expected = if n < 64 { Rejection::KeyExpired } else { Rejection::UnknownHold };
        assert_eq!(apply(&mut sale, now, step), Outcome::Rejected(expected), "{n}");
    }
    assert_eq!(sale.counts().remembered, 65_537);
    assert_eq!(onsale_domain::sale::invariants::check(&sale), []);
    let restored = Sale::restore(sale.export()).unwrap();
    assert_eq!(restored.full_hash(), sale.full_hash());
}

/// A key that was created with the payment page must still work after other buyers' traffic has raised the watermark.
#[test]
fn confirmation_survives_evictions_caused_by_other_buyers() {
    let place = |hold| Action::hold_standing(hold, 1, 1_000_000, 1);
    let confirm = |n, hold, order| step(1_500, n, Action::Confirm { hold, order });
    // Flood the table with rejections, or with holds that are placed and released.
    for use_rejections in [true, false] {
        for level in [FIRST_LEVEL, Feature::HIGHEST_LEVEL] {
            let mut sale = sale_at(level);
            apply(&mut sale, 1_000, &step(1_000, 1, Action::Open));
            for hold in [1, 2] {
                let held = apply(&mut sale, 1_000, &step(1_000, 1 + hold as u64, place(hold)));
                assert!(matches!(held, Outcome::Done(_)), "{held:?}");
            }
            let paid = confirm(10, 1, 1);
            assert!(matches!(apply(&mut sale, 1_500, &paid), Outcome::Done(_)));
            for n in 0..65_536 + 200_u64 {
                let hold = if use_rejections { 7 } else { 100 + u128::from(n / 2) };
                let action = if use_rejections || n % 2 == 1 { Action::Release { hold } } else { place(hold) };
                apply(&mut sale, 2_000 + n, &step(2_000 + n, 100 + n, action));
            }
            let now = sale.now_ms();
            let late = apply(&mut sale, now, &confirm(11, 2, 2));
            let expired = Outcome::Rejected(Rejection::KeyExpired);
            // From log level 2 on, a confirmation of an active hold is accepted despite its old key.
            match level {
                FIRST_LEVEL => assert_eq!(late, expired),
                _ => assert!(matches!(late, Outcome::Done(_)), "{late:?}"),
            }
            // The retry of an evicted confirmation reports an expired key. It does not claim that the payment failed.
            // Only a flood of successes evicts it.
            if !use_rejections {
                assert_eq!(apply(&mut sale, now, &paid), expired);
            }
            assert_eq!(onsale_domain::sale::invariants::check(&sale), []);
        }
    }
}

#[test]
fn successes_are_kept_for_65536_entries() {
    let mut sale = sale();
    apply(&mut sale, 1_000, &step(1_000, 1, Action::Open));
    let mut last = None;
    for n in 0..65_536 + 64_u64 {
        let action = if n % 2 == 0 { Action::Pause } else { Action::Resume };
        let step = step(1_001 + n, n + 2, action);
        assert!(matches!(apply(&mut sale, 1_001 + n, &step), Outcome::Done(_)));
        last = Some(step);
    }
    assert_eq!(sale.counts().remembered, 65_537);
    let now = sale.now_ms();
    let first = step(1_001, 2, Action::Pause);
    assert_eq!(apply(&mut sale, now, &first), Outcome::Rejected(Rejection::KeyExpired));
    assert!(matches!(apply(&mut sale, now, &last.unwrap()), Outcome::Done(_)));
    assert_eq!(onsale_domain::sale::invariants::check(&sale), []);
}

/// Log time is *provisional* while it lags behind the real clock, until the jump forward is confirmed. Keys that
/// callers create meanwhile look as if they came from the future.
#[test]
fn key_from_provisional_time_is_remembered_after_the_confirmation() {
    let (mut sale, real_ms) = (sale(), 400 * HOUR_MS);
    let open = step(real_ms, 1, Action::Open);
    let first = apply(&mut sale, HOUR_MS, &open);
    assert!(matches!(first, Outcome::Done(_)));
    assert_eq!(apply(&mut sale, real_ms + HOUR_MS, &open), first);
    let expired = Outcome::Rejected(Rejection::KeyExpired);
    assert_eq!(apply(&mut sale, real_ms + 24 * HOUR_MS, &open), expired);
}

/// `SkipGap` moves log time forward, and the skipped time must not age the keys.
#[test]
fn skipped_gap_expires_no_keys_of_the_provisional_time() {
    let (mut sale, since_ms, to_ms) = (sale(), 0, 400 * HOUR_MS);
    let open = step(HOUR_MS, 1, Action::Open);
    let first = apply(&mut sale, HOUR_MS, &open);
    let mut skip = open.request();
    skip.command = onsale_domain::command::Service::SkipGap { since_ms, to_ms }.into();
    sale.apply(HOUR_MS, &skip, &mut Vec::new());
    assert_eq!(apply(&mut sale, to_ms, &open), first);
    let derived = step(HOUR_MS, 2, Action::Pause);
    assert!(matches!(apply(&mut sale, to_ms, &derived), Outcome::Done(_)));
}

#[test]
fn forgotten_key_from_the_future_expires_no_new_keys() {
    let mut sale = sale();
    let future = step(20_000 * HOUR_MS, 1, Action::Open);
    apply(&mut sale, HOUR_MS, &future);
    let toggle = |n: u64| {
        let action = if n.is_multiple_of(2) { Action::Pause } else { Action::Resume };
        step(HOUR_MS + n, n + 2, action)
    };
    // Overflow the table, so that the oldest keys are evicted.
    for n in 0..66_000 {
        let outcome = apply(&mut sale, HOUR_MS + n, &toggle(n));
        assert!(matches!(outcome, Outcome::Done(_)), "{n}: {outcome:?}");
    }
    for at_ms in [2 * HOUR_MS, 50 * HOUR_MS] {
        for forgotten in [&future, &toggle(0)] {
            let expired = Outcome::Rejected(Rejection::KeyExpired);
            assert_eq!(apply(&mut sale, at_ms, forgotten), expired);
        }
    }
    // A key that was created an hour ago is still accepted.
    let outcome = apply(&mut sale, 50 * HOUR_MS, &toggle(48 * HOUR_MS));
    assert!(matches!(outcome, Outcome::Done(_)));
}

#[test]
fn missing_future_and_reused_keys_are_rejected_before_provisional_time() {
    let mut sale = sale_at(Feature::ProvisionalTime.level() - 1);
    let now = 50 * HOUR_MS;
    let keyless = Step { key: 0, ..step(now, 0, Action::Open) };
    assert_eq!(apply(&mut sale, now, &keyless), Outcome::Rejected(Rejection::KeyMissing));
    let ahead = step(now + 5 * 60 * 1000 + 1, 1, Action::Open);
    assert_eq!(apply(&mut sale, now, &ahead), Outcome::Rejected(Rejection::KeyFromFuture));
    let open = step(now + 5 * 60 * 1000, 2, Action::Open);
    assert!(matches!(apply(&mut sale, now, &open), Outcome::Done(_)));
    let other = Step { hash: 99, ..open };
    assert_eq!(apply(&mut sale, now, &other), Outcome::Rejected(Rejection::KeyReused));
    assert_eq!(sale.counts().remembered, 1);
}

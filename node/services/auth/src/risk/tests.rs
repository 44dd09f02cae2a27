//! Tests the default bot detection rules.

use std::time::Duration;

use super::join_rate::SOURCES_MAX;
use super::*;

const OFF: RiskLimits =
    RiskLimits { address_per_min: 0, device_per_min: 0, slow_beyond: 0, abandoned_least: 0, abandoned_per_100: 0 };

fn arrival(visitor: u128, address: Option<u128>, now: Instant) -> JoinAttempt {
    JoinAttempt { event: SaleId(1), partner: PartnerId(1), visitor: VisitorId(visitor), address, device: None, now }
}

fn with_device(visitor: u128, device: u128, now: Instant) -> JoinAttempt {
    JoinAttempt { device: Some(device), ..arrival(visitor, None, now) }
}

fn ended(partner: u32, buyer: u128, outcome: HoldOutcome) -> HoldEnded {
    HoldEnded { partner: PartnerId(partner), buyer: BuyerId(buyer), outcome }
}

#[test]
fn busy_address_is_challenged_and_then_slowed() {
    let rules = Rules::new(RiskLimits { address_per_min: 10, slow_beyond: 8, ..OFF });
    let start = Instant::now();
    let at = |ms: u64| start + Duration::from_millis(ms);
    let mut verdicts = (0..100).map(|n| rules.judge(&arrival(n, Some(7), at(100 * n as u64))));
    assert!(verdicts.by_ref().take(10).all(|v| v == Verdict::Allow));
    let hardness = HARDNESS_MIN;
    assert_eq!(verdicts.next(), Some(Verdict::Challenge { hardness }));
    // Ten times the limit is three doublings, each of which adds a bit.
    assert_eq!(verdicts.last(), Some(Verdict::Demote { hardness: 19 }));
    assert_eq!(rules.judge(&arrival(1, Some(8), at(0))), Verdict::Allow);
    assert_eq!(rules.judge(&arrival(2, None, at(0))), Verdict::Allow);
    let later = rules.judge(&arrival(3, Some(7), at(75_000)));
    assert_eq!(later, Verdict::Allow, "a minute later all is forgotten");
}

#[test]
fn rapid_joins_count_double() {
    let rules = Rules::new(RiskLimits { address_per_min: 10, ..OFF });
    let now = Instant::now();
    let welcome = (0..10).filter(|n| rules.judge(&arrival(*n, Some(7), now)) == Verdict::Allow);
    assert_eq!(welcome.count(), 5);
}

#[test]
fn devices_and_addresses_are_limited_independently() {
    let rules = Rules::new(RiskLimits { address_per_min: 4, device_per_min: 2, slow_beyond: 2, ..OFF });
    let start = Instant::now();
    let at = |n: u64| start + Duration::from_millis(100 * n);
    let from = |n: u64| JoinAttempt { address: Some(n.into()), ..with_device(n.into(), 7, at(n)) };
    let hardness = HARDNESS_MIN;
    assert_eq!(rules.judge(&from(0)), Verdict::Allow);
    assert_eq!(rules.judge(&from(1)), Verdict::Allow);
    assert_eq!(rules.judge(&from(2)), Verdict::Challenge { hardness });
    let hardness = hardness + 1;
    assert_eq!(rules.judge(&from(3)), Verdict::Demote { hardness });
    let other = JoinAttempt { event: SaleId(2), ..with_device(9, 7, at(4)) };
    assert_eq!(rules.judge(&other), Verdict::Allow, "of another event");
    // Now the reverse: many devices share one address.
    let shared = |n: u64| JoinAttempt { address: Some(99), ..with_device(n.into(), u128::from(n) + 100, at(n)) };
    let crowded: Vec<Verdict> = (5..10).map(|n| rules.judge(&shared(n))).collect();
    assert_eq!(crowded[..4], [Verdict::Allow; 4]);
    let hardness = HARDNESS_MIN;
    assert_eq!(crowded[4], Verdict::Challenge { hardness });
}

#[test]
fn buyer_who_abandons_holds_is_challenged() {
    let rules = Rules::new(RiskLimits { abandoned_least: 4, abandoned_per_100: 50, ..OFF });
    let now = Instant::now();
    let score = |visitor| rules.judge(&arrival(visitor, None, now));
    for _ in 0..3 {
        rules.learn(&ended(1, 7, HoldOutcome::Abandoned));
    }
    assert_eq!(score(7), Verdict::Allow, "below the minimum");
    rules.learn(&ended(1, 7, HoldOutcome::Abandoned));
    let hardness = HARDNESS_MIN;
    assert_eq!(score(7), Verdict::Challenge { hardness });
    assert_eq!(score(8), Verdict::Allow);
    let elsewhere = JoinAttempt { partner: PartnerId(2), ..arrival(7, None, now) };
    assert_eq!(rules.judge(&elsewhere), Verdict::Allow);
    for _ in 0..4 {
        rules.learn(&ended(1, 7, HoldOutcome::Kept));
    }
    assert_eq!(score(7), Verdict::Allow, "half of them were kept");
    for _ in 0..12 {
        rules.learn(&ended(1, 7, HoldOutcome::Abandoned));
    }
    let hardness = HARDNESS_MIN + 2;
    assert_eq!(score(7), Verdict::Challenge { hardness });
    for _ in 0..100 {
        rules.learn(&ended(1, 0, HoldOutcome::Abandoned));
    }
    assert_eq!(score(0), Verdict::Allow, "no buyer was named");
}

#[test]
fn zero_switches_each_rule_off() {
    let now = Instant::now();
    let busy = JoinAttempt { address: Some(1), ..with_device(7, 1, now) };
    let only_percent = RiskLimits { abandoned_per_100: 50, ..OFF };
    let only_count = RiskLimits { abandoned_least: 1, ..OFF };
    for limits in [OFF, only_percent, only_count] {
        let rules = Rules::new(limits);
        assert!(!limits.tracks_abandoned_holds());
        for _ in 0..1000 {
            rules.learn(&ended(1, 7, HoldOutcome::Abandoned));
            assert_eq!(rules.judge(&busy), Verdict::Allow);
        }
    }
}

#[test]
fn the_stricter_verdict_holds() {
    use Verdict::{Allow, Challenge, Demote};
    let [prove, slow] = [Challenge { hardness: 20 }, Demote { hardness: 16 }];
    assert_eq!(Allow.and(prove), prove);
    assert_eq!(slow.and(Allow), slow);
    assert_eq!(prove.and(slow), Demote { hardness: 20 });
    assert_eq!(Challenge { hardness: 17 }.and(prove), prove);
}

#[test]
fn memory_is_bounded() {
    let rules = Rules::new(RiskLimits {
        address_per_min: 1,
        device_per_min: 1,
        abandoned_least: 1,
        abandoned_per_100: 1,
        ..OFF
    });
    let now = Instant::now();
    for source in 1..(SOURCES_MAX as u128 * 2) {
        rules.judge(&JoinAttempt { device: Some(source), ..arrival(source, Some(source), now) });
        rules.learn(&ended(1, source, HoldOutcome::Abandoned));
    }
    assert!(rules.addresses.windows.lock().unwrap().size() <= SOURCES_MAX);
    assert!(rules.devices.windows.lock().unwrap().size() <= SOURCES_MAX);
    assert!(rules.holds.size() <= SOURCES_MAX);
}

//! Tests the request budgets with which several nodes share a payment provider's rate limit, in simulated time.
//!
//! A caller `reserve`s a time slot, `spend`s it when it sends the request, and reports the HTTP status with `observe`.
//! `Bulk` is the priority of refunds, and `"e"` is an arbitrary endpoint.

use super::Priority::{Bulk, Buyer, Poll};
use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn stripe() -> Budget {
    Budget::new(Some("stripe"), None)
}

/// Gives each node the usage of all the others.
fn gossip(nodes: &[Budget], now: Instant) {
    let usage: Vec<_> = nodes.iter().map(|node| node.usage("a", now)).collect();
    for (index, node) in nodes.iter().enumerate() {
        node.set_peers([usage[..index].concat(), usage[index + 1..].concat()].concat());
    }
}

/// A group of callers that send requests through one node.
#[derive(Clone, Copy)]
struct Source {
    node: usize,
    priority: Priority,
    callers: u32,
    /// The time between one caller's requests.
    gap_ms: u64,
}

impl Source {
    /// Returns more refunds than the provider allows.
    fn refunds_on(node: usize) -> Source {
        Source { node, priority: Bulk, callers: 32, gap_ms: 150 }
    }

    /// Returns one buyer that makes ten requests per second.
    fn buyer_on(node: usize) -> Source {
        Source { node, priority: Buyer, callers: 1, gap_ms: 100 }
    }
}

/// Simulates three nodes that call a provider whose token bucket allows `provider_limit` requests per second. Returns
/// each source's successes per second and the total number of 429s, measured for a minute after a warm-up.
fn simulate<const N: usize>(provider_limit: f64, sources: [Source; N]) -> ([f64; N], u32) {
    let (nodes, start) = ([stripe(), stripe(), stripe()], Instant::now());
    // Each caller is (its source, when it next acts, whether it has reserved a slot).
    let callers = (0..N).flat_map(|source| (0..sources[source].callers).map(move |_| (source, start, false)));
    let mut callers: Vec<_> = callers.collect();
    let (mut tokens, mut rates, mut refused) = (provider_limit, [0.0; N], 0);
    for ms in (0..90_000).step_by(5) {
        let now = start + Duration::from_millis(ms);
        // Refill the provider's bucket. There are 200 ticks in a second.
        tokens = (tokens + provider_limit / 200.0).min(provider_limit);
        if ms % 1_000 == 0 {
            gossip(&nodes, now);
        }
        if ms == 30_000 {
            // The warm-up is over.
            (rates, refused) = ([0.0; N], 0);
        }
        for (source, at, has_slot) in &mut callers {
            let Source { node, priority, .. } = sources[*source];
            let gap_ms = sources[*source].gap_ms;
            if *at <= now && !*has_slot {
                let slot = nodes[node].reserve("e", priority, now, now + SECOND * 20);
                (*has_slot, *at) = (slot.is_ok(), slot.unwrap_or(now + SECOND));
            }
            if *at <= now {
                assert!(nodes[node].spend("e", priority, now));
                (*has_slot, *at) = (false, now + Duration::from_millis(gap_ms));
                if tokens >= 1.0 {
                    tokens -= 1.0;
                    rates[*source] += 1.0 / 60.0;
                } else {
                    refused += 1;
                    nodes[node].observe("e", priority, 429, "", now);
                }
            }
        }
    }
    (rates, refused)
}

#[test]
fn refunds_use_most_of_the_limit_on_one_node_or_three() {
    let ([alone], refused) = simulate(25.0, [Source::refunds_on(0)]);
    assert!(alone > 23.0 && refused == 0, "{alone} {refused}");
    let (rates, refused) = simulate(25.0, [0, 1, 2].map(Source::refunds_on));
    assert!(rates.iter().all(|rate| *rate > 7.0), "{rates:?}");
    assert_eq!(refused, 0);
}

#[test]
fn a_node_with_little_to_do_leaves_its_share_to_the_others() {
    let trickle = Source { callers: 1, gap_ms: 1_000, ..Source::refunds_on(1) };
    let ([busy, quiet], refused) = simulate(25.0, [Source::refunds_on(0), trickle]);
    assert!(busy > 21.0 && quiet > 0.9, "{busy} {quiet}");
    assert_eq!(refused, 0);
}

#[test]
fn buyers_come_before_refunds_and_refunds_before_polls_on_any_node() {
    for [buyer_node, refund_node, poll_node] in [[0, 0, 0], [0, 1, 2]] {
        let polling = Source { node: poll_node, priority: Poll, callers: 8, gap_ms: 150 };
        let sources = [Source::buyer_on(buyer_node), Source::refunds_on(refund_node), polling];
        let (rates, refused) = simulate(25.0, sources);
        let [buyers, refunds, polls] = rates;
        // Of 25 requests a second, buyers take 10 and refunds fill up to 95%. Polls get only their guaranteed 4%, or 1.
        assert!(buyers > 9.7 && refunds > 11.0 && (0.5..2.0).contains(&polls), "{rates:?}");
        assert!(refused <= 2, "{refused}");
    }
}

#[test]
fn a_lower_limit_than_expected_is_found_from_429s() {
    let ([rate], refused) = simulate(10.0, [Source::refunds_on(0)]);
    assert!(rate > 8.0 && refused < 60, "{rate} {refused}");
}

#[test]
fn buyers_get_a_higher_limit_than_expected() {
    let buyers = Source { callers: 10, ..Source::buyer_on(0) };
    let ([rate], _) = simulate(200.0, [buyers]);
    assert!(rate > 99.0, "{rate}");
}

#[test]
fn retry_after_pauses_one_endpoint_for_a_minute_at_most() {
    let (budget, now) = (stripe(), Instant::now());
    let retry_after_s = "3600";
    budget.observe("e", Poll, 429, retry_after_s, now);
    assert!(!budget.spend("e", Poll, now));
    let reserve = |wait: Duration| budget.reserve("e", Buyer, now, now + wait);
    assert_eq!(reserve(SECOND), Err(Exhausted));
    assert_eq!(reserve(PAUSE_MAX), Ok(now + PAUSE_MAX));
    assert_eq!(budget.reserve("other", Buyer, now, now), Ok(now));
}

#[test]
fn a_429_slows_other_endpoints_only_if_its_own_is_quiet() {
    // After 30 requests, the endpoint's own limit explains the 429. After only 3, it must be the account's limit.
    for (requests, factor) in [(30, 1.0), (3, SLOWDOWN)] {
        let (budget, now) = (stripe(), Instant::now());
        assert!((0..requests).all(|_| budget.spend("e", Buyer, now)));
        budget.observe("e", Buyer, 429, "", now);
        assert_eq!(lock(&budget.state).limit(TOTAL).slowdown.factor(now), factor);
    }
}

#[test]
fn waiting_rooms_share_an_account_across_nodes() {
    let (nodes, now) = ([stripe(), stripe()], Instant::now());
    let rate = |node: usize, event, now| nodes[node].payments_per_s(SaleId(event), true, now).round() as u32;
    // Event 9 admits nobody, so it takes no share. Before gossip, each node divides 20 per second among its own events.
    let (idle_event, is_admitting) = (SaleId(9), false);
    nodes[0].payments_per_s(idle_event, is_admitting, now);
    assert_eq!([rate(0, 1, now), rate(0, 2, now)], [20, 10]);
    assert_eq!([rate(1, 3, now), rate(1, 4, now)], [20, 10]);
    gossip(&nodes, now);
    assert_eq!([rate(0, 1, now), rate(1, 3, now)], [5, 5]);

    // Idle rooms lose their shares, and a 429 lowers the rate for a while.
    let later = now + ROOM_IDLE;
    gossip(&nodes, later);
    assert_eq!(rate(0, 1, later), 20);
    nodes[0].observe("e", Buyer, 429, "", later);
    // The 429 cuts the rate to 80%. It regains two percentage points a second, so it recovers in ten seconds.
    assert_eq!(rate(0, 1, later), 16);
    assert_eq!(rate(0, 1, later + SECOND * 10), 20);
}

#[test]
fn an_endpoint_has_no_ids_and_no_query() {
    let url = "http://127.0.0.1:1/v1/checkout/sessions/cs_test_a1B2/expire?sign=secret";
    assert_eq!(endpoint("POST", url), "POST */checkout/sessions/*/expire");
}

#[test]
fn refunds_regain_their_pace_after_a_burst_of_buyers() {
    let (budget, start) = (stripe(), Instant::now());
    for _ in 0..200 {
        budget.spend("sessions", Buyer, start);
    }
    let (mut now, deadline) = (start, start + SECOND * 4);
    for _ in 0..32 {
        now = budget.backlog("refunds", Bulk, now).unwrap_or(now);
        let slot = budget.reserve("refunds", Bulk, now, deadline);
        assert!(slot.is_ok(), "a refund got no slot before the deadline");
    }
}

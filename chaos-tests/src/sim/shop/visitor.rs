//! A simulated waiting-room visitor who joins with a group, waits, and then buys or gives up. The visitor also tries to
//! buy without a pass, or with someone else's.
//!
//! A *pass* is the signed token that lets an admitted visitor buy, and a `Place` is a visitor's queue status. Visitors
//! come through one of two partners: the shop, which sells, or the club, which does not.

use std::time::Duration;

use onsale_proto::channel::v1::{Place, VisitorPhase};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::Shop;
use super::admission::QueueOutcome;
use super::connections::Partner;
use super::history::{Admitted, Intent, Line, Outcome};
use crate::sim::setup::shares_keys;

/// Gives visitors their own random stream.
const VISITORS_SEED: u64 = 0x7669_7369_746f_7200;
/// How often a visitor tries to join, or to claim a pass.
const ATTEMPTS_MAX: usize = 12;
/// The maximum number of visitors who join in one call.
const GROUP_MAX: usize = 8;

struct Visitor {
    sale: u64,
    id: u128,
    partner: Partner,
}

/// Visits random rooms until the shop closes, each time as a new visitor.
pub async fn run(shop: &Shop, number: u64) {
    let plan = shop.inner.plan.clone();
    let mut rng = StdRng::seed_from_u64(plan.seed ^ VISITORS_SEED ^ (number + 1) << 32);
    let sales: Vec<u64> = plan.room_ids().collect();
    while !shop.is_closing() {
        sleep(Duration::from_millis(rng.random_range(0..=plan.pause_ms))).await;
        let sale = sales[rng.random_range(0..sales.len())];
        let partner = if rng.random_bool(0.2) { Partner::Club } else { Partner::Shop };
        let Some(visitor) = join(shop, &mut rng, sale, partner).await else {
            continue;
        };
        let Some(place) = await_admission(shop, &mut rng, &visitor).await else {
            continue;
        };
        claim_and_buy(shop, &mut rng, &visitor, &place).await;
    }
}

/// Joins a group of visitors, and returns one that got in. The others just stay in the queue.
async fn join(shop: &Shop, rng: &mut StdRng, sale: u64, partner: Partner) -> Option<Visitor> {
    let group: Vec<u128> = if rng.random_bool(0.5) {
        vec![shop.key()]
    } else {
        (0..rng.random_range(1..=GROUP_MAX)).map(|_| shop.key()).collect()
    };
    for visitor in &group {
        shop.history().queue.register(sale, *visitor, partner);
    }
    if shop.needs_token(partner, sale) && rng.random_bool(0.2) {
        shop.join_without_token(rng, partner, sale, group[0]).await;
    }
    let uses_single_join = group.len() == 1 && rng.random_bool(0.7);
    let mut not_joined = group.clone();
    for _ in 0..ATTEMPTS_MAX {
        let sent_ms = shop.now_ms();
        let outcomes = if uses_single_join {
            vec![shop.join(rng, partner, sale, group[0]).await]
        } else {
            shop.join_many(rng, partner, sale, &not_joined).await
        };
        for (visitor, outcome) in not_joined.iter().zip(&outcomes) {
            // An operator may have closed the room around the time of the call, which makes this rejection legitimate.
            if *outcome == QueueOutcome::Rejected("ROOM_CLOSED".into())
                && shop.history().queue.may_be_closed(sale, sent_ms)
            {
                continue;
            }
            check_rejection(shop, sale, *visitor, outcome, &["LOBBY_NOT_OPEN"]);
        }
        // The outcomes are in the order of `not_joined`. Keep for the next attempt those who did not get in.
        let mut outcomes = outcomes.into_iter();
        not_joined.retain(|_| outcomes.next() != Some(QueueOutcome::Done));
        if not_joined.is_empty() || shop.is_closing() {
            break;
        }
        sleep(Duration::from_millis(rng.random_range(50..600))).await;
    }
    let mut present = group.into_iter();
    let id = present.find(|visitor| !not_joined.contains(visitor))?;
    let visitor = Visitor { sale, id, partner };
    maybe_rejoin(shop, rng, &visitor).await;
    Some(visitor)
}

/// Sometimes repeats the join, tries it through the other partner, or leaves and perhaps rejoins.
async fn maybe_rejoin(shop: &Shop, rng: &mut StdRng, visitor: &Visitor) {
    let Visitor { sale, id, partner } = *visitor;
    match rng.random_range(0..10) {
        0 | 1 => {
            let outcome = shop.join(rng, partner, sale, id).await;
            check_rejection(shop, sale, id, &outcome, &[]);
        }
        // If both partners identify people by the same key, the second partner must neither add nor see this visitor.
        2 if shares_keys(sale) => {
            let other = match partner {
                Partner::Shop => Partner::Club,
                Partner::Club => Partner::Shop,
            };
            let outcome = shop.join(rng, other, sale, id).await;
            check_rejection(shop, sale, id, &outcome, &["VISITOR_OF_ANOTHER_PARTNER"]);
            if outcome == QueueOutcome::Done {
                shop.report_violation(format!("sale {sale}: visitor {id:x} came through two partners"));
            }
            let place = shop.status(rng, other, sale, id).await;
            if let Some(place) = place.filter(|place| place.phase() != VisitorPhase::Unknown) {
                shop.report_violation(format!("sale {sale}: another partner can see visitor {id:x}: {place:?}"));
            }
        }
        3 => {
            sleep(Duration::from_millis(rng.random_range(0..1_000))).await;
            shop.leave(rng, partner, sale, id).await;
            if rng.random_bool(0.6) {
                sleep(Duration::from_millis(rng.random_range(0..1_000))).await;
                shop.join(rng, partner, sale, id).await;
            }
        }
        _ => {}
    }
}

/// Checks that a rejected join has one of the `expected` reasons, or follows the visitor's removal.
fn check_rejection(shop: &Shop, sale: u64, visitor: u128, outcome: &QueueOutcome, expected: &[&str]) {
    let QueueOutcome::Rejected(reason) = outcome else {
        return;
    };
    let is_removed = || shop.history().queue.visitors[&(sale, visitor)].removal.is_some();
    let is_expected = match reason.as_str() {
        "VISITOR_REMOVED" => is_removed(),
        reason => expected.contains(&reason),
    };
    if !is_expected {
        shop.report_violation(format!("sale {sale}: visitor {visitor:x} was refused: {reason}"));
    }
}

/// Polls until the visitor is admitted. Returns `None` if they give up, or can no longer be admitted.
async fn await_admission(shop: &Shop, rng: &mut StdRng, visitor: &Visitor) -> Option<Place> {
    let Visitor { sale, id, partner } = *visitor;
    let deadline_ms = shop.now_ms() + rng.random_range(3_000..40_000);
    while !shop.is_closing() && shop.now_ms() < deadline_ms {
        sleep(Duration::from_millis(rng.random_range(50..500))).await;
        let place = if shop.inner.plan.operators {
            query_position(shop, rng, visitor).await
        } else {
            shop.status(rng, partner, sale, id).await
        };
        let Some(place) = place else {
            continue;
        };
        match place.phase() {
            VisitorPhase::Admitted => return Some(place),
            VisitorPhase::Served
            | VisitorPhase::Expired
            | VisitorPhase::Left
            | VisitorPhase::Removed
            | VisitorPhase::Closed => return None,
            _ => {}
        }
        match rng.random_range(0..40) {
            0 => shop.try_invalid_hold(rng, partner, sale, id, String::new()).await,
            1 => try_foreign_pass(shop, rng, visitor, place.number).await,
            _ => {}
        }
    }
    None
}

/// Queries the visitor's position through a randomly chosen RPC.
async fn query_position(shop: &Shop, rng: &mut StdRng, visitor: &Visitor) -> Option<Place> {
    let Visitor { sale, id, partner } = *visitor;
    match rng.random_range(0..8) {
        0 => shop.status_many(rng, partner, sale, id, false).await,
        1 | 2 => shop.status_many(rng, partner, sale, id, true).await,
        3 => shop.watch_place(rng, partner, sale, id).await,
        4 => {
            shop.check_proof(rng, partner, sale, id).await;
            None
        }
        _ => shop.status(rng, partner, sale, id).await,
    }
}

async fn try_foreign_pass(shop: &Shop, rng: &mut StdRng, visitor: &Visitor, number: u32) {
    let Visitor { sale, id, partner } = *visitor;
    if let Some(pass) = shop.pass_of_another(rng, sale, number) {
        shop.try_invalid_hold(rng, partner, sale, id, pass).await;
    }
}

/// Claims an admitted visitor's pass and buys with it. Some visitors never show up.
async fn claim_and_buy(shop: &Shop, rng: &mut StdRng, visitor: &Visitor, place: &Place) {
    let Visitor { sale, id, partner } = *visitor;
    if rng.random_bool(0.15) {
        return;
    }
    let mut admitted = None;
    for _ in 0..ATTEMPTS_MAX {
        admitted = shop.claim(rng, partner, sale, id, place.number).await;
        if admitted.is_some() || shop.is_closing() {
            break;
        }
        sleep(Duration::from_millis(rng.random_range(50..400))).await;
    }
    let Some(admitted) = admitted else { return };
    // Sometimes try a hold with no pass, another visitor's pass or the wrong partner, or claim the pass again.
    match rng.random_range(0..8) {
        0 => shop.try_invalid_hold(rng, partner, sale, id, String::new()).await,
        1 => try_foreign_pass(shop, rng, visitor, place.number).await,
        2 if partner == Partner::Shop => {
            let pass = admitted.pass.clone();
            shop.try_invalid_hold(rng, Partner::Club, sale, id, pass).await;
        }
        3 => {
            shop.claim(rng, partner, sale, id, place.number).await;
        }
        _ => {}
    }
    // The club only brings visitors.
    if partner == Partner::Club {
        return;
    }
    for _ in 0..rng.random_range(1..=4) {
        buy(shop, rng, sale, &admitted).await;
    }
}

/// Places a hold with the pass, and then confirms, releases or abandons it.
pub(super) async fn buy(shop: &Shop, rng: &mut StdRng, sale: u64, admitted: &Admitted) {
    let lines = if rng.random_bool(0.6) {
        vec![Line::Best(rng.random_range(1..=3))]
    } else {
        vec![Line::Standing(rng.random_range(1..=3))]
    };
    let hold = shop.key();
    let place_hold =
        Intent::Place { lines, ttl_s: shop.inner.plan.hold_ttl_s, admitted: Some(admitted.clone()), basket: None };
    match shop.send(rng, sale, hold, place_hold).await {
        // With an unknown outcome the hold may exist, so carry on as if it did.
        Outcome::Done(_) | Outcome::Unknown => {}
        Outcome::Rejected(reason) => return check_hold_rejection(shop, sale, admitted, &reason),
        Outcome::Failed(_) => return,
    }
    sleep(Duration::from_millis(rng.random_range(0..300))).await;
    match rng.random_range(0..6) {
        0 => {
            shop.send(rng, sale, hold, Intent::Release).await;
        }
        1 => {}
        _ => {
            let order = shop.key();
            let confirm = Intent::Confirm { order };
            let outcome = shop.send(rng, sale, hold, confirm).await;
            // Free some seats for later visitors.
            if matches!(outcome, Outcome::Done(_)) && rng.random_bool(0.4) {
                shop.send(rng, sale, order, Intent::Cancel { order }).await;
            }
        }
    }
}

/// Checks that an admitted visitor who has not left is not sent back to the queue.
fn check_hold_rejection(shop: &Shop, sale: u64, admitted: &Admitted, reason: &str) {
    let may_be_gone = shop.may_be_gone(sale, admitted.visitor);
    // During partitions or clock faults, one node may sign with the new key before others accept it.
    let may_be_unknown = !shop.is_healed() && shop.uses_second_key(&admitted.pass);
    if reason == "PASS_INVALID" && may_be_unknown {
        return;
    }
    if matches!(reason, "QUEUE_REQUIRED" | "PASS_INVALID") && !may_be_gone {
        let visitor = admitted.visitor;
        shop.report_violation(format!("sale {sale}: visitor {visitor:x} was let in and is refused: {reason}"));
    }
}

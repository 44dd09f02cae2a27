//! A simulated buyer that places holds, confirms or abandons them, cancels orders, and checks reads for staleness.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::Shop;
use super::history::{Intent, Line, Outcome};
use crate::sim::inventory;

const READ_RETRIES: usize = 12;

/// An acknowledged order that the buyer has not tried to cancel.
struct PaidOrder {
    sale: u64,
    order: u128,
    /// When its confirmation was first sent.
    sent_ms: u64,
}

/// Buys until the shop closes.
pub async fn run(shop: &Shop, number: u64) {
    let plan = shop.inner.plan.clone();
    let mut rng = StdRng::seed_from_u64(plan.seed ^ (number + 1) << 32);
    let sales: Vec<u64> = plan.shop_ids().collect();
    let mut orders: Vec<PaidOrder> = Vec::new();
    while !shop.is_closing() {
        sleep(Duration::from_millis(rng.random_range(0..=plan.pause_ms))).await;
        let sale = sales[rng.random_range(0..sales.len())];
        match rng.random_range(0..10) {
            0 => check_seats(shop, &mut rng, sale).await,
            1 => check_order(shop, &mut rng, &orders).await,
            2 if orders.len() > 2 => cancel(shop, &mut rng, &mut orders).await,
            _ => orders.extend(purchase(shop, &mut rng, sale).await),
        }
    }
}

async fn purchase(shop: &Shop, rng: &mut StdRng, sale: u64) -> Option<PaidOrder> {
    let plan = shop.inner.plan.clone();
    let lines = match rng.random_range(0..10) {
        _ if sale == inventory::SALE => vec![inventory::random_line(rng)],
        0..=5 => vec![Line::Best(rng.random_range(1..=4))],
        6..=7 => vec![Line::Standing(rng.random_range(1..=3))],
        8 => vec![Line::Seat(rng.random_range(0..plan.rows as u32 * 10))],
        _ => vec![Line::Best(1), Line::Standing(1)],
    };
    let hold = shop.key();
    let place = Intent::Place { lines, ttl_s: plan.hold_ttl_s, admitted: None, basket: None };
    let placed = shop.send(rng, sale, hold, place).await;
    if !matches!(placed, Outcome::Done(_) | Outcome::Unknown) {
        return None;
    }
    // Some buyers wait so long that their hold may expire.
    let delay_ms = match rng.random_range(0..8) {
        0 => u64::from(plan.hold_ttl_s) * rng.random_range(800..1_200),
        _ => rng.random_range(0..300),
    };
    sleep(Duration::from_millis(delay_ms)).await;
    // Sometimes release the hold (0), let it expire (1), or extend it before confirming (2).
    match rng.random_range(0..10) {
        0 => {
            shop.send(rng, sale, hold, Intent::Release).await;
            return None;
        }
        1 => return None,
        2 => {
            shop.send(rng, sale, hold, Intent::Extend).await;
        }
        _ => {}
    }
    let (order, sent_ms) = (shop.key(), shop.now_ms());
    let confirmed = shop.send(rng, sale, hold, Intent::Confirm { order }).await;
    if !matches!(confirmed, Outcome::Done(_)) {
        return None;
    }
    let paid = PaidOrder { sale, order, sent_ms };
    if rng.random_bool(0.3) {
        check_order(shop, rng, std::slice::from_ref(&paid)).await;
    }
    Some(paid)
}

async fn cancel(shop: &Shop, rng: &mut StdRng, orders: &mut Vec<PaidOrder>) {
    let PaidOrder { sale, order, .. } = orders.swap_remove(rng.random_range(0..orders.len()));
    let cancel = Intent::Cancel { order };
    shop.send(rng, sale, order, cancel).await;
}

/// Checks that a random node returns an acknowledged order as paid.
async fn check_order(shop: &Shop, rng: &mut StdRng, orders: &[PaidOrder]) {
    if orders.is_empty() {
        return;
    }
    let PaidOrder { sale, order, sent_ms } = orders[rng.random_range(0..orders.len())];
    let read_ms = shop.now_ms();
    let mut node = shop.random_node(rng);
    let mut read = shop.read_order(node, sale, order).await;
    // Rapid retries during a failover reach the new leader as early as possible.
    for _ in 0..READ_RETRIES {
        if read.is_ok() || shop.is_closing() {
            break;
        }
        sleep(Duration::from_millis(rng.random_range(5..60))).await;
        node = shop.random_node(rng);
        read = shop.read_order(node, sale, order).await;
    }
    let state = match read {
        Ok(Some(view)) if view.is_paid => return,
        Ok(Some(_)) => "cancelled without a request",
        // A forced takeover may have lost the order. The final checks decide whether that loss was allowed.
        Ok(None) if shop.history().site_lost_ms >= Some(sent_ms) => return,
        Ok(None) => "unknown",
        Err(_) => return,
    };
    let violation = format!(
        "sale {sale}: n{node} was asked at {read_ms} ms for order {order:x}, which was confirmed to \
         be paid before, and says that it is {state}"
    );
    shop.history().violations.push(violation);
}

/// Checks that a linearizable read is at least as new as every response received before it started.
pub(super) async fn check_seats(shop: &Shop, rng: &mut StdRng, sale: u64) {
    let min_revision = shop.history().revisions.get(&sale).copied().unwrap_or(0);
    let node = shop.random_node(rng);
    let Ok(view) = shop.read_seats(node, sale).await else {
        return;
    };
    let mut history = shop.history();
    if view.revision < min_revision {
        let revision = view.revision;
        history.violations.push(format!(
            "sale {sale}: n{node} read revision {revision} as current, {min_revision} was reported earlier"
        ));
    }
    history.record_revision(sale, view.revision);
}

//! A read-only client that detects stale reads. It keeps asking random nodes for what other clients have written.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::Shop;
use super::buyer::check_seats;
use super::history::{Intent, Outcome};

/// Gives watchers their own random stream.
const WATCHERS_SEED: u64 = 0x7761_7463_6865_7200;

/// Watches until the shop closes.
pub async fn run(shop: &Shop, number: u64) {
    let plan = shop.inner.plan.clone();
    let mut rng = StdRng::seed_from_u64(plan.seed ^ WATCHERS_SEED ^ (number + 1) << 32);
    let sales: Vec<u64> = plan.sale_ids().collect();
    while !shop.is_closing() {
        sleep(Duration::from_millis(rng.random_range(5..60))).await;
        let sale = sales[rng.random_range(0..sales.len())];
        if rng.random_bool(0.5) {
            check_seats(shop, &mut rng, sale).await
        } else {
            check_newest_order(shop, &mut rng, sale).await
        }
    }
}

/// Checks that the most recently acknowledged order exists, whether paid or cancelled.
async fn check_newest_order(shop: &Shop, rng: &mut StdRng, sale: u64) {
    let newest = shop.history().records.iter().rev().find_map(|call| match (&call.intent, &call.outcome) {
        (Intent::Confirm { order }, Outcome::Done(_)) if call.sale == sale => Some(*order),
        _ => None,
    });
    let Some(order) = newest else {
        return;
    };
    let sent_ms = shop.now_ms();
    let node = shop.random_node(rng);
    if let Ok(None) = shop.read_order(node, sale, order).await {
        shop.history().violations.push(format!(
            "sale {sale}: n{node} was asked at {sent_ms} ms for order {order:x}, which \
             was acknowledged earlier, and says that it is unknown"
        ));
    }
}

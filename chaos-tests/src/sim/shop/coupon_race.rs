//! Simulates one of many buyers who race for the same coupon's budget. Each buyer uses a fixed node.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::Shop;
use super::history::{Basket, Intent, Line, Outcome};
use crate::sim::setup::prices::COUPON;

/// An adult's total in cents: 60 euros, plus the 2-euro fee, less the 10-euro coupon.
const WITH_COUPON: i64 = 5_200;

/// Buys while the coupon lasts, and then keeps trying, because expired holds return their share of the budget.
pub async fn run(shop: &Shop, number: u64) {
    let plan = shop.inner.plan.clone();
    let mut rng = StdRng::seed_from_u64(plan.seed ^ (number + 1) << 32);
    let Some(sale) = plan.priced_ids().next() else {
        return;
    };
    let node = 1 + number % plan.nodes;
    while !shop.is_closing() {
        sleep(Duration::from_millis(rng.random_range(0..=plan.pause_ms))).await;
        let hold = shop.key();
        let place = Intent::Place {
            lines: vec![Line::Standing(1)],
            ttl_s: plan.hold_ttl_s,
            admitted: None,
            basket: Some(Basket { adults: 1, children: 0, code: Some(COUPON) }),
        };
        let placed = shop.send_to(&mut rng, Some(node), sale, hold, place).await;
        let Outcome::Done(held) = placed else {
            continue;
        };
        if held.total != Some(WITH_COUPON) {
            let release = Intent::Release;
            shop.send_to(&mut rng, Some(node), sale, hold, release).await;
            sleep(Duration::from_millis(500)).await;
            continue;
        }
        // Until the final phase, some buyers abandon their discounted holds.
        if !shop.is_healed() && rng.random_range(0..4) == 0 {
            continue;
        }
        let order = shop.key();
        let confirm = Intent::Confirm { order };
        let confirmed = shop.send_to(&mut rng, Some(node), sale, hold, confirm).await;
        if matches!(confirmed, Outcome::Done(_)) {
            *shop.history().coupons.entry(node).or_default() += 1;
        }
    }
}

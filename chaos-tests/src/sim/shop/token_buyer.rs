//! Simulates buyers from the shop's own waiting room, who use its token as a pass. They try to exceed the token's
//! ticket allowance, and to use it for another buyer.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::Shop;
use super::connections::Partner;
use super::history::Admitted;
use super::visitor::buy;

/// Gives these buyers their own random stream.
const SEED: u64 = 0x6f75_7473_6964_6500;

/// Runs one buyer after another until the shop closes. Returns at once if the shop has no room for this sale.
pub async fn run(shop: &Shop, number: u64, sale: u64) {
    let plan = shop.inner.plan.clone();
    let mut rng = StdRng::seed_from_u64(plan.seed ^ SEED ^ (number + 1) << 32);
    while !shop.is_closing() {
        let visitor = shop.key();
        let tickets = rng.random_range(1..=4);
        let ends_ms = shop.now_ms() + rng.random_range(2_000..20_000);
        let Some(pass) = shop.own_token(sale, visitor, tickets, ends_ms) else {
            return;
        };
        shop.note_token(sale, visitor, tickets.into());
        let admitted = Admitted { visitor, pass };
        for _ in 0..rng.random_range(1..=4) {
            sleep(Duration::from_millis(rng.random_range(0..=plan.pause_ms))).await;
            if shop.is_closing() {
                return;
            }
            buy(shop, &mut rng, sale, &admitted).await;
        }
        if rng.random_bool(0.2) {
            let (other, pass) = (shop.key(), admitted.pass);
            shop.try_invalid_hold(&mut rng, Partner::Shop, sale, other, pass).await;
        }
        sleep(Duration::from_millis(rng.random_range(200..2_000))).await;
    }
}

//! A buyer who minds the price: holds with types and a code, pays on a provider's page in time, late, twice or never, and
//! looks whether the order is there.

mod calls;

use std::time::Duration;

use proto::channel::v1::PaymentState;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::Shop;
use super::ledger::{Basket, Line, Told, Wish};
use crate::sim::provider::{Page, Provider};
use crate::sim::setup::prices::{COUPON, LUCKY};

const SEED: u64 = 0x7061_7965_7200_0000;
/// How often somebody looks whether the order is paid.
const LOOKS: usize = 30;
/// Orders that one buyer keeps.
const KEPT_MAX: usize = 2;
/// How often a page is opened that nobody serves.
const TRIES: usize = 6;

/// Buys until the shop closes.
pub async fn pay(shop: &Shop, number: u64) {
    let Some(provider) = shop.provider() else {
        return;
    };
    let plan = shop.inner.plan.clone();
    let mut rng = StdRng::seed_from_u64(plan.seed ^ SEED ^ (number + 1) << 32);
    let sales: Vec<u64> = plan.priced_ids().collect();
    let mut paid: Vec<(u64, u128)> = Vec::new();
    while !shop.is_closing() {
        sleep(Duration::from_millis(rng.random_range(0..=plan.rest_ms))).await;
        let sale = sales[rng.random_range(0..sales.len())];
        let Some(order) = purchase(shop, provider, &mut rng, sale).await else {
            continue;
        };
        if is_paid(shop, &mut rng, sale, order).await {
            paid.push((sale, order));
            if rng.random_bool(0.3) {
                shop.note_cancel(sale, order);
                provider.take_back(payments::PaymentId { event: sale, order });
            }
        }
        // So that something is left for others, and money goes back.
        if paid.len() > KEPT_MAX {
            let (sale, order) = paid.swap_remove(rng.random_range(0..paid.len()));
            shop.note_cancel(sale, order);
            shop.wish(&mut rng, sale, order, Wish::Cancel { order })
                .await;
        }
    }
}

/// Holds, and brings money. Returns an order that may come of it.
async fn purchase(shop: &Shop, provider: &Provider, rng: &mut StdRng, sale: u64) -> Option<u128> {
    let ttl_s = shop.inner.plan.hold_ttl_s;
    let (adults, children) = (rng.random_range(1..=2), rng.random_range(0..=2));
    let line = match rng.random_bool(0.6) {
        true => Line::Best(adults + children),
        false => Line::Standing(adults + children),
    };
    let place = Wish::Place {
        lines: vec![line],
        ttl_s,
        guest: None,
        basket: Some(Basket {
            adults,
            children,
            code: [None, Some(COUPON), Some(COUPON), Some(LUCKY)][rng.random_range(0..4)],
        }),
    };
    let hold = shop.key();
    let Told::Done(held) = shop.wish(rng, sale, hold, place).await else {
        return None;
    };
    sleep(Duration::from_millis(rng.random_range(0..300))).await;
    if rng.random_range(0..10) == 0 {
        shop.wish(rng, sale, hold, Wish::Extend).await;
    }
    let order = shop.key();
    let payment = shop.start_payment(rng, sale, hold, order).await?;
    if let Some(total) = held.total.filter(|total| *total != payment.amount) {
        let amount = payment.amount;
        shop.violation(format!(
            "sale {sale}: order {order:x} costs {amount}, and its hold was told to cost {total}"
        ));
    }
    let thinks_ms = match rng.random_range(0..10) {
        // Has changed his mind, and pays all the same: the page is still open.
        0 => {
            shop.wish(rng, sale, hold, Wish::Release).await;
            0..100
        }
        1 => return None,
        // The partner says that it has the money, while the provider may take it.
        2 => {
            let order = shop.key();
            shop.wish(rng, sale, hold, Wish::Confirm { order }).await;
            0..100
        }
        3 => 500..u64::from(ttl_s) * 1_000,
        _ => 0..500,
    };
    sleep(Duration::from_millis(rng.random_range(thinks_ms))).await;
    let again = rng.random_range(0..10) == 0;
    for _ in 0..=usize::from(again) {
        bring_money(provider, rng, &payment.url).await;
    }
    Some(order)
}

pub(super) async fn bring_money(provider: &Provider, rng: &mut StdRng, url: &str) {
    for _ in 0..TRIES {
        if provider.pay(url) != Page::Down {
            return;
        }
        sleep(Duration::from_millis(rng.random_range(300..1_500))).await;
    }
}

/// Looks until the order is paid, or will not be.
async fn is_paid(shop: &Shop, rng: &mut StdRng, sale: u64, order: u128) -> bool {
    for _ in 0..LOOKS {
        sleep(Duration::from_millis(rng.random_range(100..700))).await;
        let node = shop.any_node(rng);
        match shop.read_payment(node, sale, order).await {
            Ok(PaymentState::Paid) => return true,
            Ok(PaymentState::Over) => return false,
            _ if shop.is_closing() => return false,
            _ => {}
        }
    }
    false
}

//! Decides at random what a buyer does next: place a hold, confirm or abandon it, cancel an order or read the seat map.

use std::sync::Arc;
use std::time::Duration;

use onsale_tools::buyer::{Buyer, Outcome, Submits};
use onsale_tools::load::Line;
use onsale_tools::load::call::Id;
use onsale_tools::load::keys::SharedIds;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::ShopContext;
use super::call::{RecordingShop, RetryPolicy};

/// The venue's two sections: rows of seats, and general admission.
pub(crate) const SEATED: u16 = 0;
pub(crate) const STANDING: u16 = 1;
/// Buyers choose specific seats only among the first few, so that they compete for them.
const CONTESTED_SEATS: u32 = 40;
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// Buys until the shop closes.
pub(crate) async fn buy(context: Arc<ShopContext>, number: u32, seed: u64) {
    let mut rng = StdRng::seed_from_u64(seed << 8 ^ u64::from(number));
    let shop = RecordingShop::new(&context, number, RetryPolicy::BUYER, rng.random());
    let mut buyer = Buyer::new(shop, unique_ids());
    // The sale and ID of each paid order.
    let mut orders: Vec<(u64, Id)> = Vec::new();
    while !context.is_closing() {
        let pause = Duration::from_millis(rng.random_range(0..12));
        sleep(pause).await;
        let sale = context.sales[rng.random_range(0..context.sales.len())];
        // Failures are in the history, which is checked later.
        match rng.random_range(0..20) {
            0 => {
                let index = rng.random_range(0..context.connections.count());
                let stale = rng.random_bool(0.3);
                context.read_seats(index, sale, number, stale, READ_TIMEOUT).await;
            }
            1..=3 if orders.len() > 2 => {
                let index = rng.random_range(0..orders.len());
                let (sale, order) = orders.swap_remove(index);
                let _recorded = buyer.cancel(sale, order).await;
            }
            _ => {
                if let Ok(Some(order)) = purchase(&context, &mut buyer, sale, &mut rng).await {
                    orders.push((sale, order));
                }
            }
        }
    }
}

/// Returns IDs that differ between runs with the same seed.
pub(crate) fn unique_ids() -> SharedIds {
    SharedIds::new(rand::make_rng::<StdRng>().random())
}

/// Returns the order, or `None` if the buyer abandons the hold.
async fn purchase(
    context: &ShopContext,
    buyer: &mut Buyer<RecordingShop>,
    sale: u64,
    rng: &mut StdRng,
) -> Outcome<Option<Id>> {
    let (line, ttl_s) = (random_line(rng), rng.random_range(3..30_u32));
    let held = buyer.hold(sale, vec![line], ttl_s).await?;
    think(context, ttl_s, rng).await;
    // Sometimes release the hold (0 and 1), let it expire (2), or extend it before confirming (3).
    match rng.random_range(0..12) {
        0..=1 => return buyer.release(&held).await.map(|()| None),
        2 => return Ok(None),
        3 => {
            let _recorded = buyer.extend(&held, ttl_s).await;
        }
        _ => {}
    }
    let order = buyer.new_id();
    buyer.confirm(&held, order, Submits::Once).await?;
    Ok(Some(order))
}

/// Waits before the next step, unless the shop closes. A few buyers wait so long that their hold may expire.
async fn think(context: &ShopContext, ttl_s: u32, rng: &mut StdRng) {
    let delay = Duration::from_millis(match rng.random_range(0..200) {
        0 => u64::from(ttl_s) * rng.random_range(800..1_100),
        _ => rng.random_range(0..15),
    });
    let deadline = tokio::time::Instant::now() + delay;
    while tokio::time::Instant::now() < deadline && !context.is_closing() {
        let left = deadline - tokio::time::Instant::now();
        sleep(left.min(Duration::from_millis(100))).await;
    }
}

fn random_line(rng: &mut StdRng) -> Line {
    match rng.random_range(0..10) {
        0..=5 => Line::best_in(SEATED, rng.random_range(1..=4_u32) as u16),
        6..=7 => Line::General { section: STANDING, quantity: rng.random_range(1..=3_u32) as u16 },
        _ => Line::Seats(vec![(SEATED, rng.random_range(0..CONTESTED_SEATS))]),
    }
}

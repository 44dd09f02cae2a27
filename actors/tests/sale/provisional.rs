//! Tests what a leader sells while its clock has jumped forward, and nothing has confirmed that.

use onsale_actors::Config;
use onsale_actors::faults::Faults;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::rules::SaleRules;
use onsale_domain::command::Service;
use onsale_domain::event::schedule::Schedule;

use crate::solo::*;

const DAY_MS: u64 = 86_400_000;

#[tokio::test]
async fn performance_that_is_over_by_the_unconfirmed_time_is_not_sold() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let until_ms = NOW_MS + 3 * DAY_MS;
    let schedule =
        Schedule { starts_at_ms: Some(NOW_MS + 2 * DAY_MS), ends_at_ms: Some(until_ms), ..Schedule::default() };
    assert_done(&node.execute(&sale, Service::SetSchedule { schedule }.into()).await);
    let jump = |days: Option<u64>| *node.clock.1.lock().unwrap() = days.map(|days| NOW_MS + days * DAY_MS);

    jump(Some(1));
    let key = node.key();
    assert_done(&node.execute_with_key(&sale, key, hold_one(1)).await);

    jump(Some(7));
    let closed = Rejection::NotOnSale { phase: Phase::Closed };
    assert_eq!(rejection(&node.execute(&sale, hold_one(2)).await), Some(closed));
    assert_eq!(rejection(&node.execute(&sale, confirm(1)).await), Some(Rejection::EntryEnded { until_ms }));
    assert_done(&node.execute_with_key(&sale, key, hold_one(1)).await);

    // The system clock was wrong, and is corrected.
    jump(None);
    assert_done(&node.execute(&sale, confirm(1)).await);
    assert_done(&node.execute(&sale, hold_one(2)).await);
}

#[tokio::test]
async fn order_is_dated_by_the_unconfirmed_time_until_the_clock_is_corrected() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let days_ahead = || {
        sale.read(|sale| {
            let order = sale.order(sale.nth_order(0).unwrap()).unwrap();
            (sale.date_of(order.placed_at_ms) - order.placed_at_ms).div_ceil(DAY_MS)
        })
    };
    *node.clock.1.lock().unwrap() = Some(NOW_MS + 7 * DAY_MS);
    assert_done(&node.execute(&sale, hold_one(1)).await);
    assert_done(&node.execute(&sale, confirm(1)).await);
    assert_eq!(days_ahead().await.unwrap(), 7);

    *node.clock.1.lock().unwrap() = None;
    assert_done(&node.execute(&sale, hold_one(2)).await);
    assert_eq!(days_ahead().await.unwrap(), 0);
}

//! Tests when cached statistics of a sale may be reused.

use onsale_actors::Config;
use onsale_actors::faults::Faults;
use onsale_core::rules::SaleRules;

use crate::solo::{NOW_MS, TestNode, hold_one};

#[tokio::test(start_paused = true)]
async fn a_reading_is_current_until_a_command_a_new_term_or_its_expiry() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 2, &SaleRules::default()).await;
    let other = node.open_sale(2, 2, &SaleRules::default()).await;
    let reading = sale.read_stats().await.unwrap().unwrap();
    assert!(!reading.is_current(&other, NOW_MS));
    node.execute(&other, hold_one(1)).await;
    assert!(reading.is_current(&sale, NOW_MS + 60_000));
    assert!(!reading.is_current(&sale, NOW_MS + 600_000));
    node.execute(&sale, hold_one(1)).await;
    assert!(!reading.is_current(&sale, NOW_MS));

    let reading = sale.read_stats().await.unwrap().unwrap();
    assert!(reading.is_current(&sale, NOW_MS));
    node.set_leader_term(Some(9)).await;
    assert!(!reading.is_current(&sale, NOW_MS));
}

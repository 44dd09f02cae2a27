//! The node's tick skips idle sales.

use std::sync::atomic::Ordering;
use std::time::Duration;

use actors::Config;
use actors::faults::Faults;
use domain::rules::SaleRules;
use tokio::time::sleep;

use crate::solo::*;

#[tokio::test(start_paused = true)]
async fn sale_is_active_only_until_its_hold_expires() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    node.open_sale(2, 1, &SaleRules::default()).await;
    for hold in 1..=2 {
        assert!(node.sales.active().is_empty());
        node.execute(&sale, hold_one(hold)).await;
        assert_eq!(node.sales.active().len(), 1);
        node.clock.0.fetch_add(3_600_000, Ordering::SeqCst);
        sleep(Duration::from_secs(1)).await;
        assert_eq!(sale.summary().await.unwrap().counts.held, 0);
    }
}

//! When a leader proposes the calls that wait.

use std::time::Duration;

use actors::faults::Faults;
use actors::{Config, SaleHandle};
use domain::rules::SaleRules;

use crate::solo::*;

fn submit_holds(solo: &Solo, sale: &SaleHandle, count: usize) -> Collected {
    let mut records = Vec::new();
    for _ in 0..count {
        let key = solo.key();
        put_record(key, hold_one(key.0), &mut records);
    }
    solo.submit(sale, records, Duration::from_secs(30))
}

#[tokio::test]
async fn only_full_batches_deepen_the_pipeline() {
    let config = Config {
        batch_commands: 200,
        queue_commands: 1200,
        ..Config::default()
    };
    let solo = Solo::start(config, Faults::default()).await;
    let sale = solo.open_sale(1, 10, &SaleRules::default()).await;
    solo.commit(false);
    let steps = [
        (1, 1),
        (127, 1),
        (1, 2),
        (128, 3),
        (128, 4),
        (199, 4),
        (1, 5),
        (600, 6),
    ];
    for (calls, in_flight) in steps {
        submit_holds(&solo, &sale, calls);
        assert_eq!(sale.summary().await.expect("reads").in_flight, in_flight);
    }
}

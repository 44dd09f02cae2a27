//! The outbox worker with destinations that are down, in virtual time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use onsale_actors::faults::Faults;
use onsale_actors::outbox_worker::{DeliveryRound, Destinations};
use onsale_actors::{Config, SaleHandle};
use onsale_core::rules::SaleRules;
use onsale_domain::command::Service;
use onsale_domain::event::policy::Policy;
use onsale_domain::orders::outbox::{Delivery, OutboxCursor};
use tokio::time::{Instant, advance, sleep};

use crate::solo::*;

/// Mock destinations. The one named `down` fails until `recovers_at`.
struct Receivers {
    recovers_at: Instant,
    failures: AtomicU32,
}

#[async_trait::async_trait]
impl Destinations for Receivers {
    async fn deliver(&self, _: &SaleHandle, from: OutboxCursor) -> DeliveryRound {
        let (destination, next) = (from.destination, from.next);
        if destination == "down" && Instant::now() < self.recovers_at {
            self.failures.fetch_add(1, Ordering::Relaxed);
            return DeliveryRound { records: Vec::new(), failed: Some(Duration::ZERO) };
        }
        let delivery = Delivery { destination, from: next, next: next + 1, ..Delivery::default() };
        DeliveryRound { records: vec![Service::RecordDelivery { delivery }], failed: None }
    }
}

#[tokio::test(start_paused = true)]
async fn destination_that_is_down_gets_backoff_delays_no_other_and_catches_up() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let receivers =
        Arc::new(Receivers { recovers_at: Instant::now() + Duration::from_secs(86_400), failures: 0.into() });
    node.sales.set_destinations(Arc::clone(&receivers) as _);
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let policy = Arc::new(Policy { destinations: vec!["down".into(), "up".into()], ..Policy::default() });
    for command in [Service::SetPolicy { policy }.into(), hold_one(1), confirm(1), hold_one(2), confirm(2)] {
        node.execute(&sale, command).await;
    }
    // Each step is the minutes to wait, and the messages delivered to `down` and `up` by then. The outage lasts 1,440
    // minutes.
    for (minutes, positions) in [(1, [0, 2]), (1_430, [0, 2]), (15, [2, 2])] {
        for _ in 0..minutes {
            advance(Duration::from_millis(59_900)).await;
            sleep(Duration::from_millis(100)).await;
        }
        let read = sale.read(|sale| {
            let cursors = &sale.after_sale_header().positions;
            Vec::from_iter(cursors.iter().map(|cursor| cursor.next))
        });
        assert_eq!(read.await.unwrap(), positions);
    }
    // Backoff limits a day's retries to about one every five minutes.
    assert!((200..320).contains(&receivers.failures.load(Ordering::Relaxed)));
}

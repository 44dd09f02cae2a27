//! The outbox worker with destinations that are down, in virtual time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use actors::faults::Faults;
use actors::outbox_worker::{Destinations, Round};
use actors::{Config, SaleHandle};
use domain::after_sale::Position;
use domain::command::{Delivery, Service};
use domain::policy::Policy;
use domain::rules::SaleRules;
use tokio::time::{Instant, advance, sleep};

use crate::solo::*;

/// The destination `down` fails until a moment.
struct Receivers {
    back: Instant,
    failures: AtomicU32,
}

#[async_trait::async_trait]
impl Destinations for Receivers {
    async fn deliver(
        &self,
        _: &SaleHandle,
        Position {
            destination, next, ..
        }: Position,
    ) -> Round {
        if destination == "down" && Instant::now() < self.back {
            self.failures.fetch_add(1, Ordering::Relaxed);
            return Round {
                records: Vec::new(),
                failed: Some(Duration::ZERO),
            };
        }
        let delivery = Delivery {
            destination,
            from: next,
            next: next + 1,
            ..Delivery::default()
        };
        Round {
            records: vec![Service::RecordDelivery { delivery }],
            failed: None,
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_receiver_that_is_down_for_a_day_is_left_in_peace_delays_nobody_and_gets_everything() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let receivers = Arc::new(Receivers {
        back: Instant::now() + Duration::from_secs(86_400),
        failures: 0.into(),
    });
    solo.sales.post_through(Arc::clone(&receivers) as _);
    let sale = solo.open_sale(1, 1, &SaleRules::default()).await;
    crate::levels::raise(&solo).await;
    let policy = Arc::new(Policy {
        destinations: vec!["down".into(), "up".into()],
        ..Policy::default()
    });
    for command in [
        Service::SetPolicy { policy }.into(),
        hold_one(1),
        confirm(1),
        hold_one(2),
        confirm(2),
    ] {
        solo.ask(&sale, command).await;
    }
    for (minutes, positions) in [(1, [0, 2]), (1_430, [0, 2]), (15, [2, 2])] {
        for _ in 0..minutes {
            advance(Duration::from_millis(59_900)).await;
            sleep(Duration::from_millis(100)).await;
        }
        let read = sale.read(|sale| {
            Vec::from_iter(sale.desk().positions.iter().map(|position| position.next))
        });
        assert_eq!(read.await.expect("lives"), positions);
    }
    assert!((200..320).contains(&receivers.failures.load(Ordering::Relaxed)));
}

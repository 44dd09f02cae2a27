//! Tests the change feeds of a sale and of the whole node.

use onsale_actors::Config;
use onsale_actors::faults::Faults;
use onsale_actors::feed::FeedItem;
use onsale_actors::sale::WatchFailure;
use onsale_core::ids::Revision;
use onsale_core::rules::SaleRules;

use crate::solo::*;

#[tokio::test]
async fn watcher_sees_every_change_once_and_in_order() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    let mut feed = sale.watch(Revision(0)).await.unwrap();
    let mut count = 0;
    for hold in 1..=20 {
        assert_done(&node.execute(&sale, hold_one(hold)).await);
        if hold % 5 == 0 {
            for change in feed.next().await.unwrap().iter().copied() {
                count += 1;
                assert_eq!(change.revision, Revision(count), "no gap");
            }
        }
    }
    assert_eq!(Revision(count), sale.summary().await.unwrap().revision);
}

#[tokio::test]
async fn lagging_watcher_gets_compacted() {
    let config = Config { changes_kept: 8, ..Config::default() };
    let node = TestNode::start(config, Faults::default()).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    let mut feed = sale.watch(Revision(0)).await.unwrap();
    for hold in 1..=20 {
        assert_done(&node.execute(&sale, hold_one(hold)).await);
    }
    assert_eq!(feed.next().await.err(), Some(WatchFailure::Compacted));
    assert_eq!(sale.watch(Revision(1)).await.err(), Some(WatchFailure::Compacted));
    assert_eq!(sale.watch(Revision(1_000_000)).await.err(), Some(WatchFailure::FromTheFuture));
    let now = sale.summary().await.unwrap().revision;
    assert!(sale.watch(now).await.is_ok());
}

#[tokio::test]
async fn node_feed_delivers_all_changes_to_its_one_reader() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let mut feed = node.sales.feed().expect("first reader");
    assert!(node.sales.feed().is_none(), "one reader");
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    assert_done(&node.execute(&sale, hold_one(1)).await);
    let mut last = Revision(0);
    while last < sale.summary().await.unwrap().revision {
        match feed.recv().await.unwrap() {
            FeedItem::Changes { changes, .. } => last = changes.last().expect("not empty").revision,
            FeedItem::Gap { .. } => panic!("unexpected gap"),
        }
    }
}

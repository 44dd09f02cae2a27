//! The node's tick and its periodic tasks skip idle sales.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use onsale_actors::Config;
use onsale_actors::faults::Faults;
use onsale_actors::sales::sweep::{Scope, Sweep};
use onsale_core::rules::SaleRules;
use onsale_domain::command::Command;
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

/// Runs a round of a task that counts its visits, and returns each visited sale with its count.
pub async fn visit(node: &TestNode, sweep: &mut Sweep<u32>, scope: &Scope, unfinished: &[u64]) -> Vec<(u64, u32)> {
    sleep(Duration::from_secs(1)).await;
    let visits = sweep.next_round(&node.sales, scope.clone());
    Vec::from_iter(visits.into_iter().map(|(sale, count)| {
        sweep.put(&sale, count + 1, !unfinished.contains(&sale.id().0));
        (sale.id().0, count + 1)
    }))
}

#[tokio::test(start_paused = true)]
async fn sweep_visits_only_new_changed_and_unfinished_sales() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let (sweep, all) = (&mut Sweep::default(), &Scope::default());
    let first = node.open_sale(1, 1, &SaleRules::default()).await;
    node.open_sale(2, 1, &SaleRules::default()).await;
    assert_eq!(visit(&node, sweep, all, &[2]).await, [(1, 1), (2, 1)]);
    assert_eq!(visit(&node, sweep, all, &[]).await, [(2, 2)]);
    assert_eq!(visit(&node, sweep, all, &[]).await, []);

    node.execute(&first, hold_one(1)).await;
    let third = node.open_sale(3, 1, &SaleRules::default()).await;
    assert_eq!(visit(&node, sweep, all, &[]).await, [(1, 2), (3, 1)]);

    node.execute(&third, Command::CloseSale).await;
    node.sales.delete(&third).await;
    assert_eq!(visit(&node, sweep, all, &[]).await, []);
    assert_eq!(sweep.states().count(), 2);
    sweep.visit_all();
    assert_eq!(visit(&node, sweep, all, &[]).await, [(1, 3), (2, 3)]);
}

#[tokio::test(start_paused = true)]
async fn sweep_forgets_its_states_until_the_node_leads_a_group_again() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let sweep = &mut Sweep::default();
    let [none, led] =
        [BTreeSet::new(), [sale.group()].into()].map(|groups| Scope { groups: Some(groups), ..Scope::default() });
    for _ in 0..2 {
        assert_eq!(visit(&node, sweep, &none, &[]).await, []);
        assert_eq!(visit(&node, sweep, &led, &[]).await, [(1, 1)]);
    }
}

#[tokio::test(start_paused = true)]
async fn sweep_misses_no_sale_when_there_are_too_many_changes_to_list() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let (sweep, all) = (&mut Sweep::default(), &Scope::default());
    let quiet = node.open_sale(1, 1, &SaleRules::default()).await;
    let busy = node.open_sale(2, 1, &SaleRules::default()).await;
    visit(&node, sweep, all, &[]).await;
    node.execute(&quiet, hold_one(1)).await;
    for _ in 0..2_100 {
        node.execute(&busy, Command::CloseSale).await;
        node.execute(&busy, Command::OpenSale).await;
    }
    assert!(busy.applied_entries() > 4_096);
    assert_eq!(visit(&node, sweep, all, &[]).await, [(1, 2), (2, 2)]);
}

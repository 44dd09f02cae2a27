//! Tests a standby site's forced takeover while a sale moves between groups. The standby may lack the end of each log,
//! so the tests restart from a *cut*: the lengths `[source, target, map]` to which the logs of group 1, group 2 and the
//! cluster map are truncated.
//!
//! A move copies the sale, *fences* the source's copy (stops its writes), activates the target's, and discards the
//! source's. A group's *inventory* lists its complete copies. A sale is *endangered* if the surviving copy may lack
//! acknowledged orders, and *lost* if there is none. To *relist* a sale is to add it to the map again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use onsale_actors::moves::ClusterAccess as _;
use onsale_cluster::node::endangered;
use onsale_core::ids::SaleId;
use onsale_core::rules::SaleRules;
use onsale_domain::command::Command;
use onsale_map::{Map, SaleState};

use super::harness::{LogLengths, MoveFixture, POISON, SALE};
use super::is_last_piece;
use crate::solo::NOW_MS;

/// Runs both groups on the same node.
const ONE_NODE: bool = true;

// The positions in `LogLengths`.
const SOURCE: usize = 0;
const TARGET: usize = 1;
const MAP: usize = 2;

/// Moves the sale and places a hold in its new group. Returns the log lengths before the old copy was discarded.
async fn move_to(fixture: &Arc<MoveFixture>, group: u32) -> LogLengths {
    let [mover, _] = fixture.movers();
    mover.move_sale(SALE, group).await.expect("moves");
    let activated = fixture.log_lengths();
    assert!(fixture.buy().await);
    fixture.wait_for_move().await;
    activated
}

/// Returns whether a takeover would warn that orders from before `since_ms` may be missing. Group 0 holds the map.
async fn is_endangered(fixture: &MoveFixture, since_ms: u64) -> bool {
    let map = fixture.map().inventory();
    let first = fixture.groups[0].machine.inventory(Vec::new()).await;
    let second = fixture.groups[1].machine.inventory(Vec::new()).await;
    let inventories = BTreeMap::from([(0, &map), (1, &first), (2, &second)]);
    endangered(&inventories, since_ms) == [SALE.0]
}

fn test_mode() -> SaleRules {
    SaleRules { test_mode: true, ..SaleRules::default() }
}

fn forget_the_sale(fixture: &MoveFixture) {
    let mut map = Map::clone(&fixture.map());
    map.sales.clear();
    map.assignments.clear();
    *fixture.maps.lock().unwrap() = vec![Arc::new(map)];
}

#[tokio::test(start_paused = true)]
async fn organiser_is_relisted_by_name_and_restarts_if_it_is_lost() {
    let fixture = MoveFixture::selling(ONE_NODE).await;
    let (mut cut, node) = (fixture.log_lengths(), &fixture.groups[0]);
    let id = SaleId::of_organiser("Opera");
    let created = node.sales.create_organiser(&*node.group, id, "Opera");
    created.await.unwrap();
    assert_eq!(node.sales.ids(), [SALE]);
    node.sales.delete(&node.sales.actor(id).unwrap()).await;

    let [mover, _] = fixture.movers();
    assert_eq!(mover.relist().await.unwrap(), []);
    let entry = fixture.map().organisers[&id.0].clone();
    assert_eq!((&*entry.organiser, entry.state), ("Opera", SaleState::Opened));
    mover.move_sale(id, 2).await.expect("moves");

    // The map knows of the move, but both groups have lost the organiser.
    cut[MAP] = fixture.log_lengths()[MAP];
    let restarted = fixture.restarted(ONE_NODE, cut).await;
    let [mover, _] = restarted.movers();
    mover.relist().await.unwrap();
    assert_eq!(restarted.map().organisers[&id.0].state, SaleState::Reserved);
}

#[tokio::test(start_paused = true)]
async fn inventory_predicts_the_effect_of_unapplied_entries() {
    let fixture = MoveFixture::selling(ONE_NODE).await;
    // The first move is rolled back after it has fenced the sale.
    *fixture.hook.lock().unwrap() = Box::new(|step| step.number > 1 || !is_last_piece(step));
    let [mover, _] = fixture.movers();
    mover.move_sale(SALE, 2).await.expect_err("is undone");
    fixture.wait_for_move().await;
    drop(mover);
    move_to(&fixture, 2).await;
    move_to(&fixture, 1).await;

    // Start with empty logs and the initial map, and apply one entry at a time. At each position, predict the inventory
    // at every later one, and check all predictions for this one.
    let restarted = fixture.restarted(ONE_NODE, [0, 0, 1]).await;
    for (old, new) in fixture.groups.iter().zip(&restarted.groups) {
        let log = old.group.log().clone();
        let (mut forecasts, machine) = (Vec::new(), &new.machine);
        for applied in 0..=log.len() {
            // Also start at `applied / 2`, because a replica may report entries as unapplied that its machine already
            // has.
            for (from, end) in (applied..=log.len()).flat_map(|end| [(applied, end), (applied / 2, end)]) {
                let unapplied = log[from..end].iter().map(|entry| entry.payload.clone());
                let inventory = machine.inventory(unapplied.collect()).await;
                forecasts.push((from, applied, end, inventory));
            }
            let actual = machine.inventory(Vec::new()).await;
            for (from, forecast_at, _, inventory) in forecasts.iter().filter(|(_, _, end, _)| *end == applied) {
                assert_eq!(*inventory, actual, "entries {from} to {applied} after {forecast_at}");
            }
            if let Some(entry) = log.get(applied) {
                machine.deliver(entry.clone()).await.unwrap();
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn sale_not_reported_as_endangered_keeps_all_holds_up_to_the_shortest_log() {
    let fixture = MoveFixture::selling(ONE_NODE).await;
    let initial = fixture.log_lengths();
    move_to(&fixture, 2).await;
    move_to(&fixture, 1).await;
    let last = fixture.log_lengths();
    let crash_points = fixture.crash_points.lock().unwrap().clone();
    // Logs that all end at the same moment, as in a crash, never endanger the sale.
    for (cut, _) in crash_points.iter().filter(|(cut, _)| cut[SOURCE] >= initial[SOURCE]) {
        let restarted = fixture.restarted(ONE_NODE, *cut).await;
        assert!(!is_endangered(&restarted, u64::MAX).await, "logs that end together: {cut:?}");
    }
    // Now cut each log independently. To save time, try only every 23rd combination.
    let range = |log: usize| initial[log]..=last[log];
    let cuts = range(SOURCE)
        .flat_map(|source| range(TARGET).flat_map(move |target| range(MAP).map(move |maps| [source, target, maps])));
    let (mut safe, mut at_risk) = (0, 0);
    for cut in cuts.step_by(23) {
        let restarted = fixture.restarted(ONE_NODE, cut).await;
        if is_endangered(&restarted, u64::MAX).await {
            at_risk += 1;
            continue;
        }
        safe += 1;
        // Every hold must survive that was acknowledged at a moment which all three logs still cover.
        let before = crash_points.iter().filter(|(at, _)| (0..3).all(|log| at[log] <= cut[log]));
        let acknowledged = before.map(|(_, acknowledged)| *acknowledged).max().unwrap();
        let _movers = restarted.movers();
        let summary = restarted.wait_for_move().await.summary().await;
        let counts = summary.unwrap().counts;
        assert!(counts.held as usize >= acknowledged, "{cut:?}: {} of {acknowledged}", counts.held);
    }
    println!("the sale is safe in {safe} cases and endangered in {at_risk}");
    assert!(safe > 10 && at_risk > 10, "{safe} {at_risk}");
}

#[tokio::test(start_paused = true)]
async fn sale_is_lost_only_if_neither_group_has_a_complete_copy() {
    let fixture = MoveFixture::selling(ONE_NODE).await;
    let initial = fixture.log_lengths();
    let activated = move_to(&fixture, 2).await;

    // The target has lost the whole move, but the source still has the copy that it fenced at `NOW_MS`.
    let cut = [activated[SOURCE], initial[TARGET], activated[MAP]];
    let fenced = fixture.restarted(ONE_NODE, cut).await;
    assert!(!is_endangered(&fenced, NOW_MS).await);
    assert!(is_endangered(&fenced, NOW_MS + 1).await, "the target may have sold before that moment");
    assert_eq!(fenced.movers()[0].lost().await, []);

    // The source has discarded its copy. The target's is complete, and lacks only the entry that activates it.
    let source_end = fixture.log_lengths()[SOURCE];
    let cut = [source_end, activated[TARGET] - 1, initial[MAP]];
    let arrived = fixture.restarted(ONE_NODE, cut).await;
    assert!(arrived.groups[1].sales.get(SALE).is_none());
    assert_eq!(arrived.movers()[0].lost().await, []);

    // The source has discarded its copy, and the target has at most the first piece.
    for target in [initial[TARGET], initial[TARGET] + 1] {
        let cut = [fixture.log_lengths()[SOURCE], target, initial[MAP]];
        let discarded = fixture.restarted(ONE_NODE, cut).await;
        assert!(is_endangered(&discarded, 0).await);
        assert_eq!(discarded.movers()[0].lost().await, [SALE]);
    }
}

#[tokio::test(start_paused = true)]
async fn sale_missing_from_the_map_is_relisted_at_any_stage_of_a_move() {
    let fixture = MoveFixture::selling_with(ONE_NODE, &test_mode()).await;
    let initial = fixture.log_lengths();
    fixture.is_buying.store(false, Ordering::SeqCst);
    let activated = move_to(&fixture, 2).await;
    let (fenced, discarded) = (activated[SOURCE], fixture.log_lengths()[SOURCE]);
    let arrived = activated[TARGET] - 1;
    // Each case has the lengths of the source's and target's logs, and the group that must end up with the sale.
    for (source, target, group) in [
        (fenced, initial[TARGET], 1),
        (fenced, arrived, 1),
        (fenced, activated[TARGET], 2),
        (discarded, arrived, 2),
        (discarded, activated[TARGET], 2),
    ] {
        let restarted = fixture.restarted(ONE_NODE, [source, target, 1]).await;
        forget_the_sale(&restarted);
        let [mover, _] = restarted.movers();
        assert_eq!(mover.relist().await.unwrap(), [SALE]);
        assert_eq!(mover.relist().await.unwrap(), []);
        let summary = restarted.wait_for_move().await.summary().await.unwrap();
        let entry = restarted.map().sales[&SALE.0].clone();
        assert_eq!((entry.group, entry.test_mode, entry.state), (group, true, SaleState::Opened));
        assert_eq!(summary.counts.held, 1);
        // The map must name the right move, or it could not translate the sale's log index.
        let group_index = restarted.assignment().group_index(summary.applied_index);
        assert!(group_index.is_some());
        assert!(restarted.buy().await);
    }
}

#[tokio::test(start_paused = true)]
async fn frozen_sale_is_relisted_with_its_test_mode() {
    let fixture = MoveFixture::selling_with(ONE_NODE, &test_mode()).await;
    let sale = fixture.routed_sale().unwrap();
    fixture.groups[0].execute_with_key(&sale, POISON, Command::PauseSale).await;
    assert!(sale.summary().await.unwrap().frozen.is_some());
    forget_the_sale(&fixture);
    assert_eq!(fixture.movers()[0].relist().await.unwrap(), [SALE]);
    let entry = fixture.map().sales[&SALE.0].clone();
    assert_eq!((entry.test_mode, entry.state), (true, SaleState::Opened));
}

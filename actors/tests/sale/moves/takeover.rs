//! Tests a forced takeover during a move. A takeover may truncate each group's log at a different time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use actors::moves::ClusterAccess as _;
use cluster::map::{Map, SaleState};
use cluster::node::endangered;
use domain::command::Command;
use domain::rules::SaleRules;

use super::harness::{LogLengths, MoveFixture, POISON, SALE};
use super::is_last_piece;
use crate::solo::NOW_MS;

/// Moves the sale and places a hold in its new group. Returns the log lengths before the old copy was discarded.
async fn move_to(fixture: &Arc<MoveFixture>, group: u32) -> LogLengths {
    let [mover, _] = fixture.movers();
    mover.move_sale(SALE, group).await.expect("moves");
    let opened = fixture.log_lengths();
    assert!(fixture.buy().await);
    fixture.settled().await;
    opened
}

async fn is_endangered(fixture: &MoveFixture, since_ms: u64) -> bool {
    let map = fixture.map().inventory();
    let first = fixture.groups[0].machine.inventory(Vec::new()).await;
    let second = fixture.groups[1].machine.inventory(Vec::new()).await;
    let inventories = BTreeMap::from([(0, &map), (1, &first), (2, &second)]);
    endangered(&inventories, since_ms) == [SALE.0]
}

fn test_mode() -> SaleRules {
    SaleRules {
        test_mode: true,
        ..SaleRules::default()
    }
}

fn forget_the_sale(fixture: &MoveFixture) {
    let mut map = Map::clone(&fixture.map());
    map.sales.clear();
    map.stays.clear();
    *fixture.maps.lock().unwrap() = vec![Arc::new(map)];
}

#[tokio::test(start_paused = true)]
async fn inventory_predicts_the_effect_of_unapplied_entries() {
    let fixture = MoveFixture::selling(true).await;
    // The first move is rolled back after it has fenced the sale.
    *fixture.hook.lock().unwrap() = Box::new(|step| step.number > 1 || !is_last_piece(step));
    let [mover, _] = fixture.movers();
    mover.move_sale(SALE, 2).await.expect_err("is undone");
    fixture.settled().await;
    drop(mover);
    move_to(&fixture, 2).await;
    move_to(&fixture, 1).await;

    let restarted = fixture.restarted(true, [0, 0, 1]).await;
    for (old, new) in fixture.groups.iter().zip(&restarted.groups) {
        let log = old.group.log().clone();
        let (mut forecasts, machine) = (Vec::new(), &new.machine);
        for applied in 0..=log.len() {
            // A replica's machine may have applied more entries than the replica reports.
            for (from, end) in
                (applied..=log.len()).flat_map(|end| [(applied, end), (applied / 2, end)])
            {
                let unapplied = log[from..end].iter().map(|entry| entry.payload.clone());
                let inventory = machine.inventory(unapplied.collect()).await;
                forecasts.push((from, applied, end, inventory));
            }
            let actual = machine.inventory(Vec::new()).await;
            for (from, forecast_at, _, inventory) in
                forecasts.iter().filter(|(_, _, end, _)| *end == applied)
            {
                assert_eq!(
                    *inventory, actual,
                    "entries {from} to {applied} after {forecast_at}"
                );
            }
            if let Some(entry) = log.get(applied) {
                machine.deliver(entry.clone()).await.unwrap();
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn sale_not_reported_as_endangered_keeps_all_holds_up_to_the_shortest_log() {
    let fixture = MoveFixture::selling(true).await;
    let first = fixture.log_lengths();
    move_to(&fixture, 2).await;
    move_to(&fixture, 1).await;
    let (last, crash_points) = (
        fixture.log_lengths(),
        fixture.crash_points.lock().unwrap().clone(),
    );
    for (cut, _) in crash_points.iter().filter(|(cut, _)| cut[0] >= first[0]) {
        let restarted = fixture.restarted(true, *cut).await;
        assert!(
            !is_endangered(&restarted, u64::MAX).await,
            "logs that end together: {cut:?}"
        );
    }
    let range = |log: usize| first[log]..=last[log];
    let cuts = range(0).flat_map(|source| {
        range(1).flat_map(move |target| range(2).map(move |maps| [source, target, maps]))
    });
    let (mut safe, mut at_risk) = (0, 0);
    for cut in cuts.step_by(23) {
        let restarted = fixture.restarted(true, cut).await;
        if is_endangered(&restarted, u64::MAX).await {
            at_risk += 1;
            continue;
        }
        safe += 1;
        let before = crash_points
            .iter()
            .filter(|(at, _)| (0..3).all(|log| at[log] <= cut[log]));
        let acknowledged = before.map(|(_, acknowledged)| *acknowledged).max().unwrap();
        let _movers = restarted.movers();
        let counts = restarted.settled().await.summary().await.unwrap().counts;
        assert!(
            counts.held as usize >= acknowledged,
            "{cut:?}: {} of {acknowledged}",
            counts.held
        );
    }
    println!("the sale is safe in {safe} cases and endangered in {at_risk}");
    assert!(safe > 10 && at_risk > 10, "{safe} {at_risk}");
}

#[tokio::test(start_paused = true)]
async fn sale_is_lost_only_if_neither_group_has_a_complete_copy() {
    let fixture = MoveFixture::selling(true).await;
    let first = fixture.log_lengths();
    let opened = move_to(&fixture, 2).await;

    let fenced = fixture
        .restarted(true, [opened[0], first[1], opened[2]])
        .await;
    assert!(!is_endangered(&fenced, NOW_MS).await);
    assert!(
        is_endangered(&fenced, NOW_MS + 1).await,
        "the target may have sold before that moment"
    );
    assert_eq!(fenced.movers()[0].lost().await, []);

    let arrived = fixture
        .restarted(true, [fixture.log_lengths()[0], opened[1] - 1, first[2]])
        .await;
    assert!(arrived.groups[1].sales.get(SALE).is_none());
    assert_eq!(arrived.movers()[0].lost().await, []);

    for target in [first[1], first[1] + 1] {
        let discarded = fixture
            .restarted(true, [fixture.log_lengths()[0], target, first[2]])
            .await;
        assert!(is_endangered(&discarded, 0).await);
        assert_eq!(discarded.movers()[0].lost().await, [SALE]);
    }
}

#[tokio::test(start_paused = true)]
async fn sale_missing_from_the_map_is_relisted_at_any_stage_of_a_move() {
    let fixture = MoveFixture::selling_with(true, &test_mode()).await;
    let first = fixture.log_lengths();
    fixture.is_buying.store(false, Ordering::SeqCst);
    let opened = move_to(&fixture, 2).await;
    let (fenced, discarded, arrived) = (opened[0], fixture.log_lengths()[0], opened[1] - 1);
    for (source, target, group) in [
        (fenced, first[1], 1),
        (fenced, arrived, 1),
        (fenced, opened[1], 2),
        (discarded, arrived, 2),
        (discarded, opened[1], 2),
    ] {
        let restarted = fixture.restarted(true, [source, target, 1]).await;
        forget_the_sale(&restarted);
        let [mover, _] = restarted.movers();
        assert_eq!(mover.relist().await.unwrap(), [SALE]);
        assert_eq!(mover.relist().await.unwrap(), []);
        let summary = restarted.settled().await.summary().await.unwrap();
        let entry = restarted.map().sales[&SALE.0].clone();
        assert_eq!(
            (entry.group, entry.test_mode, entry.state),
            (group, true, SaleState::Opened)
        );
        assert_eq!(summary.counts.held, 1);
        assert!(
            restarted
                .assignment()
                .group_index(summary.applied_index)
                .is_some()
        );
        assert!(restarted.buy().await);
    }
}

#[tokio::test(start_paused = true)]
async fn frozen_sale_is_relisted_with_its_test_mode() {
    let fixture = MoveFixture::selling_with(true, &test_mode()).await;
    let sale = fixture.routed_sale().unwrap();
    fixture.groups[0]
        .ask_with_key(&sale, POISON, Command::PauseSale)
        .await;
    assert!(sale.summary().await.unwrap().frozen.is_some());
    forget_the_sale(&fixture);
    assert_eq!(fixture.movers()[0].relist().await.unwrap(), [SALE]);
    let entry = fixture.map().sales[&SALE.0].clone();
    assert_eq!((entry.test_mode, entry.state), (true, SaleState::Opened));
}

//! A forced takeover cuts each log at another moment, and may do so in the middle of a move.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use actors::moves::ClusterAccess as _;
use cluster::map::{Map, SaleState};
use cluster::node::endangered;
use domain::command::Command;
use domain::rules::SaleRules;

use super::is_last_piece;
use super::stage::{Cut, PILL, SALE, Stage};
use crate::solo::NOW_MS;

/// Moves the sale, and has it sell in its new group. Returns where the logs stood before the old copy was discarded.
async fn move_to(stage: &Arc<Stage>, group: u32) -> Cut {
    let [mover, _] = stage.movers();
    mover.move_sale(SALE, group).await.expect("moves");
    let opened = stage.cut();
    assert!(stage.buy().await);
    stage.settled().await;
    opened
}

async fn is_endangered(stage: &Stage, since_ms: u64) -> bool {
    let map = stage.map().inventory();
    let first = stage.groups[0].machine.inventory(Vec::new()).await;
    let second = stage.groups[1].machine.inventory(Vec::new()).await;
    let inventories = BTreeMap::from([(0, &map), (1, &first), (2, &second)]);
    endangered(&inventories, since_ms) == [SALE.0]
}

fn test_mode() -> SaleRules {
    SaleRules {
        test_mode: true,
        ..SaleRules::default()
    }
}

fn forget_the_sale(stage: &Stage) {
    let mut map = Map::clone(&stage.map());
    map.sales.clear();
    map.stays.clear();
    *stage.maps.lock().unwrap() = vec![Arc::new(map)];
}

#[tokio::test(start_paused = true)]
async fn entries_that_are_not_applied_yet_are_foreseen() {
    let stage = Stage::selling(true).await;
    // The first move is undone behind its fence, which is lifted.
    *stage.hook.lock().unwrap() = Box::new(|step| step.number > 1 || !is_last_piece(step));
    let [mover, _] = stage.movers();
    mover.move_sale(SALE, 2).await.expect_err("is undone");
    stage.settled().await;
    drop(mover);
    move_to(&stage, 2).await;
    move_to(&stage, 1).await;

    let again = stage.restarted(true, [0, 0, 1]).await;
    for (old, new) in stage.groups.iter().zip(&again.groups) {
        let log = old.group.log().clone();
        let (mut foreseen, machine) = (Vec::new(), &new.machine);
        for applied in 0..=log.len() {
            // A replica's machine may have applied more entries than the replica reports.
            for (from, end) in
                (applied..=log.len()).flat_map(|end| [(applied, end), (applied / 2, end)])
            {
                let coming = log[from..end].iter().map(|entry| entry.payload.clone());
                foreseen.push((
                    from,
                    applied,
                    end,
                    machine.inventory(coming.collect()).await,
                ));
            }
            let found = machine.inventory(Vec::new()).await;
            for (from, then, _, inventory) in
                foreseen.iter().filter(|(_, _, end, _)| *end == applied)
            {
                assert_eq!(
                    *inventory, found,
                    "entries {from} to {applied} after {then}"
                );
            }
            if let Some(entry) = log.get(applied) {
                machine.deliver(entry.clone()).await.expect("is applied");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_sale_that_is_not_named_keeps_all_that_it_sold_before_the_shortest_log_ends() {
    let stage = Stage::selling(true).await;
    let first = stage.cut();
    move_to(&stage, 2).await;
    move_to(&stage, 1).await;
    let (last, moments) = (stage.cut(), stage.moments.lock().unwrap().clone());
    for (cut, _) in moments.iter().filter(|(cut, _)| cut[0] >= first[0]) {
        let again = stage.restarted(true, *cut).await;
        assert!(
            !is_endangered(&again, u64::MAX).await,
            "logs that end together: {cut:?}"
        );
    }
    let range = |log: usize| first[log]..=last[log];
    let cuts = range(0)
        .flat_map(|one| range(1).flat_map(move |two| range(2).map(move |maps| [one, two, maps])));
    let (mut kept, mut named) = (0, 0);
    for cut in cuts.step_by(23) {
        let again = stage.restarted(true, cut).await;
        if is_endangered(&again, u64::MAX).await {
            named += 1;
            continue;
        }
        kept += 1;
        let before = moments
            .iter()
            .filter(|(at, _)| (0..3).all(|log| at[log] <= cut[log]));
        let told = before.map(|(_, told)| *told).max().expect("has the first");
        let _movers = again.movers();
        let counts = again.settled().await.summary().await.unwrap().counts;
        assert!(
            counts.held as usize >= told,
            "{cut:?}: {} of {told}",
            counts.held
        );
    }
    println!("{kept} cuts keep the sale, {named} name it");
    assert!(kept > 10 && named > 10, "{kept} {named}");
}

#[tokio::test(start_paused = true)]
async fn a_fenced_copy_keeps_a_sale_whose_target_lacks_it_until_it_is_discarded() {
    let stage = Stage::selling(true).await;
    let first = stage.cut();
    let opened = move_to(&stage, 2).await;

    let fenced = stage
        .restarted(true, [opened[0], first[1], opened[2]])
        .await;
    assert!(!is_endangered(&fenced, NOW_MS).await);
    assert!(
        is_endangered(&fenced, NOW_MS + 1).await,
        "the target may have sold before that moment"
    );
    assert_eq!(fenced.movers()[0].lost().await, []);

    let arrived = stage
        .restarted(true, [stage.cut()[0], opened[1] - 1, first[2]])
        .await;
    assert!(arrived.groups[1].sales.get(SALE).is_none());
    assert_eq!(arrived.movers()[0].lost().await, []);

    for target in [first[1], first[1] + 1] {
        let discarded = stage
            .restarted(true, [stage.cut()[0], target, first[2]])
            .await;
        assert!(is_endangered(&discarded, 0).await);
        assert_eq!(discarded.movers()[0].lost().await, [SALE]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_sale_that_the_map_lacks_is_listed_again_wherever_its_move_stands() {
    let stage = Stage::selling_by(true, &test_mode()).await;
    let first = stage.cut();
    stage.is_buying.store(false, Ordering::SeqCst);
    let opened = move_to(&stage, 2).await;
    let (fenced, discarded, arrived) = (opened[0], stage.cut()[0], opened[1] - 1);
    for (source, target, group) in [
        (fenced, first[1], 1),
        (fenced, arrived, 1),
        (fenced, opened[1], 2),
        (discarded, arrived, 2),
        (discarded, opened[1], 2),
    ] {
        let again = stage.restarted(true, [source, target, 1]).await;
        forget_the_sale(&again);
        let [mover, _] = again.movers();
        assert_eq!(mover.relist().await.expect("lists"), [SALE]);
        assert_eq!(mover.relist().await.expect("is repeated"), []);
        let summary = again.settled().await.summary().await.unwrap();
        let entry = again.map().sales[&SALE.0].clone();
        assert_eq!(
            (entry.group, entry.test_mode, entry.state),
            (group, true, SaleState::Opened)
        );
        assert_eq!(summary.counts.held, 1);
        assert!(again.stay().group_index(summary.applied_index).is_some());
        assert!(again.buy().await);
    }
}

#[tokio::test(start_paused = true)]
async fn a_frozen_sale_is_listed_again_in_its_mode() {
    let stage = Stage::selling_by(true, &test_mode()).await;
    let sale = stage.placed().unwrap();
    stage.groups[0]
        .ask_with_key(&sale, PILL, Command::PauseSale)
        .await;
    assert!(sale.summary().await.unwrap().frozen.is_some());
    forget_the_sale(&stage);
    assert_eq!(stage.movers()[0].relist().await.expect("lists"), [SALE]);
    let entry = stage.map().sales[&SALE.0].clone();
    assert_eq!((entry.test_mode, entry.state), (true, SaleState::Opened));
}

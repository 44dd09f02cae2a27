//! Tests that moving a sale between groups leaves exactly one complete copy, wherever the move is interrupted.
//!
//! The sale starts in group 1, and the fixture places a hold at every step of a move. The source sends a copy in
//! pieces, and *fences* the sale (stops its writes) for the last ones. The argument of `selling` says whether both
//! groups share a node, and `wait_for_move` waits until the move has ended.

mod harness;
mod takeover;

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use onsale_actors::codec::answer::{Answer, FailureReason};
use onsale_actors::moves::{ClusterAccess as _, MoveFailure};
use onsale_actors::sale::{ReadFailure, WatchFailure};
use onsale_cluster::node::MapFailure;
use onsale_core::ids::HoldId;
use onsale_domain::command::Command;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::move_step::Step;
use onsale_log::v1::{FenceSale, MoveStep, RemoveSale};
use onsale_map::{MapRejection, MoveStage};
use tokio::time::sleep;

use self::harness::{MoveFixture, POISON, SALE};
use crate::solo::{hold_one, put_record};

fn is_last_piece(step: &MoveStep) -> bool {
    matches!(&step.step, Some(Step::Piece(piece)) if piece.digest.is_some())
}

#[tokio::test(start_paused = true)]
async fn idempotency_keys_and_watchers_survive_a_move_and_a_move_back() {
    for is_one_node in [true, false] {
        let fixture = MoveFixture::selling(is_one_node).await;
        let movers = fixture.movers();
        for (from, to) in [(1, 2), (2, 1)] {
            let old = fixture.routed_sale().unwrap();
            let mut revision = old.summary().await.unwrap().revision;
            let mut feed = old.watch(revision).await.unwrap();
            let moved = movers[from - 1].move_sale(SALE, to).await.expect("moves");
            assert!(moved.pause.is_some() && moved.paused_bytes * 10 < moved.copied_bytes);
            let new = fixture.routed_sale().expect("sells at once");
            assert_eq!(new.group(), to);
            assert_eq!(old.seats(true).await.err(), Some(ReadFailure::Stopped));
            // The old copy's feed ends, and the new copy continues it without a gap.
            let end = loop {
                match feed.next().await {
                    Ok(changes) => revision = changes.last().unwrap().revision,
                    Err(end) => break end,
                }
            };
            assert_eq!(end, WatchFailure::Stopped);
            assert!(fixture.buy().await);
            let next = new.watch(revision).await.unwrap().next().await.unwrap();
            assert_eq!(next[0].revision.0, revision.0 + 1);
            let held = fixture.held.lock().unwrap().clone();
            fixture.assert_holds(&held).await;
            let sale = fixture.wait_for_move().await;
            let counts = sale.summary().await.unwrap().counts;
            assert_eq!(counts.held as usize, fixture.held.lock().unwrap().len());
        }
    }
}

/// A move succeeds only if the copy, which applies the holds placed meanwhile, reaches the source's digest.
#[tokio::test(start_paused = true)]
async fn sale_with_postings_keeps_its_digest_in_a_move() {
    let fixture = MoveFixture::selling(false).await;
    let (node, sale) = (&fixture.groups[0], fixture.routed_sale().unwrap());
    node.execute(&sale, Command::ReleaseHold { hold: HoldId(1) }).await;
    node.sell_at_a_price(&sale, 900).await;
    let movers = fixture.movers();
    movers[0].move_sale(SALE, 2).await.expect("moves");
    let moved = fixture.wait_for_move().await;
    assert_eq!(moved.read(|sale| sale.ledger().postings_len()).await, Ok(1));
}

/// Truncates the logs of source, target and map at every combination of lengths. That covers every crash, and every
/// restore from backups that end at different times.
#[tokio::test(start_paused = true)]
async fn every_truncation_of_the_three_logs_recovers_to_one_sale() {
    let fixture = MoveFixture::selling(true).await;
    // Record the log lengths, as `[source, target, map]`, before the move, once the target sells, and at the end.
    let before_move = fixture.log_lengths();
    let movers = fixture.movers();
    movers[0].move_sale(SALE, 2).await.expect("moves");
    let at_activation = fixture.log_lengths();
    fixture.is_buying.store(false, Ordering::SeqCst);
    assert!(fixture.buy().await);
    fixture.wait_for_move().await;
    let (last, held) = (fixture.log_lengths(), fixture.held.lock().unwrap().clone());
    // The log lengths at which a crash could have occurred, each with the number of holds acknowledged by then.
    let crashes = BTreeMap::from_iter(fixture.crash_points.lock().unwrap().iter().copied());
    assert!(crashes.len() > 10, "{crashes:?}");
    let mut final_owners = [0, 0];
    for source in before_move[0]..=last[0] {
        for target in before_move[1]..=last[1] {
            for maps in before_move[2]..=last[2] {
                let cut = [source, target, maps];
                // This cannot occur, because the source keeps its copy until long after the target's is complete.
                if source > at_activation[0] && target < at_activation[1] - 1 {
                    continue;
                }
                let is_one_node = (source + target + maps) % 2 == 0;
                let mut restarted = fixture.restarted(is_one_node, cut).await;
                if crashes.contains_key(&cut) {
                    // Also test replicas that missed the whole move so far, and catch up from a snapshot.
                    let behind = fixture.restarted(!is_one_node, before_move).await;
                    behind.install(&restarted).await;
                    restarted = behind;
                }
                let _movers = restarted.movers();
                let sale = restarted.wait_for_move().await;
                final_owners[sale.group() as usize - 1] += 1;
                // A crash must keep every hold acknowledged by then. Other cuts guarantee only the hold from before the
                // move.
                let acknowledged = crashes.get(&cut).copied().unwrap_or(1);
                restarted.assert_holds(&held[..acknowledged]).await;
                assert!(restarted.buy().await, "{cut:?}");
            }
        }
    }
    println!("cuts that end in the source and in the target: {final_owners:?}");
    assert!(final_owners.iter().all(|count| *count > 10), "{final_owners:?}");
}

#[tokio::test(start_paused = true)]
async fn fenced_sale_fails_calls_and_cannot_be_deleted() {
    let fixture = MoveFixture::selling(true).await;
    let (node, sale) = (&fixture.groups[0], fixture.routed_sale().unwrap());
    let fence = MoveStep { number: 1, step: Some(Step::Fence(FenceSale { came_by: 0 })) };
    // Pause commits, so that a hold is proposed right behind the fence.
    node.set_committing(false);
    let mut records = Vec::new();
    put_record(node.key(), hold_one(500), &mut records);
    let (_, mut answers) = tokio::join!(node.sales.take_step(1, SALE, fence), async {
        sleep(Duration::from_millis(1)).await;
        let answers = node.submit(&sale, records, Duration::from_secs(5));
        sleep(Duration::from_millis(1)).await;
        node.set_committing(true);
        answers
    });
    let (_, answer) = answers.next().await;
    let failed = matches!(answer, Answer::Failed { reason, .. } if reason == FailureReason::NoLeader);
    assert!(failed, "{answer:?}");
    node.sales.delete(&sale).await;
    // The map knows no such move, so the fence is lifted.
    let _movers = fixture.movers();
    let unfenced = fixture.wait_for_move().await;
    let counts = unfenced.summary().await.unwrap().counts;
    assert_eq!(counts.held, 1);
}

#[tokio::test(start_paused = true)]
async fn move_is_rolled_back_if_the_target_stops_responding_during_the_pause() {
    let fixture = MoveFixture::selling(false).await;
    let movers = fixture.movers();
    let mut is_silent = false;
    // The hook decides whether a step is delivered. Drop the last piece and everything after it.
    *fixture.hook.lock().unwrap() = Box::new(move |step| {
        is_silent |= is_last_piece(step);
        !is_silent
    });
    let failure = movers[0].move_sale(SALE, 2).await.expect_err("is undone");
    assert!(failure.to_string().contains("the pause took more than"), "{failure}");
    fixture.is_buying.store(false, Ordering::SeqCst);
    assert!(fixture.buy().await, "it sells while the target is still silent");
    assert_eq!(fixture.assignment().moving.unwrap().stage, MoveStage::Undone);
    *fixture.hook.lock().unwrap() = Box::new(|_| true);
    assert_eq!(fixture.wait_for_move().await.group(), 1);
    movers[0].move_sale(SALE, 2).await.expect("moves now");
    let held = fixture.held.lock().unwrap().clone();
    fixture.assert_holds(&held).await;
}

#[tokio::test(start_paused = true)]
async fn a_second_move_and_a_removal_wait_for_the_first() {
    let fixture = MoveFixture::selling(true).await;
    let [mover, _] = fixture.movers();
    let (first, second) = tokio::join!(mover.move_sale(SALE, 2), mover.move_sale(SALE, 2));
    assert!(first.is_ok() && matches!(second, Err(MoveFailure::Refused(_))), "{first:?} {second:?}");
    assert!(matches!(mover.move_sale(SALE, 1).await, Err(MoveFailure::Refused(_))));
    // A removal names the number of moves that it expects. `EpochMoved` is the map's conflict error.
    let remove = |moves| fixture.change_map(Change::RemoveSale(RemoveSale { sale_id: SALE.0, moves }));
    let is_refused = |removed| matches!(removed, Err(MapFailure::Rejected(MapRejection::EpochMoved)));
    assert!(is_refused(remove(1).await));
    fixture.wait_for_move().await;
    assert!(is_refused(remove(0).await), "the move count is stale");
    // Group 9 does not exist.
    assert!(matches!(mover.move_sale(SALE, 9).await, Err(MoveFailure::Refused(_))));
}

#[tokio::test(start_paused = true)]
async fn frozen_sale_cannot_be_moved() {
    let fixture = MoveFixture::selling(true).await;
    let (node, sale) = (&fixture.groups[0], fixture.routed_sale().unwrap());
    let [mover, _] = fixture.movers();
    // Slow commits down, so that the command with the `POISON` key freezes the sale during the move.
    node.group.commit_ms.store(10, Ordering::SeqCst);
    let (moved, _) = tokio::join!(mover.move_sale(SALE, 2), async {
        sleep(Duration::from_millis(5)).await;
        node.execute_with_key(&sale, POISON, Command::PauseSale).await
    });
    assert!(matches!(&moved, Err(MoveFailure::Undone(reason)) if reason.contains("frozen")), "{moved:?}");
    assert_eq!(fixture.wait_for_move().await.group(), 1);
    let retry = mover.move_sale(SALE, 2).await;
    assert!(matches!(&retry, Err(MoveFailure::Refused(reason)) if reason.contains("frozen")), "{retry:?}");
    node.sales.unfreeze(&sale).await;
    mover.move_sale(SALE, 2).await.expect("moves once unfrozen");
    let held = fixture.held.lock().unwrap().clone();
    fixture.assert_holds(&held).await;
}

#[tokio::test(start_paused = true)]
async fn rewrite_keeps_every_hold_and_one_that_fails_changes_nothing() {
    let fixture = MoveFixture::selling(false).await;
    let movers = fixture.movers();
    let failed = movers[0].rewrite_sale(SALE, 2, Box::new(|_| Err("it does not fit".into())));
    assert!(matches!(failed.await, Err(MoveFailure::Undone(reason)) if reason == "it does not fit"));
    assert_eq!(fixture.wait_for_move().await.group(), 1);

    let rewrite = |image: &onsale_domain::sale::SaleImage| {
        let mut state = image.state();
        state.note = "rewritten".into();
        Ok(onsale_domain::Sale::restore(state).unwrap())
    };
    movers[0].rewrite_sale(SALE, 2, Box::new(rewrite)).await.unwrap();
    let rewritten = fixture.wait_for_move().await;
    let note = rewritten.read(|sale| sale.export().note).await;
    assert_eq!(note.unwrap(), "rewritten");
    let held = fixture.held.lock().unwrap().clone();
    fixture.assert_holds(&held).await;
}

//! A sale goes to another group while it sells: whole, once, and whatever breaks off on the way.

mod stage;
mod takeover;

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use actors::codec::answer::{Answer, FailureReason};
use actors::moves::{ClusterAccess as _, MoveFailure};
use actors::sale::{ReadFailure, WatchFailure};
use cluster::map::{MapRejection, MoveStage};
use cluster::node::MapFailure;
use domain::command::Command;
use domain::ids::HoldId;
use proto::log::v1::map_change::Change;
use proto::log::v1::move_step::Step;
use proto::log::v1::{FenceSale, MoveStep, RemoveSale};
use tokio::time::sleep;

use self::stage::{PILL, SALE, Stage};
use crate::solo::{hold_one, put_record};

fn is_last_piece(step: &MoveStep) -> bool {
    matches!(&step.step, Some(Step::Piece(piece)) if piece.digest.is_some())
}

#[tokio::test(start_paused = true)]
async fn a_sale_goes_there_and_back_with_its_keys_and_its_watchers() {
    for is_one_node in [true, false] {
        let stage = Stage::selling(is_one_node).await;
        let movers = stage.movers();
        for (from, to) in [(1, 2), (2, 1)] {
            let old = stage.placed().unwrap();
            let mut at = old.summary().await.unwrap().revision;
            let mut feed = old.watch(at).await.unwrap();
            let moved = movers[from - 1].move_sale(SALE, to).await.expect("moves");
            assert!(moved.pause.is_some() && moved.paused_bytes * 10 < moved.copied_bytes);
            let new = stage.placed().expect("sells at once");
            assert_eq!(new.group(), to);
            assert_eq!(old.seats(true).await.err(), Some(ReadFailure::Stopped));
            let end = loop {
                match feed.next().await {
                    Ok(changes) => at = changes.last().unwrap().revision,
                    Err(end) => break end,
                }
            };
            assert_eq!(end, WatchFailure::Stopped);
            assert!(stage.buy().await);
            let next = new.watch(at).await.unwrap().next().await.unwrap();
            assert_eq!(next[0].revision.0, at.0 + 1);
            let held = stage.held.lock().unwrap().clone();
            stage.must_have(&held).await;
            let counts = stage.settled().await.summary().await.unwrap().counts;
            assert_eq!(counts.held as usize, stage.held.lock().unwrap().len());
        }
    }
}

/// A move succeeds only if the copy, which applies the holds placed meanwhile, reaches the source's digest.
#[tokio::test(start_paused = true)]
async fn sale_with_postings_keeps_its_digest_in_a_move() {
    let stage = Stage::selling(false).await;
    let (solo, sale) = (&stage.groups[0], stage.placed().unwrap());
    solo.ask(&sale, Command::ReleaseHold { hold: HoldId(1) })
        .await;
    solo.sell_at_a_price(&sale, 900).await;
    let movers = stage.movers();
    movers[0].move_sale(SALE, 2).await.expect("moves");
    let moved = stage.settled().await;
    assert_eq!(moved.read(|sale| sale.books().postings_len()).await, Ok(1));
}

/// Every crash is such a cut, and so is a restore from backups that end at different times.
#[tokio::test(start_paused = true)]
async fn every_cut_of_the_three_logs_heals_to_one_sale() {
    let stage = Stage::selling(true).await;
    let first = stage.cut();
    let movers = stage.movers();
    movers[0].move_sale(SALE, 2).await.expect("moves");
    let opened = stage.cut();
    stage.is_buying.store(false, Ordering::SeqCst);
    assert!(stage.buy().await);
    stage.settled().await;
    let (last, held) = (stage.cut(), stage.held.lock().unwrap().clone());
    let crashes: BTreeMap<_, _> = stage.moments.lock().unwrap().iter().copied().collect();
    assert!(crashes.len() > 10, "{crashes:?}");
    let mut ends = [0, 0];
    for source in first[0]..=last[0] {
        for target in first[1]..=last[1] {
            for maps in first[2]..=last[2] {
                let cut = [source, target, maps];
                // The source discards its copy long after the target is whole.
                if source > opened[0] && target < opened[1] - 1 {
                    continue;
                }
                let is_one_node = (source + target + maps) % 2 == 0;
                let mut again = stage.restarted(is_one_node, cut).await;
                if crashes.contains_key(&cut) {
                    // Replicas that were away from before the move are sent snapshots of this moment.
                    let behind = stage.restarted(!is_one_node, first).await;
                    behind.install(&again).await;
                    again = behind;
                }
                let _movers = again.movers();
                let sale = again.settled().await;
                ends[sale.group() as usize - 1] += 1;
                let told = crashes.get(&cut).copied().unwrap_or(1);
                again.must_have(&held[..told]).await;
                assert!(again.buy().await, "{cut:?}");
            }
        }
    }
    println!("cuts that end in the source and in the target: {ends:?}");
    assert!(ends.iter().all(|count| *count > 10), "{ends:?}");
}

#[tokio::test(start_paused = true)]
async fn calls_behind_the_fence_fail_without_effect_and_nothing_is_deleted() {
    let stage = Stage::selling(true).await;
    let (solo, sale) = (&stage.groups[0], stage.placed().unwrap());
    let fence = MoveStep {
        number: 1,
        step: Some(Step::Fence(FenceSale { came_by: 0 })),
    };
    solo.commit(false);
    let mut records = Vec::new();
    put_record(solo.key(), hold_one(500), &mut records);
    let (_, mut answers) = tokio::join!(solo.sales.take_step(1, SALE, fence), async {
        sleep(Duration::from_millis(1)).await;
        let answers = solo.submit(&sale, records, Duration::from_secs(5));
        sleep(Duration::from_millis(1)).await;
        solo.commit(true);
        answers
    });
    let (_, answer) = answers.next().await;
    assert!(
        matches!(
            answer,
            Answer::Failed {
                reason: FailureReason::NoLeader,
                ..
            }
        ),
        "{answer:?}"
    );
    solo.sales.delete(&sale).await;
    // The map knows no such move, so the fence is lifted.
    let _movers = stage.movers();
    let counts = stage.settled().await.summary().await.unwrap().counts;
    assert_eq!(counts.held, 1);
}

#[tokio::test(start_paused = true)]
async fn a_target_that_falls_silent_in_the_pause_has_the_move_undone() {
    let stage = Stage::selling(false).await;
    let movers = stage.movers();
    let mut is_silent = false;
    *stage.hook.lock().unwrap() = Box::new(move |step| {
        is_silent |= is_last_piece(step);
        !is_silent
    });
    let failure = movers[0].move_sale(SALE, 2).await.expect_err("is undone");
    assert!(
        failure.to_string().contains("the pause took more than"),
        "{failure}"
    );
    stage.is_buying.store(false, Ordering::SeqCst);
    assert!(
        stage.buy().await,
        "it sells while the target is still silent"
    );
    assert_eq!(stage.stay().moving.unwrap().stage, MoveStage::Undone);
    *stage.hook.lock().unwrap() = Box::new(|_| true);
    assert_eq!(stage.settled().await.group(), 1);
    movers[0].move_sale(SALE, 2).await.expect("moves now");
    let held = stage.held.lock().unwrap().clone();
    stage.must_have(&held).await;
}

#[tokio::test(start_paused = true)]
async fn a_second_move_and_a_removal_wait_for_the_first() {
    let stage = Stage::selling(true).await;
    let [mover, _] = stage.movers();
    let (one, other) = tokio::join!(mover.move_sale(SALE, 2), mover.move_sale(SALE, 2));
    assert!(
        one.is_ok() && matches!(other, Err(MoveFailure::Refused(_))),
        "{one:?} {other:?}"
    );
    assert!(matches!(
        mover.move_sale(SALE, 1).await,
        Err(MoveFailure::Refused(_))
    ));
    let remove = |moves| {
        stage.change_map(Change::RemoveSale(RemoveSale {
            sale_id: SALE.0,
            moves,
        }))
    };
    let is_refused =
        |removed| matches!(removed, Err(MapFailure::Rejected(MapRejection::EpochMoved)));
    assert!(is_refused(remove(1).await));
    stage.settled().await;
    assert!(
        is_refused(remove(0).await),
        "its caller has not heard of the move"
    );
    assert!(matches!(
        mover.move_sale(SALE, 9).await,
        Err(MoveFailure::Refused(_))
    ));
}

#[tokio::test(start_paused = true)]
async fn a_sale_that_freezes_stays_where_it_is() {
    let stage = Stage::selling(true).await;
    let (solo, sale, [mover, _]) = (&stage.groups[0], stage.placed().unwrap(), stage.movers());
    solo.group.commit_ms.store(10, Ordering::SeqCst);
    let (moved, _) = tokio::join!(mover.move_sale(SALE, 2), async {
        sleep(Duration::from_millis(5)).await;
        solo.ask_with_key(&sale, PILL, Command::PauseSale).await
    });
    assert!(
        matches!(&moved, Err(MoveFailure::Undone(why)) if why.contains("frozen")),
        "{moved:?}"
    );
    assert_eq!(stage.settled().await.group(), 1);
    let again = mover.move_sale(SALE, 2).await;
    assert!(
        matches!(&again, Err(MoveFailure::Refused(why)) if why.contains("frozen")),
        "{again:?}"
    );
    solo.sales.release(&sale).await;
    mover
        .move_sale(SALE, 2)
        .await
        .expect("moves once it is released");
    let held = stage.held.lock().unwrap().clone();
    stage.must_have(&held).await;
}

#[tokio::test(start_paused = true)]
async fn rewrite_keeps_every_hold_and_one_that_fails_changes_nothing() {
    let stage = Stage::selling(false).await;
    let movers = stage.movers();
    let failed = movers[0].rewrite_sale(SALE, 2, Box::new(|_| Err("it does not fit".into())));
    assert!(matches!(failed.await, Err(MoveFailure::Undone(why)) if why == "it does not fit"));
    assert_eq!(stage.settled().await.group(), 1);

    let rewrite = |image: &domain::SaleImage| {
        let mut state = image.state();
        state.note = "rewritten".into();
        Ok(domain::Sale::restore(state).unwrap())
    };
    movers[0]
        .rewrite_sale(SALE, 2, Box::new(rewrite))
        .await
        .unwrap();
    let note = stage.settled().await.read(|sale| sale.export().note).await;
    assert_eq!(note.unwrap(), "rewritten");
    let held = stage.held.lock().unwrap().clone();
    stage.must_have(&held).await;
}

//! Each command with a principal leaves one audit record, which survives snapshots, freezing and deletion.

use std::sync::Arc;
use std::time::Duration;

use actors::codec::answer::{Answer, FailureReason};
use actors::codec::{document, record};
use actors::faults::Faults;
use actors::sales::AuditScope;
use actors::{Config, SaleHandle};
use cluster::author::{self, Author};
use domain::audit_log::DELETION;
use domain::command::{Command, CommandKind, Request};
use domain::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use domain::rules::SaleRules;
use prost::Message as _;
use proto::log::v1::Byline;
use tokio::time::Instant;

use crate::levels::raise;
use crate::solo::*;

const LIMIT: Duration = Duration::from_secs(20);

async fn ask_by(
    solo: &Solo,
    sale: &SaleHandle,
    key: IdempotencyKey,
    command: Command<'_>,
    byline: &str,
) -> Answer {
    let mut plain = Vec::new();
    put_record(key, command, &mut plain);
    let record = record::with_principal(&plain, byline.as_bytes()).expect("has room");
    solo.submit(sale, record, LIMIT).next().await.1
}

/// Returns the kind, whether it was carried out, and the byline of each record in the group.
async fn records(solo: &Solo) -> Vec<(u8, bool, String)> {
    let sales = solo
        .sales
        .trails(1, AuditScope::All, |_| true)
        .await
        .expect("leads");
    let records = sales
        .iter()
        .flat_map(|(_, trails)| (0..).map_while(|at| trails.record(at)));
    let text = |byline: &[u8]| String::from_utf8_lossy(byline).into_owned();
    records
        .map(|it| (it.kind, it.rejection == 0, text(&it.byline)))
        .collect()
}

async fn digest(solo: &Solo) -> u64 {
    solo.machine
        .digest()
        .await
        .expect("queues")
        .await
        .expect("answers")
}

async fn restored(solo: &Solo) -> Solo {
    let taken = solo.machine.snapshot().await.expect("queues");
    let there = Solo::start(Config::default(), Faults::default()).await;
    let restoring = there.machine.restore(taken.await.expect("answers")());
    restoring.await.expect("is read");
    assert_eq!(digest(&there).await, digest(solo).await);
    there
}

#[tokio::test]
async fn a_command_and_its_record_are_one_entry_and_a_retry_adds_none() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let sale = solo.open_sale(1, 1, &SaleRules::default()).await;
    let early = ask_by(&solo, &sale, solo.key(), Command::PauseSale, "anna").await;
    let waits = matches!(
        early,
        Answer::Failed {
            reason: FailureReason::NoLeader,
            ..
        }
    );
    assert!(waits, "the first release could not read it: {early:?}");

    raise(&solo).await;
    solo.ask(&sale, hold_one(1)).await;
    solo.ask(&sale, confirm(1)).await;
    assert_eq!(records(&solo).await, [], "partners leave none");

    let (key, entries) = (solo.key(), solo.group.log().len());
    ask_by(&solo, &sale, key, Command::PauseSale, "anna").await;
    assert_eq!(solo.group.log().len(), entries + 1);
    let again = ask_by(&solo, &sale, key, Command::PauseSale, "bo").await;
    assert!(matches!(again, Answer::Done { .. }), "{again:?}");
    ask_by(&solo, &sale, solo.key(), Command::ReopenSale, "cem").await;

    let request = Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: solo.key(),
        hash: 0,
        command: Command::ResumeSale,
    };
    let mut document = document::to_proto(&request).expect("encodes");
    document.byline = "dan".into();
    let (collector, mut collected) = Collected::new();
    sale.import(document, collector as Arc<_>, Instant::now() + LIMIT);
    collected.next().await;

    let wanted = [
        (CommandKind::PauseSale as u8, true, "anna".to_owned()),
        (CommandKind::ReopenSale as u8, false, "cem".to_owned()),
        (CommandKind::ResumeSale as u8, true, "dan".to_owned()),
    ];
    assert_eq!(records(&solo).await, wanted);
    assert_eq!(records(&restored(&solo).await).await, wanted);
}

#[tokio::test]
async fn a_deleted_sale_leaves_its_records_in_the_group() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let empty = digest(&solo).await;
    let sale = solo.open_sale(1, 1, &SaleRules::default()).await;
    raise(&solo).await;
    ask_by(&solo, &sale, solo.key(), Command::CloseSale, "anna").await;
    let bo = Byline {
        actor: "bo".into(),
        ..Byline::default()
    };
    author::within(Some(Author::new(&bo)), solo.sales.delete(&sale)).await;
    assert!(solo.sales.get(SaleId(1)).is_none());
    let bo = String::from_utf8(bo.encode_to_vec()).expect("is text");
    let wanted = [
        (CommandKind::CloseSale as u8, true, "anna".to_owned()),
        (DELETION, true, bo),
    ];
    assert_eq!(CommandKind::from_number(DELETION), None);
    let undeleted = solo.sales.trails(1, AuditScope::Undeleted, |_| true).await;
    assert!(undeleted.expect("leads").is_empty());
    assert_eq!(records(&solo).await, wanted);
    assert_eq!(records(&restored(&solo).await).await, wanted);
    assert_ne!(digest(&solo).await, empty, "replicas compare them");
}

#[tokio::test]
async fn a_frozen_sale_has_its_records_again_when_it_is_released() {
    let poison = IdempotencyKey(u128::from(NOW_MS) << 80 | 7 << 76 | 0xdead);
    let faults = Faults {
        panic_in_change: Some(poison),
        ..Faults::default()
    };
    let solo = Solo::start(Config::default(), faults).await;
    let sale = solo.open_sale(1, 1, &SaleRules::default()).await;
    raise(&solo).await;
    ask_by(&solo, &sale, solo.key(), hold_one(1), "anna").await;
    ask_by(&solo, &sale, poison, hold_one(2), "bo").await;
    assert!(
        solo.sales
            .trails(1, AuditScope::All, |_| true)
            .await
            .is_err(),
        "none may be missing"
    );
    solo.open_sale(2, 1, &SaleRules::default()).await;
    let others = solo.sales.trails(1, AuditScope::Unfrozen, |_| true).await;
    assert!(others.expect("leads").iter().map(|(id, _)| id.0).eq([2]));
    solo.sales.release(&sale).await;
    let wanted = [(CommandKind::PlaceHold as u8, true, "anna".to_owned())];
    assert_eq!(records(&solo).await, wanted);
}

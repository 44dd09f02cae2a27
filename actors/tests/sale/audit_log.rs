//! Tests that each command with a *principal* (its author) leaves one audit record, which survives snapshots, freezing
//! and deletion.

use std::sync::Arc;
use std::time::Duration;

use onsale_actors::codec::answer::Answer;
use onsale_actors::codec::{document, record};
use onsale_actors::faults::Faults;
use onsale_actors::sales::AuditScope;
use onsale_actors::{Config, SaleHandle};
use onsale_cluster::author::{self, Author};
use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use onsale_core::rules::SaleRules;
use onsale_domain::command::{Command, CommandKind, Request};
use onsale_domain::sale::audit_log::DELETION;
use onsale_log::v1::Byline;
use prost::Message as _;
use tokio::time::Instant;

use crate::solo::*;

const TIMEOUT: Duration = Duration::from_secs(20);

async fn call_as(
    node: &TestNode,
    sale: &SaleHandle,
    key: IdempotencyKey,
    command: Command<'_>,
    principal: &str,
) -> Answer {
    let mut plain = Vec::new();
    put_record(key, command, &mut plain);
    let record = record::with_principal(&plain, principal.as_bytes()).expect("has room");
    node.submit(sale, record, TIMEOUT).next().await.1
}

/// Returns the command kind, success and principal of each audit record in the group.
async fn records(node: &TestNode) -> Vec<(u8, bool, String)> {
    let sales = node.sales.audit_logs(1, AuditScope::All, |_| true).await;
    let sales = sales.unwrap();
    let records = sales.iter().flat_map(|(_, log)| (0..).map_while(|at| log.record(at)));
    let text = |principal: &[u8]| String::from_utf8_lossy(principal).into_owned();
    records.map(|it| (it.kind, it.rejection == 0, text(&it.principal))).collect()
}

async fn restored(node: &TestNode) -> TestNode {
    let snapshot = node.machine.snapshot().await.unwrap();
    let replica = TestNode::start(Config::default(), Faults::default()).await;
    let restoring = replica.machine.restore(snapshot.await.unwrap()());
    restoring.await.unwrap();
    assert_eq!(replica.digest().await, node.digest().await);
    replica
}

#[tokio::test]
async fn a_command_and_its_record_are_one_entry_and_a_retry_adds_none() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    node.execute(&sale, hold_one(1)).await;
    node.execute(&sale, confirm(1)).await;
    assert_eq!(records(&node).await, [], "partner calls are not audited");

    let (key, entries) = (node.key(), node.group.log().len());
    call_as(&node, &sale, key, Command::PauseSale, "anna").await;
    assert_eq!(node.group.log().len(), entries + 1);
    assert_done(&call_as(&node, &sale, key, Command::PauseSale, "bo").await);
    call_as(&node, &sale, node.key(), Command::ReopenSale, "cem").await;

    // A command that is submitted as a document, the form for oversized ones, is audited too.
    let request = Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: node.key(),
        hash: 0,
        command: Command::ResumeSale,
    };
    let mut document = document::to_proto(&request).expect("encodes");
    document.principal = "dan".into();
    let (collector, mut collected) = AnswerStream::new();
    sale.import(document, collector as Arc<_>, Instant::now() + TIMEOUT);
    collected.next().await;

    let expected = [
        (CommandKind::PauseSale as u8, true, "anna".to_owned()),
        (CommandKind::ReopenSale as u8, false, "cem".to_owned()),
        (CommandKind::ResumeSale as u8, true, "dan".to_owned()),
    ];
    assert_eq!(records(&node).await, expected);
    assert_eq!(records(&restored(&node).await).await, expected);
}

#[tokio::test]
async fn a_deleted_sale_leaves_its_records_in_the_group() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let empty = node.digest().await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    call_as(&node, &sale, node.key(), Command::CloseSale, "anna").await;
    let bo = Byline { actor: "bo".into(), ..Byline::default() };
    author::scope(Some(Author::new(&bo)), node.sales.delete(&sale)).await;
    assert!(node.sales.get(SaleId(1)).is_none());
    let bo = String::from_utf8(bo.encode_to_vec()).expect("is text");
    let expected = [(CommandKind::CloseSale as u8, true, "anna".to_owned()), (DELETION, true, bo)];
    assert_eq!(CommandKind::from_number(DELETION), None);
    let undeleted = node.sales.audit_logs(1, AuditScope::Undeleted, |_| true).await;
    assert!(undeleted.unwrap().is_empty());
    assert_eq!(records(&node).await, expected);
    assert_eq!(records(&restored(&node).await).await, expected);
    assert_ne!(node.digest().await, empty, "the digest covers audit logs");
}

#[tokio::test]
async fn audit_records_survive_freezing() {
    // The command with this UUIDv7 key panics, which freezes the sale until `unfreeze`.
    let poison = IdempotencyKey(u128::from(NOW_MS) << 80 | 7 << 76 | 0xdead);
    let faults = Faults { panic_in_change: Some(poison), ..Faults::default() };
    let node = TestNode::start(Config::default(), faults).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    call_as(&node, &sale, node.key(), hold_one(1), "anna").await;
    call_as(&node, &sale, poison, hold_one(2), "bo").await;
    let all = node.sales.audit_logs(1, AuditScope::All, |_| true).await;
    assert!(all.is_err(), "an incomplete audit log must not be returned");
    node.open_sale(2, 1, &SaleRules::default()).await;
    let others = node.sales.audit_logs(1, AuditScope::Unfrozen, |_| true).await;
    assert!(others.unwrap().iter().map(|(id, _)| id.0).eq([2]));
    node.sales.unfreeze(&sale).await;
    let expected = [(CommandKind::PlaceHold as u8, true, "anna".to_owned())];
    assert_eq!(records(&node).await, expected);
}

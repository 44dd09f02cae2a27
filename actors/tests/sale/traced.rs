//! Tests the stages that a traced call records.

use std::sync::Arc;
use std::time::Duration;

use onsale_actors::Config;
use onsale_actors::calls::Calls;
use onsale_actors::codec::answer::Answer;
use onsale_actors::faults::Faults;
use onsale_actors::trace::{CallTrace, Context, Stage};
use onsale_core::rules::SaleRules;
use tokio::time::Instant;

use crate::solo::*;

fn traced_hold(node: &TestNode, hold: u128) -> (Calls, AnswerStream, Arc<CallTrace>) {
    let (collector, answers) = AnswerStream::new();
    let traced = Arc::new(CallTrace::begin(Context { trace_id: 7, span_id: 8, state: "".into() }));
    let mut records = Vec::new();
    put_record(node.key(), hold_one(hold), &mut records);
    let calls = Calls {
        records: records.into(),
        call_ids: [1].into_iter().collect(),
        deadline: Instant::now() + Duration::from_secs(30),
        answers: collector,
        trace: Some(Arc::clone(&traced)),
    };
    (calls, answers, traced)
}

#[tokio::test]
async fn traced_call_reaches_each_stage_in_order() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let (calls, mut answers, traced) = traced_hold(&node, 1);
    assert!(sale.submit(calls).is_ok());
    let answer = answers.next().await.1;
    let Answer::Done { log_index, .. } = answer else { panic!("{answer:?}") };
    let at = |stage| traced.reached_at(stage).unwrap();
    assert!(traced.began() <= at(Stage::Taken));
    assert!(at(Stage::Taken) <= at(Stage::Proposed));
    assert!(at(Stage::Proposed) <= at(Stage::Committed));
    assert_eq!(traced.reached_at(Stage::SetAside), None);
    assert_eq!(traced.log_index(), Some(log_index));
    assert_eq!(traced.batch_commands(), Some(1));
}

#[tokio::test]
async fn sold_out_call_is_parked_and_never_proposed() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    for hold in 1..=10 {
        node.execute(&sale, hold_one(hold)).await;
    }
    let (calls, mut answers, traced) = traced_hold(&node, 11);
    assert!(sale.submit(calls).is_ok());
    let answer = answers.next().await.1;
    assert!(matches!(answer, Answer::Rejected { .. }), "{answer:?}");
    assert!(traced.reached_at(Stage::SetAside).is_some());
    assert_eq!(traced.reached_at(Stage::Proposed), None);
    assert_eq!(traced.log_index(), None);
}

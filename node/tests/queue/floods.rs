//! The steps of the waiting-room test that check bot defences. A visitor gets a proof-of-work challenge after too many
//! joins from one address or device, or after releasing too many holds.

use std::time::{Duration, Instant};

use onsale_auth::challenge::ProofOfWork;
use onsale_core::ids::VisitorId;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::{JoinRequest, SessionCall, SessionRequest, session_call};
use onsale_tools::load::call::Id;
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Call, Pass};
use tonic_types::StatusExt as _;

use super::session::exchange;
use super::{Partner, TIMEOUT};
use crate::support::partner::error_reason;

/// The number of joins that one address gets without a challenge, plus one visitor who solves it.
pub const FLOOD: usize = 21;
/// The number of released holds that triggers a challenge.
const RELEASES: u32 = 10;

/// Too many joins from one address trigger a challenge, and solving it lets the visitor join.
pub async fn check_address_flood(event_id: u64, partner: &Partner, keys: &mut IdGenerator) {
    let mut node = partner.nodes[1].clone();
    let mut join = JoinRequest { event_id, address_hash: b"one address".to_vec().into(), ..JoinRequest::default() };
    for _ in 0..FLOOD - 1 {
        join.visitor = keys.next_id().to_vec().into();
        // Join at a human pace.
        tokio::time::sleep(Duration::from_millis(25)).await;
        node.join(join.clone()).await.unwrap();
    }
    let visitor = keys.next_id();
    join.visitor = visitor.to_vec().into();
    let refused = node.join(join.clone()).await.expect_err("the join is challenged");
    let details = refused.get_error_details();
    let info = details.error_info().unwrap();
    assert_eq!(info.reason, "CHALLENGE_REQUIRED");
    let hardness = info.metadata["hardness"].parse().unwrap();
    let answer = solve(&info.metadata["challenge"], visitor, hardness);
    join.proof_of_work = answer.to_vec().into();
    node.join(join).await.expect("the proof is accepted");
}

/// Sends many joins from one device in a single session message, and solves one challenge. Returns how many visitors
/// joined.
pub async fn check_device_flood(event_id: u64, partner: &Partner, keys: &mut IdGenerator) -> usize {
    let join = |call_id, visitor: &Id, answer: &[u8]| SessionCall {
        call_id,
        call: Some(session_call::Call::Join(JoinRequest {
            event_id,
            visitor: visitor.to_vec().into(),
            device_hash: b"one device".to_vec().into(),
            proof_of_work: answer.to_vec().into(),
            ..JoinRequest::default()
        })),
    };
    let flood: Vec<Id> = (0..2 * FLOOD).map(|_| keys.next_id()).collect();
    let calls = (0..).zip(&flood).map(|(i, visitor)| join(i, visitor, &[]));
    let message = SessionRequest { calls: calls.collect(), ..SessionRequest::default() };
    let (results, _) = exchange(partner, message).await;
    let joined = results.values().filter(|it| matches!(it, Outcome::Done(_)));
    let joined = joined.count();
    let last = flood.len() as u32 - 1;
    let Outcome::Challenge(puzzle) = &results[&last] else {
        panic!("{results:?}");
    };
    let visitor = &flood[last as usize];
    let answer = solve(&puzzle.challenge, *visitor, puzzle.hardness);
    let message = SessionRequest { calls: vec![join(1, visitor, &answer)], ..SessionRequest::default() };
    let (results, _) = exchange(partner, message).await;
    assert!(matches!(results[&1], Outcome::Done(_)), "{results:?}");
    joined + 1
}

/// Every node challenges a visitor who repeatedly holds and releases seats.
pub async fn check_hold_churn(event_id: u64, partner: &Partner, keys: &mut IdGenerator, (visitor, pass): &(Id, Pass)) {
    for _ in 0..RELEASES {
        let hold = keys.next_id();
        let held = partner.hold(event_id, hold, *visitor, &pass.text, 1).await;
        assert_eq!(held, Ok(()));
        let release = Call::ReleaseHold { hold };
        let released = partner.client.call(event_id, keys.next_id(), release, TIMEOUT);
        let released = released.await.unwrap();
        assert!(matches!(released, Answer::Done { .. }));
    }
    let join = JoinRequest { event_id, visitor: visitor.to_vec().into(), ..JoinRequest::default() };
    let deadline = Instant::now() + TIMEOUT;
    for node in &partner.nodes {
        let mut node = node.clone();
        // Nodes learn of the released holds with a short delay.
        while node.join(join.clone()).await.is_ok() {
            assert!(Instant::now() < deadline, "the visitor is not challenged");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        let refused = node.join(join.clone()).await;
        assert_eq!(error_reason(refused), "CHALLENGE_REQUIRED");
    }
}

/// Finds a proof of work for a challenge by brute force.
fn solve(challenge: &str, visitor: Id, hardness: u32) -> [u8; 8] {
    let visitor = VisitorId(u128::from_be_bytes(visitor));
    (0_u64..)
        .map(u64::to_be_bytes)
        .find(|answer| ProofOfWork::zero_bits(challenge, visitor, answer) >= hardness)
        .unwrap()
}

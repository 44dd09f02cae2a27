//! Tests joining a waiting room: floods for unknown events, visitors of two partners, leaving and rejoining, a
//! rescheduled opening, and enqueue tokens. Visitors who join before the opening wait in the *lobby*.
//!
//! A *place* is a visitor's status, whose `number` is the order of joining. An *enqueue token* is a partner's signed
//! permission to join, whereas a *pass* lets an admitted visitor hold seats. Calls name a partner by its index, 0 or 1,
//! but `trust` takes its ID, 1 or 2.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use ed25519_dalek::{Signer as _, SigningKey};
use onsale_actors::codec::answer::Answer;
use onsale_auth::pass::{Purpose, Trust};
use onsale_core::rejection::{PassFault, Rejection};
use onsale_core::rules::SaleRules;
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan};
use onsale_domain::command::Command;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::*;
use onsale_tools::load::call::Id;
use onsale_tools::load::packed::{CallHeader, Writer};
use tonic::transport::Channel;
use tonic_types::StatusExt as _;

use super::fixture::{NOW_MS, TestNode};
use super::selling::{best, new_hold};
use super::session::Session;
use crate::support::partner::error_reason;

/// An event with a waiting room.
const EVENT: u64 = 9;
const OPENS_AT_MS: u64 = NOW_MS + 60_000;

async fn open_lobby() -> (TestNode, AdmissionServiceClient<Channel>) {
    open_lobby_with(SaleRules::default()).await
}

async fn open_lobby_with(rules: SaleRules) -> (TestNode, AdmissionServiceClient<Channel>) {
    let node = TestNode::open(4, 5).await;
    node.add_event(EVENT).await;
    node.apply_to(EVENT, Command::SetRules(Box::new(rules))).await;
    node.apply_to(EVENT, open_room(NOW_MS)).await;
    let client = AdmissionServiceClient::new(node.channel.clone());
    (node, client)
}

pub(super) fn open_room(now_ms: u64) -> Command<'static> {
    let plan = Plan {
        lobby_at_ms: now_ms - 60_000,
        open_at_ms: now_ms + (OPENS_AT_MS - NOW_MS),
        seed: Seed([1; 32]),
        waits_for_beacon: false,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        ceilings: AdmissionLimits::default(),
        lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
    };
    Command::OpenRoom(Box::new(plan))
}

fn id(visitor: u128) -> Id {
    visitor.to_be_bytes()
}

fn bytes(visitor: u128) -> Bytes {
    Bytes::copy_from_slice(&id(visitor))
}

fn join(event_id: u64, visitor: u128) -> JoinRequest {
    JoinRequest { event_id, visitor: bytes(visitor), ..JoinRequest::default() }
}

async fn places(node: &TestNode, partner: usize, visitors: &[u128]) -> Vec<Place> {
    let request = StatusManyRequest {
        linearizable: false,
        event_id: EVENT,
        visitors: visitors.iter().copied().map(bytes).collect(),
    };
    let mut client = AdmissionServiceClient::new(node.channel.clone());
    let response = client.status_many(node.auth_as(partner, request)).await;
    response.unwrap().into_inner().places
}

#[tokio::test]
async fn join_many_slows_the_visitors_whom_join_would_challenge() {
    let node = TestNode::open(4, 5).await;
    node.add_event(EVENT).await;
    let Command::OpenRoom(mut plan) = open_room(NOW_MS) else { unreachable!() };
    plan.lanes.insert(0, LaneRules { channel: None, class: Some(255), weight: 1 });
    node.apply_to(EVENT, Command::OpenRoom(plan)).await;
    let many = JoinManyRequest {
        event_id: EVENT,
        visitors: (1..=50).map(bytes).collect(),
        address_hashes: (1..=50).map(|it| bytes(if it < 50 { 1 } else { 2 })).collect(),
        ..JoinManyRequest::default()
    };
    AdmissionServiceClient::new(node.channel.clone()).join_many(node.auth(many)).await.unwrap();
    assert_eq!(Vec::from_iter(places(&node, 0, &[1, 49, 50]).await.iter().map(|it| it.lane)), [1, 0, 1]);
}

#[tokio::test]
async fn batch_screens_each_join_and_returns_its_place() {
    let (node, mut client) = open_lobby().await;
    let mut joins = vec![JoinRequest { rejoin: true, ..join(EVENT, 99) }];
    joins.extend((0..100).map(|_| join(0, 1)));
    joins.push(join(EVENT, 31));
    let request = node.auth(JoinBatchRequest { event_id: EVENT, joins });
    let results = client.join_batch(request).await.unwrap().into_inner().results;
    assert_eq!(results[0].reason, "BAD_REQUEST");
    assert_eq!(results[100].reason, "RATE_LIMITED");
    let stored = places(&node, 0, &[1, 31, 99]).await;
    assert_eq!([results[1].place, results[101].place], [Some(stored[0]), Some(stored[1])]);
    assert_eq!(stored[1].phase(), VisitorPhase::Lobby);
    assert_eq!(stored[2].phase(), VisitorPhase::Unknown);
}

/// Returns this process's resident memory.
fn resident_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib = line.and_then(|line| line.trim().strip_suffix(" kB"));
    kib.unwrap().trim().parse().unwrap()
}

const MESSAGES: usize = 100;
const CALLS: u32 = 10_000;
/// About 40 bytes for each join after the first tenth.
const GROWTH_KIB_MAX: u64 = 32 << 10;

/// Reruns the current test in a child process, so that no other test affects its memory use. Returns `true` in the
/// child, and `false` in the parent once the child has passed.
fn rerun_in_child() -> bool {
    const ALONE: &str = "ONSALE_TEST_ALONE";
    if std::env::var_os(ALONE).is_some() {
        return true;
    }
    let program = std::env::current_exe().unwrap();
    let mut child = std::process::Command::new(program);
    let thread = std::thread::current();
    let test = thread.name().expect("the thread has the test's name");
    child.args([test, "--exact", "--include-ignored", "--nocapture"]);
    let output = child.env(ALONE, "1").output().unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    // A name that matches no test would also end with success.
    assert!(report.contains("ok. 1 passed"), "{report}{errors}");
    false
}

/// Half of the joins name the same unknown event, and the others each name a different one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: sends a million calls"]
async fn joins_for_unknown_events_leave_no_state() {
    if !rerun_in_child() {
        return;
    }
    let unlimited = onsale_grpc::Config { calls_per_s: 0, ..Default::default() };
    let node = TestNode::open_with(unlimited, Default::default(), 1, 1).await;
    let mut client = AdmissionServiceClient::new(node.channel.clone());
    let mut session = Session::open(&node).await;
    let before = node.entries();
    let mut resident_before = 0;
    for message in 0..MESSAGES {
        let mut writer = Writer::default();
        for call_id in 0..CALLS {
            let number = message as u64 * u64::from(CALLS) + u64::from(call_id) + 1;
            let event = match message % 2 {
                0 => 1 << 40,
                _ => 1 << 41 | number,
            };
            let head = CallHeader { call_id, event, key: [0; 16] };
            writer.join(head, &id(number.into()), 0);
        }
        session.send(vec![], writer.take().to_vec()).await;
        let (answers, _) = session.receive(CALLS as usize, 0).await;
        let unknown = |(_, answer): &(u32, Answer)| {
            let expected = FailureReason::UnknownEvent;
            matches!(answer, Answer::Failed { reason, .. } if *reason == expected)
        };
        assert!(answers.iter().all(unknown));
        if message == MESSAGES / 10 {
            resident_before = resident_kib();
        }
    }
    let growth = resident_kib().saturating_sub(resident_before);
    assert!(growth < GROWTH_KIB_MAX, "{growth} KiB more");
    // Attempts are not even counted per visitor. If they were, a rate limit would change the reason.
    for _ in 0..500 {
        let refused = client.join(node.auth(join(1 << 40, 1))).await;
        assert_eq!(error_reason(refused), "UNKNOWN_EVENT");
    }
    let many =
        JoinManyRequest { event_id: 1 << 40, visitors: (1..=1000).map(bytes).collect(), ..JoinManyRequest::default() };
    let response = client.join_many(node.auth(many)).await.unwrap();
    let JoinManyResponse { joined, refused } = response.into_inner();
    assert_eq!((joined, refused.len()), (0, 1000));
    let unknown = |refused: &JoinRefused| refused.reason == "UNKNOWN_EVENT" && !refused.again;
    assert!(refused.iter().all(unknown));
    assert_eq!(node.entries(), before, "nothing went into the log");
    assert_eq!(node.gateway.calls_in_flight(), 0);
}

/// Customer 7 of one shop is a different visitor from customer 7 of another, in every call.
#[tokio::test]
async fn visitor_keys_are_scoped_to_their_partner() {
    let (node, mut client) = open_lobby().await;
    for partner in [0, 1, 0] {
        let joined = client.join(node.auth_as(partner, join(EVENT, 7))).await;
        joined.unwrap();
    }
    let leave = LeaveRequest { event_id: EVENT, visitor: bytes(7) };
    let left = client.leave(node.auth_as(0, leave)).await;
    left.unwrap();
    let first = places(&node, 0, &[7]).await;
    let second = places(&node, 1, &[7]).await;
    assert_eq!(first[0].phase(), VisitorPhase::Left);
    assert_eq!(second[0].phase(), VisitorPhase::Lobby);
    assert_eq!(second[0].number, 1);
}

/// Two partners that share buyer keys add the same hundred visitors concurrently. Each visitor belongs to exactly one.
#[tokio::test]
async fn visitor_who_joins_through_two_partners_belongs_to_the_first() {
    let (node, client) = open_lobby_with(SaleRules { shared_buyers: true, ..SaleRules::default() }).await;
    let join_all = |partner: usize| {
        let many =
            JoinManyRequest { event_id: EVENT, visitors: (1..=100).map(bytes).collect(), ..JoinManyRequest::default() };
        let (mut client, request) = (client.clone(), node.auth_as(partner, many));
        async move { client.join_many(request).await.unwrap().into_inner() }
    };
    let (a, b) = tokio::join!(join_all(0), join_all(1));
    assert_eq!(a.joined + b.joined, 100);
    for refused in a.refused.iter().chain(&b.refused) {
        assert_eq!(refused.reason, "VISITOR_OF_ANOTHER_PARTNER");
    }
    let visitors: Vec<u128> = (1..=100).collect();
    let first = places(&node, 0, &visitors).await;
    let second = places(&node, 1, &visitors).await;
    let mut numbers: Vec<u32> = first
        .iter()
        .zip(&second)
        .map(|(first, second)| match (first.phase(), second.phase()) {
            (VisitorPhase::Lobby, VisitorPhase::Unknown) => first.number,
            (VisitorPhase::Unknown, VisitorPhase::Lobby) => second.number,
            phases => panic!("{phases:?}"),
        })
        .collect();
    numbers.sort();
    assert_eq!(numbers, (0..100).collect::<Vec<u32>>());
    // Single joins behave the same way.
    let owner = usize::from(first[0].phase() == VisitorPhase::Unknown);
    let mut client = client;
    let refused = client.join(node.auth_as(1 - owner, join(EVENT, 1))).await;
    assert_eq!(error_reason(refused), "VISITOR_OF_ANOTHER_PARTNER");
    let retry = client.join(node.auth_as(owner, join(EVENT, 1))).await;
    retry.unwrap();
}

#[tokio::test]
async fn visitor_who_rejoins_goes_to_the_back() {
    let (node, mut client) = open_lobby().await;
    for visitor in 1..=3 {
        let joined = client.join(node.auth(join(EVENT, visitor))).await;
        joined.unwrap();
    }
    for round in 0..5 {
        let leave = LeaveRequest { event_id: EVENT, visitor: bytes(1) };
        client.leave(node.auth(leave)).await.unwrap();
        let phase = places(&node, 0, &[1]).await[0].phase();
        assert_eq!(phase, VisitorPhase::Left);
        for _ in 0..2 {
            let joined = client.join(node.auth(join(EVENT, 1))).await;
            joined.unwrap();
        }
        let place = places(&node, 0, &[1]).await[0];
        assert_eq!(place.phase(), VisitorPhase::Lobby);
        assert_eq!(place.number, 3 + round);
    }
    let others = places(&node, 0, &[2, 3]).await;
    assert_eq!([others[0].number, others[1].number], [1, 2]);
}

#[tokio::test]
async fn visitors_see_a_rescheduled_opening_and_keep_their_numbers() {
    let (node, mut client) = open_lobby().await;
    let visitors: Vec<u128> = (1..=50).collect();
    for visitor in &visitors {
        let joined = client.join(node.auth(join(EVENT, *visitor))).await;
        joined.unwrap();
    }
    let before = places(&node, 0, &visitors).await;
    assert!(before.iter().all(|place| place.opens_at_ms == OPENS_AT_MS));
    for open_at_ms in [OPENS_AT_MS + 600_000, NOW_MS + 10_000] {
        let moved = Command::MoveRoom { lobby_at_ms: NOW_MS - 60_000, open_at_ms };
        node.apply_to(EVENT, moved).await;
        let after = places(&node, 0, &visitors).await;
        for (before, after) in before.iter().zip(&after) {
            assert_eq!(after.phase(), VisitorPhase::Lobby);
            assert_eq!(after.number, before.number, "nobody's number changes");
            assert_eq!(after.opens_at_ms, open_at_ms);
        }
    }
    // The lobby's own start moves into the future. Visitors who are in it stay, but others must wait until it opens.
    let moved = Command::MoveRoom { lobby_at_ms: NOW_MS + 5_000, open_at_ms: OPENS_AT_MS };
    node.apply_to(EVENT, moved).await;
    let after = places(&node, 0, &visitors).await;
    let is_unchanged = |(before, after): (&Place, &Place)| after.number == before.number;
    assert!(before.iter().zip(&after).all(is_unchanged));
    let early = client.join(node.auth(join(EVENT, 99))).await;
    assert_eq!(error_reason(early), "LOBBY_NOT_OPEN");
}

#[tokio::test]
async fn all_visitors_are_notified_when_the_sale_closes() {
    let (node, mut client) = open_lobby().await;
    let visitors: Vec<u128> = (1..=50).collect();
    let mut streams = Vec::new();
    for visitor in &visitors {
        let joined = client.join(node.auth(join(EVENT, *visitor))).await;
        joined.unwrap();
        let watch = WatchPlaceRequest { event_id: EVENT, visitor: bytes(*visitor) };
        let response = client.watch_place(node.auth(watch)).await;
        streams.push(response.unwrap().into_inner());
    }
    node.apply_to(EVENT, Command::CloseSale).await;
    for stream in &mut streams {
        let mut last = None;
        while let Some(next) = stream.message().await.unwrap() {
            last = next.place;
        }
        assert_eq!(last.unwrap().phase(), VisitorPhase::Closed);
    }
    let after = places(&node, 0, &visitors).await;
    assert!(after.iter().all(|it| it.phase() == VisitorPhase::Closed));
    let late = client.join(node.auth(join(EVENT, 99))).await;
    assert_eq!(error_reason(late), "NOT_ON_SALE");
}

fn signer() -> SigningKey {
    SigningKey::from_bytes(&[5; 32])
}

/// Signs a JWT for a visitor with the partner's key.
fn token(visitor: u128) -> String {
    let exp = NOW_MS / 1000 + 60;
    let body = format!(r#"{{"evt":{EVENT},"sub":"{visitor:032x}","exp":{exp},"cls":3}}"#);
    let part = |text: &str| URL_SAFE_NO_PAD.encode(text);
    let signed = format!("{}.{}", part(r#"{"alg":"EdDSA"}"#), part(&body));
    let signature = signer().sign(signed.as_bytes()).to_bytes();
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
}

fn trust(purpose: Purpose) -> Trust {
    Trust { key: signer().verifying_key().to_bytes(), purpose }
}

/// Covers single, bulk, nested and packed joins. Only the partner with a trusted key needs tokens.
#[tokio::test]
async fn required_enqueue_token_is_checked_on_every_kind_of_join() {
    let (node, mut client) = open_lobby().await;
    node.trust(EVENT, 1, trust(Purpose::Enqueue));
    let join_with = |visitor: u128, token: String| JoinRequest { enqueue_token: token, ..join(EVENT, visitor) };
    let without = client.join(node.auth(join(EVENT, 1))).await;
    assert_eq!(error_reason(without), "PASS_INVALID");
    let foreign = client.join(node.auth(join_with(1, token(2)))).await;
    assert_eq!(error_reason(foreign), "PASS_INVALID");
    let joined = client.join(node.auth(join_with(1, token(1)))).await;
    joined.unwrap();

    let many = |visitors: &[u128], tokens: Vec<String>| JoinManyRequest {
        event_id: EVENT,
        visitors: visitors.iter().copied().map(bytes).collect(),
        enqueue_tokens: tokens,
        ..JoinManyRequest::default()
    };
    // Visitor 3 (index 1) has someone else's token, and visitor 5 (index 3) has none.
    let mixed = many(&[2, 3, 4, 5], vec![token(2), token(4), token(4)]);
    let response = client.join_many(node.auth(mixed)).await.unwrap();
    let JoinManyResponse { joined, refused } = response.into_inner();
    assert_eq!(joined, 2);
    let detail = |fault: PassFault| format!("the pass is not valid here: {}", fault.description());
    let refused: Vec<_> = refused.iter().map(|r| (r.at, r.reason.as_str(), r.detail.clone())).collect();
    let foreign = (1, "PASS_INVALID", detail(PassFault::AnotherVisitor));
    let missing = (3, "PASS_INVALID", detail(PassFault::Missing));
    assert_eq!(refused, [foreign, missing]);
    let none = client.join_many(node.auth(many(&[6, 7], vec![]))).await;
    assert_eq!(none.unwrap().into_inner().refused.len(), 2);
    let too_many = many(&[6], vec![token(6), token(7)]);
    let too_many = client.join_many(node.auth(too_many)).await;
    let refused = too_many.unwrap_err();
    assert_eq!(refused.code(), tonic::Code::InvalidArgument);

    // In a session, only visitor 8 has a valid token. Visitor 11 joins in the packed binary form, without one.
    let mut session = Session::open(&node).await;
    let nested = [join_with(8, token(8)), join_with(9, token(8)), join(EVENT, 10)];
    let nested = (8..).zip(nested).map(|(call_id, join)| SessionCall { call_id, call: Some(Call::Join(join)) });
    let mut writer = Writer::default();
    let head = |event| CallHeader { call_id: 11, event, key: [0; 16] };
    writer.join(head(EVENT), &id(11), 0);
    let packed = writer.take().to_vec();
    session.send(nested.collect(), packed).await;
    let (answers, results) = session.receive(1, 3).await;
    let Answer::Rejected { rejection, .. } = answers[0].1 else {
        panic!("{answers:?}");
    };
    let fault = PassFault::Missing;
    assert_eq!(rejection, Rejection::PassInvalid { fault });
    for result in results {
        match result.result.unwrap() {
            Outcome::Done(_) => assert_eq!(result.call_id, 8),
            Outcome::Rejected(rejected) => {
                assert!([9, 10].contains(&result.call_id));
                assert_eq!(rejected.reason(), RejectionReason::PassInvalid);
            }
            other => panic!("{other:?}"),
        }
    }

    let all: Vec<u128> = (1..=11).collect();
    let in_lobby: Vec<u128> = places(&node, 0, &all)
        .await
        .iter()
        .zip(&all)
        .filter(|(place, _)| place.phase() == VisitorPhase::Lobby)
        .map(|(_, visitor)| *visitor)
        .collect();
    assert_eq!(in_lobby, [1, 2, 4, 8]);
    let others = client.join(node.auth_as(1, join(EVENT, 20))).await;
    others.expect("the other partner's visitors need none");
}

/// A key is trusted for one purpose: to let visitors join this waiting room, or to issue passes for an external one.
#[tokio::test]
async fn enqueue_tokens_and_passes_are_not_interchangeable() {
    let (node, mut client) = open_lobby().await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let request =
        PlaceHoldRequest { event_id: EVENT, buyer: bytes(1), pass_token: token(1), ..new_hold(&node, best(1)) };
    node.trust(EVENT, 1, trust(Purpose::Enqueue));
    let refused = sales.place_hold(node.auth(request.clone())).await;
    let info = refused.unwrap_err().get_details_error_info().unwrap();
    assert_eq!(info.reason, "PASS_INVALID");
    assert_eq!(info.metadata["fault"], "UNKNOWN_KEY");

    // Now the token is a valid pass, so the hold fails only because the sale has not opened.
    node.trust(EVENT, 1, trust(Purpose::Room));
    let refused = sales.place_hold(node.auth(request)).await;
    assert_eq!(error_reason(refused), "NOT_ON_SALE");
    let with_token = JoinRequest { enqueue_token: token(1), ..join(EVENT, 1) };
    let refused = client.join(node.auth(with_token)).await;
    assert_eq!(error_reason(refused), "PASS_INVALID");
    let plain = client.join(node.auth(join(EVENT, 1))).await;
    plain.expect("joining needs no token");
}

/// A partitioned leader may not know who has been admitted since, so it must not deny a pass.
#[tokio::test]
async fn partitioned_leader_is_unavailable_instead_of_denying_a_pass() {
    let (node, mut client) = open_lobby().await;
    let joined = client.join(node.auth(join(EVENT, 1))).await;
    joined.unwrap();
    let claim = ClaimRequest { event_id: EVENT, visitor: bytes(1) };
    let refused = client.claim(node.auth(claim.clone())).await;
    assert_eq!(error_reason(refused), "QUEUE_REQUIRED");
    node.partition();
    let refused = client.claim(node.auth(claim)).await;
    let status = refused.unwrap_err();
    assert_eq!(status.code(), tonic::Code::Unavailable, "{status:?}");
}

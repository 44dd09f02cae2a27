//! The Rust client library: batching, failover, keys, and what its errors promise.

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::join_all;
use onsale_client::api::hold_line::Line;
use onsale_client::{Builder, Client, Confirm, Error, Hold, api};
use serde_json::json;

use super::fixture::{EVENT, NOW_MS, TestNode};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode as Process};

const PATIENT: Duration = Duration::from_secs(20);
const BRIEF: Duration = Duration::from_millis(300);
/// Nothing listens on this port.
const DEAD: &str = "127.0.0.1:0";

fn builder(node: &TestNode) -> Builder {
    let request = node.auth(());
    let bearer = request.metadata().get("authorization").unwrap().to_str().unwrap();
    Client::builder()
        .channels(vec![node.channel.clone()])
        .api_key(bearer.trim_start_matches("Bearer"))
        .attempt_timeout(PATIENT)
}

/// Returns a client, and the rpcs that it calls.
fn observed(builder: Builder) -> (Client, Arc<Mutex<Vec<&'static str>>>) {
    let rpcs = Arc::new(Mutex::new(Vec::new()));
    let seen = rpcs.clone();
    let builder = builder.on_attempt(move |rpc| seen.lock().unwrap().push(rpc));
    (builder.build().unwrap(), rpcs)
}

async fn sell(client: &Client, hold: Hold) -> api::ConfirmHoldResponse {
    let held = client.hold(hold).await.unwrap();
    let order = client.confirm(Confirm::new(&held, "paid")).await.unwrap();
    assert_eq!(order.seats, held.seats);
    order
}

fn hold_of(line: Line) -> api::PlaceHoldRequest {
    let mut request = api::PlaceHoldRequest::from(Hold::best(EVENT, 1));
    request.lines[0].line = Some(line);
    request
}

fn seat(seat: u32) -> Line {
    let seats = vec![api::SeatRef { section: 0, seat }];
    Line::Seats(api::ChosenSeats { seats, ..Default::default() })
}

#[tokio::test]
async fn concurrent_calls_share_messages_and_get_their_own_answers() {
    let node = TestNode::open(40, 5).await;
    let (client, rpcs) = observed(builder(&node));
    client.new_key().await.unwrap();
    let sales = (0..200).map(|number| {
        let client = client.clone();
        tokio::spawn(async move {
            // This call is dropped after it was queued.
            assert!(client.hold(hold_of(seat(200 + number))).now_or_never().is_none());
            let held = client.hold(hold_of(seat(number))).await.unwrap();
            let order = client.confirm(Confirm::new(&held, "paid")).await.unwrap();
            assert_eq!([held.seats[0].first, order.seats[0].first], [number; 2]);
            order.order_id.to_vec()
        })
    });
    let orders: BTreeSet<_> = join_all(sales).await.into_iter().map(Result::unwrap).collect();
    assert_eq!(orders.len(), 200);
    assert_eq!(*rpcs.lock().unwrap(), ["list_pass_keys", "session"]);
    let metrics = node.scrape();
    let messages = metrics.lines().find_map(|it| it.strip_prefix("onsale_session_messages_total "));
    assert!(messages.unwrap().parse::<u32>().unwrap() < 60, "{messages:?}");
}

#[tokio::test]
async fn callers_beyond_the_limit_wait_for_their_turn() {
    let node = TestNode::open(1, 9000).await;
    let client = builder(&node).build().unwrap();
    client.new_key().await.unwrap();
    let holds = (0..9000).map(|_| client.hold(Hold::general_admission(EVENT, 1, 1)));
    for held in tokio::task::unconstrained(join_all(holds)).await {
        held.unwrap();
    }
}

#[tokio::test]
async fn unary_retry_of_a_batched_call_has_the_same_result() {
    let node = TestNode::open(4, 5).await;
    let (client, rpcs) = observed(builder(&node));
    let unary = builder(&node).batching(false).build().unwrap();
    let best = |category| {
        Line::BestAvailable(api::BestAvailable {
            quantity: 2,
            category,
            or_cheaper: true,
            sections: vec![0],
            accessible: false,
            allow_split: true,
        })
    };
    let standing = Line::GeneralAdmission(api::GeneralAdmission { section: 1, quantity: 3 });
    // The last two are rejected, one of them with a delay.
    let lines = [seat(3), best(None), best(Some(0)), standing.clone(), seat(3), standing];
    for (index, line) in lines.into_iter().enumerate() {
        let request = api::PlaceHoldRequest {
            idempotency_key: node.key(),
            buyer: format!("buyer-{index}").into(),
            ttl_s: 20,
            ..hold_of(line)
        };
        match (client.hold(request.clone()).await, unary.hold(request).await) {
            (Ok(first), Ok(mut again)) if index < 4 => {
                again.log_index = first.log_index;
                assert_eq!(first, again);
            }
            (Err(Error::Refused(first)), Err(Error::Refused(again))) if index >= 4 => {
                let [first, again] = [*first, *again].map(|mut it| {
                    assert!(it.is_decision());
                    it.metadata.remove("log_index");
                    (it.reason, it.message, it.metadata, it.retry_after)
                });
                assert_eq!(first, again);
            }
            other => panic!("{index}: {other:?}"),
        }
    }
    macro_rules! twice {
        ($call:ident, $request:ident { $($field:ident: $value:expr),* $(,)? }) => {{
            let request = api::$request { event_id: EVENT, idempotency_key: node.key(), $($field: $value,)* ..Default::default() };
            let first = client.$call(request.clone()).await.unwrap();
            let mut again = unary.$call(request).await.unwrap();
            again.log_index = first.log_index;
            assert_eq!(first, again);
            first
        }};
    }
    let hold = client.hold(Hold::best(EVENT, 1)).await.unwrap().hold_id;
    twice!(extend, ExtendHoldRequest { hold_id: hold.clone(), ttl_s: 900 });
    twice!(release, ReleaseHoldRequest { hold_id: hold });
    let hold = client.hold(Hold::best(EVENT, 1)).await.unwrap().hold_id;
    let order = twice!(confirm, ConfirmHoldRequest { hold_id: hold, payment_reference: "paid".into() });
    twice!(cancel, CancelOrderRequest { order_id: order.order_id });
    assert_eq!(*rpcs.lock().unwrap(), ["session"]);

    let error = client.hold(Hold::best(EVENT, 65_537)).await.unwrap_err();
    assert!(matches!(error, Error::Refused(_)), "{error}");
    assert_eq!(error.fields, ["lines[0].quantity"]);
}

#[tokio::test]
async fn wrong_clock_does_not_matter() {
    let node = TestNode::open(4, 5).await;
    for now_ms in [0, NOW_MS + 15_000, 2 * NOW_MS] {
        let client = builder(&node).deterministic(now_ms, now_ms).build().unwrap();
        let order = sell(&client, Hold::best(EVENT, 1)).await;
        let made_ms = u64::from_be_bytes(order.order_id[..8].try_into().unwrap()) >> 16;
        assert!(made_ms.abs_diff(NOW_MS) <= 10_000, "{made_ms}");
    }
}

#[tokio::test]
async fn dead_and_hung_nodes_are_left_and_get_no_more_calls() {
    let node = TestNode::open(4, 5).await;
    let hung = TcpListener::bind("127.0.0.1:0").unwrap();
    let addresses = [DEAD.to_owned(), hung.local_addr().unwrap().to_string()];
    for is_batching in [true, false] {
        let builder = builder(&node).addresses(&addresses).batching(is_batching);
        let client = builder.attempt_timeout(Duration::from_secs(1)).build().unwrap();
        for _ in 0..10 {
            sell(&client, Hold::best(EVENT, 1).key(node.key())).await;
        }
        // A busy machine can add a timeout of the working node.
        assert!((2..8).contains(&client.stats().retries), "{:?}", client.stats());
    }
}

#[tokio::test]
async fn silent_node_is_left_before_the_timeout_only_if_another_responds() {
    let node = TestNode::open(4, 5).await;
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let hung = listener.local_addr().unwrap().to_string();
    let hold = || Hold::best(EVENT, 1).key(node.key());
    for is_batching in [true, false] {
        // An attempt that times out leaves no time for another.
        let builder = builder(&node).addresses([&hung]).timeout(PATIENT);
        let client = builder.batching(is_batching).build().unwrap();
        sell(&client, hold()).await;
        assert_eq!(client.stats().retries, 1);
    }
    let builder = Client::builder().addresses([&hung, &hung]).attempt_timeout(PATIENT);
    let client = builder.timeout(Duration::from_millis(1_500)).build().unwrap();
    client.hold(hold()).await.unwrap_err();
    assert_eq!(client.stats().retries, 0);
}

#[tokio::test]
async fn unreachable_cluster_is_not_an_unknown_outcome() {
    let node = TestNode::open(1, 5).await;
    for is_batching in [true, false] {
        let builder = Client::builder().addresses([DEAD]).batching(is_batching);
        let client = builder.retry_if(|_| false).build().unwrap();
        let error = client.hold(Hold::best(EVENT, 1).key(node.key())).await.unwrap_err();
        assert!(matches!(error, Error::Unavailable(_)), "{error}");
        assert!(error.message.contains(DEAD), "{error}");
    }
}

#[tokio::test]
async fn unknown_outcome_has_the_key_that_resolves_it() {
    let node = TestNode::open(4, 5).await;
    let client = builder(&node).build().unwrap();
    let confirm = Confirm::new(&client.hold(Hold::best(EVENT, 1)).await.unwrap(), "paid");
    node.set_committing(false);
    let result = client.with_timeout(BRIEF).confirm(confirm.clone()).await;
    let Err(Error::Unknown(failure)) = result else { panic!("{result:?}") };
    node.set_committing(true);
    let order = client.confirm(confirm.key(failure.idempotency_key.clone())).await;
    assert_eq!(order.unwrap().order_id, failure.idempotency_key);
}

#[tokio::test]
async fn revoked_key_does_not_settle_an_unknown_attempt() {
    let node = TestNode::open(4, 5).await;
    let client = builder(&node).attempt_timeout(BRIEF).build().unwrap();
    let confirm = Confirm::new(&client.hold(Hold::best(EVENT, 1)).await.unwrap(), "paid");
    node.set_committing(false);
    let before = client.stats().unknown;
    let revoke = async {
        while client.stats().unknown == before {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        node.revoke();
    };
    let (result, ()) = tokio::join!(client.confirm(confirm), revoke);
    assert!(matches!(&result, Err(Error::Unknown(it)) if it.reason == "API_KEY_INVALID"), "{result:?}");
    let result = builder(&node).build().unwrap().hold(Hold::best(EVENT, 1)).await;
    assert!(matches!(&result, Err(Error::Refused(it)) if it.reason == "API_KEY_INVALID"), "{result:?}");
}

#[tokio::test]
async fn settings_are_checked() {
    for address in [" HTTP://LocalHost:7100/ ", "[::1]:7100"] {
        Client::new([address, ""], " key\n").unwrap();
    }
    for address in ["", "localhost", "localhost:99999", "ftp://localhost:1", "localhost:1/v1"] {
        let error = Client::new([address], "key").unwrap_err().to_string();
        assert!(error.contains("address"), "{error}");
    }
    Client::new(["https://localhost", "http://localhost:1"], "key").unwrap_err();
}

#[test]
fn bound_key_sells_in_a_session_and_its_feed_resumes() {
    let mut node = Process::start();
    let (_, key) = node.add_key(json!({ "partner_id": 1, "organiser": OPERA }));
    let [own, foreign] = [OPERA, CIRCUS].map(|organiser| node.add_event(organiser));
    node.put_on_sale(own);
    node.put_on_sale(foreign);
    let Process { runtime, local, .. } = &mut node;
    runtime.block_on(async {
        let builder = Client::builder().addresses(local.partner_addresses()).api_key(&key);
        let (client, rpcs) = observed(builder.attempt_timeout(PATIENT));
        let packed = |event| Hold::best(event, 1);
        let nested = |event| packed(event).tickets("adult", 1).reference("ORD-1").buyer("cus_a-buyer-with-a-long-id");
        let mut orders = vec![sell(&client, packed(own)).await.order_id, sell(&client, nested(own)).await.order_id];
        assert_eq!(sell(&client, nested(own)).await.order_id, orders[1]);
        assert_eq!(*rpcs.lock().unwrap(), ["list_pass_keys", "session"]);

        let holds = [packed(own), packed(foreign), packed(foreign), nested(foreign)];
        let results = join_all(holds.map(|hold| client.hold(hold))).await;
        assert!(results[0].is_ok());
        for result in &results[1..] {
            assert_eq!(result.as_ref().unwrap_err().reason, "UNKNOWN_EVENT");
        }
        let status = api::StatusManyRequest { event_id: foreign, visitors: vec!["1".into()], ..Default::default() };
        let call = api::SessionCall { call_id: 1, call: Some(api::session_call::Call::Status(status)) };
        let request = api::SessionRequest { calls: vec![call], ..Default::default() };
        let mut session = client.stream(futures::stream::iter([request])).await.unwrap();
        let response = format!("{:?}", session.next().await.unwrap());
        assert!(response.contains("UnknownEvent"), "{response}");

        let (mut feed, mut placed) = (client.feed(""), Vec::new());
        let mut read_until = async |count: usize| {
            while placed.len() < count {
                let entries = feed.next().await.unwrap().entries.into_iter();
                let new = entries.filter(|it| it.kind() == api::FeedEntryKind::OrderPlaced);
                placed.extend(new.map(|it| it.order.unwrap().order_id));
            }
        };
        tokio::time::timeout(3 * PATIENT, read_until(2)).await.unwrap();
        local.kill(0);
        local.restart(0).unwrap();
        let buy = api::BuyTicketsRequest {
            hold: Some(packed(own).into()),
            payment_reference: "paid".into(),
            ..Default::default()
        };
        orders.push(client.call(buy).await.unwrap().order_id);
        tokio::time::timeout(3 * PATIENT, read_until(3)).await.unwrap();
        assert_eq!(placed, orders);
    });

    node.put("/v1/agents/1/exclusion?organiser=Opera", r#"{"is_excluded": true}"#);
    node.runtime.block_on(async {
        let builder = Client::builder().addresses(node.local.partner_addresses()).api_key(&key);
        let (client, rpcs) = observed(builder.attempt_timeout(PATIENT));
        // The first call is packed, and the second nested.
        for hold in [Hold::best(own, 1), Hold::best(own, 1).reference("ORD-2")] {
            let error = client.hold(hold).await.unwrap_err();
            assert_eq!(error.reason, "PARTNER_NOT_ADMITTED");
        }
        assert_eq!(*rpcs.lock().unwrap(), ["list_pass_keys", "session"]);
        let error = client.hold(Hold::best(own, 1).reference("")).await.unwrap_err();
        assert_eq!(error.reason, "BAD_REQUEST");
    });
}

#[tokio::test]
async fn error_names_a_wrong_address_and_the_cause() {
    let builder = Client::builder().addresses([DEAD]).retry_if(|_| false);
    let client = builder.build().unwrap();
    let error = client.hold(Hold::best(EVENT, 1)).await.unwrap_err();
    for part in [DEAD, "os error", "partner address"] {
        assert!(error.message.contains(part), "{error}");
    }
}

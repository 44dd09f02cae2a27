//! Invalid gRPC calls are refused with a specific reason. They have no effect, and do not disturb later calls on the
//! same connection.
//!
//! A call has three *forms*: a unary rpc, a protobuf message *nested* in a session stream, or a session's *packed*
//! binary encoding.

mod documented;

use std::time::Duration;

use bytes::Bytes;
use onsale_proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use onsale_proto::channel::v1::*;
use onsale_tools::load::call::{Call, Id, Line};
use onsale_tools::load::connect::MachineClock;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_types::StatusExt as _;

use crate::edge::client::{FORMS, Form, Partner, Reply, Session};
use crate::edge::node::{Node, id_at};
use crate::support::partner::{confirm_call, hold_call, new_runtime};

const SEED: u64 = 7;

/// An invalid hold.
struct BadHold {
    name: &'static str,
    lines: Vec<Line>,
    /// The expected reason for a protobuf message, then for a packed call. They can differ, because a message is
    /// validated when it arrives, whereas a packed call is rejected later by the sale.
    reasons: [&'static str; 2],
}

fn bad(name: &'static str, lines: Vec<Line>, reasons: [&'static str; 2]) -> BadHold {
    BadHold { name, lines, reasons }
}

fn general(section: u16, quantity: u16) -> Vec<Line> {
    vec![Line::General { section, quantity }]
}

fn bad_holds(node: &Node) -> Vec<BadHold> {
    let (section, seats) = node.seated;
    let standing = node.standing;
    let chosen = |seats: &[(u16, u32)]| vec![Line::Seats(seats.to_vec())];
    // A caller's -1 arrives as the largest unsigned value.
    let minus_one = u16::MAX;
    vec![
        bad("no lines", vec![], ["BAD_REQUEST", "EMPTY_HOLD"]),
        bad("no seats", chosen(&[]), ["BAD_REQUEST", "EMPTY_HOLD"]),
        bad("zero seats", vec![Line::best(0)], ["BAD_REQUEST", "EMPTY_HOLD"]),
        bad("minus one seat", vec![Line::best(minus_one)], ["BAD_REQUEST", "TOO_MANY_SEATS"]),
        bad("zero places", general(standing, 0), ["BAD_REQUEST", "EMPTY_HOLD"]),
        bad("minus one place", general(standing, minus_one), ["BAD_REQUEST", "TOO_MANY_SEATS"]),
        bad("too many seats", vec![Line::best(101)], ["TOO_MANY_SEATS"; 2]),
        bad("an unknown section", chosen(&[(60_000, 0)]), ["UNKNOWN_SECTION"; 2]),
        bad("an unknown seat", chosen(&[(section, seats)]), ["UNKNOWN_SEAT"; 2]),
        bad("the largest seat number", chosen(&[(section, u32::MAX)]), ["UNKNOWN_SEAT"; 2]),
        bad("a seat in a standing section", chosen(&[(standing, 0)]), ["WRONG_SECTION_KIND"; 2]),
        bad("standing in a seated section", general(section, 1), ["WRONG_SECTION_KIND"; 2]),
        bad("a seat twice", chosen(&[(section, 1), (section, 1)]), ["DUPLICATE_SEAT"; 2]),
        bad("a seat in two lines", [chosen(&[(section, 1)]), chosen(&[(section, 1)])].concat(), ["DUPLICATE_SEAT"; 2]),
    ]
}

fn place(hold: Id, lines: Vec<Line>) -> Call {
    hold_call(hold, 60, lines)
}

#[test]
fn bad_input_is_refused_with_its_reason_in_every_form() {
    let mut node = Node::start(|_| {});
    let runtime = new_runtime();
    runtime.block_on(async {
        node.load_sections().await;
        let mut keys = node.keys(SEED);
        let mut partner = Partner::connect(&node).await;
        let before = node.counts();
        for form in FORMS {
            for BadHold { name, lines, reasons: [message, packed] } in bad_holds(&node) {
                let reason = if form == Form::Packed { packed } else { message };
                let key = keys.next_id();
                let reply = partner.call(form, node.event, key, &place(key, lines)).await;
                assert_eq!(reply.reason(), reason, "{name}, {form:?}");
            }
            check_unknown_ids(&node, &mut partner, form, &mut || keys.next_id()).await;
            check_bad_keys(&node, &mut partner, form, &mut || keys.next_id()).await;
            assert_eq!(node.counts(), before, "{form:?}: nothing is held");
        }
    });
}

async fn check_unknown_ids(node: &Node, partner: &mut Partner, form: Form, key: &mut impl FnMut() -> Id) {
    let unknown = key();
    let payment = "edge".to_owned();
    let hold = unknown;
    let (event, order) = (node.event, unknown);
    for (event, call, reason) in [
        (1, place(hold, vec![Line::best(1)]), "UNKNOWN_EVENT"),
        (0, place(hold, vec![Line::best(1)]), "UNKNOWN_EVENT"),
        (event, Call::ReleaseHold { hold }, "UNKNOWN_HOLD"),
        (event, Call::ExtendHold { hold, ttl_s: 9 }, "UNKNOWN_HOLD"),
        (event, confirm_call(hold, order, payment), "UNKNOWN_HOLD"),
        (event, Call::CancelOrder { order }, "UNKNOWN_ORDER"),
    ] {
        let reply = partner.call(form, event, key(), &call).await;
        assert_eq!(reply.reason(), reason, "{call:?}, {form:?}");
    }
}

/// Checks idempotency keys that are missing, from the future, or reused.
async fn check_bad_keys(node: &Node, partner: &mut Partner, form: Form, key: &mut impl FnMut() -> Id) {
    use onsale_cluster::components::WallClock as _;
    let now_ms = MachineClock.now_ms();
    let hour_ms = 3_600_000;
    let missing = if form == Form::Packed { "KEY_MISSING" } else { "BAD_REQUEST" };
    for (bad, reason) in [([0; 16], missing), (id_at(now_ms + hour_ms), "KEY_FROM_FUTURE")] {
        let call = place(key(), vec![Line::best(1)]);
        let reply = partner.call(form, node.event, bad, &call).await;
        assert_eq!(reply.reason(), reason, "{form:?}");
    }
    // A retry with the same key succeeds again, but a different request with that key is refused.
    let (hold, first) = (key(), key());
    let call = place(hold, vec![Line::best(2)]);
    for _ in 0..2 {
        let reply = partner.call(form, node.event, first, &call).await;
        assert_eq!(reply, Reply::Done, "{form:?}");
    }
    let other = place(hold, vec![Line::best(3)]);
    let reply = partner.call(form, node.event, first, &other).await;
    assert_eq!(reply.reason(), "KEY_REUSED", "{form:?}");
    let reply = partner.call(form, node.event, key(), &other).await;
    assert_eq!(reply.reason(), "HOLD_ID_IN_USE", "{form:?}");
    let release = Call::ReleaseHold { hold };
    let reply = partner.call(form, node.event, key(), &release).await;
    assert_eq!(reply, Reply::Done, "{form:?}");
}

#[test]
fn unreadable_message_ends_only_its_own_stream() {
    let node = Node::start(|config| config.partner.message_kib = 16);
    new_runtime().block_on(async {
        let mut keys = node.keys(SEED);
        let mut partner = Partner::connect(&node).await;
        let channel = partner.channel.clone();

        // Field 2 is bytes in all these messages, and a number here.
        for method in ["SalesService/PlaceHold", "SessionService/Session"] {
            let status = send_malformed(&node, &channel, method).await;
            assert_eq!(decode(&status), (Code::InvalidArgument, "BAD_REQUEST".into()));
        }

        let large = Bytes::from(vec![0; 64 << 10]);
        let mut sales = SalesServiceClient::new(channel.clone());
        let request = PlaceHoldRequest {
            pass_token: String::new(),
            event_id: node.event,
            buyer: large.clone(),
            ..PlaceHoldRequest::default()
        };
        let status = sales.place_hold(node.with_key(request.clone())).await.unwrap_err();
        assert_eq!(decode(&status), (Code::InvalidArgument, "TOO_LARGE".into()));
        let nested = SessionCall { call_id: 1, call: Some(session_call::Call::PlaceHold(request)) };
        for (calls, packed) in [(vec![], large), (vec![nested], Bytes::new())] {
            let mut session = Session::open(&node, channel.clone()).await.unwrap();
            session.send(calls, packed).await;
            let status = session.end().await;
            assert_eq!(decode(&status), (Code::InvalidArgument, "TOO_LARGE".into()));
        }

        // The connection and the session that was already open on it still work.
        for form in FORMS {
            let key = keys.next_id();
            let call = place(key, vec![Line::best(1)]);
            let reply = partner.call(form, node.event, key, &call).await;
            assert_eq!(reply, Reply::Done, "{form:?}");
        }
    });
}

fn decode(status: &Status) -> (Code, String) {
    let info = status.get_details_error_info();
    (status.code(), info.unwrap().reason)
}

/// Sends a message whose second field has the wrong type.
async fn send_malformed(node: &Node, channel: &Channel, method: &str) -> Status {
    #[derive(Clone, PartialEq, prost::Message)]
    struct Wrong {
        #[prost(float, tag = "2")]
        number: f32,
    }
    let mut client = tonic::client::Grpc::new(channel.clone());
    client.ready().await.unwrap();
    let path = format!("/onsale.channel.v1.{method}").parse().unwrap();
    let wrong = node.with_key(futures::stream::iter([Wrong { number: 1.0 }]));
    if method.starts_with("Session") {
        let codec = tonic_prost::ProstCodec::<Wrong, SessionResponse>::default();
        let responses = client.streaming(wrong, path, codec).await.unwrap();
        responses.into_inner().message().await.unwrap_err()
    } else {
        let codec = tonic_prost::ProstCodec::<Wrong, PlaceHoldResponse>::default();
        client.client_streaming(wrong, path, codec).await.unwrap_err()
    }
}

#[test]
fn call_with_an_expired_deadline_is_not_executed() {
    let node = Node::start(|_| {});
    new_runtime().block_on(async {
        let mut keys = node.keys(SEED);
        let mut partner = Partner::connect(&node).await;
        let before = node.counts();
        let key = keys.next_id();
        let call = place(key, vec![Line::best(1)]);
        let late = |mut request: Request<PlaceHoldRequest>| {
            let timeout = "0n".parse().unwrap();
            request.metadata_mut().insert("grpc-timeout", timeout);
            request
        };
        let nested = crate::edge::client::nested(1, node.event, key, &call).call;
        let Some(session_call::Call::PlaceHold(message)) = nested else {
            panic!("expected a hold");
        };
        let mut sales = SalesServiceClient::new(partner.channel.clone());
        let request = late(node.with_key(message));
        let status = sales.place_hold(request).await.unwrap_err();
        // The transport may notice first.
        assert!(matches!(status.code(), Code::DeadlineExceeded | Code::Cancelled), "{status:?}");

        // A session ends when its deadline expires.
        let outgoing = futures::stream::pending::<SessionRequest>();
        let mut request = node.with_key(outgoing);
        // In this header, "m" means milliseconds.
        let timeout = "1m".parse().unwrap();
        request.metadata_mut().insert("grpc-timeout", timeout);
        let mut sessions = SessionServiceClient::new(partner.channel.clone());
        let status = match sessions.session(request).await {
            Ok(responses) => responses.into_inner().message().await.unwrap_err(),
            Err(status) => status,
        };
        assert!(matches!(status.code(), Code::DeadlineExceeded | Code::Cancelled), "{status:?}");
        assert_eq!(node.counts(), before, "nothing is held");

        // The expired call did not use up its idempotency key.
        let reply = partner.call(Form::Packed, node.event, key, &call).await;
        assert_eq!(reply, Reply::Done);
    });
}

#[test]
fn every_service_requires_a_valid_key() {
    let node = Node::start(|_| {});
    new_runtime().block_on(async {
        let channel = node.channel().await;
        let wrong = "Bearer onsale_01010101_00000000000000000000000000000000";
        for (key, reason) in [
            (None, "API_KEY_MISSING"),
            (Some("Bearer "), "API_KEY_INVALID"),
            (Some("Bearer nonsense"), "API_KEY_INVALID"),
            (Some("Basic b25zYWxl"), "API_KEY_INVALID"),
            (Some(wrong), "API_KEY_INVALID"),
        ] {
            for (service, status) in all_services(&channel, node.event, key).await {
                assert_eq!(status.code(), Code::Unauthenticated, "{service}, {key:?}");
                let info = status.get_details_error_info().unwrap();
                assert_eq!(info.reason, reason, "{service}, {key:?}");
            }
        }
    });
}

/// Calls each service with this `authorization` header, and returns the errors.
async fn all_services(channel: &Channel, event_id: u64, key: Option<&str>) -> Vec<(&'static str, Status)> {
    fn with_key<T>(message: T, key: Option<&str>) -> Request<T> {
        let mut request = Request::new(message);
        if let Some(key) = key {
            let value = key.parse().unwrap();
            request.metadata_mut().insert("authorization", value);
        }
        request
    }
    let mut catalogue = CatalogueServiceClient::new(channel.clone());
    let mut seats = SeatsServiceClient::new(channel.clone());
    let mut sales = SalesServiceClient::new(channel.clone());
    let mut sessions = SessionServiceClient::new(channel.clone());
    let list = with_key(ListEventsRequest::default(), key);
    let event = with_key(GetEventRequest { event_id }, key);
    let map = with_key(GetSeatMapRequest { event_id, ..Default::default() }, key);
    let snapshot = with_key(GetSeatsRequest { event_id, ..Default::default() }, key);
    let watch = with_key(WatchSeatsRequest { event_id, ..Default::default() }, key);
    let hold = with_key(PlaceHoldRequest { event_id, ..Default::default() }, key);
    let order = with_key(GetOrderRequest { event_id, ..Default::default() }, key);
    let session = with_key(futures::stream::pending(), key);
    vec![
        ("list events", catalogue.list_events(list).await.unwrap_err()),
        ("get event", catalogue.get_event(event).await.unwrap_err()),
        ("get seat map", catalogue.get_seat_map(map).await.unwrap_err()),
        ("get seats", seats.get_seats(snapshot).await.unwrap_err()),
        ("watch seats", seats.watch_seats(watch).await.unwrap_err()),
        ("place hold", sales.place_hold(hold).await.unwrap_err()),
        ("get order", sales.get_order(order).await.unwrap_err()),
        ("session", sessions.session(session).await.unwrap_err()),
    ]
}

#[test]
fn partner_over_its_quota_is_refused_in_every_form() {
    const QUOTA: u16 = 6;
    let node = Node::start(|_| {});
    node.cap_channel(QUOTA.into());
    new_runtime().block_on(async {
        let mut keys = node.keys(SEED);
        let mut partner = Partner::connect(&node).await;
        let key = keys.next_id();
        let full_quota = place(key, vec![Line::best(QUOTA)]);
        let reply = partner.call(Form::Unary, node.event, key, &full_quota).await;
        assert_eq!(reply, Reply::Done);
        for form in FORMS {
            let key = keys.next_id();
            let more = place(key, vec![Line::best(1)]);
            let reply = partner.call(form, node.event, key, &more).await;
            assert_eq!(reply.reason(), "CHANNEL_QUOTA", "{form:?}");
        }
        let (_, held, _) = node.counts();
        assert_eq!(held, u64::from(QUOTA));
    });
}

#[test]
fn rate_limited_partner_gets_a_retry_delay_in_every_form() {
    let node = Node::start(|config| config.partner.calls_per_s = 1);
    new_runtime().block_on(async {
        let mut keys = node.keys(SEED);
        let mut partner = Partner::connect(&node).await;
        for form in FORMS {
            let mut refused = None;
            for _ in 0..1000 {
                let key = keys.next_id();
                let call = place(key, vec![Line::best(1)]);
                match partner.call(form, node.event, key, &call).await {
                    Reply::Done => {}
                    reply => {
                        refused = Some(reply);
                        break;
                    }
                }
            }
            let refused = refused.expect("the rate limit applies");
            assert!(matches!(refused.reason(), "RATE_LIMITED" | "BUSY"), "{refused:?}, {form:?}");
            let delay = refused.delay().unwrap();
            assert!(delay <= Duration::from_secs(1), "{delay:?}");
        }
    });
}

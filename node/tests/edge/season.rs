//! Season tickets through real nodes: the example file and the partner's calls.
//!
//! A season ticket is the same seat in several events, sold in all of them or in none. Its order in each event is a
//! *part*. The example file has four events.

use std::path::Path;
use std::time::{Duration, Instant};

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::SeasonState;
use onsale_proto::channel::v1::hold_line::Line;
use onsale_proto::channel::v1::payments_service_client::PaymentsServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::season_service_client::SeasonServiceClient;
use onsale_tools::local::provider::{self, Provider};
use serde_json::Value;
use tonic::Status;
use tonic_types::StatusExt as _;

use super::node::Node;
use crate::support::nodes::new_event;

/// Four concerts at 60.00, less the 25% discount for members, in cents.
const MEMBER_TOTAL: i64 = 18_000;

/// Applies the example file, with the first occurrence of `from` replaced by `to`.
fn apply(node: &Node, (from, to): (&str, &str)) -> Result<Value, String> {
    let config = Path::new(env!("CARGO_MANIFEST_DIR")).join("../config");
    let text = std::fs::read_to_string(config.join("events/season.toml")).unwrap();
    assert!(text.contains(from), "{from}");
    let text = format!("invited_only = false\n{}", text.replacen(from, to, 1));
    let text = text.replace("\"../", &format!("\"{}/", config.display()));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    node.ctl(&["events", "apply", "--yes", file.path().to_str().unwrap()])
}

/// Applies the example file unchanged, and returns the IDs of its events.
fn create_season(node: &Node) -> Vec<u64> {
    let created = apply(node, ("", "")).unwrap();
    serde_json::from_value(created["event_ids"].clone()).unwrap()
}

/// Requests one seat of the first section, at the full price.
fn hold_request(event_id: u64, idempotency_key: Bytes, seat: u32) -> pb::PlaceHoldRequest {
    let seats = vec![pb::SeatRef { section: 0, seat }];
    pb::PlaceHoldRequest {
        event_id,
        idempotency_key,
        lines: vec![pb::HoldLine {
            line: Some(Line::Seats(pb::ChosenSeats { seats, ..Default::default() })),
            tickets: Vec::new(),
        }],
        ..Default::default()
    }
}

fn season_hold(hold: pb::PlaceHoldRequest, other_events: &[u64]) -> pb::HoldSeasonRequest {
    pb::HoldSeasonRequest { renewal_code: Default::default(), hold: Some(hold), other_event_ids: other_events.to_vec() }
}

/// Returns the reason of a refusal and the event that it names.
fn refusal<T: std::fmt::Debug>(result: Result<T, Status>) -> (String, Option<u64>) {
    let info = result.unwrap_err().get_details_error_info();
    let info = info.unwrap();
    let event = info.metadata.get("event_id").and_then(|id| id.parse().ok());
    (info.reason, event)
}

#[test]
fn invalid_file_creates_nothing_and_valid_file_can_be_reapplied() {
    let node = Node::start(|_| {});
    for (change, expected) in [
        (("\"Brahms\"", "\"Haydn\""), "twice"),
        (("2083-12-18", "2020-12-18"), "starts_at is in the past"),
        (("2083-12-18T19:30:00+01:00", "2083-12-18T19:30:00"), "offset"),
        (("open = true", "event = 7"), "in each [[season]] table"),
    ] {
        let error = apply(&node, change).expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
    let listed = node.ctl(&["events", "list"]).unwrap();
    assert_eq!(listed["events"].as_array().map(Vec::len), Some(1));

    let created = apply(&node, ("", "")).unwrap();
    let again = apply(&node, ("buyer_limit = 6", "buyer_limit = 4")).unwrap();
    assert_eq!(created["event_ids"], again["event_ids"]);
    let changes = &again["events"][3]["changes"];
    assert_eq!(changes.as_array().map(Vec::len), Some(1), "{again}");
}

#[tokio::test]
async fn season_is_held_bought_read_and_cancelled_atomically() {
    let node = Node::start(|_| {});
    let events = create_season(&node);
    let (event_id, others) = (events[0], events[1..].to_vec());
    let mut seasons = SeasonServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut sales = SalesServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut keys = node.keys(1);
    let mut id = || Bytes::copy_from_slice(&keys.next_id());
    let held_and_sold = || {
        let seats = |event: &u64| node.api().event(*event).unwrap().seats;
        Vec::from_iter(events.iter().map(seats).map(|it| (it.held, it.sold)))
    };
    let seat_hold = |event_id, idempotency_key, seat| pb::PlaceHoldRequest {
        member: "season".into(),
        ..hold_request(event_id, idempotency_key, seat)
    };
    let in_event = |reason: &str, event| (reason.to_owned(), Some(event));

    // The seat is taken in one event, so no event keeps a hold, and a retry does not recreate the holds.
    let single = seat_hold(events[2], id(), 0);
    let single = sales.place_hold(single).await.unwrap();
    let taken = season_hold(seat_hold(event_id, id(), 0), &others);
    let refused = refusal(seasons.hold_season(taken.clone()).await);
    assert_eq!(refused, in_event("SEAT_TAKEN", events[2]));
    let release = |event_id, idempotency_key, hold_id| pb::ReleaseHoldRequest {
        event_id,
        idempotency_key,
        hold_id,
        ..Default::default()
    };
    let single = release(events[2], id(), single.into_inner().hold_id);
    sales.release_hold(single).await.unwrap();
    assert!(seasons.hold_season(taken).await.is_err());

    // The price limit applies to the whole season.
    let capped = pb::PlaceHoldRequest { total_max: Some(MEMBER_TOTAL - 1), ..seat_hold(event_id, id(), 1) };
    let (reason, _) = refusal(seasons.hold_season(season_hold(capped, &others)).await);
    assert_eq!(reason, "PRICE_ABOVE_MAXIMUM");

    // The list of other events must not be empty, repeat the first event, or name an unknown one.
    for (others, reason) in [(&[][..], "BAD_REQUEST"), (&[event_id], "BAD_REQUEST"), (&[5], "UNKNOWN_EVENT")] {
        let request = season_hold(seat_hold(event_id, id(), 1), others);
        assert_eq!(refusal(seasons.hold_season(request).await).0, reason);
    }
    // The fixture's own event has a different plan, which also has seats in section 1.
    let mut elsewhere = seat_hold(event_id, id(), 0);
    let seats = vec![pb::SeatRef { section: 1, seat: 0 }];
    elsewhere.lines[0].line = Some(Line::Seats(pb::ChosenSeats { seats, ..Default::default() }));
    let elsewhere = season_hold(elsewhere, &[node.event]);
    let refused = refusal(seasons.hold_season(elsewhere).await);
    assert_eq!(refused, in_event("SEASON_SEATS_DIFFER", node.event));
    assert_eq!(held_and_sold(), [(0, 0); 4]);

    // If one event's hold is released first, the purchase and its retry are refused, and the other holds remain.
    let confirm = |idempotency_key, hold_id| pb::ConfirmSeasonRequest {
        event_id,
        idempotency_key,
        hold_id,
        other_event_ids: others.clone(),
        order_id: Bytes::new(),
        payment_reference: "cash".into(),
        ..Default::default()
    };
    let get = |event_id, order_id| pb::GetSeasonRequest { event_id, order_id, with_orders: true };
    let (hold_id, order_id) = (id(), id());
    let request = season_hold(seat_hold(event_id, hold_id.clone(), 0), &others);
    seasons.hold_season(request).await.unwrap();
    let last = release(events[3], id(), hold_id.clone());
    sales.release_hold(last).await.unwrap();
    for _ in 0..2 {
        let refused = seasons.confirm_season(confirm(order_id.clone(), hold_id.clone()));
        assert_eq!(refusal(refused.await), in_event("HOLD_RELEASED", events[3]));
    }
    let response = seasons.get_season(get(event_id, order_id)).await.unwrap();
    assert_eq!(response.get_ref().state(), SeasonState::Refused);
    assert_eq!(held_and_sold(), [(1, 0), (1, 0), (1, 0), (0, 0)]);
    let remaining = pb::ReleaseSeasonRequest {
        event_id,
        idempotency_key: id(),
        hold_id,
        other_event_ids: others.clone(),
        ..Default::default()
    };
    seasons.release_season(remaining).await.unwrap();
    assert_eq!(held_and_sold(), [(0, 0); 4]);

    // A purchase succeeds once it has a payment reference, and can be retried.
    let request = season_hold(seat_hold(event_id, id(), 0), &others);
    let held = seasons.hold_season(request).await;
    let (held, order_id) = (held.unwrap().into_inner(), id());
    assert_eq!((held.total, held.prices.len()), (MEMBER_TOTAL, 4));
    let bought = confirm(order_id.clone(), held.hold_id);
    let unpaid = pb::ConfirmSeasonRequest { payment_reference: String::new(), ..bought.clone() };
    let error = seasons.confirm_season(unpaid).await.unwrap_err();
    assert!(error.message().contains("through a provider"), "{error}");
    for _ in 0..2 {
        let bought = seasons.confirm_season(bought.clone()).await.unwrap();
        assert_eq!(bought.get_ref().seats, held.seats);
    }
    assert_eq!(held_and_sold(), [(0, 1); 4]);
    // A part cannot be cancelled alone, and the season can be read only through its first event.
    let part = pb::CancelOrderRequest {
        event_id: events[1],
        idempotency_key: id(),
        order_id: order_id.clone(),
        ..Default::default()
    };
    assert_eq!(refusal(sales.cancel_order(part).await).0, "PART_OF_SEASON");
    let refused = seasons.get_season(get(events[1], order_id.clone())).await;
    assert_eq!(refusal(refused).0, "PART_OF_SEASON");

    // Read the season before and after cancelling it. The second cancellation is a retry.
    let cancel =
        pb::CancelSeasonRequest { event_id, idempotency_key: id(), order_id: order_id.clone(), ..Default::default() };
    for (season, order) in
        [(SeasonState::Sold, pb::OrderState::Paid), (SeasonState::Cancelled, pb::OrderState::Cancelled)]
    {
        let response = seasons.get_season(get(event_id, order_id.clone())).await;
        let response = response.unwrap().into_inner();
        assert_eq!((response.state(), response.settled), (season, true));
        let parts = response.parts.iter().flat_map(|part| &part.order);
        assert_eq!(Vec::from_iter(parts.map(|part| part.state())), [order; 4]);
        seasons.cancel_season(cancel.clone()).await.unwrap();
    }
    assert_eq!(held_and_sold(), [(0, 0); 4]);
}

async fn until(condition: &str, mut is_met: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !is_met().await {
        assert!(Instant::now() < deadline, "timed out waiting until {condition}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn one_payment_buys_a_season_and_parts_are_refunded_through_the_provider() {
    let sandbox = Provider::new().unwrap();
    let node = Node::start(|config| sandbox.configure(config));
    let sandbox = node.start_provider(sandbox);
    let events = create_season(&node);
    let (event_id, other_event_ids) = (events[0], events[1..].to_vec());
    let mut seasons = SeasonServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut payments = PaymentsServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut keys = node.keys(1);
    let [hold_id, order_id, cancel_key] = [(); 3].map(|()| Bytes::copy_from_slice(&keys.next_id()));
    let hold = season_hold(hold_request(event_id, hold_id.clone(), 0), &other_event_ids);
    seasons.hold_season(hold).await.unwrap();
    let pay = |totals: &[i64]| pb::StartSeasonPaymentRequest {
        payment: Some(pb::StartPaymentRequest {
            event_id,
            idempotency_key: order_id.clone(),
            hold_id: hold_id.clone(),
            ..Default::default()
        }),
        other_event_ids: other_event_ids.clone(),
        totals: totals.to_vec(),
    };
    // Refused: invalid totals, a mix of test and real events, and a total that differs from the hold's.
    for totals in [&[6_000; 3][..], &[0; 4], &[6_000, 6_000, 6_000, -1]] {
        let refused = seasons.start_season_payment(pay(totals)).await;
        assert_eq!(refusal(refused).0, "BAD_REQUEST");
    }
    let plan = include_bytes!("../../../config/plans/theatre.json");
    let real = new_event("Not in test mode", "The playhouse", 900, plan);
    let real = node.api().create_event(&real);
    let mut mixed = pay(&[6_000; 4]);
    mixed.other_event_ids[0] = real.unwrap().event_id;
    let refused = seasons.start_season_payment(mixed).await;
    assert_eq!(refusal(refused).0, "BAD_REQUEST");
    let cheap = pay(&[6_000, 6_000, 4_500, 6_000]);
    let refused = refusal(seasons.start_season_payment(cheap).await);
    assert_eq!(refused, ("SEASON_PRICE_DIFFERS".into(), Some(events[2])));

    // One payment buys all four parts, at 60.00 each.
    let started = seasons.start_season_payment(pay(&[6_000; 4])).await;
    let page = started.unwrap().into_inner().payment.unwrap();
    provider::pay_on_page(&page.url).unwrap();
    let mut payment = async || {
        let order_id = order_id.clone();
        let response = payments.get_payment(pb::GetPaymentRequest { event_id, order_id });
        response.await.unwrap().into_inner().payment.unwrap()
    };
    until("paid", async || payment().await.state() == pb::PaymentState::Paid).await;
    let sold = || -> Vec<u64> {
        let sold = |event: &u64| node.api().event(*event).unwrap().seats.sold;
        events.iter().map(sold).collect()
    };
    assert_eq!(sold(), [1; 4]);
    let again = seasons.start_season_payment(pay(&[6_000; 4])).await;
    let again = again.unwrap().into_inner().payment;
    assert_eq!(again, Some(payment().await));

    // Staff refund one part, and then the partner cancels the rest.
    let order: String = order_id.iter().map(|byte| format!("{byte:02x}")).collect();
    let route = format!("orders/{order}/refund");
    let body = serde_json::json!({ "reason": "ill" });
    node.api().post::<Value>(events[2], &route, &body).unwrap();
    until("one part is refunded", async || payment().await.refunded == 6_000).await;
    let cancel = pb::CancelSeasonRequest {
        event_id,
        idempotency_key: cancel_key,
        order_id: order_id.clone(),
        ..Default::default()
    };
    seasons.cancel_season(cancel).await.unwrap();
    until("all is refunded", async || payment().await.refunded == 24_000).await;
    let statement = sandbox.statement().unwrap();
    let mut amounts: Vec<i64> = statement.iter().map(|row| row.amount).collect();
    amounts.sort_unstable();
    assert_eq!(amounts, [-18_000, -6_000, 24_000]);
    assert_eq!(sold(), [0; 4]);
}

#[tokio::test]
async fn no_payment_starts_if_a_later_event_is_cancelled() {
    let sandbox = Provider::new().unwrap();
    let node = Node::start(|config| sandbox.configure(config));
    let _provider = node.start_provider(sandbox);
    let events = create_season(&node);
    let mut seasons = SeasonServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut keys = node.keys(1);
    let [hold_id, order_id] = [(); 2].map(|()| Bytes::copy_from_slice(&keys.next_id()));
    let hold = season_hold(hold_request(events[0], hold_id.clone(), 0), &[events[1]]);
    seasons.hold_season(hold).await.unwrap();
    let later = events[1].to_string();
    let summary: Value = node.ctl(&["events", "show", &later]).unwrap();
    let name = summary["name"].as_str().unwrap();
    let _: Value = node.ctl(&["returns", "cancel-event", &later, "--name", name]).unwrap();
    let refused = seasons.start_season_payment(pb::StartSeasonPaymentRequest {
        payment: Some(pb::StartPaymentRequest {
            event_id: events[0],
            idempotency_key: order_id,
            hold_id,
            ..Default::default()
        }),
        other_event_ids: vec![events[1]],
        totals: vec![6_000; 2],
    });
    assert_eq!(refusal(refused.await), ("EVENT_CANCELLED".into(), Some(events[1])));
}

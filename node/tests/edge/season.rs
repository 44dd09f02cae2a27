//! Season tickets through real nodes: the example file and the partner's calls.

use std::path::Path;
use std::time::{Duration, Instant};

use bytes::Bytes;
use proto::channel::v1 as pb;
use proto::channel::v1::SeasonState;
use proto::channel::v1::hold_line::Line;
use proto::channel::v1::payments_service_client::PaymentsServiceClient;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use proto::channel::v1::season_service_client::SeasonServiceClient;
use serde_json::Value;
use tonic::Status;
use tonic_types::StatusExt as _;
use tools::local::provider::{self, Provider};

use super::node::Node;
use crate::support::nodes::new_event;

/// Applies the example with one change.
fn apply(node: &Node, (from, to): (&str, &str)) -> Result<Value, String> {
    let config = Path::new(env!("CARGO_MANIFEST_DIR")).join("../config");
    let text = std::fs::read_to_string(config.join("events/season.toml")).expect("is there");
    assert!(text.contains(from), "{from}");
    let text = text.replacen(from, to, 1);
    let text = text.replace("\"../", &format!("\"{}/", config.display()));
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, text).expect("is written");
    node.ctl(&[
        "events",
        "apply",
        "--yes",
        file.path().to_str().expect("is text"),
    ])
}

/// Returns the reason of a refusal and the event that it names.
fn refusal<T: std::fmt::Debug>(answer: Result<T, Status>) -> (String, Option<u64>) {
    let info = answer.expect_err("is refused").get_details_error_info();
    let info = info.expect("has a reason");
    let event = info.metadata.get("event_id").and_then(|id| id.parse().ok());
    (info.reason, event)
}

#[test]
fn a_file_with_a_fault_makes_no_event_and_a_good_one_may_be_repeated() {
    let node = Node::start(|_| {});
    for (change, words) in [
        (("\"Brahms\"", "\"Haydn\""), "twice"),
        (("2083-12-18", "2020-12-18"), "starts_at is in the past"),
        (
            ("2083-12-18T19:30:00+01:00", "2083-12-18T19:30:00"),
            "offset",
        ),
        (("open = true", "event = 7"), "in each [[season]] table"),
    ] {
        let said = apply(&node, change).expect_err(words);
        assert!(said.contains(words), "{said}");
    }
    let listed = node.ctl(&["events", "list"]).expect("lists");
    assert_eq!(listed["events"].as_array().map(Vec::len), Some(1));

    let made = apply(&node, ("", "")).expect("is made");
    let again = apply(&node, ("buyer_limit = 6", "buyer_limit = 4")).expect("is changed");
    assert_eq!(made["event_ids"], again["event_ids"]);
    let changes = &again["events"][3]["changes"];
    assert_eq!(changes.as_array().map(Vec::len), Some(1), "{again}");
}

#[tokio::test]
async fn a_partner_holds_buys_reads_and_cancels_a_season_as_one() {
    let node = Node::start(|_| {});
    let made = apply(&node, ("", "")).expect("is made");
    let events: Vec<u64> = serde_json::from_value(made["event_ids"].clone()).expect("numbers");
    let (event_id, others) = (events[0], events[1..].to_vec());
    let mut seasons = SeasonServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut sales = SalesServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut keys = node.keys(1);
    let mut id = || Bytes::copy_from_slice(&keys.make());
    let counts = || {
        let seats = events
            .iter()
            .map(|event| node.api().event(*event).expect("is there").seats);
        seats
            .map(|seats| (seats.held, seats.sold))
            .collect::<Vec<_>>()
    };
    let one = |event_id, idempotency_key, seat| pb::PlaceHoldRequest {
        event_id,
        idempotency_key,
        lines: vec![pb::HoldLine {
            line: Some(Line::Seats(pb::ChosenSeats {
                seats: vec![pb::SeatRef { section: 0, seat }],
            })),
            tickets: Vec::new(),
        }],
        member: "season".into(),
        ..Default::default()
    };
    let all = |hold, others: &[u64]| pb::HoldSeasonRequest {
        hold: Some(hold),
        other_event_ids: others.to_vec(),
    };
    let named = |reason: &str, event| (reason.to_owned(), Some(event));

    // One event has given the seat away: no hold stays, and a retry does not bring them back.
    let single = sales
        .place_hold(one(events[2], id(), 0))
        .await
        .expect("holds");
    let taken = all(one(event_id, id(), 0), &others);
    let refused = refusal(seasons.hold_season(taken.clone()).await);
    assert_eq!(refused, named("SEAT_TAKEN", events[2]));
    let release = |event_id, idempotency_key, hold_id| pb::ReleaseHoldRequest {
        event_id,
        idempotency_key,
        hold_id,
    };
    let single = release(events[2], id(), single.into_inner().hold_id);
    sales.release_hold(single).await.expect("releases");
    assert!(seasons.hold_season(taken).await.is_err());
    let dear = pb::PlaceHoldRequest {
        total_max: Some(17_999),
        ..one(event_id, id(), 1)
    };
    assert_eq!(
        refusal(seasons.hold_season(all(dear, &others)).await).0,
        "PRICE_ABOVE_MAXIMUM"
    );
    for (others, reason) in [
        (&[][..], "BAD_REQUEST"),
        (&[event_id], "BAD_REQUEST"),
        (&[5], "UNKNOWN_EVENT"),
    ] {
        let asked = all(one(event_id, id(), 1), others);
        assert_eq!(refusal(seasons.hold_season(asked).await).0, reason);
    }
    // The node's own event has another plan, with seats in its section 1 too.
    let mut elsewhere = one(event_id, id(), 0);
    let seats = vec![pb::SeatRef {
        section: 1,
        seat: 0,
    }];
    elsewhere.lines[0].line = Some(Line::Seats(pb::ChosenSeats { seats }));
    let refused = refusal(seasons.hold_season(all(elsewhere, &[node.event])).await);
    assert_eq!(refused, named("SEASON_SEATS_DIFFER", node.event));
    assert_eq!(counts(), [(0, 0); 4]);

    // One hold is released before the purchase.
    let confirm = |idempotency_key, hold_id| pb::ConfirmSeasonRequest {
        event_id,
        idempotency_key,
        hold_id,
        other_event_ids: others.clone(),
        order_id: Bytes::new(),
        payment_reference: "cash".into(),
        ..Default::default()
    };
    let get = |event_id, order_id| pb::GetSeasonRequest {
        event_id,
        order_id,
        with_orders: true,
    };
    let (hold_id, order_id) = (id(), id());
    let asked = all(one(event_id, hold_id.clone(), 0), &others);
    seasons.hold_season(asked).await.expect("holds");
    let last = release(events[3], id(), hold_id.clone());
    sales.release_hold(last).await.expect("releases");
    for _ in 0..2 {
        let refused = seasons.confirm_season(confirm(order_id.clone(), hold_id.clone()));
        assert_eq!(refusal(refused.await), named("HOLD_RELEASED", events[3]));
    }
    let seen = seasons
        .get_season(get(event_id, order_id))
        .await
        .expect("reads");
    assert_eq!(seen.get_ref().state(), SeasonState::Refused);
    assert_eq!(counts(), [(1, 0), (1, 0), (1, 0), (0, 0)]);
    let rest = pb::ReleaseSeasonRequest {
        event_id,
        idempotency_key: id(),
        hold_id,
        other_event_ids: others.clone(),
    };
    seasons.release_season(rest).await.expect("releases");
    assert_eq!(counts(), [(0, 0); 4]);

    // Nothing is in the way: four concerts at 60.00, less a quarter.
    let held = seasons
        .hold_season(all(one(event_id, id(), 0), &others))
        .await;
    let (held, order_id) = (held.expect("holds").into_inner(), id());
    assert_eq!((held.total, held.prices.len()), (18_000, 4));
    let bought = confirm(order_id.clone(), held.hold_id);
    let unpaid = pb::ConfirmSeasonRequest {
        payment_reference: String::new(),
        ..bought.clone()
    };
    let said = seasons
        .confirm_season(unpaid)
        .await
        .expect_err("is refused");
    assert!(said.message().contains("through a provider"), "{said}");
    for _ in 0..2 {
        let bought = seasons.confirm_season(bought.clone()).await.expect("buys");
        assert_eq!(bought.get_ref().seats, held.seats);
    }
    assert_eq!(counts(), [(0, 1); 4]);
    let part = pb::CancelOrderRequest {
        event_id: events[1],
        idempotency_key: id(),
        order_id: order_id.clone(),
    };
    assert_eq!(refusal(sales.cancel_order(part).await).0, "PART_OF_SEASON");
    let refused = seasons.get_season(get(events[1], order_id.clone())).await;
    assert_eq!(refusal(refused).0, "PART_OF_SEASON");

    let cancel = pb::CancelSeasonRequest {
        event_id,
        idempotency_key: id(),
        order_id: order_id.clone(),
    };
    for (season, order) in [
        (SeasonState::Sold, pb::OrderState::Paid),
        (SeasonState::Cancelled, pb::OrderState::Cancelled),
    ] {
        let seen = seasons.get_season(get(event_id, order_id.clone())).await;
        let seen = seen.expect("reads").into_inner();
        assert_eq!((seen.state(), seen.settled), (season, true));
        let parts = seen.parts.iter().flat_map(|part| &part.order);
        assert_eq!(
            parts.map(|part| part.state()).collect::<Vec<_>>(),
            [order; 4]
        );
        seasons
            .cancel_season(cancel.clone())
            .await
            .expect("cancels");
    }
    assert_eq!(counts(), [(0, 0); 4]);
}

async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let latest = Instant::now() + Duration::from_secs(60);
    while !holds().await {
        assert!(Instant::now() < latest, "never came: {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn one_payment_buys_a_season_and_each_part_goes_back_through_the_provider() {
    let bank = Provider::new().expect("has a port");
    let node = Node::start(|config| bank.configure(config));
    let bank = node.start_provider(bank);
    let made = apply(&node, ("", "")).expect("is made");
    let events: Vec<u64> = serde_json::from_value(made["event_ids"].clone()).expect("numbers");
    let (event_id, other_event_ids) = (events[0], events[1..].to_vec());
    let mut seasons = SeasonServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut payments = PaymentsServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut keys = node.keys(1);
    let [hold_id, order_id, cancel_key] = [(); 3].map(|()| Bytes::copy_from_slice(&keys.make()));
    let seats = vec![pb::SeatRef::default()];
    let hold = pb::HoldSeasonRequest {
        hold: Some(pb::PlaceHoldRequest {
            event_id,
            idempotency_key: hold_id.clone(),
            lines: vec![pb::HoldLine {
                line: Some(Line::Seats(pb::ChosenSeats { seats })),
                tickets: Vec::new(),
            }],
            ..Default::default()
        }),
        other_event_ids: other_event_ids.clone(),
    };
    seasons.hold_season(hold).await.expect("holds");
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
    for totals in [&[6_000; 3][..], &[0; 4], &[6_000, 6_000, 6_000, -1]] {
        let refused = seasons.start_season_payment(pay(totals)).await;
        assert_eq!(refusal(refused).0, "BAD_REQUEST");
    }
    let real = node.api().create_event(&new_event(
        "No trial",
        "The playhouse",
        900,
        include_bytes!("../../../config/plans/theatre.json"),
    ));
    let mut mixed = pay(&[6_000; 4]);
    mixed.other_event_ids[0] = real.expect("is made").event_id;
    let refused = seasons.start_season_payment(mixed).await;
    assert_eq!(refusal(refused).0, "BAD_REQUEST");
    let cheap = pay(&[6_000, 6_000, 4_500, 6_000]);
    let refused = refusal(seasons.start_season_payment(cheap).await);
    assert_eq!(refused, ("SEASON_PRICE_DIFFERS".into(), Some(events[2])));

    let begun = seasons.start_season_payment(pay(&[6_000; 4])).await;
    let page = begun
        .expect("begins")
        .into_inner()
        .payment
        .expect("is told");
    provider::press(&page.url).expect("pays");
    let mut stands = async || {
        let order_id = order_id.clone();
        let told = payments.get_payment(pb::GetPaymentRequest { event_id, order_id });
        told.await
            .expect("reads")
            .into_inner()
            .payment
            .expect("is told")
    };
    until("paid", async || {
        stands().await.state() == pb::PaymentState::Paid
    })
    .await;
    let sold = || -> Vec<u64> {
        let sold = |event: &u64| node.api().event(*event).expect("is there").seats.sold;
        events.iter().map(sold).collect()
    };
    assert_eq!(sold(), [1; 4]);
    let again = seasons.start_season_payment(pay(&[6_000; 4])).await;
    let again = again.expect("is remembered").into_inner().payment;
    assert_eq!(again, Some(stands().await));

    let order: String = order_id.iter().map(|byte| format!("{byte:02x}")).collect();
    let (route, why) = (
        format!("orders/{order}/take-back"),
        serde_json::json!({ "reason": "ill" }),
    );
    let taken = node.api().post::<Value>(events[2], &route, &why);
    taken.expect("is taken back");
    until("one part is refunded", async || {
        stands().await.refunded == 6_000
    })
    .await;
    let cancel = pb::CancelSeasonRequest {
        event_id,
        idempotency_key: cancel_key,
        order_id: order_id.clone(),
    };
    seasons.cancel_season(cancel).await.expect("cancels");
    until("all is refunded", async || {
        stands().await.refunded == 24_000
    })
    .await;
    let statement = bank.statement().expect("is read");
    let mut amounts: Vec<i64> = statement.iter().map(|row| row.amount).collect();
    amounts.sort_unstable();
    assert_eq!(
        (amounts, sold()),
        (vec![-18_000, -6_000, 24_000], vec![0; 4])
    );
}

#[tokio::test]
async fn no_payment_starts_if_a_later_event_is_cancelled() {
    let bank = Provider::new().expect("has a port");
    let node = Node::start(|config| bank.configure(config));
    let _bank = node.start_provider(bank);
    let made = apply(&node, ("", "")).expect("is made");
    let events: Vec<u64> = serde_json::from_value(made["event_ids"].clone()).expect("numbers");
    let mut seasons = SeasonServiceClient::with_interceptor(node.channel().await, node.bearer());
    let mut keys = node.keys(1);
    let [hold_id, order_id] = [(); 2].map(|()| Bytes::copy_from_slice(&keys.make()));
    let seats = vec![pb::SeatRef::default()];
    let hold = pb::HoldSeasonRequest {
        hold: Some(pb::PlaceHoldRequest {
            event_id: events[0],
            idempotency_key: hold_id.clone(),
            lines: vec![pb::HoldLine {
                line: Some(Line::Seats(pb::ChosenSeats { seats })),
                tickets: Vec::new(),
            }],
            ..Default::default()
        }),
        other_event_ids: vec![events[1]],
    };
    seasons.hold_season(hold).await.expect("holds");
    let later = events[1].to_string();
    let shown: Value = node.ctl(&["events", "show", &later]).expect("is known");
    let name = shown["name"].as_str().expect("has a name");
    let _: Value = node
        .ctl(&["returns", "cancel-event", &later, "--name", name])
        .expect("cancels");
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
    assert_eq!(
        refusal(refused.await),
        ("EVENT_CANCELLED".into(), Some(events[1]))
    );
}

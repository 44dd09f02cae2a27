//! The rules of selling that the server enforces for every interface, also across events and merged addresses.

use onsale_proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::HALL;
use crate::admin::matrix::fixture::{OPERA, PRICES, TestNode, best_hold, id};
use crate::support::partner::error_reason;

const TRANSFERS: &str =
    "bank_transfer = { account_holder = 'Opera', iban = 'DE89370400440532013000', pay_within = '7 days' }";

fn on_sale(node: &TestNode, prices: &str, policy: &str) -> u64 {
    let event = node.add_event(OPERA);
    node.put(&format!("/v1/events/{event}/prices"), &format!("{PRICES}{prices}"));
    node.put(&format!("/v1/events/{event}/policy"), &format!("{TRANSFERS}\n{policy}"));
    node.post(&format!("/v1/events/{event}/open"), "");
    event
}

/// Holds a ticket, and returns the request that starts its payment.
fn checkout(node: &TestNode, hold: pb::PlaceHoldRequest, mail: &str, check: pb::BuyerCheck) -> pb::StartPaymentRequest {
    let contact = pb::Contact { mail: mail.into(), buyer_check: check.into(), ..Default::default() };
    pb::StartPaymentRequest {
        event_id: hold.event_id,
        idempotency_key: id(),
        hold_id: node.hold(hold).hold_id,
        order_id: id(),
        provider: onsale_core::orders::Payment::BANK_TRANSFER.into(),
        contact: Some(contact.into()),
        ..Default::default()
    }
}

fn pay(node: &TestNode, request: &pb::StartPaymentRequest) -> Result<i64, tonic::Status> {
    let started: pb::StartPaymentResponse = node.shop_rpc("start_payment", request.clone())?;
    Ok(started.payment.unwrap().amount)
}

#[test]
fn limits_follow_a_buyer_across_a_shared_codes_events_and_merged_addresses() {
    use pb::BuyerCheck::{Unverified, Verified};
    let node = &TestNode::start();
    let rule = "rule = { id = 'friends', kind = 'set', price = 5, codes = 'FRIENDS', uses_per_buyer = 1 }";
    let [first, second] = [(); 2].map(|()| on_sale(node, rule, ""));
    node.put(&format!("/v1/events/{first}/codes/shared"), r#"{"rule": "friends", "scope": "organiser"}"#);
    let with_code = |event, mail: &str, check| {
        let hold = pb::PlaceHoldRequest { codes: vec!["FRIENDS".into()], ..best_hold(event, 1) };
        checkout(node, hold, mail, check)
    };
    let discounted = with_code(first, "ada@buyer.example", Verified);
    assert_eq!(pay(node, &discounted).unwrap(), 500);
    assert_eq!(pay(node, &with_code(second, "bob@buyer.example", Verified)).unwrap(), 500);
    let again = with_code(second, "ada+2@buyer.example", Verified);
    assert_eq!(error_reason(pay(node, &again)), "DISCOUNT_USED");
    assert!(pay(node, &again).unwrap() > 500);
    assert_eq!(error_reason(pay(node, &with_code(first, "bob@buyer.example", Unverified))), "ADDRESS_UNVERIFIED");
    assert_eq!(pay(node, &discounted).unwrap(), 500, "a repeated call is not refused");

    let limited = on_sale(node, "", "");
    node.put(&format!("/v1/events/{limited}/rules"), r#"{"buyer_limit": 1}"#);
    let buy = |mail: &str| pay(node, &checkout(node, best_hold(limited, 1), mail, Verified));
    buy("ada@buyer.example").unwrap();
    let [ada, bob] = ["ada", "bob"]
        .map(|it| node.get(&format!("/v1/customers?q={it}@buyer.example"))["customers"][0]["customer_id"].take());
    node.post(&format!("/v1/customers/{}/merge", ada.as_str().unwrap()), &json!({ "duplicate_id": bob }).to_string());
    assert_eq!(error_reason(buy("bob@buyer.example")), "LIMIT_PER_BUYER");
    buy("cy@buyer.example").unwrap();
}

#[test]
fn server_insists_on_answers_prices_and_a_future_date() {
    let node = &TestNode::start();
    let questions = "question = [{ id = 'firm', label = 'Firm' }, { id = 'diet', label = 'Diet', per = 'ticket', required = true }]";
    let event = on_sale(node, "", questions);
    let answering = |answers: &[(&str, u32)]| {
        let mut request = checkout(node, best_hold(event, 1), "ada@buyer.example", pb::BuyerCheck::Unspecified);
        request.contact.as_mut().unwrap().answers = Vec::from_iter(answers.iter().map(|(id, place)| {
            pb::QuestionAnswer { question_id: (*id).into(), place: *place, value: "x".into(), ..Default::default() }
        }));
        pay(node, &request)
    };
    assert_eq!(error_reason(answering(&[("firm", 0)])), "BAD_REQUEST");
    answering(&[("diet", 1)]).unwrap();
    // A partner that asks no questions keeps selling.
    answering(&[]).unwrap();
    let counter = format!("/v1/events/{event}/counter");
    let hold = node.post(&format!("{counter}/holds"), r#"{"lines": [{"quantity": 1}]}"#);
    let mut order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" });
    assert!(node.call("POST", &format!("{counter}/orders"), &order.to_string()).text().contains("needs an answer"));
    order["answers"] = json!([{ "question_id": "diet", "place": 1, "value": "Fish" }]);
    node.post(&format!("{counter}/orders"), &order.to_string());

    let past = node.call("POST", "/v1/events?name=Typo&dedupe=true&starts_at=2020-05-01T19:00:00Z", HALL);
    assert!(past.status == 400 && past.text().contains("is in the past"), "{}", past.text());
    let exhibition = "name = 'Museum'\n[[section]]\nname = 'Entry'\nplaces = 9\ndays = [2090-03-02]\ntimes = ['10:00']";
    let exhibition = node.post("/v1/plans/convert", exhibition)["plan"].to_string();
    node.post("/v1/events?name=Running&starts_at=2020-05-01T19:00:00Z", &exhibition);
    let unpriced = node.post("/v1/events?name=Run&dedupe=true&starts_at=2090-05-01T19:00:00Z", HALL);
    let unpriced = format!("/v1/events/{}", unpriced["event_id"]);
    node.post(&format!("{unpriced}/series"), r#"{"every": "day", "count": 2}"#);
    let launch = node.call("PATCH", &format!("{unpriced}/series"), r#"{"published": true, "state": "open"}"#);
    assert!(launch.text().contains("has no prices"), "{}", launch.text());
    assert_eq!(node.get(&unpriced)["phase"], "announced");
}

#[test]
fn real_event_is_repeated_only_in_a_named_time_zone() {
    let node = TestNode::start_with(|config| config.http.public_url = "https://office.example".into());
    let created = node.post("/v1/events?name=Aida&dedupe=true&starts_at=2090-03-01T19:30:00Z", HALL);
    let path = format!("/v1/events/{}", created["event_id"]);
    let repeat = || node.call("POST", &format!("{path}/series"), r#"{"every": "week", "count": 2, "dry_run": true}"#);
    assert!(repeat().text().contains("named time zone"), "{}", repeat().text());
    node.call_ok("PATCH", &path, r#"{"time_zone": "Etc/UTC"}"#);
    assert_eq!(repeat().status, 200);
}

#[test]
fn program_at_a_real_door_needs_a_numbers_letters() {
    let node = TestNode::start_with(|config| config.http.public_url = "https://office.example".into());
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let path = format!("/v1/events/{event}");
    let hold = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" });
    let sold = node.post(&format!("{path}/counter/orders"), &order.to_string());
    let passes = [json!("1-1"), sold["tickets"][0]["typed_number"].clone()].map(|number| {
        let scan = json!({ "gate": "north", "number": number });
        node.post(&format!("{path}/gate/redeem"), &scan.to_string())["passes"].take()
    });
    assert_eq!(passes, [false, true]);
}

#[test]
fn statement_needs_an_organiser_if_there_are_several_books() {
    let node = TestNode::start();
    for organiser in ["", "&organiser=Opera"] {
        node.post(&format!("/v1/events?name=Night&dedupe=true{organiser}"), HALL);
    }
    let statement = "Date,Amount,Currency,Reference\n2026-09-01,10.00,EUR,Tickets\n";
    let refused = node.call("POST", "/v1/bank/statements", statement);
    assert!(refused.status == 400 && refused.text().contains("name the organiser"), "{}", refused.text());
    let refused = node.call("POST", "/v1/bank/statements?organiser=Opra", statement);
    assert!(refused.status == 400 && refused.text().contains("none is named"), "{}", refused.text());
    node.post("/v1/bank/statements?organiser=&currency=EUR", statement);
    let open = |organiser: &str| node.get(&format!("/v1/bank/bookings?organiser={organiser}"))["open"].clone();
    assert_eq!([open(""), open("Opera")], [1, 0]);
}

//! Gift cards at the counter, through the HTTP API. A card is worth 50, and a ticket costs 30.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, id, id_text};
use crate::admin::members::{add_undated, join};

const OWNER: &str = "organiser=Opera&test_mode=true";

pub struct Card {
    pub code: String,
    pub number: u64,
    /// The path of the order that bought it.
    order: String,
}

pub fn add_seller(node: &TestNode) -> u64 {
    add_undated(node, "gift-card-sales", "")
}

pub fn add_card(node: &TestNode) -> Card {
    let seller = add_seller(node);
    let (order, code) = join(node, seller);
    Card {
        number: await_balance(node, &code, 5_000)["number"].as_u64().unwrap(),
        order: format!("/v1/events/{seller}/orders/{order}"),
        code,
    }
}

pub fn await_balance(node: &TestNode, code: &str, balance: i64) -> Value {
    let (path, body) = (format!("/v1/gift-cards/lookup?{OWNER}"), json!({ "code": code }).to_string());
    let card = || node.call("POST", &path, &body).json();
    crate::admin::client::until("the card has its balance", || Some(card()).filter(|it| it["balance"] == balance))
}

pub fn add_show(node: &TestNode, organiser: &str, currency: &str) -> String {
    let path = format!("/v1/events/{}", node.add_event(organiser));
    let prices = format!(
        "currency = '{currency}'\ntype = {{ id = 'adult' }}\nprices = {{ Front = 30, Middle = 30, Back = 30 }}"
    );
    node.put(&format!("{path}/prices"), &prices);
    node.post(&format!("{path}/open"), "");
    path
}

/// Sells a ticket for the card and `cash`. Returns the order's path, or `None` if the sale is refused.
pub fn spend(node: &TestNode, event: &str, code: &str, cash: i64) -> Option<String> {
    let hold = node.post(&format!("{event}/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "voucher": code, "total": cash });
    let sold = node.call("POST", &format!("{event}/counter/orders"), &order.to_string()).json();
    Some(format!("{event}/orders/{}", sold["order_id"].as_str()?))
}

#[test]
fn card_pays_in_parts_and_is_refunded_only_unspent() {
    let node = &TestNode::start();
    let Card { code, number, order } = &add_card(node);
    let [first, second] = [(); 2].map(|()| add_show(node, OPERA, "EUR"));
    let refund = |order: &str, how: &str| node.call("POST", &format!("{order}/{how}"), r#"{"reason": "ill"}"#).json();
    let block = |is_blocked: bool| {
        node.put(&format!("/v1/gift-cards/{number}/status?{OWNER}"), &json!({ "is_blocked": is_blocked }).to_string());
    };

    assert_eq!(spend(node, &add_show(node, CIRCUS, "EUR"), code, 0), None);
    assert_eq!(spend(node, &add_show(node, OPERA, "CZK"), code, 0), None);
    block(true);
    assert_eq!(spend(node, &first, code, 0), None);
    block(false);
    let whole = spend(node, &first, &code.to_lowercase(), 0).unwrap();
    assert_eq!(spend(node, &second, code, 0), None);
    node.post(&format!("{order}/tickets/1/reissue"), "");
    let (lost, details) = (code, node.get(&format!("{order}/tickets")));
    let code = details["tickets"][0]["code"].as_str().unwrap();
    await_balance(node, code, 2_000);
    assert_eq!(spend(node, &second, lost, 1_000), None);
    let partly = spend(node, &second, code, 1_000).unwrap();
    assert_eq!(refund(order, "refund")["reason"], "GIFT_CARD_SPENT");
    let quote = |terms: &str| {
        node.call("POST", &format!("{order}/counter-refund/quote"), &json!({ "terms": terms }).to_string())
    };
    await_balance(node, code, 0);
    assert_eq!(quote("full").problem_reason(), "GIFT_CARD_SPENT");
    let moved = node.call("PATCH", &first, &json!({ "organiser": CIRCUS }).to_string()).json();
    assert!(moved["detail"].as_str().unwrap().contains("gift cards"), "{moved}");

    refund(&whole, "refund");
    let new = refund(&partly, "gift-card-refund");
    await_balance(node, new["code"].as_str().unwrap(), 1_000);
    await_balance(node, code, 5_000);
    refund(order, "refund");
    await_balance(node, code, 0);
    assert_eq!(node.get(&format!("/v1/gift-cards?{OWNER}"))["liability"][0]["amount"], 1_000);
}

#[test]
fn two_cards_pay_for_one_order_and_its_receipt_shows_their_part() {
    let node = &TestNode::start();
    let (first, second, show) = (add_card(node), add_card(node), add_show(node, OPERA, "EUR"));
    let hold = node.post(&format!("{show}/counter/holds"), r#"{"lines": [{"quantity": 4}]}"#);
    let sell = |further: &[&str]| {
        let order = json!({
            "hold_id": hold["hold_id"], "payment_reference": "cash", "total": 2_000,
            "voucher": first.code, "further_gift_cards": further,
        });
        node.call("POST", &format!("{show}/counter/orders"), &order.to_string())
    };
    assert_eq!(sell(&["NOSUCHCODE12345"]).status, 400);
    assert_eq!(sell(&[first.code.as_str()]).status, 409);
    let order = format!("{show}/orders/{}", sell(&[second.code.as_str()]).json()["order_id"].as_str().unwrap());

    // Two tickets cost 60: the cash comes back first, and then the second card's money.
    node.post(&format!("{order}/refund"), r#"{"reason": "ill", "places": [3, 4]}"#);
    await_balance(node, &second.code, 4_000);
    await_balance(node, &first.code, 0);
    for view in [node.get(&order), node.get(&format!("{order}/receipt"))] {
        assert_eq!(view["paid_by_gift_cards"], 10_000);
        assert_eq!(view["refunded_to_gift_cards"], 4_000);
    }
    node.post(&format!("{order}/refund"), r#"{"reason": "ill"}"#);
    await_balance(node, &first.code, 5_000);
    await_balance(node, &second.code, 5_000);
}

#[test]
fn card_keeps_its_code_unless_somebody_receives_the_new_one() {
    let node = &TestNode::start();
    let seller = add_seller(node);
    node.admit_all(seller);
    // The counter never shows the code of a card that a partner has sold.
    let sold = id_text(&node.order(card_hold(seller)));
    let ticket = format!("/v1/events/{seller}/orders/{sold}/tickets/1");
    let refused = node.call("POST", &format!("{ticket}/reissue"), "").text();
    assert!(refused.contains("Add an email address"), "{refused}");
    let named = node.call("PUT", &format!("{ticket}/holder"), r#"{"holder": "Ada"}"#);
    assert_eq!(named.problem_reason(), "NOT_FOR_GIFT_CARDS");

    let hold =
        node.post(&format!("/v1/events/{seller}/counter/holds"), r#"{"lines": [{"quantity": 1, "section": 0}]}"#);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "email": "typo@example.org" });
    let order = node.post(&format!("/v1/events/{seller}/counter/orders"), &order.to_string());
    let customer = crate::admin::client::until("the buyer is a customer", || {
        let found = node.get("/v1/customers?organiser=Opera&q=typo@example.org");
        found["customers"][0]["customer_id"].as_str().map(str::to_owned)
    });
    node.post(&format!("/v1/customers/{customer}/correct-email"), r#"{"email": "ada@example.org"}"#);
    let after = node.get(&format!("/v1/events/{seller}/orders/{}/tickets", order["order_id"].as_str().unwrap()));
    assert!(order["tickets"][0]["code"].is_string());
    assert_eq!(after["tickets"][0]["code"], order["tickets"][0]["code"]);
}

pub fn card_hold(event_id: u64) -> pb::PlaceHoldRequest {
    let line = pb::hold_line::Line::GeneralAdmission(pb::GeneralAdmission { section: 0, quantity: 1 });
    let lines = vec![pb::HoldLine { line: Some(line), ..Default::default() }];
    pb::PlaceHoldRequest { event_id, idempotency_key: id(), lines, ..Default::default() }
}

#[test]
fn new_gift_cards_and_memberships_cannot_be_passed_on() {
    let node = &TestNode::start();
    for event in [add_seller(node), crate::admin::members::add_plan(node)] {
        assert_eq!(node.get(&format!("/v1/events/{event}/terms"))["policy"]["values"]["transfer"], "none");
    }
}

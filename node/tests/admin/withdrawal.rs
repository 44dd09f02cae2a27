//! The right of withdrawal and the accepted terms, as a shop, its buyers and staff see them. A card costs 50.

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use serde_json::json;
use tonic_types::StatusExt as _;

use crate::admin::client::until;
use crate::admin::gift_cards::{add_seller, add_show, await_balance, card_hold, spend};
use crate::admin::matrix::fixture::{OPERA, TestNode, best_hold, id, id_text};
use crate::admin::members::add_plan;

/// Buys a card in a partner's shop, and returns the order's ID.
pub fn buy(node: &TestNode, event_id: u64) -> Bytes {
    node.admit_all(event_id);
    node.order(card_hold(event_id))
}

pub fn set_profile(node: &TestNode, country: &str, terms: &str) {
    let profile = json!({ "country": country, "texts": { "en": { "terms": terms } } });
    node.put(&format!("/v1/profile?organiser={OPERA}"), &profile.to_string());
    // An order in the same millisecond as the next change would get that change's terms.
    std::thread::sleep(std::time::Duration::from_millis(5));
}

pub fn terms(node: &TestNode, event_id: u64, order_id: &Bytes) -> pb::GetTermsResponse {
    node.shop_rpc("get_terms", pb::GetTermsRequest { event_id, order_id: order_id.clone(), ..Default::default() })
        .unwrap()
}

/// Returns the response, or the reason of the refusal.
pub fn withdraw(node: &TestNode, request: pb::WithdrawOrderRequest) -> Result<pb::WithdrawOrderResponse, String> {
    node.shop_rpc("withdraw_order", request).map_err(|status| status.get_details_error_info().unwrap().reason)
}

pub fn request(event_id: u64, order_id: &Bytes) -> pb::WithdrawOrderRequest {
    pb::WithdrawOrderRequest { event_id, order_id: order_id.clone(), ..Default::default() }
}

/// Waits for the preview of an event's email that contains `words`, and returns it.
pub fn email_with(node: &TestNode, event_id: u64, words: &str) -> String {
    let path = format!("/v1/events/{event_id}/emails");
    until(&format!("an email says {words:?}"), || {
        let list = node.get(&path);
        let emails = list["emails"].as_array().unwrap().iter();
        let mut texts = emails.map(|it| node.call("GET", &format!("{path}/{}", it["sequence"]), "").text().to_string());
        texts.find(|text| text.contains(words))
    })
}

#[test]
fn buyers_in_the_eu_withdraw_from_memberships_and_from_what_is_left_on_gift_cards() {
    let node = &TestNode::start();
    set_profile(node, "CH", "");
    let plan = add_plan(node);
    let swiss = buy(node, plan);
    std::thread::sleep(std::time::Duration::from_millis(5));
    set_profile(node, "DE", "No dogs.");
    assert_eq!(terms(node, plan, &swiss).withdraw_until_ms, None);
    assert_eq!(withdraw(node, request(plan, &swiss)).unwrap_err(), "NOT_RETURNABLE");
    assert_eq!(terms(node, plan, &Bytes::new()).withdrawal_days, 14);

    let show = node.add_event(OPERA);
    node.put_on_sale(show);
    let ticket = node.order(best_hold(show, 1));
    assert_eq!(terms(node, show, &ticket).withdrawal_days, 0);
    assert_eq!(withdraw(node, request(show, &ticket)).unwrap_err(), "NOT_RETURNABLE");

    let member = buy(node, plan);
    let contact = Some(pb::Contact { mail: "ada@buyer.example".into(), ..Default::default() });
    let order_id = member.clone();
    let describe =
        pb::DescribeOrderRequest { event_id: plan, idempotency_key: id(), order_id, contact, ..Default::default() };
    node.shop_send("describe_order", describe).unwrap();
    let confirmation = email_with(node, plan, "right to withdraw");
    assert!(confirmation.contains("terms of sale for your order are attached") && !confirmation.contains("No refund"));
    assert!(terms(node, plan, &member).withdraw_until_ms.is_some());
    let quote = withdraw(node, pb::WithdrawOrderRequest { dry_run: true, ..request(plan, &member) }).unwrap();
    assert_eq!((quote.refund, quote.withdrawn_at_ms), (5_000, None));
    let done = withdraw(node, request(plan, &member)).unwrap();
    assert!(done.refund == 5_000 && done.withdrawn_at_ms.is_some());
    assert_eq!(withdraw(node, request(plan, &member)), Ok(done));
    email_with(node, plan, "Your withdrawal was received");

    let seller = add_seller(node);
    let card = buy(node, seller);
    let get = pb::GetTicketsRequest { event_id: seller, order_id: card.clone(), ..Default::default() };
    let tickets: pb::GetTicketsResponse = node.shop_rpc("get_tickets", get).unwrap();
    let code = &tickets.tickets[0].gift_card_code;
    await_balance(node, code, 5_000);
    let bought = spend(node, &add_show(node, OPERA, "EUR"), code, 0).unwrap();
    await_balance(node, code, 2_000);
    let billing = r#"{"name": "Ada", "email": "ada@buyer.example", "billing_address": "Firm"}"#;
    node.call_ok("PATCH", &format!("/v1/events/{seller}/orders/{}/contact", id_text(&card)), billing);
    let stale = pb::WithdrawOrderRequest { refund_least: 5_000, ..request(seller, &card) };
    assert_eq!(withdraw(node, stale).unwrap_err(), "REFUND_TOO_SMALL");
    let done = withdraw(node, request(seller, &card)).unwrap();
    assert_eq!((done.refund, done.kept), (2_000, 3_000));
    await_balance(node, code, 0);
    let order = node.get(&format!("/v1/events/{seller}/orders/{}", id_text(&card)));
    assert_eq!(order["reversals"][0]["reason"], "withdrawn");
    let get = pb::GetInvoicesRequest { event_id: seller, order_id: card.clone(), ..Default::default() };
    let filed: pb::GetInvoicesResponse = node.shop_rpc("get_invoices", get).unwrap();
    let credited = filed.invoices[1].lines.iter().map(|it| (it.kind.as_str(), it.product.as_str(), it.amount));
    assert_eq!(Vec::from_iter(credited), [("ticket", "gift_card", 5_000), ("retained", "gift_card", -3_000)]);
    // What was spent is still paid for, so a refund of it returns to the card.
    node.post(&format!("{bought}/refund"), r#"{"reason": "ill"}"#);
    await_balance(node, code, 3_000);
}

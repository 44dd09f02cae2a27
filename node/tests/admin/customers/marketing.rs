//! Consent to marketing and tags, from a partner's checkout to the staff's API.

use onsale_proto::channel::v1 as pb;
use pb::ConsentState::{Active, Ended, Unconfirmed, Unspecified};

use super::*;
use crate::admin::client::until;
use crate::admin::matrix::fixture::{best_hold, id, id_text};

const WORDING: &str = "Send me <news> from the Opera.";
const TAGS: &str = "/v1/customer-tags?organiser=Opera";

/// Buys a ticket with the box ticked. Returns the order, and the token in its email.
fn opt_in(node: &TestNode, event_id: u64, mail: &str) -> (bytes::Bytes, String) {
    let order_id = node.order(best_hold(event_id, 1));
    let contact = Some(pb::Contact {
        mail: mail.into(),
        order_url: "https://shop.example/order/1".into(),
        opt_in: Some(pb::OptIn { organiser: OPERA.into(), wording: WORDING.into() }),
        ..Default::default()
    });
    let request = pb::DescribeOrderRequest {
        event_id,
        idempotency_key: id(),
        order_id: order_id.clone(),
        contact,
        ..Default::default()
    };
    node.shop_send("describe_order", request).unwrap();
    let token = until("the email asks for a confirmation", || {
        let files = std::fs::read_dir(env!("CARGO_TARGET_TMPDIR")).ok()?.flatten();
        let mut texts = files.filter_map(|it| std::fs::read_to_string(it.path()).ok());
        let text = texts.find(|it| it.contains(&id_text(&order_id)))?;
        let (_, rest) = text.split_once("https://shop.example/subscribe/")?;
        Some(rest.split_once("?lang=en")?.0.to_owned())
    });
    (order_id, token)
}

fn confirm(node: &TestNode, token: &str, dry_run: bool) -> pb::Consent {
    let request = pb::ConfirmConsentRequest { token: token.into(), dry_run };
    let response: pb::ConfirmConsentResponse = node.shop_rpc("confirm_consent", request).unwrap();
    response.consent.unwrap_or_default()
}

fn subscribers(node: &TestNode) -> Value {
    node.get(TAGS)["subscribers"].take()
}

#[test]
fn consent_and_tags_follow_their_customer() {
    let mut node = TestNode::start();
    consent_lasts_from_confirmation_to_withdrawal_or_erasure(&node);
    tags_follow_purchases_and_are_hidden_from_others(&mut node);
    rules_follow_a_renamed_product(&node);
}

#[test]
fn campaign_needs_a_postal_address_and_skips_a_refused_one() {
    let mut node = TestNode::start();
    let event = open_event(&node, OPERA);
    let (order, token) = opt_in(&node, event, "gone@buyer.example");
    confirm(&node, &token, false);
    let (_, token) = opt_in(&node, event, "ada@buyer.example");
    confirm(&node, &token, false);
    let smtp = onsale_mocks::smtp::Smtp::start();
    node.put("/v1/mail-server?organiser=Opera", &smtp.settings().to_string());
    let (_, key) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let mut campaign = json!({ "audience": { "subscribers": true }, "texts": [{ "subject": "News", "body": "Hi" }] });
    assert!(node.call_as(&key, "POST", "/v1/mailings", &campaign.to_string()).text().contains("postal address"));

    campaign = crate::admin::mailings::campaign(&node);
    campaign["send_at"].take();
    for failed in [1, 0] {
        node.post("/v1/mailings", &campaign.to_string());
        let sent = until("the campaign is sent", || {
            Some(node.get("/v1/mailings?organiser=Opera")["mailings"][0].take()).filter(|it| it["state"] == "sent")
        });
        assert_eq!((&sent["sent"], &sent["failed"]), (&json!(1), &json!(failed)));
    }
    assert!(!node.call("GET", "/v1/subscribers/export?organiser=Opera", "").text().contains("gone@"));
    let timeline = node.get(&format!("/v1/events/{event}/orders/{}/timeline", id_text(&order)));
    assert_eq!(timeline["is_address_suppressed"], true);
}

fn rules_follow_a_renamed_product(node: &TestNode) {
    let plan = |name: &str| crate::admin::revision::sketch(&[format!("name = '{name}'; places = 5").as_str()]);
    let event = node.post("/v1/events?name=Fair&organiser=Fair", &plan("Pit").to_string())["event_id"].take();
    let tags = "/v1/customer-tags?organiser=Fair";
    let rules = json!([{ "event_id": event, "product": "PIT" }, { "product": "Pit" }]);
    node.post(tags, &json!({ "name": "Dancers", "rules": rules }).to_string());
    let revision = json!({ "plan": plan("Floor"), "renames": { "Pit": "Floor" } });
    node.post(&format!("/v1/events/{event}/plan/revisions"), &revision.to_string());
    let rules = node.get(tags)["tags"][0]["rules"].take();
    assert_eq!([&rules[0]["product"], &rules[1]["product"], &rules[2]["product"]], ["Floor", "Pit", "Floor"]);
}

fn consent_lasts_from_confirmation_to_withdrawal_or_erasure(node: &TestNode) {
    let (event, mail) = (open_event(node, OPERA), "zoe@buyer.example");
    let [(_, first), (_, unused)] = [(); 2].map(|()| opt_in(node, event, mail));
    assert_eq!((confirm(node, &first, true).state(), subscribers(node)), (Unconfirmed, json!(0)));
    let token = confirm(node, &first, false).withdrawal_token;
    let path = format!("/v1/customers/{}", sell(node, event, mail));
    assert_eq!(node.get(&path)["marketing"]["consents"][0]["wording"], WORDING);
    let export = node.call("GET", "/v1/subscribers/export?organiser=Opera", "");
    assert!(export.text().contains(&format!("https://shop.example/unsubscribe/{token}")));
    for (dry_run, left) in [(true, 1), (false, 0), (false, 0)] {
        let request = pb::WithdrawConsentRequest { token: token.clone(), dry_run };
        node.shop_send("withdraw_consent", request).unwrap();
        assert_eq!(subscribers(node), left);
    }
    assert_eq!([&first, &unused].map(|it| confirm(node, it, false).state()), [Ended; 2]);
    let (_, later) = opt_in(node, event, mail);
    assert_eq!(confirm(node, &later, false).state(), Active);

    // The consent stays with the organiser that it named, which no longer has any event.
    node.call_ok("PATCH", &format!("/v1/events/{event}"), r#"{"organiser": "Circus"}"#);
    assert_eq!(confirm(node, &later, false).state(), Unspecified);
    assert_eq!(node.get("/v1/customer-tags?organiser=Circus")["subscribers"], 0);
    assert_eq!(node.get(&path)["email"], mail);
    assert_eq!(node.get("/v1/customers?subscribed=true")["customers"][0]["email"], mail);
    assert_eq!(len(&node.post(&format!("{path}/export"), "")["entries"]), 2);
    assert_eq!(node.post("/v1/subjects/erase", &json!({ "email": mail }).to_string())["erased"], 6);
    assert_eq!((subscribers(node), node.call("GET", &path, "").status), (json!(0), 404));
}

fn tags_follow_purchases_and_are_hidden_from_others(node: &mut TestNode) {
    let (event_id, mail) = (open_event(node, OPERA), "ada@buyer.example");
    let (order_id, token) = opt_in(node, event_id, mail);
    assert_eq!(confirm(node, &token, false).state(), Active);
    let id = sell(node, open_event(node, OPERA), mail);
    let path = format!("/v1/customers/{id}");
    let create =
        |name: &str, rule: Value| node.call("POST", TAGS, &json!({ "name": name, "rules": [rule] }).to_string()).status;
    assert!(create("Aida fans", json!({ "event_id": event_id, "ticket_type": " Adult" })) < 300);
    assert!(create("Drivers", json!({ "product": "Parking" })) < 300);
    assert_eq!(create("AIDA  Fans", json!({})), 400);
    assert_eq!(create("Other", json!({ "event_id": open_event(node, CIRCUS) })), 400);
    sell(node, event_id, "bob@buyer.example");
    let counts = || {
        let tags = node.get(TAGS)["tags"].take();
        json!([tags[0]["customers"], tags[0]["subscribers"], tags[1]["customers"]])
    };
    assert_eq!(counts(), json!([2, 1, 0]));
    let cancel = pb::CancelOrderRequest { event_id, idempotency_key: self::id(), order_id, ..Default::default() };
    node.shop_send("cancel_order", cancel).unwrap();
    node.post(&format!("{path}/tags"), r#"{"add": ["drivers "]}"#);
    assert_eq!(counts(), json!([1, 0, 1]));

    // A new address gets the tags, but not the consent.
    node.post(&format!("{path}/correct-email"), r#"{"email": "ada@new.example"}"#);
    assert_eq!(node.get("/v1/customers?tag=DRIVERS")["customers"][0]["customer_id"], id);
    assert_eq!((confirm(node, &token, false).state(), subscribers(node)), (Unspecified, json!(0)));

    let (_, agent) =
        node.add_key(json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": false }));
    let (_, circus) = node.add_key(json!({ "role": "organiser", "organiser": CIRCUS }));
    for key in [agent, circus] {
        let get = |path: &str| node.call_as(&key, "GET", path, "").json();
        assert_eq!(get("/v1/customer-tags")["tags"], json!([]));
        assert_eq!(get("/v1/customers?tag=drivers")["customers"], json!([]));
        assert_eq!(get(&path)["marketing"], Value::Null);
    }
}

//! Memberships and gift cards are sold like events, but no list or count takes them for one.

use onsale_proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::client::until;
use crate::admin::gift_cards::add_seller;
use crate::admin::matrix::fixture::{OPERA, TestNode};
use crate::admin::members::{TERMS, add_undated, join};

#[test]
fn only_events_are_listed_and_counted() {
    let node = &TestNode::start();
    let (event, cards) = (node.add_event(OPERA), add_seller(node));
    let plan = add_undated(node, "membership-plan", TERMS);
    let listed = |query: &str| {
        let page = node.get(&format!("/v1/catalogue{query}"));
        let ids = page["events"].as_array().unwrap().iter().map(|it| it["event_id"].as_u64().unwrap());
        let ids = Vec::from_iter(ids);
        [event, cards, plan].map(|id| ids.contains(&id))
    };
    assert_eq!(listed(""), [true, false, false]);
    assert_eq!(listed("?sale_kind=gift_cards"), [false, true, false]);
    assert_eq!(listed("?q=Friends"), [false, true, true]);
    assert_eq!(listed("?all_sale_kinds=true"), [true; 3]);
    assert_eq!(node.get(&format!("/v1/events/{event}"))["sale_kind"], "event");

    // A gift card becomes revenue only when it is spent.
    for (id, name, product, kind, column) in [
        (cards, "gift_cards", "gift_card", pb::SaleKind::GiftCards, "voucher_change"),
        (plan, "membership", "membership", pb::SaleKind::Membership, "gross"),
    ] {
        let path = format!("/v1/events/{id}");
        assert_eq!(node.get(&path)["sale_kind"], name);
        assert_eq!(node.get(&format!("{path}/products"))["products"][0]["kind"], product);
        let request = pb::SearchEventsRequest { event_ids: vec![id], ..Default::default() };
        let found: pb::SearchEventsResponse = node.shop_rpc("search_events", request).unwrap();
        assert_eq!(found.events[0].sale_kind(), kind);

        let moved = node.call("POST", &format!("{path}/plan/moves"), r#"{"preview": true}"#).json();
        assert_eq!(moved["status"], 409, "{moved}");

        join(node, id);
        let report = node.get(&format!("/v1/reports/accounting?events={id}&test_mode=true"));
        let columns = report["columns"].as_array().unwrap();
        let cell = |name: &str| &report["rows"][0][columns.iter().position(|it| it["name"] == name).unwrap()];
        assert_eq!([cell("tickets"), cell(column)], [&json!(0), &json!("50.00")]);
    }

    // One person has bought both cards.
    let history = until("the customer has both orders", || {
        let found = node.get(&format!("/v1/customers?organiser={OPERA}"));
        let customer = node.get(&format!("/v1/customers/{}", found["customers"][0]["customer_id"].as_str()?));
        customer["history"].as_array().filter(|lines| lines.len() == 2).cloned()
    });
    assert!(history.iter().all(|line| line["tickets"] == 0), "{history:?}");
    let returning = until("the buyers are ranked", || {
        let reply = node.call("GET", "/v1/reports/returning-buyers", "");
        (reply.status == 200).then(|| reply.json()["rows"].take())
    });
    assert_eq!(returning, json!([]));

    let as_plan = node.call("PUT", &format!("/v1/events/{}/membership-plan", add_seller(node)), TERMS).json();
    assert_eq!(as_plan["status"], 409, "gift cards cannot become a membership");
}

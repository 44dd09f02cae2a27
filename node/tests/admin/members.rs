//! Memberships at the counter and the door, through the HTTP API.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode};

pub const TERMS: &str = r#"{"class": "club", "months": 12, "tickets_per_event": 2, "enters_all": true}"#;
const PRICES: &str = "currency = 'EUR'
type = [{ id = 'adult' }, { id = 'member', members = 'club' }]
prices = { Front = { adult = 30, member = 18 }, Middle = { adult = 30, member = 18 }, Back = { adult = 30, member = 18 } }";

/// Returns the ID of a new plan that is on sale.
pub fn add_plan(node: &TestNode) -> u64 {
    add_undated(node, "membership-plan", TERMS)
}

/// Creates an event whose tickets cost 50, puts `body` to its `setting`, and opens it.
pub fn add_undated(node: &TestNode, setting: &str, body: &str) -> u64 {
    let position = json!({ "x": 0, "y": 0 });
    let size = json!({ "width": 600, "height": 400 });
    let text = json!({ "position": position, "text": "Card [standing 100: Card]" });
    let area = json!({ "shape": "rectangle", "rectangle": size, "rotation": 0, "position": position, "text": text });
    let zone = json!({ "name": "Card", "position": position, "rows": [], "areas": [area] });
    let layout = json!({ "name": "Card", "size": size, "categories": [{ "name": "Card" }], "zones": [zone] });
    let created = node.post("/v1/events?name=Friends&test_mode=true&dedupe=true&organiser=Opera", &layout.to_string());
    let path = format!("/v1/events/{}", created["event_id"]);
    node.put(&format!("{path}/prices"), "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Card = 50 }");
    node.put(&format!("{path}/policy"), "[returns]");
    node.put(&format!("{path}/{setting}"), body);
    node.post(&format!("{path}/open"), "");
    created["event_id"].as_u64().unwrap()
}

/// Sells a card at the counter, and returns its order's ID and its code.
pub fn join(node: &TestNode, plan: u64) -> (String, String) {
    let path = format!("/v1/events/{plan}/counter");
    let hold = node.post(&format!("{path}/holds"), r#"{"lines": [{"section": 0, "quantity": 1}]}"#);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "name": "Ada Byron", "email": "ada@buyer.example" });
    let sold = node.post(&format!("{path}/orders"), &order.to_string());
    (text(&sold["order_id"]), text(&sold["tickets"][0]["code"]))
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().into()
}

/// Returns the reason of a refusal, or an empty text.
fn scan(node: &TestNode, event: u64, code: &str) -> String {
    let body = json!({ "gate": "north", "code": code }).to_string();
    text(&node.post(&format!("/v1/events/{event}/gate/redeem"), &body)["reason"])
}

#[test]
fn card_gives_limited_benefits_until_it_is_replaced_ended_or_refunded() {
    let node = &TestNode::start();
    let (plan, event) = (add_plan(node), node.add_event(OPERA));
    node.put(&format!("/v1/events/{event}/prices"), PRICES);
    node.post(&format!("/v1/events/{event}/open"), "");
    let (order, code) = join(node, plan);
    let order = format!("/v1/events/{plan}/orders/{order}");
    let hold = |member: Option<&str>| {
        let body = json!({ "member": member, "lines": [{ "quantity": 2, "ticket_type": "member" }] });
        node.call("POST", &format!("/v1/events/{event}/counter/holds"), &body.to_string()).json()
    };
    let found = || node.post(&format!("/v1/events/{event}/counter/members"), r#"{"q": "byron"}"#)["matches"][0].clone();

    assert_eq!(hold(None)["reason"], "TICKET_TYPE_FOR_OTHERS");
    assert_eq!(found()["ticket_types"], json!(["member"]));
    assert_eq!(hold(Some(&code))["price"]["total"], 3_600);
    assert_eq!(found()["tickets_left"], 0);
    assert_eq!(hold(Some(&code))["status"], 400);

    let real = node.post("/v1/events?name=Real&dedupe=true&organiser=Opera", crate::admin::HALL);
    assert_eq!(scan(node, real["event_id"].as_u64().unwrap(), &code), "product");
    assert_eq!(scan(node, node.add_event(CIRCUS), &code), "invalid");
    assert_eq!(scan(node, event, "1-1"), "invalid");
    let lounge = node.add_event(OPERA);
    node.put_on_sale(lounge);
    node.put(
        &format!("/v1/events/{lounge}/policy"),
        "entry = [{ doors = 'south' }, { doors = 'north', types = 'adult' }]",
    );
    assert_eq!(scan(node, lounge, &code), "product");
    assert_eq!([(); 2].map(|()| scan(node, event, &code)), ["", "already_redeemed"]);
    assert_eq!(node.get(&format!("/v1/events/{event}/gate"))["cards_inside"], 1);
    let terms = TERMS.replace('}', r#", "needs_place": false}"#);
    node.put(&format!("/v1/events/{plan}/membership-plan"), &terms);
    node.put(&format!("/v1/events/{plan}/membership-plan"), TERMS);
    let mut listed = node.get(&format!("/v1/events/{plan}/unsafe-settings"));
    let fix = listed["settings"][0]["fix"].take();
    node.put(&text(&fix["path"]), &fix["body"].to_string());
    assert_eq!(node.get("/v1/membership-plans")["plans"][0]["terms"]["needs_place"], true);
    for (change, reason) in [
        (r#"{"is_ended": true}"#, "canceled"),
        (r#"{"is_ended": false, "valid_from": "2020-01-01", "valid_until": "2020-12-31"}"#, "invalid_time"),
    ] {
        node.call_ok("PATCH", &format!("{order}/tickets/1/membership"), change);
        assert_eq!([event, plan].map(|door| scan(node, door, &code)), [reason; 2]);
    }
    node.post(&format!("{order}/tickets/1/reissue"), "");
    assert_eq!(scan(node, event, &code), "revoked");
    node.post(&format!("{order}/refund"), r#"{"reason": "moved"}"#);
    assert_eq!((scan(node, event, &code).as_str(), found()), ("canceled", Value::Null));
}

#[test]
fn second_sale_renews_a_card_and_the_shop_reads_its_terms() {
    let node = &TestNode::start();
    let event_id = add_plan(node);
    let [(order, _), _] = [(); 2].map(|()| join(node, event_id));
    let printed = node.get(&format!("/v1/events/{event_id}/orders/{order}/tickets"));
    assert_eq!(printed["tickets"][0]["holder"], "Ada Byron");
    let cards = node.get(&format!("/v1/events/{event_id}/members"))["members"].take();
    assert_eq!([&cards[0]["status"], &cards[1]["status"]], ["upcoming", "active"]);
    assert!(text(&cards[0]["valid_from"]) > text(&cards[1]["valid_until"]));

    let request = pb::GetOfferRequest { event_id, ..Default::default() };
    let terms =
        || node.shop_rpc::<pb::GetOfferResponse>("get_offer", request.clone()).unwrap().offer.unwrap().membership;
    let expected = pb::MembershipTerms { months: 12, tickets_per_event: 2, enters_all: true, ..Default::default() };
    assert_eq!(terms(), Some(expected));
    let past = TERMS.replace(r#""months": 12"#, r#""valid_from": "2020-01-01", "valid_until": "2020-12-31""#);
    node.put(&format!("/v1/events/{event_id}/membership-plan"), &past);
    assert!(terms().unwrap().is_over);
}

#[test]
fn invoice_and_credit_note_name_the_membership_and_its_period() {
    let node = &TestNode::start();
    let seller = r#"{"name": "Opera", "address": "1 Old Street", "vat_number": "DE111111111"}"#;
    node.put("/v1/profile?organiser=Opera", seller);
    let plan = add_plan(node);
    let order = format!("/v1/events/{plan}/orders/{}", join(node, plan).0);
    let last_day = text(&node.get(&format!("/v1/events/{plan}/members"))["members"][0]["valid_until"]);
    node.call_ok("PATCH", &format!("{order}/contact"), r#"{"billing_address": "Firm, 2 High Street"}"#);
    node.get(&format!("{order}/invoices"));
    node.post(&format!("{order}/refund"), r#"{"reason": "moved"}"#);

    let listed = node.get(&format!("{order}/invoices"));
    for (index, root) in ["<Invoice ", "<CreditNote "].into_iter().enumerate() {
        let id = text(&listed["invoices"][index]["invoice_id"]);
        let xml = node.call("GET", &format!("{order}/invoices/{id}/xml"), "").text();
        assert!(xml.contains(root) && xml.contains("<cbc:Name>Membership ("), "{xml}");
        assert!(xml.contains(&format!("<cbc:EndDate>{last_day}<")), "{xml}");
    }
}

#[test]
fn imported_members_follow_their_customers() {
    let node = &TestNode::start();
    let (plan, event) = (add_plan(node), node.add_event(OPERA));
    let path = format!("/v1/events/{plan}/members");
    let file = "Member No;First name;Surname;E-mail;Last day;Status;Card number\n\
        7;Ada;Byron;ada@buyer.example;31/12/2090;Current;88001\n\
        8;Bob;Lee;bob@buyer.example;01/02/2020;Active;88002\n\
        9;Cy;Old;;;Lapsed;\n";
    let import = |file: &str| node.post(&format!("{path}/import"), file)["added"].take();
    assert_eq!([import(file), import(file)], [2, 0]);
    let wrong = format!("{}10;Di;New;di@buyer.example;31/12/2090;Current;88003\n", file.replace("2020", "2090"));
    let wrong = text(&node.post(&format!("{path}/import"), &wrong)["import_id"]);
    let undone = node.post(&format!("/v1/events/{plan}/imports/{wrong}/undo"), "");
    assert_eq!(undone["undo_note"], Value::Null);
    assert_eq!(scan(node, event, "88002"), "invalid_time");
    let exported = node.call("GET", &format!("{path}/export"), "").text().to_string();
    assert_eq!(import(&exported), 0);
    assert_eq!(import(&exported.replace("2020-", "2021-")), 1);
    assert_eq!(import(&file.replace("2020", "2090")), 1);
    assert_eq!(scan(node, event, "88002"), "");

    let [ada, bob] = ["ada", "bob"]
        .map(|name| text(&node.get(&format!("/v1/customers?q={name}@buyer.example"))["customers"][0]["customer_id"]));
    let customer = format!("/v1/customers/{ada}");
    node.post(&format!("{customer}/merge"), &json!({ "duplicate_id": bob }).to_string());
    node.post(&format!("{customer}/correct-email"), r#"{"email": "new@buyer.example"}"#);
    let last = node.get(&customer)["memberships"][1].take();
    assert_eq!([&last["email"], &last["valid_until"]], ["new@buyer.example", "2090-02-01"]);
    node.post(&format!("{customer}/erase"), "");
    import(file);
    assert_eq!(node.get(&format!("{path}?q=example"))["members"], json!([]));
}

#[test]
fn member_search_prefers_whole_words_and_numbers_to_parts() {
    let node = &TestNode::start();
    let path = format!("/v1/events/{}/members", add_plan(node));
    let file = "Member No;First name;Surname;E-mail;Last day\n\
        7;Ann;Byron;byron@buyer.example;31/12/2090\n\
        17;Anna;Müller;anna@buyer.example;31/12/2090\n\
        27;Bob;Byron;bob@buyer.example;31/12/2090\n";
    assert_eq!(node.post(&format!("{path}/import"), file)["added"], 3);
    let found = |query: &str| {
        let list = node.get(&format!("{path}?q={query}"));
        assert_eq!(list["next_page"], Value::Null, "{query}");
        let mut numbers =
            Vec::from_iter(list["members"].as_array().unwrap().iter().map(|it| text(&it["member_number"])));
        numbers.sort();
        numbers.join(" ")
    };
    let card = text(&node.get(&format!("{path}?q=Bob"))["members"][0]["card"]).replace(' ', "%20");
    for (query, numbers) in [
        ("Ann", "7"),
        ("byron", "27 7"),
        ("mueller%20anna", "17"),
        ("bob@buyer.example", "27"),
        ("7", "7"),
        (card.as_str(), "27"),
        ("yro", "27 7"),
        ("nobody", ""),
    ] {
        assert_eq!(found(query), numbers, "{query}");
    }
}

//! A sale of donations, from its set-up to the donor's receipt and the export of declarations. Amounts are cents.

use onsale_proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::matrix::fixture::{OPERA, TestNode, id};
use crate::admin::members::{TERMS, add_plan};
use crate::admin::withdrawal::email_with;

const PRICES: &str = "currency = 'EUR'\ntype = { id = 'donation', pay_up_to = 100 }\nprices = { Donation = 2 }";
const WORDING: &str = "I pay enough tax.";

/// Returns the ID of a new sale that takes from 2 to 100 euros.
pub fn add_fund(node: &TestNode) -> u64 {
    let event = json!({ "name": "Roof fund", "organiser": OPERA, "test_mode": true });
    let edits = json!({
        "currency": "EUR",
        "types": [{ "id": "donation", "pay_up_to": "100" }],
        "products": [{ "name": "Donation", "capacity": 100, "prices": { "donation": "2" } }],
    });
    let created = node.post("/v1/events-from-products", &json!({ "event": event, "edits": edits }).to_string());
    let path = format!("/v1/events/{}", created["event_id"]);
    node.put(&format!("{path}/policy"), "[returns]");
    node.put(
        &format!("{path}/donation-terms"),
        &json!({ "suggested": [1_000, 500], "declaration": WORDING }).to_string(),
    );
    node.put(&format!("{path}/listing"), r#"{"zone": "Europe/Berlin"}"#);
    node.post(&format!("{path}/open"), "");
    created["event_id"].as_u64().unwrap()
}

#[test]
fn donation_has_a_chosen_amount_a_receipt_and_a_declaration_but_no_ticket() {
    let node = &TestNode::start();
    let (fund, show) = (add_fund(node), node.add_event(OPERA));
    let path = format!("/v1/events/{fund}");
    assert_eq!(node.get(&path)["sale_kind"], "donations");
    assert_eq!(node.get(&format!("{path}/products"))["products"][0]["kind"], "donation");
    assert_eq!(node.get(&format!("{path}/tariff"))["donation"]["suggested"], json!([500, 1_000]));
    assert_eq!(
        node.get(&format!("/v1/events/{show}/tariff"))["extras"],
        json!([{ "event_id": fund, "name": "Roof fund" }])
    );

    let status = |path: String, body: &str| node.call("PUT", &path, body).json()["status"].clone();
    assert_eq!(status(format!("{path}/donation-terms"), r#"{"suggested": [100]}"#), 400);
    assert_eq!(status(format!("{path}/membership-plan"), TERMS), 409);
    assert_eq!(status(format!("{path}/gift-card-sales"), ""), 409);
    for other in [show, add_plan(node)] {
        assert_eq!(status(format!("/v1/events/{other}/donation-terms"), "{}"), 409);
    }
    let taxed = node.call("PUT", &format!("{path}/prices"), &format!("{PRICES}\ntax = {{ rate = 19 }}"));
    assert_eq!(taxed.problem_reason(), "PRICES_INVALID");

    let hold = |amount: i64| {
        let body = json!({ "lines": [{ "section": 0, "quantity": 1, "amount": amount }] });
        node.call("POST", &format!("{path}/counter/holds"), &body.to_string()).json()
    };
    for amount in [199, 10_001, -500] {
        assert_eq!(hold(amount)["reason"], "AMOUNT_NOT_ALLOWED");
    }
    let order = json!({ "hold_id": hold(750)["hold_id"], "payment_reference": "cash" });
    let sold = node.post(&format!("{path}/counter/orders"), &order.to_string());
    assert_eq!([&sold["price"]["total"], &sold["tickets"]], [&json!(750), &json!([])]);

    node.admit_all(fund);
    let mut request = crate::admin::gift_cards::card_hold(fund);
    request.lines[0].tickets = vec![pb::TicketCount { ticket_type: String::new(), count: 1, amount: Some(1_234) }];
    let order_id = node.order(request);
    let declaration =
        pb::TaxDeclaration { name: "Ada Byron".into(), address: "1 Row\nN1 1AA".into(), wording: WORDING.into() };
    let contact = pb::Contact {
        mail: "ada@buyer.example".into(),
        invoice_to: "1 Row".into(),
        tax_declaration: Some(declaration),
        ..Default::default()
    };
    let describe = pb::DescribeOrderRequest {
        event_id: fund,
        idempotency_key: id(),
        order_id: order_id.clone(),
        contact: Some(contact),
        ..Default::default()
    };
    node.shop_send("describe_order", describe).unwrap();
    let receipt = email_with(node, fund, "Thank you for your donation");
    assert!(receipt.contains("12.34") && receipt.contains(WORDING), "{receipt}");
    let request = pb::GetInvoicesRequest { event_id: fund, order_id: order_id.clone(), ..Default::default() };
    let billed: pb::GetInvoicesResponse = node.shop_rpc("get_invoices", request).unwrap();
    assert!(billed.invoices.is_empty());
    let pass = pb::GetGooglePassRequest {
        event_id: fund,
        order_id: order_id.clone(),
        place: 1,
        issuer_id: "3388000000012345678".into(),
        ..Default::default()
    };
    let refusal = node.shop_rpc::<pb::GetGooglePassResponse>("get_google_pass", pass).unwrap_err();
    assert_eq!(refusal.code(), tonic::Code::NotFound, "{refusal}");
    let request = pb::GetTicketsRequest { event_id: fund, order_id, ..Default::default() };
    let issued: pb::GetTicketsResponse = node.shop_rpc("get_tickets", request).unwrap();
    assert!(issued.tickets.is_empty());

    let export = node.call("GET", &format!("{path}/tax-declarations"), "").text().to_string();
    let rows = Vec::from_iter(export.lines().filter(|line| line.contains("EUR")));
    assert_eq!(rows.len(), 1, "{export}");
    assert!(["12.34", "Ada Byron", "1 Row, N1 1AA", WORDING].iter().all(|text| rows[0].contains(text)), "{export}");

    let report = node.get(&format!("/v1/reports/accounting?events={fund}&test_mode=true"));
    let columns = report["columns"].as_array().unwrap();
    let cell = |name: &str| &report["rows"][0][columns.iter().position(|it| it["name"] == name).unwrap()];
    assert_eq!([cell("tickets"), cell("gross")], [&json!(0), &json!("19.84")]);
}

//! Which entries an export or an erasure covers, and when a node must not generate a master key.

use super::*;
use crate::admin::matrix::fixture::{OPERA, TestNode};

impl TestSale {
    /// Calls a route as the operator, and retries until it succeeds, because the node may lag.
    fn call_ok(&self, route: &str, body: Value) -> Value {
        until(route, || {
            let response = self.call(0, route, body.clone());
            (response.status < 300).then(|| response.json())
        })
    }

    fn export_ids(&self, known_by: pb::person::KnownBy) -> Vec<String> {
        let person = Some(pb::Person { known_by: Some(known_by), is_verified: false });
        let request = pb::ExportSubjectRequest { person };
        let export = rpc!(self, AfterSale.export_subject, request).unwrap();
        export.entries.into_iter().map(|it| it.entry).collect()
    }
}

#[test]
fn partner_export_includes_replaced_entries_but_not_staff_entries() {
    use pb::person::KnownBy::{Document, Entry, Subject};
    let sale = open(|_| {});
    let order = sale.block_on(sale.shop.buy(2)).order_id;
    // The partner names the first ticket's holder twice, and staff name the second's. `subject` is a customer ID.
    for customer in [Customer { subject: "", document: "", ..ADA }, ADA] {
        let request = holder_request(&sale.shop, sale.event, &order, &customer);
        sale.set_holder(&sale.shop, request).unwrap();
    }
    let order: String = order.iter().map(|byte| format!("{byte:02x}")).collect();
    sale.call_ok(
        &format!("PUT /v1/events/EVENT/orders/{order}/tickets/2/holder"),
        json!({ "holder": BOB.name, "document": BOB.document, "subject": ADA.subject }),
    );
    let [first, second, by_staff] = [0, 1, 2].map(|number| format!("{}.{number}", sale.event));
    assert_eq!(sale.export_ids(Subject(ADA.subject.into())), [first, second]);
    assert!(sale.export_ids(Entry(by_staff)).is_empty());
    assert!(sale.export_ids(Document(BOB.document.into())).is_empty());
    assert_eq!(sale.ctl("privacy erase --document C01X00T47")["erased"], 3);
    assert_eq!(sale.ctl("privacy show EVENT")["entries"], 0);
}

#[test]
fn no_second_master_key_is_generated_while_an_event_is_unreadable() {
    let mut sale = open(|_| {});
    let key = sale.ctl("keys add --partner 1")["key"].take();
    let key = key.as_str().unwrap();
    sale.client(key, sale.event);
    let [first, last] = [0, 2].map(|node| {
        let address = [sale.local.nodes()[node].partner_address.clone()];
        sale.block_on(async { TicketClient::new(&address, key, sale.event, 3) })
    });
    let order = sale.sell(&first, sale.event, &ADA);
    // Without a majority, the last node cannot check whether the event has data under the lost key.
    (0..2).for_each(|node| sale.local.kill(node));
    let file = sale.local.directory().join("master.key");
    std::fs::remove_file(&file).unwrap();
    let refused = sale.set_holder(&last, holder_request(&last, sale.event, &order, &ADA));
    assert!(refused.unwrap_err().ends_with("NO_MASTER_KEY") && !file.exists());
}

#[test]
fn box_office_customer_ids_are_scoped_to_their_organiser() {
    let sale = open(|_| {});
    let (api, plan) = (sale.local.api(), venue::plan("Tent", 1, 50));
    let circus = new_event("Clowns", "Tent", 600, &plan);
    let circus = api.open_event(&circus).unwrap().event_id;
    api.set_prices(circus, PRICES).unwrap();
    sale.call_ok(&format!("PATCH /v1/events/{circus}"), json!({ "organiser": "Circus" }));
    for (event, customer) in [(sale.event, ADA), (circus, BOB)] {
        let cart = json!({ "lines": [{ "quantity": 1 }] });
        let cart: Value = api.post(event, "counter/holds", &cart).unwrap();
        let order = json!({
            "hold_id": cart["hold_id"],
            "payment_reference": "cash",
            "email": customer.mail,
            "subject": "17",
        });
        let _: Value = api.post(event, "counter/orders", &order).unwrap();
    }
    // Partner 0 is the box office. Customer 17 is a different person at each organiser, so the ID alone is refused.
    let subject = json!({ "partner_id": 0, "subject": "17" });
    let search = || sale.call_ok("POST /v1/subjects/search", subject.clone())["entries"].take();
    assert_eq!(search().as_array().unwrap().len(), 2);
    for route in ["POST /v1/subjects/export", "POST /v1/subjects/erase"] {
        let response = sale.call(0, route, subject.clone());
        assert_eq!(response.status, 400);
    }
    let erased = sale.call_ok("POST /v1/subjects/erase", json!({ "email": ADA.mail }));
    assert_eq!((&erased["erased"], &search()[0]["event_id"]), (&json!(1), &json!(circus)));
}

#[test]
fn buyer_who_gave_only_a_name_is_reached_through_the_order() {
    let node = TestNode::start();
    let event_id = node.add_event(OPERA);
    node.put_on_sale(event_id);
    let [order, namesake] = [(); 2].map(|()| {
        let cart = json!({ "lines": [{ "quantity": 1 }] });
        let cart = node.post(&format!("/v1/events/{event_id}/counter/holds"), &cart.to_string());
        let sale = json!({ "hold_id": cart["hold_id"], "payment_reference": "cash", "name": ADA.name });
        let sold = node.post(&format!("/v1/events/{event_id}/counter/orders"), &sale.to_string());
        json!({ "order": { "event_id": event_id, "order_id": sold["order_id"] } }).to_string()
    });
    let export = |subject: &str| node.post("/v1/subjects/export", subject)["entries"].take();
    assert_eq!(export(&order)[0]["texts"]["name"], ADA.name);
    assert_eq!([(); 2].map(|()| node.post("/v1/subjects/erase", &order)["erased"].take()), [1, 0]);
    assert_eq!(export(&order), json!([]));
    assert_eq!(export(&namesake)[0]["texts"]["name"], ADA.name);
}

//! Tests personal data on three nodes: access by role, ID document checks at the gate, and a node with the wrong master
//! key.
//!
//! After an erasure, each node *scrubs* its disk by writing new snapshots and purging its log.

mod erasure;
mod footprint;
mod rotation;
mod scope;

use std::path::PathBuf;

use footprint::Footprint;
use pb::after_sale_service_client::AfterSaleServiceClient as Client;
use serde_json::json;

use super::*;
use crate::admin::client::{ApiCall, Reply};

struct Customer {
    /// The shop's own ID for the customer.
    subject: &'static str,
    name: &'static str,
    mail: &'static str,
    phone: &'static str,
    document: &'static str,
}

const ADA: Customer = Customer {
    subject: "customer-4711",
    name: "Ada Quillfeather",
    mail: "ada.quillfeather@example.org",
    phone: "+44 7700 900123",
    document: "C01X00T47",
};

/// Another shop's customer with the same customer ID. His phone number ends like Ada's.
const BOB: Customer = Customer {
    subject: ADA.subject,
    name: "Bob Marrowgate",
    mail: "bob@marrowgate.test",
    phone: "+44 7800 900123",
    document: "L898902C3",
};

/// Starts a cluster that traces every call into its logs, so that the search for leaked data covers traces too.
fn open(change: fn(&mut Config)) -> TestSale {
    let mut config = Config::default();
    (config.log.segment_mib, config.cluster.sale_groups) = (4, 2);
    config.privacy.scrub_pause_s = 0;
    config.privacy.retention_every_s = 1;
    // Scrubbing advances with each heartbeat.
    config.raft.heartbeat_ms = 60;
    config.trace.ratio = 1.0;
    config.node.log_filter += ",onsale=trace";
    change(&mut config);
    TestSale::open(config, "unusual = { orders_per_address = 5 }")
}

impl TestSale {
    fn data_dir(&self, node: usize) -> PathBuf {
        self.local.directory().join(format!("node-{}", node + 1))
    }

    /// Returns a partner client once all nodes know its key and its event.
    fn client(&self, key: &str, event: u64) -> TicketClient {
        for node in 0..3 {
            until("the node knows the key and the event", || {
                let route = format!("GET /v1/events/{event}");
                let status = |key| self.call_as(node, key, &route, json!(null)).status;
                // A known partner key gets 403 from the admin API, and an unknown one 401.
                ((status(key), status(self.local.operator_key())) == (403, 200)).then_some(())
            });
        }
        self.block_on(async { TicketClient::new(&self.local.partner_addresses(), key, event, 2) })
    }

    /// Calls a route such as `GET /v1/events/EVENT` as the operator.
    fn call(&self, node: usize, route: &str, body: Value) -> Reply {
        self.call_as(node, self.local.operator_key(), route, body)
    }

    fn call_as(&self, node: usize, key: &str, route: &str, body: Value) -> Reply {
        let route = route.replace("EVENT", &self.event.to_string());
        let (method, path) = route.split_once(' ').unwrap();
        let request =
            ApiCall::anonymous(method.to_owned().leak(), path).header("authorization", &format!("Bearer {key}"));
        request.body(&body.to_string()).send_to(&self.local.nodes()[node].http_address)
    }

    /// Sells one ticket with the customer as buyer and holder. Returns the order's id.
    fn sell(&self, shop: &TicketClient, event_id: u64, customer: &Customer) -> bytes::Bytes {
        let order_id = self.block_on(shop.buy(1)).order_id;
        let describe = pb::DescribeOrderRequest {
            event_id,
            idempotency_key: shop.next_key(),
            order_id: order_id.clone(),
            contact: Some(pb::Contact {
                subject: customer.subject.into(),
                name: customer.name.into(),
                mail: customer.mail.into(),
                phone: customer.phone.into(),
                ..Default::default()
            }),
            referral: String::new(),
            ..Default::default()
        };
        self.block_on(shop.call(describe, |node, request| async { Client::new(node).describe_order(request).await }));
        self.set_holder(shop, holder_request(shop, event_id, &order_id, customer)).unwrap();
        order_id
    }

    fn set_holder(&self, shop: &TicketClient, request: pb::DescribeTicketRequest) -> Result<(), String> {
        let response = shop.call(request, |node, request| async { Client::new(node).describe_ticket(request).await });
        self.runtime.block_on(response).map(drop).map_err(|error| error.to_string())
    }

    /// Runs `onsale gate` and checks that each output line starts with the expected text.
    fn assert_gate(&self, node: usize, by: &str, input: &str, expected: &[&str]) {
        let output = self.run(node, &format!("gate EVENT --name south --by {by}"), input);
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(stdout.lines().count(), expected.len(), "{output:?}");
        for (line, prefix) in stdout.lines().zip(expected) {
            assert!(line.starts_with(prefix), "{output:?}");
        }
    }

    fn until_scrubbed(&self, erasure: &Value) {
        let args = format!("privacy erasure {}", erasure["receipt"].as_str().unwrap());
        until("all nodes have scrubbed", || (self.ctl(&args)["is_complete"] == true).then_some(()));
    }
}

fn holder_request(
    shop: &TicketClient,
    event_id: u64,
    order: &bytes::Bytes,
    customer: &Customer,
) -> pb::DescribeTicketRequest {
    pb::DescribeTicketRequest {
        event_id,
        idempotency_key: shop.next_key(),
        order_id: order.clone(),
        place: 1,
        holder: Some(customer.name.into()),
        document: customer.document.into(),
        subject: customer.subject.into(),
        medium: None,
        ..Default::default()
    }
}

#[test]
fn each_role_sees_what_it_needs_and_a_gate_learns_only_match_or_no_match() {
    let mut sale = open(|_| {});
    sale.ctl("privacy set EVENT --real-names true --purpose admission --statement Safety");
    let ada = sale.sell(&sale.shop, sale.event, &ADA);
    let bob = sale.block_on(sale.shop.buy(2)).order_id;
    let holder = Customer { subject: "", ..BOB };
    let request = holder_request(&sale.shop, sale.event, &bob, &holder);
    let no_document =
        pb::DescribeTicketRequest { idempotency_key: sale.shop.next_key(), document: String::new(), ..request.clone() };
    let error = sale.set_holder(&sale.shop, no_document).unwrap_err();
    assert!(error.ends_with("DOCUMENT_NEEDED"));
    // A retry succeeds, but reusing its idempotency key for another document does not.
    for _retry in 0..2 {
        sale.set_holder(&sale.shop, request.clone()).unwrap();
    }
    let other = pb::DescribeTicketRequest { document: "X1".into(), ..request };
    let error = sale.set_holder(&sale.shop, other).unwrap_err();
    assert!(error.ends_with("KEY_REUSED"));
    check_roles(&sale);
    let [of_ada, of_bob] = [&ada, &bob].map(|order| sale.block_on(sale.shop.tickets(order)));
    check_gates(&sale, &of_ada[0].code, [&of_ada[0].typed_number, &of_bob[1].typed_number]);
    // Only the leader decides about a number without its letters.
    let number = sale.block_on(sale.shop.tickets(&bob))[0].typed_number.clone();
    check_wrong_master_key(&mut sale, &ada, &number);
}

fn check_roles(sale: &TestSale) {
    let auditor = sale.ctl("keys add --role auditor")["key"].take();
    let (auditor, operator) = (auditor.as_str().unwrap(), sale.local.operator_key());
    let list = |key, query: &str| {
        until("the node has all orders", || {
            let all = sale.call_as(0, auditor, "GET /v1/reports/tickets", json!(null));
            all.text().contains("B***").then_some(())
        });
        let route = format!("GET /v1/reports/tickets{query}");
        sale.call_as(0, key, &route, json!(null)).text()
    };
    // Counts how often personal data was shown unmasked.
    let unmasked_reads = || sale.ctl("privacy show EVENT")["readings"].take();
    let masked = list(auditor, "");
    assert!(masked.contains("A***") && !masked.contains("Quill"), "{masked}");
    assert!(!list(auditor, "?q=quillfeather").contains("A***"));
    let found = sale.ctl("privacy find --email ADA.Quillfeather@example.org")["entries"].take();
    assert_eq!(found[1]["texts"], json!({ "subject": "***", "name": "A***", "document": "***" }));
    assert_eq!(found[1]["statement"], "Safety");
    assert_eq!(unmasked_reads(), 0);

    let unmasked = list(operator, "?q=QUILLFEATHER");
    assert!(unmasked.contains(ADA.name) && !unmasked.contains(BOB.name) && !unmasked.contains(ADA.document));
    assert_eq!(unmasked_reads(), 1);
    // An erasure needs the permission, and something that identifies exactly one person.
    for (key, body, status) in [
        (auditor, json!({ "email": ADA.mail }), 403),
        (operator, json!({ "name": ADA.name }), 400),
        (operator, json!({ "subject": ADA.subject }), 400),
        (operator, json!({ "email": " " }), 400),
    ] {
        let reply = sale.call_as(0, key, "POST /v1/subjects/erase", body);
        assert_eq!(reply.status, status);
    }
    let other_organiser = sale.ctl("keys add --role organiser --organiser Circus")["key"].take();
    let exported = until("the node knows the key", || {
        let response = sale.call_as(
            0,
            other_organiser.as_str().unwrap(),
            "POST /v1/subjects/export",
            json!({ "email": ADA.mail }),
        );
        (response.status == 200).then(|| response.json())
    });
    assert_eq!(exported["entries"], json!([]));
}

fn check_gates(sale: &TestSale, code: &str, [ada, unnamed]: [&str; 2]) {
    let api = sale.local.api();
    let scan = |number: &str, document: Option<&str>| {
        let body = json!({ "gate": "north", "number": number, "document": document });
        let verdict: Value = api.post(sale.event, "gate/redeem", &body).unwrap();
        assert!(!verdict.to_string().contains(BOB.document));
        verdict["reason"].as_str().unwrap().to_owned()
    };
    // `2-1` is Bob's ticket, and `2-2` has no holder. Three wrong documents lock a ticket.
    assert_eq!(scan("2-2", Some(BOB.document)), "document_unknown");
    assert_eq!(scan("2-1", None), "document_needed");
    for guess in ["L898902C0", "L898902C1", ADA.document] {
        assert_eq!(scan("2-1", Some(guess)), "document_differs");
    }
    assert_eq!(scan("2-1", Some(BOB.document)), "document_locked");
    let bundle = String::from_utf8(api.read(sale.event, "gate/bundle").unwrap()).unwrap();
    assert!(bundle.contains(ADA.name) && !bundle.contains(ADA.document));

    // After asking for a document, `onsale gate` accepts either the document or the next visitor's ticket.
    let (needed, differs) = ("STOP  document_needed", "STOP  document_differs");
    let next_visitor = [needed, "STOP  document_unknown", needed, differs];
    sale.assert_gate(1, "number", &format!("{ada}\n{unnamed}\n{ada}\n+X1\n"), &next_visitor);
    sale.assert_gate(1, "number", "1-1\n", &["STOP  invalid"]);
    let retyped = format!("{code}\nX2\nc01x 00t47\n");
    let expected = [needed, differs, "ENTER Ada Quillfeather"];
    sale.assert_gate(1, "code", &retyped, &expected);
}

fn check_wrong_master_key(sale: &mut TestSale, order: &bytes::Bytes, number: &str) {
    let file = sale.local.directory().join("other.key");
    sale.local.kill(2);
    let set_key = |config: &mut Config| config.privacy.master_key.clone_from(&file);
    sale.local.reconfigure(2, set_key).unwrap();
    sale.restart(2);
    let address = [sale.local.nodes()[2].partner_address.clone()];
    let key = sale.ctl("keys add --partner 1")["key"].take();
    let key = key.as_str().unwrap();
    // Wait until all nodes know the new API key.
    sale.client(key, sale.event);
    let shop = sale.block_on(async { TicketClient::new(&address, key, sale.event, 3) });
    // The key file is missing in the first pass, and has a different key in the second.
    for reason in ["NO_MASTER_KEY", "OTHER_MASTER_KEY"] {
        let refused = sale.set_holder(&shop, holder_request(&shop, sale.event, order, &ADA));
        assert!(refused.unwrap_err().ends_with(reason));
        let erase = sale.call(2, "POST /v1/subjects/erase", json!({ "email": ADA.mail }));
        assert_eq!(erase.problem_reason(), reason);
        let stop = format!("STOP  {}", reason.to_lowercase());
        sale.assert_gate(2, "number", &format!("{number}\n"), &[&stop]);
        std::fs::write(&file, "ab".repeat(32)).unwrap();
    }
    assert_eq!(sale.ctl("privacy show EVENT")["entries"], 3);
}

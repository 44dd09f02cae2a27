//! Personal data on three real nodes: who sees what, the real-name check, and a node with another master key.

mod erasure;
mod reach;
mod rotation;
mod traces;

use std::path::PathBuf;

use pb::after_sale_service_client::AfterSaleServiceClient as Client;
use serde_json::json;
use traces::Traces;

use super::*;
use crate::admin::ask::{Asked, Replied};

struct Customer {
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

/// Another shop's customer with the same number. His phone number ends like Ada's.
const BOB: Customer = Customer {
    subject: ADA.subject,
    name: "Bob Marrowgate",
    mail: "bob@marrowgate.test",
    phone: "+44 7800 900123",
    document: "L898902C3",
};

/// Every call is traced into the nodes' logs, which lie in the folder that is searched.
fn open(change: fn(&mut Config)) -> Night {
    let mut config = Config::default();
    (config.log.segment_mib, config.cluster.sale_groups) = (4, 2);
    (
        config.privacy.scrub_pause_s,
        config.privacy.retention_every_s,
    ) = (0, 1);
    // Scrubs go at the pace of heartbeats.
    config.raft.heartbeat_ms = 60;
    config.trace.ratio = 1.0;
    config.node.log_filter += ",onsale=trace";
    change(&mut config);
    Night::open(config, "unusual = { orders_per_address = 5 }")
}

impl Night {
    fn data(&self, node: usize) -> PathBuf {
        self.local.folder().join(format!("node-{}", node + 1))
    }

    /// Returns a counter once all nodes know its key and its event.
    fn counter(&self, key: &str, event: u64) -> Counter {
        for node in 0..3 {
            until("the node knows the key and the event", || {
                let call = format!("GET /v1/events/{event}");
                let status = |key| self.ask(node, key, &call, json!(null)).status;
                ((status(key), status(self.local.operator_key())) == (403, 200)).then_some(())
            });
        }
        self.wait(async { Counter::new(&self.local.partner_addresses(), key, event, 2) })
    }

    fn ask(&self, node: usize, key: &str, call: &str, body: Value) -> Replied {
        let call = call.replace("EVENT", &self.event.to_string());
        let (method, path) = call.split_once(' ').unwrap();
        let asked = Asked::nobody(method.to_owned().leak(), path)
            .header("authorization", &format!("Bearer {key}"));
        asked
            .body(&body.to_string())
            .send_to(&self.local.nodes()[node].http_address)
    }

    /// Sells one ticket with the customer as buyer and holder. Returns the order's id.
    fn sell(&self, shop: &Counter, event_id: u64, who: &Customer) -> bytes::Bytes {
        let order_id = self.wait(shop.buy(1)).order_id;
        let describe = pb::DescribeOrderRequest {
            event_id,
            idempotency_key: shop.key(),
            order_id: order_id.clone(),
            contact: Some(pb::Contact {
                subject: who.subject.into(),
                name: who.name.into(),
                mail: who.mail.into(),
                phone: who.phone.into(),
                ..Default::default()
            }),
            referral: String::new(),
        };
        self.wait(shop.call(describe, |node, ask| async {
            Client::new(node).describe_order(ask).await
        }));
        self.name(shop, naming(shop, event_id, &order_id, who))
            .unwrap();
        order_id
    }

    fn name(&self, shop: &Counter, ask: pb::DescribeTicketRequest) -> Result<(), String> {
        let told = shop.call(ask, |node, ask| async {
            Client::new(node).describe_ticket(ask).await
        });
        self.runtime
            .block_on(told)
            .map(drop)
            .map_err(|why| why.to_string())
    }

    /// Runs `onsale gate` and compares the beginnings of its lines.
    fn gate_says(&self, node: usize, by: &str, input: &str, expected: &[&str]) {
        let output = self.run(node, &format!("gate EVENT --name south --by {by}"), input);
        let said = String::from_utf8_lossy(&output.stdout);
        assert_eq!(said.lines().count(), expected.len(), "{output:?}");
        for (line, beginning) in said.lines().zip(expected) {
            assert!(line.starts_with(beginning), "{output:?}");
        }
    }

    fn until_scrubbed(&self, erasure: &Value) {
        let words = format!("privacy erasure {}", erasure["receipt"].as_str().unwrap());
        until("all nodes have scrubbed", || {
            (self.ctl(&words)["is_complete"] == true).then_some(())
        });
    }
}

fn naming(
    shop: &Counter,
    event_id: u64,
    order: &bytes::Bytes,
    who: &Customer,
) -> pb::DescribeTicketRequest {
    pb::DescribeTicketRequest {
        event_id,
        idempotency_key: shop.key(),
        order_id: order.clone(),
        place: 1,
        holder: Some(who.name.into()),
        document: who.document.into(),
        subject: who.subject.into(),
        medium: None,
    }
}

#[test]
fn each_role_sees_what_it_needs_and_a_gate_learns_only_match_or_no_match() {
    let mut night = open(|_| {});
    night.ctl("privacy set EVENT --real-names true --purpose admission --statement Safety");
    let ada = night.sell(&night.shop, night.event, &ADA);
    let bob = night.wait(night.shop.buy(2)).order_id;
    let asked = naming(
        &night.shop,
        night.event,
        &bob,
        &Customer { subject: "", ..BOB },
    );
    let without = pb::DescribeTicketRequest {
        idempotency_key: night.shop.key(),
        document: String::new(),
        ..asked.clone()
    };
    assert!(
        night
            .name(&night.shop, without)
            .unwrap_err()
            .ends_with("DOCUMENT_NEEDED")
    );
    for _retry in 0..2 {
        night.name(&night.shop, asked.clone()).unwrap();
    }
    let other = pb::DescribeTicketRequest {
        document: "X1".into(),
        ..asked
    };
    assert!(
        night
            .name(&night.shop, other)
            .unwrap_err()
            .ends_with("KEY_REUSED")
    );
    roles(&night);
    gates(&night, &night.wait(night.shop.tickets(&ada))[0].code);
    another_master_key(&mut night, &ada);
}

fn roles(night: &Night) {
    let auditor = night.ctl("keys add --role auditor")["key"].take();
    let (auditor, operator) = (auditor.as_str().unwrap(), night.local.operator_key());
    let list = |key, query: &str| {
        until("the node has all orders", || {
            let all = night.ask(0, auditor, "GET /v1/reports/tickets", json!(null));
            all.text().contains("B***").then_some(())
        });
        night
            .ask(
                0,
                key,
                &format!("GET /v1/reports/tickets{query}"),
                json!(null),
            )
            .text()
    };
    let readings = || night.ctl("privacy show EVENT")["readings"].take();
    let masked = list(auditor, "");
    assert!(
        masked.contains("A***") && !masked.contains("Quill"),
        "{masked}"
    );
    assert!(!list(auditor, "?q=quillfeather").contains("A***"));
    let found = night.ctl("privacy find --mail ADA.Quillfeather@example.org")["entries"].take();
    assert_eq!(
        found[1]["texts"],
        json!({ "subject": "***", "name": "A***", "document": "***" })
    );
    assert_eq!(
        (&found[1]["statement"], readings()),
        (&json!("Safety"), json!(0))
    );

    let clear = list(operator, "?q=QUILLFEATHER");
    assert!(clear.contains(ADA.name) && !clear.contains(BOB.name) && !clear.contains(ADA.document));
    assert_eq!(readings(), 1);
    for (key, body, status) in [
        (auditor, json!({ "mail": ADA.mail }), 403),
        (operator, json!({ "name": ADA.name }), 400),
        (operator, json!({ "subject": ADA.subject }), 400),
        (operator, json!({ "mail": " " }), 400),
    ] {
        assert_eq!(
            night.ask(0, key, "POST /v1/subjects/erase", body).status,
            status
        );
    }
    let stranger = night.ctl("keys add --role organiser --organiser Circus")["key"].take();
    let exported = until("the node knows the key", || {
        let told = night.ask(
            0,
            stranger.as_str().unwrap(),
            "POST /v1/subjects/export",
            json!({ "mail": ADA.mail }),
        );
        (told.status == 200).then(|| told.json())
    });
    assert_eq!(exported["entries"], json!([]));
}

fn gates(night: &Night, code: &str) {
    let api = night.local.api();
    let scan = |number: &str, document: Option<&str>| {
        let body = json!({ "gate": "north", "number": number, "document": document });
        let verdict: Value = api.post(night.event, "gate/redeem", &body).unwrap();
        assert!(!verdict.to_string().contains(BOB.document));
        verdict["reason"].as_str().unwrap().to_owned()
    };
    assert_eq!(scan("2-2", Some(BOB.document)), "document_unknown");
    assert_eq!(scan("2-1", None), "document_needed");
    for guess in ["L898902C0", "L898902C1", ADA.document] {
        assert_eq!(scan("2-1", Some(guess)), "document_differs");
    }
    assert_eq!(scan("2-1", Some(BOB.document)), "document_locked");
    let kit = String::from_utf8(api.read(night.event, "gate/kit").unwrap()).unwrap();
    assert!(kit.contains(ADA.name) && !kit.contains(ADA.document));

    let (needed, differs) = ("STOP  document_needed", "STOP  document_differs");
    let next_visitor = [needed, "STOP  document_unknown", needed, differs];
    night.gate_says(1, "number", "1-1\n2-2\n1-1\n+X1\n", &next_visitor);
    let retyped = format!("{code}\nX2\nc01x 00t47\n");
    night.gate_says(
        1,
        "code",
        &retyped,
        &[needed, differs, "ENTER Ada Quillfeather"],
    );
}

fn another_master_key(night: &mut Night, order: &bytes::Bytes) {
    let file = night.local.folder().join("other.key");
    night.local.kill(2);
    let named = |config: &mut Config| config.privacy.master_key.clone_from(&file);
    night.local.reconfigure(2, named).unwrap();
    night.revive(2);
    let address = [night.local.nodes()[2].partner_address.clone()];
    let key = night.ctl("keys add --partner 1")["key"].take();
    let key = key.as_str().unwrap();
    night.counter(key, night.event);
    let shop = night.wait(async { Counter::new(&address, key, night.event, 3) });
    for reason in ["NO_MASTER_KEY", "OTHER_MASTER_KEY"] {
        let refused = night.name(&shop, naming(&shop, night.event, order, &ADA));
        assert!(refused.unwrap_err().ends_with(reason));
        let erase = night.ask(
            2,
            night.local.operator_key(),
            "POST /v1/subjects/erase",
            json!({ "mail": ADA.mail }),
        );
        assert_eq!(erase.problem(), reason);
        let stop = format!("STOP  {}", reason.to_lowercase());
        night.gate_says(2, "number", "2-1\n", &[&stop]);
        std::fs::write(&file, "ab".repeat(32)).unwrap();
    }
    assert_eq!(night.ctl("privacy show EVENT")["entries"], 3);
}

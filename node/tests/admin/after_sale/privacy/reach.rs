//! The entries that an export or an erasure reaches, and the key that a node must not make.

use super::*;

impl Night {
    /// Calls the route as the operator, until the node knows what the call is about.
    fn staff(&self, call: &str, body: Value) -> Value {
        until(call, || {
            let told = self.ask(0, self.local.operator_key(), call, body.clone());
            (told.status < 300).then(|| told.json())
        })
    }

    fn exported(&self, known_by: pb::person::KnownBy) -> Vec<String> {
        let person = Some(pb::Person {
            known_by: Some(known_by),
        });
        let told = self
            .shop
            .call(pb::ExportSubjectRequest { person }, |node, ask| async {
                Client::new(node).export_subject(ask).await
            });
        self.wait(told)
            .entries
            .into_iter()
            .map(|entry| entry.entry)
            .collect()
    }
}

#[test]
fn a_partner_reaches_what_it_has_replaced_and_not_what_staff_have_entered() {
    use pb::person::KnownBy::{Document, Entry, Subject};
    let night = open(|_| {});
    let order = night.wait(night.shop.buy(2)).order_id;
    for who in [
        Customer {
            subject: "",
            document: "",
            ..ADA
        },
        ADA,
    ] {
        night
            .name(&night.shop, naming(&night.shop, night.event, &order, &who))
            .unwrap();
    }
    let order: String = order.iter().map(|byte| format!("{byte:02x}")).collect();
    night.staff(
        &format!("PUT /v1/events/EVENT/orders/{order}/tickets/2/holder"),
        json!({ "holder": BOB.name, "document": BOB.document, "subject": ADA.subject }),
    );
    let [first, second, staffs] = [0, 1, 2].map(|number| format!("{}.{number}", night.event));
    assert_eq!(night.exported(Subject(ADA.subject.into())), [first, second]);
    assert!(night.exported(Entry(staffs)).is_empty());
    assert!(night.exported(Document(BOB.document.into())).is_empty());
    assert_eq!(night.ctl("privacy erase --document C01X00T47")["erased"], 3);
    assert_eq!(night.ctl("privacy show EVENT")["entries"], 0);
}

#[test]
fn no_second_master_key_is_made_while_an_event_is_unread() {
    let mut night = open(|_| {});
    let key = night.ctl("keys add --partner 1")["key"].take();
    let key = key.as_str().unwrap();
    night.counter(key, night.event);
    let [first, last] = [0, 2].map(|node| {
        let address = [night.local.nodes()[node].partner_address.clone()];
        night.wait(async { Counter::new(&address, key, night.event, 3) })
    });
    let order = night.sell(&first, night.event, &ADA);
    (0..2).for_each(|node| night.local.kill(node));
    let file = night.local.folder().join("master.key");
    std::fs::remove_file(&file).unwrap();
    let refused = night.name(&last, naming(&last, night.event, &order, &ADA));
    assert!(refused.unwrap_err().ends_with("NO_MASTER_KEY") && !file.exists());
}

#[test]
fn each_organiser_has_its_own_subjects_at_the_house() {
    let night = open(|_| {});
    let (api, plan) = (night.local.api(), venue::plan("Tent", 1, 50));
    let circus = new_event("Clowns", "Tent", 600, &plan);
    let circus = api.open_event(&circus).unwrap().event_id;
    api.set_prices(circus, PRICES).unwrap();
    night.staff(
        &format!("PATCH /v1/events/{circus}"),
        json!({ "organiser": "Circus" }),
    );
    for (event, who) in [(night.event, ADA), (circus, BOB)] {
        let cart = json!({ "lines": [{ "quantity": 1 }] });
        let cart: Value = api.post(event, "counter/holds", &cart).unwrap();
        let order = json!({
            "hold_id": cart["hold_id"],
            "payment_reference": "cash",
            "mail": who.mail,
            "subject": "17",
        });
        let _: Value = api.post(event, "counter/orders", &order).unwrap();
    }
    let number = json!({ "partner_id": 0, "subject": "17" });
    let found = || night.staff("POST /v1/subjects/search", number.clone())["entries"].take();
    assert_eq!(found().as_array().unwrap().len(), 2);
    for call in ["POST /v1/subjects/export", "POST /v1/subjects/erase"] {
        let told = night.ask(0, night.local.operator_key(), call, number.clone());
        assert_eq!(told.status, 400);
    }
    let erased = night.staff("POST /v1/subjects/erase", json!({ "mail": ADA.mail }));
    assert_eq!(
        (&erased["erased"], &found()[0]["event_id"]),
        (&json!(1), &json!(circus))
    );
}

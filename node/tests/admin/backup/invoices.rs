//! Invoices outlive a change of profile, an erasure and a restore, and no number or ID is used twice.

use std::collections::BTreeSet;

use super::*;

/// Sets an order's billing address, and returns the number of its last document.
fn invoice(local: &LocalCluster, event: u64, order: &Value, address: &str) -> String {
    call(local, "PATCH", &order_path(event, order, "contact"), json!({ "name": "Ada", "billing_address": address }));
    let list = get(local, &order_path(event, order, "invoices"));
    list["invoices"].as_array().unwrap().last().unwrap()["number"].as_str().unwrap().into()
}

fn download(local: &LocalCluster, path: &str) -> Vec<u8> {
    let reply = ApiCall::new(local, "GET", path).send_to(&local.nodes()[0].http_address);
    assert_eq!(reply.status, 200, "{}", reply.text());
    reply.body
}

/// Invoices an order of a new event, and returns the document's number.
pub(super) fn next_number(local: &LocalCluster) -> String {
    let event = real_event(local);
    invoice(local, event, &sell(local, event, 0), "Firm")
}

fn real_event(local: &LocalCluster) -> u64 {
    let plan = venue::plan("Hall", 1, 100);
    local.api().open_event(&NewEvent { test_mode: false, ..hall(&plan) }).unwrap().event_id
}

#[test]
fn invoices_never_change_and_a_restore_starts_a_new_series() {
    let directory = tempfile::tempdir().unwrap();
    let config = backup_config(directory.path());
    let mut local = crate::support::nodes::start(1, config.clone());
    let event = real_event(&local);
    local
        .api()
        .set_prices(event, "currency = 'EUR'\ntax = 25\ntype = { id = 'adult' }\nprices = { Any = 50 }")
        .unwrap();
    let orders =
        [0, 1, 2].map(|seat| confirm(&local, event, hold(&local, event, seat), &format!("{seat}@buyer.example")));
    let set_seller = |vat_number: &str| {
        call(
            &local,
            "PUT",
            "/v1/profile?organiser=onsale",
            json!({ "name": "Opera", "address": "1 Old Street", "vat_number": vat_number }),
        );
        get(&local, &format!("/v1/events/{event}/checklist"))["missing_for_invoices"].take()
    };
    assert_eq!(set_seller(""), json!(["vat_number"]));
    assert_eq!(invoice(&local, event, &orders[0], "Club"), "REC-00001");
    assert_eq!(set_seller("DE1"), json!([]));

    // The erasure does not wait for the leader's next round.
    call(&local, "PATCH", &order_path(event, &orders[1], "contact"), json!({ "billing_address": "Erased Ltd" }));
    let erased = post(&local, "/v1/subjects/erase", json!({ "email": "1@buyer.example" }));
    let first = get(&local, "/v1/invoices")["invoices"][0].take();
    assert_eq!([&first["number"], &first["address"]], ["INV-00001", "Erased Ltd"]);
    assert_eq!(erased["invoices_kept_until"], first["kept_until"]);
    let pdf_path = format!("/v1/invoices/{}/pdf", first["invoice_id"].as_str().unwrap());
    let pdf = download(&local, &pdf_path);
    let xml_path = pdf_path.replace("/pdf", "/xml");
    let xml = String::from_utf8(download(&local, &xml_path)).unwrap();
    assert!(xml.contains("<cbc:ID>INV-00001</cbc:ID>") && xml.contains("Erased Ltd"), "{xml}");
    set_seller("DE2");

    let at_ms = restore_point();
    assert_eq!(invoice(&local, event, &orders[2], "Lost Ltd"), "INV-00002");
    let later = sell(&local, event, 3);
    assert_eq!(invoice(&local, event, &later, "Later Ltd"), "INV-00003");
    until_backed_up(&config);
    local.kill(0);
    let spare = SpareNode::replacing(&local);
    assert_ok(spare.restore_for_review(path_str(directory.path()), at_ms), "kept: 2 later invoices");
    let local = spare.start();
    open_without_reinstating(&local, event);

    // The invoice that the event has lost is credited first.
    let number = invoice(&local, event, &orders[2], "Again Ltd");
    assert!(number.ends_with("-00002") && number != "INV-00002", "{number}");
    ctl(&local, &["orders", "reinstate", path_str(&spare.gap_file())]).unwrap();
    assert_eq!(invoice(&local, event, &later, "Later Ltd"), "INV-00003");
    assert!(download(&local, &pdf_path) == pdf);
    assert_eq!(download(&local, &xml_path), xml.as_bytes());

    let export = String::from_utf8(download(&local, "/v1/invoices/export?format=ndjson")).unwrap();
    let rows = Vec::from_iter(export.lines().map(|it| serde_json::from_str::<Value>(it).unwrap()));
    let column = |name: &str| Vec::from_iter(rows.iter().map(|it| it[name].as_str().unwrap()));
    assert_eq!(column("address"), ["Club", "Erased Ltd", "Lost Ltd", "Later Ltd", "Lost Ltd", "Again Ltd"]);
    assert_eq!(column("tax")[3..], ["10.00", "-10.00", "10.00"]);
    assert_eq!(BTreeSet::from_iter(column("invoice_id")).len(), rows.len());
}

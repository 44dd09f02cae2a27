//! The payloads that an invoicing service and a printer receive.

use serde_json::json;

use super::*;

/// Waits for a number of messages, and returns their payloads in order.
fn payloads(directory: &Path, count: usize) -> Vec<Value> {
    let mut messages = until("the messages are written", || {
        let files = directory.read_dir().ok()?.flatten().map(|file| file.path());
        let files = files.filter(|file| file.extension().is_some_and(|it| it == "json"));
        let messages = files.filter_map(|file| serde_json::from_slice::<Value>(&std::fs::read(file).ok()?).ok());
        Some(Vec::from_iter(messages)).filter(|all| all.len() == count)
    });
    messages.sort_by_key(|it| it["sequence"].to_string());
    messages.iter_mut().map(|it| it["data"].take()).collect()
}

#[test]
fn late_invoice_minus_credit_notes_equals_amount_paid() {
    let directory = tempfile::tempdir().unwrap();
    let config = ["invoices", "paper"].map(|name| {
        let to = directory.path().join(name);
        format!("[[notifications.destinations]]\nname = '{name}'\ncarries = '{name}'\nto = 'file:{}'\n", to.display())
    });
    let policy = "notifications = ['invoices', 'paper']\nentry.types = 'adult'";
    let sale = TestSale::open(toml::from_str(&config.concat()).unwrap(), policy);
    let prices = "currency = 'EUR'\ntax = 25\ntype = [{ id = 'adult' }, { id = 'student' }]\n\
                  prices.Any = { adult = 50, student = 20 }";
    std::fs::write(sale.local.directory().join("prices.toml"), prices).unwrap();
    let output = until("the prices are set", || {
        Some(sale.run(0, "ctl prices set EVENT prices.toml", "")).filter(|it| it.status.success())
    });
    // The policy admits only adults, so a price for students causes a warning.
    let warnings = String::from_utf8_lossy(&output.stderr);
    assert!(warnings.contains("no entry rule admits") && warnings.contains("student"), "{warnings}");

    // The buyer pays 100.00. Voiding a ticket refunds nothing, and goodwill refunds 10.00, so 90.00 is invoiced.
    let order_id = sale.buy_by_card(0, 2);
    let order = uuid::Uuid::from_slice(&order_id).unwrap();
    sale.ctl(&format!("returns void EVENT {order} --places 1 --reason fraud"));
    sale.ctl(&format!("returns goodwill EVENT {order} 10 --reason late"));
    for vat_number in ["DE1", "DE2"] {
        let contact = Some(pb::Contact {
            invoice_to: "Firm".into(),
            paper_to: "Street 1".into(),
            vat_number: vat_number.into(),
            ..Default::default()
        });
        sale.set_contact(order_id.clone(), contact);
    }
    sale.ctl(&format!("returns goodwill EVENT {order} 90 --reason late"));

    let sent = payloads(&directory.path().join("invoices"), 4);
    let taxes = json!([{ "tax_ppm": 250_000, "net": 7_200, "tax": 1_800, "total": 9_000 }]);
    assert!(sent.iter().all(|it| it["document"]["taxes"] == taxes), "{sent:?}");
    assert!(sent.iter().all(|it| it["document"]["is_issued_by_service"] == true), "{sent:?}");
    let summary =
        |it: &Value| json!([it["total"], it["amount"], it["reason"], it["vat_number"], it["document"]["refers_to"]]);
    let [first, second] = [0, 2].map(|at| sent[at]["document"]["id"].as_str().unwrap());
    // The invoice, its reversal for the new VAT number, the corrected invoice, and the credit note for the last refund.
    let expected = json!([
        [9_000, null, null, "DE1", null],
        [0, 9_000, "correction", "DE1", first],
        [9_000, null, null, "DE2", first],
        [0, 9_000, "goodwill", "DE2", second],
    ]);
    assert_eq!(sent.iter().map(summary).collect::<Value>(), expected);
    let [invoice, credit] = [2, 3].map(|at| &sent[at]["document"]);
    assert!(invoice["number"].as_str().unwrap().ends_with('3'));
    assert_eq!(credit["refers_to_number"], invoice["number"]);
    let lines = sent[3]["document"]["lines"].as_array().unwrap().iter();
    assert_eq!(
        Value::from_iter(lines.map(|it| json!([it["description"], it["amount"]]))),
        json!([["Ticket (adult), Section 0/0/1", 5_000], ["Refund", 4_000]])
    );

    for payload in [&sent[0], &payloads(&directory.path().join("paper"), 1)[0]] {
        assert_eq!(payload["event"]["name"], "Aida");
        assert_eq!(payload["event"]["venue"], "Hall");
    }
}

//! After a restore to an earlier time, later orders are reinstated exactly as they were recorded. The restore lists
//! them as the lines of a *gap* file, which operators may edit.

use super::money::{PRICES, pay, start_payment, start_with_provider};
use super::*;

fn admits(local: &LocalCluster, event: u64, order: &Value) -> bool {
    let scan = json!({ "gate": "north", "code": order["tickets"][0]["code"] });
    post(local, &format!("/v1/events/{event}/gate/redeem"), scan)["passes"] == true
}

fn reinstate(local: &LocalCluster, spare: &SpareNode, flags: &[&str]) -> Result<String, String> {
    let file = spare.gap_file();
    let args = [&["orders", "reinstate", path_str(&file)], flags].concat();
    ctl(local, &args)
}

#[test]
fn refunds_prices_scans_and_open_payments_are_reinstated_with_providers_enabled() {
    let store = tempfile::tempdir().unwrap();
    let mut config = backup_config(store.path());
    config.cluster.sale_groups = 1;
    let mut old = start_with_provider(&mut config);
    let event = open_event(&old);
    let key = old.api().create_partner("Shop").unwrap().key;
    old.api().set_prices(event, PRICES).unwrap();
    let [refunded_later, paid_in_the_outage] = [1, 2].map(|seat| start_payment(&old, event, &key, seat));
    let at_ms = restore_point();

    // After the restore point: a payment and its refund, a price cut, two orders, a scan, and a new event with an
    // order.
    pay(&refunded_later);
    let refunded = until("the payment is an order", || get(&old, "/v1/orders")["orders"].get(0).cloned());
    post(&old, &order_path(event, &refunded, "cancel"), json!({}));
    let lower_prices = PRICES.replace("30", "20");
    old.api().set_prices(event, &lower_prices).unwrap();
    let [used, unused] = [1, 3].map(|seat| confirm(&old, event, hold(&old, event, seat), "ada@example.org"));
    assert!(admits(&old, event, &used));
    let later_event = open_event(&old);
    let elsewhere = sell(&old, later_event, 0);
    until_backed_up(&config);
    old.kill(0);
    pay(&paid_in_the_outage);

    // Restore to the earlier time. That brings back the four orders, and the gap file then changes nothing.
    let spare = SpareNode::replacing(&old);
    assert_ok(spare.restore(path_str(store.path()), Some(at_ms)), "loses these later changes: price list");
    let new = spare.start();
    assert_eq!(get(&new, "/v1/recovery")["recovery"]["step"], "done");
    until("the open payment completes", || (sold(&new, event) == 3).then_some(()));
    assert_ok(reinstate(&new, &spare, &[]), "0 reinstated, 4 already applied");

    assert!(!admits(&new, event, &used));
    assert!(admits(&new, event, &unused));
    assert_eq!(tickets(&new, later_event, &elsewhere), elsewhere["tickets"]);
    // A reinstated order keeps the lower price, whereas a new one pays the restored price.
    let totals = [get(&new, &order_path(event, &unused, "tickets")), sell(&new, event, 9)];
    assert_eq!(totals.map(|mut order| order["price"]["total"].take()), [2_000, 3_000]);
    let path = format!("/v1/orders/{}", refunded["order_id"].as_str().unwrap());
    assert_eq!(get(&new, &path)["state"], "cancelled");
    let query = json!({ "email": "ada@example.org" });
    let found = post(&new, "/v1/subjects/search", query);
    assert_eq!(found["entries"].as_array().unwrap().len(), 2);
    until_backed_up(&spare.config);
    onsale(&["verify-backup", "--config", path_str(&spare.file)]).unwrap();
}

#[test]
fn deleted_lines_and_an_early_buyer_change_no_code() {
    let store = tempfile::tempdir().unwrap();
    let mut config = backup_config(store.path());
    config.sale.move_keep_s = 1;
    let mut old = crate::admin::start(1, config.clone());
    let event = open_event(&old);
    let cancelled_by_mistake = sell(&old, event, 0);
    let at_ms = restore_point();
    let cancel = order_path(event, &cancelled_by_mistake, "cancel");
    post(&old, &cancel, json!({}));
    let [overtaken, sold_by_mistake, last] = [1, 2, 3].map(|seat| sell(&old, event, seat));
    until_backed_up(&config);
    old.kill(0);

    let spare = SpareNode::replacing(&old);
    spare.restore_for_review(path_str(store.path()), at_ms).unwrap();
    spare.edit_gap(|gap| {
        let mistakes = [&cancelled_by_mistake["order_id"], &sold_by_mistake["order_id"]];
        let lines = gap["channels"][0]["lines"].as_array_mut().unwrap();
        lines.retain(|line| !mistakes.contains(&&line["what"]["order_id"]));
    });
    let new = spare.start();
    assert_ok(reinstate(&new, &spare, &["--dry-run"]), "2 would be reinstated");
    assert_eq!(sold(&new, event), 1);
    open_without_reinstating(&new, event);
    // A new sale takes the order number of `overtaken`. Ticket codes contain that number, so it needs new codes.
    let early = sell(&new, event, 50);
    let output = reinstate(&new, &spare, &[]).unwrap_err();
    assert_contains(&output, "--allow-new-codes) [seats 0:1-1]; KEPT: 0:1-1");
    assert_contains(&output, "1 reinstated, 0 already applied, 1 in conflict");
    assert_ok(reinstate(&new, &spare, &["--allow-new-codes"]), "send them to the buyer");

    for order in [&cancelled_by_mistake, &early, &last] {
        assert!(admits(&new, event, order));
    }
    for order in [&overtaken, &sold_by_mistake] {
        assert!(!admits(&new, event, order));
    }
    let seats = new.api().event_linearizable(event).unwrap().seats;
    assert_eq!((seats.sold, seats.blocked), (4, 0));
}

#[test]
fn added_line_keeps_its_number_or_is_refused() {
    let local = crate::admin::start(1, Config::default());
    let line = conflicts::gap_line(open_event(&local), 2, "confirmed", 0, 1);
    assert_err(conflicts::reinstate(&local, &[line]), "would get number 1 instead of 2");
}

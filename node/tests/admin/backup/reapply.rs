//! After a restore to an earlier point, later orders come back as they were recorded.

use super::money::{PRICES, begin_to_pay, pay, start_with_provider};
use super::*;

fn get(local: &Local, path: &str) -> Value {
    call(local, "GET", path, json!({}))
}

fn tickets(local: &Local, event: u64, order: &Value) -> Value {
    get(local, &order_path(event, order, "tickets"))["tickets"].take()
}

fn passes(local: &Local, event: u64, order: &Value) -> bool {
    let scan = json!({ "gate": "north", "code": order["tickets"][0]["code"] });
    call(
        local,
        "POST",
        &format!("/v1/events/{event}/gate/redeem"),
        scan,
    )["passes"]
        == true
}

fn reinstate(local: &Local, heir: &Heir, flags: &[&str]) -> Result<String, String> {
    ctl(
        local,
        &[&["orders", "reinstate", text(&heir.gap())], flags].concat(),
    )
}

#[test]
fn refunds_prices_scans_and_open_payments_come_back_with_the_providers_on() {
    let store = tempfile::tempdir().unwrap();
    let mut config = backed_up_to(store.path());
    config.cluster.sale_groups = 1;
    let mut old = start_with_provider(&mut config);
    let (event, key) = (open_event(&old), old.api().partner("Shop").unwrap().key);
    old.api().set_prices(event, PRICES).unwrap();
    let [refunded_later, paid_in_the_outage] =
        [1, 2].map(|seat| begin_to_pay(&old, event, &key, seat));
    let at_ms = moment_between();

    pay(&refunded_later);
    let refunded = until("the payment is an order", || {
        get(&old, "/v1/orders")["orders"].get(0).cloned()
    });
    call(
        &old,
        "POST",
        &order_path(event, &refunded, "cancel"),
        json!({}),
    );
    old.api()
        .set_prices(event, &PRICES.replace("30", "20"))
        .unwrap();
    let [used, unused] =
        [1, 3].map(|seat| confirm(&old, event, hold(&old, event, seat), "ada@example.org"));
    assert!(passes(&old, event, &used));
    let later_event = open_event(&old);
    let elsewhere = sell(&old, later_event, 0);
    until_covered(&config);
    old.kill(0);
    pay(&paid_in_the_outage);

    let heir = Heir::of(&old);
    must_say(
        &heir.restore(text(store.path()), Some(at_ms)).unwrap(),
        "loses these later changes: price list",
    );
    let new = heir.start();
    must_say(
        &reinstate(&new, &heir, &["--dry-run"]).unwrap(),
        "4 would be reinstated",
    );
    assert_eq!(sold(&new, event), 0);
    must_say(&reinstate(&new, &heir, &[]).unwrap(), "4 reinstated");
    until("the open payment finds its money", || {
        (sold(&new, event) == 3).then_some(())
    });
    must_say(
        &reinstate(&new, &heir, &[]).unwrap(),
        "0 reinstated, 4 already applied",
    );

    assert_eq!(
        [&used, &unused].map(|order| passes(&new, event, order)),
        [false, true]
    );
    assert_eq!(tickets(&new, later_event, &elsewhere), elsewhere["tickets"]);
    let totals = [
        get(&new, &order_path(event, &unused, "tickets")),
        sell(&new, event, 9),
    ];
    assert_eq!(
        totals.map(|mut order| order["price"]["total"].take()),
        [2_000, 3_000]
    );
    let path = format!("/v1/orders/{}", refunded["order_id"].as_str().unwrap());
    assert_eq!(get(&new, &path)["state"], "cancelled");
    let found = call(
        &new,
        "POST",
        "/v1/subjects/search",
        json!({ "mail": "ada@example.org" }),
    );
    assert_eq!(found["entries"].as_array().unwrap().len(), 2);
    until_covered(&heir.config);
    onsale(&["verify-backup", "--config", text(&heir.file)]).unwrap();
}

#[test]
fn deleted_lines_and_an_early_buyer_change_no_code() {
    let store = tempfile::tempdir().unwrap();
    let mut config = backed_up_to(store.path());
    config.sale.move_keep_s = 1;
    let mut old = crate::admin::start(1, config.clone());
    let event = open_event(&old);
    let cancelled_by_mistake = sell(&old, event, 0);
    let at_ms = moment_between();
    call(
        &old,
        "POST",
        &order_path(event, &cancelled_by_mistake, "cancel"),
        json!({}),
    );
    let [overtaken, sold_by_mistake, last] = [1, 2, 3].map(|seat| sell(&old, event, seat));
    until_covered(&config);
    old.kill(0);

    let heir = Heir::of(&old);
    heir.restore(text(store.path()), Some(at_ms)).unwrap();
    heir.edit_gap(|gap| {
        let mistakes = [
            &cancelled_by_mistake["order_id"],
            &sold_by_mistake["order_id"],
        ];
        let lines = gap["channels"][0]["lines"].as_array_mut().unwrap();
        lines.retain(|line| !mistakes.contains(&&line["what"]["order_id"]));
    });
    let new = heir.start();
    let early = sell(&new, event, 50);
    let said = reinstate(&new, &heir, &[]).unwrap_err();
    must_say(&said, "--allow-new-codes) [seats 0:1-1]; KEPT: 0:1-1");
    must_say(&said, "1 reinstated, 0 already applied, 1 in conflict");
    must_say(
        &reinstate(&new, &heir, &["--allow-new-codes"]).unwrap(),
        "send them to the buyer",
    );

    assert!(
        [&cancelled_by_mistake, &early, &last]
            .iter()
            .all(|order| passes(&new, event, order))
    );
    assert!(
        ![&overtaken, &sold_by_mistake]
            .iter()
            .any(|order| passes(&new, event, order))
    );
    let seats = new.api().event_proved(event).unwrap().seats;
    assert_eq!((seats.sold, seats.blocked), (4, 0));
}

#[test]
fn added_line_keeps_its_number_or_is_refused() {
    let local = crate::admin::start(1, Config::default());
    let line = kept::line(open_event(&local), 2, "confirmed", 0, 1);
    must_say(
        &kept::reinstate(&local, &[line]).unwrap_err(),
        "would get number 1 instead of 2",
    );
}

//! Reinstated orders keep their prices and their provider payments, and bypass the waiting room.
//!
//! A restore writes a *gap* file with a line for each order acknowledged after the restore point, and `orders
//! reinstate` re-creates them. The file's *recordings* reproduce orders exactly. Without them, each order is priced
//! again.

use std::sync::Arc;

use onsale_cluster::components::Net;
use onsale_engine::providers::ProviderConfig;
use onsale_tools::load::connect::{Bearer, Tcp};
use onsale_tools::load::{Answer, Client, Line, Payments};
use onsale_tools::local::ports;
use onsale_tools::sandbox;

use super::*;
use crate::support::partner::{hold_call, new_keys};

const SECRET: &str = "a secret of some length";
pub const PRICES: &str = r#"
currency = "EUR"
[[type]]
id = "adult"
[[type]]
id = "child"
[prices]
Any = { adult = 30, child = 10 }
[[rule]]
id = "friends"
kind = "amount"
off = 5
codes = ["FRIENDS"]
"#;

fn provider() -> ProviderConfig {
    let [port, ..] = ports::reserve(|_| false).unwrap();
    ProviderConfig {
        name: "sandbox".into(),
        page: format!("http://127.0.0.1:{port}"),
        address: format!("127.0.0.1:{port}"),
        secret: SECRET.into(),
        ..ProviderConfig::default()
    }
}

/// Holds a seat as a partner and starts its payment. Returns the URL of the provider's payment page.
pub fn start_payment(local: &LocalCluster, event: u64, key: &str, seat: u32) -> String {
    let (nodes, key) = (local.partner_addresses(), Bearer::new(key).unwrap());
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let mut keys = new_keys(seat.into());
        let [hold, start, order] = [(); 3].map(|()| keys.next_id());
        let place_hold = hold_call(hold, 0, vec![Line::Seats(vec![(0, seat)])]);
        let client = Client::unary(&net, &nodes, key.clone()).unwrap();
        let held = client.call(event, hold, place_hold, Duration::from_secs(60)).await;
        assert!(matches!(held, Ok(Answer::Done { .. })), "{held:?}");
        let payments = Payments::new(&net, &nodes, &key).unwrap();
        let payment = payments.start(event, &start, &hold, &order).await;
        payment.unwrap().unwrap().url
    })
}

pub fn pay(page: &str) {
    until("the payment page accepts the payment", || ureq::post(page).send("do=pay").ok());
}

/// Starts a node and the provider that it takes payments through.
pub fn start_with_provider(config: &mut Config) -> LocalCluster {
    config.payment.providers = vec![provider()];
    let local = crate::admin::start(1, config.clone());
    let sandbox = sandbox::Args {
        listen: config.payment.providers[0].address.clone(),
        secret: SECRET.into(),
        // The webhook URL.
        webhook_urls: vec![format!("http://{}/payments/sandbox/webhook", local.nodes()[0].http_address)],
        ca_cert: None,
        misbehave: 0.0,
        seed: 1,
    };
    std::thread::spawn(move || sandbox::run(sandbox));
    local
}

#[test]
fn restore_keeps_the_latest_key_of_a_payment_account() {
    let store = tempfile::tempdir().unwrap();
    let config = backup_config(store.path());
    let mut old = crate::admin::start(1, config.clone());
    let path = "/v1/payment-accounts/own";
    let current = crate::providers::accounts::sample();
    let mut revoked = current.clone();
    revoked["settings"]["secret_key"] = json!("sk_revoked");
    open_event(&old);
    call(&old, "PUT", path, revoked);
    until_backed_up(&config);
    let at_ms = restore_point();
    call(&old, "PUT", path, current);
    until_backed_up(&config);
    old.kill(0);

    let spare = SpareNode::replacing(&old);
    assert_ok(spare.restore(path_str(store.path()), Some(at_ms)), "kept: payment account \"own\"");
    // The account's connection test succeeds only with the current key, and `post` panics on an error.
    post(&spare.start(), &format!("{path}/test"), json!({}));
}

#[test]
fn gap_lines_without_a_recording_keep_their_prices_and_payments() {
    let store = tempfile::tempdir().unwrap();
    let (mut config, from) = (backup_config(store.path()), path_str(store.path()));
    let mut old = start_with_provider(&mut config);
    // Before the restore point: a plain event, one with a waiting room, and one with a pending payment.
    let (event, plan) = (open_event(&old), venue::plan("Hall", 1, 50));
    old.api().set_prices(event, PRICES).unwrap();
    let queued = old.api().create_event(&hall(&plan)).unwrap().event_id;
    until("the waiting room is enabled before it opens", || {
        let times = json!({ "lobby_at": "2020-01-01T00:00:00Z", "opens_at": api::time_in(Duration::from_secs(3)) });
        old.api().enable_waiting_room(queued, &serde_json::from_value(times).unwrap()).ok()
    });
    let paid_late = open_event(&old);
    old.api().set_prices(paid_late, PRICES).unwrap();
    let early_key = old.api().create_partner("Early shop").unwrap().key;
    let page = start_payment(&old, paid_late, &early_key, 1);
    let at_ms = restore_point();
    pay(&page);
    until("the pending payment is recorded", || (sold(&old, paid_late) == 1).then_some(()));

    // Three more orders will be lost: one with a discount, one paid at the provider, and one after a price rise.
    let seat = |seat| json!([{ "section": 0, "seat": seat }]);
    let cart = json!({ "codes": ["FRIENDS"], "lines": [
        { "seats": seat(7), "ticket_type": "adult" }, { "seats": seat(2), "ticket_type": "child" }] });
    let held = post(&old, &format!("/v1/events/{event}/counter/holds"), cart)["hold_id"].take();
    let family = confirm(&old, event, held, "");
    let late_key = old.api().create_partner("Late shop").unwrap().key;
    pay(&start_payment(&old, event, &late_key, 50));
    until("the payment becomes an order", || (sold(&old, event) == 3).then_some(()));
    old.api().set_prices(event, &PRICES.replace("30", "40")).unwrap();
    sell(&old, event, 9);
    until_backed_up(&config);
    old.kill(0);

    // Only the last order conflicts, because the price rise is lost too. Its seat is blocked ("KEPT") meanwhile.
    let spare = SpareNode::replacing(&old);
    assert_ok(spare.restore_for_review(from, at_ms), "acknowledged later to Late shop");
    let (new, gap) = (spare.start(), spare.gap_file());
    // Such lines are entered as purchases, so their events must be on sale.
    for event in [event, paid_late] {
        post(&new, &format!("/v1/events/{event}/resume"), json!({}));
    }
    spare.edit_gap(|gap| drop(gap.as_object_mut().unwrap().remove("recordings")));
    let output = ctl(&new, &["orders", "reinstate", path_str(&gap)]).unwrap_err();
    assert_contains(&output, "it cost 4000 EUR in minor units, and would cost 3000 EUR now");
    assert_contains(&output, "[seats 0:9-9]; KEPT: 0:9-9");
    // The price is known only after the blocked seat has been held, so a retry must block it again.
    let again = ctl(&new, &["orders", "reinstate", path_str(&gap)]).unwrap_err();
    assert_contains(&again, "EUR now [seats 0:9-9]; KEPT: 0:9-9");
    assert_eq!(sold(&new, paid_late), 1);
    let restored = get(&new, &order_path(event, &family, "tickets"));
    assert_eq!(restored["tickets"], family["tickets"]);
    assert_eq!(restored["price"]["total"], family["price"]["total"]);
    let at_any_price = ["orders", "reinstate", path_str(&gap), "--at-any-price"];
    let output = ctl(&new, &at_any_price).unwrap();
    assert_contains(&output, "1 reinstated, 3 already applied");
    assert_eq!(sold(&new, event), 4);

    // The order of "Late shop" is linked to its payment again, so cancelling it refunds through the provider.
    let gap: Value = serde_json::from_slice(&std::fs::read(gap).unwrap()).unwrap();
    let mut paid = gap["channels"][2]["lines"][0]["what"].clone();
    assert_eq!(paid["price"]["provider"], "sandbox");
    post(&new, &order_path(event, &paid, "cancel"), json!({}));
    let partner = json!({ "partner_id": paid["partner_id"] });
    let key = post(&new, "/v1/keys", partner)["key"].take();
    let key = Bearer::new(key.as_str().unwrap()).unwrap();
    let order = uuid::Uuid::parse_str(paid["order_id"].as_str().unwrap()).unwrap();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let net: Arc<dyn Net> = Arc::new(Tcp);
    until("the provider has refunded it", || {
        let payment = runtime.block_on(async {
            let payments = Payments::new(&net, &new.partner_addresses(), &key).unwrap();
            payments.status(event, order.as_bytes()).await
        });
        (payment.ok()?.ok()?.refunded == 3_000).then_some(())
    });

    // Reuse that order in the event with the waiting room. It needs no pass there.
    paid["price"].take();
    paid["seats"][0]["first"] = 0.into();
    until("the room has opened the sale", || {
        (new.api().event_linearizable(queued).ok()?.phase == "open").then_some(())
    });
    post(&new, &format!("/v1/events/{queued}/reinstatements"), paid);
    assert_eq!(sold(&new, queued), 1);
}

#[test]
fn restore_asks_the_provider_for_the_money_that_the_backup_lacks() {
    let (store, at_loss) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut config = backup_config(store.path());
    config.payment.refund_unmatched_after_s = 1;
    let mut old = start_with_provider(&mut config);
    let (event, key) = (open_event(&old), old.api().create_partner("Shop").unwrap().key);
    old.api().set_prices(event, PRICES).unwrap();
    let [refunded, disputed, awaited] = [1, 2, 3].map(|seat| start_payment(&old, event, &key, seat));
    pay(&refunded);
    pay(&disputed);
    until("two orders are paid", || (sold(&old, event) == 2).then_some(()));
    until_backed_up(&config);
    until("the backup is copied", || {
        let copy = std::process::Command::new("cp").arg("-rT").args([store.path(), at_loss.path()]).status();
        copy.unwrap().success().then_some(())
    });

    // The backup never gets a refund, a chargeback, the payment of a hold, and a whole purchase.
    let payment = |page: &str| page.split(['=', '&']).nth(1).unwrap().to_owned();
    let sandbox = |path: &str| format!("http://{}/v1/{path}", config.payment.providers[0].address);
    let bearer = format!("Bearer {SECRET}");
    let refunds = || {
        let reply = ureq::get(sandbox("statement")).header("authorization", &bearer).call();
        let text = reply.unwrap().body_mut().read_to_string().unwrap();
        Vec::from_iter(text.lines().filter_map(|row| Some(row.split_once(",refund,")?.1.split(',').next()?.to_owned())))
    };
    let order = uuid::Uuid::from_u128(payment(&refunded).parse::<onsale_payments::PaymentId>().unwrap().order);
    post(&old, &format!("/v1/events/{event}/orders/{order}/cancel"), json!({}));
    let dispute = ureq::post(sandbox(&format!("payments/{}/dispute", payment(&disputed))));
    dispute.header("authorization", &bearer).send_json("lost").unwrap();
    let lost = start_payment(&old, event, &key, 4);
    pay(&awaited);
    pay(&lost);
    until("the provider has refunded", || (refunds().len() == 1).then_some(()));
    old.kill(0);

    let spare = SpareNode::replacing(&old);
    spare.restore(path_str(at_loss.path()), None).unwrap();
    let new = spare.start();
    until("the lost purchase is refunded", || (refunds() == [payment(&refunded), payment(&lost)]).then_some(()));
    assert_eq!(sold(&new, event), 1);
    assert_eq!(get(&new, "/v1/payment-comparisons")["accounts"][0]["differences"], json!([]));
    let notes = get(&new, "/v1/recovery")["recovery"]["notes"].to_string();
    assert_contains(&notes, "are not valid. Onsale refunds it by itself at about 2");
    assert_contains(&notes, &format!("event {event} ("));
}

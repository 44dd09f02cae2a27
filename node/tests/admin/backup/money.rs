//! Orders that come back with their prices, with a provider's money, and past a waiting room.

use std::sync::Arc;

use cluster::components::Net;
use onsale_engine::providers::ProviderConfig;
use tools::load::connect::{Bearer, Tcp};
use tools::load::{Answer, Client, Line, Payments};
use tools::local::ports;
use tools::sandbox;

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
    let [port, ..] = ports::free(|_| false).unwrap();
    ProviderConfig {
        name: "sandbox".into(),
        page: format!("http://127.0.0.1:{port}"),
        address: format!("127.0.0.1:{port}"),
        secret: SECRET.into(),
        ..ProviderConfig::default()
    }
}

/// Holds a seat as a partner. Returns the provider's page, on which it is paid.
pub fn begin_to_pay(local: &Local, event: u64, key: &str, seat: u32) -> String {
    let (nodes, key) = (local.partner_addresses(), Bearer::new(key).unwrap());
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let mut keys = new_keys(seat.into());
        let [hold, start, order] = [(); 3].map(|()| keys.make());
        let place = hold_call(hold, 0, vec![Line::Seats(vec![(0, seat)])]);
        let client = Client::unary(&net, &nodes, key.clone()).unwrap();
        let held = client
            .call(event, hold, place, Duration::from_secs(60))
            .await;
        assert!(matches!(held, Ok(Answer::Done { .. })), "{held:?}");
        let payments = Payments::new(&net, &nodes, &key).unwrap();
        let begun = payments.start(event, &start, (&hold, &order)).await;
        begun.unwrap().unwrap().url
    })
}

pub fn pay(page: &str) {
    until("the page takes the money", || {
        ureq::post(page).send("do=pay").ok()
    });
}

/// Starts a node and the provider that it takes payments through.
pub fn start_with_provider(config: &mut Config) -> Local {
    config.payment.providers = vec![provider()];
    let local = crate::admin::start(1, config.clone());
    let sandbox = sandbox::Args {
        listen: config.payment.providers[0].address.clone(),
        secret: SECRET.into(),
        news: vec![format!(
            "http://{}/payments/sandbox/news",
            local.nodes()[0].http_address
        )],
        authority: None,
        misbehave: 0.0,
        seed: 1,
    };
    std::thread::spawn(move || sandbox::run(sandbox));
    local
}

#[test]
fn restore_keeps_the_latest_key_of_a_payment_account() {
    let store = tempfile::tempdir().unwrap();
    let config = backed_up_to(store.path());
    let mut old = crate::admin::start(1, config.clone());
    let (path, current) = (
        "/v1/payment-accounts/own",
        crate::providers::accounts::sample(),
    );
    let mut revoked = current.clone();
    revoked["settings"]["secret_key"] = json!("sk_revoked");
    open_event(&old);
    call(&old, "PUT", path, revoked);
    until_covered(&config);
    let at_ms = moment_between();
    call(&old, "PUT", path, current);
    until_covered(&config);
    old.kill(0);

    let heir = Heir::of(&old);
    must_say(
        &heir.restore(text(store.path()), Some(at_ms)).unwrap(),
        "kept: payment account \"own\"",
    );
    call(&heir.start(), "POST", &format!("{path}/test"), json!({}));
}

#[test]
fn lines_without_a_recording_have_their_prices_and_their_money() {
    let store = tempfile::tempdir().unwrap();
    let (mut config, from) = (backed_up_to(store.path()), text(store.path()));
    let mut old = start_with_provider(&mut config);
    let (event, queued) = (open_event(&old), venue::plan("Hall", 1, 50));
    old.api().set_prices(event, PRICES).unwrap();
    let queued = old.api().create_event(&hall(&queued)).unwrap().event_id;
    until("the room is armed before its opening", || {
        let times = json!({ "lobby_at": "2020-01-01T00:00:00Z", "opens_at": api::moment_in(Duration::from_secs(3)) });
        old.api()
            .arm_queue(queued, &serde_json::from_value(times).unwrap())
            .ok()
    });
    let awaited = open_event(&old);
    old.api().set_prices(awaited, PRICES).unwrap();
    let page = begin_to_pay(
        &old,
        awaited,
        &old.api().partner("Early shop").unwrap().key,
        1,
    );
    let at_ms = moment_between();
    pay(&page);
    until("the awaited money has come", || {
        (sold(&old, awaited) == 1).then_some(())
    });

    let seat = |seat| json!([{ "section": 0, "seat": seat }]);
    let cart = json!({ "codes": ["FRIENDS"], "lines": [
        { "seats": seat(7), "ticket_type": "adult" }, { "seats": seat(2), "ticket_type": "child" }] });
    let held = call(
        &old,
        "POST",
        &format!("/v1/events/{event}/counter/holds"),
        cart,
    )["hold_id"]
        .take();
    let family = confirm(&old, event, held, "");
    pay(&begin_to_pay(
        &old,
        event,
        &old.api().partner("Late shop").unwrap().key,
        50,
    ));
    until("the money has bought the seat", || {
        (sold(&old, event) == 3).then_some(())
    });
    old.api()
        .set_prices(event, &PRICES.replace("30", "40"))
        .unwrap();
    sell(&old, event, 9);
    until_covered(&config);
    old.kill(0);

    let heir = Heir::of(&old);
    must_say(
        &heir.restore(from, Some(at_ms)).unwrap(),
        "acknowledged later to Late shop",
    );
    let (new, gap) = (heir.start(), heir.gap());
    heir.edit_gap(|gap| drop(gap.as_object_mut().unwrap().remove("recordings")));
    let said = ctl(&new, &["orders", "reinstate", text(&gap)]).unwrap_err();
    must_say(
        &said,
        "it cost 4000 EUR in minor units, and would cost 3000 EUR now",
    );
    must_say(&said, "[seats 0:9-9]; KEPT: 0:9-9");
    // The price shows only once the kept seat is held, so it has to be blocked again.
    let again = ctl(&new, &["orders", "reinstate", text(&gap)]).unwrap_err();
    must_say(&again, "EUR now [seats 0:9-9]; KEPT: 0:9-9");
    assert_eq!(sold(&new, awaited), 1);
    let back = call(
        &new,
        "GET",
        &order_path(event, &family, "tickets"),
        json!({}),
    );
    assert_eq!(back["tickets"], family["tickets"]);
    assert_eq!(back["price"]["total"], family["price"]["total"]);
    let said = ctl(&new, &["orders", "reinstate", text(&gap), "--at-any-price"]).unwrap();
    must_say(&said, "1 reinstated, 3 already applied");
    assert_eq!(sold(&new, event), 4);

    // The provider's money stands behind its order again: a cancellation sends it back there.
    let gap: Value = serde_json::from_slice(&std::fs::read(gap).unwrap()).unwrap();
    let mut paid = gap["channels"][2]["lines"][0]["what"].clone();
    assert_eq!(paid["price"]["provider"], "sandbox");
    call(&new, "POST", &order_path(event, &paid, "cancel"), json!({}));
    let key = call(
        &new,
        "POST",
        "/v1/keys",
        json!({ "partner_id": paid["partner_id"] }),
    )["key"]
        .take();
    let key = Bearer::new(key.as_str().unwrap()).unwrap();
    let order = uuid::Uuid::parse_str(paid["order_id"].as_str().unwrap()).unwrap();
    let (runtime, net) = (
        tokio::runtime::Runtime::new().unwrap(),
        Arc::new(Tcp) as Arc<dyn Net>,
    );
    until("the provider has refunded it", || {
        let payment = runtime.block_on(async {
            let payments = Payments::new(&net, &new.partner_addresses(), &key).unwrap();
            payments.stands(event, order.as_bytes()).await
        });
        (payment.ok()?.ok()?.refunded == 3_000).then_some(())
    });

    paid["price"].take();
    paid["seats"][0]["first"] = 0.into();
    until("the room has opened the sale", || {
        (new.api().event_proved(queued).ok()?.phase == "open").then_some(())
    });
    call(
        &new,
        "POST",
        &format!("/v1/events/{queued}/reinstatements"),
        paid,
    );
    assert_eq!(sold(&new, queued), 1);
}

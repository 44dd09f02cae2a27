//! The default email of a new event, and messages that an SMTP server defers or refuses.

use std::collections::BTreeSet;

use mocks::smtp::Smtp;

use super::*;

fn set_address(night: &Night, order_id: &bytes::Bytes, name: &str) {
    let contact = Some(pb::Contact {
        mail: format!("{name}@buyer.example"),
        ..Default::default()
    });
    night.set_contact(order_id.clone(), contact);
}

/// Buys without fetching the tickets, so that the email is the first to need their codes.
fn buy(night: &Night, name: &str) -> bytes::Bytes {
    let hold = crate::admin::matrix::house::best(night.event, 1);
    let held = rpc!(night, Sales.place_hold, hold).unwrap();
    let confirm = pb::ConfirmHoldRequest {
        event_id: night.event,
        idempotency_key: night.shop.key(),
        hold_id: held.hold_id,
        order_id: night.shop.key(),
        payment_reference: "cash".into(),
    };
    let order_id = rpc!(night, Sales.confirm_hold, confirm).unwrap().order_id;
    set_address(night, &order_id, name);
    order_id
}

/// Waits for so many waiting and undelivered messages, and returns the latter.
fn settled(night: &Night, waiting: u32, undelivered: usize) -> Vec<Value> {
    until("delivery has settled", || {
        let report = night.ctl("notifications show EVENT");
        let listed = report["undelivered"].as_array()?;
        (report["destinations"][0]["waiting"] == waiting && listed.len() == undelivered)
            .then(|| listed.clone())
    })
}

/// Returns the states of the messages in an order's timeline.
fn message_states(night: &Night, order_id: &[u8]) -> Vec<Value> {
    let order = uuid::Uuid::from_slice(order_id).unwrap();
    let path = format!("/v1/events/{}/orders/{order}/timeline", night.event);
    until("the timeline is read", || {
        let asked = crate::admin::ask::Asked::by(&night.local, "GET", &path);
        let timeline = asked.send_to(&night.local.nodes()[0].http_address).json();
        let steps = timeline["steps"].as_array()?.iter();
        Some(Vec::from_iter(
            steps.filter_map(|step| step["message"].get("state").cloned()),
        ))
    })
}

#[test]
fn default_email_starts_with_the_server_and_bad_addresses_can_be_corrected() {
    let mut night = Night::open(Config::default(), "");
    let early = buy(&night, "early");
    settled(&night, 0, 0);

    let smtp = Smtp::start();
    let settings = format!(
        "inside = ['127.0.0.1']\n\
         destinations = [{{ name = 'relay', carries = 'mail', to = 'smtp://127.0.0.1:{}', from = 'a@hall.example' }}]",
        smtp.port
    );
    // A change of leader may repeat a message.
    let take = || {
        let emails = smtp.take().into_iter();
        let tickets = emails.filter(|email| email.text.contains("application/pdf"));
        Vec::from_iter(BTreeSet::from_iter(tickets.map(|email| email.recipient)))
    };
    for node in 0..3 {
        let change = |config: &mut Config| config.post = toml::from_str(&settings).unwrap();
        night.local.reconfigure(node, change).unwrap();
        night.local.kill(node);
        night.revive(node);
    }

    let [typo, gone, dismissed, delivered] =
        ["typo", "gone", "gone", "ada"].map(|name| buy(&night, name));
    settled(&night, 1, 3);
    assert_eq!(take(), ["ada@buyer.example"]);
    night.kill_leader();
    let listed = settled(&night, 1, 3);
    for (message, order, state, cause) in [
        (&listed[0], &gone, "failed", "User unknown"),
        (&listed[2], &typo, "retrying", "Domain not found"),
    ] {
        assert_eq!(
            message["order_id"],
            uuid::Uuid::from_slice(order).unwrap().to_string()
        );
        assert_eq!(message["state"], state);
        let stored = message["cause"].as_str().unwrap();
        assert!(
            stored.contains(cause) && !stored.contains("buyer"),
            "{stored}"
        );
    }

    for (order, state) in [
        (&early, "not_sent"),
        (&typo, "waiting"),
        (&gone, "failed"),
        (&delivered, "sent"),
    ] {
        assert_eq!(message_states(&night, order), [state]);
    }

    let resend = format!(
        "notifications resend EVENT relay {} --to",
        listed[0]["sequence"]
    );
    until("a bad address is refused", || {
        let error = night
            .run(0, &format!("ctl {resend} bob@buyer,example"), "")
            .stderr;
        String::from_utf8_lossy(&error)
            .contains("must be an email address")
            .then_some(())
    });
    night.ctl(&format!("{resend} bob@buyer.example"));
    set_address(&night, &typo, "cy");
    night.ctl("notifications dismiss EVENT relay --all");
    settled(&night, 0, 0);
    assert_eq!(take(), ["bob@buyer.example", "cy@buyer.example"]);
    assert_eq!(message_states(&night, &gone), ["sent"]);
    assert_eq!(message_states(&night, &dismissed), ["not_sent"]);

    night
        .local
        .api()
        .set_policy(night.event, "transfer = 'gift'")
        .unwrap();
    assert_eq!(
        night.ctl("notifications show EVENT")["destinations"][0]["destination"],
        "relay"
    );
    night
        .local
        .api()
        .set_policy(night.event, "notifications = []")
        .unwrap();
    assert_eq!(
        night.ctl("notifications show EVENT")["destinations"],
        serde_json::json!([])
    );
}

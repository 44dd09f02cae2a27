//! The default email of a new event, and messages that an SMTP server defers or refuses.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};

use onsale_mocks::smtp::Smtp;

use super::*;

fn set_address(sale: &TestSale, order_id: &bytes::Bytes, name: &str) {
    let contact = Some(pb::Contact { mail: format!("{name}@buyer.example"), ..Default::default() });
    sale.set_contact(order_id.clone(), contact);
}

/// Buys without fetching the tickets, so that the email is the first to need their codes.
fn buy(sale: &TestSale, name: &str) -> bytes::Bytes {
    let hold = crate::admin::matrix::fixture::best_hold(sale.event, 1);
    let held = rpc!(sale, Sales.place_hold, hold).unwrap();
    let confirm = pb::ConfirmHoldRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        hold_id: held.hold_id,
        order_id: sale.shop.next_key(),
        payment_reference: "cash".into(),
        ..Default::default()
    };
    let order_id = rpc!(sale, Sales.confirm_hold, confirm).unwrap().order_id;
    set_address(sale, &order_id, name);
    order_id
}

/// Waits until the given numbers of messages are waiting and undelivered, and returns the undelivered ones.
fn await_delivery(sale: &TestSale, waiting: u32, undelivered: usize) -> Vec<Value> {
    until("delivery has settled", || {
        let report = sale.ctl("notifications show EVENT");
        let listed = report["undelivered"].as_array()?;
        (report["destinations"][0]["waiting"] == waiting && listed.len() == undelivered).then(|| listed.clone())
    })
}

/// Returns the states of the messages in an order's timeline.
fn message_states(sale: &TestSale, order_id: &[u8]) -> Vec<Value> {
    let order = uuid::Uuid::from_slice(order_id).unwrap();
    let path = format!("/v1/events/{}/orders/{order}/timeline", sale.event);
    until("the timeline is read", || {
        let request = crate::admin::client::ApiCall::new(&sale.local, "GET", &path);
        let timeline = request.send_to(&sale.local.nodes()[0].http_address).json();
        let steps = timeline["steps"].as_array()?.iter();
        Some(Vec::from_iter(steps.filter_map(|step| step["message"].get("state").cloned())))
    })
}

#[test]
fn default_email_starts_with_the_server_and_bad_addresses_can_be_corrected() {
    // An order from before there was an email server is emailed once there is one.
    let mut sale = TestSale::open(Config::default(), "");
    let early = buy(&sale, "early");
    await_delivery(&sale, 0, 0);

    let smtp = Smtp::start();
    let settings = format!(
        "allow_private = ['127.0.0.1']\n\
         destinations = [{{ name = 'relay', carries = 'email', to = 'smtp://127.0.0.1:{}', from = 'a@hall.example' }}]",
        smtp.port
    );
    // Returns who has been sent tickets, without duplicates, because a change of leader may repeat a message.
    let take_recipients = || {
        let emails = smtp.take().into_iter();
        let tickets = emails.filter(|email| email.text.contains("application/pdf"));
        Vec::from_iter(BTreeSet::from_iter(tickets.map(|email| email.recipient)))
    };
    for node in 0..3 {
        let change = |config: &mut Config| config.notifications = toml::from_str(&settings).unwrap();
        sale.local.reconfigure(node, change).unwrap();
        sale.local.kill(node);
        sale.restart(node);
    }

    until("the early order is emailed", || (message_states(&sale, &early) == ["sent"]).then_some(()));
    assert_eq!(take_recipients(), ["early@buyer.example"]);

    // The mock defers mail to `typo@`, and rejects mail to `gone@` permanently.
    let [typo, unknown, dismissed, delivered] = ["typo", "gone", "gone", "ada"].map(|name| buy(&sale, name));
    // A node believes a rejection only once the server has accepted another of its messages, and leadership still moves
    // after the restarts.
    let mut leader = None;
    until("both rejections are final", || {
        let current = sale.local.api().event(sale.event).ok()?.leader?;
        if leader.replace(current) != Some(current) {
            buy(&sale, "ada");
        }
        (sale.ctl("notifications show EVENT")["destinations"][0]["failed"] == 2).then_some(())
    });
    await_delivery(&sale, 1, 3);
    assert_eq!(take_recipients(), ["ada@buyer.example"]);
    sale.restart_leader();
    let listed = await_delivery(&sale, 1, 3);
    for (message, order, state, cause) in
        [(&listed[0], &unknown, "failed", "User unknown"), (&listed[2], &typo, "retrying", "Domain not found")]
    {
        assert_eq!(message["order_id"], uuid::Uuid::from_slice(order).unwrap().to_string());
        assert_eq!(message["state"], state);
        let stored = message["cause"].as_str().unwrap();
        assert!(stored.contains(cause) && !stored.contains("buyer"), "{stored}");
    }

    for (order, state) in [(&early, "sent"), (&typo, "waiting"), (&unknown, "failed"), (&delivered, "sent")] {
        assert_eq!(message_states(&sale, order), [state]);
    }

    // Staff resend one message to another address, the shop corrects the second, and the third is dismissed.
    let resend = format!("notifications resend EVENT relay {} --to", listed[0]["sequence"]);
    until("a bad address is refused", || {
        let output = sale.run(0, &format!("ctl {resend} bob@buyer,example"), "");
        let error = String::from_utf8_lossy(&output.stderr);
        error.contains("must be an email address").then_some(())
    });
    sale.ctl(&format!("{resend} bob@buyer.example"));
    set_address(&sale, &typo, "cy");
    sale.ctl("notifications dismiss EVENT relay --all");
    await_delivery(&sale, 0, 0);
    assert_eq!(take_recipients(), ["bob@buyer.example", "cy@buyer.example"]);
    assert_eq!(message_states(&sale, &unknown), ["sent"]);
    assert_eq!(message_states(&sale, &dismissed), ["not_sent"]);

    // A policy keeps the default email unless it lists its own notifications.
    let api = sale.local.api();
    api.set_policy(sale.event, "transfer = 'gift'").unwrap();
    let report = sale.ctl("notifications show EVENT");
    assert_eq!(report["destinations"][0]["destination"], "relay");
    api.set_policy(sale.event, "notifications = []").unwrap();
    let report = sale.ctl("notifications show EVENT");
    assert_eq!(report["destinations"], serde_json::json!([]));
}

#[test]
fn killed_leader_repeats_at_most_one_message_for_each_connection() {
    const ORDERS: usize = 24;
    const CONNECTIONS: usize = 2;
    // The server withholds its greeting until there is a backlog, and later its confirmations until the kill.
    let stage = Arc::new(AtomicUsize::new(0));
    let inbox = Arc::new(Mutex::new(Vec::new()));
    let (seen, received) = (Arc::clone(&stage), Arc::clone(&inbox));
    let server = onsale_mocks::Server::start(onsale_mocks::listen(), move |stream| {
        let wait_for = |wanted| until("the test continues", || (seen.load(SeqCst) >= wanted).then_some(()));
        wait_for(1);
        onsale_mocks::smtp::run_session(stream, |email| {
            received.lock().unwrap().push(email.recipient);
            if received.lock().unwrap().len() > ORDERS / 2 {
                wait_for(2);
            }
        })
    });
    let settings = format!(
        "notifications.allow_private = ['127.0.0.1']\n[[notifications.destinations]]\nname = 'relay'\ncarries = 'email'\n\
         to = 'smtp://{}'\nfrom = 'a@hall.example'\nconnections = {CONNECTIONS}",
        server.address
    );
    let mut sale = TestSale::open(toml::from_str(&settings).unwrap(), "");
    for number in 0..ORDERS {
        buy(&sale, &format!("buyer{number}"));
    }
    let leader = until("a leader is elected", || sale.local.api().event(sale.event).ok()?.leader);
    let leader = sale.local.index_of(leader).unwrap();
    stage.store(1, SeqCst);
    until("half have arrived", || (inbox.lock().unwrap().len() > ORDERS / 2).then_some(()));
    sale.local.kill(leader);
    stage.store(2, SeqCst);
    let emails = until("all have arrived", || {
        let inbox = inbox.lock().unwrap();
        (BTreeSet::from_iter(inbox.iter()).len() == ORDERS).then_some(inbox.len())
    });
    assert!((1..=CONNECTIONS).contains(&(emails - ORDERS)), "{emails}");
}

#[test]
fn planned_transfer_repeats_no_message() {
    const ORDERS: usize = 40;
    // Confirmations are slow, so that a message is nearly always in flight.
    let (start, inbox) = (Arc::new(std::sync::OnceLock::<()>::new()), Arc::new(Mutex::new(Vec::new())));
    let (started, received) = (Arc::clone(&start), Arc::clone(&inbox));
    let server = onsale_mocks::Server::start(onsale_mocks::listen(), move |stream| {
        started.wait();
        onsale_mocks::smtp::run_session(stream, |email| {
            received.lock().unwrap().push(email.recipient);
            std::thread::sleep(std::time::Duration::from_millis(200));
        })
    });
    let settings = format!(
        "notifications.allow_private = ['127.0.0.1']\n[[notifications.destinations]]\nname = 'relay'\ncarries = 'email'\n\
         to = 'smtp://{}'\nfrom = 'a@hall.example'\nconnections = 2",
        server.address
    );
    let sale = TestSale::open(toml::from_str(&settings).unwrap(), "");
    for number in 0..ORDERS {
        buy(&sale, &format!("buyer{number}"));
    }
    let event = sale.ctl("events show EVENT");
    let successor = event["leader"].as_u64().unwrap() % 3 + 1;
    start.set(()).unwrap();
    until("sending has begun", || (inbox.lock().unwrap().len() > 2).then_some(()));
    sale.ctl(&format!("groups transfer {} {successor}", event["group"]));
    assert!(inbox.lock().unwrap().len() < ORDERS);
    await_delivery(&sale, 0, 0);
    assert_eq!(inbox.lock().unwrap().len(), ORDERS);
}

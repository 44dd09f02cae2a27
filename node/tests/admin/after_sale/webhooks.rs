//! Webhooks to a receiver that is down, stalls, or rejects or loses a message. File destinations are not delayed by it.

use std::io;
use std::net::TcpStream;
use std::sync::{Arc, Mutex};

use onsale_mocks::http::{self, Request};

use super::*;

#[derive(Default)]
struct Receiver {
    /// The HTTP status to respond with, or 0 to never respond.
    status: u16,
    attempts: u32,
    messages: Vec<Value>,
}

fn respond(request: &Request, stream: &TcpStream, receiver: &Mutex<Receiver>) -> io::Result<()> {
    let mut receiver = receiver.lock().unwrap();
    receiver.attempts += 1;
    let status = receiver.status;
    if status == 200 {
        receiver.messages.push(request.json());
    }
    drop(receiver);
    match status {
        0 => http::stall(stream),
        _ => http::respond(stream, status, r#"{"reference":"SF1"}"#),
    }
}

/// Opens a sale whose orders and paper tickets go to the webhook `receiver`. Other messages become files in
/// `directory`.
fn open_sale(directory: &tempfile::TempDir, receiver: &Arc<Mutex<Receiver>>) -> TestSale {
    let shared = Arc::clone(receiver);
    let address = http::serve(move |request, stream| respond(&request, stream, &shared));
    let mut config = String::from("[notifications]\nallow_private = [\"127.0.0.1\"]\n");
    for name in ["orders", "paper", "mail", "invoices", "accounting"] {
        let carries = if name == "mail" { "email" } else { name };
        config += &format!("[[notifications.destinations]]\nname = {name:?}\ncarries = {carries:?}\n");
        config += &match name {
            "orders" | "paper" => format!(
                "to = \"http://{address}\"\nsecret = \"whsec_{}\"\ntimeout_ms = 1000\npartner = \"Shop\"\n",
                "A".repeat(44)
            ),
            _ => format!("to = \"file:{}/{name}\"\n", directory.path().display()),
        };
    }
    let policy = "notifications = [\"orders\", \"paper\", \"mail\", \"invoices\", \"accounting\"]\nreminder = { at = 2020-01-01T00:00:00Z, sale_opens = 2099-01-01T10:00:00Z }";
    TestSale::open(toml::from_str(&config).unwrap(), policy)
}

#[test]
fn every_message_arrives_despite_receiver_failures() {
    let directory = tempfile::tempdir().unwrap();
    let receiver = Arc::new(Mutex::new(Receiver::default()));
    let mut sale = open_sale(&directory, &receiver);

    // Cause messages of every kind while the receiver never responds.
    let contact = Some(pb::Contact {
        mail: "buyer@shop.example".into(),
        paper_to: "Street 1\r\nTown".into(),
        invoice_to: "Firm".into(),
        ..Default::default()
    });
    let reminder = pb::AskReminderRequest { event_id: sale.event, contact: contact.clone() };
    rpc!(sale, AfterSale.ask_reminder, reminder).unwrap();
    let bought = sale.block_on(sale.shop.buy(2));
    sale.set_contact(bought.order_id.clone(), contact);
    sale.block_on(sale.shop.return_tickets(&bought.order_id, &[1]));
    sale.ctl("returns postpone EVENT --to 2099-06-01T19:30Z --answer-until 2099-02-01");
    // The file destinations get all their messages meanwhile.
    for (name, parts) in [
        (
            "mail",
            &["1 January 2099 at 10:00 UTC", &bought.tickets[1].code, "order.returned", "1 June 2099 at 19:30 UTC"][..],
        ),
        ("invoices", &["invoice.requested", "invoice.credited"]),
        ("accounting", &["\"sale\"", "\"return\""]),
    ] {
        until(name, || {
            let files = directory.path().join(name).read_dir().ok()?.flatten();
            let texts: Vec<String> = files.filter_map(|file| std::fs::read_to_string(file.path()).ok()).collect();
            (texts.len() == parts.len() && parts.iter().all(|word| texts.concat().contains(word))).then_some(())
        });
    }
    // The stall is reported. Then the receiver answers 503, and a new leader keeps retrying.
    let webhook_status = |sale: &TestSale| sale.ctl("notifications show EVENT")["destinations"][0].take();
    until("the slow receiver is listed", || {
        let status = webhook_status(&sale);
        let error = status["last_trouble"].as_str()?;
        (!error.is_empty()).then_some(())
    });
    *receiver.lock().unwrap() = Receiver { status: 503, ..Receiver::default() };
    sale.restart_leader();
    until("the next leader tries", || (receiver.lock().unwrap().attempts > 0).then_some(()));

    // Makes the receiver respond with `status`, and returns the destination's state once its queue is empty.
    let drain = |sale: &TestSale, status| {
        receiver.lock().unwrap().status = status;
        until("no message is waiting", || Some(webhook_status(sale)).filter(|response| response["waiting"] == 0))
    };
    // Takes the distinct order messages received, each as [sequence, previous, id, type].
    let received = || {
        let messages = std::mem::take(&mut receiver.lock().unwrap().messages)
            .into_iter()
            .filter(|message| message["type"] != "onsale.paper.requested");
        let headers = messages.map(|message| {
            ["sequence", "previous", "id", "type"].map(|field| message[field].as_str().unwrap().to_owned())
        });
        Vec::from_iter(headers.collect::<std::collections::BTreeSet<_>>())
    };
    drain(&sale, 200);
    let first = received();
    assert_eq!(
        Vec::from_iter(first.iter().map(|[.., kind]| kind)),
        ["onsale.order.placed", "onsale.order.returned", "onsale.event.moved"]
    );
    assert!(
        first.windows(2).all(|pair| pair[0][0] == pair[1][1]),
        "each message must name the sequence number of the one before it"
    );
    // The reference in the receiver's response is stored with the order.
    let case = pb::GetCaseRequest { event_id: sale.event, order_id: bought.order_id };
    let tracked = until("the parcel is tracked", || {
        let mut response = rpc!(sale, AfterSale.get_case, case.clone()).unwrap();
        response.receipts.remove("paper")
    });
    assert_eq!(tracked, "SF1");

    // A message that is rejected with 400 is retried. After 410, nothing is sent until an operator says so.
    *receiver.lock().unwrap() = Receiver { status: 400, ..Receiver::default() };
    sale.block_on(sale.shop.buy(1));
    until("the message is retried", || (receiver.lock().unwrap().attempts > 1).then_some(()));
    receiver.lock().unwrap().status = 410;
    let is_disabled = |sale: &TestSale| {
        webhook_status(sale)["last_trouble"].as_str()?.contains("breakers close post:orders").then_some(())
    };
    until("the webhook is disabled", || is_disabled(&sale));
    until("it is a problem", || {
        let call = crate::admin::client::ApiCall::new(&sale.local, "GET", "/v1/problems");
        call.send_to(&sale.local.nodes()[0].http_address).text().contains("webhook_disabled").then_some(())
    });
    // It stays disabled when all nodes restart.
    for node in 0..3 {
        until("every node knows that", || {
            let listed = sale.run(node, "ctl --json breakers list", "").stdout;
            String::from_utf8_lossy(&listed).contains("held-open").then_some(())
        });
    }
    (0..3).for_each(|node| sale.local.kill(node));
    *receiver.lock().unwrap() = Receiver { status: 200, ..Receiver::default() };
    (0..3).for_each(|node| sale.local.restart(node).unwrap());
    for node in 0..3 {
        sale.local.wait_ready(node, std::time::Duration::from_secs(60)).unwrap();
    }
    until("the webhook is still disabled", || {
        assert_eq!(receiver.lock().unwrap().attempts, 0, "a disabled webhook was called");
        is_disabled(&sale)
    });
    assert_eq!(receiver.lock().unwrap().attempts, 0);
    sale.ctl("breakers close post:orders");
    drain(&sale, 200);
    assert_eq!(received().len(), 1);

    // Rewinding to the start delivers all messages with their old IDs.
    sale.ctl("notifications redeliver EVENT orders --through 0");
    assert_eq!(drain(&sale, 200)["set_aside"], serde_json::json!([]));
    let redelivered = received();
    assert_eq!((&redelivered[..3], redelivered.len()), (&first[..], 4));
}

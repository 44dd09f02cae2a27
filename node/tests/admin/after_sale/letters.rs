//! Letters to a receiver that is down, slow, refuses one or loses one, beside folders that take theirs.

use std::io;
use std::net::TcpStream;
use std::sync::{Arc, Mutex};

use mocks::http::{self, Request};

use super::*;

#[derive(Default)]
struct Receiver {
    /// The status that it answers with; 0: it never answers.
    status: u16,
    tries: u32,
    letters: Vec<Value>,
}

fn answer(request: &Request, stream: &TcpStream, receiver: &Mutex<Receiver>) -> io::Result<()> {
    let mut receiver = receiver.lock().unwrap();
    receiver.tries += 1;
    let status = receiver.status;
    if status == 200 {
        receiver.letters.push(request.json());
    }
    drop(receiver);
    match status {
        0 => http::stall(stream),
        _ => http::respond(stream, status, r#"{"reference":"SF1"}"#),
    }
}

#[test]
fn every_letter_arrives_whatever_its_receiver_does() {
    let folder = tempfile::tempdir().unwrap();
    let receiver = Arc::new(Mutex::new(Receiver::default()));
    let shared = Arc::clone(&receiver);
    let address = http::serve(move |request, stream| answer(&request, stream, &shared));
    let mut config = String::from("[post]\ninside = [\"127.0.0.1\"]\n");
    for name in ["orders", "paper", "mail", "invoices", "accounting"] {
        config += &format!("[[post.destinations]]\nname = {name:?}\ncarries = {name:?}\n");
        config += &match name {
            "orders" | "paper" => format!(
                "to = \"http://{address}\"\nsecret = \"whsec_{}\"\ntimeout_ms = 1000\npartner = \"Shop\"\n",
                "A".repeat(44)
            ),
            _ => format!("to = \"file:{}/{name}\"\n", folder.path().display()),
        };
    }
    let policy = "post = [\"orders\", \"paper\", \"mail\", \"invoices\", \"accounting\"]\nreminder = { at = 2020-01-01T00:00:00Z, sale_opens = 2099-01-01T10:00:00Z }";
    let mut night = Night::open(toml::from_str(&config).unwrap(), policy);

    let contact = Some(pb::Contact {
        mail: "buyer@shop.example".into(),
        paper_to: "Street 1\r\nTown".into(),
        invoice_to: "Firm".into(),
        ..Default::default()
    });
    rpc!(
        night,
        AfterSale.ask_reminder,
        pb::AskReminderRequest {
            event_id: night.event,
            contact: contact.clone()
        }
    )
    .unwrap();
    let bought = night.wait(night.shop.buy(2));
    night.set_contact(bought.order_id.clone(), contact);
    night.wait(night.shop.give_back(&bought.order_id, &[1]));
    night.ctl("returns postpone EVENT --to 2099-06-01T19:30Z --answer-until 2099-02-01");
    for (name, words) in [
        (
            "mail",
            &[
                "1 January 2099, 10:00 UTC",
                &bought.tickets[1].code,
                "order.returned",
                "1 June 2099, 19:30 UTC",
            ][..],
        ),
        ("invoices", &["invoice.requested", "invoice.credited"]),
        ("accounting", &["\"sale\"", "\"return\""]),
    ] {
        until(name, || {
            let files = folder.path().join(name).read_dir().ok()?.flatten();
            let texts: Vec<String> = files
                .filter_map(|file| std::fs::read_to_string(file.path()).ok())
                .collect();
            (texts.len() == words.len() && words.iter().all(|word| texts.concat().contains(word)))
                .then_some(())
        });
    }
    let orders = |night: &Night| night.ctl("post show EVENT")["destinations"][0].take();
    until("the slow receiver is listed", || {
        orders(&night)["last_trouble"]
            .as_str()
            .filter(|why| !why.is_empty())
            .map(drop)
    });
    *receiver.lock().unwrap() = Receiver {
        status: 503,
        ..Receiver::default()
    };
    night.kill_leader();
    until("the next leader tries", || {
        (receiver.lock().unwrap().tries > 0).then_some(())
    });

    let through = |night: &Night, status| {
        receiver.lock().unwrap().status = status;
        until("all is through", || {
            Some(orders(night)).filter(|told| told["waiting"] == 0)
        })
    };
    let received = || {
        let letters = std::mem::take(&mut receiver.lock().unwrap().letters)
            .into_iter()
            .filter(|letter| letter["type"] != "onsale.paper.requested");
        let heads = letters.map(|letter| {
            ["sequence", "previous", "id", "type"]
                .map(|field| letter[field].as_str().unwrap().to_owned())
        });
        Vec::from_iter(heads.collect::<std::collections::BTreeSet<_>>())
    };
    through(&night, 200);
    let first = received();
    assert_eq!(
        first.iter().map(|head| &head[3]).collect::<Vec<_>>(),
        [
            "onsale.order.placed",
            "onsale.order.returned",
            "onsale.event.moved"
        ]
    );
    assert!(
        first.windows(2).all(|pair| pair[0][0] == pair[1][1]),
        "a loss shows as a broken chain"
    );
    let case = pb::GetCaseRequest {
        event_id: night.event,
        order_id: bought.order_id,
    };
    let tracked = until("the parcel is tracked", || {
        rpc!(night, AfterSale.get_case, case.clone())
            .unwrap()
            .receipts
            .remove("paper")
    });
    assert_eq!(tracked, "SF1");

    through(&night, 422);
    night.wait(night.shop.buy(1));
    assert_eq!(
        through(&night, 422)["set_aside"].as_array().unwrap().len(),
        1
    );
    through(&night, 200);
    night.ctl("post rewind EVENT orders --through 0");
    assert_eq!(through(&night, 200)["set_aside"], serde_json::json!([]));
    let again = received();
    assert_eq!((&again[..3], again.len()), (&first[..], 4));
}

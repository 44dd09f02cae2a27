//! An operator manages a partner's orders and holds, and refers to seats by name.

use std::time::{Duration, Instant};

use onsale_tools::load::call::Id;
use onsale_tools::load::{Answer, Call, Client, Line};
use serde_json::{Value, json};

use crate::edge::node::Node;
use crate::support::partner::{confirm_call, hold_call};

const TIMEOUT: Duration = Duration::from_secs(30);

fn uuid_text(id: Id) -> String {
    uuid::Uuid::from_bytes(id).to_string()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operator_cancels_an_order_and_releases_a_hold() {
    let node = Node::start(|_| {});
    let client = Client::unary(&node.net(), &node.partner_addresses(), node.bearer());
    let (client, mut keys) = (client.unwrap(), node.keys(11));
    let (free, ..) = node.counts();
    let (sold, held, order) = (keys.next_id(), keys.next_id(), keys.next_id());
    let place = |hold| hold_call(hold, 0, vec![Line::best(2)]);
    let confirm = confirm_call(sold, order, "paid".into());
    for call in [place(sold), place(held), confirm] {
        let response = client.call(node.event, keys.next_id(), call, TIMEOUT).await;
        assert!(matches!(response, Ok(Answer::Done { .. })), "{response:?}");
    }
    assert_eq!(node.counts(), (free - 4, 2, 2));

    let (event, order, held) = (node.event.to_string(), uuid_text(order), uuid_text(held));
    let cancelled = node.ctl(&["orders", "cancel", &order, "--event", &event]);
    assert_eq!(cancelled.unwrap()["seats"], 2);
    let start = Instant::now();
    while node.ctl(&["holds", "show", &held]).is_err() {
        assert!(start.elapsed() < TIMEOUT, "the hold was not indexed");
    }
    let key = uuid_text(keys.next_id());
    let release = ["--idempotency-key", &key, "holds", "release", &held];
    let release = || node.ctl(&[&release[..], &["--event", &event]].concat());
    let released = release().unwrap();
    assert_eq!(released["seats"], 2);
    assert_eq!(node.counts(), (free, 0, 0));
    let retry = release().expect("a retry is answered as the first attempt");
    assert_eq!(retry["revision"], released["revision"]);

    let error = node.ctl(&["orders", "cancel", &order, "--event", &event]);
    let error = error.unwrap_err();
    assert!(error.contains("the order is already cancelled"), "{error}");
    let error = node.ctl(&["holds", "release", &uuid_text(sold), "--event", &event]);
    let error = error.unwrap_err();
    let expected = "the hold has already been confirmed as an order";
    assert!(error.contains(expected), "{error}");
}

/// Staff use the names printed on the seats, both to block them and to direct customers.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn seats_are_shown_and_accepted_by_their_printed_names() {
    let node = Node::start(|_| {});
    let event = node.event.to_string();
    let layout = node.ctl(&["events", "seats", &event]).unwrap();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let section = &layout["sections"][1];
    let row = &section["rows"][2];
    let number = |at: usize| text(&row["seats"][at]["number"]);
    // A name is "section/row/number", or "section/row/first-last". Use the second to fourth seats of the third row.
    let name = |last: String| {
        let (section, row) = (text(&section["name"]), text(&row["label"]));
        format!("{section}/{row}/{}{last}", number(1))
    };
    let (first, three) = (name(String::new()), name(format!("-{}", number(3))));

    let blocked = node.ctl(&["events", "block", &event, &three, "--for", "camera"]);
    let blocked = blocked.unwrap();
    assert_eq!(blocked["places"][0]["name"], *three);
    let blocks = node.ctl(&["events", "blocked", &event]).unwrap();
    assert_eq!(blocks["purposes"][0]["places"][0]["name"], *three);
    // A seat's index counts through its section: two full rows and one seat precede the block.
    let rows = section["rows"].as_array().unwrap().iter();
    let before = rows.take(2).map(|row| row["seats"].as_array().unwrap().len());
    let seat_index = before.sum::<usize>() + 1;
    assert_eq!(blocks["purposes"][0]["spans"][0]["seat"], seat_index);
    let retry = node.ctl(&["events", "block", &event, &first]);
    assert!(retry.unwrap_err().contains(&first));
    let unknown = node.ctl(&["events", "block", &event, "Nowhere/1/1"]);
    assert!(unknown.unwrap_err().contains("no such section"));
    let freed = node.ctl(&["events", "unblock", &event, &three]);
    assert_eq!(freed.unwrap()["seats"], 3);

    // An order shows its seats by name too, and so does the refusal to block them.
    let client = Client::unary(&node.net(), &node.partner_addresses(), node.bearer());
    let (client, mut keys) = (client.unwrap(), node.keys(12));
    let (hold, order, mut buyer) = (keys.next_id(), keys.next_id(), Id::default());
    buyer[..4].copy_from_slice(b"1001");
    let place = Call::PlaceHold { pass: String::new(), hold, buyer, ttl_s: 0, lines: vec![Line::best(2)] };
    let confirm = confirm_call(hold, order, "cash".into());
    for call in [place, confirm] {
        let response = client.call(node.event, keys.next_id(), call, TIMEOUT).await;
        assert!(matches!(response, Ok(Answer::Done { .. })), "{response:?}");
    }
    let order = uuid_text(order);
    let start = Instant::now();
    let details = loop {
        match node.ctl(&["orders", "show", &order]) {
            Ok(details) => break details,
            Err(error) => assert!(start.elapsed() < TIMEOUT, "{error}"),
        }
    };
    let place = &details["places"][0];
    assert_eq!(place["count"], json!(2));
    assert_eq!(details["buyer_key"], json!("1001"));
    let sold = node.ctl(&["events", "block", &event, &text(&place["name"])]);
    let sold = sold.unwrap_err();
    assert!(sold.contains("seat_name"), "{sold}");
    let found = node.ctl(&["orders", "list", "--buyer", "1001"]);
    assert_eq!(found.unwrap()["orders"][0]["order_id"], *order);
}

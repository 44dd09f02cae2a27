//! What an operator does to orders and holds in the name of the partner that has them.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tools::load::call::Id;
use tools::load::{Answer, Call, Client, Line};

use crate::edge::node::Node;
use crate::support::partner::{confirm_call, hold_call};

const LIMIT: Duration = Duration::from_secs(30);

fn text(id: Id) -> String {
    uuid::Uuid::from_bytes(id).to_string()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_cancels_an_order_and_lets_a_hold_go() {
    let node = Node::start(|_| {});
    let client = Client::unary(&node.net(), &node.partner_addresses(), node.bearer());
    let (client, mut keys) = (client.expect("an address"), node.keys(11));
    let (free, ..) = node.counts();
    let (sold, held, order) = (keys.make(), keys.make(), keys.make());
    let place = |hold| hold_call(hold, 0, vec![Line::best(2)]);
    let confirm = confirm_call(sold, order, "paid".into());
    for call in [place(sold), place(held), confirm] {
        let answer = client.call(node.event, keys.make(), call, LIMIT).await;
        assert!(matches!(answer, Ok(Answer::Done { .. })), "{answer:?}");
    }
    assert_eq!(node.counts(), (free - 4, 2, 2));

    let (event, order, held) = (node.event.to_string(), text(order), text(held));
    let cancelled = node.ctl(&["orders", "cancel", &order, "--event", &event]);
    assert_eq!(cancelled.expect("is cancelled")["seats"], 2);
    let begun = Instant::now();
    while node.ctl(&["holds", "show", &held]).is_err() {
        assert!(begun.elapsed() < LIMIT, "the index does not learn of it");
    }
    let key = text(keys.make());
    let release = ["--idempotency-key", &key, "holds", "release", &held];
    let release = || node.ctl(&[&release[..], &["--event", &event]].concat());
    let released = release().expect("is let go");
    assert_eq!(released["seats"], 2);
    assert_eq!(node.counts(), (free, 0, 0));
    let again = release().expect("a retry is answered as the first attempt");
    assert_eq!(again["revision"], released["revision"]);

    let twice = node.ctl(&["orders", "cancel", &order, "--event", &event]);
    let twice = twice.expect_err("is cancelled already");
    assert!(twice.contains("the order is already cancelled"), "{twice}");
    let sold = node.ctl(&["holds", "release", &text(sold), "--event", &event]);
    let sold = sold.expect_err("has become an order");
    assert!(
        sold.contains("the hold has already been confirmed as an order"),
        "{sold}"
    );
}

/// A clerk reads and types what is printed on the seats: to take them off sale, and to tell a customer where to sit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_reads_and_names_seats_as_the_plan_prints_them() {
    let node = Node::start(|_| {});
    let event = node.event.to_string();
    let layout = node.ctl(&["events", "seats", &event]).expect("a layout");
    let text = |value: &Value| value.as_str().expect("text").to_owned();
    let section = &layout["sections"][1];
    let row = &section["rows"][2];
    let number = |at: usize| text(&row["seats"][at]["number"]);
    let name = |last: String| {
        let (section, row) = (text(&section["name"]), text(&row["label"]));
        format!("{section}/{row}/{}{last}", number(1))
    };
    let (first, three) = (name(String::new()), name(format!("-{}", number(3))));

    let blocked = node.ctl(&["events", "block", &event, &three, "--for", "camera"]);
    let blocked = blocked.expect("are blocked");
    assert_eq!(blocked["places"][0]["name"], *three);
    let kept = node.ctl(&["events", "blocked", &event]).expect("a list");
    assert_eq!(kept["purposes"][0]["places"][0]["name"], *three);
    let rows = section["rows"].as_array().expect("rows").iter();
    let before = rows
        .take(2)
        .map(|row| row["seats"].as_array().expect("seats").len());
    let before = before.sum::<usize>() + 1;
    assert_eq!(kept["purposes"][0]["spans"][0]["seat"], before);
    let again = node.ctl(&["events", "block", &event, &first]);
    assert!(again.expect_err("is off sale").contains(&first));
    let unknown = node.ctl(&["events", "block", &event, "Nowhere/1/1"]);
    assert!(unknown.expect_err("no section").contains("no such section"));
    let freed = node.ctl(&["events", "unblock", &event, &three]);
    assert_eq!(freed.expect("are free again")["seats"], 3);

    let client = Client::unary(&node.net(), &node.partner_addresses(), node.bearer());
    let (client, mut keys) = (client.expect("an address"), node.keys(12));
    let (hold, order, mut buyer) = (keys.make(), keys.make(), Id::default());
    buyer[..4].copy_from_slice(b"1001");
    let place = Call::PlaceHold {
        pass: String::new(),
        hold,
        buyer,
        ttl_s: 0,
        lines: vec![Line::best(2)],
    };
    let confirm = confirm_call(hold, order, "cash".into());
    for call in [place, confirm] {
        let answer = client.call(node.event, keys.make(), call, LIMIT).await;
        assert!(matches!(answer, Ok(Answer::Done { .. })), "{answer:?}");
    }
    let order = self::text(order);
    let begun = Instant::now();
    let shown = loop {
        match node.ctl(&["orders", "show", &order]) {
            Ok(shown) => break shown,
            Err(why) => assert!(begun.elapsed() < LIMIT, "{why}"),
        }
    };
    let place = &shown["places"][0];
    assert_eq!(
        (&place["count"], &shown["buyer_key"]),
        (&json!(2), &json!("1001"))
    );
    let sold = node.ctl(&["events", "block", &event, &text(&place["name"])]);
    let sold = sold.expect_err("somebody has them");
    assert!(sold.contains("seat_name"), "{sold}");
    let found = node.ctl(&["orders", "list", "--buyer", "1001"]);
    assert_eq!(found.expect("a list")["orders"][0]["order_id"], *order);
}

//! An event changes its group on real nodes while buyers buy from it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use futures::future::join_all;
use onsale::config::Config;
use serde_json::{Value, json};
use tools::load::connect::{Bearer, Tcp};
use tools::load::{Answer, Call, Client, Line, venue};
use tools::local::Local;

use crate::admin::ask::{Asked, until};
use crate::admin::backup::{confirm, hold, open_event};
use crate::support::nodes::{new_event, start};
use crate::support::partner::{confirm_call, new_keys};

const PATIENCE: Duration = Duration::from_secs(60);

struct Load {
    replicas: u32,
    /// Of 1,000 seats each.
    sections: u32,
    buyers: u64,
    /// Between two purchases of a buyer, once the event has its first orders.
    rest: Duration,
    /// Orders before the first move.
    orders: u64,
}

/// Groups have one replica each, so that the source, the target and the node that is called differ.
#[test]
fn no_call_fails_and_no_order_is_lost_while_an_event_moves() {
    move_under(Load {
        replicas: 1,
        sections: 20,
        buyers: 4,
        rest: Duration::from_millis(20),
        orders: 50,
    });
}

#[test]
#[ignore = "slow: moves a sale of 100,000 orders"]
fn the_pause_of_a_large_hot_sale() {
    move_under(Load {
        replicas: 3,
        sections: 200,
        buyers: 256,
        rest: Duration::from_millis(20),
        orders: 100_000,
    });
}

#[test]
fn an_operators_erasure_waits_until_the_old_copy_of_a_moved_event_is_gone() {
    let mut base = Config::default();
    (base.cluster.sale_groups, base.log.segment_mib) = (2, 4);
    (base.sale.move_keep_s, base.sale.move_pause_max_ms) = (3, 20_000);
    let local = start(1, base);
    let (event, mail) = (open_event(&local), "ada@example.org");
    confirm(&local, event, hold(&local, event, 0), mail);
    let group = local.api().event(event).unwrap().group;
    move_to(&local, 0, event, 3 - group);

    let (address, body) = (
        &local.nodes()[0].http_address,
        json!({ "mail": mail }).to_string(),
    );
    let erased = Asked::by(&local, "POST", "/v1/subjects/erase")
        .body(&body)
        .send_to(address);
    assert_eq!(erased.status, 200, "{}", erased.text());
    assert_eq!(erased.json()["erased"], 1);
    let shown = Asked::by(&local, "GET", &format!("/v1/events/{event}"))
        .send_to(address)
        .json();
    assert!(
        shown["group"] == 3 - group && shown["moving"].is_null(),
        "{shown}"
    );
}

#[derive(Default)]
struct Buying {
    orders: AtomicU64,
    /// The longest call since it was last taken, in milliseconds.
    longest_ms: AtomicU64,
    is_over: AtomicBool,
}

fn move_under(load: Load) {
    let mut base = Config::default();
    (base.cluster.replicas, base.cluster.sale_groups) = (load.replicas, 3);
    (base.sale.move_keep_s, base.sale.move_pause_max_ms) = (0, 20_000);
    base.http.body_mib = 256;
    let local = start(3, base);
    let (api, plan) = (local.api(), venue::plan("Stadium", load.sections, 1_000));
    let event = new_event("Aida", "Stadium", 600, &plan);
    let event = api.open_event(&event).unwrap();
    let (mut group, event) = (event.group, event.event_id);
    let key = api.partner("Shop").unwrap().key;
    for node in local.nodes() {
        until("the node knows the key and the event", || {
            let path = format!("/v1/events/{event}");
            let partners =
                Asked::nobody("GET", &path).header("authorization", &format!("Bearer {key}"));
            let status = |asked: Asked| asked.send_to(&node.http_address).status;
            ((status(partners), status(Asked::by(&local, "GET", &path))) == (403, 200))
                .then_some(())
        });
    }
    let (buying, runtime) = (
        Arc::new(Buying::default()),
        tokio::runtime::Runtime::new().unwrap(),
    );
    let (addresses, key) = (local.partner_addresses(), Bearer::new(&key).unwrap());
    let (first, rest, shared) = (load.orders, load.rest, Arc::clone(&buying));
    let buyers = runtime.spawn(async move {
        let client = Client::session(Arc::new(Tcp), addresses, key);
        let buyers =
            (0..load.buyers).map(|buyer| buy(&client, event, buyer, (first, rest), &shared));
        join_all(buyers).await.concat()
    });
    let sell = |more: u64| {
        let goal = buying.orders.load(Ordering::SeqCst) + more;
        while buying.orders.load(Ordering::SeqCst) < goal && !buyers.is_finished() {
            std::thread::sleep(Duration::from_millis(10));
        }
    };
    sell(first);
    for node in 0..3 {
        group = group % 3 + 1;
        buying.longest_ms.store(0, Ordering::SeqCst);
        let moved = move_to(&local, node, event, group);
        sell(3 * load.buyers);
        println!(
            "{moved}; the longest call took {} ms",
            buying.longest_ms.load(Ordering::SeqCst)
        );
        assert_eq!(moved["to_group"], group);
    }
    buying.is_over.store(true, Ordering::SeqCst);
    let seats = runtime.block_on(buyers).expect("no call has failed");
    assert_eq!(
        seats.iter().collect::<BTreeSet<_>>().len(),
        seats.len(),
        "a seat was sold twice"
    );
    let shown = api.event_proved(event).unwrap();
    assert_eq!((shown.group, shown.seats.sold), (group, seats.len() as u64));
    let again = move_to(&local, 0, event, group);
    assert_eq!(
        (&again["from_group"], &again["copied_bytes"]),
        (&json!(group), &json!(0))
    );
    for (group, reason) in [(0, "BAD_REQUEST"), (9, "UNKNOWN_GROUP")] {
        assert_eq!(ask(&local, 0, event, group).problem(), reason);
    }
}

fn ask(local: &Local, node: usize, event: u64, group: u32) -> crate::admin::ask::Replied {
    let asked = Asked::by(local, "POST", &format!("/v1/events/{event}/move"));
    let asked = asked.body(&json!({ "group": group }).to_string());
    asked.send_to(&local.nodes()[node].http_address)
}

/// Asks until the move before has ended.
fn move_to(local: &Local, node: usize, event: u64, group: u32) -> Value {
    until("the event moves", || {
        let answer = ask(local, node, event, group);
        assert!(
            [200, 409, 503, 504].contains(&answer.status),
            "{}",
            answer.text()
        );
        (answer.status == 200).then(|| answer.json())
    })
}

/// Buys one seat after the other, and returns them.
async fn buy(
    client: &Client,
    event: u64,
    seed: u64,
    (first, rest): (u64, Duration),
    buying: &Buying,
) -> Vec<String> {
    let (mut keys, mut sold, mut last_index) = (new_keys(seed), Vec::new(), 0);
    while !buying.is_over.load(Ordering::SeqCst) {
        keys.tick(tokio::time::Instant::now());
        let [hold, buyer, order] = std::array::from_fn(|_| keys.make());
        let (pass, lines, payment) = (String::new(), vec![Line::best(1)], "paid".into());
        let place = Call::PlaceHold {
            pass,
            hold,
            buyer,
            ttl_s: 0,
            lines,
        };
        let mut seat = String::new();
        for call in [place, confirm_call(hold, order, payment)] {
            let asked = Instant::now();
            let answer = client.call(event, keys.make(), call, PATIENCE).await;
            let Ok(Answer::Done {
                log_index, seats, ..
            }) = answer
            else {
                panic!("{answer:?}");
            };
            buying
                .longest_ms
                .fetch_max(asked.elapsed().as_millis() as u64, Ordering::SeqCst);
            assert!(log_index > last_index, "the log index went back");
            (last_index, seat) = (log_index, format!("{seats:?}"));
        }
        sold.push(seat);
        if buying.orders.fetch_add(1, Ordering::SeqCst) >= first {
            tokio::time::sleep(rest).await;
        }
    }
    sold
}

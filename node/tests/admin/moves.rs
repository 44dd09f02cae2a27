//! Moving an event to another Raft group while it is selling.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use futures::future::join_all;
use onsale_server::config::Config;
use onsale_tools::load::connect::{Bearer, Tcp};
use onsale_tools::load::{Answer, Call, Client, Line, venue};
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};

use crate::admin::backup::{confirm, hold, open_event};
use crate::admin::client::{ApiCall, until};
use crate::support::nodes::{new_event, start};
use crate::support::partner::{confirm_call, new_keys};

const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Copy)]
struct Load {
    replicas: u32,
    /// Each section has 1,000 seats.
    sections: u32,
    buyers: u64,
    /// The delay between a buyer's purchases, once the event has `orders` orders.
    pause: Duration,
    /// The number of orders to sell before the first move.
    orders: u64,
}

/// Groups have one replica each, so that the source, the target and the node that is called differ.
#[test]
fn no_call_fails_and_no_order_is_lost_while_an_event_moves() {
    move_under_load(Load { replicas: 1, sections: 20, buyers: 4, pause: Duration::from_millis(20), orders: 50 });
}

#[test]
#[ignore = "slow: moves a sale of 100,000 orders"]
fn large_event_moves_under_heavy_load() {
    move_under_load(Load {
        replicas: 3,
        sections: 200,
        buyers: 256,
        pause: Duration::from_millis(20),
        orders: 100_000,
    });
}

#[test]
fn erasure_waits_until_the_old_copy_of_a_moved_event_is_deleted() {
    let mut base = Config::default();
    (base.cluster.sale_groups, base.log.segment_mib) = (2, 4);
    (base.sale.move_keep_s, base.sale.move_pause_max_ms) = (3, 20_000);
    let local = start(1, base);
    let (event, mail) = (open_event(&local), "ada@example.org");
    confirm(&local, event, hold(&local, event, 0), mail);
    let group = local.api().event(event).unwrap().group;
    // There are two groups, 1 and 2, so `3 - group` is the other one.
    move_to(&local, 0, event, 3 - group);

    let address = &local.nodes()[0].http_address;
    let body = json!({ "email": mail }).to_string();
    let erased = ApiCall::new(&local, "POST", "/v1/subjects/erase").body(&body).send_to(address);
    assert_eq!(erased.status, 200, "{}", erased.text());
    assert_eq!(erased.json()["erased"], 1);
    let summary = ApiCall::new(&local, "GET", &format!("/v1/events/{event}")).send_to(address).json();
    assert!(summary["group"] == 3 - group && summary["moving"].is_null(), "{summary}");
}

#[derive(Default)]
struct Progress {
    orders: AtomicU64,
    /// The duration of the longest call since the last reset.
    longest_ms: AtomicU64,
    stop: AtomicBool,
}

/// Moves an event through all three groups while buyers keep buying, then checks that each seat was sold once.
fn move_under_load(load: Load) {
    let mut base = Config::default();
    (base.cluster.replicas, base.cluster.sale_groups) = (load.replicas, 3);
    (base.sale.move_keep_s, base.sale.move_pause_max_ms) = (0, 20_000);
    base.http.body_mib = 256;
    let local = start(3, base);
    let (api, plan) = (local.api(), venue::plan("Stadium", load.sections, 1_000));
    let event = new_event("Aida", "Stadium", 600, &plan);
    let event = api.open_event(&event).unwrap();
    let (mut group, event) = (event.group, event.event_id);
    let key = api.create_partner("Shop").unwrap().key;
    // The admin API answers 403 to a partner key that the node knows, and 401 to one that it does not know yet.
    for node in local.nodes() {
        until("the node knows the key and the event", || {
            let path = format!("/v1/events/{event}");
            let as_partner = ApiCall::anonymous("GET", &path).header("authorization", &format!("Bearer {key}"));
            let status = |request: ApiCall| request.send_to(&node.http_address).status;
            let partner_status = status(as_partner);
            let admin_status = status(ApiCall::new(&local, "GET", &path));
            (partner_status == 403 && admin_status == 200).then_some(())
        });
    }
    let progress = Arc::new(Progress::default());
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let (addresses, key) = (local.partner_addresses(), Bearer::new(&key).unwrap());
    let shared = Arc::clone(&progress);
    let buyers = runtime.spawn(async move {
        let client = Client::session(Arc::new(Tcp), addresses, key);
        let buyers = (0..load.buyers).map(|buyer| buy(&client, event, buyer, load, &shared));
        join_all(buyers).await.concat()
    });
    let await_orders = |more: u64| {
        let goal = progress.orders.load(Ordering::SeqCst) + more;
        while progress.orders.load(Ordering::SeqCst) < goal && !buyers.is_finished() {
            std::thread::sleep(Duration::from_millis(10));
        }
    };
    await_orders(load.orders);
    for node in 0..3 {
        group = group % 3 + 1;
        progress.longest_ms.store(0, Ordering::SeqCst);
        let moved = move_to(&local, node, event, group);
        await_orders(3 * load.buyers);
        let longest_ms = progress.longest_ms.load(Ordering::SeqCst);
        println!("{moved}; the longest call took {longest_ms} ms");
        assert_eq!(moved["to_group"], group);
    }
    progress.stop.store(true, Ordering::SeqCst);
    let seats = runtime.block_on(buyers).expect("no call has failed");
    let distinct_seats = seats.iter().collect::<BTreeSet<_>>();
    assert_eq!(distinct_seats.len(), seats.len(), "a seat was sold twice");
    let summary = api.event_linearizable(event).unwrap();
    assert_eq!(summary.group, group);
    assert_eq!(summary.seats.sold, seats.len() as u64);
    // A move to the current group copies nothing. Group 0 is the root group, which hosts no events.
    let repeat = move_to(&local, 0, event, group);
    assert_eq!(repeat["from_group"], group);
    assert_eq!(repeat["copied_bytes"], 0);
    for (group, reason) in [(0, "BAD_REQUEST"), (9, "UNKNOWN_GROUP")] {
        let response = request_move(&local, 0, event, group);
        assert_eq!(response.problem_reason(), reason);
    }
}

fn request_move(local: &LocalCluster, node: usize, event: u64, group: u32) -> crate::admin::client::Reply {
    let request = ApiCall::new(local, "POST", &format!("/v1/events/{event}/move"));
    let request = request.body(&json!({ "group": group }).to_string());
    request.send_to(&local.nodes()[node].http_address)
}

/// Moves the event, and retries while the previous move is still finishing.
fn move_to(local: &LocalCluster, node: usize, event: u64, group: u32) -> Value {
    until("the event moves", || {
        let response = request_move(local, node, event, group);
        assert!([200, 409, 503, 504].contains(&response.status), "{}", response.text());
        (response.status == 200).then(|| response.json())
    })
}

/// Buys one seat at a time until it is stopped, and returns the seats.
async fn buy(client: &Client, event: u64, seed: u64, load: Load, progress: &Progress) -> Vec<String> {
    let (mut keys, mut sold, mut last_index) = (new_keys(seed), Vec::new(), 0);
    while !progress.stop.load(Ordering::SeqCst) {
        keys.tick(tokio::time::Instant::now());
        let [hold, buyer, order] = std::array::from_fn(|_| keys.next_id());
        let (pass, lines, payment) = (String::new(), vec![Line::best(1)], "paid".into());
        let place = Call::PlaceHold { pass, hold, buyer, ttl_s: 0, lines };
        let mut seat = String::new();
        for call in [place, confirm_call(hold, order, payment)] {
            let sent_at = Instant::now();
            let response = client.call(event, keys.next_id(), call, TIMEOUT).await;
            let Ok(Answer::Done { log_index, seats, .. }) = response else {
                panic!("{response:?}");
            };
            let elapsed_ms = sent_at.elapsed().as_millis() as u64;
            progress.longest_ms.fetch_max(elapsed_ms, Ordering::SeqCst);
            assert!(log_index > last_index, "the log index did not increase");
            (last_index, seat) = (log_index, format!("{seats:?}"));
        }
        sold.push(seat);
        if progress.orders.fetch_add(1, Ordering::SeqCst) >= load.orders {
            tokio::time::sleep(load.pause).await;
        }
    }
    sold
}

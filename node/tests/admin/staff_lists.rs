//! The staff's lists and searches across events, where no node has every event.

use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};

use crate::admin::client::{ApiCall, Reply, until};
use crate::admin::matrix::fixture::PRICES;
use crate::admin::{HALL, start};

const NODES: usize = 3;

struct Order {
    event: u64,
    id: String,
}

fn get(cluster: &LocalCluster, node: usize, path: &str) -> Reply {
    ApiCall::new(cluster, "GET", path).send_to(&cluster.nodes()[node].http_address)
}

/// Creates an event, sells two orders to Maria, and pauses it.
fn sell_twice(cluster: &LocalCluster, number: u32) -> [Order; 2] {
    let call = |method, path: &str, body: &str| {
        let reply = ApiCall::new(cluster, method, path).body(body).send_to(&cluster.nodes()[0].http_address);
        assert!(reply.status < 300, "{path}: {}", reply.text());
        reply.json()
    };
    let query = format!("name=Evening{number}&test_mode=true&dedupe=true&organiser=Opera");
    let event = call("POST", &format!("/v1/events?{query}"), HALL)["event_id"].as_u64().unwrap();
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    for node in 0..NODES {
        until("every node knows the event", || (get(cluster, node, &path("")).status == 200).then_some(()));
    }
    call("PUT", &path("/prices"), PRICES);
    call("POST", &path("/open"), "");
    let orders = [(); 2].map(|()| {
        let hold = call("POST", &path("/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#);
        let order = json!({
            "hold_id": hold["hold_id"],
            "payment_reference": "cash",
            "name": "Maria Example",
            "email": "maria@buyer.example",
        });
        let sold = call("POST", &path("/counter/orders"), &order.to_string());
        Order { event, id: sold["order_id"].as_str().unwrap().to_owned() }
    });
    call("POST", &path("/pause"), "");
    orders
}

/// Follows a list's pages, and returns the order IDs in its `field`.
fn paged_ids(cluster: &LocalCluster, node: usize, path: &str, field: &str) -> Vec<String> {
    let (mut ids, mut next) = (Vec::new(), String::new());
    loop {
        let page = get(cluster, node, &format!("{path}{next}")).json();
        let column = page["columns"].as_array().and_then(|all| all.iter().position(|it| it["name"] == "order_id"));
        for row in page[field].as_array().unwrap_or_else(|| panic!("{path}: {page}")) {
            ids.push(column.map_or(&row["order_id"], |at| &row[at]).as_str().unwrap().to_owned());
        }
        let Some(token) = page["next_page"].as_str() else { return ids };
        next = format!("&page={token}");
    }
}

#[test]
fn every_node_lists_all_orders_and_says_what_a_lost_group_hides() {
    let mut base = Config::default();
    base.cluster.replicas = 1;
    let mut cluster = start(NODES, base);
    let mut orders = Vec::from_iter((0..4).flat_map(|number| sell_twice(&cluster, number)));
    let oldest_first = Vec::from_iter(orders.iter().map(|it| it.id.clone()));
    orders.sort_by_key(|it| it.event);
    orders.reverse();
    let newest_first = Vec::from_iter(orders.iter().map(|it| it.id.clone()));

    let mut answers = Vec::new();
    for node in 0..NODES {
        for query in ["page_size=3", "page_size=3&q=Maria", "q=maria@buyer.example"] {
            assert_eq!(paged_ids(&cluster, node, &format!("/v1/reports/orders?{query}"), "rows"), newest_first);
        }
        until("the indexes have all orders", || {
            (paged_ids(&cluster, node, "/v1/orders?page_size=3", "orders") == oldest_first).then_some(())
        });
        for id in &oldest_first {
            assert_eq!(get(&cluster, node, &format!("/v1/orders/{id}")).json()["places"][0]["count"], 1);
        }
        let read = |path: &str| get(&cluster, node, path).json();
        let (attention, customers) = (read("/v1/attention"), read("/v1/customers?q=Maria"));
        let paused = attention["matters"].as_array().unwrap().iter().filter(|it| it["what"] == "paused");
        assert_eq!((paused.count(), &attention["events_elsewhere"]), (4, &json!(0)));
        assert_eq!((customers["customers"].as_array().unwrap().len(), &customers["is_complete"]), (1, &json!(true)));
        assert_eq!(read("/v1/unsafe-settings")["events_elsewhere"], json!([]));
        assert_eq!(get(&cluster, node, "/v1/reports/tickets?format=xlsx").status, 200);
        let file = get(&cluster, node, "/v1/reports/orders?format=csv").text();
        assert_eq!(file.lines().count(), 1 + orders.len());
        answers.push((file, read("/v1/reports/orders")["rows"].take()));
    }
    assert!(answers.iter().all(|it| *it == answers[0]), "{answers:?}");

    let host_of = |order: &Order| get(&cluster, 0, &format!("/v1/events/{}", order.event)).json()["leader"].take();
    let host = host_of(&orders[0]);
    let (lost, kept): (Vec<&Order>, Vec<&Order>) = orders.iter().partition(|it| host_of(it) == host);
    assert!(!kept.is_empty(), "the events are spread over the nodes");
    let victim = cluster.index_of(host.as_u64().unwrap()).unwrap();
    cluster.kill(victim);
    let node = (victim + 1) % NODES;
    let page: Value = get(&cluster, node, "/v1/reports/orders?q=Maria").json();
    assert_eq!(page["rows"].as_array().map(Vec::len), Some(kept.len()), "{page}");
    assert_eq!(page["about"]["events_elsewhere"], lost.len() / 2);
    assert_eq!(get(&cluster, node, "/v1/reports/orders?format=csv").status, 503);
    assert_eq!(get(&cluster, node, &format!("/v1/orders/{}", lost[0].id)).status, 503);
}

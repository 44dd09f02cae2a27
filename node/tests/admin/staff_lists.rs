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
    let actors = get(&cluster, 0, "/v1/organiser-actors").json()["organisers"].take();
    let actor_group =
        actors.as_array().unwrap().iter().find(|it| it["organiser"] == "Opera").unwrap()["group_id"].clone();
    let groups = get(&cluster, 0, "/v1/groups").json()["groups"].take();
    let actor_host =
        &groups.as_array().unwrap().iter().find(|it| it["group_id"] == actor_group).unwrap()["replicas"][0];
    let host = orders.iter().map(host_of).find(|it| it != actor_host).expect("the events are spread over the nodes");
    let customer = get(&cluster, 0, "/v1/customers").json()["customers"][0]["customer_id"].take();
    assert!(get(&cluster, 0, "/v1/customers").headers.get("onsale-stale").is_none());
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

    let is_marked = |path: &str| get(&cluster, node, path).headers.get("onsale-stale").is_some();
    until("the node knows of the outage", || is_marked("/v1/nodes").then_some(()));
    assert!(!is_marked(&format!("/v1/events/{}", kept[0].event)));
    let read = |path: &str| until(path, || Some(get(&cluster, node, path)).filter(|it| it.status == 200)).json();
    let (found, path) = (read("/v1/customers?q=Maria"), format!("/v1/customers/{}", customer.as_str().unwrap()));
    assert_eq!((&found["customers"][0]["customer_id"], &found["is_complete"]), (&customer, &json!(false)));
    let page = read(&path);
    assert_eq!((page["history"].as_array().unwrap().len(), &page["is_complete"]), (kept.len(), &json!(false)));
    assert_eq!(read("/v1/reports/returning-buyers")["about"]["events_elsewhere"], lost.len() / 2);
    assert_eq!(read("/v1/takings")["unavailable"].as_array().unwrap().len(), lost.len() / 2);
    let on_victim = groups.as_array().unwrap().iter().filter(|it| it["group_id"] != 0 && it["replicas"][0] == host);
    let stopped = Value::from_iter(on_victim.map(|it| it["group_id"].clone()));
    until("the list of nodes names the stopped groups", || {
        (read("/v1/nodes")["stopped_groups"] == stopped).then_some(())
    });
}

//! The event catalogue for partners and staff, including events that another node hosts.

use onsale_proto::channel::v1 as pb;
use onsale_tools::local::LocalCluster;
use serde_json::json;

use crate::admin::client::{create_event, get, post, put, until};
use crate::admin::matrix::fixture::{OPERA, POLICY, PRICES, TestNode, best_hold, id, now_ms, rfc3339};
use crate::released::unfinished::with_clock;
use crate::support::program::ONSALE;

#[test]
fn partner_finds_published_hot_and_upcoming_events() {
    let mut node = TestNode::start();
    let shop = format!("Bearer {}", node.add_key(json!({ "partner_id": 1 })).1);
    let [quiet, hot, soon, draft] = [(); 4].map(|()| node.add_event(OPERA));
    let set = |method, event, tail, body: &str| node.call_ok(method, &format!("/v1/events/{event}{tail}"), body);
    for event in [quiet, hot, draft] {
        node.put_on_sale(event);
    }
    node.order(best_hold(hot, 1));
    set("PUT", soon, "/policy", POLICY);
    set("PUT", soon, "/listing", r#"{"draft": false}"#);
    set("PUT", draft, "/listing", r#"{"draft": true}"#);
    set("PATCH", hot, "", r#"{"starts_at": "2099-07-01T17:30:00Z"}"#);
    let listing = r#"{"kind": "Opera", "zone": "Europe/Berlin", "texts": {"zh": {"title": "阿依达"}}}"#;
    set("PUT", hot, "/listing", listing);

    let search = |request: pb::SearchEventsRequest| -> pb::SearchEventsResponse {
        node.rpc(Some(&shop), "search_events", request).unwrap()
    };
    let ordered =
        |order: pb::EventOrder| search(pb::SearchEventsRequest { order: order.into(), ..Default::default() }).events;
    let popular = ordered(pb::EventOrder::Hot).into_iter();
    assert!(popular.map(|it| it.event_id).eq([hot, quiet]));
    let upcoming = ordered(pb::EventOrder::Upcoming).into_iter();
    let upcoming = upcoming.map(|it| (it.event_id, it.takes_reminders));
    assert!(upcoming.eq([(soon, true)]));

    let found = search(pb::SearchEventsRequest { words: "依达".into(), ..Default::default() }).events;
    let request = pb::GetEventRequest { event_id: hot };
    let fetched: pb::GetEventResponse = node.rpc(Some(&shop), "get_event", request).unwrap();
    assert_eq!(found, fetched.event.as_slice());
    assert_eq!(found[0].starts_at_local, "2099-07-01T19:30:00+02:00");
    let prices = found[0].prices.as_ref().unwrap();
    assert_eq!((prices.least, prices.most), (2_000, 3_000));

    let first = search(pb::SearchEventsRequest { page_size: 2, ..Default::default() });
    let rest = search(pb::SearchEventsRequest { page_token: first.next_page_token, ..Default::default() });
    assert_eq!((first.total, rest.events.len()), (3, 1));
    assert_eq!(rest.next_page_token, "");
    assert_eq!(node.get("/v1/catalogue")["total"], 4, "staff see drafts");

    node.put("/v1/profile?organiser=Opera", r#"{"name": "Lyric Stage"}"#);
    set("PUT", draft, "/listing", r#"{"draft": true, "city": "Lyrik"}"#);
    set("PUT", quiet, "/listing", r#"{"city": "Bonn"}"#);
    let total = |words: &str, kind: &str| {
        let request = pb::SearchEventsRequest { words: words.into(), kind: kind.into(), ..Default::default() };
        search(request).total
    };
    assert_eq!(total("lyric stage tickets", ""), 3);
    assert_eq!(total("lyrik", ""), 3, "a draft's words have no effect");
    assert_eq!(total("lyric bonn", ""), 1);
    assert_eq!(total("lyric bonn", "opera"), 0, "a filter only narrows");
}

#[test]
fn any_node_finds_and_exports_remote_events() {
    let event = create_event("Wanderlust");
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    assert_eq!(put(&path("/prices"), PRICES).send(0).status, 200);
    assert_eq!(post(&path("/open"), "").send(0).status, 200);
    // One ticket is sold through each node in turn, so the event has `node + 1` orders.
    for node in 0..3 {
        let cart = post(&path("/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#).send(node).json();
        let order = json!({ "hold_id": cart["hold_id"], "payment_reference": "cash" }).to_string();
        assert_eq!(post(&path("/counter/orders"), &order).send(node).json()["number"], node + 1);
        until("the catalogue counts the order", || {
            let found = get("/v1/catalogue?q=wanderlust&currency=eur&price_most=25").send(node).json();
            (found["events"][0]["popularity"] == node + 1).then_some(())
        });
        let cheaper = get("/v1/catalogue?q=wanderlust&currency=eur&price_most=20").send(node);
        assert_eq!(cheaper.json()["total"], 0, "the category at 20 has no seats");
        let file = get(&format!("/v1/reports/orders?event={event}&format=csv")).send(node);
        assert!(file.header("content-disposition").starts_with("attachment"));
        assert_eq!(file.text().lines().count(), node + 2);
        let accounting = get(&format!(
            "/v1/reports/accounting?test_mode=true&events={event}&from=2020-01-01T00:00%2B01:00&format=ndjson"
        ));
        let row: serde_json::Value = serde_json::from_str(&accounting.send(node).text()).unwrap();
        assert_eq!(row["tickets"], node + 1, "{row}");

        let list = get("/v1/reports/orders?q=cash&page_size=1000").send(node).json();
        assert_eq!(list["rows"].to_string().matches("Wanderlust").count(), node + 1);
    }
}

/// Opens an event and sells a ticket to this address. Returns the request that sets the address.
fn event_with_buyer(node: &TestNode, mail: &str) -> pb::DescribeOrderRequest {
    let event_id = node.add_event(OPERA);
    node.put_on_sale(event_id);
    let request = pb::DescribeOrderRequest {
        event_id,
        order_id: node.order(best_hold(event_id, 1)),
        idempotency_key: id(),
        contact: Some(pb::Contact { mail: mail.into(), ..Default::default() }),
        ..Default::default()
    };
    node.shop_send("describe_order", request.clone()).unwrap();
    request
}

/// Waits until a search and the list of Ada's orders read only her events, of which one is on sale. Both must be
/// complete all along.
fn until_reads_are_narrow(node: &TestNode, own: &[u64]) {
    let has_searched = |target: &str, count: usize| {
        let log = std::fs::read_to_string(&node.local.nodes()[0].log).unwrap();
        let last = log.lines().rfind(|line| line.contains(target))?;
        last.contains(&format!("searching {count} events")).then_some(())
    };
    until("no other event is read", || {
        let search = pb::SearchEventsRequest { only_current: true, words: "aida".into(), ..Default::default() };
        let found: pb::SearchEventsResponse = node.shop_rpc("search_events", search).ok()?;
        assert_eq!(found.total, 1);
        let person =
            Some(pb::Person { known_by: Some(pb::person::KnownBy::Mail("Ada@Example.org".into())), is_verified: true });
        let request = pb::ListOrdersRequest { person, allows_partial: false };
        let found: pb::ListOrdersResponse = node.shop_rpc("list_orders", request).unwrap();
        assert_eq!(Vec::from_iter(found.orders.iter().map(|it| it.event_id)), own);
        // The list loads her archived events, and a loaded event counts as current.
        (1..=own.len()).find_map(|count| has_searched("onsale::catalogue", count))?;
        has_searched("onsale::privacy_search", own.len())
    });
}

#[test]
fn buyers_reads_skip_finished_events() {
    let node = TestNode::start_with(|config| config.sale.archive_after_s = 1);
    for event in [(); 3].map(|()| node.add_event(OPERA)) {
        node.put_on_sale(event);
        node.post(&format!("/v1/events/{event}/close"), "");
    }
    until_reads_are_narrow(&node, &[event_with_buyer(&node, "ada@example.org").event_id]);
    let all: pb::SearchEventsResponse = node.shop_rpc("search_events", pb::SearchEventsRequest::default()).unwrap();
    assert_eq!(all.total, 4);
}

#[test]
#[ignore = "upgrade: needs libfaketime"]
fn order_list_reads_only_the_buyers_own_finished_events() {
    const AHEAD_MS: u64 = 2 * 86_400_000;
    let mut node = TestNode::start_with(|config| config.sale.archive_after_s = 1);
    let [past, mut other, unrelated, current] =
        ["ada", "bob", "eve", "ada"].map(|name| event_with_buyer(&node, &format!("{name}@example.org")));
    for event in [past.event_id, other.event_id, unrelated.event_id] {
        node.post(&format!("/v1/events/{event}/close"), "");
    }
    // An event stays current for a day after its last order.
    node.local.kill(0);
    let (_directory, program) = with_clock(ONSALE.as_ref(), (now_ms() + AHEAD_MS) / 1_000);
    let _later = LocalCluster::resume(program, &[node.local.directory().join("node-1.toml")]).unwrap();
    if node.get("/v1/nodes/1/clock")["state"] == "provisional" {
        let time = json!({ "time": rfc3339(now_ms() + AHEAD_MS) });
        node.post("/v1/nodes/1/clock/confirm", &time.to_string());
    }
    until_reads_are_narrow(&node, &[current.event_id, past.event_id]);

    // The organiser learns of this correction only seconds later.
    let key = u128::from_be_bytes(id()[..].try_into().unwrap()) + (u128::from(AHEAD_MS) << 80);
    other.idempotency_key = key.to_be_bytes().to_vec().into();
    other.contact = past.contact;
    node.shop_send("describe_order", other.clone()).unwrap();
    until_reads_are_narrow(&node, &[current.event_id, other.event_id, past.event_id]);
}

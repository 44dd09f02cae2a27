//! A partner's feed and statement across events. A ticket costs 30.00.

use std::collections::BTreeSet;

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::FeedEntryKind::{self, *};
use onsale_proto::channel::v1::account_service_client::AccountServiceClient;
use onsale_proto::channel::v1::tickets_service_client::TicketsServiceClient;
use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use serde_json::json;
use tokio::runtime::Runtime;
use tonic::{Code, Request, Status};

use crate::admin::backup::{metric, open_event};
use crate::admin::client::until;
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, best_hold, id, id_text, now_ms, rfc3339};
use crate::support::nodes::start;
use crate::support::partner::new_runtime;
use crate::support::program::{as_operator, stdout_of};

/// A partner that follows its feed at one node.
pub struct Reader {
    key: String,
    node: usize,
    position: String,
    runtime: Runtime,
}

impl Reader {
    pub fn new(key: &str) -> Reader {
        Reader { key: key.into(), node: 0, position: String::new(), runtime: new_runtime() }
    }

    fn request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        let bearer = format!("Bearer {}", self.key).parse().unwrap();
        request.metadata_mut().insert("authorization", bearer);
        request
    }

    fn channel(&self, local: &LocalCluster) -> tonic::transport::Channel {
        let address = format!("http://{}", local.nodes()[self.node].partner_address);
        let endpoint = tonic::transport::Endpoint::from_shared(address).unwrap();
        self.runtime.block_on(endpoint.connect()).unwrap()
    }

    pub fn buy(&self, local: &LocalCluster, event: u64) -> Bytes {
        let mut client = TicketsServiceClient::new(self.channel(local));
        let hold = best_hold(event, 1);
        until("a ticket is bought", || {
            let buy = pb::BuyTicketsRequest {
                hold: Some(hold.clone()),
                payment_reference: "cash".into(),
                ..Default::default()
            };
            self.runtime.block_on(client.buy_tickets(self.request(buy))).ok()
        });
        hold.idempotency_key
    }

    fn page(&self, local: &LocalCluster) -> Result<pb::ReadFeedResponse, Status> {
        let mut client = AccountServiceClient::new(self.channel(local));
        let request = self.request(pb::ReadFeedRequest { position: self.position.clone(), limit: 2 });
        Ok(self.runtime.block_on(client.read_feed(request))?.into_inner())
    }

    fn catch_up(&mut self, local: &LocalCluster) -> Vec<pb::FeedEntry> {
        let mut entries = Vec::new();
        until("the feed catches up", || {
            let page = self.page(local).inspect_err(|it| println!("{it}")).ok()?;
            assert!(page.entries.len() <= 2 && page.position.len() < 400);
            self.position = page.position;
            entries.extend(page.entries);
            page.caught_up.then_some(())
        });
        entries
    }

    /// Returns the sorted IDs of the orders that the feed reports as new.
    pub fn new_orders(&mut self, local: &LocalCluster) -> Vec<Bytes> {
        let placed = self.catch_up(local).into_iter().filter(|it| it.kind() == OrderPlaced);
        let mut orders = Vec::from_iter(placed.map(|it| it.order.unwrap().order_id));
        orders.sort();
        orders
    }
}

fn priced_event(node: &TestNode, organiser: &str) -> u64 {
    let event = node.add_event(organiser);
    node.call_ok("PATCH", &format!("/v1/events/{event}"), r#"{"starts_at": "2099-01-01"}"#);
    node.put_on_sale(event);
    let policy = "sellers = { partner = 1, kind = 'reseller', percent = 10 }";
    node.put(&format!("/v1/events/{event}/policy"), policy);
    event
}

fn kinds(entries: &[pb::FeedEntry]) -> Vec<FeedEntryKind> {
    entries.iter().map(|it| it.kind()).filter(|it| *it != OrderChanged).collect()
}

#[test]
fn feed_has_each_of_a_partners_own_changes_once() {
    let mut node = TestNode::start();
    node.post("/v1/partners", r#"{"partner_id": 2, "name": "Other"}"#);
    let [mut all, mut bound, mut other] =
        [json!({ "partner_id": 1 }), json!({ "partner_id": 1, "organiser": CIRCUS }), json!({ "partner_id": 2 })]
            .map(|key| Reader::new(&node.add_key(key).1));
    let (local, [opera, circus]) = (&node.local, [OPERA, CIRCUS].map(|it| priced_event(&node, it)));
    let post = |route: &str, body: &str| node.post(&format!("/v1/events/{opera}/{route}"), body);
    let orders = [opera, opera, opera, circus].map(|event| all.buy(local, event));
    let foreign = other.buy(local, circus);
    assert_eq!(all.new_orders(local), orders);
    assert!(all.catch_up(local).is_empty());

    post("gate/redeem", r#"{"gate": "north", "number": "1-1"}"#);
    let scans = all.catch_up(local);
    assert_eq!(kinds(&scans), [CheckIn]);
    post("gate/undo", r#"{"ticket": "1-1"}"#);
    post(&format!("orders/{}/cancel", id_text(&orders[1])), "");
    post("postpone", r#"{"starts_at": "2099-06-01", "answer_until": "2099-01-01"}"#);
    let changes = all.catch_up(local);
    assert_eq!(kinds(&changes), [CheckInUndone, Refund, DateChanged]);
    assert_eq!(changes[0].check_in.as_ref().unwrap().undone_id, scans[0].id);
    assert_eq!(changes.iter().find_map(|it| it.refund).unwrap().by_partner, 3_000);
    assert_eq!(bound.new_orders(local), orders[3..]);
    let [own] = other.catch_up(local).try_into().unwrap();
    assert_eq!(own.order.unwrap().order_id, foreign);
    for position in [all.position.as_str(), "nonsense"] {
        bound.position = position.into();
        assert_eq!(bound.page(local).unwrap_err().code(), Code::InvalidArgument);
    }
    bound.position = " Now".into();
    assert!(bound.catch_up(local).is_empty());

    // A move may repeat entries, under their IDs.
    let ids = |entries: Vec<pb::FeedEntry>| BTreeSet::from_iter(entries.into_iter().map(|it| it.id));
    let known = ids(Reader::new(&all.key).catch_up(local));
    assert!(known.is_superset(&ids(changes)));
    all.buy(local, opera);
    post("move", r#"{"group": 2}"#);
    all.buy(local, opera);
    assert_eq!(ids(all.catch_up(local)).difference(&known).count(), 2);

    post("reopen", "");
    let after_reset = [(); 6].map(|()| all.buy(local, opera));
    assert_eq!(all.new_orders(local), after_reset);
}

#[test]
fn statement_agrees_with_the_settlement() {
    let mut node = TestNode::start();
    let (_, key) = node.add_key(json!({ "partner_id": 1 }));
    let event_id = priced_event(&node, OPERA);
    let post = |route: &str, body: &str| node.post(&format!("/v1/events/{event_id}/{route}"), body);
    let orders = [4, 1, 2].map(|tickets| id_text(&node.order(best_hold(event_id, tickets))));
    let order_id = id();
    let payment = pb::StartPaymentRequest {
        event_id,
        idempotency_key: id(),
        hold_id: node.hold(best_hold(event_id, 3)).hold_id,
        order_id: order_id.clone(),
        provider: "onsale-test".into(),
        ..Default::default()
    };
    node.shop_send("start_payment", payment).unwrap();
    let finish = pb::FinishTestPaymentRequest { event_id, order_id: order_id.clone(), abandon: false };
    node.shop_send("finish_test_payment", finish).unwrap();
    let pause = || std::thread::sleep(std::time::Duration::from_millis(50));
    pause();
    let middle = rfc3339(now_ms());
    pause();

    // The partner, the venue's counter and the provider each refund one ticket.
    post(&format!("orders/{}/cancel", orders[1]), "");
    let refund = r#"{"terms": "full", "places": [1], "method": "cash", "reason": "Ill"}"#;
    for order in [&orders[2], &id_text(&order_id)] {
        post(&format!("orders/{order}/counter-refund"), refund);
    }
    post("ledger/transfers", r#"{"kind": "partner_paid", "partner_id": 1, "amount": "-100", "reference": "1"}"#);

    let names = ["gross", "refunds", "commission", "net", "collected_by_others", "opening", "settled", "owed"];
    for (from, until, expected) in [
        ("", "", [300, 90, 21, 189, 30, 0, 100, 59]),
        ("", middle.as_str(), [300, 0, 30, 270, 90, 0, 0, 180]),
        (middle.as_str(), "", [0, 90, -9, -81, -60, 180, 100, 59]),
    ] {
        let request =
            pb::GetStatementRequest { from: from.into(), until: until.into(), test_mode: true, from_event_id: 0 };
        let statement: pb::GetStatementResponse = node.shop_rpc("get_statement", request).unwrap();
        assert_eq!(statement.lines[0].commission_ppm, 100_000);
        let it = &statement.totals[0];
        let amounts =
            [it.gross, it.refunds, it.commission, it.net, it.collected_by_others, it.opening, it.settled, it.owed];
        assert_eq!(amounts, expected.map(|major: i64| major * 100));

        let bounds = [("from", from), ("until", until)].into_iter().filter(|it| !it.1.is_empty());
        let query = Vec::from_iter(bounds.map(|(name, at)| format!("{name}={at}"))).join("&");
        let settlement = node.get(&format!("/v1/events/{event_id}/ledger/settlement?{query}"));
        assert_eq!(names.map(|name| settlement["partners"][0][name].as_i64().unwrap()), amounts);
        let mut parties = settlement["parties"].as_array().unwrap().iter();
        assert_eq!(parties.find(|it| it["account"] == "partner:1").unwrap()["owed"], -it.owed);
    }
    let get = |path: &str| node.call_as(&key, "GET", path, "");
    let csv = get("/v1/statement?test_mode=true&format=csv").text();
    assert!(csv.contains("300.00,90.00,21.00,189.00"), "{csv}");
    assert_eq!(get("/v1/statement").json()["rows_in_all"], 0);
    assert_eq!(get("/v1/statement?from=March").status, 400);
    let shown = stdout_of(&mut as_operator(&node.local, 0, &format!("ctl money settle {event_id}"))).unwrap();
    assert!(shown.contains("300.00 EUR") && shown.contains("21.00 EUR"), "{shown}");
}

#[test]
fn statement_of_a_moved_event_has_each_organisers_own_sales() {
    let mut node = TestNode::start();
    let readers = [Some(OPERA), Some(CIRCUS), None]
        .map(|it| Reader::new(&node.add_key(json!({ "partner_id": 1, "organiser": it })).1));
    let event = priced_event(&node, OPERA);
    for (organiser, tickets) in [(OPERA, 1), (CIRCUS, 2), (OPERA, 4)] {
        let change = json!({ "organiser": organiser }).to_string();
        node.call_ok("PATCH", &format!("/v1/events/{event}"), &change);
        std::thread::sleep(std::time::Duration::from_millis(20));
        node.order(best_hold(event, tickets));
    }
    let amounts = readers.map(|reader| {
        let mut client = AccountServiceClient::new(reader.channel(&node.local));
        let request = reader.request(pb::GetStatementRequest { test_mode: true, ..Default::default() });
        let statement = reader.runtime.block_on(client.get_statement(request)).unwrap().into_inner();
        assert_eq!(statement.lines.len(), 1);
        let it = &statement.totals[0];
        [it.gross, it.opening, it.owed].map(|minor| minor / 100)
    });
    assert_eq!(amounts, [[150, 54, 189], [60, 27, 81], [210, 0, 189]]);
}

#[test]
fn archived_event_is_loaded_only_for_what_it_has() {
    let mut node = TestNode::start_with(|config| config.sale.archive_after_s = 1);
    let mut reader = Reader::new(&node.add_key(json!({ "partner_id": 1 })).1);
    let (local, event) = (&node.local, priced_event(&node, OPERA));
    reader.buy(local, event);
    reader.catch_up(local);
    let last = reader.buy(local, event);
    node.post(&format!("/v1/events/{event}/close"), "");
    until("the event is archived", || (metric(local, 0, "onsale_sale_resting") > 0.0).then_some(()));
    assert_eq!(reader.new_orders(local), [last]);
    // Background tasks load the event too, so one attempt without a load proves it for these reads.
    until("the feed and a later statement do not load the event", || {
        let loads = metric(local, 0, "onsale_sale_loads_total");
        (metric(local, 0, "onsale_sale_resting") > 0.0).then_some(())?;
        assert!(reader.catch_up(local).is_empty());
        let later = node.get("/v1/partners/1/statement?test_mode=true&from=2098-01-01");
        assert!(later["totals"].to_string().contains("54.00"), "{later}");
        (metric(local, 0, "onsale_sale_loads_total") == loads).then_some(())
    });
}

#[test]
#[ignore = "slow: waits for an election, a heartbeat and the loss of a quorum"]
fn feed_resumes_on_another_node_and_ends_without_a_quorum() {
    let mut local = start(3, Config::default());
    let events = [(); 3].map(|()| open_event(&local));
    let mut reader = Reader::new(&local.api().create_partner("Shop").unwrap().key);
    let first = events.map(|event| reader.buy(&local, event));
    assert_eq!(reader.new_orders(&local), first);
    let second = events.map(|event| reader.buy(&local, event));
    local.kill(0);
    reader.node = 1;
    assert_eq!(reader.new_orders(&local), second);

    let mut client = AccountServiceClient::new(reader.channel(&local));
    let watch = reader.request(pb::WatchFeedRequest { position: reader.position.clone() });
    let mut stream = reader.runtime.block_on(client.watch_feed(watch)).unwrap().into_inner();
    let mut next = || reader.runtime.block_on(stream.message()).map(Option::unwrap);
    for heartbeat in [next().unwrap(), next().unwrap()] {
        assert!(heartbeat.caught_up && heartbeat.entries.is_empty());
    }
    reader.buy(&local, events[0]);
    assert_eq!(kinds(&next().unwrap().entries), [OrderPlaced]);
    local.kill(2);
    assert_eq!(next().unwrap_err().code(), Code::Unavailable);
}

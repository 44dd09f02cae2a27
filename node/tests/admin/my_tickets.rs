//! A buyer's list of orders follows purchases at once, and outlives the groups that are down.

use onsale_proto::channel::v1 as pb;
use tonic::Status;
use tonic_types::StatusExt as _;

use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, best_hold, id};

const ADA: &str = "ada@example.org";

fn ada() -> Option<pb::Person> {
    Some(pb::Person { known_by: Some(pb::person::KnownBy::Mail(ADA.into())), is_verified: true })
}

fn buy(node: &TestNode, event_id: u64, mail: &str) {
    let request = pb::DescribeOrderRequest {
        event_id,
        order_id: node.order(best_hold(event_id, 1)),
        idempotency_key: id(),
        contact: Some(pb::Contact { mail: mail.into(), ..Default::default() }),
        ..Default::default()
    };
    until("the order has a contact", || node.shop_send("describe_order", request.clone()).ok());
}

/// Returns the events of Ada's orders, by ID, and whether the list says that it is partial.
fn list(node: &TestNode, allows_partial: bool) -> Result<(Vec<u64>, bool), Status> {
    let request = pb::ListOrdersRequest { person: ada(), allows_partial };
    let found: pb::ListOrdersResponse = node.shop_rpc("list_orders", request)?;
    let mut events = Vec::from_iter(found.orders.iter().map(|it| it.event_id));
    events.sort_unstable();
    Ok((events, found.is_partial))
}

/// Opens events until one has the wanted leader, and returns its ID and that leader.
fn open_event(node: &TestNode, organiser: &str, is_wanted: impl Fn(u64) -> bool) -> (u64, u64) {
    until("an event has the wanted leader", || {
        let event = node.add_event(organiser);
        let leader = node.get(&format!("/v1/events/{event}"))["leader"].as_u64().filter(|it| is_wanted(*it))?;
        node.put_on_sale(event);
        Some((event, leader))
    })
}

#[test]
fn list_shows_the_rest_while_a_group_is_down_and_erasure_refuses() {
    let mut node = TestNode::start_first_of(3, |config| config.cluster.replicas = 1);
    let first = node.local.nodes()[0].id;
    let (near, _) = open_event(&node, OPERA, |leader| leader == first);
    let (far, far_node) = open_event(&node, CIRCUS, |leader| leader != first);
    buy(&node, near, ADA);
    buy(&node, far, "bob@example.org");
    // After two lists, the groups remember both events.
    for _ in 0..3 {
        assert_eq!(until("the list is read", || list(&node, false).ok()), (vec![near], false));
    }
    buy(&node, far, ADA);
    assert_eq!(until("the list is read", || list(&node, false).ok()), (vec![near, far], false));
    until("the list is whole", || list(&node, true).ok().filter(|it| *it == (vec![near, far], false)));

    let index = node.local.index_of(far_node).unwrap();
    node.local.kill(index);
    until("the list says that it is partial", || list(&node, true).ok().filter(|it| *it == (vec![near], true)));
    assert!(list(&node, false).is_err());
    assert!(node.shop_send("erase_subject", pb::EraseSubjectRequest { person: ada() }).is_err());
    until("nothing was erased", || list(&node, true).ok().filter(|it| it.0 == [near]));

    // Once the node knows of the outage, it tells callers not to wait for this event.
    let names_stopped_group = |result: Result<(), Status>| {
        let details = result.err()?.get_details_error_info()?;
        (details.reason == "NO_LEADER" && details.metadata.contains_key("stopped_group")).then_some(())
    };
    until("the refusal names the stopped group", || {
        let request = pb::GetOrderDetailsRequest { event_id: far, order_id: id(), with_actions: false };
        names_stopped_group(node.shop_send("get_order_details", request))
    });
    let find = pb::FindOrdersRequest { reference: "ORD-1".into(), ..Default::default() };
    until("a search names the stopped group", || names_stopped_group(node.shop_send("find_orders", find.clone())));
}

#[test]
fn lists_have_an_order_once_while_its_event_moves() {
    let node = TestNode::start_first_of(1, |config| (config.cluster.sale_groups, config.sale.move_keep_s) = (2, 0));
    let (event, _) = open_event(&node, OPERA, |_| true);
    buy(&node, event, ADA);
    // Returns whether both lists were whole. A list may be unavailable, but never wrong.
    let check_lists = || {
        let own = list(&node, false).ok().inspect(|it| assert_eq!(*it, (vec![event], false)));
        let reply = node.call("GET", "/v1/reports/orders", "");
        let staff = (reply.status == 200).then(|| reply.json()).filter(|it| it["about"]["events_elsewhere"] == 0);
        let staff = staff.inspect(|it| assert_eq!(it["rows"].as_array().unwrap().len(), 1, "{it}"));
        own.and(staff).map(drop)
    };
    // After two lists, the group remembers the event.
    for _ in 0..3 {
        until("the lists are whole", check_lists);
    }
    let (path, address) = (format!("/v1/events/{event}/move"), node.local.nodes()[0].http_address.clone());
    let bearer = format!("Bearer {}", node.local.operator_key());
    let home = node.get(&format!("/v1/events/{event}"))["group"].as_u64().unwrap();
    for group in [3 - home, home] {
        let body = serde_json::json!({ "group": group }).to_string();
        let try_move = || {
            let request = ApiCall::anonymous("POST", &path).header("authorization", &bearer).body(&body);
            (request.send_to(&address).status == 200).then_some(())
        };
        std::thread::scope(|scope| {
            let mover = scope.spawn(|| until("the event moves", try_move));
            while !mover.is_finished() {
                check_lists();
            }
        });
        until("the lists are whole", check_lists);
    }
}

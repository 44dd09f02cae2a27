//! Tests that a cluster with more nodes than replicas reads like one server.
//!
//! One node is filled, and then grows to five that share three replicas of each group. A sixth only joins, so it has no
//! replica. Every declared GET operation must then give the same answer on all six.

mod answers;
mod partners;
mod requests;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use answers::{Answer, Request};
use onsale_api::responses::{GroupList, GroupView};
use serde_json::{Value, json};

use crate::admin::HALL;
use crate::admin::client::{ApiCall, Reply, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, best_hold, id_text};
use crate::support::program::{as_operator, output_of};

const ACTIVE_NODES: u64 = 5;
const SALE_GROUPS: u32 = 4;
const EVENTS: usize = 8;

/// Each event has one order of this buyer.
const SEARCH: &str = "/v1/reports/orders?q=Maria";

/// Pages that span events. Each must answer while a group is down, and say that something is missing.
const PAGES: [&str; 4] = [SEARCH, "/v1/reports/tickets", "/v1/orders", "/v1/holds"];

/// A file that spans events, and is of no use unless it is whole.
const EXPORT: &str = "/v1/reports/orders?format=csv";

/// The search of all audit logs, which needs the leader of every group.
const AUDIT: &str = "/v1/audit";

/// The revenue that Home shows.
const REVENUE: &str = "/v1/reports/accounting";

/// How long replicas may take to move, and followers and indexes to catch up.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A real event that has sold tickets.
struct Event {
    id: u64,
    /// The ID of the order that [`SEARCH`] finds.
    order: String,
}

/// A list of amounts that an outage must not change.
struct Figures {
    path: String,
    field: &'static str,
    before: Vec<Value>,
}

#[test]
#[ignore = "slow: runs six nodes through moves of replicas and two outages"]
fn every_node_gives_the_same_answers_and_reports_a_missing_group() {
    let mut node = TestNode::start_with(|config| {
        config.cluster.sale_groups = SALE_GROUPS;
        config.node.log_filter = "info".into();
    });
    let events = Vec::from_iter([OPERA, CIRCUS].iter().cycle().take(EVENTS).map(|it| sell_event(&node, it)));
    partners::sell(&node, &events);
    let (requests, mut problems) = requests::prepare(&mut node, events[0].id);

    let groups = grow(&mut node);
    let everywhere = Vec::from_iter(0..node.local.nodes().len());
    problems.extend(retry_each(&requests, |request| request.compare_on(&node, &everywhere)));
    problems.extend(check_whole(&node, &events));
    problems.extend(partners::check(&node, &events));
    // The later steps can panic, which must not hide these.
    problems.iter().for_each(|problem| println!("{problem}\n"));

    assert_bad_replica_counts_are_refused(&node);
    problems.extend(check_outage(&mut node, &events, &groups));
    // With one replica, a group can lose all its nodes while the root group keeps its majority.
    ctl(&node, "nodes replicas 1 --accept-reduced-redundancy");
    let groups = await_groups(&node, 1);
    problems.extend(check_outage(&mut node, &events, &groups));

    ctl(&node, "nodes replicas 3");
    await_groups(&node, 3);
    assert!(ctl(&node, "nodes replicas").contains("3 (set for the whole cluster)"));
    problems.extend(check_whole(&node, &events));
    let drained = ctl(&node, "nodes drain 2");
    assert!(drained.contains("only its vote in the root group") && !drained.contains("nodes join"), "{drained}");
    assert!(problems.is_empty(), "{} problems:\n\n{}", problems.len(), problems.join("\n\n"));
}

/// Creates an event with orders from the counter and a partner, a refund, a hold and perhaps a bank transfer.
fn sell_event(node: &TestNode, organiser: &str) -> Event {
    let created = node.post(&format!("/v1/events?name=Tosca&dedupe=true&organiser={organiser}"), HALL);
    let id = created["event_id"].as_u64().unwrap();
    let path = format!("/v1/events/{id}");
    node.admit_all(id);
    node.put_on_sale(id);
    let sell = |name: &str, email: &str| {
        let hold = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"quantity": 2}]}"#);
        let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "name": name, "email": email });
        let sold = node.post(&format!("{path}/counter/orders"), &order.to_string());
        sold["order_id"].as_str().unwrap().to_owned()
    };
    let order = sell("Maria Example", "maria@buyer.example");
    sell("Ben Sample", &format!("ben{id}@buyer.example"));
    node.order(best_hold(id, 3));
    let refunded = id_text(&node.order(best_hold(id, 1)));
    node.post(&format!("{path}/orders/{refunded}/refund"), r#"{"reason": "ill"}"#);
    node.hold(best_hold(id, 2));
    if organiser == OPERA {
        node.start_transfer(id);
    }
    Event { id, order }
}

/// Adds the other nodes, waits until the replicas have stopped moving, and returns the sale groups.
fn grow(node: &mut TestNode) -> Vec<GroupView> {
    for _ in 0..ACTIVE_NODES {
        node.local.join_one().expect("a node joins");
    }
    for id in 2..=ACTIVE_NODES {
        ctl(node, &format!("nodes promote {id}"));
    }
    await_groups(node, 3)
}

/// Waits until each sale group has `replicas` voters, evenly spread over the active nodes, and returns those groups.
fn await_groups(node: &TestNode, replicas: usize) -> Vec<GroupView> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let GroupList { mut groups, .. } = serde_json::from_value(node.get("/v1/groups")).unwrap();
        let root = groups.remove(0);
        let is_settled = |group: &GroupView| {
            let is_placed = BTreeSet::from_iter(&group.voters) == BTreeSet::from_iter(&group.replicas);
            is_placed && group.voters.len() == replicas && group.learners.is_empty() && !group.members_changing
        };
        let load = |id: u64| groups.iter().filter(|group| group.replicas.contains(&id)).count();
        let is_even = (1..=ACTIVE_NODES).all(|one| (1..=ACTIVE_NODES).all(|other| load(one) <= load(other) + 1));
        let all_vote = root.voters.len() as u64 == ACTIVE_NODES && !root.members_changing;
        if all_vote && is_even && groups.iter().all(is_settled) {
            return groups;
        }
        assert!(Instant::now() < deadline, "the replicas do not settle: {root:?} {groups:?}");
        std::thread::sleep(Duration::from_millis(200));
    }
}

/// Kills a majority of one group's nodes, checks the pages and exports on the others, and starts the nodes again.
///
/// If a replica of the group is left, it may supply the group's events. No answer may leave them out silently.
fn check_outage(node: &mut TestNode, events: &[Event], groups: &[GroupView]) -> Vec<String> {
    let hosts_of = |event: &Event| {
        let id = node.get(&format!("/v1/events/{}", event.id))["group"].clone();
        groups.iter().find(|group| id == group.group_id).unwrap().replicas.clone()
    };
    let hosts = Vec::from_iter(events.iter().map(hosts_of));
    let healthy_without = |victims: &[u64]| {
        let is_healthy = |hosts: &[u64]| hosts.iter().filter(|id| !victims.contains(id)).count() * 2 > hosts.len();
        Vec::from_iter(events.iter().zip(&hosts).filter(|(_, hosts)| is_healthy(hosts)).map(|(event, _)| event))
    };
    let majorities = hosts.iter().map(|hosts| &hosts[..hosts.len() / 2 + 1]);
    let victims = majorities.max_by_key(|victims| healthy_without(victims).len()).unwrap();
    let healthy = healthy_without(victims);
    assert!(!healthy.is_empty(), "all events are on the same nodes: {hosts:?}");
    let has_survivor = victims.len() < hosts[0].len();
    let may_be_whole = |answer: &Answer| has_survivor && events.iter().all(|event| answer.mentions(&event.order));

    let lost = events.iter().find(|event| healthy.iter().all(|it| it.id != event.id)).unwrap();
    let figures = [(REVENUE.to_owned(), "rows"), (format!("/v1/events/{}/earnings", lost.id), "earned")];
    let figures = figures.map(|(path, field)| {
        let before = until("the figures are read", || get_from(node, 0, &path).json()[field].as_array().cloned());
        assert!(!before.is_empty(), "{path}");
        Figures { path, field, before }
    });

    let killed = Vec::from_iter(victims.iter().map(|id| node.local.index_of(*id).unwrap()));
    killed.iter().for_each(|index| node.local.kill(*index));
    let running = Vec::from_iter((0..node.local.nodes().len()).filter(|index| !killed.contains(index)));
    let mut problems = retry_each(&PAGES, |path| {
        check_on(node, &running, path, |answer| {
            let is_search = *path == SEARCH;
            let needs_note = if is_search { !may_be_whole(answer) } else { !has_survivor };
            if answer.status != 200 {
                Some("refuses the page".into())
            } else if needs_note && !answer.admits_a_gap() {
                Some("does not say that events are missing".into())
            } else if is_search && !healthy.iter().all(|event| answer.mentions(&event.order)) {
                Some("lacks an order of a healthy group".into())
            } else {
                None
            }
        })
    });
    problems.extend(retry_each(&[EXPORT], |path| {
        check_on(node, &running, path, |answer| {
            let is_right = answer.status == 503 || (answer.status == 200 && may_be_whole(answer));
            (!is_right).then(|| "neither refuses the export nor has all orders".into())
        })
    }));

    problems.extend(retry_each(&[AUDIT], |path| {
        check_on(node, &running[..1], path, |answer| {
            (answer.status != 503 || !answer.mentions("group_id")).then(|| "does not name the missing group".into())
        })
    }));
    let has_stopped =
        |it: &&GroupView| it.replicas.iter().filter(|id| victims.contains(id)).count() * 2 > it.replicas.len();
    let stopped = Vec::from_iter(groups.iter().filter(has_stopped).map(|it| it.group_id));
    if has_survivor {
        problems.extend(check_surviving_figures(node, &running, &figures));
    }
    // A file could not be marked as stale, and totals are never partial.
    let refused = if has_survivor { format!("{REVENUE}?format=csv") } else { REVENUE.to_owned() };
    problems.extend(retry_each(&[refused], |path| {
        check_on(node, &running[..1], path, |answer| (answer.status != 503).then(|| "does not refuse".into()))
    }));
    problems.extend(check_partial_audit(node, &running, healthy[0], &stopped));
    problems.extend(check_stopped_groups(node, &running, &stopped, victims, events.len() - healthy.len()));

    for index in killed {
        node.local.restart(index).unwrap();
    }
    for index in 0..node.local.nodes().len() {
        node.local.wait_ready(index, TIMEOUT).unwrap();
    }
    Vec::from_iter(problems.iter().map(|problem| format!("without nodes {victims:?}, {problem}")))
}

fn get_from(node: &TestNode, index: usize, path: &str) -> Reply {
    ApiCall::new(&node.local, "GET", path).send_to(&node.local.nodes()[index].http_address)
}

/// Checks that every running node reads the figures from a surviving replica, and marks them as stale.
fn check_surviving_figures(node: &TestNode, running: &[usize], figures: &[Figures]) -> Vec<String> {
    retry_each(running, |&index| {
        let check = |Figures { path, field, before }: &Figures| {
            let reply = get_from(node, index, path);
            let is_right =
                reply.headers.contains_key("onsale-stale") && reply.json()[*field].as_array() == Some(before);
            (!is_right).then(|| format!("GET {path} is not marked as stale, or lacks {before:?}: {}", reply.text()))
        };
        figures.iter().filter_map(check).collect()
    })
}

/// Checks that an audit search that may be partial has a healthy event's postings, and lists the stopped groups.
fn check_partial_audit(node: &TestNode, running: &[usize], healthy: &Event, stopped: &[u32]) -> Vec<String> {
    let path = format!("{AUDIT}?allow_partial=true&kind=money");
    retry_each(running, |&index| {
        let page = get_from(node, index, &path).json();
        let has_healthy = page["records"].as_array().into_iter().flatten().any(|it| it["event_id"] == healthy.id);
        let is_right = has_healthy && page["missing_groups"] == json!(stopped);
        Vec::from_iter((!is_right).then(|| format!("GET {path} is not the log without groups {stopped:?}: {page}")))
    })
}

/// Checks that every running node names the groups and events that have stopped, and no dead leader.
fn check_stopped_groups(
    node: &TestNode,
    running: &[usize],
    stopped: &[u32],
    victims: &[u64],
    stopped_events: usize,
) -> Vec<String> {
    let stopped = Vec::from_iter(stopped.iter().map(u32::to_string));
    let warning = format!("have lost their majority and have stopped: {}.", stopped.join(", "));
    retry_each(running, |&index| {
        let get = |path: &str| get_from(node, index, path).json();
        let any = |list: &Value, check: &dyn Fn(&Value) -> bool| list.as_array().is_some_and(|it| it.iter().any(check));
        let (groups, home) = (get("/v1/groups"), get("/v1/attention"));
        let nodes = output_of(&mut as_operator(&node.local, index, "ctl nodes list")).unwrap_or_else(|error| error);
        let customers = get("/v1/customers?q=Maria");
        let matters = home["matters"].as_array().into_iter().flatten();
        let is_right = nodes.contains(&warning)
            && customers["is_complete"] == false
            && !any(&groups["groups"], &|it| it["leader"].as_u64().is_some_and(|id| victims.contains(&id)))
            && any(&home["problems"], &|it| it["kind"] == "sales_stopped" && it["subjects"] == json!(stopped))
            && matters.filter(|it| it["what"] == "sales_stopped").count() >= stopped_events;
        Vec::from_iter(
            (!is_right).then(|| format!("groups {stopped:?} are misreported: {nodes}\n{groups}\n{home}\n{customers}")),
        )
    })
}

/// Checks that every node finds and exports all orders. The nodes could agree on an answer that leaves some out.
fn check_whole(node: &TestNode, events: &[Event]) -> Vec<String> {
    let everywhere = Vec::from_iter(0..node.local.nodes().len());
    retry_each(&[SEARCH, EXPORT], |path| {
        check_on(node, &everywhere, path, |answer| {
            let found = events.iter().filter(|event| answer.mentions(&event.order)).count();
            let is_whole = answer.status == 200 && found == EVENTS && !answer.admits_a_gap();
            (!is_whole).then(|| format!("has {found} of {EVENTS} orders"))
        })
    })
}

fn assert_bad_replica_counts_are_refused(node: &TestNode) {
    for (count, reason) in [(4, "must be 1, 3, 5 or 7"), (7, "need 7 active nodes"), (1, "--accept-reduced-redundancy")]
    {
        let mut command = as_operator(&node.local, 0, &format!("ctl nodes replicas {count}"));
        let refusal = output_of(&mut command).unwrap_err();
        assert!(refusal.contains(reason), "{refusal}");
    }
}

/// Repeats a command until it succeeds, because the root group's leader may be changing.
fn ctl(node: &TestNode, arguments: &str) -> String {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let output = output_of(&mut as_operator(&node.local, 0, &format!("ctl {arguments}")));
        if output.is_ok() || Instant::now() > deadline {
            return output.unwrap();
        }
        std::thread::sleep(Duration::from_millis(200));
    }
}

/// Reads a path as the operator on some nodes, and describes each answer of which `check` complains.
fn check_on(node: &TestNode, indices: &[usize], path: &str, check: impl Fn(&Answer) -> Option<String>) -> Vec<String> {
    let answers = Request::as_operator(node, path).send_to_each(node, indices);
    let describe =
        |answer: &Answer| Some(format!("GET {path} on node {} {}: {answer}", answer.node_id, check(answer)?));
    answers.iter().filter_map(describe).collect()
}

/// Checks each item, and again those that had problems, until none has or time is up. Returns the last problems.
fn retry_each<T>(items: &[T], check: impl Fn(&T) -> Vec<String>) -> Vec<String> {
    let mut pending = Vec::from_iter(items);
    let mut deadline = None;
    loop {
        let mut problems = Vec::new();
        pending.retain(|item| {
            let found = check(item);
            let has_failed = !found.is_empty();
            problems.extend(found);
            has_failed
        });
        // The time starts after the first round, which is the longest.
        if pending.is_empty() || Instant::now() > *deadline.get_or_insert_with(|| Instant::now() + TIMEOUT / 2) {
            return problems;
        }
        std::thread::sleep(Duration::from_millis(500));
    }
}

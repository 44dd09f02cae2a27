//! Tills and halls in their organiser's actor: on nodes without a replica, through moves, outages and the upgrade.

use std::thread::scope;

use onsale_proto::channel::v1::PlaceHoldResponse;
use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};

use super::{PRICES, Staff, open_request, text};
use crate::admin::client::until;
use crate::admin::halls::{self, empty_plan_request};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, best_hold, id, id_text};
use crate::admin::{HALL, start};
use crate::released::fixture::Fixture;
use crate::released::release::D47903F1;
use crate::support::program::{as_operator, stdout_of};

impl Staff {
    fn wait_for(&self, path: &str) {
        until(path, || (self.send("GET", path, "", &id()).status == 200).then_some(()));
    }
}

fn operator(cluster: &LocalCluster, node: usize) -> Staff {
    Staff { address: cluster.nodes()[node].http_address.clone(), key: cluster.operator_key().into() }
}

fn list(staff: &Staff, path: &str, field: &str) -> Vec<Value> {
    staff.get(path)[field].as_array().unwrap().clone()
}

fn event_on_sale(staff: &Staff) -> u64 {
    let path = "/v1/events?name=Aida&test_mode=true&dedupe=true";
    let event = staff.call_ok("POST", path, HALL)["event_id"].take();
    let path = format!("/v1/events/{event}");
    staff.wait_for(&path);
    staff.call_ok("PUT", &format!("{path}/prices"), PRICES);
    staff.post(&format!("{path}/open"), json!({}));
    event.as_u64().unwrap()
}

/// Returns a hall that is too long for a command record.
fn large_hall(version: u32) -> Value {
    let noise = (0..1_u32 << 15).map(|at| format!("{:08x}", at.wrapping_mul(2_654_435_761)));
    let mut hall = empty_plan_request(version);
    hall["document"] = json!([version, noise.collect::<String>()]);
    hall
}

#[test]
fn organiser_works_from_every_node_moves_and_needs_no_quorum_for_sales() {
    let mut cluster = start(5, Config::default());
    let staff = [0, 1, 2, 3, 4].map(|node| operator(&cluster, node));
    staff[0].post("/v1/upgrade/finish", json!({}));
    let event = event_on_sale(&staff[0]);
    // All nodes create the actor of the empty name at once.
    scope(|threads| {
        for clerk in &staff {
            threads.spawn(|| clerk.open_till(open_request()));
        }
    });
    assert_eq!(list(&staff[0], "/v1/organiser-actors", "organisers").len(), 1);
    let hall = format!("/v1/halls/{}", id_text(&id()));
    for (version, clerk) in (0..).zip(&staff) {
        if version > 0 {
            clerk.wait_for(&hall);
        }
        clerk.call_ok("PUT", &hall, &large_hall(version).to_string());
        assert!(clerk.get(&hall)["document"] == large_hall(version)["document"]);
        assert_eq!(list(clerk, "/v1/tills", "open").len(), 5);
    }

    // The organiser goes to a group without the first node. Two of its replicas die, which the event's group survives.
    let nodes = |group: &Value| group["replicas"].as_array().unwrap().clone();
    let (victims, with, without) = until("the groups are spread", || {
        let groups = list(&staff[0], "/v1/groups", "groups");
        let with = groups[1..].iter().find(|it| !nodes(it).contains(&json!(1)))?;
        let victims = nodes(with)[1..].to_vec();
        let survives = |group: &&Value| !victims.iter().all(|it| nodes(group).contains(it));
        let without = groups[1..].iter().find(survives)?["group_id"].clone();
        Some((victims, with["group_id"].clone(), without))
    });
    let actor = &list(&staff[0], "/v1/organiser-actors", "organisers")[0]["actor_id"];
    for args in [format!("ctl events move {event} --to {without}"), format!("ctl organisers move {actor} --to {with}")]
    {
        until(&args, || stdout_of(&mut as_operator(&cluster, 0, &args)).ok());
    }
    let till = text(&staff[0].get("/v1/tills")["current"]);
    staff[0].sell(event, "cash", "");
    let movement = json!({ "amount": 1, "note": "Change" });
    staff[0].post(&format!("/v1/tills/{till}/movements"), movement);
    for victim in victims {
        cluster.kill(victim.as_u64().unwrap() as usize - 1);
    }
    let takings = format!("/v1/events/{event}/takings");
    for node in (0..5).filter(|node| cluster.is_running(*node)) {
        staff[node].wait_for(&takings);
        staff[node].sell(event, "cash", "");
    }
    let report = staff[0].get(&format!("/v1/tills/{till}"));
    assert_eq!(report["cash_taken"], 4 * 2_050);
}

#[test]
fn organiser_cannot_be_seen_or_addressed_as_an_event() {
    let mut node = TestNode::start();
    let hall = halls::save(&node);
    let actor = node.get("/v1/organiser-actors")["organisers"][0]["actor_id"].take();
    assert_eq!(node.get("/v1/events")["events"], json!([]));
    for (method, tail) in [("GET", ""), ("DELETE", ""), ("GET", "/observe"), ("POST", "/open"), ("POST", "/dump")] {
        let reply = node.call(method, &format!("/v1/events/{actor}{tail}"), "");
        assert_eq!(reply.problem_reason(), "UNKNOWN_EVENT", "{method} {tail}");
    }
    let partner = format!("Bearer {}", node.add_key(json!({ "partner_id": 1 })).1);
    let hold = best_hold(actor.as_u64().unwrap(), 1);
    let held = node.rpc::<_, PlaceHoldResponse>(Some(&partner), "place_hold", hold);
    assert_eq!(held.unwrap_err().code(), tonic::Code::NotFound);

    let [own, foreign] = [OPERA, CIRCUS].map(|name| {
        let staff = Staff::new(&node, json!({ "role": "organiser", "organiser": name }));
        list(&staff, "/v1/audit?route=halls", "records")
    });
    assert_eq!((own.len(), foreign.len()), (1, 0));
    assert_eq!(own[0]["event_id"], Value::Null);
    assert_eq!(own[0]["change"]["subject"], format!("hall {hall}"));
}

#[test]
fn tills_and_halls_of_the_cluster_map_stay_with_their_organiser() {
    let mut cluster = Fixture::start(D47903F1, "one-node");
    let staff = operator(cluster.local(), 0);
    let records = || (staff.get("/v1/tills")["closed"].take(), staff.get("/v1/halls")["halls"].take());
    let before = records();
    assert!(before.0 != json!([]) && before.1 != json!([]));
    let (event, till) = (event_on_sale(&staff), staff.open_till(open_request()));
    let work = || {
        staff.sell(event, "cash", "");
        let movement = json!({ "amount": 1, "note": "Change" });
        staff.post(&format!("{till}/movements"), movement);
    };
    (0..9).for_each(|_| work());
    cluster.restart();
    work();
    assert!(records() == before);
    let closed = staff.post(&format!("{till}/close"), json!({ "counted": 30_510 }));
    assert_eq!(closed["difference"], 0);
}

//! Event creation that is refused, retried or interrupted.

use std::path::Path;

use onsale_cluster::components::WallClock as _;
use onsale_plan::{self, Plan};
use onsale_tools::load::call::Id;
use onsale_tools::load::connect::MachineClock;
use serde_json::Value;

use crate::edge::node::{Node, id_at};

struct Creation<'a> {
    key: Id,
    plan: &'a Path,
    rules: &'a [&'a str],
}

impl Creation<'_> {
    fn run(&self, node: &Node) -> Result<Value, String> {
        let key = uuid::Uuid::from_bytes(self.key).to_string();
        let plan = self.plan.to_str().unwrap();
        let args = ["events", "create", "--name", "Aida", "--plan", plan];
        node.ctl(&[&["--idempotency-key", &key], &args[..], self.rules].concat())
    }
}

/// Returns the ID and state of each event except the fixture's own.
fn list_events(node: &Node) -> Vec<(u64, String)> {
    let list = node.ctl(&["events", "list"]).unwrap();
    let events = list["events"].as_array().unwrap().iter();
    events
        .map(|event| {
            let state = event["state"].as_str().unwrap().to_owned();
            (event["event_id"].as_u64().unwrap(), state)
        })
        .filter(|(event, _)| *event != node.event)
        .collect()
}

fn write_plan(dir: &Path, name: &str, plan: &Plan) -> std::path::PathBuf {
    let path = dir.join(name);
    std::fs::write(&path, plan.to_json()).unwrap();
    path
}

#[test]
fn refused_creation_leaves_nothing_and_retries_must_be_identical() {
    let node = Node::start(|_| {});
    let dir = tempfile::tempdir().unwrap();
    let plan = write_plan(dir.path(), "plan.json", &onsale_plan::bowl(500));
    let key = id_at(MachineClock.now_ms());
    let request = |plan, rules| Creation { key, plan, rules };

    // This reserves a minimum (floor) of four million seats for channel 1, in a plan of 500.
    let too_high = request(&plan, &["--channel", "1:4000000"]);
    let error = too_high.run(&node).unwrap_err();
    assert!(error.contains("floors") && error.contains("4000000"), "{error}");
    assert_eq!(list_events(&node), [], "nothing is left of it");

    let first = request(&plan, &["--buyer-limit", "4"]);
    let created = first.run(&node).unwrap();
    let event = created["event_id"].as_u64().unwrap();
    let retry = first.run(&node).unwrap();
    assert_eq!(retry["event_id"], event);

    let mut blocked = onsale_plan::bowl(500);
    block_a_seat(&mut blocked);
    let blocked = write_plan(dir.path(), "blocked.json", &blocked);
    for other in [
        request(&blocked, &["--buyer-limit", "4"]),
        request(&plan, &["--buyer-limit", "5"]),
        request(&plan, &["--buyer-limit", "4", "--test-mode"]),
    ] {
        let error = other.run(&node).unwrap_err();
        assert!(error.contains("already used to create an event"), "{error}");
    }
    let id = event.to_string();
    let summary = node.ctl(&["events", "show", &id]).unwrap();
    assert_eq!(summary["seats"]["blocked"], 0);

    // A retry still matches after the event's rules have changed.
    node.ctl(&["events", "rules", &id, "--buyer-limit", "9"]).expect("the rules are set");
    let retry = first.run(&node).unwrap();
    assert_eq!(retry["rules"]["buyer_limit"], 9);
    let error = node.ctl(&["events", "rules", &id, "--channel", "1:4000000"]);
    let error = error.unwrap_err();
    assert!(error.contains("floors") && error.contains("4000000"), "{error}");
}

#[test]
fn partly_created_event_cannot_go_on_sale() {
    let node = Node::start(|_| {});
    let dir = tempfile::tempdir().unwrap();
    let mut plan = onsale_plan::bowl(500);
    block_a_seat(&mut plan);
    let plan = write_plan(dir.path(), "plan.json", &plan);
    // Creation fails halfway: blocking the seats reuses this key, and the sale rejects a key from the future.
    let creation = Creation { key: id_at(MachineClock.now_ms() + 3_600_000), plan: &plan, rules: &[] };
    let error = creation.run(&node).unwrap_err();
    assert!(error.to_lowercase().contains("future"), "{error}");
    let events = list_events(&node);
    let [(event, state)] = &events[..] else {
        panic!("{events:?}");
    };
    assert_eq!(state, "reserved");
    let opened = node.ctl(&["events", "open", &event.to_string()]);
    let error = opened.expect_err("the plan's blocked seats are not blocked yet");
    assert!(error.contains("has not been fully created"), "{error}");
}

fn block_a_seat(plan: &mut Plan) {
    plan.categories.push(onsale_plan::Category { name: "blocked".into(), ..Default::default() });
    let mut rows = plan.zones.iter_mut().flat_map(|zone| &mut zone.rows);
    let seat = rows.find_map(|row| row.seats.first_mut());
    seat.unwrap().category = "blocked".into();
}

#[test]
fn plan_larger_than_a_log_entry_is_refused_without_harm() {
    let node = Node::start(|config| {
        config.log.segment_mib = 1;
        config.raft.entry_bytes_max = 64 << 10;
    });
    let dir = tempfile::tempdir().unwrap();
    let large = write_plan(dir.path(), "large.json", &onsale_plan::bowl(100_000));
    let small = write_plan(dir.path(), "small.json", &onsale_plan::bowl(500));
    let request = |plan| Creation { key: id_at(MachineClock.now_ms()), plan, rules: &[] };
    for _ in 0..2 {
        let error = request(&large).run(&node).unwrap_err();
        assert!(error.contains("exceeds the maximum size of a log entry"), "{error}");
    }
    assert_eq!(list_events(&node), [], "nothing is left of it");
    request(&small).run(&node).unwrap();
}

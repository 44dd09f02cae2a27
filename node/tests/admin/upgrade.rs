//! What `upgrade finish` and its preview report, and what happens to running sales.

use std::time::Instant;

use serde_json::{Value, json};

use crate::released::ask::Caller;
use crate::released::opened::Opened;
use crate::released::player::{LIMIT, back_off};
use crate::released::release::{DE4AF26, F52B6D6E};
use crate::support::program::{as_operator, stdout_of};

#[test]
fn exhibition_is_named_by_any_node_and_keeps_selling() {
    let mut opened = Opened::start(F52B6D6E, "one-node");
    let learner = opened.player.local.join_one().unwrap();
    let ctl = |node, words: &str| ctl(&opened, node, words);
    for (name, text) in [
        ("event.toml", "name = 'Exhibition'\nplan = 'plan.toml'"),
        (
            "plan.toml",
            "[[section]]\nname = 'Floor'\nplaces = 8\n[[section]]\nname = 'Roof'\nplaces = 8",
        ),
        ("policy.toml", "entry.sections = 'Floor'"),
    ] {
        std::fs::write(opened.local().folder().join(name), text).unwrap();
    }
    ctl(0, "events apply event.toml --yes");
    ctl(
        0,
        "events change Exhibition --starts-at 2020-01-01T10:00:00Z",
    );
    ctl(0, "policy set Exhibition policy.toml");
    ctl(0, "events open Exhibition");

    // The new node has no replica of any event.
    let preview = ctl(learner, "upgrade finish --dry-run");
    assert_eq!(ctl(0, "upgrade")["finished"], false);
    let events = preview["events"].as_array().unwrap();
    assert!(
        events.iter().all(|event| event["examined"] == true),
        "{preview}"
    );
    let exhibition = events
        .iter()
        .find(|event| event["name"] == "Exhibition")
        .unwrap();
    for (words, applies) in [
        ("does not end a day", true),
        ("no entry rule admits", true),
        ("Resale needs", false),
    ] {
        assert_eq!(
            exhibition.to_string().contains(words),
            applies,
            "{exhibition}"
        );
    }
    assert_eq!(ctl(0, "upgrade finish")["events"], preview["events"]);
    assert_eq!(ctl(0, "upgrade finish --dry-run")["events"], Value::Null);

    // A change gives the sale its schedule before it returns.
    let (caller, key) = (
        Caller::new(&opened.local().nodes()[0].http_address),
        opened.local().operator_key(),
    );
    let path = format!("/v1/events/{}", exhibition["event_id"]);
    for (change, phase) in [
        (json!({ "address": "1 High Street" }), "open"),
        (json!({ "ends_at": "2020-03-01T18:00:00Z" }), "closed"),
    ] {
        let changed = caller.ask(key, "PATCH", &path, change.to_string().as_bytes());
        assert_eq!(changed.status, 200, "{}", changed.json());
        assert_eq!(caller.read(key, &path)["phase"], phase);
    }
}

#[test]
fn frozen_sale_is_reported_as_not_examined() {
    let (opened, started) = (Opened::start(DE4AF26, "one-node-frozen"), Instant::now());
    loop {
        let preview = ctl(&opened, 0, "upgrade finish --dry-run");
        let events = preview["events"].as_array().unwrap().iter();
        if let [frozen] = Vec::from_iter(events.filter(|event| event["examined"] == false))[..] {
            return assert!(frozen.to_string().contains("BuyersPerPartner"), "{frozen}");
        }
        assert!(started.elapsed() < LIMIT, "{preview}");
        back_off(started);
    }
}

fn ctl(opened: &Opened, node: usize, words: &str) -> Value {
    let mut command = as_operator(opened.local(), node, &format!("ctl --json {words}"));
    let output = stdout_of(command.current_dir(opened.local().folder())).expect(words);
    serde_json::from_str(&output).unwrap()
}

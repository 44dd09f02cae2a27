//! The report of `upgrade finish` and its dry run, and the effect of finishing an upgrade on running sales.
//!
//! Each test starts the current binary on data recorded by an earlier release, which is named by its commit hash. The
//! report lists how the new rules affect each event. A *frozen* sale was stopped by a failed invariant check.

use std::time::Instant;

use serde_json::{Value, json};

use crate::released::fixture::Fixture;
use crate::released::http::HttpClient;
use crate::released::player::{TIMEOUT, back_off};
use crate::released::release::{DE4AF26, F52B6D6E};
use crate::support::program::{as_operator, stdout_of};

#[test]
fn past_dated_exhibition_is_reported_by_any_node_and_keeps_selling() {
    let mut cluster = Fixture::start(F52B6D6E, "one-node");
    let learner = cluster.player.local.join_one().unwrap();
    let ctl = |node, args: &str| ctl(&cluster, node, args);
    for (name, text) in [
        ("event.toml", "name = 'Exhibition'\nplan = 'plan.toml'"),
        (
            "plan.toml",
            "[[section]]\nname = 'Floor'\nplaces = 8\n[[section]]\nname = 'Roof'\nplaces = 8",
        ),
        ("policy.toml", "entry.sections = 'Floor'"),
    ] {
        std::fs::write(cluster.local().folder().join(name), text).unwrap();
    }
    ctl(0, "events apply event.toml --yes");
    ctl(
        0,
        "events change Exhibition --starts-at 2020-01-01T10:00:00Z",
    );
    ctl(0, "policy set Exhibition policy.toml");
    ctl(0, "events open Exhibition");

    // The new node has no replica of any event, but must still examine all of them.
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
    for (warning, applies) in [
        ("does not end a day", true),
        ("no entry rule admits", true),
        ("Resale needs", false),
    ] {
        let is_warned = exhibition.to_string().contains(warning);
        assert_eq!(is_warned, applies, "{exhibition}");
    }
    assert_eq!(ctl(0, "upgrade finish")["events"], preview["events"]);
    assert_eq!(ctl(0, "upgrade finish --dry-run")["events"], Value::Null);

    // Despite its past start, the event stays open until it gets an end. A PATCH updates the phase before it responds.
    let caller = HttpClient::new(&cluster.local().nodes()[0].http_address);
    let key = cluster.local().operator_key();
    let path = format!("/v1/events/{}", exhibition["event_id"]);
    for (change, phase) in [
        (json!({ "address": "1 High Street" }), "open"),
        (json!({ "ends_at": "2020-03-01T18:00:00Z" }), "closed"),
    ] {
        let changed = caller.call(key, "PATCH", &path, change.to_string().as_bytes());
        assert_eq!(changed.status, 200, "{}", changed.json());
        assert_eq!(caller.read(key, &path)["phase"], phase);
    }
}

#[test]
fn frozen_sale_is_reported_as_not_examined() {
    let (cluster, started) = (Fixture::start(DE4AF26, "one-node-frozen"), Instant::now());
    loop {
        let preview = ctl(&cluster, 0, "upgrade finish --dry-run");
        let events = preview["events"].as_array().unwrap().iter();
        if let [frozen] = Vec::from_iter(events.filter(|event| event["examined"] == false))[..] {
            return assert!(frozen.to_string().contains("BuyersPerPartner"), "{frozen}");
        }
        assert!(started.elapsed() < TIMEOUT, "{preview}");
        back_off(started);
    }
}

fn ctl(cluster: &Fixture, node: usize, args: &str) -> Value {
    let mut command = as_operator(cluster.local(), node, &format!("ctl --json {args}"));
    let output = stdout_of(command.current_dir(cluster.local().folder())).expect(args);
    serde_json::from_str(&output).unwrap()
}

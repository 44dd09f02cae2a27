//! The report of a migration, and its effect on running sales.
//!
//! Each test starts from data recorded by an earlier release, which is named by its commit hash. The report lists how
//! the new rules affect each event. A *frozen* sale was stopped by a failed invariant check.

use serde_json::{Value, json};

use crate::released::fixture::Fixture;
use crate::released::http::HttpClient;
use crate::released::release::{DE4AF26, F52B6D6E, V0_4};
use crate::support::program::{ONSALE, as_operator, stdout_of};

/// Release 0.4 serves the data of 0.2 at its old log level, and so can add events to it.
#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn past_dated_and_misdated_events_are_reported_and_sell_only_tickets_that_admit() {
    let mut cluster = Fixture::start_program(F52B6D6E, "one-node", &V0_4.program());
    let plan = "[[section]]\nname = 'Floor'\nplaces = 8\n[[section]]\nname = 'Roof'\nplaces = 8";
    for (name, starts_at, policy) in [
        ("Exhibition", "2020-01-01T10:00:00Z", "entry.sections = 'Floor'"),
        ("Misdated", "2083-06-01T10:00:00Z", "entry.until = 2083-01-01T10:00:00Z"),
    ] {
        let event = format!("name = '{name}'\nplan = 'plan.toml'");
        for (file, text) in [("event.toml", event.as_str()), ("plan.toml", plan), ("policy.toml", policy)] {
            std::fs::write(cluster.local().directory().join(file), text).unwrap();
        }
        ctl(&cluster, "events apply event.toml --yes");
        ctl(&cluster, &format!("events change {name} --starts-at {starts_at}"));
        ctl(&cluster, &format!("policy set {name} policy.toml"));
        ctl(&cluster, &format!("events open {name}"));
    }
    cluster.player.program = ONSALE.into();
    cluster.restart();

    let report = ctl(&cluster, "upgrade")["migration"].take();
    let events = report["events"].as_array().unwrap();
    let reported = |name: &str| events.iter().find(|event| event["name"] == name).unwrap();
    let caller = HttpClient::new(&cluster.local().nodes()[0].http_address);
    let key = cluster.local().operator_key();
    for (name, warning) in [("Exhibition", "no entry rule admits"), ("Misdated", "end before the event")] {
        let text = reported(name).to_string();
        assert!(text.contains(warning) && !text.contains("Resale needs"), "{text}");
        let path = format!("/v1/events/{}", reported(name)["event_id"]);
        let hold = |section: u16| {
            let lines = json!({ "lines": [{ "quantity": 1, "section": section }] }).to_string();
            caller.call(key, "POST", &format!("{path}/counter/holds"), lines.as_bytes())
        };
        let refused = hold(1).json().to_string();
        assert!(refused.contains("NO_ENTRY"), "{name}: {refused}");
        assert_eq!(hold(0).status < 300, name == "Exhibition");
        std::fs::write(cluster.local().directory().join("policy.toml"), "entry.sections = ['Floor', 'Roof']").unwrap();
        ctl(&cluster, &format!("policy set {name} policy.toml"));
        let held = hold(1);
        assert!(held.status < 300, "{name}: {}", held.json());
    }

    // Despite its past start, the event stays open until it gets an end. A PATCH updates the phase before it responds.
    let exhibition = reported("Exhibition");
    assert!(exhibition.to_string().contains("does not end a day"), "{exhibition}");
    let path = format!("/v1/events/{}", exhibition["event_id"]);
    for (change, phase) in
        [(json!({ "address": "1 High Street" }), "open"), (json!({ "ends_at": "2020-03-01T18:00:00Z" }), "closed")]
    {
        let changed = caller.call(key, "PATCH", &path, change.to_string().as_bytes());
        assert_eq!(changed.status, 200, "{}", changed.json());
        assert_eq!(caller.read(key, &path)["phase"], phase);
    }
}

#[test]
fn report_survives_a_restart_and_lists_a_frozen_sale_as_not_examined() {
    let mut cluster = Fixture::start(DE4AF26, "one-node-frozen");
    let events = ctl(&cluster, "upgrade")["migration"]["events"].take();
    let unexamined = events.as_array().unwrap().iter().filter(|event| event["examined"] == false);
    let [frozen] = Vec::from_iter(unexamined)[..] else {
        panic!("expected one frozen sale: {events}");
    };
    assert!(frozen.to_string().contains("BuyersPerPartner"), "{frozen}");

    cluster.restart();
    assert_eq!(ctl(&cluster, "upgrade")["migration"]["events"], events);
    let text = stdout_of(&mut as_operator(cluster.local(), 0, "ctl upgrade")).unwrap();
    assert!(text.contains("before-migration") && text.contains("Frozen (event"), "{text}");
    let lists_copy = || ctl(&cluster, "safety").to_string().contains("migration_copy").then_some(());
    crate::admin::client::until("the copy is listed as unsafe", lists_copy);
    // What the migration has changed is no longer pending.
    let pending = ctl(&cluster, "upgrade finish --dry-run")["events"].to_string();
    assert!(!pending.contains("BuyersPerPartner"), "{pending}");
}

/// Linking the events of a season needs a log level that release 0.2 lacks.
#[test]
fn season_file_links_its_events_right_after_the_migration() {
    let cluster = Fixture::start(F52B6D6E, "one-node");
    let season = "name = 'Spring'\nplan = 'plan.toml'\nseason = [\
        { name = 'A', starts_at = '2083-03-01T19:00:00Z' }, { name = 'B', starts_at = '2083-04-01T19:00:00Z' }]";
    for (name, text) in [("season.toml", season), ("plan.toml", "[[section]]\nname = 'Floor'\nplaces = 8")] {
        std::fs::write(cluster.local().directory().join(name), text).unwrap();
    }
    let report = ctl(&cluster, "events apply season.toml --yes");
    let caller = HttpClient::new(&cluster.local().nodes()[0].http_address);
    let path = format!("/v1/events/{}", report["event_ids"][1]);
    assert_eq!(caller.read(cluster.local().operator_key(), &path)["season"], "Spring");
}

fn ctl(cluster: &Fixture, args: &str) -> Value {
    let mut command = as_operator(cluster.local(), 0, &format!("ctl --json {args}"));
    let output = stdout_of(command.current_dir(cluster.local().directory())).expect(args);
    serde_json::from_str(&output).unwrap()
}

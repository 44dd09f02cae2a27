//! `onsale replay` on the backup of a real node. It re-runs an event's log, compares the state with the recorded
//! digests, and simulates other settings. In its report, `nights[0]` is the recorded sale and `nights[1]` the
//! simulation.

use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use onsale_cluster::components::Net;
use onsale_server::config::Config;
use onsale_tools::load::connect::{Bearer, Tcp};
use onsale_tools::load::{Answer, Client, Line, venue};
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::support::nodes::new_event;
use crate::support::partner::{confirm_call, hold_call, new_keys};
use crate::support::program::ONSALE;

const TIMEOUT: Duration = Duration::from_secs(120);
const PAIRS: u64 = 20;

/// Opens an event, sells pairs of seats, moves it to another group halfway, and returns its id.
fn sell(local: &LocalCluster) -> u64 {
    let api = local.api();
    let key = Bearer::new(&api.create_partner("Shop").unwrap().key).unwrap();
    let plan = venue::plan("Hall", 1, 100);
    let spec = new_event("Night", "Hall", 1800, &plan);
    // With a second event in the backup, `replay` needs `--event`.
    api.open_event(&spec).unwrap();
    let event = api.open_event(&spec).unwrap().event_id;
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let client = Client::unary(&net, &local.partner_addresses(), key).unwrap();
        let mut keys = new_keys(1);
        for pair in 0..PAIRS {
            if pair == PAIRS / 2 {
                let to = json!({ "group": api.event(event).unwrap().group % 2 + 1 });
                let path = format!("/v1/events/{event}/move");
                until("the event is moved", || {
                    let request = ApiCall::new(local, "POST", &path).body(&to.to_string());
                    (request.send_to(&local.nodes()[0].http_address).status < 300).then_some(())
                });
            }
            let (hold, order) = (keys.next_id(), keys.next_id());
            let place = hold_call(hold, 0, vec![Line::best(2)]);
            let confirm = confirm_call(hold, order, "cash".to_owned());
            for (key, call) in [(hold, place), (order, confirm)] {
                let result = client.call(event, key, call, TIMEOUT).await;
                assert!(matches!(result, Ok(Answer::Done { .. })), "{result:?}");
            }
        }
    });
    event
}

#[test]
fn replay_matches_the_recorded_digests_and_simulates_a_quota() {
    let dir = tempfile::tempdir().unwrap();
    let backup = dir.path().join("backup").display().to_string();
    let mut base = Config::default();
    (base.cluster.replicas, base.cluster.sale_groups) = (1, 2);
    base.backup.to.clone_from(&backup);
    base.backup.every_ms = 200;
    let local = crate::admin::start(1, base);
    let event = sell(&local).to_string();
    let replay = |args: &[&str]| {
        let mut command = Command::new(ONSALE);
        command.env("ONSALE_MASTER_KEY_FILE", local.directory().join("master.key"));
        let output = command.args(["replay", "--from", &backup]).args(args);
        let output = output.output().unwrap();
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        (report, String::from_utf8(output.stderr).unwrap())
    };

    // Retry, because both the backup and the digest of an idle group lag behind.
    let deadline = Instant::now() + TIMEOUT;
    let (report, stderr) = loop {
        let (report, stderr) = replay(&["--event", &event, "--set", "cap.shop=10", "--json", "-"]);
        let sold = &report["nights"][0]["figures"]["seats_sold"];
        if *sold == 2 * PAIRS && report["proof"]["commands_unchecked"] == 0 {
            break (report, stderr);
        }
        assert!(!stderr.contains("DIFFER") && Instant::now() < deadline, "{stderr}");
        std::thread::sleep(Duration::from_millis(500));
    };
    assert!(stderr.contains("Digests equal"), "{stderr}");
    let capped = &report["nights"][1]["figures"];
    assert_eq!(capped["seats_sold"], 10);
    // The cap of ten seats admits five pairs.
    assert_eq!(capped["turned_away_by_allotment"], PAIRS - 5);

    let (_, stderr) = replay(&[]);
    assert!(stderr.contains("--event") && stderr.contains(&event), "{stderr}");
}

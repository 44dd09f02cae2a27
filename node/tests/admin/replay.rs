//! `onsale replay` on the backup of a real node.

use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use cluster::components::Net;
use onsale::config::Config;
use serde_json::{Value, json};
use tools::load::connect::{Bearer, Tcp};
use tools::load::{Answer, Client, Line, venue};
use tools::local::Local;

use crate::admin::ask::{Asked, until};
use crate::support::nodes::new_event;
use crate::support::partner::{confirm_call, hold_call, new_keys};
use crate::support::program::ONSALE;

const LIMIT: Duration = Duration::from_secs(120);
const PAIRS: u64 = 20;

/// Opens an event, sells pairs of seats, moves it to another group halfway, and returns its id.
fn sell(local: &Local) -> u64 {
    let api = local.api();
    let key = Bearer::new(&api.partner("Shop").unwrap().key).unwrap();
    let plan = venue::plan("Hall", 1, 100);
    let night = new_event("Night", "Hall", 1800, &plan);
    api.open_event(&night).unwrap();
    let event = api.open_event(&night).unwrap().event_id;
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let client = Client::unary(&net, &local.partner_addresses(), key).unwrap();
        let mut keys = new_keys(1);
        for pair in 0..PAIRS {
            if pair == PAIRS / 2 {
                let to = json!({ "group": api.event(event).unwrap().group % 2 + 1 });
                let path = format!("/v1/events/{event}/move");
                until("the event is moved", || {
                    let asked = Asked::by(local, "POST", &path).body(&to.to_string());
                    (asked.send_to(&local.nodes()[0].http_address).status < 300).then_some(())
                });
            }
            let (hold, order) = (keys.make(), keys.make());
            let place = hold_call(hold, 0, vec![Line::best(2)]);
            let confirm = confirm_call(hold, order, "cash".to_owned());
            for (key, call) in [(hold, place), (order, confirm)] {
                let answer = client.call(event, key, call, LIMIT).await;
                assert!(matches!(answer, Ok(Answer::Done { .. })), "{answer:?}");
            }
        }
    });
    event
}

#[test]
fn a_backed_up_sale_is_replayed_to_its_digests_and_with_an_allotment() {
    let folder = tempfile::tempdir().unwrap();
    let backup = folder.path().join("backup").display().to_string();
    let mut base = Config::default();
    (base.cluster.replicas, base.cluster.sale_groups) = (1, 2);
    base.backup.to.clone_from(&backup);
    base.backup.every_ms = 200;
    let local = crate::admin::start(1, base);
    let event = sell(&local).to_string();
    let replay = |words: &[&str]| {
        let mut command = Command::new(ONSALE);
        let output = command.args(["replay", "--from", &backup]).args(words);
        let output = output.output().unwrap();
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        (report, String::from_utf8(output.stderr).unwrap())
    };

    // The backup and the digest of a group at rest both take a moment.
    let latest = Instant::now() + LIMIT;
    let (report, said) = loop {
        let (report, said) = replay(&["--event", &event, "--set", "cap.shop=10", "--json", "-"]);
        let sold = &report["nights"][0]["figures"]["seats_sold"];
        if *sold == 2 * PAIRS && report["proof"]["commands_unchecked"] == 0 {
            break (report, said);
        }
        assert!(
            !said.contains("DIFFER") && Instant::now() < latest,
            "{said}"
        );
        std::thread::sleep(Duration::from_millis(500));
    };
    assert!(said.contains("Digests equal"), "{said}");
    let capped = &report["nights"][1]["figures"];
    assert_eq!(capped["seats_sold"], 10);
    assert_eq!(capped["turned_away_by_allotment"], PAIRS - 5);

    let (_, said) = replay(&[]);
    assert!(said.contains("--event") && said.contains(&event), "{said}");
}

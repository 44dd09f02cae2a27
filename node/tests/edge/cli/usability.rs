//! `onsale ctl` accepts event names for IDs, prints readable lists, and reports commands that changed nothing. The test
//! node starts with one event, which the commands call `edge`.

use std::net::TcpListener;
use std::process::Command;
use std::time::{Duration, Instant};

use onsale_tools::load::{Answer, Client, Line};

use super::{assert_error, onsale};
use crate::edge::node::Node;
use crate::support::partner::{confirm_call, hold_call};
use crate::support::program::ONSALE;

const PLAN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../config/plans/theatre.json");
const PRICES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../config/prices/theatre.toml");
const TIMEOUT: Duration = Duration::from_secs(30);

fn args(line: &str) -> Vec<&str> {
    line.split(' ').map(|word| if word == "PRICES" { PRICES } else { word }).collect()
}

/// Runs `onsale ctl`, and returns its output with whitespace collapsed.
#[track_caller]
fn ctl(node: &Node, line: &str) -> String {
    let output = node.run_ctl(&args(line));
    assert!(output.status.success(), "{line}: {output:?}");
    let text = String::from_utf8_lossy(&output.stdout);
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Repeats a command until its output contains `expected`, because the index and the catalogue lag.
#[track_caller]
fn ctl_until(node: &Node, line: &str, expected: &str) -> String {
    let start = Instant::now();
    loop {
        let text = ctl(node, line);
        if text.contains(expected) {
            return text;
        }
        assert!(start.elapsed() < TIMEOUT, "{line} lacks {expected:?}: {text}");
        std::thread::sleep(Duration::from_millis(200));
    }
}

/// Creates an event on a day in June, with an organiser of its own.
fn create(node: &Node, name: &str, day: u8) -> u64 {
    let line = format!("events create --organiser o{day} --starts-at 2077-06-0{day}T19:30Z");
    let created = node.ctl(&[args(&line), vec!["--plan", PLAN, "--name", name]].concat());
    created.unwrap()["event_id"].as_u64().unwrap()
}

/// Returns the options that connect with a new key.
fn connection_flags(node: &Node, role: &str) -> String {
    let key = node.ctl(&args(&format!("keys add --role {role}"))).unwrap();
    let key = key["key"].as_str().unwrap();
    format!("--key={key} --url=http://{}", node.http_address())
}

#[test]
fn unique_name_stands_for_an_event_id() {
    let node = Node::start(|_| {});
    let aida = create(&node, "Aïda, Act 1", 1);
    let hamlets = [2, 3].map(|day| create(&node, "Hamlet", day).to_string());
    create(&node, "1984", 4);
    let show = |name: &str| node.ctl(&["events", "show", name]);
    assert_eq!(show(" AÏDA,  act 1").unwrap()["event_id"], aida);
    assert_eq!(show("Ai\u{308}da, Act 1").unwrap()["event_id"], aida);
    let istanbul = create(&node, "İstanbul", 5);
    assert_eq!(show("istanbul").unwrap()["event_id"], istanbul);
    for (name, hint) in [
        ("hamlet", "2 events are named"),
        ("hamlet", hamlets[0].as_str()),
        ("hamlet", "2077-06-03"),
        ("aïda", "Aïda, Act 1"),
        ("1984", "always read as an ID"),
        ("+44", "no event is named"),
        ("Tosca", "onsale ctl events list"),
        ("", "not a valid event ID"),
        ("99999999999999999999", "not a valid event ID"),
    ] {
        let error = show(name).unwrap_err();
        assert!(error.contains(hint), "{name}: {error}");
    }
    for line in [
        "audit search --event edge",
        "top edge --every 1",
        "flags set shop-a --value 1 --event edge",
        "money settle edge",
    ] {
        ctl_until(&node, line, &node.event.to_string());
    }
    ctl(&node, "observe edge");
    let settled = node.ctl(&["money", "settle", "aïda, act 1"]).unwrap();
    assert_eq!(settled["events"][0]["event_id"], aida);
    let settled = node.ctl(&args(&format!("money settle edge,{aida}"))).unwrap();
    assert_eq!(settled["events"].as_array().unwrap().len(), 2);

    let operator = connection_flags(&node, "operator");
    let verify = |event: &str| onsale(&args(&format!("verify-queue --event {event} {operator}")));
    assert_eq!(verify("edge"), verify(&node.event.to_string()));

    // A name only has to be unique among the events that the key can see.
    let scanner = connection_flags(&node, "scanner --organiser o3");
    let output = onsale(&args(&format!("ctl events show hamlet {scanner}")));
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(stdout.contains(&hamlets[1]), "{output:?}");
    assert_error(&args(&format!("ctl events show edge {scanner}")), &["no event is named"]);
}

#[test]
fn gate_restarts_offline_by_event_name() {
    let node = Node::start(|_| {});
    let directory = tempfile::tempdir().unwrap();
    let gate = |event: &str, access: &str| {
        Command::new(ONSALE)
            .args(["gate", event, "--name", "north"])
            .args(args(access))
            .current_dir(directory.path())
            .output()
            .unwrap()
    };
    ctl(&node, "events change edge --organiser o1");
    let flags = connection_flags(&node, "scanner --organiser o1");
    let online = gate("edge", &flags);
    assert!(online.status.success(), "{online:?}");
    let state = format!("gate-{}-north", node.event);
    assert!(directory.path().join(state).is_dir());

    let dead = TcpListener::bind("127.0.0.1:0").unwrap();
    let (key, _) = flags.split_once(' ').unwrap();
    let unreachable = format!("{key} --url=http://{}", dead.local_addr().unwrap());
    std::thread::spawn(move || dead.incoming().for_each(drop));
    let offline = gate("EDGE", &unreachable);
    assert!(offline.status.success(), "{offline:?}");
    assert!(String::from_utf8_lossy(&offline.stderr).contains("offline bundle"));
    assert!(!gate("Tosca", &unreachable).status.success());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lists_show_dates_states_and_totals() {
    let node = Node::start(|_| {});
    let [_, event, _] = [("C", 3), ("A", 1), ("B", 2)].map(|(name, day)| create(&node, name, day));
    for line in ["prices set a PRICES", "agents restrict a --undo", "events open a", "returns cancel-event b --name B"]
    {
        ctl(&node, line);
    }
    let rows = ["A 2077-06-01 19:30 UTC open", "B 2077-06-02 19:30 UTC cancelled", "C 2077-06-03 19:30 UTC announced"];
    let positions = rows.map(|row| ctl_until(&node, "events list", row).find(row));
    assert!(positions.is_sorted());
    ctl_until(&node, "events show b", "cancelled");
    ctl_until(&node, "top --every 1", rows[1]);
    let listed = node.ctl(&["events", "list"]).unwrap();
    assert_eq!(listed["events"][0]["state"], "opened");

    let client = Client::unary(&node.net(), &node.partner_addresses(), node.bearer());
    let (client, mut keys) = (client.unwrap(), node.keys(11));
    let (hold, order) = (keys.next_id(), keys.next_id());
    let place = hold_call(hold, 0, vec![Line::best(2)]);
    let confirm = confirm_call(hold, order, "paid".into());
    for call in [place, confirm] {
        let response = client.call(event, keys.next_id(), call, TIMEOUT).await;
        assert!(matches!(response, Ok(Answer::Done { .. })), "{response:?}");
    }
    ctl_until(&node, "orders list --event a", " EUR A, 2077-06-01 19:30");
    ctl_until(&node, "holds list --event a", "A, 2077-06-01 19:30");
}

#[test]
fn commands_without_effect_say_so_and_succeed() {
    const NOTICE: &str = "Nothing was changed: ";
    let node = Node::start(|_| {});
    create(&node, "A", 1);
    for line in [
        "queue enable a --lobby-at 2077-01-01T10:00Z --opens-at 2077-01-01T11:00Z",
        "events block a 0:1 --for camera",
        "shed browsing --for 1h",
    ] {
        ctl(&node, line);
    }
    // Each of these commands changes something the first time, and nothing the second.
    for line in [
        "shed --off",
        "events note a Hello",
        "events rules a --buyer-limit 3",
        "events change a --venue Globe --starts-at 2077-06-02T19:30+02:00",
        "events block a 0:1 --for sound",
        "events unblock a --for sound",
        "returns postpone a --to 2077-12-01T19:30Z --answer-until 2077-03-01T00:00Z",
        "prices set a PRICES",
        "privacy set a --purpose contact --keep-days 9",
        "queue pause a",
        "queue set a --max-active 5",
        "queue move a --lobby-at 2077-01-02T10:00Z --opens-at 2077-01-02T11:00Z",
        "flags set shop-a --value 1",
        "flags off shop-a",
        "nodes log-filter 1 error",
        "returns cancel-event a --name A",
    ] {
        let (first, second) = (ctl(&node, line), ctl(&node, line));
        assert!(!first.contains(NOTICE), "{line}: {first}");
        assert!(second.contains(NOTICE) && !second.contains("done"), "{line}: {second}");
    }
    // These change nothing even the first time. With `--json`, the notice goes to stderr.
    for line in [
        "upgrade finish",
        "nodes promote 1",
        "groups transfer 1 1",
        "unusual a --reviewed 0",
        "privacy erase --email nobody@example.org",
    ] {
        let output = node.run_ctl(&args(&format!("{line} --json")));
        assert!(output.status.success() && output.stderr.starts_with(NOTICE.as_bytes()), "{line}: {output:?}");
        serde_json::from_slice::<serde_json::Value>(&output.stdout).unwrap();
    }
}

#[test]
fn errors_name_the_state_and_the_next_command() {
    let node = Node::start(|_| {});
    create(&node, "A", 1);
    let fails_with = |line: &str, expected: &str| {
        let error = node.ctl(&args(line)).unwrap_err();
        assert!(error.contains(expected), "{line}: {error}");
    };
    fails_with("keys revoke zz", "onsale: no such key. Find the ID");
    let error = node.ctl(&args("nodes drain 9")).unwrap_err();
    assert_eq!(error.matches("onsale ctl nodes list").count(), 1, "{error}");
    fails_with("returns show a 1", "onsale ctl orders list");
    fails_with("events pause a", "onsale ctl events open");
    ctl(&node, "events open a");
    fails_with("events resume a", "nothing was changed. The sale is already open");
    assert!(ctl(&node, "events pause a").ends_with("the sale is paused"));
    fails_with("events open a", "onsale ctl events resume");
    ctl(&node, "returns cancel-event a --name A");
    fails_with("events open a", "The event is cancelled");
}

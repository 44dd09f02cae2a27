//! `onsale ctl events apply` creates an event from one file, and updates it when the file changes.

use std::path::Path;

use super::node::Node;

/// Copies the theatre example and the files that it refers to into `dir`. Returns the path of the event file.
fn copy_example(dir: &Path) -> String {
    let config = Path::new(env!("CARGO_MANIFEST_DIR")).join("../config");
    for part in ["events", "plans", "prices"] {
        std::fs::create_dir(dir.join(part)).unwrap();
        let extension = if part == "plans" { "json" } else { "toml" };
        let file = format!("{part}/theatre.{extension}");
        std::fs::copy(config.join(&file), dir.join(&file)).unwrap();
    }
    let file = dir.join("events/theatre.toml");
    file.to_str().unwrap().to_owned()
}

fn edit(file: &str, from: &str, to: &str) {
    let text = std::fs::read_to_string(file).unwrap();
    assert!(text.contains(from), "{from}");
    std::fs::write(file, text.replace(from, to)).unwrap();
}

/// Counts the events that have the example's name.
fn count_events(node: &Node) -> usize {
    let events = node.ctl(&["events", "list"]).unwrap();
    let events = events["events"].as_array().unwrap();
    let named = events.iter().filter(|event| event["name"] == "First night");
    named.count()
}

#[test]
fn file_creates_and_updates_an_event() {
    let node = Node::start(|_| {});
    let dir = tempfile::tempdir().unwrap();
    let file = copy_example(dir.path());

    // Without `--yes`, the command only shows a preview.
    let preview = node.run_ctl(&["events", "apply", &file, "--json"]);
    let preview: serde_json::Value = serde_json::from_slice(&preview.stdout).unwrap();
    assert_eq!(preview["applied"], false);
    assert!(preview["event_id"].is_null());
    let unconfirmed = node.run_ctl(&["events", "apply", &file]);
    assert_eq!(unconfirmed.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&unconfirmed.stderr).contains("the changes were not applied"));
    let stdout = String::from_utf8_lossy(&unconfirmed.stdout);
    assert!(stdout.contains("Nothing was changed: repeat the command with --yes"));
    assert_eq!(count_events(&node), 0);
    // With `--yes`, it creates the event, and a second run changes nothing.
    let apply = ["events", "apply", &file, "--yes"];
    let created = node.ctl(&apply).unwrap();
    assert_eq!(created["changes"].as_array().unwrap().len(), 4, "{created}");
    let event = created["event_id"].to_string();
    let again = node.ctl(&apply).unwrap();
    assert_eq!(again["changes"], serde_json::json!([]), "{again}");

    // Adding a policy is one change.
    let policy = concat!("policy = '", env!("CARGO_MANIFEST_DIR"), "/../config/policies/theatre.toml'");
    edit(&file, "# policy = \"../policies/theatre.toml\"", policy);
    let applied = node.ctl(&apply).unwrap();
    assert_eq!(applied["changes"].as_array().map(Vec::len), Some(1));

    // A new venue name, time and price are three changes to the same event.
    edit(&file, "The playhouse", "The new playhouse");
    edit(&file, "T10:00", "T11:00");
    let prices = dir.path().join("prices/theatre.toml");
    edit(prices.to_str().unwrap(), "adult = 78", "adult = 80");
    let changed = node.ctl(&apply).unwrap();
    assert_eq!(changed["changes"].as_array().unwrap().len(), 3, "{changed}");
    assert_eq!(changed["event_id"].to_string(), event);
    let current = node.ctl(&["events", "show", &event]).unwrap();
    assert_eq!(current["venue"], "The new playhouse", "{current}");
    let current = node.ctl(&["prices", "show", &event]).unwrap();
    assert_eq!(current["version"], 2, "{current}");

    // Rules that the file omits keep their current values.
    let rules = ["events", "rules", &event, "--buyer-limit", "3"];
    node.ctl(&rules).unwrap();
    edit(&file, "buyer_limit = 20\n", "");
    let no_op = node.ctl(&apply).unwrap();
    assert_eq!(no_op["changes"], serde_json::json!([]), "{no_op}");

    // The response has another name for this rule than the file.
    let rule = "[rules]\nhold_lifetime_max_s = 5000";
    edit(&file, "[rules]", rule);
    node.ctl(&apply).unwrap();
    let current = node.ctl(&["events", "show", &event]).unwrap();
    assert_eq!(current["rules"]["hold_life_max_s"], 5000, "{current}");
    let no_op = String::from_utf8(node.run_ctl(&apply).stdout).unwrap();
    assert!(no_op.contains("Nothing was changed: the file has no"), "{no_op}");

    // The waiting room takes new limits and keeps omitted ones, but its passes are fixed.
    edit(&file, "[queue]", "[queue]\nper_minute = 30\nfair = false");
    node.ctl(&apply).unwrap();
    edit(&file, "per_minute = 30", "pass_ttl_s = 60");
    let error = node.ctl(&apply).unwrap_err();
    assert!(error.contains("pass_ttl_s: cannot be changed"), "{error}");
    edit(&file, "pass_ttl_s = 60", "");
    node.ctl(&apply).unwrap();
    let queue = node.ctl(&["queue", "show", &event]).unwrap();
    assert!(queue["per_minute"] == 30 && queue["fair"] == false, "{queue}");

    // What cannot be applied is an error, and a corrected name does not sell the seats twice.
    for (from, to, cause) in [
        ("test_mode = true", "test_mode = false", "is in test mode"),
        ("pass_tickets = 20", "pass_tickets = 19", "pass_tickets: cannot be changed"),
        ("\nname = \"First night\"", "\nname = \"Premiere\"", "may be a new name"),
    ] {
        edit(&file, from, to);
        let error = node.ctl(&apply).unwrap_err();
        assert!(error.contains(cause), "{error}");
        edit(&file, to, from);
    }

    // A new start could mean a rescheduled event or an additional one, so the file must say which.
    edit(&file, "02-01T19:30", "02-02T19:30");
    let error = node.ctl(&apply).unwrap_err();
    assert!(error.contains("another = true"), "{error}");
    edit(&file, "[rules]", "another = true\n[rules]");
    for _ in 0..2 {
        let second = node.ctl(&apply).unwrap();
        assert_ne!(second["event_id"].to_string(), event, "{second}");
    }
    assert_eq!(count_events(&node), 2);

    // Errors in a file are reported before anything is created.
    edit(&file, "02-02T19:30", "02-03T19:30");
    edit(prices.to_str().unwrap(), "adult = 80", "adlt = 80");
    let error = node.ctl(&apply).unwrap_err();
    assert!(error.contains("adlt"), "{error}");
    assert_eq!(count_events(&node), 2);

    edit(&file, "hold_ttl_s = 900", "hold_ttl = 900");
    let error = node.ctl(&apply).unwrap_err();
    assert!(error.contains("hold_ttl_s") && error.contains("line"), "{error}");
}

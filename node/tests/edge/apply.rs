//! A whole event from one file, and what an organiser does with it afterwards.

use std::path::Path;

use super::node::Node;

/// A folder with the example and the files that it names, and the example's path.
fn example(folder: &Path) -> String {
    let config = Path::new(env!("CARGO_MANIFEST_DIR")).join("../config");
    for part in ["events", "plans", "prices"] {
        std::fs::create_dir(folder.join(part)).expect("is new");
        let file = format!(
            "{part}/theatre.{}",
            if part == "plans" { "json" } else { "toml" }
        );
        std::fs::copy(config.join(&file), folder.join(&file)).expect("is there");
    }
    let file = folder.join("events/theatre.toml");
    file.to_str().expect("is text").to_owned()
}

fn change(file: &str, from: &str, to: &str) {
    let text = std::fs::read_to_string(file).expect("is there");
    assert!(text.contains(from), "{from}");
    std::fs::write(file, text.replace(from, to)).expect("is written");
}

/// How many events have the file's name.
fn evenings(node: &Node) -> usize {
    let events = node.ctl(&["events", "list"]).expect("are there");
    let events = events["events"].as_array().expect("a list");
    let named = events.iter().filter(|event| event["name"] == "First night");
    named.count()
}

#[test]
fn one_file_makes_an_event_and_changes_it() {
    let node = Node::start(|_| {});
    let folder = tempfile::tempdir().expect("a folder");
    let file = example(folder.path());

    let asked = node
        .ctl(&["events", "apply", &file])
        .expect("says what it would do");
    assert_eq!(
        (&asked["applied"], &asked["event_id"]),
        (&false.into(), &().into())
    );
    let unconfirmed = node.run_ctl(&["events", "apply", &file]);
    assert!(unconfirmed.status.success());
    assert!(String::from_utf8_lossy(&unconfirmed.stderr).contains("NOT applied"));
    let said = String::from_utf8_lossy(&unconfirmed.stdout);
    assert!(said.contains("Nothing was changed: repeat the command with --yes"));
    assert_eq!(evenings(&node), 0);
    let apply = ["events", "apply", &file, "--yes"];
    let made = node.ctl(&apply).expect("is made");
    assert_eq!(
        made["changes"].as_array().expect("a list").len(),
        4,
        "{made}"
    );
    let event = made["event_id"].to_string();
    let again = node.ctl(&apply).expect("is the same");
    assert_eq!(again["changes"], serde_json::json!([]), "{again}");

    let policy = concat!(
        "policy = '",
        env!("CARGO_MANIFEST_DIR"),
        "/../config/policies/theatre.toml'"
    );
    change(&file, "# policy = \"../policies/theatre.toml\"", policy);
    assert_eq!(
        node.ctl(&apply).expect("is set")["changes"]
            .as_array()
            .map(Vec::len),
        Some(1)
    );

    change(&file, "The playhouse", "The new playhouse");
    change(&file, "T10:00", "T11:00");
    let prices = folder.path().join("prices/theatre.toml");
    change(
        prices.to_str().expect("is text"),
        "adult = 78",
        "adult = 80",
    );
    let changed = node.ctl(&apply).expect("is changed");
    assert_eq!(
        changed["changes"].as_array().expect("a list").len(),
        3,
        "{changed}"
    );
    assert_eq!(changed["event_id"].to_string(), event);
    let shown = node.ctl(&["events", "show", &event]).expect("is there");
    assert_eq!(shown["venue"], "The new playhouse", "{shown}");
    let shown = node.ctl(&["prices", "show", &event]).expect("has prices");
    assert_eq!(shown["version"], 2, "{shown}");

    // Rules that the file leaves out stay as somebody else has set them.
    let rules = ["events", "rules", &event, "--buyer-limit", "3"];
    node.ctl(&rules).expect("are set");
    change(&file, "buyer_limit = 20\n", "");
    let same = node.ctl(&apply).expect("is the same");
    assert_eq!(same["changes"], serde_json::json!([]), "{same}");

    // A rule has its standard name and its released one.
    let rule = "[rules]\nhold_lifetime_max_s = 5000";
    change(&file, "[rules]", rule);
    node.ctl(&apply).expect("is changed");
    let shown = node.ctl(&["events", "show", &event]).expect("is there");
    assert_eq!(shown["rules"]["hold_life_max_s"], 5000, "{shown}");
    change(&file, rule, "[rules]\nhold_life_max_s = 5000");
    let same = String::from_utf8(node.run_ctl(&apply).stdout).expect("UTF-8");
    assert!(
        same.contains("Nothing was changed: the file has no"),
        "{same}"
    );

    // Another time may be another evening: nobody guesses.
    change(&file, "02-01T19:30", "02-02T19:30");
    let refused = node.ctl(&apply).expect_err("may be another evening");
    assert!(refused.contains("another = true"), "{refused}");
    change(&file, "[rules]", "another = true\n[rules]");
    for _ in 0..2 {
        let second = node.ctl(&apply).expect("is another");
        assert_ne!(second["event_id"].to_string(), event, "{second}");
    }
    assert_eq!(evenings(&node), 2);

    // What is wrong with a file is said before anything is made.
    change(&file, "02-02T19:30", "02-03T19:30");
    change(prices.to_str().expect("is text"), "adult = 80", "adlt = 80");
    let refused = node.ctl(&apply).expect_err("has a fault");
    assert!(refused.contains("adlt"), "{refused}");
    assert_eq!(evenings(&node), 2);

    change(&file, "hold_ttl_s = 900", "hold_ttl = 900");
    let refused = node.ctl(&apply).expect_err("is misspelt");
    assert!(
        refused.contains("hold_ttl_s") && refused.contains("line"),
        "{refused}"
    );
}

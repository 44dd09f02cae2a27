//! Changes the trace sampling rate of a running node, and checks the traces in its log.

use std::time::{Duration, Instant};

use serde_json::Value;

use super::node::Node;

#[track_caller]
fn ctl(node: &Node, arguments: &[&str]) -> String {
    let output = node.run_ctl(arguments);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{arguments:?}: {stderr}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Returns the log lines of the traces with this name.
fn traces(node: &Node, name: &str) -> Vec<Value> {
    let log = node.log();
    let lines = log.lines().filter_map(|line| serde_json::from_str(line).ok());
    let is_named = |line: &Value| line["target"] == "onsale::trace" && line["fields"]["name"].as_str() == Some(name);
    lines.filter(is_named).collect()
}

#[test]
fn sampling_is_changed_while_the_node_runs() {
    let node = Node::start(|config| config.node.log_format = "json".into());
    let event = node.event.to_string();
    // The arguments of `nodes sampling` are the node's ID and an optional new ratio. Only the resume is traced.
    assert!(ctl(&node, &["nodes", "sampling", "1"]).contains("traces 0 %"));
    ctl(&node, &["events", "pause", &event]);
    assert!(ctl(&node, &["nodes", "sampling", "1", "1"]).contains("traces 100 %"));
    ctl(&node, &["events", "resume", &event]);
    assert!(ctl(&node, &["nodes", "sampling", "1", "0.0"]).contains("traces 0 %"));
    ctl(&node, &["events", "pause", &event]);
    let refused = node.run_ctl(&["nodes", "sampling", "1", "7"]);
    assert!(!refused.status.success());
    let stderr = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(stderr.contains("from 0 to 1"), "{stderr}");
    assert!(!node.run_ctl(&["nodes", "sampling", "9"]).status.success());

    let resume = "POST /v1/events/{event_id}/resume";
    let deadline = Instant::now() + Duration::from_secs(20);
    while traces(&node, resume).is_empty() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(20));
    }
    let lines = traces(&node, resume);
    assert_eq!(lines.len(), 1, "{}", node.log());
    let fields = &lines[0]["fields"];
    let stages = fields["stages"].as_str().unwrap();
    for stage in ["gateway@", "sale@", "collect@", "log@", "decide@", "reply@"] {
        assert!(stages.contains(stage), "{stages}");
    }
    // The log line of the operator's call has the same trace ID.
    let id = fields["trace_id"].as_str().unwrap();
    let is_call = |line: &&str| line.contains("operator call") && line.contains(id);
    assert_eq!(node.log().lines().filter(is_call).count(), 1);
    assert!(traces(&node, "POST /v1/events/{event_id}/pause").is_empty());
}

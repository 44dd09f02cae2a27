//! `onsale ctl top` on a real cluster that loses a node.

use std::process::Command;

use onsale::config::Config;
use serde_json::Value;
use tools::local::Local;

use crate::admin::ask::{Asked, until};
use crate::admin::{HALL, start};

fn top(cluster: &Local, words: &[&str]) -> Result<String, String> {
    let url = format!("http://{}", cluster.nodes()[0].http_address);
    let output = Command::new(env!("CARGO_BIN_EXE_onsale"))
        .args(["ctl", "--url", &url, "--key", cluster.operator_key()])
        .args(["top", "--every", "1"])
        .args(words)
        .output()
        .expect("the program starts");
    let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
    if output.status.success() {
        Ok(text(output.stdout))
    } else {
        Err(text(output.stderr))
    }
}

#[test]
fn the_board_shows_nodes_and_events_and_names_a_node_that_is_gone() {
    let mut cluster = start(3, Config::default());
    let event = until("an event is created", || {
        let create = Asked::by(&cluster, "POST", "/v1/events?name=Aida&dedupe=true").body(HALL);
        create.send_to(&cluster.nodes()[0].http_address).json()["event_id"].as_u64()
    });
    cluster.api().command(event, "open").expect("opens");
    let board = until("all is well", || {
        let board: Value = serde_json::from_str(&top(&cluster, &["--json"]).ok()?).expect("JSON");
        let is_well = board["attention"].as_array()?.is_empty();
        (is_well && board["events"][0]["orders_per_s"] == 0.0).then_some(board)
    });
    assert_eq!(board["events"][0]["phase"], "open", "{board}");
    for node in 0..3 {
        let free = board["nodes"][node]["disk_free_bytes"].as_f64();
        assert!(free > Some(0.0), "{board}");
    }
    until("a mistyped event is refused", || {
        let refusal = top(&cluster, &["999"]).expect_err("there is none");
        refusal.contains("there is no event 999").then_some(())
    });

    cluster.kill(2);
    let text = until("the node is missed", || {
        let text = top(&cluster, &[]).ok()?;
        text.contains(" ! node 3 is not responding").then_some(text)
    });
    assert!(text.contains("Aida") && !text.contains('\x1b'), "{text}");
}

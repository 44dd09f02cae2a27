//! The command line's help and errors. Invalid input must produce one clear line and a non-zero exit status.

mod usability;

use std::process::{Command, Output};

use crate::support::program::ONSALE;

fn onsale(arguments: &[&str]) -> Output {
    Command::new(ONSALE)
        .args(arguments)
        .env_remove("ONSALE_URL")
        .env_remove("ONSALE_KEY")
        .output()
        .expect("the program starts")
}

/// Runs a command that must fail, and returns its one-line error.
#[track_caller]
fn error_line(arguments: &[&str]) -> String {
    let output = onsale(arguments);
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success(), "{arguments:?}: {stderr}");
    assert!(output.stdout.is_empty(), "{arguments:?} writes to stdout");
    let lines: Vec<&str> = stderr.lines().collect();
    assert_eq!(lines.len(), 1, "{arguments:?}:\n{stderr}");
    let line = lines[0].strip_prefix("onsale: ");
    line.unwrap_or_else(|| panic!("{arguments:?}: {stderr}")).to_owned()
}

#[track_caller]
fn assert_error(arguments: &[&str], expected: &[&str]) {
    let line = error_line(arguments);
    for part in expected {
        assert!(line.contains(part), "{arguments:?}: {line}");
    }
}

#[test]
fn bad_flags_end_with_one_clear_line() {
    for (arguments, expected) in [
        (&[][..], &["subcommand"][..]),
        (&["sell"], &["sell"]),
        (&["demo", "--sets", "5"], &["--sets"]),
        (&["demo", "--seats"], &["--seats"]),
        (&["demo", "--seats", "many"], &["--seats", "many"]),
        (&["demo", "--dedupe"], &["--plan"]),
        (&["demo", "--plan", "a", "--seats", "500"], &["--plan", "--seats"]),
        (&["demo", "--profile", "slow"], &["--profile", "default", "fast"]),
        (&["bench", "--workload", "cold"], &["--workload", "uniform"]),
        (&["bench", "--mode", "telex"], &["--mode"]),
        (&["serve", "now"], &["now"]),
        (&["serve", "--config"], &["--config"]),
        (&["ctl"], &["subcommand"]),
        (&["ctl", "events"], &["subcommand"]),
        (&["ctl", "events", "create"], &["--name", "--plan"]),
        (&["ctl", "events", "show", "mine"], &["mine"]),
        (&["ctl", "events", "block", "7", "1-2"], &["SECTION:SEAT"]),
        (&["ctl", "keys", "add"], &["--partner"]),
        (&["ctl", "nodes", "join", "4"], &["--peer-address"]),
    ] {
        assert_error(arguments, expected);
    }
}

#[test]
fn out_of_range_values_are_refused_not_clamped() {
    for (arguments, expected) in [
        (&["demo", "--seats", "0"][..], &["--seats", "0", "100000"][..]),
        (&["demo", "--seats", "1000000"], &["--seats", "1000000", "100000"]),
        (&["demo", "--seats=-5"], &["--seats", "-5"]),
        (&["demo", "--kills", "1001"], &["--kills", "1000"]),
        (&["demo", "--seconds", "0"], &["--seconds"]),
        (&["bench", "--pack", "0"], &["--pack", "1..=1000"]),
        (&["bench", "--concurrency", "0"], &["--concurrency"]),
        (&["bench", "--concurrency", "20000"], &["20000", "10000"]),
        (&["bench", "--seconds", "99999"], &["--seconds"]),
        (&["bench", "--nodes", "17"], &["--nodes"]),
        (&["bench", "--overload", "1"], &["--overload"]),
        (&["ctl", "orders", "list", "--page-size", "0"], &["1..=1000"]),
        (&["ctl", "orders", "list", "--page-size", "1001"], &["1..=1000"]),
    ] {
        assert_error(arguments, expected);
    }
}

#[test]
fn bad_files_end_with_one_clear_line() {
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str, text: &str| {
        let path = dir.path().join(name);
        std::fs::write(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let plan = file("plan.json", "{\"name\": \"Half a plan\",\n\"zones\": [");
    let key = file("key.toml", "[node]\nid = 1\ncolour = \"red\"\n");
    let kind = file("kind.toml", "[node]\nid = \"one\"\n");
    let range = file("range.toml", "[sale]\nqueue_commands = 1\n");
    let text = file("text.toml", "this is\nno TOML\n");
    for (arguments, expected) in [
        (&["demo", "--plan", "/no/such/plan.json"][..], &["/no/such/plan.json"][..]),
        (&["demo", "--plan", &plan], &["plan.json"]),
        (&["demo", "--json", "/no/such/folder/x.json"], &["/no/such/folder"]),
        (&["bench", "--json", "/no/such/folder/x.json"], &["/no/such/folder"]),
        (&["serve", "--config", "/no/such/node.toml"], &["/no/such/node.toml"]),
        (&["serve", "--config", &key], &["key.toml", "colour"]),
        (&["serve", "--config", &kind], &["kind.toml", "node.id"]),
        (&["serve", "--config", &range], &["sale.queue_commands"]),
        (&["serve", "--config", &text], &["text.toml"]),
        (&["ctl", "plan", "check", "/no/such/plan.json"], &["/no/such/plan.json"]),
        (&["ctl", "plan", "check", &plan], &["plan.json"]),
        (&["ctl", "events", "create", "--name", "X", "--plan", "/no/such/plan.json"], &["/no/such/plan.json"]),
    ] {
        assert_error(arguments, expected);
    }
    let stderr = error_line(&["serve", "--config", "/no/such/node.toml"]);
    assert_eq!(stderr.matches("No such file").count(), 1, "{stderr}");
}

#[test]
fn rules_that_change_nothing_are_not_sent() {
    let url = ["--url", "http://127.0.0.1:1", "--key", "notaskedfor"];
    let arguments = ["ctl", "events", "rules", "7"];
    assert_error(&[&arguments[..], &url[..]].concat(), &["--help"]);
}

#[test]
fn unreachable_node_is_reported_in_one_line() {
    let list = |url| ["ctl", "--url", url, "--key", "unused", "events", "list"];
    // Nothing listens on port 1.
    assert_error(&list("http://127.0.0.1:1"), &["127.0.0.1:1"]);
    error_line(&list("no address"));
    assert_error(&["ctl", "events", "list"], &["--key"]);
}

#[test]
fn help_and_version_succeed() {
    for arguments in [&["--help"][..], &["--version"], &["demo", "--help"], &["ctl", "events", "create", "--help"]] {
        let output = onsale(arguments);
        assert!(output.status.success(), "{arguments:?}");
        assert!(!output.stdout.is_empty() && output.stderr.is_empty());
    }
}

#[test]
#[ignore = "external-tools: needs bash"]
fn bash_completes_commands_and_flags() {
    let script = r#"source <("$0" completion BASH)
        COMP_WORDS=(onsale "$@") COMP_CWORD=$#
        _onsale onsale "${COMP_WORDS[$#]}" "${COMP_WORDS[$# - 1]}"
        echo "${COMPREPLY[@]}""#;
    for (typed, offered) in [
        ("verify", "verify-backup verify-audit verify-queue\n"),
        ("ctl events forec", "forecast\n"),
        ("ctl top --ev", "--every\n"),
    ] {
        let output =
            Command::new("bash").args(["-c", script, ONSALE]).args(typed.split(' ')).output().expect("bash starts");
        assert_eq!(String::from_utf8_lossy(&output.stdout), offered, "{typed}");
    }
    assert_error(&["completion", "sh"], &["bash", "fish", "zsh"]);
}

#[test]
fn global_options_have_their_own_heading() {
    let help = onsale(&["ctl", "events", "create", "--help"]).stdout;
    let help = String::from_utf8(help).unwrap();
    let (own, global) = help.split_once("Global options:").unwrap();
    assert!(own.contains("--plan") && !global.contains("--plan"), "{help}");
    for option in ["--url", "--key", "--ca-cert", "--certificate", "--json", "--idempotency-key"] {
        assert!(global.contains(option) && !own.contains(option), "{help}");
    }
}

#[test]
fn ca_certificate_comes_from_the_option_or_the_variable() {
    for line in [
        "ctl events list --url https://127.0.0.1:0",
        "gate 7 --name a --url https://127.0.0.1:0",
        "verify-queue --event 7 --url https://127.0.0.1:0",
        "sandbox-pay --secret s --listen 127.0.0.1:0 --webhook-url https://127.0.0.1:0/webhook",
    ] {
        for (option, expected) in [(None, "/no/variable"), (Some("--ca-cert=/no/option"), "/no/option")] {
            // The missing file ends the command before it connects.
            let output = Command::new(ONSALE)
                .args(line.split(' ').chain(option))
                .env_clear()
                .env("ONSALE_CA_CERT", "/no/variable")
                .output()
                .expect("the program starts");
            let stderr = String::from_utf8_lossy(&output.stderr);
            assert!(stderr.contains(expected), "{line}: {stderr}");
        }
    }
}

#[test]
fn benchmark_batches_the_calls_of_the_client_library() {
    let line = "bench --mode client --nodes 1 --groups 1 --warmup 0 --seconds 2 --json -";
    let output = onsale(&line.split(' ').collect::<Vec<_>>());
    assert!(output.status.success(), "{output:?}");
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(report["ops"].as_u64() > Some(0), "{report}");
    assert!(report["commands_per_entry"].as_f64() > Some(2.0), "{report}");
    assert_eq!(report["refused"], 0);
}

#[test]
fn benchmark_overloads_the_shop_and_the_json_port() {
    let line = "bench --workload shop --concurrency 1 --overload 2 --nodes 1 --groups 1 --seconds 1 --json -";
    let output = onsale(&line.split(' ').collect::<Vec<_>>());
    assert!(output.status.success(), "{output:?}");
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    for runs in [["shop_1", "shop_2"], ["json_1", "json_2"]] {
        assert!(runs.iter().all(|run| report[*run]["calls"].is_u64()), "{report}");
        assert!(runs.iter().any(|run| report[*run]["holds_per_s"].as_f64() > Some(0.0)), "{report}");
    }
}

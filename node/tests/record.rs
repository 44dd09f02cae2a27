//! Runs a released program and records its responses and data, which the compatibility tests replay against later
//! versions. See `released/README.md`.
//!
//! A *script* is a `.jsonl` file of steps, which a `Player` runs against a node. A response is recorded as its *shape*:
//! its fields and their types.

// Without a test harness, the helpers of the tests in here are unused.
#[allow(dead_code, unused_imports)]
pub mod released;
#[allow(dead_code, unused_imports, unused_macros)]
mod support;

mod record {
    pub mod crash;
    pub mod data;
}

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use clap::CommandFactory as _;
use onsale_server::config::Config;
use serde::Serialize;
use serde_json::{Value, json};

use record::{crash, data};
use released::fixture::Fixture;
use released::http::HttpClient;
use released::player::Player;
use released::release::{Release, V0_4};
use released::rpc::Partner;
use released::step::{Outcome, Step};
use released::{calls, command_lines, configs, data_dirs, metrics, shape, unfinished};

/// The release that is recorded.
const RELEASE: Release = V0_4;
/// The calls are played several times, to find the parts of the responses that vary.
const ROUNDS: usize = 3;

/// The deprecated route and request fields that the release still promises: payment providers were given the route, and
/// responses show the fields.
const DEPRECATED_BUT_KEPT: [&str; 4] = ["/payments/{provider}/news", "at_the_desk", "hold_life_max_s", "pass_life_s"];

/// Arguments select parts by name. The default is all of them.
const PARTS: [(&str, fn()); 8] = [
    ("interfaces", record_interfaces),
    ("calls", record_calls),
    ("history", data::record_history),
    ("not-upgraded", data::record_not_upgraded),
    ("upgraded", data::record_upgraded),
    ("links", record_links),
    ("unfinished", data::record_unfinished),
    ("outcomes", record_outcomes),
];

fn main() {
    let selected = Vec::from_iter(std::env::args().skip(1));
    let mut committed = Command::new("git");
    committed.args(["ls-files", "--error-unmatch"]).arg(RELEASE.path("backup.json"));
    assert!(
        !committed.output().expect("git starts").status.success(),
        "{RELEASE} is already recorded: set RELEASE to the new release"
    );
    let names = PARTS.map(|(name, _)| name);
    assert!(selected.iter().all(|name| names.contains(&name.as_str())), "the parts are {names:?}");
    for (name, record) in PARTS {
        if selected.is_empty() || selected.iter().any(|it| it == name) {
            record();
        }
    }
}

fn program() -> PathBuf {
    let path = std::env::var_os("ONSALE_RELEASED");
    path.expect("ONSALE_RELEASED names the released program").into()
}

fn record_interfaces() {
    let local = support::nodes::start_program(&program(), 1, Config::default());
    let document = HttpClient::new(&local.nodes()[0].http_address).call("", "GET", "/v1/openapi.json", &[]);
    let mut document = document.json();
    remove_deprecated(&mut document);
    write("openapi.json", format!("{document:#}\n"));
    let series = metrics::initial_series(&local).into_iter();
    write("series.txt", String::from_iter(series.map(|it| it + "\n")));

    // The commands are described from this build's parser, so its flags must match the released program's.
    let commands = command_lines::describe(onsale::Cli::command());
    for command in &commands {
        let help = |program: &Path| {
            let mut help = Command::new(program);
            let help = help.args(&command.words).arg("--help").output();
            let help = String::from_utf8(help.unwrap().stdout).unwrap();
            let (_, usage) = help.split_once("Usage: ").unwrap();
            usage.split_once(' ').unwrap().1.to_owned()
        };
        assert_eq!(help(&program()), help(Path::new(support::program::ONSALE)));
    }
    write_lines("commands.jsonl", &commands);
    configs::start_all(RELEASE, &program());
}

/// Removes the operations and fields that a later version may drop from an OpenAPI document.
fn remove_deprecated(value: &mut Value) {
    let Value::Object(fields) = value else {
        return;
    };
    fields.retain(|name, field| {
        if DEPRECATED_BUT_KEPT.contains(&name.as_str()) {
            return true;
        }
        remove_deprecated(field);
        let is_empty_path = name.starts_with('/') && *field == json!({});
        field["deprecated"] != true && !is_empty_path
    });
}

/// Fills in the answers of `calls.jsonl`, and writes `metrics.txt`.
fn record_calls() {
    check_coverage(&RELEASE.lines("calls.jsonl"));
    let mut rounds_metrics = Vec::new();
    for round in 0..ROUNDS {
        let mut player = calls::start(RELEASE, &program());
        record_answers(&mut player, "calls.jsonl", round);
        // Only the metrics that appear in every round are recorded.
        let lines = metrics::summarise(&player.metrics());
        rounds_metrics.push(BTreeSet::from_iter(lines.lines().map(str::to_owned)));
    }
    let common = rounds_metrics.into_iter().reduce(|a, b| {
        for line in a.symmetric_difference(&b) {
            eprintln!("not recorded, because it is not always there: {line}");
        }
        &a & &b
    });
    let lines = common.unwrap().into_iter();
    write("metrics.txt", String::from_iter(lines.map(|it| it + "\n")));
}

/// Records the responses to buyers' links and codes, on each recorded data directory.
fn record_links() {
    for (round, (name, ..)) in data::HISTORIES.into_iter().enumerate() {
        let mut fixture = Fixture::start_program(RELEASE, name, &program());
        // The tests play the script twice, before and after the upgrade, so the shapes must cover a repeat too.
        record_answers(&mut fixture.player, "links.jsonl", round);
        record_answers(&mut fixture.player, "links.jsonl", round + 1);
    }
}

/// Records how the release completes interrupted work, both at once and with its clock moved ahead.
fn record_outcomes() {
    for round in 0..ROUNDS {
        let record = |program: &Path, script| {
            let mut fixture = unfinished::open(RELEASE, program);
            record_answers(&mut fixture.player, script, round);
        };
        record(&program(), "outcome.jsonl");
        for (script, delay_s) in unfinished::TIMED_SCRIPTS {
            let (_directory, later) = unfinished::with_clock(&program(), unfinished::RECORDED_AT_S + delay_s);
            record(&later, script);
        }
    }
}

/// Plays a script and writes the shape of each response into it. Later rounds widen the shapes to cover what varies.
fn record_answers(player: &mut Player, script: &str, round: usize) {
    let mut steps = RELEASE.lines(script);
    play_all(player, &mut steps, |step, mut answer| {
        if round == 0 && !answer.is_success() {
            eprintln!("refused: {}: {}", step.name(), answer.body);
        }
        for field in &step.varies {
            data_dirs::remove_field(&mut answer.body, field);
        }
        let mut body = shape::infer(&answer.body);
        // The first round replaces the stored shape, unless that is `any`. Later rounds merge with it.
        let should_merge = |before: &&Outcome| round > 0 || before.body == shape::ANY;
        if let Some(before) = step.answer.as_ref().filter(should_merge) {
            let heads = [before, &answer].map(|it| (it.status, &it.kind));
            assert_eq!(heads[0], heads[1], "{}: {}", step.name(), answer.body);
            body = shape::merge(&before.body, &body);
        }
        step.answer = Some(Outcome { body, ..answer });
    });
    write_lines(script, &steps);
}

/// Passes each step's answer to `inspect`. Fails only at the end, so that one run reports every failing step.
fn play_all(player: &mut Player, steps: &mut [Step], inspect: impl Fn(&mut Step, Outcome)) {
    let mut failed = Vec::new();
    for step in steps {
        let played = catch_unwind(AssertUnwindSafe(|| {
            if !step.crash_at.is_empty() {
                crash::interrupt(player, step);
            } else if let Some(answer) = player.play(step) {
                // `keep` names the parts of the response that later steps use.
                for part in step.keep.values() {
                    let (name, body) = (step.name(), &answer.body);
                    assert!(answer.select(part).is_some(), "{name} lacks {part}: {body}");
                }
                inspect(step, answer);
            }
        }));
        if played.is_err() {
            failed.push(step.name());
            // Later steps may depend on this one, and would each wait in vain.
            player.timeout = Duration::from_secs(2);
        }
    }
    assert!(failed.is_empty(), "these steps failed: {failed:#?}");
}

/// Checks that the steps call every operation of the OpenAPI document, every verb of `onsale ctl` and every rpc.
fn check_coverage(steps: &[Step]) {
    let mut missing = Vec::new();
    let document: Value = RELEASE.json("openapi.json");
    let paths = document["paths"].as_object().unwrap();
    let operations = paths.iter().flat_map(|(path, methods)| {
        let methods = methods.as_object().unwrap().keys();
        methods.map(move |method| format!("{} {path}", method.to_uppercase()))
    });
    for operation in operations {
        // A step calls the operation if all path segments match, where a `{parameter}` matches anything.
        let calls = |step: &Step| {
            let called = step.call.split('?').next().unwrap_or_default().split('/');
            let mut pairs = operation.split('/').zip(called.clone());
            called.count() == operation.split('/').count()
                && pairs.all(|(part, called)| part == called || part.starts_with('{'))
        };
        if !steps.iter().any(calls) {
            missing.push(operation);
        }
    }
    for command in RELEASE.lines::<command_lines::Subcommand>("commands.jsonl") {
        let verb = format!("{} ", command.words.join(" "));
        let calls = |step: &Step| format!("ctl {} ", step.ctl).starts_with(&verb);
        if verb.starts_with("ctl ") && !steps.iter().any(calls) {
            missing.push(verb);
        }
    }
    let rpcs = Partner::new(RELEASE).rpcs.into_iter();
    missing.extend(rpcs.filter(|rpc| steps.iter().all(|step| step.rpc != *rpc)));
    assert!(missing.is_empty(), "calls.jsonl lacks {missing:#?}");
}

fn write(name: &str, content: impl AsRef<[u8]>) {
    std::fs::write(RELEASE.path(name), content).unwrap();
}

fn write_lines(name: &str, values: &[impl Serialize]) {
    let line = |value| serde_json::to_string(value).unwrap() + "\n";
    write(name, String::from_iter(values.iter().map(line)));
}

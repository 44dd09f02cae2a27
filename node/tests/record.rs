//! Records a release from its own program, as `released/README.md` describes.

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
use onsale::config::Config;
use serde::Serialize;
use serde_json::Value;

use record::{crash, data};
use released::ask::Caller;
use released::opened::Opened;
use released::player::Player;
use released::release::{D47903F1, Release};
use released::step::{Answered, Step};
use released::{command_lines, configs, folders, metrics, shape, unfinished};

/// The release that is recorded.
const RELEASE: Release = D47903F1;
/// The calls are played several times, to see which parts of the answers vary.
const ROUNDS: usize = 3;

/// Arguments select parts by name. The default is all of them.
const PARTS: [(&str, fn()); 6] = [
    ("interfaces", record_interfaces),
    ("calls", record_calls),
    ("history", data::record_history),
    ("links", record_links),
    ("unfinished", data::record_unfinished),
    ("outcomes", record_outcomes),
];

fn main() {
    let selected = Vec::from_iter(std::env::args().skip(1));
    let mut committed = Command::new("git");
    committed
        .args(["ls-files", "--error-unmatch"])
        .arg(RELEASE.path("backup.json"));
    assert!(
        !committed.output().expect("git starts").status.success(),
        "{RELEASE} is already recorded: set RELEASE to the new release"
    );
    let names = PARTS.map(|(name, _)| name);
    assert!(
        selected.iter().all(|name| names.contains(&name.as_str())),
        "the parts are {names:?}"
    );
    for (name, record) in PARTS {
        if selected.is_empty() || selected.iter().any(|one| one == name) {
            record();
        }
    }
}

fn program() -> PathBuf {
    let path = std::env::var_os("ONSALE_RELEASED");
    path.expect("ONSALE_RELEASED names the released program")
        .into()
}

fn record_interfaces() {
    let local = support::nodes::start_program(&program(), 1, Config::default());
    let document =
        Caller::new(&local.nodes()[0].http_address).ask("", "GET", "/v1/openapi.json", &[]);
    write(
        "openapi.json",
        String::from_utf8(document.body).expect("is text"),
    );

    // The description is this build's, so its flags must be those that the released program lists.
    let commands = command_lines::describe(cli::Cli::command());
    for command in &commands {
        let help = |program: &Path| {
            let mut help = Command::new(program);
            let help = help.args(&command.words).arg("--help").output();
            let help = String::from_utf8(help.expect("it starts").stdout).expect("is text");
            let (_, usage) = help.split_once("Usage: ").expect("is help");
            usage.split_once(' ').expect("has words").1.to_owned()
        };
        assert_eq!(help(&program()), help(Path::new(support::program::ONSALE)));
    }
    write_lines("commands.jsonl", &commands);
    configs::start_all(RELEASE, &program());
}

/// Fills in the answers of `calls.jsonl`, and writes `metrics.txt`.
fn record_calls() {
    check_coverage(&RELEASE.lines("calls.jsonl"));
    let mut rounds_metrics = Vec::new();
    for round in 0..ROUNDS {
        let mut player = Player::start(RELEASE, &program());
        record_answers(&mut player, "calls.jsonl", round);
        let lines = metrics::write(&player.metrics());
        rounds_metrics.push(BTreeSet::from_iter(lines.lines().map(str::to_owned)));
    }
    let always = rounds_metrics.into_iter().reduce(|one, other| {
        for line in one.symmetric_difference(&other) {
            eprintln!("not recorded, because it is not always there: {line}");
        }
        &one & &other
    });
    let lines = always.expect("there are rounds").into_iter();
    write(
        "metrics.txt",
        String::from_iter(lines.map(|one| one + "\n")),
    );
}

fn record_links() {
    for (round, (name, ..)) in data::HISTORIES.into_iter().enumerate() {
        let mut opened = Opened::start_program(RELEASE, name, &program());
        // The tests play it before and after the upgrade.
        record_answers(&mut opened.player, "links.jsonl", round);
        record_answers(&mut opened.player, "links.jsonl", round + 1);
    }
}

fn record_outcomes() {
    for round in 0..ROUNDS {
        let record = |program: &Path, script| {
            record_answers(
                &mut unfinished::open(RELEASE, program).player,
                script,
                round,
            );
        };
        record(&program(), "outcome.jsonl");
        for (script, delay_s) in unfinished::TIMED_SCRIPTS {
            let (_directory, later) =
                unfinished::with_clock(&program(), unfinished::RECORDED_AT_S + delay_s);
            record(&later, script);
        }
    }
}

/// Plays a script and writes the shapes of the answers into it. Rounds after the first widen them.
fn record_answers(player: &mut Player, script: &str, round: usize) {
    let mut steps = RELEASE.lines(script);
    play_all(player, &mut steps, |step, mut answer| {
        if round == 0 && !answer.is_success() {
            eprintln!("refused: {}: {}", step.name(), answer.body);
        }
        for field in &step.varies {
            folders::forget(&mut answer.body, field);
        }
        let mut body = shape::of(&answer.body);
        // A shape that was set to `any` in the file stays so.
        let counts = |before: &&Answered| round > 0 || before.body == shape::ANY;
        if let Some(before) = step.answer.as_ref().filter(counts) {
            let heads = [before, &answer].map(|one| (one.status, &one.kind));
            assert_eq!(heads[0], heads[1], "{}: {}", step.name(), answer.body);
            body = shape::merge(&before.body, &body);
        }
        step.answer = Some(Answered { body, ..answer });
    });
    write_lines(script, &steps);
}

/// Passes each step's answer to `inspect`. Fails only at the end, so that one run reports every failing step.
fn play_all(player: &mut Player, steps: &mut [Step], inspect: impl Fn(&mut Step, Answered)) {
    let mut failed = Vec::new();
    for step in steps {
        let played = catch_unwind(AssertUnwindSafe(|| {
            if !step.crash_at.is_empty() {
                crash::interrupt(player, step);
            } else if let Some(answer) = player.play(step) {
                for part in step.keep.values() {
                    assert!(
                        answer.part(part).is_some(),
                        "{} lacks {part}: {}",
                        step.name(),
                        answer.body
                    );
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

/// Checks that the steps call every operation of the OpenAPI document and every verb of `onsale ctl`.
fn check_coverage(steps: &[Step]) {
    let mut missing = Vec::new();
    let document: Value = RELEASE.json("openapi.json");
    let paths = document["paths"].as_object().expect("has paths");
    let operations = paths.iter().flat_map(|(path, methods)| {
        let methods = methods.as_object().expect("has methods").keys();
        methods.map(move |method| format!("{} {path}", method.to_uppercase()))
    });
    for operation in operations {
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
    assert!(missing.is_empty(), "calls.jsonl lacks {missing:#?}");
}

fn write(name: &str, content: impl AsRef<[u8]>) {
    std::fs::write(RELEASE.path(name), content).expect("can be written");
}

fn write_lines(name: &str, values: &[impl Serialize]) {
    let line = |value| serde_json::to_string(value).expect("is JSON") + "\n";
    write(name, String::from_iter(values.iter().map(line)));
}

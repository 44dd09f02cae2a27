//! Replays a release's recorded scripts of HTTP calls, rpcs, command lines and webhooks. Each response must fit the
//! *shape* (fields and types) that the release returned.

use std::path::Path;
use std::time::Instant;

use onsale::config::Config;

use super::player::{Player, TIMEOUT, back_off};
use super::release::{D47903F1, DE4AF26, F52B6D6E, Release};
use super::step::{Outcome, Step};
use super::{metrics, shape};
use crate::support::nodes::start_program;
use crate::support::program::ONSALE;

/// Each broken step waits for `TIMEOUT`, so the replay stops after a few.
const BROKEN_STEPS_MAX: usize = 3;

#[test]
fn calls_and_metrics_of_de4af26_are_compatible() {
    replay_calls(DE4AF26);
}

#[test]
fn calls_webhooks_and_metrics_of_f52b6d6e_are_compatible() {
    replay_calls(F52B6D6E);
}

#[test]
fn calls_webhooks_and_metrics_of_d47903f1_are_compatible() {
    replay_calls(D47903F1);
}

#[test]
fn initial_series_of_d47903f1_exist_on_a_new_node() {
    let local = start_program(Path::new(ONSALE), 1, Config::default());
    let released = D47903F1.text("series.txt");
    let missing = eventually(|| {
        let current = metrics::initial_series(&local);
        let lost = released.lines().filter(|it| !current.contains(*it));
        (lost.map(|it| format!("{it} is gone")).collect(), true)
    });
    D47903F1.assert_compatible(missing.as_slice());
}

fn replay_calls(release: Release) {
    let mut player = Player::start(release, Path::new(ONSALE));
    replay(&mut player, "calls.jsonl");
    let missing = eventually(|| (metrics::missing(release, &player.metrics()), true));
    release.assert_compatible(missing.as_slice());
}

/// Plays a script, and compares the answers with those of the release.
pub fn replay(player: &mut Player, script: &str) {
    let (release, mut broken) = (player.release, Vec::new());
    for step in release.lines::<Step>(script) {
        broken.extend(eventually(|| {
            let (Some(current), Some(released)) = (player.play(&step), &step.answer) else {
                return (Vec::new(), false);
            };
            // A node's index or cluster map may lag briefly, and a group may be electing a leader.
            let may_retry = step.is_read_only() || released.is_success() && !current.is_success();
            (differences(&step, released, &current), may_retry)
        }));
        if broken.len() >= BROKEN_STEPS_MAX {
            release.assert_compatible(&broken);
        }
    }
    release.assert_compatible(&broken);
}

/// Repeats a check, which returns its differences and whether they may be transient. Returns those that persist, one
/// per line.
fn eventually(mut check: impl FnMut() -> (Vec<String>, bool)) -> Option<String> {
    let started = Instant::now();
    loop {
        let (problems, may_retry) = check();
        if problems.is_empty() {
            return None;
        } else if !may_retry || started.elapsed() > TIMEOUT {
            return Some(problems.join("\n"));
        }
        back_off(started);
    }
}

fn differences(step: &Step, released: &Outcome, current: &Outcome) -> Vec<String> {
    let name = step.name();
    if (released.status, &released.kind) != (current.status, &current.kind) {
        let was = format!("{} {}", released.status, released.kind);
        return vec![format!(
            "{name}: returned {was}, and now returns {} {}: {}",
            current.status, current.kind, current.body
        )];
    }
    let mut broken = Vec::new();
    let (actual, path) = (shape::infer(&current.body), format!("{name}: response"));
    shape::compare(&released.body, &actual, &path, &mut broken);
    broken
}

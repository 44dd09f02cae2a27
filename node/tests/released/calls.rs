//! Replays scripts: HTTP calls, rpcs, command lines and webhooks, each with the shape of the release's answer.

use std::path::Path;
use std::time::Instant;

use super::player::{LIMIT, Player, back_off};
use super::release::{D47903F1, DE4AF26, F52B6D6E, Release};
use super::step::{Answered, Step};
use super::{metrics, shape};
use crate::support::program::ONSALE;

/// Each broken step waits for `LIMIT`, so the replay stops after a few.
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

fn replay_calls(release: Release) {
    let mut player = Player::start(release, Path::new(ONSALE));
    replay(&mut player, "calls.jsonl");
    let missing = eventually(|| (metrics::missing(release, &player.metrics()), true));
    release.assert_kept(missing.as_slice());
}

/// Plays a script, and compares the answers with those of the release.
pub fn replay(player: &mut Player, script: &str) {
    let (release, mut broken) = (player.release, Vec::new());
    for step in release.lines::<Step>(script) {
        broken.extend(eventually(|| {
            let (Some(today), Some(released)) = (player.play(&step), &step.answer) else {
                return (Vec::new(), false);
            };
            // The index or the map of a node may be a moment behind, and a group may be between two leaders.
            let may_pass = step.only_reads() || released.is_success() && !today.is_success();
            (differences(&step, released, &today), may_pass)
        }));
        if broken.len() >= BROKEN_STEPS_MAX {
            release.assert_kept(&broken);
        }
    }
    release.assert_kept(&broken);
}

/// Repeats a check that returns its differences and whether they may pass. Returns those that stay, as one text.
fn eventually(mut check: impl FnMut() -> (Vec<String>, bool)) -> Option<String> {
    let started = Instant::now();
    loop {
        let (found, may_pass) = check();
        if found.is_empty() {
            return None;
        } else if !may_pass || started.elapsed() > LIMIT {
            return Some(found.join("\n"));
        }
        back_off(started);
    }
}

fn differences(step: &Step, released: &Answered, today: &Answered) -> Vec<String> {
    let name = step.name();
    if (released.status, &released.kind) != (today.status, &today.kind) {
        let was = format!("{} {}", released.status, released.kind);
        return vec![format!(
            "{name}: was answered {was}, and now {} {}: {}",
            today.status, today.kind, today.body
        )];
    }
    let mut broken = Vec::new();
    shape::compare(
        &released.body,
        &shape::of(&today.body),
        &format!("{name}: answer"),
        &mut broken,
    );
    broken
}

//! Replays `calls.jsonl`: HTTP calls, rpcs, command lines and webhooks, each with the shape of the release's answer.

use std::path::Path;
use std::time::{Duration, Instant};

use super::player::{Answered, LIMIT, Player, Step};
use super::release::{DE4AF26, F52B6D6E, Release};
use super::{ONSALE, metrics, shape};

/// Each broken step waits for `LIMIT`, so the replay stops after a few.
const BROKEN_STEPS_MAX: usize = 3;

#[test]
fn calls_and_metrics_of_de4af26_are_compatible() {
    replay(DE4AF26);
}

#[test]
fn calls_webhooks_and_metrics_of_f52b6d6e_are_compatible() {
    replay(F52B6D6E);
}

fn replay(release: Release) {
    let mut player = Player::start(release, Path::new(ONSALE));
    let mut broken = Vec::new();
    for step in release.lines::<Step>("calls.jsonl") {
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
    broken.extend(eventually(|| {
        (metrics::missing(release, &player.metrics()), true)
    }));
    release.assert_kept(&broken);
}

/// Repeats a check that returns its differences and whether they may pass. Returns those that stay, as one text.
fn eventually(mut check: impl FnMut() -> (Vec<String>, bool)) -> Option<String> {
    let until = Instant::now() + LIMIT;
    loop {
        let (found, may_pass) = check();
        if found.is_empty() {
            return None;
        } else if !may_pass || Instant::now() > until {
            return Some(found.join("\n"));
        }
        std::thread::sleep(Duration::from_millis(100));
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

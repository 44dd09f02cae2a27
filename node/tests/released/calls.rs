//! Replays a release's recorded scripts of HTTP calls, rpcs, command lines and webhooks. Each response must fit the
//! *shape* (fields and types) that the release returned.

use std::path::Path;
use std::time::Instant;

use onsale_server::config::Config;
use serde_json::json;

use super::player::{Player, TIMEOUT, back_off};
use super::release::{LATEST, Release};
use super::services::Services;
use super::step::{Outcome, Step};
use super::{metrics, shape, upgrade_steps};
use crate::support::nodes::start_program;
use crate::support::program::ONSALE;

/// Each broken step waits for `TIMEOUT`, so the replay stops after a few.
const BROKEN_STEPS_MAX: usize = 3;

#[test]
fn calls_webhooks_and_metrics_are_compatible() {
    let mut player = start(LATEST, Path::new(ONSALE));
    replay(&mut player, "calls.jsonl");
    let missing = eventually(|| (metrics::missing(LATEST, &player.metrics()), true));
    LATEST.assert_compatible(missing.as_slice());
}

#[test]
fn initial_series_exist_on_a_new_node() {
    let local = start_program(Path::new(ONSALE), 1, Config::default());
    let released = LATEST.text("series.txt");
    let missing = eventually(|| {
        let current = metrics::initial_series(&local);
        let lost = released.lines().filter(|it| !current.contains(*it));
        (lost.map(|it| format!("{it} is gone")).collect(), true)
    });
    LATEST.assert_compatible(missing.as_slice());
}

/// Starts the new node on which `calls.jsonl` is played. The script itself sets up the backup in `{backup_dir}`, and
/// adds keys to `master.key`.
pub fn start(release: Release, program: &Path) -> Player {
    let directory = tempfile::tempdir().unwrap();
    let services = Services::start(onsale_mocks::listen());
    let mut base = Config::default();
    services.provider.configure(&mut base);
    services.configure_notifications(&mut base);
    base.privacy.master_key = directory.path().join("master.key");
    std::fs::write(&base.privacy.master_key, "01".repeat(32)).unwrap();
    // Otherwise the second node could not be drained.
    base.cluster.replicas = 1;
    base.node.site = "west".into();
    // Send emails at normal priority, because parallel tests leave no idle CPU time.
    base.node.background_niceness = 0;
    base.sale.move_pause_max_ms = 20_000;
    base.sale.move_keep_s = 1;
    let local = start_program(program, 1, base);
    let backup_dir = json!(directory.path().join("backup"));
    let mut player = Player::new(release, program, local, services, directory);
    player.vars.insert("backup_dir".to_owned(), backup_dir);
    player
}

/// Plays a script, and compares the answers with those of the release.
pub fn replay(player: &mut Player, script: &str) {
    let (release, mut broken) = (player.release, Vec::new());
    for mut step in release.lines::<Step>(script) {
        upgrade_steps::prepare(release, &mut step);
        broken.extend(eventually(|| {
            let (Some(current), Some(released)) = (player.play(&step), &step.answer) else {
                return (Vec::new(), false);
            };
            upgrade_steps::follow(player, &step, &current);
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

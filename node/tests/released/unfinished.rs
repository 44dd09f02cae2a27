//! Checks that this version completes work that a release left unfinished, such as pending payments and exchanges.
//!
//! No payment waits longer than 45 days, so the release recorded `unfinished.jsonl` with its clock in 2098.

use std::path::{Path, PathBuf};
use std::process::Command;

use onsale_cluster::components::WallClock as _;
use onsale_tools::load::connect::MachineClock;
use tempfile::TempDir;

use super::calls;
use super::fixture::Fixture;
use super::release::{D47903F1, Release, V0_4};
use crate::support::program::ONSALE;

/// 2098-12-01 12:00 UTC, five months before the recorded events.
pub const RECORDED_AT_S: u64 = 4_068_273_600;
/// The scripts that need a particular time, with their delay after the start of the recording.
pub const TIMED_SCRIPTS: [(&str, u64); 2] = [("outcome-soon.jsonl", 10 * 60), ("outcome-overdue.jsonl", 60 * 86_400)];

#[test]
fn unfinished_work_of_d47903f1_is_completed_after_the_migration() {
    assert_completed_during_upgrade(D47903F1);
}

#[test]
fn unfinished_work_of_d47903f1_is_completed_after_a_snapshot() {
    assert_completed_after_upgrade(D47903F1);
}

#[test]
#[ignore = "upgrade: needs libfaketime"]
fn sign_in_codes_and_deadlines_of_d47903f1_are_honoured() {
    assert_deadlines_honoured(D47903F1);
}

#[test]
fn unfinished_work_of_300094dd_is_completed_during_an_upgrade() {
    assert_completed_during_upgrade(V0_4);
}

#[test]
fn unfinished_work_of_300094dd_is_completed_after_an_upgrade() {
    assert_completed_after_upgrade(V0_4);
}

#[test]
#[ignore = "upgrade: needs libfaketime"]
fn sign_in_codes_and_deadlines_of_300094dd_are_honoured() {
    assert_deadlines_honoured(V0_4);
}

fn assert_completed_during_upgrade(release: Release) {
    let mut fixture = open(release, Path::new(ONSALE));
    calls::replay(&mut fixture.player, "outcome.jsonl");
    fixture.assert_postings_unchanged();
}

fn assert_completed_after_upgrade(release: Release) {
    let mut fixture = Fixture::start(release, "unfinished");
    fixture.finish_upgrade();
    fixture.resume_work();
    calls::replay(&mut fixture.player, "outcome.jsonl");
    fixture.assert_postings_unchanged();
}

fn assert_deadlines_honoured(release: Release) {
    for (script, delay_s) in TIMED_SCRIPTS {
        let (_directory, program) = with_clock(Path::new(ONSALE), RECORDED_AT_S + delay_s);
        let mut fixture = open(release, &program);
        // A single node accepts a clock jump of two months only when an operator confirms it. The scripts of later
        // releases do that themselves.
        if release == D47903F1 {
            let time = onsale_api::text::time_text((RECORDED_AT_S + delay_s) * 1000);
            fixture.player.play(&super::step::Step {
                call: "POST /v1/nodes/1/clock/confirm".into(),
                body: serde_json::json!({ "time": time }),
                until: [("/state".into(), "confirmed".into())].into(),
                ..Default::default()
            });
        }
        calls::replay(&mut fixture.player, script);
        fixture.assert_postings_unchanged();
    }
}

/// Opens the recording, and lets its background work continue.
pub fn open(release: Release, program: &Path) -> Fixture {
    let mut fixture = Fixture::start_program(release, "unfinished", program);
    fixture.resume_work();
    fixture
}

/// Writes a wrapper script that runs `program` with its clock shifted to the Unix time `now_s`. Returns the script's
/// directory and path.
pub fn with_clock(program: &Path, now_s: u64) -> (TempDir, PathBuf) {
    let architecture = std::env::consts::ARCH;
    let library = format!("/usr/lib/{architecture}-linux-gnu/faketime/libfaketimeMT.so.1");
    assert!(Path::new(&library).exists(), "install libfaketime");
    let ahead_s = now_s - MachineClock.now_ms() / 1000;
    let script = format!(
        "#!/bin/sh\nLD_PRELOAD={library} FAKETIME=+{ahead_s} FAKETIME_DONT_FAKE_MONOTONIC=1 exec {program:?} \"$@\""
    );
    let directory = tempfile::tempdir().unwrap();
    // If this process wrote the file, another test's fork could keep it open, and it could not be executed.
    let written = Command::new("sh")
        .args(["-c", r#"echo "$0" >onsale && chmod +x onsale"#, &script])
        .current_dir(&directory)
        .status();
    assert!(written.expect("sh starts").success());
    let path = directory.path().join("onsale");
    (directory, path)
}

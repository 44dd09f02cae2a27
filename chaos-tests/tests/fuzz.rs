//! Runs every fuzz target briefly on its corpus, its regression inputs, and mutations from a fixed seed. Use `--bin
//! fuzz` or `cargo fuzz` for longer runs.

use std::collections::BTreeSet;
use std::path::Path;

use onsale_chaos_tests::fuzz::drive::{Until, drive, regressions, to_hex};
use onsale_chaos_tests::fuzz::{TARGETS, admin_bodies, partner_requests, peer_frames, target};

const SEED: u64 = 1;

/// Collects the text between `before` and `after` from every line of a directory's files.
fn extract_names(dir: &str, before: &str, after: &str) -> BTreeSet<String> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(dir);
    let mut names = BTreeSet::new();
    for file in dir.read_dir().expect("a source directory") {
        let text = std::fs::read_to_string(file.expect("listed").path()).expect("readable");
        for line in text.lines() {
            if let Some((_, rest)) = line.split_once(before)
                && let Some((name, _)) = rest.split_once(after)
            {
                names.insert(name.trim_start_matches("stream ").to_owned());
            }
        }
    }
    names
}

/// Covers the request messages of all gRPC services, and the request bodies of the HTTP API.
#[test]
fn every_request_type_has_a_fuzz_target() {
    let requests = |dir: &str| -> BTreeSet<String> {
        let rpcs = extract_names(dir, "  rpc ", ") returns");
        rpcs.iter()
            .filter_map(|rpc| rpc.split_once('('))
            .map(|(_, name)| name.trim_start_matches("stream ").to_owned())
            .collect()
    };
    let bodies = extract_names("node/services/api/src/requests", "pub struct ", " {");
    let bodies: BTreeSet<String> = bodies.iter().map(|name| name.trim_end_matches("<'a>").to_owned()).collect();
    // These types are parts of bodies, or are derived from one.
    let parts = [
        "ChangeChannel",
        "Channel",
        "Span",
        "CounterTrip",
        "PricedCategory",
        "QueueLane",
        "ReinstatedSeats",
        "ReinstatedPrice",
        "LostOperation",
        "ChangeTerm",
        "SubjectOrder",
    ];
    let partner = requests("proto/onsale/channel/v1");
    let peer = requests("proto/log/onsale/cluster/v1");
    for (names, fuzzed, except) in [
        (partner, partner_requests::MESSAGES, &[][..]),
        (peer, peer_frames::MESSAGES, &[]),
        (bodies, admin_bodies::BODIES, &parts),
    ] {
        assert!(names.len() >= 8, "{names:?}");
        let fuzzed: BTreeSet<&str> = fuzzed.iter().chain(except).copied().collect();
        let missing: Vec<_> = names.iter().filter(|name| !fuzzed.contains(&name[..])).collect();
        assert!(missing.is_empty(), "no fuzz target covers {missing:?}");
    }
}

fn run_target(name: &str) {
    let target = target(name).expect("a target of this name");
    let until = Until::Inputs(target.cases);
    let corpus = regressions(name).expect("readable");
    match drive(target, &corpus, SEED, until) {
        Ok(count) => assert!(count >= target.cases),
        Err(failure) => panic!(
            "{}\nrepeat it: cargo run -p onsale-chaos-tests --bin fuzz -- --target {name} --hex {}",
            failure.message,
            to_hex(&failure.input)
        ),
    }
}

macro_rules! targets {
    ($($name:ident)*) => {
        $(#[test]
        fn $name() {
            run_target(stringify!($name));
        })*

        #[test]
        fn every_target_is_tested() {
            let tested = [$(stringify!($name)),*];
            let listed: Vec<&str> = TARGETS.iter().map(|target| target.name).collect();
            assert_eq!(listed, tested);
        }
    };
}

targets! {
    partner_requests
    session_packed
    peer_frames
    commands
    answers
    entries
    log_recovery
    snapshot_file
    sale_snapshot
    plans
    price_lists
    layouts
    config
    admin_bodies
    passes
    command_line
    sequences
}

/// `chaos-tests/fuzz/` has a program for each target and no other.
#[test]
fn cargo_fuzz_knows_every_target() {
    let manifest = include_str!("../fuzz/Cargo.toml");
    let bins: Vec<&str> = manifest
        .lines()
        .filter_map(|line| line.strip_prefix("path = \"fuzz_targets/")?.strip_suffix(".rs\""))
        .collect();
    let listed: Vec<&str> = TARGETS.iter().map(|target| target.name).collect();
    assert_eq!(bins, listed);
}

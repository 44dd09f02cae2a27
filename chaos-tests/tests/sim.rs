//! Whole clusters by seed: seeds that vary with the commit, the regression seeds, and the proof that a run depends on
//! its seed alone. A test that needs certain faults to happen keeps fixed seeds. Each seed runs in its own process.

use std::process::{Command, Output};

use chaos_tests::sim::deed::Deed;

fn sim(args: &[&str]) -> Output {
    let sim = env!("CARGO_BIN_EXE_sim");
    Command::new(sim).args(args).output().expect("it runs")
}

#[track_caller]
fn passes(args: &[&str]) -> String {
    let output = sim(args);
    let text = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    // Some of the few seeds' faults may not come to pass; violations never may.
    assert!(text.contains(" 0 violations"), "{text}\n{errors}");
    text.into_owned()
}

#[track_caller]
fn passes_with_seeds_of_commit(count: u64, args: &[&str]) {
    let seeds = format!("{:?}", crate::seeds::of_commit(count));
    let output = passes(&[args, &["--seeds", &seeds]].concat());
    assert!(
        output.contains(&format!("\n{count} seeds, 0 violations")),
        "{output}"
    );
}

/// `.ci/full/simulation` runs 200 seeds, beginning with these.
#[test]
fn drawn_faults_break_no_promise() {
    passes_with_seeds_of_commit(5, &[]);
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn power_cuts_of_all_nodes_lose_nothing_acknowledged() {
    passes_with_seeds_of_commit(3, &["--power-cuts"]);
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn waiting_rooms_keep_their_word() {
    passes_with_seeds_of_commit(4, &["--rooms"]);
}

/// Money that comes late, twice or for nothing, under faults, against the books of the provider that took it.
/// Some of these seeds have the theatre, with its gates, returns and exchanges.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn all_money_buys_goes_back_or_is_listed() {
    let output = passes(&["--prices", "--seeds", "8..12"]);
    for deed in Deed::OF_TICKETS.into_iter().chain([
        Deed::Sweep,
        Deed::RateLimit,
        Deed::RefundOutside,
        Deed::SettleDispute,
        Deed::PaySlowly,
        Deed::Bounce,
    ]) {
        let never = format!("{} was enabled and NEVER HAPPENED", deed.name());
        assert!(
            output.contains(deed.name()) && !output.contains(&never),
            "{deed:?}: {output}"
        );
    }
}

/// Many buyers at all of five nodes spend one budget at once: nothing beyond it, and all that divides evenly.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn a_coupon_is_spent_to_its_end_through_five_nodes() {
    let output = passes(&["--rush", "--seeds", "0..2"]);
    assert!(!output.contains("NEVER HAPPENED"), "{output}");
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn nodes_that_are_given_up_and_taken_back_cost_no_order() {
    let output = passes(&["--repairs", "--seeds", "0..2"]);
    for deed in [Deed::GiveUp, Deed::TakeBack] {
        let never = format!("{} was enabled and NEVER HAPPENED", deed.name());
        assert!(
            output.contains(deed.name()) && !output.contains(&never),
            "{output}"
        );
    }
}

/// A node that was drained is sent the log from its start, the time in which it was alone included.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn clusters_that_began_with_one_node_keep_their_history() {
    passes_with_seeds_of_commit(4, &["--grown", "--faults", "drain_and_promote"]);
}

/// A frozen sale and a replica that differs, amid what makes either harder.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn faults_of_the_logic_stop_what_they_strike_and_nothing_else() {
    let faults = "poison_pill,replica_differs,kill_node,power_cut_one,leader_transfer";
    let output = passes(&["--faults", faults, "--seeds", "0..4"]);
    assert!(!output.contains("NEVER HAPPENED"), "{output}");
}

/// An operator moves sales between groups amid what breaks a move off.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn sales_that_are_moved_lose_nothing() {
    let faults = "kill_leader,power_cut_one,partition_halves";
    let output = passes(&["--moves", "--faults", faults, "--seeds", "0..2"]);
    assert!(
        !output.contains("move_sale was enabled and NEVER"),
        "{output}"
    );
}

/// Runs seeds until the summary of one counts all these faults and deeds. The first one usually does, but any change of
/// timing makes it another run.
#[track_caller]
fn passes_and_counts(first: u64, faults: &str, names: &[&str]) {
    let has_all = (first..first + 12).any(|seed| {
        let output = passes(&[
            "--seed",
            &seed.to_string(),
            "--inventory",
            "--faults",
            faults,
        ]);
        let rows = output
            .lines()
            .filter_map(|line| line.trim().split_once(' '));
        let counted =
            rows.filter(|(name, count)| names.contains(name) && count.parse::<u64>().is_ok());
        counted.count() == names.len()
    });
    assert!(has_all, "no seed counts all of {names:?}");
}

#[test]
fn passes_trips_and_slots_survive_planned_takeovers() {
    passes_and_counts(
        1,
        "kill_node,planned_takeover",
        &[
            "planned_takeover",
            "multi_day_pass_sold",
            "trip_sold",
            "slot_sold",
            "closed_slot_refused",
        ],
    );
}

/// A standby's fast clock must not make its copy pass for newer than it is.
#[test]
fn a_forced_takeover_loses_only_what_it_announces() {
    passes_and_counts(
        3,
        "clock_drift,forced_takeover",
        &["forced_takeover", "order_lost_as_announced"],
    );
}

#[test]
fn two_processes_of_a_seed_are_compared() {
    let output = passes(&["--seed", "0", "--twice"]);
    assert!(output.contains("1 seeds in two processes"), "{output}");
}

/// Runs that once failed.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn the_corpus_passes() {
    let corpus = include_str!("../corpus/sim_seeds.txt");
    for line in corpus.lines() {
        let run = line.split('#').next().unwrap_or_default();
        let args: Vec<&str> = run.split_whitespace().collect();
        if !args.is_empty() {
            passes(&args);
        }
    }
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn a_seed_in_two_processes_leaves_the_same_trace() {
    let folder = tempfile::tempdir().expect("a folder");
    // Six and seven nodes, session streams, replaced computers, waiting rooms and the theatre among them.
    for (seed, more) in [
        ("3", None),
        ("5", None),
        ("6", None),
        ("9", None),
        ("13", None),
        ("14", None),
        ("16", Some("--grown")),
        ("30", Some("--rooms")),
        ("1", Some("--takeovers")),
        ("0", Some("--inventory")),
    ] {
        let traces = ["first", "second"].map(|name| {
            let file = folder.path().join(name);
            let path = file.to_str().expect("a plain path");
            let args = ["--seed", seed, "--plain", "--trace", path];
            let args: Vec<&str> = args.into_iter().chain(more).collect();
            passes(&args);
            std::fs::read(file).expect("a trace")
        });
        assert!(traces[0].len() > 100_000, "the trace is not empty");
        assert!(traces[0] == traces[1], "the traces of seed {seed} differ");
    }
}

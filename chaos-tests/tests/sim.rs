//! Runs the whole-cluster simulation on seeds that vary with the commit and on the regression seeds, and checks that a
//! run depends on its seed alone. A test that needs certain faults to happen keeps fixed seeds. Each seed runs in its
//! own process.

use std::process::{Command, Output};

use onsale_chaos_tests::sim::coverage::Activity;

fn sim(args: &[&str]) -> Output {
    let sim = env!("CARGO_BIN_EXE_sim");
    Command::new(sim).args(args).output().expect("it runs")
}

#[track_caller]
fn run_ok(args: &[&str]) -> String {
    let output = sim(args);
    let text = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    // With few seeds, some enabled faults may not occur, so check the violations instead of the exit status.
    assert!(text.contains(" 0 violations"), "{text}\n{errors}");
    text.into_owned()
}

#[track_caller]
fn run_commit_seeds(count: u64, args: &[&str]) {
    let seeds = format!("{:?}", crate::seeds::of_commit(count));
    let output = run_ok(&[args, &["--seeds", &seeds]].concat());
    assert!(output.contains(&format!("\n{count} seeds, 0 violations")), "{output}");
}

/// `.ci/full/simulation` runs 200 seeds, beginning with these.
#[test]
fn random_faults_cause_no_violation() {
    run_commit_seeds(5, &[]);
}

/// The even seed also moves actors.
#[test]
fn transactions_survive_faults_and_uneven_restores() {
    run_commit_seeds(2, &["--product"]);
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn power_cuts_of_all_nodes_lose_nothing_acknowledged() {
    run_commit_seeds(3, &["--power-cuts"]);
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn waiting_rooms_stay_consistent_under_faults() {
    run_commit_seeds(4, &["--rooms"]);
}

/// Compares late, duplicate and unmatched charges with the provider's ledger, under faults. Some of these seeds also
/// scan, return and exchange tickets.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn payments_match_the_provider_under_faults() {
    let output = run_ok(&["--prices", "--seeds", "8..12"]);
    for activity in Activity::AFTER_SALE.into_iter().chain([
        Activity::Sweep,
        Activity::RateLimit,
        Activity::RefundOutside,
        Activity::SettleDispute,
        Activity::PayByDebit,
        Activity::Bounce,
    ]) {
        let never = format!("{} was enabled and NEVER HAPPENED", activity.name());
        assert!(output.contains(activity.name()) && !output.contains(&never), "{activity:?}: {output}");
    }
}

/// Many buyers on five nodes race for one budget. They must use every whole discount in it, and no more.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn coupon_budget_is_spent_exactly_across_five_nodes() {
    let output = run_ok(&["--rush", "--seeds", "0..2"]);
    assert!(!output.contains("NEVER HAPPENED"), "{output}");
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn automatic_repair_loses_no_order() {
    let output = run_ok(&["--repairs", "--seeds", "0..2"]);
    for activity in [Activity::NodeAbsent, Activity::NodePresent] {
        let never = format!("{} was enabled and NEVER HAPPENED", activity.name());
        assert!(output.contains(activity.name()) && !output.contains(&never), "{output}");
    }
}

/// A drained node later receives the whole log, including the period in which it was the only node.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn clusters_that_began_with_one_node_keep_their_history() {
    run_commit_seeds(4, &["--grown", "--faults", "drain_and_promote"]);
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn replicas_are_raised_during_sales_and_faults() {
    run_commit_seeds(2, &["--raised-replicas"]);
}

/// Combines a poison pill and a divergent replica with faults that complicate their handling.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn logic_faults_are_contained() {
    let faults = "poison_pill,replica_differs,kill_node,power_cut_one,leader_transfer";
    let output = run_ok(&["--faults", faults, "--seeds", "0..4"]);
    assert!(!output.contains("NEVER HAPPENED"), "{output}");
}

/// Moves sales between groups during faults that interrupt moves.
#[test]
#[ignore = "slow: simulates whole clusters"]
fn sales_that_are_moved_lose_nothing() {
    let faults = "kill_leader,power_cut_one,partition_halves";
    let output = run_ok(&["--moves", "--faults", faults, "--seeds", "0..2"]);
    assert!(!output.contains("move_sale was enabled and NEVER"), "{output}");
}

/// Runs seeds until one exercises all the named faults and activities. The first usually does, but any change of timing
/// in the code changes its run.
#[track_caller]
fn run_until_covered(first_seed: u64, faults: &str, names: &[&str]) {
    let has_all = (first_seed..first_seed + 12).any(|seed| {
        let seed = seed.to_string();
        let output = run_ok(&["--seed", &seed, "--inventory", "--faults", faults]);
        // The summary has a `NAME COUNT` row for each fault or activity that occurred.
        let rows = output.lines().filter_map(|it| it.trim().split_once(' '));
        let counted = rows.filter(|(name, count)| names.contains(name) && count.parse::<u64>().is_ok());
        counted.count() == names.len()
    });
    assert!(has_all, "no seed counts all of {names:?}");
}

#[test]
fn passes_trips_and_slots_survive_planned_takeovers() {
    run_until_covered(
        1,
        "kill_node,planned_takeover",
        &["planned_takeover", "multi_day_pass_sold", "trip_sold", "slot_sold", "closed_slot_refused"],
    );
}

/// A standby's fast clock must not make its copy appear newer than it is. The old site runs on, and must not sell.
#[test]
fn a_forced_takeover_loses_only_what_it_announces() {
    let names = ["forced_takeover", "order_lost_as_announced", "old_node_without_lease", "old_node_fenced"];
    run_until_covered(3, "clock_drift,forced_takeover", &names);
}

#[test]
fn buyers_have_tickets_or_their_money_after_a_forced_takeover() {
    run_commit_seeds(1, &["--loss"]);
}

#[test]
fn two_processes_of_a_seed_are_compared() {
    let output = run_ok(&["--seed", "0", "--twice"]);
    assert!(output.contains("1 seeds in two processes"), "{output}");
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn regression_seeds_pass() {
    let corpus = include_str!("../corpus/sim_seeds.txt");
    for line in corpus.lines() {
        let run = line.split('#').next().unwrap_or_default();
        let args: Vec<&str> = run.split_whitespace().collect();
        if !args.is_empty() {
            run_ok(&args);
        }
    }
}

#[test]
#[ignore = "slow: simulates whole clusters"]
fn a_seed_in_two_processes_leaves_the_same_trace() {
    let dir = tempfile::tempdir().expect("a directory");
    // These seeds cover six and seven nodes, session streams, node replacement, waiting rooms and after-sale calls.
    for (seed, flag) in [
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
        ("2", Some("--product")),
        ("2", Some("--loss")),
    ] {
        let traces = ["first", "second"].map(|name| {
            let file = dir.path().join(name);
            let path = file.to_str().expect("a plain path");
            let args = ["--seed", seed, "--plain", "--trace", path];
            let args: Vec<&str> = args.into_iter().chain(flag).collect();
            run_ok(&args);
            std::fs::read(file).expect("a trace")
        });
        assert!(traces[0].len() > 100_000, "the trace is not empty");
        assert!(traces[0] == traces[1], "the traces of seed {seed} differ");
    }
}

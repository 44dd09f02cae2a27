//! Short runs of the domain simulations (layer 1). A failure prints how to reproduce it.

use onsale_chaos_tests::layer1::faults::Counts;
use onsale_chaos_tests::layer1::run::{Successes, run};
use onsale_chaos_tests::money;

const SEEDS: u64 = 10_000;

const COMMANDS: usize = 200;

/// Runs these seeds, and returns the counts of successful commands and of faults.
fn run_all(seeds: impl Iterator<Item = u64>) -> (Successes, Counts) {
    let (mut successes, mut faults) = (Successes::default(), Counts::default());
    for seed in seeds {
        match run(seed, COMMANDS) {
            Ok(report) => {
                successes.add(&report.successes);
                faults.add(&report.faults);
            }
            Err(failure) => panic!(
                "{}\nrepeat it: cargo run -p onsale-chaos-tests --release --bin domain -- --seed {seed} --commands {COMMANDS}",
                failure.violation
            ),
        }
    }
    (successes, faults)
}

#[test]
fn replicas_match_the_reference_on_the_seeds_of_this_commit() {
    let (successes, _) = run_all(crate::seeds::of_commit(500));
    let total: u64 = successes.iter().map(|(_, times)| times).sum();
    assert!(total > 5_000, "only {total} commands were carried out");
}

#[test]
#[ignore = "slow: 10,000 seeds"]
fn replicas_match_the_reference_on_many_seeds() {
    let threads = std::thread::available_parallelism().map_or(1, |threads| threads.get());
    let results: Vec<(Successes, Counts)> = std::thread::scope(|scope| {
        let spawn = |first| scope.spawn(move || run_all((first..SEEDS).step_by(threads)));
        let handles: Vec<_> = (0..threads as u64).map(spawn).collect();
        let joined = handles.into_iter().map(|thread| thread.join());
        joined.map(|result| result.expect("no violation")).collect()
    });
    let (mut successes, mut faults) = (Successes::default(), Counts::default());
    for (commands, counts) in results {
        successes.add(&commands);
        faults.add(&counts);
    }
    let total: u64 = successes.iter().map(|(_, times)| times).sum();
    assert!(total > SEEDS * 20, "only {total} commands were carried out");
    assert_eq!(faults.missing(), Vec::<&str>::new(), "never happened");
    assert_eq!(successes.missing(), Vec::<&str>::new(), "never carried out");
}

/// Adds up the reports of some seeds. Fails with the shortest example of each kind of failure.
fn run_and_sum(seeds: u64, run: impl Fn(u64) -> Result<money::Report, String>) -> money::Report {
    let (mut report, mut failures) = (money::Report::new(), Vec::new());
    for seed in 0..seeds {
        match run(seed) {
            Ok(result) => result.into_iter().for_each(|(name, times)| *report.entry(name).or_default() += times),
            Err(error) => failures.push(format!("seed {seed}: {error}")),
        }
    }
    let failed = failures.len();
    // Messages that start alike, apart from their numbers, count as one kind of failure.
    let kind = |text: &str| String::from_iter(text.chars().filter(|it| !it.is_numeric()).take(40));
    failures.sort_by_key(|it| (kind(it), it.len()));
    failures.dedup_by_key(|it| kind(it));
    println!("{report:?}");
    assert_eq!(failed, 0, "{}", failures.join("\n\n"));
    report
}

#[test]
fn buyers_have_tickets_or_their_money_after_the_log_loses_its_end() {
    check_rewinds(60);
}

#[test]
#[ignore = "slow: 1,000 seeds"]
fn buyers_have_tickets_or_their_money_after_rewinds_on_more_seeds() {
    check_rewinds(1_000);
}

fn check_rewinds(seeds: u64) {
    let report = run_and_sum(seeds, |seed| money::run_with_rewinds(seed, 3));
    for case in ["lost payment", "lost refund", "lost dispute"] {
        assert!(report[case] > seeds, "{case}");
    }
    assert!(report["lost return"] > 0);
}

#[test]
fn charges_pay_or_are_refunded_or_unmatched() {
    check_payments(500);
}

#[test]
#[ignore = "slow: 2,000 seeds"]
fn charges_pay_or_are_refunded_or_unmatched_on_more_seeds() {
    check_payments(2_000);
}

/// Runs the payment simulation, and checks that each situation occurred often enough to count as tested. The first list
/// has the common situations, and the second the rare ones.
fn check_payments(seeds: u64) {
    let report = run_and_sum(seeds, |seed| money::run(seed, 400));
    for case in ["paid", "paid late", "refunded", "unmatched", "refund failed later"] {
        assert!(report[case] > seeds / 2, "{case}");
    }
    for case in [
        "partial outside refund",
        "ended by an outside refund",
        "outside refund failed",
        "refund overtaken",
        "dispute settled in part",
        "dispute with reversal",
        "permanent refusal",
        "refund retried",
        "refund by hand",
        "seats kept for a debit",
        "debit too slow",
        "debit bounced",
        "paid by transfer",
        "money after the end",
        "rate limit",
    ] {
        assert!(report[case] > seeds / 20, "{case}");
    }
}

#[test]
fn the_same_seed_gives_the_same_run() {
    for seed in 0..20 {
        assert_eq!(run(seed, 500).expect("nothing is wrong"), run(seed, 500).expect("nothing is wrong"), "seed {seed}");
    }
}

#[test]
fn failure_shrinks_to_the_necessary_events() {
    use std::time::Duration;

    use onsale_chaos_tests::layer1::harness::{Event, Harness};
    use onsale_chaos_tests::layer1::plan::Plan;
    use onsale_chaos_tests::layer1::run::Failure;
    use onsale_chaos_tests::layer1::shrink::{describe, shrink};

    // The domain has no known bug, so provoke a failure by crashing a replica that does not exist.
    let plan = Plan::from_seed(3, 50);
    let mut harness = Harness::new(&plan).expect("a valid plan");
    let events = vec![
        Event::Snapshot { replica: 0 },
        Event::Inspect { replica: 1 },
        Event::Crash { replica: plan.replicas + 7, keeps_snapshot: true },
    ];
    let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        events.iter().cloned().try_for_each(|event| harness.step(event).map(|_| ()))
    }));
    assert!(result.is_err(), "there is no such replica");
    let failure = Failure { plan, violation: "no such replica".to_owned(), events };
    let (shrunk, _) = shrink(&failure, Duration::from_secs(5));
    assert_eq!(describe(&shrunk).len(), 1, "{shrunk:?}");
}

#[test]
fn after_sale_matches_a_naive_model() {
    check_after_sale(160);
}

#[test]
#[ignore = "slow: 400 seeds"]
fn after_sale_matches_a_naive_model_on_more_seeds() {
    check_after_sale(400);
}

fn check_after_sale(seeds: u64) {
    let report = run_and_sum(seeds, |seed| onsale_chaos_tests::after_sale::run(seed, 300));
    for case in ["record_outside_refund", "reversal", "dispute settled in part", "note_payment", "record_manual_refund"]
    {
        assert!(report.contains_key(case), "{case}");
    }
    assert!(report.len() >= 20 && report.values().all(|done| *done >= seeds / 4), "{report:?}");
}

//! Layer 1 in small runs. A failure prints the one command that repeats it.

use chaos_tests::layer1::faults::Counts;
use chaos_tests::layer1::run::{CarriedOut, run};
use chaos_tests::money;

const SEEDS: u64 = 10_000;

const COMMANDS: usize = 200;

/// Which commands of these seeds were carried out, and what happened meanwhile.
fn run_all(seeds: impl Iterator<Item = u64>) -> (CarriedOut, Counts) {
    let (mut done, mut faults) = (CarriedOut::default(), Counts::default());
    for seed in seeds {
        match run(seed, COMMANDS) {
            Ok(report) => {
                done.add(&report.carried_out);
                faults.add(&report.faults);
            }
            Err(failure) => panic!(
                "{}\nrepeat it: cargo run -p chaos-tests --release --bin domain -- --seed {seed} --commands {COMMANDS}",
                failure.wrong
            ),
        }
    }
    (done, faults)
}

#[test]
fn replicas_match_the_reference_on_the_seeds_of_this_commit() {
    let (done, _) = run_all(crate::seeds::of_commit(500));
    let all: u64 = done.iter().map(|(_, times)| times).sum();
    assert!(all > 5_000, "only {all} commands were carried out");
}

#[test]
#[ignore = "slow: 10,000 seeds"]
fn replicas_do_what_the_reference_does() {
    let threads = std::thread::available_parallelism().map_or(1, |threads| threads.get());
    let ran: Vec<(CarriedOut, Counts)> = std::thread::scope(|scope| {
        let share = |first| scope.spawn(move || run_all((first..SEEDS).step_by(threads)));
        let running: Vec<_> = (0..threads as u64).map(share).collect();
        let joined = running.into_iter().map(|thread| thread.join());
        joined.map(|ran| ran.expect("no violation")).collect()
    });
    let (mut done, mut faults) = (CarriedOut::default(), Counts::default());
    for (more, happened) in ran {
        done.add(&more);
        faults.add(&happened);
    }
    let all: u64 = done.iter().map(|(_, times)| times).sum();
    assert!(all > SEEDS * 20, "only {all} commands were carried out");
    assert_eq!(faults.missing(), Vec::<&str>::new(), "never happened");
    assert_eq!(done.missing(), Vec::<&str>::new(), "never carried out");
}

/// Adds up the reports of some seeds. Fails with the shortest example of each kind of failure.
fn sum_of(seeds: u64, run: impl Fn(u64) -> Result<money::Report, String>) -> money::Report {
    let (mut report, mut failures) = (money::Report::new(), Vec::new());
    for seed in 0..seeds {
        match run(seed) {
            Ok(ran) => ran
                .into_iter()
                .for_each(|(name, times)| *report.entry(name).or_default() += times),
            Err(wrong) => failures.push(format!("seed {seed}: {wrong}")),
        }
    }
    let failed = failures.len();
    let kind = |text: &str| String::from_iter(text.chars().filter(|it| !it.is_numeric()).take(40));
    failures.sort_by_key(|it| (kind(it), it.len()));
    failures.dedup_by_key(|it| kind(it));
    println!("{report:?}");
    assert_eq!(failed, 0, "{}", failures.join("\n\n"));
    report
}

#[test]
fn every_payment_buys_or_goes_back_or_is_listed() {
    check_payments(500);
}

#[test]
#[ignore = "slow: 2,000 seeds"]
fn every_payment_buys_or_goes_back_or_is_listed_on_more_seeds() {
    check_payments(2_000);
}

fn check_payments(seeds: u64) {
    let report = sum_of(seeds, |seed| money::run(seed, 400));
    for case in [
        "paid",
        "paid late",
        "refunded",
        "unmatched",
        "refund failed later",
    ] {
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
        assert_eq!(
            run(seed, 500).expect("nothing is wrong"),
            run(seed, 500).expect("nothing is wrong"),
            "seed {seed}"
        );
    }
}

#[test]
fn a_failure_shrinks_to_what_it_needs() {
    use std::time::Duration;

    use chaos_tests::layer1::plan::Plan;
    use chaos_tests::layer1::run::Failure;
    use chaos_tests::layer1::shrink::{describe, shrink};
    use chaos_tests::layer1::stage::{Event, Stage};

    // Nothing is wrong with the domain, so a crash of a replica that does not exist has to do.
    let plan = Plan::draw(3, 50);
    let mut stage = Stage::new(&plan).expect("a house");
    let events = vec![
        Event::Snapshot { replica: 0 },
        Event::Inspect { replica: 1 },
        Event::Crash {
            replica: plan.replicas + 7,
            keeps_snapshot: true,
        },
    ];
    let played = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        events
            .iter()
            .cloned()
            .try_for_each(|event| stage.step(event).map(|_| ()))
    }));
    assert!(played.is_err(), "there is no such replica");
    let failure = Failure {
        plan,
        wrong: "no such replica".to_owned(),
        events,
    };
    let (fewer, _) = shrink(&failure, Duration::from_secs(5));
    assert_eq!(describe(&fewer).len(), 1, "{fewer:?}");
}

#[test]
fn gates_returns_and_books_agree_with_a_naive_list() {
    check_after_sale(160);
}

#[test]
#[ignore = "slow: 400 seeds"]
fn gates_returns_and_books_agree_with_a_naive_list_on_more_seeds() {
    check_after_sale(400);
}

fn check_after_sale(seeds: u64) {
    let report = sum_of(seeds, |seed| chaos_tests::after_sale::run(seed, 300));
    for case in [
        "record_outside_refund",
        "reversal",
        "dispute settled in part",
        "note_payment",
        "record_manual_refund",
    ] {
        assert!(report.contains_key(case), "{case}");
    }
    assert!(
        report.len() >= 20 && report.values().all(|done| *done >= seeds / 4),
        "{report:?}"
    );
}

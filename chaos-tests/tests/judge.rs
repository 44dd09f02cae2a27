//! Tests that the history checker accepts real histories and rejects impossible ones.

mod spec;
mod windows;

use onsale_chaos_tests::history::check::{Verdict, check};
use onsale_chaos_tests::history::generate::{Options, generate};
use onsale_chaos_tests::history::record::{Outcome, Record, read, write};

/// Varies the options with the seed. Every 27 seeds cover all combinations of hold lifetime, rate of lost responses and
/// percentage of retries. `finals` is the number of final-state records.
fn options(seed: u64) -> Options {
    Options {
        seed,
        ops: 600,
        clients: 1 + seed as u32 % 12,
        rows: 4,
        seats_in_row: 10,
        hold_ttl_ms: [300, 5_000, 600_000][seed as usize % 3],
        lost: [0, 10, 60][seed as usize / 3 % 3],
        retried: [0, 50, 100][seed as usize / 9 % 3],
        reads: 60,
        finals: 2,
    }
}

#[test]
fn generated_histories_are_legal() {
    let mut undecided = 0;
    for seed in 0..600 {
        let records = generate(&options(seed));
        let (verdict, tally) = check(&records);
        assert!(tally.ops >= 600 && tally.finals == 2, "{tally:?}");
        match verdict {
            // Without retries, there may be more possible outcomes than the checker searches.
            Verdict::Undecided(_) if options(seed).retried < 100 => undecided += 1,
            verdict => assert_eq!(verdict, Verdict::Legal, "seed {seed}, {:?}", options(seed)),
        }
    }
    println!("{undecided} undecided");
    assert!(undecided < 60, "{undecided} undecided");
}

#[test]
fn history_survives_a_round_trip() {
    let records = generate(&options(4));
    let mut text = Vec::new();
    write(&records, &mut text).unwrap();
    assert_eq!(read(text.as_slice()).unwrap(), records);
}

#[test]
fn corrupted_final_state_is_illegal() {
    let records = generate(&options(27));
    assert_eq!(check(&records).0, Verdict::Legal);
    type Corruption = (&'static str, fn(&mut Record));
    let corruptions: [Corruption; 5] = [
        ("an acknowledged order is gone", |record| {
            if let Record::Final(state) = record {
                state.orders.pop();
            }
        }),
        ("a paid order is cancelled", |record| {
            if let Record::Final(state) = record
                && let Some(order) = state.orders.iter_mut().find(|order| order.paid)
            {
                order.paid = false;
            }
        }),
        ("a seat is gone", |record| {
            if let Record::Final(state) = record {
                state.seen.sold.pop();
            }
        }),
        ("a hold outlives its deadline", |record| {
            if let Record::Final(state) = record {
                state.now_ms += 1_000_000;
            }
        }),
        ("a seat is sold and held", |record| {
            if let Record::Final(state) = record {
                let run = state.seen.sold[0];
                state.seen.held.push(run);
            }
        }),
    ];
    for (name, corrupt) in corruptions {
        let mut changed = records.clone();
        changed.iter_mut().rev().take(1).for_each(corrupt);
        assert_ne!(changed, records, "{name}");
        assert!(matches!(check(&changed).0, Verdict::Illegal(_)), "{name}");
    }
}

#[test]
fn two_answers_under_one_key_are_illegal() {
    let mut records = generate(&options(4));
    let duplicate = records.iter().find_map(|record| match record {
        Record::Op(op) if matches!(op.outcome, Outcome::Done(_)) => Some(op.clone()),
        _ => None,
    });
    let mut duplicate = duplicate.expect("something was done");
    if let Outcome::Done(done) = &mut duplicate.outcome {
        done.revision += 1;
    }
    records.push(Record::Op(duplicate));
    assert!(matches!(check(&records).0, Verdict::Illegal(_)));
}

//! Compares the history checker with stateright's linearizability tester on mutations of short histories (*windows*).
//!
//! The tester tries every order and shares no code with the checker, so it decides whether a mutated window is still
//! legal. The checker must reach the same verdict.

use std::collections::BTreeMap;

use onsale_chaos_tests::history::check::{Verdict, check};
use onsale_chaos_tests::history::generate::{Options, generate};
use onsale_chaos_tests::history::mutate::{Mutation, mutate};
use onsale_chaos_tests::history::record::{Call, Id, Op, Outcome, Reason, Record, Rejected, SectionSize};
use onsale_chaos_tests::layer1::Rng;
use rand::SeedableRng as _;
use stateright::semantics::{ConsistencyTester, LinearizabilityTester};

use crate::judge::spec::Spec;

/// The number of illegal mutations to test.
const ILLEGAL_CASES: usize = 12_000;

/// Generates a history with either expiring holds or lost responses, but not both. An unanswered call has no known log
/// time, so the tester could not know which holds it expires.
fn window(seed: u64) -> Vec<Record> {
    let is_lossy = seed.is_multiple_of(2);
    let mut records = generate(&Options {
        seed,
        ops: 7 + seed as usize % 5,
        clients: 2 + seed as u32 / 2 % 3,
        rows: 1,
        seats_in_row: 5,
        hold_ttl_ms: if is_lossy { 100_000_000 } else { 60 },
        // `lost` and `reads` are rates per thousand calls.
        lost: if is_lossy { 150 } else { 0 },
        retried: 0,
        reads: 200,
        finals: 0,
    });
    records.retain(|record| !matches!(record, Record::Op(op) if op.outcome == Outcome::Failed));
    records
}

/// Returns a rejected call that follows all others, and so pins the final revision and log time.
fn closing_call(records: &[Record], seed: u64) -> Record {
    let ops = || {
        records.iter().filter_map(|record| match record {
            Record::Op(op) => Some(op),
            _ => None,
        })
    };
    let end = ops().map(|op| op.returned.unwrap_or(op.invoke)).max();
    let positions = ops().filter_map(|op| match &op.outcome {
        Outcome::Done(done) => Some((done.revision, done.index, done.at_ms)),
        Outcome::Rejected(it) => Some((it.revision, it.index, it.at_ms)),
        Outcome::Seen(it) => Some((it.revision, it.index, None)),
        Outcome::Failed | Outcome::Unknown => None,
    });
    let (mut revision, mut index, mut at_ms) = (0, 0, None);
    for (this_revision, this_index, this_at_ms) in positions {
        revision = revision.max(this_revision);
        index = index.max(this_index);
        at_ms = at_ms.max(this_at_ms);
    }
    let is_lossy = seed.is_multiple_of(2);
    let end = end.unwrap_or(0);
    // An administrative call, which touches no seat, with a client and a key that no other call has.
    Record::Op(Op {
        sale: 1,
        client: u32::MAX - 1,
        key: Id(1 << 90),
        call: Call::Govern,
        asked: None,
        ttl_ms: None,
        invoke: end + 2,
        returned: Some(end + 3),
        outcome: Outcome::Rejected(Rejected {
            index: index + 1,
            revision,
            // If holds can expire, a later time would require them to have expired.
            at_ms: at_ms.filter(|_| is_lossy),
            reason: Reason::Other { name: "the end".to_owned() },
        }),
    })
}

fn is_linearizable(records: &[Record]) -> bool {
    // `Record::House` describes the venue.
    let seats = records.iter().find_map(|record| match record {
        Record::House(house) => match house.sections[..] {
            [SectionSize::Seats(seats)] => Some(seats as usize),
            _ => None,
        },
        _ => None,
    });
    let mut tester = LinearizabilityTester::new(Spec::new(seats.expect("one venue")));
    let mut events: Vec<(u64, bool, &Op)> = Vec::new();
    for record in records {
        if let Record::Op(op) = record {
            events.push((op.invoke, false, op));
            events.extend(op.returned.map(|returned| (returned, true, op)));
        }
    }
    // Invocations sort before returns, so that calls which touch in time are concurrent.
    events.sort_by_key(|(at, is_return, _)| (*at, *is_return));
    for (_, is_return, op) in events {
        let result = if is_return {
            tester.on_return(op.client, op.outcome.clone())
        } else {
            tester.on_invoke(op.client, op.clone())
        };
        result.unwrap_or_else(|reason| panic!("{reason}"));
    }
    tester.is_consistent()
}

#[test]
#[ignore = "slow: runs a general linearizability tester"]
fn history_checker_agrees_with_stateright() {
    let (mut illegal, mut legal, mut by_kind) = (0, 0, BTreeMap::new());
    let mut seed = 0;
    while illegal < ILLEGAL_CASES {
        seed += 1;
        let records = window(seed);
        let closing = closing_call(&records, seed);
        let with_end = |mut records: Vec<Record>| {
            records.push(closing.clone());
            records
        };
        let unchanged = with_end(records.clone());
        assert!(is_linearizable(&unchanged), "seed {seed}: {unchanged:#?}");
        assert_eq!(check(&unchanged).0, Verdict::Legal, "seed {seed}: {unchanged:#?}");
        let mut rng = Rng::seed_from_u64(seed);
        for mutation in Mutation::ALL {
            let Some(mutated) = mutate(&records, mutation, &mut rng) else {
                continue;
            };
            let mutated = with_end(mutated);
            let verdict = check(&mutated).0;
            if is_linearizable(&mutated) {
                legal += 1;
                assert_eq!(verdict, Verdict::Legal, "seed {seed}, {mutation:?}: {mutated:#?}");
            } else {
                illegal += 1;
                *by_kind.entry(mutation).or_insert(0) += 1;
                assert!(matches!(verdict, Verdict::Illegal(_)), "seed {seed}, {mutation:?}: {verdict:?} {mutated:#?}");
            }
        }
    }
    println!("{illegal} of {illegal} rejected, by kind {by_kind:?}; {legal} stayed legal; {seed} windows");
    assert_eq!(by_kind.len(), Mutation::ALL.len());
    assert!(by_kind.values().all(|count| *count > 200), "{by_kind:?}");
}

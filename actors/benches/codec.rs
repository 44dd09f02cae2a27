//! Benchmarks the packed formats, and a batch's path through a sale actor on an in-memory replica.
//!
//! `cargo bench -p onsale-actors --bench codec`

#[allow(dead_code)] // the tests use more of it
#[path = "../tests/sale/solo.rs"]
mod solo;

use std::hint::black_box;
use std::time::Duration;

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use onsale_actors::Config;
use onsale_actors::codec::answer::{DecidedAt, put_done};
use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record::{Records, decode};
use onsale_actors::faults::Faults;
use onsale_core::ids::{IdempotencyKey, Revision};
use onsale_core::outcome::{Done, SeatRun, SeatRuns};
use onsale_core::rules::SaleRules;
use onsale_domain::command::Command;
use solo::{TestNode, confirm, hold_one, put_record};

fn formats(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("codec");
    let mut records = Vec::new();
    for number in 0..1000 {
        put_record(IdempotencyKey(number), hold_one(number), &mut records);
    }
    group.throughput(Throughput::Elements(1000));
    group.bench_function("decode 1000 place_hold", |bencher| {
        let mut scratch = Scratch::default();
        bencher.iter(|| {
            for record in Records::new(black_box(&records)) {
                black_box(decode(record, &mut scratch).is_ok());
            }
        });
    });
    group.bench_function("encode 1000 place_hold", |bencher| {
        let mut out = Vec::with_capacity(records.len());
        bencher.iter(|| {
            out.clear();
            for number in 0..1000 {
                put_record(IdempotencyKey(number), hold_one(number), &mut out);
            }
            black_box(out.len())
        });
    });
    let done = Done {
        revision: Revision(7),
        deadline_ms: 9,
        seats: SeatRuns::One(SeatRun { section: 1, count: 4, first: 16 }),
    };
    group.bench_function("encode 1000 answers", |bencher| {
        let mut out = Vec::new();
        bencher.iter(|| {
            out.clear();
            for call_id in 0..1000 {
                let log_index = DecidedAt::default().log_index;
                put_done(call_id, log_index, black_box(&done), &mut out);
            }
            black_box(out.len())
        });
    });
    group.finish();
}

/// Holds and confirms single seats in batches of 500 pairs. Test mode lets the sale be reset when it sells out.
fn actor(criterion: &mut Criterion) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let rules = SaleRules { test_mode: true, ..SaleRules::default() };
    let node = runtime.block_on(TestNode::start(Config::default(), Faults::default()));
    // Event 1, with 2,000 rows of seats.
    let sale = runtime.block_on(node.open_sale(1, 2000, &rules));
    let mut group = criterion.benchmark_group("actor");
    group.throughput(Throughput::Elements(1000));
    let mut hold: u128 = 1;
    group.bench_function(BenchmarkId::new("commands", "500 holds and confirms"), |bencher| {
        bencher.iter(|| {
            let mut records = Vec::with_capacity(100_000);
            for number in hold..hold + 500 {
                put_record(node.key(), hold_one(number), &mut records);
                put_record(node.key(), confirm(number), &mut records);
            }
            hold += 500;
            runtime.block_on(async {
                // Reset the sale every 20,000 holds, so that it never runs out of seats.
                if hold % 20_000 < 500 {
                    node.execute(&sale, Command::ReopenSale).await;
                }
                let mut answers = node.submit(&sale, records, Duration::from_secs(10));
                for _ in 0..1000 {
                    answers.next().await;
                }
            });
        });
    });
    group.finish();
}

criterion_group!(benches, formats, actor);
criterion_main!(benches);

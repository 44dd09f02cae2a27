//! Measures how long a sale of 20,000 seats takes to apply commands. Run it with `cargo bench -p onsale-domain`.
//!
//! Each result is the mean over a sale that repeatedly sells out and reopens, so it covers both an empty and a nearly
//! full venue. `place_hold` measures `PlaceHold` alone, including its idempotency check.

#![allow(missing_docs, clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types)]

use std::hint::black_box;
use std::time::{Duration, Instant};

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use onsale_core::change::Change;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{Kind, Rule, RuleInputs, Scratch, Terms, Ticket};
use onsale_core::rules::SaleRules;
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};

/// Returns a venue of 20,000 seats in rows of 25, divided into `sections` equal sections.
fn venue(sections: usize) -> Venue {
    let rows = 800 / sections;
    let seat = |row: i32, seat: i32| SeatPlan {
        x: (seat - 12) * (50 + row),
        y: row * 80 + (seat - 12) * (seat - 12) / 2,
        ..SeatPlan::default()
    };
    let section = |_| SectionPlan::Seated {
        focal_x: 0,
        focal_y: -400,
        rows: (0..rows as i32)
            .map(|row| RowPlan { seats: (0..25).map(|number| seat(row, number)).collect() })
            .collect(),
    };
    Venue { sections: (0..sections).map(section).collect() }
}

struct Driver {
    sale: Sale,
    changes: Vec<Change>,
    sequence: u64,
}

impl Driver {
    fn new(sections: usize) -> Driver {
        let rules = SaleRules { test_mode: true, ..SaleRules::default() };
        let sale = Sale::new(&venue(sections), rules, 7, onsale_core::bounds::FIRST_LEVEL).unwrap();
        let mut driver = Driver { sale, changes: Vec::with_capacity(1 << 16), sequence: 0 };
        driver.apply(Command::OpenSale);
        driver
    }

    fn apply(&mut self, command: Command<'_>) -> Outcome {
        self.sequence += 1;
        // Commands arrive half a microsecond apart, as under full load. The rest of the key is pseudo-random.
        let at_ms = 1_000_000 + self.sequence / 2_000;
        let random = self.sequence.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let key = IdempotencyKey(u128::from(at_ms) << 80 | u128::from(random));
        let request = Request { partner: PartnerId(1), channel: ChannelId(1), key, hash: random, command };
        self.changes.clear();
        self.sale.apply(at_ms, &request, &mut self.changes)
    }

    fn unique_id(&self) -> u128 {
        u128::from(self.sequence) << 64 | u128::from(self.sequence.wrapping_mul(0xD6E8_FEB8_6659_FD93))
    }

    fn place(&mut self, quantity: u16) -> Option<HoldId> {
        let lines = [HoldLine::BestAvailable {
            quantity,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: false,
            split: false,
        }];
        let hold = HoldId(self.unique_id());
        let place = PlaceHold {
            token: None,
            options: None,
            hold,
            buyer: BuyerId(hold.0),
            ttl_ms: 0,
            lines: &lines,
            seats: &[],
            sections: &[],
        };
        match self.apply(Command::PlaceHold(place)) {
            Outcome::Done(_) => Some(hold),
            Outcome::Rejected(_) => None,
        }
    }

    fn confirm(&mut self, hold: HoldId) {
        let payment = PaymentReference::new(b"pay_0123456789abcdef").unwrap();
        black_box(self.apply(Command::ConfirmHold { hold, order: OrderId(hold.0), payment }));
    }

    /// Places `operations` holds, reopening the sale when it sells out. Returns the time taken, without the reopening.
    fn sell_through(&mut self, operations: u64, mut size: impl FnMut(u64) -> u16, confirm: bool) -> Duration {
        let mut elapsed = Duration::ZERO;
        let mut done = 0;
        let mut open: Vec<HoldId> = Vec::new();
        while done < operations {
            let start = Instant::now();
            let mut is_sold_out = false;
            while done < operations {
                match self.place(size(done)) {
                    Some(hold) if confirm => self.confirm(hold),
                    Some(hold) => open.push(hold),
                    None => {
                        is_sold_out = true;
                        break;
                    }
                }
                done += 1;
            }
            elapsed += start.elapsed();
            if is_sold_out {
                for hold in open.drain(..) {
                    self.apply(Command::ReleaseHold { hold });
                }
                self.apply(Command::ReopenSale);
            }
        }
        elapsed
    }
}

fn decisions(c: &mut Criterion) {
    let mut group = c.benchmark_group("place_hold");
    group
        .throughput(Throughput::Elements(1))
        .measurement_time(Duration::from_secs(2))
        .warm_up_time(Duration::from_millis(500));
    for sections in [1, 40] {
        for quantity in [1_u16, 2, 4, 8] {
            let name = format!("best_{quantity}_of_20000_in_{sections}_sections");
            group.bench_function(name, |b| {
                let mut driver = Driver::new(sections);
                b.iter_custom(|n| driver.sell_through(n, |_| quantity, false));
            });
        }
    }
    group.bench_function("best_1_to_8_mixed", |b| {
        let mut driver = Driver::new(40);
        let random_size = |at: u64| 1 + (at.wrapping_mul(0x9E37_79B9) >> 8) as u16 % 8;
        b.iter_custom(|n| driver.sell_through(n, random_size, false));
    });
    group.finish();
}

fn operations(c: &mut Criterion) {
    let mut group = c.benchmark_group("place_and_confirm");
    group
        .throughput(Throughput::Elements(1))
        .measurement_time(Duration::from_secs(2))
        .warm_up_time(Duration::from_millis(500));
    for quantity in [1_u16, 4] {
        group.bench_function(format!("best_{quantity}"), |b| {
            let mut driver = Driver::new(1);
            b.iter_custom(|n| driver.sell_through(n, |_| quantity, true));
        });
    }
    group.bench_function("with_2000_abandoned_holds", |b| {
        let mut driver = Driver::new(1);
        for _ in 0..2_000 {
            driver.place(1);
        }
        b.iter_custom(|n| driver.sell_through(n, |_| 1, true));
    });
    group.bench_function("chosen_seat", |b| {
        let mut driver = Driver::new(1);
        let mut seat = 0_u32;
        b.iter(|| {
            if seat == 20_000 {
                driver.apply(Command::ReopenSale);
                seat = 0;
            }
            let seats = [SeatRef { section: 0, seat }];
            seat += 1;
            let hold = HoldId(driver.unique_id());
            let lines = [HoldLine::Seats { count: 1 }];
            let place = PlaceHold {
                token: None,
                options: None,
                hold,
                buyer: BuyerId(1),
                ttl_ms: 0,
                lines: &lines,
                seats: &seats,
                sections: &[],
            };
            black_box(driver.apply(Command::PlaceHold(place)));
            driver.confirm(hold);
        });
    });
    group.finish();
}

fn refusals(c: &mut Criterion) {
    let mut group = c.benchmark_group("sold_out");
    group
        .throughput(Throughput::Elements(1))
        .measurement_time(Duration::from_secs(2))
        .warm_up_time(Duration::from_millis(500));
    let mut driver = Driver::new(40);
    while let Some(hold) = driver.place(8) {
        driver.confirm(hold);
    }
    while let Some(hold) = driver.place(1) {
        driver.confirm(hold);
    }
    group.bench_function("through_apply", |b| b.iter(|| black_box(driver.place(2))));
    // The leader's fast path rejects a hold that cannot succeed, without writing a log entry.
    group.bench_function("hopeless", |b| {
        let lines = [HoldLine::BestAvailable {
            quantity: 2,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: false,
            split: false,
        }];
        let place = PlaceHold {
            token: None,
            options: None,
            hold: HoldId(1),
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines: &lines,
            seats: &[],
            sections: &[],
        };
        let mut n = 0_u128;
        b.iter(|| {
            n += 1;
            let now_ms = driver.sale.now_ms();
            let key = IdempotencyKey(u128::from(now_ms + 1_000) << 80 | n);
            let command = Command::PlaceHold(place);
            let request = Request { partner: PartnerId(1), channel: ChannelId(1), key, hash: 1, command };
            black_box(driver.sale.early_rejection(&request, now_ms))
        });
    });
    group.finish();
}

/// Prices four tickets under fifty rules. Every kind of rule gives a discount.
fn prices(c: &mut Criterion) {
    let kinds = [
        Kind::Percent { off_ppm: 10_000 },
        Kind::Amount { off: 10 },
        Kind::Cheapest { group: 2, take: 1, off_ppm: 5_000 },
        Kind::Bundle { of: vec![(0, 2), (1, 2)], price: 17_000 },
        Kind::Set { price: 4_900 },
    ];
    let rules = kinds.iter().cycle().take(50).map(|kind| Rule {
        kind: kind.clone(),
        types: vec![],
        sections: vec![],
        misses_slot: false,
        add_on_slots: None,
        from_ms: 0,
        until_ms: 0,
        min_count: 2,
        min_total: 1_000,
        best_of: None,
        gives_rest: false,
        tickets_per_use: None,
    });
    let terms = Terms::new(1, 100, rules.collect()).unwrap();
    let context = RuleInputs { now_ms: 1, eligible_rules: u64::MAX, stock: &[], is_remainder: false };
    // Two tickets of each of the two types, which completes the bundle.
    let undiscounted = [0, 0, 1, 1].map(|kind| Ticket { kind, section: None, price: 5_000, rules: 0 });
    let mut scratch = Scratch::default();
    c.bench_function("price/four_tickets_fifty_rules", |b| {
        b.iter(|| {
            let mut tickets = black_box(undiscounted);
            terms.price(&context, &mut tickets, &mut scratch, |_| {});
            tickets
        });
    });
}

criterion_group!(benches, decisions, operations, refusals, prices);
criterion_main!(benches);

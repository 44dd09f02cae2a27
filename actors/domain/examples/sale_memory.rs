//! Measures the heap memory of an idle sale of 500 seats, and of a sale of 100,000 seats before and after it sells out.
//!
//! Run it with `cargo run --release -p onsale-domain --example sale_memory`.

// The purity lints are meant for the library. This example prints and uses atomics.
#![allow(clippy::disallowed_macros, clippy::disallowed_types)]

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicUsize, Ordering};

use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};

struct CountingAllocator;

static ALLOCATED: AtomicUsize = AtomicUsize::new(0);

// SAFETY: every call goes to the system's allocator unchanged.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATED.fetch_add(layout.size(), Ordering::Relaxed);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        ALLOCATED.fetch_sub(layout.size(), Ordering::Relaxed);
        unsafe { System.dealloc(memory, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

fn venue(rows: i32) -> Venue {
    let seat = |x: i32, y: i32| SeatPlan { x: x * 50, y: y * 80, ..SeatPlan::default() };
    let rows = (0..rows).map(|y| RowPlan { seats: (0..25).map(|x| seat(x, y)).collect() }).collect();
    Venue { sections: vec![SectionPlan::Seated { focal_x: 600, focal_y: -400, rows }] }
}

fn apply(sale: &mut Sale, n: u64, command: Command<'_>) -> Outcome {
    // A key is a UUIDv7, whose top 48 bits are a timestamp.
    let key = IdempotencyKey(u128::from(1_000_000 + n / 1_000) << 80 | u128::from(n + 1));
    let request = Request { partner: PartnerId(1), channel: ChannelId(1), key, hash: n, command };
    sale.apply(1_000_000 + n / 1_000, &request, &mut Vec::new())
}

fn main() {
    let before = ALLOCATED.load(Ordering::Relaxed);
    let small = venue(20);
    let venue_bytes = ALLOCATED.load(Ordering::Relaxed) - before;
    let sales: Vec<Sale> = (0..100)
        .filter_map(|seed| Sale::new(&small, SaleRules::default(), seed, onsale_core::bounds::FIRST_LEVEL).ok())
        .collect();
    let used = ALLOCATED.load(Ordering::Relaxed) - before - venue_bytes;
    println!("idle sale of 500 seats: {} bytes", used / sales.len());
    drop(sales);

    let before = ALLOCATED.load(Ordering::Relaxed);
    let Ok(mut sale) = Sale::new(&venue(4_000), SaleRules::default(), 1, onsale_core::bounds::FIRST_LEVEL) else {
        return;
    };
    println!("new sale of 100,000 seats: {} KB", (ALLOCATED.load(Ordering::Relaxed) - before) / 1_000);
    apply(&mut sale, 0, Command::OpenSale);
    let mut n = 1_u64;
    loop {
        let quantity = 1 + (n % 4) as u16;
        let category = CategoryChoice::Any;
        let lines = [HoldLine::BestAvailable { quantity, category, section_count: 0, accessible: false, split: true }];
        let hold = HoldId(u128::from(n) << 64 | 7);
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
        if let Outcome::Rejected(_) = apply(&mut sale, n, Command::PlaceHold(place)) {
            break;
        }
        let confirm =
            Command::ConfirmHold { hold, order: OrderId(hold.0), payment: PaymentReference::new(b"pay").unwrap() };
        apply(&mut sale, n + 1, confirm);
        n += 2;
    }
    println!("the same sold out: {} KB, {:?}", (ALLOCATED.load(Ordering::Relaxed) - before) / 1_000, sale.counts());
}

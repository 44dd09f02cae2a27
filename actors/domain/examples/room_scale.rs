//! Measures a waiting room's memory per visitor, and the time to join, look up positions, admit and verify the order.
//!
//! Run it with `cargo run --release -p onsale-domain --example room_scale [visitors]`. The default is a million visitors. On
//! Linux, times are CPU time, so other processes hardly affect them.

// The purity lints are meant for the library. This example prints, and uses atomics and a clock.
#![allow(clippy::disallowed_macros, clippy::disallowed_types, clippy::disallowed_methods)]

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use onsale_core::ids::{ChannelId, PartnerId, VisitorId};
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::{Seed, verify};
use onsale_core::waiting_room::{Arrival, LaneRules, Plan, WaitingRoom};

struct CountingAllocator;

static ALLOCATED: AtomicUsize = AtomicUsize::new(0);
static PEAK: AtomicUsize = AtomicUsize::new(0);

// SAFETY: every call goes to the system's allocator unchanged.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let before = ALLOCATED.fetch_add(layout.size(), Ordering::Relaxed);
        PEAK.fetch_max(before + layout.size(), Ordering::Relaxed);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        ALLOCATED.fetch_sub(layout.size(), Ordering::Relaxed);
        unsafe { System.dealloc(memory, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

fn id(visitor: u64) -> VisitorId {
    let mixed = visitor.wrapping_mul(0x9E37_79B9_7F4A_7C15);
    VisitorId(u128::from(mixed) << 64 | u128::from(mixed.rotate_left(29)))
}

/// Returns the CPU time of this thread, if the system reports it.
fn cpu_seconds() -> Option<f64> {
    let stats = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
    let nanoseconds: f64 = stats.split(' ').next()?.parse().ok()?;
    Some(nanoseconds / 1e9)
}

fn timed(action: impl FnOnce()) -> f64 {
    let (start, cpu_start) = (Instant::now(), cpu_seconds());
    action();
    match (cpu_start, cpu_seconds()) {
        (Some(before), Some(after)) => after - before,
        _ => start.elapsed().as_secs_f64(),
    }
}

/// Runs `action` for each visitor and prints the rate.
fn measure(label: &str, visitors: u64, mut action: impl FnMut(u64)) {
    let seconds = timed(|| (0..visitors).for_each(&mut action));
    let rate = visitors as f64 / seconds / 1e6;
    println!("{label}: {seconds:.3} s, {rate:.2} million/s");
}

fn main() {
    let visitors: u64 = match std::env::args().nth(1) {
        Some(text) => text.parse().expect("the argument is a number of visitors"),
        None => 1_000_000,
    };
    let public_lane = LaneRules { channel: None, class: None, weight: 1 };
    let plan = Plan {
        lobby_at_ms: 0,
        open_at_ms: 1_000_000,
        seed: Seed([7; 32]),
        waits_for_beacon: false,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        ceilings: AdmissionLimits::default(),
        lanes: vec![public_lane],
    };
    let before = ALLOCATED.load(Ordering::Relaxed);
    let mut room = WaitingRoom::new(1, plan).expect("a valid plan");
    measure("joins", visitors, |visitor| {
        let arrival =
            Arrival { visitor: id(visitor), partner: PartnerId(1), channel: ChannelId(1), class: 0, party: 1 };
        room.join(&arrival, visitor / 1_000).unwrap();
    });
    let megabytes = |bytes: usize| bytes as f64 / 1e6;
    let used = ALLOCATED.load(Ordering::Relaxed) - before;
    let peak = PEAK.load(Ordering::Relaxed) - before;
    println!(
        "memory: {:.1} MB, {:.1} MB at most while it grew, {:.1} bytes a visitor",
        megabytes(used),
        megabytes(peak),
        used as f64 / visitors as f64,
    );
    println!("opening: {:.6} s", timed(|| room.run_timers(1_000_000)));
    let mut sum = 0_u64;
    measure("position lookups (the shuffle)", visitors, |visitor| {
        let status = room.status(id(visitor), PartnerId(1)).unwrap();
        sum = sum.wrapping_add(u64::from(status.number));
    });
    // Each visitor has a different number, from 0 up.
    assert_eq!(sum, visitors * (visitors - 1) / 2);
    let mut released = 0;
    measure("admissions", visitors, |visitor| {
        room.admit_up_to(visitor + 1, u32::MAX, 1_000_000 + visitor / 1_000, |_| released += 1);
    });
    assert_eq!(released, visitors);
    let proof = || assert_eq!(verify(&room.evidence(), &room.evidence_entries()), Ok(()));
    println!("verified: {:.3} s", timed(proof));
}

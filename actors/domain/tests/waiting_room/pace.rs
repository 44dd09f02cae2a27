//! Tests the admission controller, `AdmissionPacer`, which periodically samples a sale and decides how many visitors to admit.
//!
//! In the seeded simulation, admitted visitors either never come, or buy one to four tickets after a delay. The sale
//! serves a fixed number per second, and the rest queue. The pacer's rates are in thousandths of a visitor per second.
//!
//! `cargo test -p onsale-domain waiting_room::pace -- --nocapture` prints a table of the results.

// The tests print their results.
#![allow(clippy::disallowed_macros)]

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use onsale_core::waiting_room::pace::{AdmissionLimits, AdmissionPacer, LoadSample};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

const TICK_MS: u64 = 50;
const SAMPLE_MS: u64 = 250;
const HOLD_TARGET_MS: u32 = 250;

struct Random(StdRng);

impl Random {
    fn new(seed: u64) -> Random {
        Random(StdRng::seed_from_u64(seed))
    }

    fn party_size(&mut self) -> u64 {
        self.0.random_range(1..=4)
    }

    /// Returns a uniform value in [0, 1).
    fn fraction(&mut self) -> f64 {
        self.0.random()
    }

    fn exponential(&mut self, mean: f64) -> f64 {
        -mean * (1.0 - self.fraction()).ln()
    }
}

#[derive(Clone, Copy, Debug)]
struct Scenario {
    seed: u64,
    stock: u64,
    /// The number of visitors that the sale serves per second.
    capacity: f64,
    /// The fraction of visitors who use their pass.
    turnout: f64,
    /// The mean delay between admission and hold, on top of a minimum of one second.
    delay_ms: f64,
    pass_ttl_ms: u32,
    ceilings: AdmissionLimits,
}

#[derive(Clone, Copy, Debug, Default)]
struct Stats {
    /// The time until throughput, averaged over two seconds, first reached 90% of the capacity.
    at_capacity_ms: Option<u64>,
    sold_out_ms: u64,
    ideal_ms: u64,
    /// The longest period in which the latency of holds stayed above twice its target.
    slow_ms: u64,
    /// The number of admitted visitors who found no tickets left.
    turned_away: u64,
    released: u64,
    peak_per_minute: u64,
    peak_shoppers: u64,
}

/// Adds a count to a sliding window of `(time, count)` pairs, and returns the window's total.
fn slide(window: &mut VecDeque<(u64, u64)>, width_ms: u64, now_ms: u64, count: u64) -> u64 {
    window.push_back((now_ms, count));
    window.retain(|(at_ms, _)| at_ms + width_ms > now_ms);
    window.iter().map(|(_, count)| count).sum()
}

/// Simulates the sale in ticks until it sells out.
fn simulate(case: &Scenario) -> Stats {
    let mut rng = Random::new(case.seed);
    let mut pacer = AdmissionPacer::new(case.ceilings);
    let mut buyers_admitted_at: Vec<u64> = Vec::new();
    let mut sample = LoadSample {
        waiting: 100_000_000,
        free: case.stock,
        pass_ttl_ms: case.pass_ttl_ms,
        pass_tickets: 4,
        ..LoadSample::default()
    };
    // Each entry is a visitor's time of arrival at the sale, and their time of admission.
    let mut arrivals: BinaryHeap<Reverse<(u64, u64)>> = BinaryHeap::new();
    let mut queue: VecDeque<(u64, u64)> = VecDeque::new();
    let mut expiries: VecDeque<u64> = VecDeque::new();
    let mut last_minute: VecDeque<(u64, u64)> = VecDeque::new();
    let mut waits: Vec<u64> = Vec::new();
    let mut serving_budget = 0.0;
    let (mut served_in_sample, mut slow_since) = (0_u64, None);
    let mut served: VecDeque<(u64, u64)> = VecDeque::new();
    let mut stats = Stats {
        // The average party has 2.5 tickets, and the first arrives after a second.
        ideal_ms: (case.stock as f64 / 2.5 / case.capacity * 1000.0 + 1000.0) as u64,
        ..Stats::default()
    };
    let mut now_ms = 0;
    while sample.free > 0 {
        now_ms += TICK_MS;
        assert!(now_ms < 40 * stats.ideal_ms, "never sold out: {case:?}");
        // Admitted visitors reach the sale, and unused passes expire. `active` counts the admitted visitors who may
        // still buy.
        while let Some(Reverse((at_ms, admitted_ms))) = arrivals.peek().copied()
            && at_ms <= now_ms
        {
            arrivals.pop();
            queue.push_back((at_ms, admitted_ms));
        }
        while expiries.front().is_some_and(|end_ms| *end_ms <= now_ms) {
            expiries.pop_front();
            sample.active -= 1;
        }
        // The sale serves as many as its capacity allows. Little unused capacity carries over.
        serving_budget = f64::min(serving_budget + case.capacity * TICK_MS as f64 / 1000.0, case.capacity * 0.1 + 1.0);
        let mut served_now = 0;
        while serving_budget >= 1.0
            && let Some((at_ms, admitted_ms)) = queue.pop_front()
        {
            serving_budget -= 1.0;
            served_now += 1;
            waits.push(5 + now_ms - at_ms);
            let party = rng.party_size();
            let tickets = party.min(sample.free);
            match tickets {
                0 => stats.turned_away += 1,
                _ => {
                    sample.uses += 1;
                    buyers_admitted_at.push(admitted_ms);
                    sample.tickets += tickets;
                    sample.free -= tickets;
                    sample.active -= 1;
                }
            }
        }
        // Track the throughput of the last two seconds.
        served_in_sample += served_now;
        let served_recently = slide(&mut served, 2_000, now_ms, served_now);
        if served_recently as f64 >= 0.9 * 2.0 * case.capacity {
            stats.at_capacity_ms.get_or_insert(now_ms);
        }
        if !now_ms.is_multiple_of(SAMPLE_MS) {
            continue;
        }
        // Measure the sale for the controller. `released` is the total admitted, and `let_in_lately` is how many of
        // them may still be choosing seats.
        waits.sort_unstable();
        let mut current = sample;
        current.at_ms = now_ms;
        current.used = &buyers_admitted_at;
        current.let_in_lately = sample.released;
        current.hold_p99_ms = waits.get(waits.len() * 99 / 100).map_or(0, |wait| *wait as u32);
        let full = case.capacity * SAMPLE_MS as f64 / 1000.0;
        // The utilisation is in thousandths, and has up to 5% of noise.
        let noise = 0.95 + 0.1 * rng.fraction();
        current.busy = ((served_in_sample as f64 / full * noise * 1000.0) as u64).min(1000);
        if current.hold_p99_ms > 2 * HOLD_TARGET_MS {
            let since = *slow_since.get_or_insert(now_ms);
            stats.slow_ms = stats.slow_ms.max(now_ms - since + SAMPLE_MS);
        } else {
            slow_since = None;
        }
        waits.clear();
        served_in_sample = 0;
        // The controller returns the new total to admit. Each new visitor either arrives later or lets the pass expire.
        let up_to = pacer.sample(&current);
        buyers_admitted_at.clear();
        let admitted = up_to - sample.released;
        for _ in 0..admitted {
            if rng.fraction() < case.turnout {
                let delay_ms = 1000.0 + rng.exponential(case.delay_ms);
                arrivals.push(Reverse((now_ms + delay_ms as u64, now_ms)));
            } else {
                expiries.push_back(now_ms + u64::from(case.pass_ttl_ms));
            }
        }
        sample.released += admitted;
        sample.waiting -= admitted;
        sample.active += admitted;
        stats.peak_shoppers = stats.peak_shoppers.max(sample.active);
        let per_minute = slide(&mut last_minute, 60_000, now_ms, admitted);
        stats.peak_per_minute = stats.peak_per_minute.max(per_minute);
    }
    stats.sold_out_ms = now_ms;
    stats.released = sample.released;
    // Visitors who have not been served yet will find the event sold out.
    stats.turned_away += (arrivals.len() + queue.len()) as u64;
    stats
}

fn scenario(turnout: f64) -> Scenario {
    Scenario {
        seed: 1,
        stock: 80_000,
        capacity: 100.0,
        turnout,
        delay_ms: 6_000.0,
        // Ten times the usual delay, like the default for people.
        pass_ttl_ms: 60_000,
        ceilings: AdmissionLimits { per_minute: None, max_active: None, hold_ms: HOLD_TARGET_MS },
    }
}

#[test]
fn sale_stays_busy_but_not_overloaded_at_any_turnout() {
    println!(" turnout | capacity | delay | at capacity | sold out / ideal | slow | turned away");
    for turnout in [0.05, 0.1, 0.25, 0.5, 0.75, 0.95] {
        for (capacity, delay_ms, seed) in [(100.0, 6_000.0, 1), (500.0, 3_000.0, 2), (200.0, 9_000.0, 3)] {
            let case = Scenario { seed, capacity, delay_ms, stock: (capacity * 1_600.0) as u64, ..scenario(turnout) };
            let stats = simulate(&case);
            let at_capacity_ms = stats.at_capacity_ms.unwrap_or(u64::MAX);
            let ratio = stats.sold_out_ms as f64 / stats.ideal_ms as f64;
            println!(
                "{turnout:8} | {capacity:6}/s | {:4.0} s | {:9.1} s | {:6.1} s, {ratio:6.3} | {:.1} s | {}",
                delay_ms / 1000.0,
                at_capacity_ms as f64 / 1000.0,
                stats.sold_out_ms as f64 / 1000.0,
                stats.slow_ms as f64 / 1000.0,
                stats.turned_away,
            );
            assert!(at_capacity_ms <= 30_000, "{case:?}: {stats:?}");
            assert!(stats.slow_ms <= 5_000, "{case:?}: {stats:?}");
            assert!(ratio <= 1.1, "{case:?}: {stats:?}");
        }
    }
}

/// Measures the cost of reserving seats for slow buyers when there are none.
#[test]
fn long_pass_lifetime_delays_the_sell_out_only_once() {
    const CHOOSING_MS: u64 = 120_000;
    for turnout in [0.05, 0.5, 0.95] {
        let stats = simulate(&Scenario { pass_ttl_ms: 600_000, ..scenario(turnout) });
        let late_ms = stats.sold_out_ms - stats.ideal_ms;
        println!("{turnout:8} | {:.0} s late", late_ms as f64 / 1000.0);
        assert!(late_ms <= CHOOSING_MS + 40_000, "{stats:?}");
    }
}

/// Every fifth visitor is a bot that buys at once, from a sale that could serve everybody in a second.
#[test]
fn seats_are_kept_for_people_who_are_still_choosing() {
    let mut pacer = AdmissionPacer::new(AdmissionLimits::default());
    let mut sample =
        LoadSample { waiting: 1_000_000, free: 20_000, pass_ttl_ms: 600_000, pass_tickets: 4, ..LoadSample::default() };
    let mut used = Vec::new();
    while sample.at_ms < 100_000 {
        sample.at_ms += SAMPLE_MS;
        let up_to = pacer.sample(&LoadSample { used: &used, busy: 5, let_in_lately: sample.released, ..sample });
        let bots = up_to / 5 - sample.released / 5;
        used = vec![sample.at_ms; bots as usize];
        sample.active += up_to - sample.released - bots;
        sample.released = up_to;
        sample.uses += bots;
        sample.tickets += 4 * bots;
        sample.free = sample.free.saturating_sub(4 * bots);
    }
    assert_eq!(sample.tickets, 4_000, "a fifth of the seats");
}

#[test]
fn new_leader_reserves_seats_for_admitted_visitors() {
    let mut pacer = AdmissionPacer::new(AdmissionLimits::default()).resume(1_000_000);
    let mut sample = LoadSample {
        at_ms: 5_000_000,
        waiting: 1_000_000,
        released: 9_000,
        active: 300,
        let_in_lately: 900,
        free: 1_000,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        ..LoadSample::default()
    };
    // 300 unused passes for 4 tickets each could take all 1,000 seats, so nobody else is admitted.
    for _ in 0..=400 {
        assert_eq!(pacer.sample(&sample), 9_000);
        sample.at_ms += SAMPLE_MS;
    }
    sample.let_in_lately = 200;
    assert_eq!(pacer.sample(&sample), 9_053, "earlier visitors have timed out");
    sample.at_ms += SAMPLE_MS;
    pacer.set_unwanted_tickets(400);
    assert_eq!(pacer.sample(&sample), 9_153, "the others want two each");
}

#[test]
fn one_early_hold_in_a_busy_sample_does_not_slow_the_sale() {
    let mut pacer = AdmissionPacer::new(AdmissionLimits::default()).resume(500_000);
    for (number, holds) in (0..).zip([0, 1, 100]) {
        pacer.sample(&LoadSample {
            at_ms: number * SAMPLE_MS,
            used: &vec![0; holds],
            busy: 100,
            ..LoadSample::default()
        });
    }
    assert_eq!(pacer.rate(), 500_000);
}

/// Every visitor buys two tickets after a minute, so the controller never sees anyone use all their time to choose.
#[test]
fn large_passes_slow_a_small_event_only_at_first() {
    let mut pacer = AdmissionPacer::new(AdmissionLimits::default());
    let mut sample =
        LoadSample { waiting: 1_000, free: 640, pass_ttl_ms: 600_000, pass_tickets: 100, ..LoadSample::default() };
    let mut choosing = VecDeque::new();
    while sample.free > 0 {
        sample.at_ms += SAMPLE_MS;
        assert!(sample.at_ms < 240_000, "{sample:?}");
        let done = choosing.partition_point(|since_ms| since_ms + 60_000 <= sample.at_ms);
        let used: Vec<u64> = choosing.drain(..done).collect();
        sample.uses += done as u64;
        sample.tickets = 2 * sample.uses;
        sample.free = 640_u64.saturating_sub(sample.tickets);
        sample.active = choosing.len() as u64;
        sample.let_in_lately = sample.released;
        let up_to = pacer.sample(&LoadSample { used: &used, ..sample });
        choosing.extend((sample.released..up_to).map(|_| sample.at_ms));
        sample.released = up_to;
    }
    assert!(sample.released <= 325, "{sample:?}");
}

#[test]
fn ceilings_are_never_exceeded() {
    let ceilings = AdmissionLimits { per_minute: Some(1_200), max_active: Some(90), hold_ms: HOLD_TARGET_MS };
    let stats = simulate(&Scenario { stock: 4_000, ceilings, ..scenario(1.0) });
    // The margin is one second of admissions, which accrue while the concurrency ceiling is reached.
    assert!(stats.peak_per_minute <= 1_220, "{stats:?}");
    assert!(stats.peak_shoppers <= 90, "{stats:?}");
}

/// The last seats must be neither offered to one visitor at a time, nor promised many times over.
#[test]
fn few_admitted_visitors_find_the_event_sold_out() {
    for turnout in [0.05, 0.5, 0.95] {
        let case = scenario(turnout);
        let stats = simulate(&case);
        // Allow as many visitors as the sale serves in 2.5 seconds.
        assert!(stats.turned_away as f64 <= 2.5 * case.capacity, "{stats:?}");
    }
}

#[test]
fn stalled_sale_gets_few_visitors() {
    let mut pacer = AdmissionPacer::new(scenario(1.0).ceilings);
    let mut sample = LoadSample { waiting: 1_000_000, free: 1_000_000, hold_p99_ms: 60_000, ..LoadSample::default() };
    for _ in 0..400 {
        sample.at_ms += SAMPLE_MS;
        sample.released = pacer.sample(&sample);
    }
    assert_eq!(pacer.rate(), 1_000, "one a second");
    assert_eq!(pacer.capacity(), None);
    // The rate starts at 50 per second and falls by a fifth each second, so about 250 are admitted before it reaches 1.
    assert!(sample.released < 400, "{}", sample.released);
}

/// New visitors replace those whose passes have expired, however few have bought so far.
#[test]
fn expired_passes_reserve_no_seats() {
    const PASS_TTL_MS: u64 = 10_000;
    let mut pacer = AdmissionPacer::new(scenario(1.0).ceilings);
    let mut admissions: Vec<(u64, u64)> = Vec::new();
    let mut sample = LoadSample { waiting: 1_000, free: 5, ..LoadSample::default() };
    for _ in 0..240 {
        sample.at_ms += SAMPLE_MS;
        let has_pass = |(then_ms, _): &&(u64, u64)| then_ms + PASS_TTL_MS > sample.at_ms;
        let with_pass = admissions.iter().filter(has_pass);
        sample.active = with_pass.map(|(_, admitted)| admitted).sum();
        let up_to = pacer.sample(&sample);
        admissions.push((sample.at_ms, up_to - sample.released));
        sample.released = up_to;
    }
    assert!(sample.released >= 60, "{} in a minute", sample.released);
}

#[test]
fn admission_needs_visitors_tickets_and_elapsed_time() {
    let mut pacer = AdmissionPacer::new(scenario(1.0).ceilings);
    let sample = |at_ms, waiting, free| LoadSample { at_ms, waiting, free, released: 7, ..LoadSample::default() };
    assert_eq!(pacer.sample(&sample(0, 50, 50)), 7, "only a baseline");
    assert_eq!(pacer.sample(&sample(1_000, 3, 50)), 10, "three wait");
    assert_eq!(pacer.sample(&sample(1_000, 50, 50)), 7, "no time has passed");
    assert_eq!(pacer.sample(&sample(2_000, 50, 0)), 7, "nothing is left");
    assert_eq!(pacer.sample(&sample(1_500, 50, 9)), 7, "time went back");
}

/// An alert compares the target rate with the actual admissions.
#[test]
fn target_rate_excludes_visitors_who_are_held_back_deliberately() {
    let mut pacer = AdmissionPacer::new(scenario(1.0).ceilings);
    let mut sample = LoadSample { waiting: 10_000_000, free: 1_000, ..LoadSample::default() };
    pacer.sample(&sample);
    assert_eq!(pacer.effective_rate(), 0, "the first sample is only a baseline");
    for _ in 0..80 {
        sample.at_ms += SAMPLE_MS;
        let up_to = pacer.sample(&sample);
        sample.active += up_to - sample.released;
        sample.released = up_to;
    }
    assert_eq!(sample.released, 1_010, "all available seats are promised");
    assert!(pacer.rate() > 50_000, "a lack of seats does not cut the rate");
    assert_eq!(pacer.effective_rate(), 0);

    // Ten seats become available, and then more than the rate can fill.
    sample.at_ms += SAMPLE_MS;
    sample.free += 10;
    assert_eq!(pacer.sample(&sample), 1_020);
    assert_eq!(pacer.effective_rate(), 40_000, "ten in a quarter of a second");
    sample.at_ms += SAMPLE_MS;
    sample.free = 1_000_000;
    pacer.sample(&sample);
    assert_eq!(pacer.effective_rate(), pacer.rate());

    // Only a few visitors are waiting.
    sample.at_ms += SAMPLE_MS;
    sample.waiting = 5;
    pacer.sample(&sample);
    assert_eq!(pacer.effective_rate(), 20_000, "five in a quarter of a second");
}

/// Returns how many visitors are admitted in the minute after a halt, which the controller knows about if
/// `is_reported`. Every second visitor buys ten seconds after admission, excluding the halt, unless their pass has
/// expired. The sale serves 100 per second.
fn admitted_after_halt(halt_ms: u64, is_reported: bool) -> u64 {
    const LIFETIME_MS: u64 = 60_000;
    let mut pacer = AdmissionPacer::new(AdmissionLimits { max_active: Some(100_000), ..AdmissionLimits::default() });
    let mut sample = LoadSample {
        waiting: 10_000_000,
        free: 10_000_000,
        pass_ttl_ms: LIFETIME_MS as u32,
        pass_tickets: 1,
        ..LoadSample::default()
    };
    let halt = 120_000..120_000 + halt_ms;
    let (mut choosing, mut before) = (VecDeque::new(), 0);
    while sample.at_ms < halt.end + 60_000 {
        sample.at_ms += SAMPLE_MS;
        let is_halted = halt.contains(&sample.at_ms);
        if is_halted && is_reported {
            pacer.sample_while_paused(&sample);
            assert_eq!(pacer.effective_rate(), 0);
            continue;
        }
        // Forty samples make the ten seconds that a buyer takes.
        let mut used = Vec::new();
        if !is_halted
            && choosing.len() == 40
            && let Some((since_ms, buyers)) = choosing.pop_front()
            && sample.at_ms < since_ms + LIFETIME_MS
        {
            used = vec![since_ms; buyers];
        }
        sample.uses += used.len() as u64;
        sample.tickets = sample.uses;
        let up_to = pacer.sample(&LoadSample {
            used: &used,
            // The sale serves 25 buyers per sample, so each uses 40 thousandths of its capacity.
            busy: used.len() as u64 * 40,
            ..sample
        });
        if !is_halted {
            choosing.push_back((sample.at_ms, (up_to / 2 - sample.released / 2) as usize));
        }
        if sample.at_ms == halt.end {
            before = sample.released;
            // No burst: the first sample after the halt admits at most a quarter of a second's worth.
            assert!(!is_reported || up_to - before <= pacer.rate() / 4_000 + 1);
        }
        sample.released = up_to;
    }
    sample.released - before
}

#[test]
fn halt_neither_causes_a_burst_nor_counts_as_low_turnout() {
    let usual = admitted_after_halt(0, true);
    for halt_ms in [5_000, 55_000, 900_000] {
        let after = admitted_after_halt(halt_ms, true);
        assert!(after.abs_diff(usual) * 50 < usual, "{after}, not {usual}");
    }
    let unreported = admitted_after_halt(900_000, false);
    assert!(unreported > 2 * usual, "{unreported} against {usual}");
}

#[test]
fn leader_elected_during_a_halt_reserves_seats_for_admitted_visitors() {
    let mut pacer = AdmissionPacer::new(AdmissionLimits::default());
    let mut sample = LoadSample {
        at_ms: 5_000_000,
        waiting: 1_000_000,
        released: 9_000,
        active: 300,
        free: 1_000,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        ..LoadSample::default()
    };
    for _ in 0..1_000 {
        sample.at_ms += SAMPLE_MS;
        pacer.sample_while_paused(&sample);
    }
    let samples = (1..1_000).find(|_| {
        sample.at_ms += SAMPLE_MS;
        pacer.sample(&sample) > 9_000
    });
    assert_eq!(samples, Some(120_000 / SAMPLE_MS), "their time to choose");
}

/// Every fourth visitor is a bot that keeps its pass unused. The others buy two tickets after a minute.
#[test]
fn tickets_that_unused_passes_could_take_are_promised_again_in_steps() {
    let mut pacer = AdmissionPacer::new(AdmissionLimits::default());
    let mut sample =
        LoadSample { waiting: 1_000_000, free: 20_000, pass_ttl_ms: 600_000, pass_tickets: 4, ..LoadSample::default() };
    let (mut choosing, mut bots) = (VecDeque::new(), 0);
    while 4 * bots < sample.free {
        sample.at_ms += SAMPLE_MS;
        let done = choosing.partition_point(|since_ms| since_ms + 60_000 <= sample.at_ms);
        let used: Vec<u64> = choosing.drain(..done).collect();
        sample.uses += done as u64;
        (sample.tickets, sample.free) = (2 * sample.uses, 20_000 - 2 * sample.uses);
        sample.active = choosing.len() as u64 + bots;
        let up_to = pacer.sample(&LoadSample { used: &used, let_in_lately: sample.released, ..sample });
        choosing.extend((sample.released..up_to).filter(|number| number % 4 > 0).map(|_| sample.at_ms));
        (sample.released, bots) = (up_to, up_to.div_ceil(4));
    }
    // The bots can take all that is left, so those who are choosing find nothing. In one step, they would be 6,000.
    assert!(choosing.len() <= 3_000, "{} of {sample:?}", choosing.len());
}

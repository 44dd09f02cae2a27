//! The configuration that a seed generates for a run: the venue, its rules, the workload and the fault rates.
//!
//! This is swarm testing: each fault is disabled in about half of the seeds, and has a random rate in the others, so
//! that no fault can mask a bug that appears only without it.

use onsale_core::bounds::FIRST_LEVEL;
use onsale_core::features::Feature;
use onsale_core::ids::ChannelId;
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use rand::{RngExt as _, SeedableRng as _};

use crate::layer1::Rng;

#[derive(Clone, Debug)]
pub struct Plan {
    pub seed: u64,
    /// The log level. It is the highest, except in one seed out of four.
    pub level: u32,
    pub commands: usize,
    pub replicas: usize,
    pub venue: Venue,
    pub rules: SaleRules,
    pub workload: Workload,
    pub faults: FaultRates,
}

/// The percentage of new calls that comes from each kind of caller.
#[derive(Clone, Copy, Debug)]
pub struct Workload {
    /// Small parties that take the best available seats and pay.
    pub rush: u32,
    /// Large parties, some with wheelchairs, who sit apart if they must.
    pub families: u32,
    /// Buyers who hold what they can, extend their holds, and seldom pay.
    pub hoarders: u32,
    /// Bulk buyers with their own channel, who cancel many orders.
    pub resellers: u32,
    /// Bots that compete for specific seats, use other partners' holds and send nonsense.
    pub bots: u32,
    /// Staff who block seats, change the rules and pause the sale.
    pub staff: u32,
    /// The longest gap between two calls.
    pub gap_max_ms: u64,
}

/// How often each fault occurs in 10,000 opportunities.
#[derive(Clone, Copy, Debug)]
pub struct FaultRates {
    pub crash: u32,
    pub snapshot: u32,
    pub install: u32,
    pub lag: u32,
    pub leader_change: u32,
    pub clock_jump: u32,
    pub clock_strobe: u32,
    pub idle_day: u32,
    pub answer_lost: u32,
    pub discarded: u32,
    pub duplicate: u32,
    pub late: u32,
    pub reordered: u32,
    pub old_key: u32,
    pub bad_key: u32,
}

impl Plan {
    pub fn from_seed(seed: u64, commands: usize) -> Plan {
        let mut rng = Rng::seed_from_u64(seed);
        let venue = venue(&mut rng);
        let rules = rules(&mut rng, &venue);
        let older_levels = u64::from(Feature::HIGHEST_LEVEL - FIRST_LEVEL);
        Plan {
            seed,
            level: if seed % 4 == 3 { FIRST_LEVEL + (seed / 4 % older_levels) as u32 } else { Feature::HIGHEST_LEVEL },
            commands,
            replicas: rng.random_range(2..=4),
            rules,
            workload: workload(&mut rng),
            faults: fault_rates(&mut rng, commands),
            venue,
        }
    }
}

/// Generates a venue that is small enough for buyers to compete for seats, and for an exhaustive search.
fn venue(rng: &mut Rng) -> Venue {
    let sections = (0..rng.random_range(1..=3))
        .map(|_| match rng.random_range(0..4) {
            0 => SectionPlan::General { capacity: rng.random_range(0..40), category: 0 },
            _ => SectionPlan::Seated {
                focal_x: rng.random_range(0..120),
                focal_y: -20,
                rows: (0..rng.random_range(1..=5)).map(|y| row(rng, y * 10)).collect(),
            },
        })
        .collect();
    Venue { sections }
}

fn row(rng: &mut Rng, y: i32) -> RowPlan {
    // A long row spans more than one word of the seat bitmaps.
    let (seats, aisle_odds) = match rng.random_range(0..24) {
        0 => (rng.random_range(65..90), 200),
        _ => (rng.random_range(0..14), 9),
    };
    let categories = rng.random_range(1..=2);
    let mut category = rng.random_range(0..categories);
    let seats = (0..seats)
        .map(|x| {
            if rng.random_range(0..8) == 0 {
                category = rng.random_range(0..categories);
            }
            SeatPlan {
                x: x * 10,
                y,
                category,
                attributes: match rng.random_range(0..28) {
                    0 => Attributes::ACCESSIBLE,
                    1 => Attributes::COMPANION,
                    2 => Attributes::RESTRICTED_VIEW,
                    _ => Attributes::default(),
                },
                aisle_after: rng.random_range(0..aisle_odds) == 0,
            }
        })
        .collect();
    RowPlan { seats }
}

/// Returns the number of seats and standing places.
pub(crate) fn total_capacity(venue: &Venue) -> u32 {
    let size = |section: &SectionPlan| match section {
        SectionPlan::Seated { rows, .. } => rows.iter().map(|row| row.seats.len() as u32).sum(),
        SectionPlan::General { capacity, .. } => *capacity,
    };
    venue.sections.iter().map(size).sum()
}

/// Generates rules that are valid for the venue.
pub fn rules(rng: &mut Rng, venue: &Venue) -> SaleRules {
    let seats = total_capacity(venue);
    let limits_channels = rng.random_bool(0.6);
    let channels = (1..=4).filter(|_| limits_channels && rng.random_bool(0.6)).collect::<Vec<u16>>();
    let channels = channels
        .into_iter()
        .map(|channel| {
            let floor = rng.random_range(0..=seats / 5);
            ChannelRules {
                channel: ChannelId(channel),
                floor,
                cap: if rng.random_bool(0.5) { u32::MAX } else { floor + rng.random_range(seats / 8..=seats) },
                hold_ttl_ms: if rng.random_bool(0.3) { rng.random_range(20_000..300_000) } else { 0 },
            }
        })
        .collect();
    let hold_ttl_ms = rng.random_range(30_000..600_000);
    SaleRules {
        hold_ttl_ms,
        hold_lifetime_max_ms: rng.random_range(600_000..1_800_000),
        buyer_limit: if rng.random_bool(0.5) { rng.random_range(4..12) } else { 0 },
        hold_seats_max: rng.random_range(6..30),
        shared_buyers: false,
        test_mode: rng.random_bool(0.6),
        channels,
    }
}

fn workload(rng: &mut Rng) -> Workload {
    let weights = [0_u32; 5].map(|_| if rng.random_bool(0.7) { rng.random_range(1..100_u32) } else { 0 });
    let sum = weights.iter().sum::<u32>().max(1);
    let [rush, families, hoarders, resellers, bots] = weights.map(|weight| weight * 100 / sum);
    Workload {
        rush,
        families,
        hoarders,
        resellers,
        bots,
        staff: rng.random_range(0..6),
        gap_max_ms: match rng.random_range(0..3) {
            0 => rng.random_range(2..50),
            1 => rng.random_range(50..2_000),
            _ => rng.random_range(2_000..20_000),
        },
    }
}

fn fault_rates(rng: &mut Rng, commands: usize) -> FaultRates {
    // A snapshot holds every idempotency key so far, so its cost grows with the run. Scale the rate so that long runs
    // take and restore no more snapshots than short ones.
    let snapshot_rate_scale = (1_000_000 / commands.max(100)) as u32;
    let mut rate = |max: u32| {
        if rng.random_bool(0.5) { rng.random_range(1..=max.max(1)) } else { 0 }
    };
    FaultRates {
        crash: rate(snapshot_rate_scale / 40),
        snapshot: rate(snapshot_rate_scale / 40),
        install: rate(snapshot_rate_scale / 80),
        lag: rate(5_000),
        leader_change: rate(200),
        clock_jump: rate(100),
        clock_strobe: rate(2_000),
        idle_day: rate(20),
        answer_lost: rate(800),
        discarded: rate(800),
        duplicate: rate(1_500),
        late: rate(2_000),
        reordered: rate(1_000),
        old_key: rate(400),
        bad_key: rate(150),
    }
}

//! Metrics for the visitors and admission rates of the waiting rooms that this node leads, by event size.

use onsale_actors::sale::RoomView;
use onsale_actors::size::Size;
use onsale_core::waiting_room::{RoomPhase, VisitorCounts};
use prometheus::{
    Gauge, IntCounter, IntGauge, Registry, register_gauge_vec_with_registry, register_int_counter_vec_with_registry,
};

use super::{gauges, set_all};

/// A room is *gathering* before it opens. It may then await the *beacon*, a public random value for its shuffle.
const ROOM_STATES: [&str; 4] = ["gathering", "awaits_beacon", "open", "paused"];
/// `at_the_desk` means admitted, with an unused pass.
const VISITOR_STATES: [&str; 2] = ["waiting", "at_the_desk"];
/// `released` means admitted, and `served` that the pass was used.
const VISITOR_EVENTS: [&str; 6] = ["joined", "released", "served", "no_show", "left", "removed"];

#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoomTotals {
    /// In the order of `ROOM_STATES`.
    pub rooms: [u64; 4],
    /// The visitors who are waiting, and those who hold an unused pass.
    pub visitors: [u64; 2],
    /// The counts since the previous round, in the order of `VISITOR_EVENTS`.
    pub visitor_events: [u64; 6],
    /// The target admission rate, in visitors per 1,000 seconds.
    pub target: u64,
    pub capacity: u64,
    /// The longest expected wait in any room, if one is known.
    pub wait_ms: Option<u64>,
}

/// A waiting room's admission rates, which are not part of its sale's statistics.
#[derive(Clone, Copy, Debug, Default)]
pub struct AdmissionRates {
    /// The target admission rate, in visitors per 1,000 seconds.
    pub target: u64,
    pub capacity: u64,
    /// The expected wait of a visitor who joins now.
    pub wait_ms: Option<u64>,
}

impl RoomTotals {
    /// `before` holds the visitor counts of the previous polling round, if this node led the sale then.
    pub fn add(&mut self, room: &RoomView, before: Option<&VisitorCounts>, rates: AdmissionRates) {
        let visitors = &room.census;
        let [gathering, awaits_beacon, open, paused] = &mut self.rooms;
        match room.phase {
            _ if room.is_paused => *paused += 1,
            RoomPhase::Gathering => *gathering += 1,
            RoomPhase::AwaitsBeacon => *awaits_beacon += 1,
            RoomPhase::Open => *open += 1,
        }
        self.visitors[0] += visitors.waiting;
        self.visitors[1] += visitors.active;
        self.capacity += rates.capacity;
        // `None` compares as less than any `Some`.
        self.wait_ms = self.wait_ms.max(rates.wait_ms);
        let is_admitting = room.is_admitting() && !room.is_paused && visitors.waiting > 0;
        // Without available seats, the controller keeps its last target but admits nobody.
        if is_admitting && room.free > 0 {
            self.target += rates.target;
        }
        let Some(before) = before else { return };
        let changes = counts(visitors).into_iter().zip(counts(before));
        for (sum, (now, before)) in self.visitor_events.iter_mut().zip(changes) {
            *sum += now.saturating_sub(before);
        }
    }
}

/// Returns the cumulative counts in the order of `VISITOR_EVENTS`.
fn counts(visitors: &VisitorCounts) -> [u64; 6] {
    [visitors.joined, visitors.released, visitors.served, visitors.expired, visitors.left, visitors.removed]
}

/// The series for one event size.
pub(crate) struct RoomMetrics {
    rooms: [IntGauge; 4],
    visitors: [IntGauge; 2],
    visitor_events: [IntCounter; 6],
    target: Gauge,
    capacity: Gauge,
    wait: Gauge,
}

impl RoomMetrics {
    /// Returns one for each of `Size::ALL`.
    pub fn by_size(registry: &Registry) -> prometheus::Result<[RoomMetrics; 3]> {
        let size_gauge = |name: &str, help: &str| register_gauge_vec_with_registry!(name, help, &["size"], registry);
        let visitor_events = register_int_counter_vec_with_registry!(
            "onsale_queue_visitor_events_total",
            "Waiting-room visitors in sales this node leads, by outcome. Counting \
             starts the second time a sale's metrics are collected.",
            &["size", "event"],
            registry
        )?;
        let by_state = |name, help| gauges(registry, name, help, &["size", "state"]);
        let rooms = by_state("onsale_queue_rooms", "Waiting rooms of the sales this node leads, by state.")?;
        let visitors = by_state(
            "onsale_queue_visitors",
            "Visitors who are waiting or hold an unused pass, in sales this node leads.",
        )?;
        let target = size_gauge(
            "onsale_queue_outflow_target_per_second",
            "Target admission rate, in visitors per second, of the open waiting rooms \
             this node leads that have waiting visitors and available seats.",
        )?;
        let capacity = size_gauge(
            "onsale_queue_capacity_per_second",
            "Measured capacity of the sales this node leads, in passes per second.",
        )?;
        let wait = size_gauge(
            "onsale_queue_expected_wait_seconds",
            "Longest wait quoted to new visitors, in seconds, over the waiting rooms this node leads. NaN while none \
             admits visitors.",
        )?;
        Ok(Size::ALL.map(Size::name).map(|size| RoomMetrics {
            rooms: ROOM_STATES.map(|state| rooms.with_label_values(&[size, state])),
            visitors: VISITOR_STATES.map(|state| visitors.with_label_values(&[size, state])),
            visitor_events: VISITOR_EVENTS.map(|event| visitor_events.with_label_values(&[size, event])),
            target: target.with_label_values(&[size]),
            capacity: capacity.with_label_values(&[size]),
            wait: wait.with_label_values(&[size]),
        }))
    }

    pub fn update(&self, totals: &RoomTotals) {
        set_all(&self.rooms, &totals.rooms);
        set_all(&self.visitors, &totals.visitors);
        for (counter, count) in self.visitor_events.iter().zip(totals.visitor_events) {
            counter.inc_by(count);
        }
        self.target.set(totals.target as f64 / 1000.0);
        self.capacity.set(totals.capacity as f64 / 1000.0);
        let wait = totals.wait_ms.map(|wait_ms| wait_ms as f64 / 1000.0);
        self.wait.set(wait.unwrap_or(f64::NAN));
    }
}

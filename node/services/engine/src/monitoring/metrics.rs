//! Metrics aggregated over the sales that this node leads. A sale has one leader, so they can be summed across nodes.
//! Those in `sales` and `waiting_room` are labelled by event size.

mod after_sale;
mod sales;
#[cfg(test)]
mod tests;
mod waiting_room;

use std::collections::BTreeMap;

use onsale_actors::sale::SaleStats;
use onsale_actors::size::Size;
use onsale_core::ids::ChannelId;
use onsale_core::rejection::Phase;
use onsale_core::waiting_room::VisitorCounts;
use onsale_map::GroupId;
use prometheus::{
    IntCounter, IntGauge, IntGaugeVec, Registry, register_int_counter_vec_with_registry,
    register_int_counter_with_registry, register_int_gauge_vec_with_registry, register_int_gauge_with_registry,
};

use self::sales::{SaleMetrics, SaleTotals};
pub use self::waiting_room::AdmissionRates;
use self::waiting_room::{RoomMetrics, RoomTotals};
use super::channels::ChannelMetrics;
use super::stalls::AdmissionBlocker;

const PHASES: [&str; 3] = ["open", "paused", "closed"];

pub struct LeaderMetrics {
    after_sale: after_sale::AfterSaleMetrics,
    unresponsive: IntGauge,
    oversold: IntGauge,
    queued: IntGauge,
    queued_max: IntGauge,
    /// Has a series for each group with a local replica.
    unapplied: IntGaugeVec,
    exported_groups: Vec<GroupId>,
    messages_max: IntGauge,
    overdue_rounds: IntGauge,
    stalled: IntGauge,
    /// In the order of `AdmissionBlocker::ALL`.
    blocked_rooms: [IntGauge; 3],
    phase_changes: [IntCounter; 3],
    sales: [SaleMetrics; 3],
    rooms: [RoomMetrics; 3],
    channels: ChannelMetrics,
    rounds: IntCounter,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Totals {
    /// Sales that this node leads, but that did not respond in time.
    pub unresponsive: u64,
    pub oversold: u64,
    pub after_sale: after_sale::AfterSaleTotals,
    pub queued: u64,
    pub queued_max: u64,
    /// The largest backlog of log entries of any sale in each group.
    pub unapplied: BTreeMap<GroupId, u64>,
    /// The longest message queue of any local sale.
    pub messages_max: u64,
    /// Admission rounds that are waiting for the previous one to finish.
    pub overdue_rounds: u64,
    pub stalled: u64,
    /// Waiting rooms that cannot admit visitors, in the order of `AdmissionBlocker::ALL`.
    pub blocked_rooms: [u64; 3],
    /// The sales that opened, paused and closed since the previous round.
    pub phase_changes: [u64; 3],
    /// In the order of `Size::ALL`. Payments for unknown events count towards the smallest size.
    pub by_size: [SizeClassTotals; 3],
    pub channel_seats: BTreeMap<ChannelId, u64>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct SizeClassTotals {
    pub sales: SaleTotals,
    pub rooms: RoomTotals,
}

/// A sale's state when this node last polled it as its leader.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PreviousPoll {
    pub phase: Phase,
    /// The waiting room's counts, which are zero if there was no waiting room.
    pub census: VisitorCounts,
}

impl PreviousPoll {
    pub fn new(stats: &SaleStats) -> PreviousPoll {
        let room = stats.room.as_ref();
        PreviousPoll { phase: stats.phase, census: room.map_or_else(VisitorCounts::default, |room| room.census) }
    }
}

impl Totals {
    pub fn add(&mut self, stats: &SaleStats, before: Option<&PreviousPoll>, rates: AdmissionRates) {
        self.after_sale.add(&stats.after_sale);
        self.oversold += stats.oversold_seats;
        for (channel, seats) in &stats.channel_seats {
            *self.channel_seats.entry(*channel).or_default() += u64::from(*seats);
        }
        if before.is_some_and(|before| before.phase != stats.phase) {
            self.count_phase(stats.phase);
        }
        let totals = &mut self.by_size[Size::of(&stats.counts) as usize];
        totals.sales.add(stats);
        if let Some(room) = &stats.room {
            let before = before.map(|before| &before.census);
            totals.rooms.add(room, before, rates);
        }
    }

    /// Counts payments received for unknown events.
    pub(crate) fn add_unmatched(&mut self, count: usize) {
        let [small, ..] = &mut self.by_size;
        let [.., unmatched] = &mut small.sales.payments;
        *unmatched += count as u64;
    }

    /// Counts a sale that has entered `phase` since the previous round.
    pub(crate) fn count_phase(&mut self, phase: Phase) {
        let [opened, paused, closed] = &mut self.phase_changes;
        match phase {
            Phase::Announced => {}
            Phase::Open => *opened += 1,
            Phase::Paused => *paused += 1,
            Phase::Closed => *closed += 1,
        }
    }
}

impl LeaderMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<LeaderMetrics> {
        let gauge = |name: &str, help: &str| register_int_gauge_with_registry!(name, help, registry);
        let phase_changes = register_int_counter_vec_with_registry!(
            "onsale_sale_phase_changes_total",
            "Changes of phase (opened, paused, closed) of sales this node leads.",
            &["phase"],
            registry
        )?;
        let rounds = register_int_counter_with_registry!(
            "onsale_observe_rounds_total",
            "Times this node has collected metrics from all sales it leads.",
            registry
        )?;
        let unapplied = gauges(
            registry,
            "onsale_sale_unapplied_entries",
            "Largest backlog of unapplied log entries among the sales on this node, by group.",
            &["group"],
        )?;
        let blocked_rooms = gauges(
            registry,
            "onsale_queue_held_up_rooms",
            "Waiting rooms that should be open but admit nobody, although visitors are \
             waiting and seats are available, by reason.",
            &["why"],
        )?;
        Ok(LeaderMetrics {
            after_sale: after_sale::AfterSaleMetrics::new(registry)?,
            unresponsive: gauge(
                "onsale_sale_silent",
                "Sales this node leads that reported no metrics, because they are frozen or slow to respond.",
            )?,
            oversold: gauge(
                "onsale_sale_oversold_seats",
                "Seats sold or held twice, in sales this node leads. Always 0.",
            )?,
            queued: gauge(
                "onsale_sale_queued_commands",
                "Commands queued by this node's sales, before they are proposed.",
            )?,
            queued_max: gauge(
                "onsale_sale_queued_commands_most",
                "Length of the longest command queue among the sales on this node.",
            )?,
            unapplied,
            exported_groups: Vec::new(),
            messages_max: gauge(
                "onsale_sale_queued_messages_most",
                "Length of the longest message queue among the sales on this node, including committed entries.",
            )?,
            overdue_rounds: gauge(
                "onsale_queue_looks_due",
                "Admission rounds that are overdue because the previous round has not \
                 finished, in waiting rooms this node leads.",
            )?,
            stalled: gauge(
                "onsale_queue_stalled_rooms",
                "Open waiting rooms that have admitted nobody for a minute, or for three \
                 admission intervals at the target rate, although visitors are waiting and \
                 seats are available.",
            )?,
            blocked_rooms: AdmissionBlocker::ALL.map(|reason| blocked_rooms.with_label_values(&[reason.name()])),
            phase_changes: PHASES.map(|phase| phase_changes.with_label_values(&[phase])),
            sales: SaleMetrics::by_size(registry)?,
            rooms: RoomMetrics::by_size(registry)?,
            channels: ChannelMetrics::new(registry)?,
            rounds,
        })
    }

    pub fn update(&mut self, totals: &Totals) {
        self.unresponsive.set(gauge(totals.unresponsive));
        self.oversold.set(gauge(totals.oversold));
        self.queued.set(gauge(totals.queued));
        self.queued_max.set(gauge(totals.queued_max));
        self.update_unapplied(&totals.unapplied);
        self.messages_max.set(gauge(totals.messages_max));
        self.overdue_rounds.set(gauge(totals.overdue_rounds));
        self.stalled.set(gauge(totals.stalled));
        set_all(&self.blocked_rooms, &totals.blocked_rooms);
        for (counter, by) in self.phase_changes.iter().zip(totals.phase_changes) {
            counter.inc_by(by);
        }
        for (size, totals) in totals.by_size.iter().enumerate() {
            self.sales[size].update(&totals.sales);
            self.rooms[size].update(&totals.rooms);
        }
        self.channels.update(&totals.channel_seats);
        self.after_sale.update(&totals.after_sale);
        self.rounds.inc();
    }

    fn update_unapplied(&mut self, backlogs: &BTreeMap<GroupId, u64>) {
        for group in self.exported_groups.drain(..) {
            if !backlogs.contains_key(&group) {
                let label = group.to_string();
                // This cannot fail, because the previous round created the series.
                let _ = self.unapplied.remove_label_values(&[label.as_str()]);
            }
        }
        for (group, entries) in backlogs {
            self.unapplied.with_label_values(&[group.to_string().as_str()]).set(gauge(*entries));
            self.exported_groups.push(*group);
        }
    }
}

fn gauges(registry: &Registry, name: &str, help: &str, labels: &[&str]) -> prometheus::Result<IntGaugeVec> {
    register_int_gauge_vec_with_registry!(name, help, labels, registry)
}

fn set_all(gauges: &[IntGauge], values: &[u64]) {
    for (handle, value) in gauges.iter().zip(values) {
        handle.set(gauge(*value));
    }
}

/// Converts a count to a gauge's value type.
fn gauge(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

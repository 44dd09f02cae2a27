//! Prometheus metrics of a node's sale actors. Labels come from fixed sets, never from IDs.

use std::array;
use std::sync::OnceLock;
use std::time::Duration;

use onsale_cluster::metrics::register;
use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;
use onsale_proto::channel::v1::RejectionReason;
use prometheus::{Histogram, HistogramOpts, IntCounter, IntCounterVec, IntGauge, Opts, Registry};

use crate::size::Size;

/// Buckets for one pass over a sale's queue. A single command takes tens of microseconds, and 50 ms delays every
/// caller.
const ROUND_SECONDS: [f64; 6] = [0.000_02, 0.000_1, 0.000_5, 0.002_5, 0.01, 0.05];
/// Buckets for one admission tick, which runs every 250 ms.
const ADMISSION_SECONDS: [f64; 6] = [0.001, 0.005, 0.025, 0.1, 0.25, 1.0];

/// Rejection reasons are indexed by their stored number. Index 0 means unspecified.
const REASONS: usize = Rejection::NUMBERS.len() + 1;
/// The reasons up to this one are exported from the start, so that `increase` sees their first refusal. A later reason
/// gets its series when it occurs.
const LAST_EAGER_REASON: usize = RejectionReason::BankTransferNotOffered as usize;

/// Metric handles, registered once per node.
pub struct SaleMetrics {
    commands: IntCounter,
    done: IntCounter,
    rejected: IntCounter,
    refused_without_entry: IntCounter,
    batches: IntCounter,
    batch_commands: Histogram,
    round_seconds: Histogram,
    admission_seconds: Histogram,
    frozen: IntGauge,
    archived: IntGauge,
    loads: IntCounter,
    peak_load: IntGauge,
    actors_failed: IntCounter,
    /// Indexed by `Size`.
    by_size: [SizeCounters; 3],
}

struct SizeCounters {
    refusals: [OnceLock<IntCounter>; REASONS],
    all_refusals: IntCounterVec,
    holds_placed: IntCounter,
    holds_split: IntCounter,
    holds_expired: IntCounter,
    holds_released: IntCounter,
    orders_placed: IntCounter,
    orders_cancelled: IntCounter,
    seats_held: IntCounter,
    seats_sold: IntCounter,
}

impl SaleMetrics {
    pub fn new(registry: &Registry) -> Result<SaleMetrics, prometheus::Error> {
        let counter = |name: &str, help: &str| register(registry, IntCounter::new(name, help)?);
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(name, help)?);
        let histogram = |name: &str, help: &str, buckets: Vec<f64>| {
            register(registry, Histogram::with_opts(HistogramOpts::new(name, help).buckets(buckets))?)
        };
        let batch_commands = histogram(
            "onsale_sale_batch_commands",
            "Number of commands per Raft proposal.",
            prometheus::exponential_buckets(1.0, 2.0, 12)?,
        )?;
        let round_seconds = histogram(
            "onsale_sale_round_seconds",
            "Time for a sale on this node to process its queue, in seconds. One round in \
             eight is sampled.",
            ROUND_SECONDS.to_vec(),
        )?;
        let admission_seconds = histogram(
            "onsale_queue_look_seconds",
            "Time to admit waiting-room visitors, from reading the sale to logging the \
             decision, in seconds.",
            ADMISSION_SECONDS.to_vec(),
        )?;
        Ok(SaleMetrics {
            commands: counter("onsale_sale_commands_total", "Commands applied on this node's replicas.")?,
            done: counter("onsale_sale_done_total", "Applied commands that succeeded.")?,
            rejected: counter("onsale_sale_rejected_total", "Applied commands that were rejected.")?,
            refused_without_entry: counter(
                "onsale_sale_refused_without_entry_total",
                "Holds refused by the leader without a log entry, because no seats were left.",
            )?,
            batches: counter("onsale_sale_batches_total", "Batches proposed by this node's sales.")?,
            batch_commands,
            round_seconds,
            admission_seconds,
            frozen: gauge("onsale_sale_frozen", "Sales frozen on this node after a panic.")?,
            archived: gauge(
                "onsale_sale_resting",
                "Finished sales that this node has archived to disk and removed from memory.",
            )?,
            loads: counter("onsale_sale_loads_total", "Loads of an archived sale from disk, for a read or a command.")?,
            peak_load: gauge(
                "onsale_sale_rush",
                "1 while this node prioritises selling and defers indexing and buyer statistics.",
            )?,
            actors_failed: counter(
                "onsale_sale_actors_failed_total",
                "Sale and waiting-room actors that stopped because of an internal error.",
            )?,
            by_size: register_by_size(registry)?,
        })
    }

    pub(crate) fn observe_delivered(&self, commands: u32) {
        self.commands.inc_by(u64::from(commands));
    }

    pub(crate) fn observe_outcomes(&self, done: u64, rejected: u64) {
        self.done.inc_by(done);
        self.rejected.inc_by(rejected);
    }

    pub(crate) fn observe_batch(&self, commands: usize) {
        self.batches.inc();
        self.batch_commands.observe(commands as f64);
    }

    pub(crate) fn observe_round(&self, elapsed: Duration) {
        self.round_seconds.observe(elapsed.as_secs_f64());
    }

    pub(crate) fn observe_admission(&self, elapsed: Duration) {
        self.admission_seconds.observe(elapsed.as_secs_f64());
    }

    pub(crate) fn observe_refused_without_entry(&self, calls: usize) {
        self.refused_without_entry.inc_by(calls as u64);
    }

    /// Counts a rejection that this node returned to a caller.
    pub(crate) fn observe_refusal(&self, size: Size, rejection: Rejection) {
        let (counters, number) = (self.counters(size), usize::from(rejection.about().number));
        if let Some(counter) = counters.refusals.get(number) {
            let create = || refusal_counter(&counters.all_refusals, size, number);
            counter.get_or_init(create).inc();
        }
    }

    /// Counts the changes of a batch. Only the leader calls this.
    pub(crate) fn observe_changes(&self, size: Size, changes: &[Change]) {
        let mut count = ChangeCount::default();
        for change in changes {
            count.add(&change.fact);
        }
        let counters = self.counters(size);
        for (counter, amount) in [
            (&counters.holds_placed, count.holds_placed),
            (&counters.holds_split, count.holds_split),
            (&counters.holds_expired, count.holds_expired),
            (&counters.holds_released, count.holds_released),
            (&counters.orders_placed, count.orders_placed),
            (&counters.orders_cancelled, count.orders_cancelled),
            (&counters.seats_held, count.seats_held),
            (&counters.seats_sold, count.seats_sold),
        ] {
            if amount > 0 {
                counter.inc_by(amount);
            }
        }
    }

    fn counters(&self, size: Size) -> &SizeCounters {
        &self.by_size[size as usize]
    }

    pub(crate) fn observe_peak_load(&self, is_on: bool) {
        self.peak_load.set(is_on.into());
    }

    pub(crate) fn observe_frozen(&self) {
        self.frozen.inc();
    }

    pub(crate) fn observe_unfrozen(&self) {
        self.frozen.dec();
    }

    pub(crate) fn observe_archived(&self, delta: i64) {
        self.archived.add(delta);
    }

    pub(crate) fn observe_load(&self) {
        self.loads.inc();
    }

    pub(crate) fn observe_actor_failed(&self) {
        self.actors_failed.inc();
    }
}

fn register_by_size(registry: &Registry) -> Result<[SizeCounters; 3], prometheus::Error> {
    let labelled = |name: &str, help: &str, labels: &[&str]| {
        register(registry, IntCounterVec::new(Opts::new(name, help), labels)?)
    };
    let by_size = |name: &str, help: &str| labelled(name, help, &["size"]);
    let refusals = labelled(
        "onsale_sale_refusals_total",
        "Calls rejected by sales this node leads, by the reason reported to callers.",
        &["size", "reason"],
    )?;
    let holds_placed = by_size("onsale_sale_holds_placed_total", "Holds placed in sales this node leads.")?;
    let holds_split = by_size(
        "onsale_sale_holds_split_total",
        "Holds whose seats are not all side by side, in sales this node leads.",
    )?;
    let holds_expired =
        by_size("onsale_sale_holds_expired_total", "Holds that expired unpaid, in sales this node leads.")?;
    let holds_released =
        by_size("onsale_sale_holds_released_total", "Holds released by buyers, in sales this node leads.")?;
    let orders_placed = by_size("onsale_sale_orders_placed_total", "Orders placed in sales this node leads.")?;
    let orders_cancelled = by_size("onsale_sale_orders_cancelled_total", "Orders cancelled in sales this node leads.")?;
    let seats_held = by_size("onsale_sale_seats_held_total", "Seats held in sales this node leads.")?;
    let seats_sold = by_size("onsale_sale_seats_sold_total", "Seats ordered in sales this node leads.")?;
    Ok(Size::ALL.map(|size| {
        let labelled = |counters: &IntCounterVec| counters.with_label_values(&[size.name()]);
        SizeCounters {
            refusals: array::from_fn(|number| {
                if number > LAST_EAGER_REASON {
                    return OnceLock::new();
                }
                refusal_counter(&refusals, size, number).into()
            }),
            all_refusals: refusals.clone(),
            holds_placed: labelled(&holds_placed),
            holds_split: labelled(&holds_split),
            holds_expired: labelled(&holds_expired),
            holds_released: labelled(&holds_released),
            orders_placed: labelled(&orders_placed),
            orders_cancelled: labelled(&orders_cancelled),
            seats_held: labelled(&seats_held),
            seats_sold: labelled(&seats_sold),
        }
    }))
}

fn refusal_counter(all: &IntCounterVec, size: Size, number: usize) -> IntCounter {
    all.with_label_values(&[size.name(), reason_label(number).as_str()])
}

/// Returns a label such as `sold_out` for the number of `REJECTION_REASON_SOLD_OUT`.
fn reason_label(number: usize) -> String {
    let reason =
        i32::try_from(number).ok().and_then(|number| RejectionReason::try_from(number).ok()).unwrap_or_default();
    let name = reason.as_str_name();
    let name = name.strip_prefix("REJECTION_REASON_").unwrap_or(name);
    name.to_ascii_lowercase()
}

/// The outcomes of one batch, summed locally before they are added to the shared counters.
#[derive(Default)]
pub(crate) struct OutcomeCount {
    pub done: u64,
    pub rejected: u64,
}

impl OutcomeCount {
    pub fn add(&mut self, outcome: &Outcome) {
        match outcome {
            Outcome::Done(_) => self.done += 1,
            Outcome::Rejected(_) => self.rejected += 1,
        }
    }
}

/// The changes of one batch, summed locally before they are added to the shared counters.
#[derive(Debug, Default, PartialEq, Eq)]
struct ChangeCount {
    /// The seat runs of the current hold. Each is reported as a change before `HoldPlaced` itself.
    runs: u64,
    holds_placed: u64,
    holds_split: u64,
    holds_expired: u64,
    holds_released: u64,
    orders_placed: u64,
    orders_cancelled: u64,
    seats_held: u64,
    seats_sold: u64,
}

impl ChangeCount {
    fn add(&mut self, fact: &Fact) {
        match fact {
            Fact::HoldPlaced { seats, .. } => {
                self.holds_placed += 1;
                self.holds_split += u64::from(self.runs > 1);
                self.runs = 0;
                self.seats_held += u64::from(*seats);
            }
            Fact::HoldExpired { .. } => self.holds_expired += 1,
            Fact::HoldReleased { .. } => self.holds_released += 1,
            Fact::OrderPlaced { seats, .. } => {
                self.orders_placed += 1;
                self.seats_sold += u64::from(*seats);
            }
            Fact::OrderCancelled { .. } => self.orders_cancelled += 1,
            Fact::SeatsChanged { to, .. } => self.runs += u64::from(*to == SeatState::Held),
            Fact::PhaseChanged { .. }
            | Fact::RulesSet
            | Fact::PlanRevised { .. }
            | Fact::OrderShrunk { .. }
            | Fact::HoldChanged { .. }
            | Fact::SaleReopened { .. } => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId, Revision};
    use onsale_core::outcome::SeatRun;

    use super::*;

    #[test]
    fn every_rejection_reason_has_a_unique_label() {
        let labels: BTreeSet<String> = (0..REASONS).map(reason_label).collect();
        assert_eq!(labels.len(), REASONS);
        assert!(labels.contains("sold_out") && labels.contains("room_closed"));
        let next = i32::try_from(REASONS).expect("few");
        assert!(RejectionReason::try_from(next).is_err(), "a new reason");
    }

    #[test]
    fn each_change_is_counted_once() {
        let registry = Registry::new();
        let metrics = SaleMetrics::new(&registry).expect("registers");
        let fact = |fact| Change { revision: Revision(1), at_ms: 1, fact };
        let held = |first| Fact::SeatsChanged {
            run: SeatRun { section: 0, first, count: 1 },
            from: SeatState::Free,
            to: SeatState::Held,
        };
        let placed = |hold| Fact::HoldPlaced {
            hold: HoldId(hold),
            buyer: BuyerId(1),
            partner: PartnerId(1),
            channel: ChannelId(1),
            seats: 1,
            deadline_ms: 9,
        };
        let changes = [
            fact(held(1)),
            fact(placed(3)),
            fact(held(2)),
            fact(held(4)),
            fact(placed(4)),
            fact(Fact::HoldExpired { hold: HoldId(1), buyer: BuyerId(1), partner: PartnerId(1) }),
            fact(Fact::OrderPlaced {
                order: OrderId(1),
                hold: HoldId(2),
                buyer: BuyerId(1),
                partner: PartnerId(1),
                seats: 4,
            }),
        ];
        metrics.observe_changes(Size::Middle, &changes);
        metrics.observe_refusal(Size::Large, Rejection::RoomClosed);
        let [small, middle, large] = &metrics.by_size;
        assert_eq!(middle.holds_expired.get(), 1);
        assert_eq!(middle.orders_placed.get(), 1);
        assert_eq!(middle.seats_sold.get(), 4);
        assert_eq!(middle.holds_placed.get(), 2);
        assert_eq!(middle.holds_split.get(), 1);
        let closed = usize::from(Rejection::RoomClosed.pack().reason);
        assert_eq!(large.refusals[closed].get().unwrap().get(), 1);
        assert_eq!(small.orders_placed.get(), 0);
    }

    #[test]
    fn refusal_series_of_release_0_3_exist_before_the_first_refusal() {
        let registry = Registry::new();
        let metrics = SaleMetrics::new(&registry).unwrap();
        let series_count = || {
            let mut families = registry.gather().into_iter();
            let refusals = families.find(|it| it.name() == "onsale_sale_refusals_total");
            refusals.unwrap().get_metric().len()
        };
        // That release has the reasons 0 to 126, for each of three sizes.
        assert_eq!(series_count(), 127 * 3);
        metrics.observe_refusal(Size::Large, Rejection::OrderDisputed);
        assert_eq!(series_count(), 127 * 3);
        metrics.observe_refusal(Size::Large, Rejection::PartnerNotAdmitted);
        assert_eq!(series_count(), 127 * 3 + 1);
    }
}

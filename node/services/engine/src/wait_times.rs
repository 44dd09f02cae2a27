//! Estimates how long waiting-room visitors will wait, and measures the accuracy of those estimates.
//!
//! A [`Place`] is a visitor's queue position as reported to them. *Released* visitors have been admitted.
//!
//! A random sample of visitors is tracked from an estimate until the log admits them. The sampling interval grows with
//! the estimate, so that about 32 per sale are tracked at once and long waits are not crowded out. Visitors are skipped
//! if they are not expected to get a ticket, or will wait only a few seconds.

pub mod forecast;
mod metrics;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_actors::Sales;
use onsale_actors::sale::{QueuePositions, RoomView};
use onsale_core::ids::{PartnerId, SaleId, VisitorId};
use onsale_core::rejection::Phase;
use onsale_core::waiting_room::{QueueState, Status};
use onsale_proto::channel::v1::{Place, VisitorPhase};
use onsale_units::lock;
use prometheus::Registry;
use tokio::time::{Instant, sleep, timeout};

use self::forecast::{AdmissionRate, Forecasts};
use self::metrics::WaitMetrics;

/// The most visitors tracked at once, for each sale and for the node.
const PER_SALE_MAX: usize = 64;
const TOTAL_MAX: usize = 4_096;
/// A sale's next sample comes after this interval, or after `1 / TARGET_COUNT` of the estimate if that is longer.
const SAMPLE_EVERY: Duration = Duration::from_secs(1);
const TARGET_COUNT: u32 = 32;
/// Shorter waits are not tracked, because they could end between two polls.
const WAIT_MIN: Duration = Duration::from_secs(5);
/// A visitor who is still waiting after this counts as never admitted.
const WAIT_MAX: Duration = Duration::from_secs(24 * 60 * 60);

const POLL_EVERY: Duration = Duration::from_secs(2);
const POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// A visitor's ID is unique only within its partner.
type Visitor = (VisitorId, PartnerId);

/// A node's admission rates, and the visitors whose estimates it is tracking.
pub struct WaitTimes {
    forecasts: Forecasts,
    tracked: Mutex<Tracked>,
    metrics: WaitMetrics,
}

#[derive(Default)]
struct Tracked {
    sales: BTreeMap<SaleId, Sample>,
    total: usize,
    rng_state: u64,
}

struct Sample {
    quotes: Vec<Quote>,
    /// The earliest time at which another visitor may be added.
    next_sample_at: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Quote {
    visitor: Visitor,
    at: Instant,
    wait: Duration,
    wait_p90: Duration,
}

/// How a tracked wait ended.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcome {
    /// Holds the actual wait.
    Admitted(Duration),
    Left,
    NeverAdmitted,
    /// The visitor was admitted at an unknown time.
    Unknown,
}

/// Polls the tracked visitors until shutdown.
pub async fn follow(waits: Arc<WaitTimes>, sales: Arc<Sales>) {
    loop {
        sleep(POLL_EVERY).await;
        waits.poll(&sales).await;
    }
}

impl WaitTimes {
    pub fn new(registry: &Registry) -> prometheus::Result<WaitTimes> {
        Ok(WaitTimes {
            forecasts: Forecasts::default(),
            tracked: Mutex::default(),
            metrics: WaitMetrics::new(registry)?,
        })
    }

    /// Records the number of visitors admitted so far, and returns the admission rate.
    pub fn flow(&self, sale: SaleId, now: Instant, released: u64) -> Option<AdmissionRate> {
        self.forecasts.record(sale, now, released)
    }

    /// Returns the expected wait of a visitor who joins now, behind everyone else, as in the slowest lane. Returns
    /// `None` if the room is not admitting, or its rate is unknown.
    pub(crate) fn newcomer_wait_ms(&self, sale: SaleId, now: Instant, room: &RoomView) -> Option<u64> {
        let flow = self.flow(sale, now, room.census.released);
        let is_sold_out = room.free == 0 && room.held == 0;
        if !room.is_admitting() || room.is_paused || is_sold_out {
            return None;
        }
        match u32::try_from(room.census.waiting).unwrap_or(u32::MAX) {
            0 => Some(0),
            ahead => flow?.wait_ms(ahead).map(|(mean, _)| mean),
        }
    }

    /// Picks one of `visitors` to track, if a sample is due. Returns it with its index.
    pub fn sample_visitor(&self, sale: SaleId, now: Instant, visitors: &[Visitor]) -> Option<(usize, Visitor)> {
        let mut tracked = lock(&self.tracked);
        let current = tracked.sales.get(&sale);
        let is_due = current.is_none_or(|it| now >= it.next_sample_at && it.quotes.len() < PER_SALE_MAX);
        if !is_due || tracked.total >= TOTAL_MAX {
            return None;
        }
        // The high bits of Knuth's linear congruential generator, which keeps simulations deterministic.
        let next = tracked.rng_state.wrapping_mul(6_364_136_223_846_793_005);
        tracked.rng_state = next.wrapping_add(1_442_695_040_888_963_407);
        let at = ((tracked.rng_state >> 32) as usize).checked_rem(visitors.len())?;
        let visitor = *visitors.get(at)?;
        let current = tracked.sales.get(&sale);
        let is_new = current.is_none_or(|it| it.quotes.iter().all(|quote| quote.visitor != visitor));
        is_new.then_some((at, visitor))
    }

    /// Starts tracking a visitor whom [`WaitTimes::sample_visitor`] picked, with the estimate that they were given.
    pub fn follow(&self, sale: SaleId, visitor: Visitor, now: Instant, place: &Place) {
        let (Some(wait_ms), Some(p90_ms)) = (place.wait_ms, place.wait_p90_ms) else {
            return;
        };
        let quote =
            Quote { visitor, at: now, wait: Duration::from_millis(wait_ms), wait_p90: Duration::from_millis(p90_ms) };
        // `out_of_reach` means that the tickets are expected to sell out first.
        let is_waiting = place.phase() == VisitorPhase::Waiting && !place.out_of_reach;
        if !is_waiting || quote.wait < WAIT_MIN {
            return;
        }
        let mut tracked = lock(&self.tracked);
        let Tracked { sales, total, .. } = &mut *tracked;
        let sample = sales.entry(sale).or_insert_with(|| Sample { quotes: Vec::new(), next_sample_at: now });
        // Another visitor may have been picked while this one's status was being read.
        if now >= sample.next_sample_at {
            sample.next_sample_at = now + SAMPLE_EVERY.max(quote.wait / TARGET_COUNT);
            sample.quotes.push(quote);
            *total += 1;
        }
    }

    async fn poll(&self, sales: &Sales) {
        for (sale, visitors) in self.visitors(Instant::now()) {
            let Some(replica) = sales.get(sale) else {
                self.forget(sale);
                continue;
            };
            let read = timeout(POLL_TIMEOUT, replica.queue_positions(visitors.clone()));
            match read.await {
                Ok(Ok(Some(places))) => self.update(sale, Instant::now(), &visitors, &places),
                Ok(Ok(None)) => self.forget(sale),
                // The sale is busy or frozen. The next poll tries again.
                Ok(Err(_)) | Err(_) => {}
            }
        }
    }

    /// Returns the tracked visitors by sale. Also drops sales that have none, once their sampling interval has passed.
    fn visitors(&self, now: Instant) -> Vec<(SaleId, Vec<Visitor>)> {
        let mut tracked = lock(&self.tracked);
        let sales = &mut tracked.sales;
        sales.retain(|_, sample| !sample.quotes.is_empty() || now < sample.next_sample_at);
        let visitors = |sample: &Sample| Vec::from_iter(sample.quotes.iter().map(|it| it.visitor));
        let active = sales.iter().filter(|(_, sample)| !sample.quotes.is_empty());
        active.map(|(sale, it)| (*sale, visitors(it))).collect()
    }

    /// Stops tracking a sale that has left this node.
    fn forget(&self, sale: SaleId) {
        let mut tracked = lock(&self.tracked);
        if let Some(sample) = tracked.sales.remove(&sale) {
            tracked.total -= sample.quotes.len();
        }
    }

    /// Records the waits that have ended. `places` has the statuses of `visitors`, in the same order.
    fn update(&self, sale: SaleId, now: Instant, visitors: &[Visitor], places: &QueuePositions) {
        let mut tracked = lock(&self.tracked);
        let Tracked { sales, total, .. } = &mut *tracked;
        let Some(sample) = sales.get_mut(&sale) else {
            return;
        };
        for (visitor, status) in visitors.iter().zip(&places.statuses) {
            let Some(at) = sample.quotes.iter().position(|it| it.visitor == *visitor) else {
                continue;
            };
            let Some(outcome) = outcome(&sample.quotes[at], now, &places.room, status.as_ref()) else {
                continue;
            };
            let quote = sample.quotes.swap_remove(at);
            *total -= 1;
            match outcome {
                Outcome::Admitted(waited) => {
                    self.metrics.observe_admitted(quote.wait, quote.wait_p90, waited);
                }
                Outcome::Left => self.metrics.count_left(),
                Outcome::NeverAdmitted => self.metrics.count_never_admitted(),
                Outcome::Unknown => {}
            }
        }
    }
}

/// Returns `None` while the visitor is still waiting.
fn outcome(quote: &Quote, now: Instant, room: &RoomView, status: Option<&Status>) -> Option<Outcome> {
    let elapsed = now.duration_since(quote.at);
    // A restarted replica may not know the visitor yet, so an unknown one counts as waiting.
    match status.map(|status| status.turn) {
        None | Some(QueueState::Lobby | QueueState::Waiting { .. }) => {
            let is_over = room.sale_phase == Phase::Closed || elapsed > WAIT_MAX;
            is_over.then_some(Outcome::NeverAdmitted)
        }
        Some(QueueState::Admitted { ends_ms, .. }) => {
            // The admission is dated by log time, so the polling delay does not count.
            let from_ms = ends_ms.saturating_sub(room.pass_ttl_ms.into());
            let since = Duration::from_millis(room.now_ms.saturating_sub(from_ms));
            Some(Outcome::Admitted(elapsed.saturating_sub(since)))
        }
        // The admission happened since the last poll, two seconds ago.
        Some(QueueState::Served) => Some(Outcome::Admitted(elapsed)),
        Some(QueueState::Expired) => Some(Outcome::Unknown),
        Some(QueueState::Left | QueueState::Removed { .. }) => Some(Outcome::Left),
    }
}

#[cfg(test)]
mod tests;

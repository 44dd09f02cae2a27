//! Polls the statistics of the sales that this node leads, for metrics and forecasts.
//!
//! A round runs every two seconds, less often with many sales, and immediately after a leadership change. A read is
//! cheap, but queues behind the sale's commands. Unchanged sales are not read again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use onsale_actors::Sales;
use onsale_actors::sale::{SaleHandle, StatsReading};
use onsale_actors::sales::sweep::led_groups;
use onsale_cluster::Cluster;
use onsale_core::ids::SaleId;
use onsale_map::{GroupId, ROOT_GROUP};
use tokio::time::{Instant, sleep, timeout};

use super::metrics::{AdmissionRates, LeaderMetrics, PreviousPoll, Totals};
use super::problems::{Problem, ProblemLog};
use super::stalls::{Controller, RoomStatus};
use crate::forecast::ForecastStore;
use crate::wait_times::WaitTimes;

/// The minimum pause between two rounds.
const PAUSE: Duration = Duration::from_secs(2);
/// With many sales the pause grows, so that at most 500 are polled per second.
const PAUSE_PER_SALE: Duration = Duration::from_millis(2);
/// This many archived sales count as one, because they are not woken.
const ARCHIVED_PER_SALE: usize = 10;
/// How often leadership is checked during the pause.
const LEADERS_EVERY: Duration = Duration::from_millis(100);
const CONCURRENT_READS: usize = 8;
const READ_TIMEOUT: Duration = Duration::from_secs(1);

pub struct Source {
    pub sales: Arc<Sales>,
    pub cluster: Cluster,
    /// Receives a sample of each sale in every round.
    pub forecasts: Arc<ForecastStore>,
    /// The wait estimates shown to visitors.
    pub waits: Arc<WaitTimes>,
}

#[derive(Default)]
struct LastRound {
    /// The statistics of the sales that this node led.
    readings: BTreeMap<SaleId, Box<StatsReading>>,
    rooms: BTreeMap<SaleId, RoomStatus>,
    /// The sorted IDs of all local sales, or `None` if the node had not caught up yet.
    local: Option<Vec<SaleId>>,
}

/// Polls until shutdown.
pub async fn poll(source: Source, mut metrics: LeaderMetrics) {
    let mut last = LastRound::default();
    let mut problems = ProblemLog::default();
    loop {
        // Read before the round, so that a leadership change during it triggers another.
        let groups = led_groups(&source.cluster);
        let (totals, led_count, current_problems) = poll_once(&source, &groups, &mut last).await;
        metrics.update(&totals);
        problems.report(&current_problems, Instant::now());
        let led_count = u32::try_from(led_count).unwrap_or(u32::MAX);
        let pause = PAUSE.max(PAUSE_PER_SALE.saturating_mul(led_count));
        wait(&source, &groups, pause).await;
    }
}

/// Ends early if leadership changes, because a sale would otherwise be counted by two nodes.
async fn wait(source: &Source, groups: &BTreeSet<GroupId>, pause: Duration) {
    let until = Instant::now() + pause;
    loop {
        sleep(LEADERS_EVERY.min(pause)).await;
        if Instant::now() >= until || led_groups(&source.cluster) != *groups {
            return;
        }
    }
}

/// Returns the totals, the number of sales that this node leads, and their problems.
async fn poll_once(
    source: &Source,
    groups: &BTreeSet<GroupId>,
    last: &mut LastRound,
) -> (Totals, usize, BTreeSet<(SaleId, Problem)>) {
    let mut totals = Totals::default();
    let mut problems = BTreeSet::new();
    // Sales that a restarted node is still loading must not count as new.
    let is_caught_up = source.cluster.ready();
    let (mut led_sales, mut local, mut archived) = (Vec::new(), Vec::new(), 0);
    let (mut unchanged, mut changed, now_ms) = (Vec::new(), Vec::new(), source.sales.latest_ms());

    // First, sum the queues of all local sales, and decide which of the led sales must be read again.
    for sale in source.sales.actors() {
        let queued = sale.queued_commands() as u64;
        totals.queued += queued;
        totals.queued_max = totals.queued_max.max(queued);
        let unapplied = totals.unapplied.entry(sale.group()).or_default();
        *unapplied = sale.unapplied_entries().max(*unapplied);
        let messages = sale.queued_messages() as u64;
        totals.messages_max = totals.messages_max.max(messages);
        totals.overdue_rounds += sale.admission_rates().pending_ticks();
        // An organiser's queue counts as load, but it has none of an event's statistics.
        if sale.id().is_organiser() {
            continue;
        }
        local.push(sale.id());
        if groups.contains(&sale.group()) {
            led_sales.push(sale.id());
            archived += usize::from(sale.is_archived());
            let cached = last.readings.remove(&sale.id());
            let before = cached.as_ref().map(|it| PreviousPoll::new(&it.stats));
            // A sale with a backlog may be stuck, so it is always read.
            match cached.filter(|it| queued + messages == 0 && it.is_current(&sale, now_ms)) {
                Some(cached) => unchanged.push((Ok(cached), sale, before)),
                None => changed.push((sale, before)),
            }
        }
    }
    // Payments for unknown events are in the cluster map, so only the root group's leader counts them.
    if source.cluster.leader(ROOT_GROUP) == Some(source.cluster.node_id()) {
        totals.add_unmatched(source.cluster.map().unmatched_payments.len());
    }
    let led_count = led_sales.len() - archived + archived / ARCHIVED_PER_SALE;
    source.forecasts.retain_sales(&led_sales.into_iter().collect());

    // Then read the changed sales. Add every led sale to the totals and to its forecast, and detect its problems.
    let fresh = futures::stream::iter(changed)
        .map(|(sale, before)| async move { (read_stats(&sale).await, sale, before) })
        .buffer_unordered(CONCURRENT_READS);
    let mut answers = futures::stream::iter(unchanged).chain(fresh);
    let (mut readings, mut rooms) = (Vec::with_capacity(led_count), BTreeMap::new());
    while let Some((reading, sale, before)) = answers.next().await {
        let reading = match reading {
            Ok(reading) => reading,
            Err(problem) => {
                totals.unresponsive += 1;
                problems.insert((sale.id(), problem));
                continue;
            }
        };
        let (id, admission, now) = (sale.id(), sale.admission_rates(), Instant::now());
        let stats = &reading.stats;
        let wait_ms = |room| source.waits.newcomer_wait_ms(id, now, room);
        let rates = AdmissionRates {
            target: admission.target_per_1000_s(),
            capacity: admission.capacity_per_1000_s().unwrap_or(0),
            wait_ms: stats.room.as_ref().and_then(wait_ms),
        };
        totals.add(stats, before.as_ref(), rates);
        if stats.oversold_seats > 0 {
            problems.insert((id, Problem::Oversold));
        }
        if let Some(room) = &stats.room {
            let control = Controller {
                is_on: admission.is_controller_running(),
                is_halted: admission.is_halted(),
                target: admission.target_per_1000_s(),
            };
            let status = RoomStatus::new(room, control, last.rooms.get(&id), now);
            if status.is_stalled(now) {
                totals.stalled += 1;
                problems.insert((id, Problem::Stalled));
            }
            if status.is_halted {
                problems.insert((id, Problem::Halted));
            }
            if let Some(reason) = status.blocker {
                totals.blocked_rooms[reason as usize] += 1;
                problems.insert((id, Problem::HeldUp(reason)));
            }
            rooms.insert(id, status);
        }
        let is_new = |ids: &Vec<SaleId>| ids.binary_search(&id).is_err();
        if before.is_none() && last.local.as_ref().is_some_and(is_new) {
            // The sale was created since the last round, not taken over from another leader.
            totals.count_phase(stats.phase);
        }
        source.forecasts.add_sample(id, stats);
        if sale.is_archived() {
            source.forecasts.drop_curve(id);
        }
        readings.push((id, reading));
    }
    *last = LastRound { readings: readings.into_iter().collect(), rooms, local: is_caught_up.then_some(local) };
    (totals, led_count, problems)
}

async fn read_stats(sale: &SaleHandle) -> Result<Box<StatsReading>, Problem> {
    match timeout(READ_TIMEOUT, sale.read_stats()).await {
        Ok(Ok(Some(reading))) => Ok(Box::new(reading)),
        Ok(Ok(None)) => Err(diagnose(sale).await),
        Ok(Err(_)) | Err(_) => Err(Problem::Silent),
    }
}

/// A sale that responds without statistics is either frozen, or does not know yet that it leads.
async fn diagnose(sale: &SaleHandle) -> Problem {
    match timeout(READ_TIMEOUT, sale.summary()).await {
        Ok(Ok(summary)) if summary.frozen.is_some() => Problem::Frozen,
        _ => Problem::Silent,
    }
}

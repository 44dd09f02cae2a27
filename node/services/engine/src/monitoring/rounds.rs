//! Asks every sale this node leads for its figures, every other second, a few at a time: a sale
//! answers from what it has at hand, behind the commands that came before. With many sales rounds
//! take longer and are no denser. A change of leadership begins the next round at once. The same figures
//! feed the curves that forecasts are made of. A sale that has not changed is not asked again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use actors::Sales;
use actors::sale::{SaleHandle, StatsReading};
use cluster::Cluster;
use cluster::types::{GroupId, ROOT_GROUP};
use domain::ids::SaleId;
use futures::StreamExt as _;
use tokio::time::{Instant, sleep, timeout};

use super::metrics::{Before, LedMetrics, Pace, Totals};
use super::problems::{Trouble, Troubles};
use super::stalls::{Standing, Steering};
use crate::forecast::ForecastStore;
use crate::wait_times::WaitTimes;

/// Between two rounds.
const PAUSE: Duration = Duration::from_secs(2);
/// And at least so much for each sale that is led here: no more than 500 are counted in a second.
const PAUSE_PER_SALE: Duration = Duration::from_millis(2);
/// How often to look who leads, between two rounds.
const LEADERS_EVERY: Duration = Duration::from_millis(100);
/// Asked at once.
const ASKED_AT_ONCE: usize = 8;
/// A sale that does not answer by then is silent.
const ANSWER_LIMIT: Duration = Duration::from_secs(1);

/// Where the sales are and who leads them.
pub struct Source {
    pub sales: Arc<Sales>,
    pub cluster: Cluster,
    /// Where figures are kept for forecasts.
    pub book: Arc<ForecastStore>,
    /// What visitors are told of their wait.
    pub waits: Arc<WaitTimes>,
}

/// What the round before knew.
#[derive(Default)]
struct Last {
    /// Of sales that this node led then.
    led: BTreeMap<SaleId, Box<StatsReading>>,
    rooms: BTreeMap<SaleId, Standing>,
    /// All that had a replica here, in order; `None` before this node had caught up.
    here: Option<Vec<SaleId>>,
}

/// Looks until the node ends.
pub async fn look(source: Source, mut metrics: LedMetrics) {
    let mut last = Last::default();
    let mut troubles = Troubles::default();
    loop {
        // Before the round: what changes during it begins another.
        let led = led_groups(&source);
        let (totals, asked, seen) = round(&source, &led, &mut last).await;
        metrics.tell(&totals);
        troubles.tell(&seen, Instant::now());
        let asked = u32::try_from(asked).unwrap_or(u32::MAX);
        let pause = PAUSE.max(PAUSE_PER_SALE.saturating_mul(asked));
        rest(&source, &led, pause).await;
    }
}

/// Until the pause is over, or this node leads other groups than before: figures of a sale that is led
/// elsewhere by now would be counted twice in the cluster.
async fn rest(source: &Source, led: &BTreeSet<GroupId>, pause: Duration) {
    let until = Instant::now() + pause;
    loop {
        sleep(LEADERS_EVERY.min(pause)).await;
        if Instant::now() >= until || led_groups(source) != *led {
            return;
        }
    }
}

fn led_groups(source: &Source) -> BTreeSet<GroupId> {
    let (map, node) = (source.cluster.map(), source.cluster.node_id());
    let groups = map.groups.keys().copied();
    groups
        .filter(|group| source.cluster.leader(*group) == Some(node))
        .collect()
}

/// How many sales are led here, and what is wrong with some.
async fn round(
    source: &Source,
    groups: &BTreeSet<GroupId>,
    last: &mut Last,
) -> (Totals, usize, BTreeSet<(SaleId, Trouble)>) {
    let mut totals = Totals::default();
    let mut troubles = BTreeSet::new();
    // Sales that a restarted node comes to know again are not new.
    let is_caught_up = source.cluster.ready();
    let (mut led, mut here) = (Vec::new(), Vec::new());
    let (mut unchanged, mut changed, now_ms) = (Vec::new(), Vec::new(), source.sales.latest_ms());
    for sale in source.sales.all() {
        let queued = sale.queued_commands() as u64;
        totals.queued += queued;
        totals.queued_most = totals.queued_most.max(queued);
        let unapplied = totals.unapplied.entry(sale.group()).or_default();
        *unapplied = sale.unapplied_entries().max(*unapplied);
        let messages = sale.queued_messages() as u64;
        totals.messages_most = totals.messages_most.max(messages);
        totals.looks_due += sale.flow().looks_due();
        here.push(sale.id());
        if groups.contains(&sale.group()) {
            led.push(sale.id());
            let known = last.led.remove(&sale.id());
            let before = known.as_ref().map(|known| Before::of(&known.stats));
            // A sale for which anything waits may be stuck.
            match known.filter(|known| queued + messages == 0 && known.is_current(&sale, now_ms)) {
                Some(known) => unchanged.push((Ok(known), sale, before)),
                None => changed.push((sale, before)),
            }
        }
    }
    if source.cluster.leader(ROOT_GROUP) == Some(source.cluster.node_id()) {
        totals.add_strays(source.cluster.map().strays.len());
    }
    let asked = led.len();
    source.book.keep(&led.into_iter().collect());
    let fresh = futures::stream::iter(changed)
        .map(|(sale, before)| async move { (read_stats(&sale).await, sale, before) })
        .buffer_unordered(ASKED_AT_ONCE);
    let mut answers = futures::stream::iter(unchanged).chain(fresh);
    let (mut seen, mut rooms) = (Vec::with_capacity(asked), BTreeMap::new());
    while let Some((reading, sale, before)) = answers.next().await {
        let reading = match reading {
            Ok(reading) => reading,
            Err(trouble) => {
                totals.silent += 1;
                troubles.insert((sale.id(), trouble));
                continue;
            }
        };
        let (id, flow, now) = (sale.id(), sale.flow(), Instant::now());
        let figures = &reading.stats;
        let wait_ms = |room| source.waits.of_newcomer_ms(id, now, room);
        let pace = Pace {
            target: flow.target_per_1000_s(),
            capacity: flow.capacity_per_1000_s().unwrap_or(0),
            wait_ms: figures.room.as_ref().and_then(wait_ms),
        };
        totals.add(figures, before.as_ref(), pace);
        if figures.oversold_seats > 0 {
            troubles.insert((id, Trouble::Oversold));
        }
        if let Some(room) = &figures.room {
            let steering = Steering {
                is_on: flow.is_steered(),
                is_halted: flow.is_halted(),
                target: flow.target_per_1000_s(),
            };
            let standing = Standing::of(room, steering, last.rooms.get(&id), now);
            if standing.is_stalled(now) {
                totals.stalled += 1;
                troubles.insert((id, Trouble::Stalled));
            }
            if standing.is_halted {
                troubles.insert((id, Trouble::Halted));
            }
            if let Some(why) = standing.held_up {
                totals.held_up[why as usize] += 1;
                troubles.insert((id, Trouble::HeldUp(why)));
            }
            rooms.insert(id, standing);
        }
        if before.is_none()
            && last
                .here
                .as_ref()
                .is_some_and(|here| here.binary_search(&id).is_err())
        {
            // Made since the last look, and not taken over from another leader.
            totals.count_phase(figures.phase);
        }
        source.book.note(id, figures);
        seen.push((id, reading));
    }
    *last = Last {
        led: seen.into_iter().collect(),
        rooms,
        here: is_caught_up.then_some(here),
    };
    (totals, asked, troubles)
}

async fn read_stats(sale: &SaleHandle) -> Result<Box<StatsReading>, Trouble> {
    let answered = timeout(ANSWER_LIMIT, sale.read_stats()).await;
    match answered {
        Ok(Ok(Some(reading))) => Ok(Box::new(reading)),
        Ok(Ok(None)) => Err(why_none(sale).await),
        Ok(Err(_)) | Err(_) => Err(Trouble::Silent),
    }
}

/// It answers, and has no figures: it is frozen, or does not know yet that it leads.
async fn why_none(sale: &SaleHandle) -> Trouble {
    match timeout(ANSWER_LIMIT, sale.summary()).await {
        Ok(Ok(summary)) if summary.frozen.is_some() => Trouble::Frozen,
        _ => Trouble::Silent,
    }
}

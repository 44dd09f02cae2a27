//! Polls the actors that this node leads, sends each its due resolver command, and exports their pending work as
//! metrics. The resolver settles messages and transactions between actors, for example after a forced takeover.
//!
//! Each actor stores its own progress, so the next leader continues. An idle actor is read again only after it has
//! applied an entry.

use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

use futures::StreamExt as _;
use onsale_actors::relay::SaleClient;
use onsale_actors::sales::sweep::{Scope, Sweep};
use onsale_actors::{SaleHandle, Sales};
use onsale_cluster::Cluster;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::protocol::{Pending, PendingKind};
use onsale_map::{Map, SaleState, Term};
use prometheus::{
    IntGauge, IntGaugeVec, Registry, register_int_gauge_vec_with_registry, register_int_gauge_with_registry,
};
use tokio::time::{sleep, timeout};
use tracing::Instrument as _;

use crate::archive::ArchiveSummary;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const READ_TIMEOUT: Duration = Duration::from_secs(5);
const CONCURRENT_READS: usize = 8;
/// As many of an organiser's newest events as fit a command.
const EVENTS_MAX: usize = 4_000;

pub struct Metrics {
    pending: IntGaugeVec,
    oldest: IntGauge,
    discrepancies: IntGauge,
}

/// While an actor's applied entries and the takeover term stay the same, an idle actor stays idle.
type Version = (u64, Term);

#[derive(Default)]
struct Reading {
    /// Set if the actor is idle.
    idle_at: Option<Version>,
    now_ms: u64,
    due: Option<Service>,
    pending: Vec<Pending>,
    discrepancies: usize,
}

/// Runs until `sales` is dropped.
pub async fn run(sales: Weak<Sales>, cluster: Cluster, client: impl SaleClient, metrics: Metrics) {
    let (mut sweep, mut last_term) = (Sweep::<Reading>::default(), 0);
    loop {
        sleep(POLL_INTERVAL).await;
        // The resolver would redo or reverse work that the reinstatement is about to restore.
        if cluster.is_reinstating() && sales.strong_count() > 0 {
            continue;
        }
        let map = cluster.map();
        let term = map.fencing.term;
        if std::mem::replace(&mut last_term, term) != term {
            sweep.visit_all();
        }
        let scope = Scope {
            // Archived sales matter only after a takeover.
            includes_archived: term > 1,
            ..Scope::led(&cluster)
        };
        let Some(visits) = sales.upgrade().map(|it| sweep.next_round(&it, scope)) else {
            return;
        };
        let (map, client) = (&*map, &client);
        let mut readings = futures::stream::iter(visits)
            .map(|(actor, last)| async move { (visit(&actor, last, map, client).await, actor) })
            .buffered(CONCURRENT_READS);
        while let Some((reading, actor)) = readings.next().await {
            let is_idle = reading.idle_at == Some(version(&actor, term));
            sweep.put(&actor, reading, is_idle);
        }
        let readings = sweep.states().map(|(_, reading)| reading);
        metrics.update(&Vec::from_iter(readings.filter(|it| !it.pending.is_empty() || it.discrepancies > 0)));
    }
}

fn version(actor: &SaleHandle, term: Term) -> Version {
    (actor.applied_entries(), term)
}

/// Returns the `last` reading if the actor is unchanged, or does not answer.
async fn visit(actor: &SaleHandle, last: Reading, map: &Map, client: &impl SaleClient) -> Reading {
    // The map has the term once the takeover has finished, and lists every surviving actor by then.
    let term = map.fencing.term;
    let (id, version) = (actor.id(), version(actor, term));
    if last.idle_at == Some(version) {
        return last;
    }
    let read = move |sale: &Sale, now_ms| Reading {
        idle_at: None,
        now_ms,
        due: sale.due_resolution(term, now_ms),
        pending: sale.pending_work(id).collect(),
        discrepancies: sale.protocol().discrepancies.len(),
    };
    // An archived sale has nothing pending, but may know what a takeover has lost. A restore sets the term to 1.
    let archived = move |it: &ArchiveSummary| (term <= it.takeover_term.max(1)).then(Reading::default);
    let Ok(Ok(mut reading)) = timeout(READ_TIMEOUT, actor.read_or_cached(read, archived)).await else {
        return last;
    };
    if let Some(Service::ResolveTakeover { events, .. }) = &mut reading.due
        && id.is_organiser()
    {
        let created = map.sales.values().rev().filter(|it| it.state != SaleState::Reserved);
        let own = created.filter(|it| !it.test_mode && SaleId::of_organiser(&it.organiser) == id);
        events.extend(own.take(EVENTS_MAX).map(|it| SaleId(it.sale_id)));
    }
    if let Some(command) = &reading.due {
        // If it fails, it is still due in the next round.
        let span = tracing::info_span!(target: "onsale::task", "resolve_pending", onsale.event_id = id.0.cast_signed());
        client.ask(id, command).instrument(span).await;
    } else if reading.pending.is_empty() {
        reading.idle_at = Some(version);
    }
    // Work without a timestamp is as old as the first reading that had it.
    let undated = last.pending.iter().filter(|it| it.kind == PendingKind::Legacy);
    let first_seen: BTreeMap<&[(SaleId, OrderId)], u64> =
        undated.filter_map(|it| Some((&it.orders[..], it.since_ms?))).collect();
    for work in &mut reading.pending {
        let seen_ms = first_seen.get(&work.orders[..]).copied().unwrap_or(reading.now_ms);
        work.since_ms.get_or_insert(seen_ms);
    }
    reading
}

impl Metrics {
    pub fn new(registry: &Registry) -> prometheus::Result<Metrics> {
        let metrics = Metrics {
            pending: register_int_gauge_vec_with_registry!(
                "onsale_protocol_pending",
                "Undelivered messages and open transactions of the actors this node leads, by kind.",
                &["kind"],
                registry
            )?,
            oldest: register_int_gauge_with_registry!(
                "onsale_protocol_oldest_pending_seconds",
                "Age of the oldest undelivered message or open transaction of the actors this node leads.",
                registry
            )?,
            discrepancies: register_int_gauge_with_registry!(
                "onsale_protocol_discrepancies",
                "Findings of the resolver that no operator has dismissed, in the actors this node leads.",
                registry
            )?,
        };
        metrics.update(&[]);
        Ok(metrics)
    }

    fn update(&self, readings: &[&Reading]) {
        let pending = || readings.iter().flat_map(|it| &it.pending);
        for kind in PendingKind::ALL {
            let count: usize = pending().filter(|it| it.kind == kind).map(|it| it.count).sum();
            self.pending.with_label_values(&[kind.name()]).set(count as i64);
        }
        let ages_ms = readings.iter().flat_map(|reading| {
            let times = reading.pending.iter().filter_map(|it| it.since_ms);
            times.map(|since_ms| reading.now_ms.saturating_sub(since_ms))
        });
        self.oldest.set((ages_ms.max().unwrap_or(0) / 1_000) as i64);
        let discrepancies: usize = readings.iter().map(|it| it.discrepancies).sum();
        self.discrepancies.set(discrepancies as i64);
    }
}

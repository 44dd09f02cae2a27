//! The demo's main scenario: sets up the cluster and the event, admits the buyers, kills nodes during the sale, and
//! audits the result.
//!
//! There are two partners (shops): the first uses a session stream, and the second unary calls. Pairs of clients are in
//! that order.

mod checks;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context as _, bail};
use onsale_client::Client;
use onsale_cluster::components::Net;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::buyers::{Fan, Sale};
use super::kills::Kills;
use super::kinds::TicketKinds;
use super::layout::{Layout, View};
use super::ledger::BuyerRecord;
use super::money::{self, Prices};
use super::observe::Observer;
use super::party::{self, Offer, Party};
use super::queue::{self, Admitted, Crowd};
use super::report::{Admissions, Report, Summary, format_count};
use super::screen::{Progress, Screen};
use super::{Args, HOLD_TTL_S, Venue, audit_log, kill_plan, target_duration, watcher};
use crate::audit::Findings;
use crate::buyer::{Buyer, LibraryShop};
use crate::load::call::Id;
use crate::load::connect::{self, Bearer, Tcp};
use crate::load::keys::SharedIds;
use crate::load::{WaitingRoomClient, adapter};
use crate::local::api::{self, Api, NewEvent, Partner};
use crate::local::provider::RunningProvider;
use crate::local::{LocalCluster, Settings};

/// A prepared on-sale, in which nothing has been sold yet.
pub struct Scenario {
    cluster: DemoCluster,
    api: Api,
    net: Arc<dyn Net>,
    sale: Arc<Sale>,
    prices: Prices,
    visitors: u64,
    /// The maximum number of admissions per second.
    per_s: f64,
}

/// The processes and credentials that outlive the sale.
pub struct DemoCluster {
    pub local: LocalCluster,
    pub partners: Vec<Partner>,
    pub event: u64,
    pub observer: Option<Observer>,
    pub provider: RunningProvider,
}

/// The lowest admission rate, which applies to small venues.
const PER_S_MIN: f64 = 20.0;
/// The share of the provider's webhooks that are duplicated, delayed or dropped.
pub(crate) const WEBHOOK_FAULTS: f64 = 0.05;
const STEP: Duration = Duration::from_millis(100);
/// How long a buyer waits for a response. It is far longer than any failover.
const CALL_LIMIT: Duration = Duration::from_secs(90);
/// The demo fails if no write is acknowledged for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(100);
/// How many in ten visitors use the partner with a session stream.
const SESSION_VISITORS_OF_10: u64 = 7;
/// More visitors are admitted than the seats require, because some never buy or find no seats.
const OVERBOOKING: f64 = 1.25;

impl Scenario {
    pub(crate) async fn prepare(settings: Settings, args: &Args, venue: &Venue) -> anyhow::Result<Scenario> {
        eprintln!("\n  Simulating an on-sale: {}, {} seats", venue.name, format_count(venue.places));
        eprintln!("  Starting three nodes and a sandbox payment provider ...");
        let (local, provider) = LocalCluster::start_with_provider(settings, WEBHOOK_FAULTS).await?;
        for node in local.nodes() {
            eprintln!("    node {}  gRPC {}", node.id, node.partner_address);
        }
        eprintln!("    payments at http://{}", provider.address());
        let observer = if args.observe { start_prometheus(&local)? } else { None };
        let api = local.api();
        let visitors = super::visitors(args, venue);
        // Choose the admission rate at which the venue sells out in about the target duration. If it takes 4,800
        // parties to fill it in 60 s, that is 4,800 × 1.25 / 60 = 100 per second.
        let parties = venue.places as f64 / (party::mean_size() * party::paying_share());
        let per_s = (parties * OVERBOOKING / target_duration(args).as_secs_f64()).max(PER_S_MIN);
        let (partners, event) = create_event(api.clone(), args, venue, per_s).await?;

        // Build the buyers' view of the venue. The `uncounted` sections hold an example event's passes and add-ons,
        // which need not sell out.
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let client = local.partner_client(&partners[0].key)?.build()?;
        let map = watcher::seat_map(&client, event).await?;
        let kinds = venue.example.as_ref().map(|(_, kinds)| Arc::clone(kinds));
        let uncounted = kinds.as_deref().map(TicketKinds::uncounted_sections);
        let uncounted = uncounted.unwrap_or_default();
        let (mut layout, prices) = (Layout::new(&map), Prices::new(&map, kinds.clone()));
        let offer = offer(&layout);
        for section in &uncounted {
            layout.sections[usize::from(*section)].capacity = 0;
        }
        let first = watcher::fetch_view(&client, event, &uncounted).await?;
        let for_sale = first.free + first.held + first.sold;
        if for_sale != venue.places {
            bail!("the plan has {} seats for sale, but the event has {for_sale}", venue.places);
        }
        let (views, view) = watch::channel(Arc::new(first));
        tokio::spawn(watcher::watch(client, event, uncounted.clone(), views));
        let record = BuyerRecord::default();
        record.stats().uncounted = uncounted;
        let sale = Sale {
            event,
            offer,
            kinds,
            layout,
            record,
            view,
            for_sale,
            pause_at: AtomicU64::new(0),
            over: AtomicBool::new(false),
            orphans: AtomicU64::new(0),
            only_leftovers: AtomicBool::new(false),
        };
        Ok(Scenario {
            cluster: DemoCluster { local, partners, event, observer, provider },
            api,
            net,
            sale: Arc::new(sale),
            prices,
            visitors,
            per_s,
        })
    }

    /// Sells out the event while nodes are killed, and audits the result.
    pub async fn sell(mut self, args: &Args) -> anyhow::Result<(Report, DemoCluster)> {
        let mut rng = StdRng::seed_from_u64(args.seed);
        let sale = Arc::clone(&self.sale);
        let kill_rng = StdRng::seed_from_u64(rng.random());
        let mut kills = Kills::new(kill_plan(args), sale.for_sale, kill_rng);
        // Buyers pause at this number of sold seats, so that the event cannot sell out before the next planned kill.
        sale.pause_at.store(kills.pause_threshold(), Ordering::Relaxed);
        let clients = self.clients()?;
        let mut screen = Screen::new(sale.for_sale);
        let leader = self.watch_leader();
        // Fill the waiting room.
        let crowds = self.crowds(&mut rng)?;
        let party = |id: &Id| Party::for_visitor(&sale.offer, id).tickets();
        let took = queue::join_all(sale.event, &crowds, &party).await?;
        screen.log(&format!(
            "{} visitors joined the waiting room in {:.1} s ({} per second)",
            format_count(self.visitors),
            took.as_secs_f64(),
            format_count((self.visitors as f64 / took.as_secs_f64()) as u64)
        ));
        screen.log(&format!(
            "On sale: admitting up to {:.0} visitors per second to {} (streaming gRPC) and \
             {} (unary gRPC)",
            self.per_s, self.cluster.partners[0].name, self.cluster.partners[1].name
        ));
        let mut admitted = queue::admissions(sale.event, crowds.clone());
        let mut buyers = JoinSet::new();

        // Each step starts the newly admitted buyers, advances the kills and updates the display. The sale is timed
        // from the first admission.
        let mut start = Instant::now();
        let mut is_open = false;
        let mut sold_out_in = None;
        let mut rate = SalesRate::default();
        let mut known_leader = None;
        while sold_out_in.is_none() || !kills.is_over() {
            let step = tokio::time::sleep(STEP);
            tokio::pin!(step);
            loop {
                tokio::select! {
                    () = &mut step => break,
                    Some(next) = admitted.recv() => {
                        if !is_open {
                            is_open = true;
                            start = Instant::now();
                        }
                        buyers.spawn(self.fan(next?, &clients, &mut rng).run());
                    }
                }
            }
            while buyers.try_join_next().is_some() {}
            let sold = sale.seats_sold();
            let view = Arc::clone(&sale.view.borrow());
            if sold_out_in.is_none() && (sold >= sale.for_sale || view.sold >= sale.for_sale) {
                sold_out_in = Some(start.elapsed());
                sale.over.store(true, Ordering::Relaxed);
                screen.log("The last seat is sold");
            }
            // Kill a node if that is due, and report any change of leader.
            let local = &mut self.cluster.local;
            kills.step(local, &self.api, sale.event, sold, &sale.record, &screen).await?;
            sale.pause_at.store(kills.pause_threshold(), Ordering::Relaxed);
            let current_leader = *leader.borrow();
            if current_leader.is_some() && current_leader != known_leader {
                if let (Some(before), Some(now)) = (known_leader, current_leader) {
                    screen.log(&format!("Node {now} took over from node {before} as leader"));
                }
                known_leader = current_leader;
            }
            screen.show(&self.progress(&view, sold, rate.per_s(sold), current_leader));
            if sold_out_in.is_none() {
                self.check_progress(start)?;
            }
        }
        screen.close();
        drop(admitted);
        // Let the last buyers receive their responses.
        let closing = async { while buyers.join_next().await.is_some() {} };
        if tokio::time::timeout(STALL_TIMEOUT, closing).await.is_err() {
            bail!("timed out waiting for the last buyers to finish");
        }
        self.finish(args, &kills, &clients, &crowds, sold_out_in.unwrap_or_default()).await
    }

    /// Lets the payments settle, and audits the sale.
    async fn finish(
        self,
        args: &Args,
        kills: &Kills,
        clients: &[Client],
        crowds: &[Crowd],
        duration: Duration,
    ) -> anyhow::Result<(Report, DemoCluster)> {
        // Pause the waiting room, or each returned ticket would admit more visitors and grow the log during the audit.
        let (api, event) = (self.api.clone(), self.sale.event);
        api::run_blocking(move || api.pause_queue(event)).await?;
        eprintln!("  Waiting for the last payments ...");
        settle(&self.api, self.sale.event).await?;
        eprintln!("  Auditing the three replicas and the payment provider ...");
        let (findings, passes_spent_twice, revenue) = self.audit().await?;
        let admissions = Admissions { passes_spent_twice, ..self.audit_room(crowds).await? };
        let (api, checkpoint) = (self.api.clone(), kills.checkpoint.clone());
        let dir = self.cluster.local.directory().to_owned();
        let log_verdict = api::run_blocking(move || audit_log::verify(&api, &dir, checkpoint.as_ref())).await?;
        let report = Report {
            audit_log: Some(log_verdict),
            ..self.report(args, kills, clients, duration, findings, admissions)
        };
        Ok((report.with_revenue(revenue), self.cluster))
    }

    fn clients(&self) -> anyhow::Result<[Client; 2]> {
        let builder = |partner: usize| {
            // The two partners start with different nodes.
            let mut channels = connect::channels(&self.net, &self.cluster.local.partner_addresses())?;
            channels.rotate_left(partner);
            anyhow::Ok(adapter::builder(channels, &bearer(&self.cluster.partners[partner])?).timeout(CALL_LIMIT))
        };
        Ok([builder(0)?.build()?, builder(1)?.batching(false).build()?])
    }

    /// Generates each partner's visitors.
    fn crowds(&self, rng: &mut StdRng) -> anyhow::Result<Vec<Crowd>> {
        let first = self.visitors * SESSION_VISITORS_OF_10 / 10;
        let counts = [first, self.visitors - first];
        let nodes = self.cluster.local.partner_addresses();
        let mut crowds = Vec::new();
        for (partner, count) in self.cluster.partners.iter().zip(counts) {
            let visitors = WaitingRoomClient::new(&self.net, &nodes, bearer(partner)?)?;
            crowds.push(Crowd { visitors: Arc::new(visitors), ids: (0..count).map(|_| rng.random()).collect() });
        }
        Ok(crowds)
    }

    fn fan(&self, admitted: Admitted, clients: &[Client; 2], rng: &mut StdRng) -> Fan {
        let (shop, seed) = (LibraryShop::new(clients[admitted.crowd].clone()), rng.random::<u64>());
        Fan {
            sale: Arc::clone(&self.sale),
            buyer: Buyer::new(shop, SharedIds::new(seed)).admitted(admitted.visitor, admitted.pass.text),
            party: Party::for_visitor(&self.sale.offer, &admitted.visitor),
            rng: StdRng::seed_from_u64(seed),
        }
    }

    /// Spawns a task that polls for the sale's current leader.
    fn watch_leader(&self) -> watch::Receiver<Option<u64>> {
        let (sender, receiver) = watch::channel(None);
        let (api, event) = (self.api.clone(), self.sale.event);
        tokio::spawn(async move {
            while !sender.is_closed() {
                let api = api.clone();
                let response = api::run_blocking(move || api.event_without_retry(event)).await;
                sender.send_replace(response.ok().and_then(|event| event.leader));
                tokio::time::sleep(Duration::from_millis(300)).await;
            }
        });
        receiver
    }

    fn progress(&self, view: &View, sold: u64, per_s: f64, leader: Option<u64>) -> Progress {
        let stats = self.sale.record.stats();
        // The seat map may lag behind the orders that were confirmed to buyers.
        let sold = sold.max(view.sold);
        Progress {
            sold,
            held: view.held.min(self.sale.for_sale.saturating_sub(sold)),
            free: view.free,
            for_sale: self.sale.for_sale,
            per_s,
            hold_p50_ms: stats.hold_latencies.quantile_ms(0.5),
            hold_p99_ms: stats.hold_latencies.quantile_ms(0.99),
            leader,
            leftovers: self.sale.only_leftovers.load(Ordering::Relaxed),
        }
    }

    fn check_progress(&self, start: Instant) -> anyhow::Result<()> {
        let stats = self.sale.record.stats();
        let since_ack = stats.last_acknowledged().map(|last| last.elapsed());
        check_stall(since_ack, start.elapsed(), stats.last_error.as_deref())
    }

    fn report(
        &self,
        args: &Args,
        kills: &Kills,
        clients: &[Client],
        duration: Duration,
        findings: Findings,
        admissions: Admissions,
    ) -> Report {
        let stats = self.sale.record.stats();
        let seconds = duration.as_secs_f64();
        Report {
            summary: Summary {
                seats_total: self.sale.for_sale,
                seats_sold: findings.seats_sold,
                oversold: findings.oversold,
                lost_orders: findings.lost_orders,
                replicas_agree: findings.replicas_agree,
                holds_expired: stats.expired,
                split_groups: stats.split_groups,
                orphan_seats: self.sale.orphans.load(Ordering::Relaxed),
                hold_p50_ms: round(stats.hold_latencies.quantile_ms(0.5)),
                hold_p99_ms: round(stats.hold_latencies.quantile_ms(0.99)),
                sold_per_s: round(findings.seats_sold as f64 / seconds.max(0.001)),
                failover_gap_ms: round(kills.longest_pause().as_secs_f64() * 1000.0),
                duration_s: round(seconds),
                visitors: admissions.visitors,
                admitted: admissions.admitted,
                admitted_out_of_order: admissions.out_of_order,
                passes_spent_twice: admissions.passes_spent_twice,
                join_lost: admissions.join_lost,
                utilisation: round(admissions.admitted as f64 / (self.per_s * seconds).max(1.0)),
                seed: args.seed,
                ..Summary::default()
            },
            venue: self.sale.layout.name.clone(),
            parties: stats.parties,
            orders: stats.orders.len() as u64,
            hold_max_ms: stats.hold_latencies.max_ms(),
            holds: stats.holds,
            released: stats.released,
            found_no_seats: stats.found_no_seats,
            leftover_orders: stats.leftover_orders,
            refusals: stats.refusals.clone(),
            duplicates: stats.duplicates,
            inconsistent: stats.inconsistent_responses,
            retries: clients.iter().map(|it| it.stats().retries).sum(),
            unknown: clients.iter().map(|it| it.stats().unknown).sum(),
            kills: kills.done(),
            abandoned: stats.given_up,
            nodes: self.cluster.local.nodes().len(),
            findings,
            no_shows: stats.no_shows,
            admissions,
            ..Report::default()
        }
    }
}

/// Creates the two partners, and the event with its prices, policy and waiting room. Returns the partners and the
/// event's ID.
async fn create_event(api: Api, args: &Args, venue: &Venue, per_s: f64) -> anyhow::Result<(Vec<Partner>, u64)> {
    let (plan, name, dedupe) = (venue.plan.clone(), venue.name.clone(), args.dedupe);
    let visitors = super::visitors(args, venue);
    let (prices, policy) = match &venue.example {
        Some((files, _)) => (files.prices.clone(), files.demo_policy(queue::lobby_time(visitors))),
        None => (money::list(&venue.categories), money::POLICY.to_owned()),
    };
    api::run_blocking(move || {
        let partners = vec![api.create_partner("Stadtticket")?, api.create_partner("Corner shop")?];
        let event = api.create_event(&NewEvent {
            name: "One night only",
            venue: &name,
            test_mode: false,
            hold_ttl_s: HOLD_TTL_S,
            plan: &plan,
            dedupe,
        })?;
        api.set_prices(event.event_id, &prices)?;
        api.set_policy(event.event_id, &policy)?;
        api.enable_waiting_room(event.event_id, &queue::room(visitors, per_s))?;
        Ok((partners, event.event_id))
    })
    .await
}

/// Waits until no payment or refund is pending.
pub async fn settle(api: &Api, event: u64) -> anyhow::Result<()> {
    let deadline = Instant::now() + STALL_TIMEOUT;
    loop {
        let api = api.clone();
        let payments = api::run_blocking(move || api.payments(event)).await?;
        if payments.open + payments.owing == 0 {
            return Ok(());
        }
        if Instant::now() > deadline {
            bail!("{} payments and {} refunds are still pending", payments.open, payments.owing);
        }
        tokio::time::sleep(5 * STEP).await;
    }
}

fn offer(layout: &Layout) -> Offer {
    let standing = layout.sections.iter().enumerate();
    Offer {
        categories: layout.categories,
        standing: standing
            .filter(|(_, area)| area.capacity > 0)
            .map(|(section, area)| (section as u16, area.capacity))
            .collect(),
        capacity: layout.capacity(),
        accessible: layout.has_accessible(),
    }
}

/// Starts Prometheus for the nodes, if it is installed.
fn start_prometheus(local: &LocalCluster) -> anyhow::Result<Option<Observer>> {
    let nodes = Vec::from_iter(local.nodes().iter().map(|node| node.http_address.clone()));
    let observer = Observer::start(&local.directory().join("prometheus"), &nodes)?;
    match &observer {
        None => eprintln!("    Prometheus is not installed, so --observe has no effect"),
        Some(server) if server.has_default_port() => eprintln!(
            "    Prometheus http://{}/ (for dashboards, start Grafana with grafana/provisioning)",
            server.address
        ),
        Some(server) => eprintln!("    Prometheus http://{}/ (grafana/provisioning expects port 9090)", server.address),
    }
    Ok(observer)
}

fn bearer(partner: &Partner) -> anyhow::Result<Bearer> {
    Bearer::new(&partner.key).context("the node returned a malformed API key")
}

/// Fails if no write has been acknowledged for too long, or none ever was.
fn check_stall(since_ack: Option<Duration>, since_start: Duration, error: Option<&str>) -> anyhow::Result<()> {
    let idle = since_ack.unwrap_or(since_start);
    if idle <= STALL_TIMEOUT {
        return Ok(());
    }
    let seconds = idle.as_secs();
    let error = error.unwrap_or_default();
    match since_ack {
        Some(_) => {
            bail!("the sale has stalled: nothing was acknowledged for {seconds} s {error}")
        }
        None => bail!("the sale never began: nothing was acknowledged in {seconds} s {error}"),
    }
}

fn round(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}

/// Measures the seats sold per second over a sliding window.
#[derive(Default)]
struct SalesRate(VecDeque<(Instant, u64)>);

impl SalesRate {
    fn per_s(&mut self, sold: u64) -> f64 {
        const SAMPLES: usize = 30;
        let now = Instant::now();
        self.0.push_back((now, sold));
        if self.0.len() > SAMPLES {
            self.0.pop_front();
        }
        let (then, before) = self.0.front().copied().unwrap_or((now, sold));
        let seconds = now.duration_since(then).as_secs_f64();
        (sold - before) as f64 / seconds.max(0.001)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stall_is_detected_even_if_nothing_was_ever_acknowledged() {
        let (short, long) = (STALL_TIMEOUT, STALL_TIMEOUT + Duration::from_millis(1));
        for since_ack in [None, Some(short), Some(Duration::ZERO)] {
            assert!(check_stall(since_ack, short, None).is_ok());
        }
        assert!(check_stall(Some(Duration::ZERO), 10 * long, None).is_ok());
        for (since_ack, words) in [(None, "never began"), (Some(long), "has stalled")] {
            let result = check_stall(since_ack, long, Some("BUSY"));
            let error = result.unwrap_err().to_string();
            assert!(error.contains(words) && error.ends_with("BUSY"), "{error}");
        }
    }
}

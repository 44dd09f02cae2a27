//! One evening at the box office: sets everything up, lets the crowd in, kills nodes on the way,
//! and has the books checked at the end.

mod books;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context as _, bail};
use cluster::components::{Net, WallClock};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::audit::Findings;
use super::buyers::{Desk, Sale};
use super::house::{House, View};
use super::kills::Kills;
use super::kinds::Kinds;
use super::ledger::Ledger;
use super::money::{self, Prices};
use super::observe::Observer;
use super::party::{self, Offer, Party};
use super::queue::{self, Admitted, Crowd};
use super::report::{Admissions, Figures, Report, grouped};
use super::screen::{Glance, Screen};
use super::{Args, HOLD_TTL_S, Venue, kill_plan, pace, trails, watcher};
use crate::load::call::Id;
use crate::load::client::Trouble;
use crate::load::connect::{Bearer, MachineClock, Tcp};
use crate::load::{Client, Payments, Trips, Visitors};
use crate::local::api::{self, Api, NewEvent, Partner};
use crate::local::provider::{self, Provider};
use crate::local::{Local, Settings};

/// Everything is ready, nothing is sold.
pub struct Evening {
    kept: Kept,
    api: Api,
    net: Arc<dyn Net>,
    wall: Arc<dyn WallClock>,
    sale: Arc<Sale>,
    prices: Prices,
    /// How many come, and how many of them are let in a second at most.
    visitors: u64,
    per_s: f64,
}

/// What outlives the sale.
pub struct Kept {
    pub local: Local,
    pub partners: Vec<Partner>,
    pub event: u64,
    pub observer: Option<Observer>,
    pub provider: provider::Running,
}

/// People think for about a second.
const PATIENCE: f64 = 1.0;
/// A small house is let in to not slower than this.
const PER_S_LEAST: f64 = 20.0;
/// Of the provider's news, the share that comes twice, late or never.
pub const MISBEHAVES: f64 = 0.05;
const STEP: Duration = Duration::from_millis(100);
/// With nothing acknowledged for so long, nothing will be.
const STANDSTILL: Duration = Duration::from_secs(100);
/// Of ten visitors, those of the partner with a session stream.
const SESSION_VISITORS_OF_10: u64 = 7;
/// Of visitors, so many more are let in than the seats need: no-shows, and who finds nothing.
const OVER: f64 = 1.25;

impl Evening {
    pub async fn prepare(
        settings: Settings,
        args: &Args,
        venue: &Venue,
    ) -> anyhow::Result<Evening> {
        eprintln!(
            "\n  Simulating an on-sale: {}, {} seats",
            venue.name,
            grouped(venue.places)
        );
        eprintln!("  Starting three nodes and a sandbox payment provider ...");
        let provider = Provider::new()?;
        let mut settings = settings;
        provider.configure(&mut settings.base);
        let executable = settings.executable.clone();
        let local = Local::started(settings).await?;
        let provider = provider.start(&executable, &local, MISBEHAVES)?;
        for node in local.nodes() {
            eprintln!("    node {}  gRPC {}", node.id, node.partner_address);
        }
        eprintln!("    payments at http://{}", provider.address());
        let observer = match args.observe {
            true => observed(&local)?,
            false => None,
        };
        let api = local.api();
        let visitors = super::visitors(args, venue);
        let parties = venue.places as f64 / (party::mean_size() * party::paying_share());
        let per_s = (parties * OVER / pace(args).as_secs_f64()).max(PER_S_LEAST);
        let (partners, event) = {
            let api = api.clone();
            let (plan, name) = (venue.plan.clone(), venue.name.clone());
            let dedupe = args.dedupe;
            let (prices, policy) = match &venue.example {
                Some((files, _)) => (
                    files.prices.clone(),
                    files.tonight(queue::lobby_time(visitors)),
                ),
                None => (money::list(&venue.categories), money::POLICY.to_owned()),
            };
            api::off(move || {
                let partners = vec![api.partner("Stadtticket")?, api.partner("Corner shop")?];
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
                api.arm_queue(event.event_id, &queue::room(visitors, per_s))?;
                Ok((partners, event.event_id))
            })
            .await?
        };
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let key = bearer(&partners[0])?;
        let doors = watcher::doors(&net, &local.partner_addresses(), &key)?;
        let map = watcher::seat_map(&doors, event).await?;
        let kinds = venue.example.as_ref().map(|(_, kinds)| Arc::clone(kinds));
        let uncounted = kinds.as_deref().map(Kinds::uncounted).unwrap_or_default();
        let (mut house, prices) = (House::new(&map), Prices::new(&map, kinds.clone()));
        let offer = offer(&house);
        for section in &uncounted {
            house.parts[usize::from(*section)].capacity = 0;
        }
        let first = first_view(&doors, event, &uncounted).await?;
        let for_sale = first.free + first.held + first.sold;
        if for_sale != venue.places {
            bail!(
                "the plan has {} seats for sale, but the event has {for_sale}",
                venue.places
            );
        }
        let (views, view) = watch::channel(Arc::new(first));
        tokio::spawn(watcher::watch(doors, event, uncounted.clone(), views));
        let ledger = Ledger::new()?;
        ledger.book().uncounted = uncounted;
        let sale = Sale {
            event,
            offer,
            kinds,
            house,
            ledger,
            view,
            for_sale,
            gate: AtomicU64::new(0),
            over: AtomicBool::new(false),
            orphans: AtomicU64::new(0),
            leftovers: AtomicBool::new(false),
        };
        Ok(Evening {
            kept: Kept {
                local,
                partners,
                event,
                observer,
                provider,
            },
            api,
            net,
            wall: Arc::new(MachineClock),
            sale: Arc::new(sale),
            prices,
            visitors,
            per_s,
        })
    }

    /// Sells out, with everything that happens on the way.
    pub async fn sell(mut self, args: &Args) -> anyhow::Result<(Report, Kept)> {
        let mut rng = StdRng::seed_from_u64(args.seed);
        let sale = Arc::clone(&self.sale);
        let mut kills = Kills::new(kill_plan(args), StdRng::seed_from_u64(rng.random()));
        sale.gate
            .store(kills.gate(sale.for_sale), Ordering::Relaxed);
        let clients = self.clients()?;
        let payments = self.payments()?;
        let trips = self.trips()?;
        let mut screen = Screen::new(sale.for_sale);
        let leader = self.follow_leader();
        let crowds = self.crowds(&mut rng)?;
        let joined: Vec<Id> = crowds.iter().flat_map(|crowd| crowd.ids.clone()).collect();
        let party = |id: &Id| Party::of(&sale.offer, id).tickets();
        let took = queue::gather(sale.event, &crowds, &party).await?;
        screen.tell(&format!(
            "{} visitors joined the waiting room in {:.1} s ({} per second)",
            grouped(self.visitors),
            took.as_secs_f64(),
            grouped((self.visitors as f64 / took.as_secs_f64()) as u64)
        ));
        screen.tell(&format!(
            "On sale: admitting up to {:.0} visitors per second to {} (streaming gRPC) and \
             {} (unary gRPC)",
            self.per_s, self.kept.partners[0].name, self.kept.partners[1].name
        ));
        let mut admitted = queue::follow(sale.event, crowds);
        let mut desks = JoinSet::new();

        let mut began = Instant::now();
        let mut is_open = false;
        let mut ended = None;
        let mut pace = Pace::default();
        let mut known_leader = None;
        while ended.is_none() || !kills.is_over() {
            let step = tokio::time::sleep(STEP);
            tokio::pin!(step);
            loop {
                tokio::select! {
                    () = &mut step => break,
                    Some(next) = admitted.recv() => {
                        if !is_open {
                            is_open = true;
                            began = Instant::now();
                        }
                        let desk = self.desk(next?, (&clients, &payments, &trips), &mut rng);
                        desks.spawn(desk.run());
                    }
                }
            }
            while desks.try_join_next().is_some() {}
            let sold = sale.seats_sold();
            let view = Arc::clone(&sale.view.borrow());
            if ended.is_none() && (sold >= sale.for_sale || view.sold >= sale.for_sale) {
                ended = Some(began.elapsed());
                sale.over.store(true, Ordering::Relaxed);
                screen.tell("The last seat is sold");
            }
            kills
                .step(
                    &mut self.kept.local,
                    &self.api,
                    sale.event,
                    (sold, sale.for_sale),
                    &sale.ledger,
                    &screen,
                )
                .await?;
            sale.gate
                .store(kills.gate(sale.for_sale), Ordering::Relaxed);
            let now_leads = *leader.borrow();
            if now_leads.is_some() && now_leads != known_leader {
                if let (Some(before), Some(now)) = (known_leader, now_leads) {
                    screen.tell(&format!(
                        "Node {now} took over from node {before} as leader"
                    ));
                }
                known_leader = now_leads;
            }
            screen.show(&self.glance(&view, sold, pace.per_s(sold), now_leads));
            self.check_progress(began, ended.is_some())?;
        }
        screen.close();
        drop(admitted);
        // The last desks hear the last answers.
        let closing = async { while desks.join_next().await.is_some() {} };
        if tokio::time::timeout(STANDSTILL, closing).await.is_err() {
            bail!("timed out waiting for the last buyers to finish");
        }
        let duration = ended.unwrap_or_default();
        // Otherwise the room offers each returned ticket to the next visitors, and the log never stands still for the audit.
        let (api, event) = (self.api.clone(), self.sale.event);
        api::off(move || api.pause_queue(event)).await?;
        eprintln!("  Waiting for the last payments ...");
        settle(&self.api, self.sale.event).await?;
        eprintln!("  Auditing the three replicas and the payment provider ...");
        let (findings, passes_spent_twice, till) = self.audit().await?;
        let admissions = Admissions {
            passes_spent_twice,
            ..self.audit_room(joined).await?
        };
        let troubles: Vec<&Trouble> = (clients.iter().map(Client::trouble))
            .chain(payments.iter().map(|payments| payments.trouble()))
            .collect();
        let (api, kept) = (self.api.clone(), kills.checkpoint.clone());
        let folder = self.kept.local.folder().to_owned();
        let trails = api::off(move || trails::verify(&api, &folder, kept.as_ref())).await?;
        let report = Report {
            trails: Some(trails),
            ..self.report(args, &kills, &troubles, duration, findings, admissions)
        };
        Ok((report.with(till), self.kept))
    }

    fn clients(&self) -> anyhow::Result<[Client; 2]> {
        let mut nodes = self.kept.local.partner_addresses();
        let net = &self.net;
        let session = Client::session(
            Arc::clone(net),
            nodes.clone(),
            bearer(&self.kept.partners[0])?,
        );
        // Not everybody knocks at the same door first.
        nodes.rotate_left(1);
        let unary = Client::unary(net, &nodes, bearer(&self.kept.partners[1])?)?;
        Ok([session, unary])
    }

    /// How each partner's buyers pay.
    fn payments(&self) -> anyhow::Result<[Arc<Payments>; 2]> {
        let nodes = self.kept.local.partner_addresses();
        let of = |partner: usize| {
            let key = bearer(&self.kept.partners[partner])?;
            Ok::<_, anyhow::Error>(Arc::new(Payments::new(&self.net, &nodes, &key)?))
        };
        Ok([of(0)?, of(1)?])
    }

    fn trips(&self) -> anyhow::Result<[Arc<Trips>; 2]> {
        let nodes = self.kept.local.partner_addresses();
        let of = |partner: usize| {
            let key = bearer(&self.kept.partners[partner])?;
            anyhow::Ok(Arc::new(Trips::new(&self.net, &nodes, &key)?))
        };
        Ok([of(0)?, of(1)?])
    }

    /// Who comes, through whom.
    fn crowds(&self, rng: &mut StdRng) -> anyhow::Result<Vec<Crowd>> {
        let first = self.visitors * SESSION_VISITORS_OF_10 / 10;
        let counts = [first, self.visitors - first];
        let nodes = self.kept.local.partner_addresses();
        let mut crowds = Vec::new();
        for (partner, count) in self.kept.partners.iter().zip(counts) {
            let visitors = Visitors::new(&self.net, &nodes, bearer(partner)?)?;
            crowds.push(Crowd {
                visitors: Arc::new(visitors),
                ids: (0..count).map(|_| rng.random()).collect(),
            });
        }
        Ok(crowds)
    }

    fn desk(
        &self,
        admitted: Admitted,
        (clients, payments, trips): (&[Client; 2], &[Arc<Payments>; 2], &[Arc<Trips>; 2]),
        rng: &mut StdRng,
    ) -> Desk {
        let Admitted {
            crowd,
            visitor,
            pass,
        } = admitted;
        Desk::new(
            Arc::clone(&self.sale),
            (
                clients[crowd.min(1)].clone(),
                Arc::clone(&payments[crowd.min(1)]),
                Arc::clone(&trips[crowd.min(1)]),
            ),
            (visitor, pass.text),
            &self.wall,
            rng.random(),
            PATIENCE,
        )
    }

    /// Who leads the sale's group, by a task that asks now and then.
    fn follow_leader(&self) -> watch::Receiver<Option<u64>> {
        let (sender, receiver) = watch::channel(None);
        let (api, event) = (self.api.clone(), self.sale.event);
        tokio::spawn(async move {
            while !sender.is_closed() {
                let api = api.clone();
                let asked = api::off(move || api.event_now(event)).await;
                sender.send_replace(asked.ok().and_then(|event| event.leader));
                tokio::time::sleep(Duration::from_millis(300)).await;
            }
        });
        receiver
    }

    fn glance(&self, view: &View, sold: u64, per_s: f64, leader: Option<u64>) -> Glance {
        let book = self.sale.ledger.book();
        // The map may be a moment older than what buyers were told.
        let sold = sold.max(view.sold);
        Glance {
            sold,
            held: view
                .held
                .min(self.sale.for_sale - sold.min(self.sale.for_sale)),
            free: view.free,
            for_sale: self.sale.for_sale,
            per_s,
            hold_p50_ms: book.hold_ms(0.5),
            hold_p99_ms: book.hold_ms(0.99),
            leader,
            leftovers: self.sale.leftovers.load(Ordering::Relaxed),
        }
    }

    fn check_progress(&self, began: Instant, ended: bool) -> anyhow::Result<()> {
        let book = self.sale.ledger.book();
        match ended {
            true => Ok(()),
            false => standstill(
                book.last_acknowledged().map(|last| last.elapsed()),
                began.elapsed(),
                book.last_trouble.as_deref(),
            ),
        }
    }

    fn report(
        &self,
        args: &Args,
        kills: &Kills,
        troubles: &[&Trouble],
        duration: Duration,
        findings: Findings,
        admissions: Admissions,
    ) -> Report {
        let book = self.sale.ledger.book();
        let seconds = duration.as_secs_f64();
        let trouble = |of: fn(&Trouble) -> &AtomicU64| -> u64 {
            let counts = troubles.iter();
            counts
                .map(|trouble| of(trouble).load(Ordering::Relaxed))
                .sum()
        };
        Report {
            figures: Figures {
                seats_total: self.sale.for_sale,
                seats_sold: findings.seats_sold,
                oversold: findings.oversold,
                lost_orders: findings.lost_orders,
                replicas_agree: findings.replicas_agree,
                holds_expired: book.expired,
                split_groups: book.split_groups,
                orphan_seats: self.sale.orphans.load(Ordering::Relaxed),
                hold_p50_ms: round(book.hold_ms(0.5)),
                hold_p99_ms: round(book.hold_ms(0.99)),
                sold_per_s: round(findings.seats_sold as f64 / seconds.max(0.001)),
                failover_gap_ms: round(kills.longest_silence().as_secs_f64() * 1000.0),
                duration_s: round(seconds),
                visitors: admissions.visitors,
                admitted: admissions.admitted,
                admitted_in_sequence: admissions.out_of_sequence,
                passes_spent_twice: admissions.passes_spent_twice,
                join_lost: admissions.join_lost,
                utilisation: round(admissions.admitted as f64 / (self.per_s * seconds).max(1.0)),
                seed: args.seed,
                ..Figures::default()
            },
            venue: self.sale.house.name.clone(),
            parties: book.parties,
            orders: book.orders.len() as u64,
            hold_max_ms: book.hold_max_ms(),
            holds: book.holds,
            released: book.released,
            went_home: book.went_home,
            latecomers: book.latecomers,
            refusals: book.refusals.clone(),
            pressed_twice: book.pressed_twice,
            told_differently: book.told_differently,
            retries: trouble(|trouble| &trouble.retries),
            unknown: trouble(|trouble| &trouble.unknown),
            kills: kills.done(),
            given_up: book.given_up,
            nodes: self.kept.local.nodes().len(),
            findings,
            no_shows: book.no_shows,
            admissions,
            ..Report::default()
        }
    }
}

/// Waits until nothing is open at the provider and nothing is owed.
pub async fn settle(api: &Api, event: u64) -> anyhow::Result<()> {
    let until = Instant::now() + STANDSTILL;
    loop {
        let api = api.clone();
        let payments = api::off(move || api.payments(event)).await?;
        if payments.open + payments.owing == 0 {
            return Ok(());
        }
        if Instant::now() > until {
            bail!(
                "{} payments and {} refunds are still pending",
                payments.open,
                payments.owing
            );
        }
        tokio::time::sleep(5 * STEP).await;
    }
}

async fn first_view(
    doors: &[watcher::Door],
    event: u64,
    uncounted: &BTreeSet<u16>,
) -> anyhow::Result<View> {
    for _ in 0..50 {
        for door in doors {
            if let Some(view) = watcher::look(door, event, uncounted).await {
                return Ok(view);
            }
        }
        tokio::time::sleep(STEP).await;
    }
    bail!("no node returned the event's seat map")
}

fn offer(house: &House) -> Offer {
    let standing = house.parts.iter().enumerate();
    Offer {
        categories: house.categories,
        standing: standing
            .filter(|(_, part)| part.capacity > 0)
            .map(|(section, part)| (section as u16, part.capacity))
            .collect(),
        capacity: house.capacity(),
        accessible: house.has_accessible(),
    }
}

/// Prometheus beside the nodes; a demo goes on without.
fn observed(local: &Local) -> anyhow::Result<Option<Observer>> {
    let nodes: Vec<String> = local
        .nodes()
        .iter()
        .map(|node| node.http_address.clone())
        .collect();
    let observer = Observer::start(&local.folder().join("prometheus"), &nodes)?;
    match &observer {
        None => eprintln!("    Prometheus is not installed, so --observe has no effect"),
        Some(seen) if seen.is_where_grafana_looks() => eprintln!(
            "    Prometheus http://{}/ (for dashboards, start Grafana with grafana/provisioning)",
            seen.address
        ),
        Some(seen) => eprintln!(
            "    Prometheus http://{}/ (grafana/provisioning expects port 9090)",
            seen.address
        ),
    }
    Ok(observer)
}

fn bearer(partner: &Partner) -> anyhow::Result<Bearer> {
    Bearer::new(&partner.key).context("the node returned a malformed API key")
}

/// Gives up an evening on which nothing happens any more, or never did.
fn standstill(
    acknowledged: Option<Duration>,
    began: Duration,
    trouble: Option<&str>,
) -> anyhow::Result<()> {
    let silent = acknowledged.unwrap_or(began);
    if silent <= STANDSTILL {
        return Ok(());
    }
    let seconds = silent.as_secs();
    let trouble = trouble.unwrap_or_default();
    match acknowledged {
        Some(_) => {
            bail!("the sale has stalled: nothing was acknowledged for {seconds} s {trouble}")
        }
        None => bail!("the sale never began: nothing was acknowledged in {seconds} s {trouble}"),
    }
}

fn round(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}

/// Seats sold a second, over the last few seconds.
#[derive(Default)]
struct Pace(VecDeque<(Instant, u64)>);

impl Pace {
    fn per_s(&mut self, sold: u64) -> f64 {
        const LOOKS: usize = 30;
        let now = Instant::now();
        self.0.push_back((now, sold));
        if self.0.len() > LOOKS {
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
    fn an_evening_without_an_answer_is_given_up_also_when_there_never_was_one() {
        let (short, long) = (STANDSTILL, STANDSTILL + Duration::from_millis(1));
        for acknowledged in [None, Some(short), Some(Duration::ZERO)] {
            assert!(standstill(acknowledged, short, None).is_ok());
        }
        assert!(standstill(Some(Duration::ZERO), 10 * long, None).is_ok());
        for (acknowledged, words) in [(None, "never began"), (Some(long), "has stalled")] {
            let given_up = standstill(acknowledged, long, Some("BUSY"));
            let said = given_up.expect_err("is given up").to_string();
            assert!(said.contains(words) && said.ends_with("BUSY"), "{said}");
        }
    }
}

//! A fixed scenario: an event keeps selling while its organiser's group has no quorum, and the work that needs the
//! organiser is completed afterwards.

use std::sync::Arc;
use std::time::Duration;

use onsale_core::ids::{HoldId, SaleId};
use onsale_core::price::PurchaseOptions;
use onsale_domain::command::Command;
use onsale_map::NodeId;
use tokio::sync::oneshot;

use super::{CALL_TIMEOUT, ProductClients};
use crate::product::draw::{Draw, standing, word};
use crate::product::fixture::{self, DATES};
use crate::product::oracle;
use crate::sim::entropy::without_entropy;
use crate::sim::plan::Plan;
use crate::sim::shop::payer::buy_two_tickets;
use crate::sim::simulator::Simulator;
use crate::sim::trace::Trace;
use crate::sim::{run, setup};

/// What the scenario has observed.
#[derive(Debug)]
pub struct Observed {
    /// During the outage: the tickets that a buyer got over gRPC, after a hold and a payment at the provider.
    pub tickets: usize,
    /// The longest that any of this buyer's calls took.
    pub slowest_call: Duration,
    /// The messages that waited for the organiser at the end of the outage.
    pub waiting_messages: usize,
    /// Whether a code for one use bought a ticket: before the outage, during it once that order was cancelled, and
    /// after it in another event.
    pub code_worked: [bool; 3],
    pub violations: Vec<String>,
}

pub fn observe(seed: u64) -> Result<Observed, String> {
    let plan = Plan {
        nodes: 5,
        sale_groups: 5,
        buyers: 0,
        payers: 0,
        theatre: false,
        faults: Vec::new(),
        ..Plan::product(seed).with_prices()
    };
    without_entropy(seed, || simulate(&Arc::new(plan))).unwrap_or_else(|_| Err("the simulation panicked".into()))
}

fn simulate(plan: &Arc<Plan>) -> Result<Observed, String> {
    let sim = &mut Simulator::new(plan, Trace::new(None).map_err(|error| error.to_string())?);
    let api_keys = setup::set_up(sim, plan)?;
    let clients = &mut ProductClients::set_up(sim, plan)?;
    let shop = run::open_shop(sim, plan, api_keys);
    let (event, victims) = choose_victims(sim).ok_or("every date shares its quorum with the organiser")?;
    let before = buy_with_code(sim, clients, event)?;
    clients.finish(sim)?;

    victims.iter().for_each(|node| sim.kill(*node, None));
    sim.run_for(plan.election_limit())?;
    shop.heal(sim.running_nodes());
    clients.start(sim, move |d| {
        let d = d.at(event)?;
        d.send(Command::CancelOrder { order: d.order()? })
    });
    sim.run_until(CALL_TIMEOUT, |_| clients.count_running() == 0)?;
    let during = buy_with_code(sim, clients, event)?;
    let ((sender, mut receiver), buyer) = (oneshot::channel(), shop.clone());
    shop.spawn_job(Box::pin(async move {
        sender.send(buy_two_tickets(&buyer, event.0).await).ok();
    }));
    sim.run_until(CALL_TIMEOUT, |_| !receiver.is_empty())?;
    let (tickets, slowest_call) = receiver.try_recv().map_err(|_| "the purchase does not end")??;
    let actors = clients.read_all(sim)?;
    let waiting = actors[&event].protocol().outgoing.get(&fixture::organiser());

    victims.iter().for_each(|node| sim.restart(*node));
    clients.finish(sim)?;
    // The refused hold's reservation may have been granted late, and then has to expire.
    sim.run_for(Duration::from_secs(4))?;
    let after = buy_with_code(sim, clients, DATES[usize::from(event == DATES[0])])?;
    clients.finish(sim)?;
    Ok(Observed {
        tickets,
        slowest_call,
        waiting_messages: waiting.map_or(0, |it| it.len()),
        code_worked: [before, during, after],
        violations: oracle::check(&clients.read_all(sim)?, &[], false),
    })
}

/// Finds two of the organiser's three nodes, and a date that has a quorum without them.
fn choose_victims(sim: &Simulator) -> Option<(SaleId, Vec<NodeId>)> {
    let map = sim.handle(1)?.cluster.map();
    let nodes = |id: SaleId| Some(&map.groups.get(&map.actor(id.0)?.group)?.replicas);
    DATES.into_iter().find_map(|date| {
        let (own, mut victims) = (nodes(date)?, Vec::from_iter(nodes(fixture::organiser())?.iter().copied()));
        victims.sort_by_key(|node| own.contains(node));
        victims.truncate(2);
        (!own.contains(&victims[0])).then_some((date, victims))
    })
}

/// Tries to buy a ticket with the shared code for one use, and returns whether an order came of it.
fn buy_with_code(sim: &mut Simulator, clients: &mut ProductClients, event: SaleId) -> Result<bool, String> {
    let orders = clients.read_all(sim)?[&event].orders_placed();
    clients.start(sim, move |d: &Draw<'_>| {
        let (d, hold) = (d.at(event)?, HoldId(d.id()));
        let options = PurchaseOptions { codes: vec![word("single")], ..PurchaseOptions::default() };
        d.hold_seats(hold, standing(1), &options)?;
        d.confirm(hold).map(drop)
    });
    sim.run_until(CALL_TIMEOUT, |_| clients.count_running() == 0)?;
    Ok(clients.read_all(sim)?[&event].orders_placed() > orders)
}

//! Simulates scans, returns, exchanges, resales, disputes and leases, and compares the sale with two simple models: a
//! list of tickets and a payment provider's records.
//!
//! Even seeds sell at flat prices, and the model predicts every refund to the cent. Odd seeds sell with discounts, and
//! only the totals have to agree. A second replica is repeatedly restored from a snapshot, as after a leader change.
//! Two seeds in five begin at log level 2 or 3 (an older version of the sale's rules), and are upgraded halfway.
//!
//! A `Service` is an after-sale command. A *lease* assigns seats to a box office, which sells them offline.

mod actions;
mod provider;
mod revenue;
mod staff;

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record;
use onsale_actors::codec::snapshot::chapters;
use onsale_core::features::Feature;
use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId};
use onsale_core::orders::PriceList;
use onsale_core::outcome::Outcome;
use onsale_core::price::List;
use onsale_core::rules::SaleRules;
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::sale::invariants;
use rand::{RngExt as _, SeedableRng as _};

use crate::fuzz::samples::{self, START_MS};
use crate::layer1::{Rng, prices};

/// The number of times that each kind of command succeeded, or a rare case occurred.
pub type Report = BTreeMap<&'static str, u64>;

const PARTNER: PartnerId = PartnerId(1);
const FLAT_PRICES: [i64; 2] = [1_000, 500];

/// The expected state of a ticket.
#[derive(Clone, Copy, Debug)]
struct ModelTicket {
    ticket: Ticket,
    /// `None` after a goodwill refund, which all tickets of an order share.
    paid: Option<i64>,
    /// The ticket's price in `FLAT_PRICES`. A return refunds a resale premium only up to this amount.
    list_price: i64,
    /// The percentage that a return refunds, under the policy at the time of purchase.
    refund_percent: i64,
    is_valid: bool,
    has_entered: bool,
    reissued_ms: u64,
    /// The asking price, if the ticket is offered for resale.
    offer: Option<i64>,
}

struct Simulation {
    sale: Sale,
    replica: Sale,
    rng: Rng,
    now_ms: u64,
    last_id: u64,
    has_flat_prices: bool,
    refund_percent: i64,
    tickets: Vec<ModelTicket>,
    lease: Option<actions::Lease>,
    provider: provider::Provider,
    report: Report,
    /// The revenue before a time, as it was last reported.
    past_revenue: Option<(u64, revenue::Sums)>,
    daily_summary: onsale_reports::daily::DailySummary,
    /// The first mismatch between the sale and the models.
    failure: Option<String>,
}

/// Runs `steps` random actions, and then cancels the event.
pub fn run(seed: u64, steps: usize) -> Result<Report, String> {
    let mut sim = Simulation::new(seed)?;
    for step in 0..steps {
        if step == steps / 2 {
            sim.sale.raise_level(Feature::HIGHEST_LEVEL);
            sim.replica.raise_level(Feature::HIGHEST_LEVEL);
        }
        sim.now_ms += sim.rng.random_range(0..10_000);
        sim.step();
        if step % 16 == 0 {
            sim.check()?;
        }
    }
    sim.apply_service(Service::CancelEvent);
    sim.check()?;
    // Cancelling only marks the event. The sweep then cancels its orders.
    sim.apply_service(Service::SweepOrders);
    for model in &mut sim.tickets {
        model.is_valid = false;
    }
    sim.settle_all();
    sim.pay_debts();
    sim.check()?;
    Ok(sim.report)
}

/// Returns the sale after `shared` steps of a seed, and `more` steps that differ by `branch`. No two branches share an ID.
pub fn branch(seed: u64, shared: usize, branch: u64, more: usize) -> Result<Sale, String> {
    let mut sim = Simulation::new(seed)?;
    for step in 0..shared + more {
        if step == shared {
            sim.rng = Rng::seed_from_u64(seed ^ branch << 32);
            sim.last_id += branch << 20;
        }
        sim.now_ms += sim.rng.random_range(0..10_000);
        sim.step();
    }
    Ok(sim.sale)
}

impl Simulation {
    fn new(seed: u64) -> Result<Simulation, String> {
        let level = match seed % 5 {
            4 => Feature::Prices.level(),
            3 => Feature::Reversals.level(),
            _ => Feature::HIGHEST_LEVEL,
        };
        let sale =
            Sale::new(&samples::venue(), SaleRules::default(), seed, level).map_err(|error| error.to_string())?;
        let mut sim = Simulation {
            replica: sale.clone(),
            sale,
            rng: Rng::seed_from_u64(seed),
            now_ms: START_MS,
            last_id: 0,
            has_flat_prices: seed.is_multiple_of(2),
            refund_percent: 0,
            tickets: Vec::new(),
            lease: None,
            provider: provider::Provider::default(),
            report: Report::new(),
            past_revenue: None,
            daily_summary: onsale_reports::daily::DailySummary::new(Default::default()),
            failure: None,
        };
        let flat = Arc::new(PriceList { list: List::plain(&FLAT_PRICES), source: String::new() });
        sim.apply(Command::SetPrices(if sim.has_flat_prices { flat } else { prices::list((seed / 2) as u8, 2) }));
        sim.apply(Command::OpenSale);
        sim.change_policy();
        Ok(sim)
    }

    /// Encodes and decodes a command as the log would, and applies it to both replicas. Returns whether it succeeded.
    fn apply(&mut self, command: Command<'_>) -> bool {
        // The key is laid out as a UUIDv7: timestamp, version and a unique number.
        let key = IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | self.next_id());
        let (mut bytes, mut scratch) = (Vec::new(), Scratch::default());
        let request = Request { partner: PARTNER, channel: ChannelId(1), key, hash: 0, command };
        record::encode(&request, &mut bytes).expect("a short command");
        let request = record::decode(&bytes, &mut scratch).expect("the record was just encoded");
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        let other = self.replica.apply(self.now_ms, &request, &mut Vec::new());
        self.expect_eq("the restored replica's outcome", &other, &outcome);
        self.expect_eq("the restored replica's digest", self.replica.digest(), self.sale.digest());
        let succeeded = matches!(outcome, Outcome::Done(_));
        let name = request.command.kind().about().name;
        *self.report.entry(name).or_default() += u64::from(succeeded);
        succeeded
    }

    fn apply_service(&mut self, service: Service) -> bool {
        self.apply(service.into())
    }

    fn next_id(&mut self) -> u128 {
        self.last_id += 1;
        self.last_id.into()
    }

    /// Records the first mismatch, which the next `check` returns.
    fn expect_eq<T: PartialEq + std::fmt::Debug>(&mut self, subject: &str, actual: T, expected: T) {
        if actual != expected {
            self.failure.get_or_insert(format!("command {}: {subject} is {actual:?}, not {expected:?}", self.last_id));
        }
    }

    /// Adds a new order's tickets to the model. Returns `false` if the order has not been placed.
    fn add_tickets(&mut self, order: OrderId) -> bool {
        let (Ok(tickets), Some(priced)) = (self.sale.tickets(order), self.sale.price_of_order(order)) else {
            return false;
        };
        for (ticket, paid) in tickets.into_iter().zip(&priced.price.tickets) {
            // Only the first row has the first category.
            let category = usize::from(ticket.place.section > 0 || ticket.place.seat >= 8);
            self.tickets.push(ModelTicket {
                ticket,
                paid: Some(paid.price),
                list_price: FLAT_PRICES[category],
                refund_percent: self.refund_percent,
                is_valid: true,
                has_entered: false,
                reissued_ms: 0,
                offer: None,
            });
        }
        true
    }

    /// Compares the sale with the model, and then restores the second replica from its own snapshot.
    fn check(&mut self) -> Result<(), String> {
        let violations = invariants::check(&self.sale);
        self.expect_eq("the list of violations", violations, Vec::new());
        let valid = self.tickets.iter().filter(|it| it.is_valid);
        let valid = valid.map(|it| it.ticket).collect();
        let sold: Vec<Ticket> =
            self.sale.orders().filter_map(|order| self.sale.tickets(order.id).ok()).flatten().collect();
        self.expect_eq("the list of valid tickets", sold, valid);
        self.check_revenue();
        let state = self.replica.export();
        self.expect_eq("the replica's hash", state.hash(), self.sale.full_hash());
        self.failure.take().map_or(Ok(()), Err)?;
        let decoded = chapters::read(&chapters::write(&state)).map_err(|error| error.to_string())?;
        self.replica = Sale::restore(decoded).map_err(|error| error.to_string())?;
        Ok(())
    }
}

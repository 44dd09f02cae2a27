//! Gates, returns, exchanges, resale, disputes and leases by seed, beside a naive list of tickets and a provider's own books.
//!
//! Even seeds sell at plain prices, and every refund is worked out here to the cent. Odd seeds sell with discounts, and only
//! the sums have to agree. A second replica is restored from snapshots all the time, as after a change of leader.
//! Two seeds in five begin at log level 2 or 3, and are upgraded halfway.

mod deeds;
mod provider;
mod revenue;
mod staff;

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::codec::command::Scratch;
use actors::codec::record;
use actors::codec::snapshot::chapters;
use domain::command::{Command, Request, Service};
use domain::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId};
use domain::outcome::Outcome;
use domain::price::List;
use domain::rules::SaleRules;
use domain::{Feature, PriceList, Sale, Ticket, invariants};
use rand::{RngExt as _, SeedableRng as _};

use crate::fuzz::samples::{self, START_MS};
use crate::layer1::{Draw, prices};

/// The number of times that each kind of command was carried out, or a rare case occurred.
pub type Report = BTreeMap<&'static str, u64>;

const PARTNER: PartnerId = PartnerId(1);
const PLAIN_PRICES: [i64; 2] = [1_000, 500];

/// A ticket as its holder knows it.
#[derive(Clone, Copy, Debug)]
struct Known {
    ticket: Ticket,
    /// `None` after a goodwill refund, which all tickets of an order share.
    paid: Option<i64>,
    /// Its price in the plain list. A return refunds a resale premium only up to that.
    listed: i64,
    /// The share that comes back, by the policy at its purchase.
    percent: i64,
    is_good: bool,
    has_entered: bool,
    reissued_ms: u64,
    offer: Option<i64>,
}

struct House {
    sale: Sale,
    replica: Sale,
    draw: Draw,
    now_ms: u64,
    asked: u64,
    is_plain: bool,
    percent: i64,
    tickets: Vec<Known>,
    lease: Option<deeds::Lease>,
    provider: provider::Provider,
    report: Report,
    /// The revenue before a time, as it was last reported.
    reported: Option<(u64, revenue::Sums)>,
    wrong: Option<String>,
}

/// Runs a seed over so many steps, and then cancels the event.
pub fn run(seed: u64, steps: usize) -> Result<Report, String> {
    let mut house = House::open(seed)?;
    for step in 0..steps {
        if step == steps / 2 {
            house.sale.raise_level(Feature::HIGHEST_LEVEL);
            house.replica.raise_level(Feature::HIGHEST_LEVEL);
        }
        house.now_ms += house.draw.random_range(0..10_000);
        house.step();
        if step % 16 == 0 {
            house.look()?;
        }
    }
    house.serve(Service::CancelEvent);
    house.look()?;
    house.serve(Service::SweepOrders);
    house
        .tickets
        .iter_mut()
        .for_each(|known| known.is_good = false);
    house.come_to_rest();
    house.pay_debts();
    house.look()?;
    Ok(house.report)
}

/// Returns the sale after `shared` steps of a seed, and `more` steps that differ by `branch`. No two branches share an ID.
pub fn branch(seed: u64, shared: usize, branch: u64, more: usize) -> Result<Sale, String> {
    let mut house = House::open(seed)?;
    for step in 0..shared + more {
        if step == shared {
            house.draw = Draw::seed_from_u64(seed ^ branch << 32);
            house.asked += branch << 20;
        }
        house.now_ms += house.draw.random_range(0..10_000);
        house.step();
    }
    Ok(house.sale)
}

impl House {
    fn open(seed: u64) -> Result<House, String> {
        let mut sale = Sale::new(&samples::venue(), SaleRules::default(), seed)
            .map_err(|fault| fault.to_string())?;
        sale.raise_level(match seed % 5 {
            4 => Feature::Prices.level(),
            3 => Feature::Reversals.level(),
            _ => Feature::HIGHEST_LEVEL,
        });
        let mut house = House {
            replica: sale.clone(),
            sale,
            draw: Draw::seed_from_u64(seed),
            now_ms: START_MS,
            asked: 0,
            is_plain: seed.is_multiple_of(2),
            percent: 0,
            tickets: Vec::new(),
            lease: None,
            provider: provider::Provider::default(),
            report: Report::new(),
            reported: None,
            wrong: None,
        };
        let plain = Arc::new(PriceList {
            list: List::plain(&PLAIN_PRICES),
            source: String::new(),
        });
        house.ask(Command::SetPrices(if house.is_plain {
            plain
        } else {
            prices::list((seed / 2) as u8, 2)
        }));
        house.ask(Command::OpenSale);
        house.change_policy();
        Ok(house)
    }

    /// Has both replicas decide a command as the log carries it. Returns whether it was carried out.
    fn ask(&mut self, command: Command<'_>) -> bool {
        let key = IdempotencyKey(u128::from(self.now_ms) << 80 | 7 << 76 | self.fresh());
        let (mut bytes, mut scratch) = (Vec::new(), Scratch::default());
        let request = Request {
            partner: PARTNER,
            channel: ChannelId(1),
            key,
            hash: 0,
            command,
        };
        record::encode(&request, &mut bytes).expect("a short command");
        let request = record::decode(&bytes, &mut scratch).expect("was just written");
        let outcome = self.sale.apply(self.now_ms, &request, &mut Vec::new());
        let other = self.replica.apply(self.now_ms, &request, &mut Vec::new());
        self.expect("the restored replica's outcome", &other, &outcome);
        self.expect(
            "the restored replica's digest",
            self.replica.digest(),
            self.sale.digest(),
        );
        let is_done = matches!(outcome, Outcome::Done(_));
        *self
            .report
            .entry(request.command.kind().about().name)
            .or_default() += u64::from(is_done);
        is_done
    }

    fn serve(&mut self, service: Service) -> bool {
        self.ask(service.into())
    }

    fn fresh(&mut self) -> u128 {
        self.asked += 1;
        self.asked.into()
    }

    fn expect<T: PartialEq + std::fmt::Debug>(&mut self, what: &str, found: T, expected: T) {
        if found != expected {
            self.wrong.get_or_insert(format!(
                "command {}: {what} is {found:?}, not {expected:?}",
                self.asked
            ));
        }
    }

    /// Lists the tickets of an order, if it has just been placed.
    fn receive(&mut self, order: OrderId) -> bool {
        let Some((tickets, priced)) = self
            .sale
            .tickets(order)
            .ok()
            .zip(self.sale.price_of_order(order))
        else {
            return false;
        };
        self.tickets
            .extend(
                tickets
                    .into_iter()
                    .zip(&priced.price.tickets)
                    .map(|(ticket, paid)| Known {
                        ticket,
                        paid: Some(paid.price),
                        // Only the first row has the first category.
                        listed: PLAIN_PRICES
                            [usize::from(ticket.place.section > 0 || ticket.place.seat >= 8)],
                        percent: self.percent,
                        is_good: true,
                        has_entered: false,
                        reissued_ms: 0,
                        offer: None,
                    }),
            );
        true
    }

    fn look(&mut self) -> Result<(), String> {
        self.expect(
            "what is violated",
            invariants::check(&self.sale),
            Vec::new(),
        );
        let good = self
            .tickets
            .iter()
            .filter(|known| known.is_good)
            .map(|known| known.ticket)
            .collect();
        let sold: Vec<Ticket> = self
            .sale
            .orders()
            .filter_map(|order| self.sale.tickets(order.id).ok())
            .flatten()
            .collect();
        self.expect("the list of good tickets", sold, good);
        self.check_revenue();
        let state = self.replica.export();
        self.expect(
            "the restored replica's hash",
            state.hash(),
            self.sale.full_hash(),
        );
        self.wrong.take().map_or(Ok(()), Err)?;
        let read = chapters::read(&chapters::write(&state)).map_err(|fault| fault.to_string())?;
        self.replica = Sale::restore(read).map_err(|fault| fault.to_string())?;
        Ok(())
    }
}

//! The theatre's patrons pay at the provider, and then show, return and exchange their tickets. Its organiser may cancel the
//! event. They write the answers into the ticket book, which `verdict::tickets` judges.

mod calls;

use std::time::Duration;

use domain::TicketNumber;
use futures::future::{join, join_all};
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::Shop;
use super::payer::bring_money;
use crate::sim::computer::BEGIN_MS;
use crate::sim::node::gate::Ask;

const SEED: u64 = 0x7061_7472_6f6e_0000;
const PATRONS: usize = 3;
/// The number of times that a patron looks for an order after paying.
const LOOKS: usize = 10;

struct Patron<'a> {
    shop: &'a Shop,
    rng: StdRng,
    /// Chooses the node of the next call.
    turn: usize,
}

/// Runs until the shop closes or the event is cancelled.
pub async fn attend(shop: &Shop) {
    let rng = StdRng::seed_from_u64(shop.inner.plan.seed ^ SEED);
    let mut organiser = Patron { shop, rng, turn: 0 };
    let patrons = join_all((0..PATRONS).map(|_| organiser.companion().come()));
    join(patrons, organiser.cancel()).await;
}

impl<'a> Patron<'a> {
    /// Returns a second caller, whose next call goes to another node.
    fn companion(&mut self) -> Patron<'a> {
        self.turn += 1;
        Patron {
            shop: self.shop,
            rng: StdRng::seed_from_u64(self.rng.random()),
            turn: self.turn - 1,
        }
    }

    async fn come(mut self) {
        while !self.shop.is_closing() && !self.is_cancelled() {
            self.visit().await;
            self.rest(1_000).await;
        }
    }

    /// Cancels the event late in the time of faults, if the plan says so.
    async fn cancel(mut self) {
        let shop = self.shop;
        let plan = &shop.inner.plan;
        if !plan.cancels_theatre {
            return;
        }
        let faults = plan.safety * self.rng.random_range(60..95) / 100;
        sleep(plan.alone.unwrap_or_default() + faults).await;
        let is_cancelled = self.insist(|| Ask::Cancel { key: shop.key() }).await;
        shop.ledger().tickets.is_cancelled = is_cancelled;
    }

    /// Buys four tickets, each for another fate. Returns `None` if the visit ends early.
    async fn visit(&mut self) -> Option<()> {
        let hold = self.hold(2, 2).await?;
        let order = self.shop.key();
        let url = self.start_payment(hold, order).await?;
        let number = self.pay(order, Some(url)).await?;
        let mut tickets = [0, 1, 2, 3].map(|place| TicketNumber {
            order: number,
            place,
        });
        for ticket in tickets {
            self.shop.ledger().tickets.of(ticket);
        }
        tickets.shuffle(&mut self.rng);
        let [copied, returned, raced, exchanged] = tickets;

        join(self.companion().show(copied), self.show(copied)).await;
        self.give_back(order, returned).await;
        self.rest(500).await;
        join(self.companion().show(raced), self.give_back(order, raced)).await;
        let offline = [copied, returned, raced][self.rng.random_range(0..3)];
        self.upload(offline).await;
        let new = self.exchange(order, exchanged).await?;
        join(self.companion().show(exchanged), self.show(new)).await;
        Some(())
    }

    /// Pays on the provider's page, if there is one. Returns the order's number once a node has it.
    async fn pay(&mut self, order: u128, url: Option<String>) -> Option<u32> {
        if let Some(url) = url {
            bring_money(self.shop.provider()?, &mut self.rng, &url).await;
        }
        for _ in 0..LOOKS {
            self.rest(800).await;
            let number = self.ask(Ask::Find { order }).await;
            if number.is_some() || self.shop.is_closing() {
                return number;
            }
        }
        None
    }

    async fn show(&mut self, ticket: TicketNumber) {
        let (id, was_cancelled) = (self.rng.random(), self.is_cancelled());
        let passes = self.insist(|| scan(ticket, id, None)).await;
        self.shop.ledger().tickets.note_scan(ticket, id, passes);
        if passes && was_cancelled {
            self.shop
                .violation(format!("{ticket:?} enters a cancelled event"));
        }
    }

    /// Reports an entry at a gate without a network, through two nodes at once.
    async fn upload(&mut self, ticket: TicketNumber) {
        let id = self.rng.random();
        let at_ms = BEGIN_MS + self.shop.now_ms() - self.rng.random_range(0..2_000);
        let ask = || scan(ticket, id, Some(at_ms));
        if join(self.companion().insist(ask), self.insist(ask)).await == (true, true) {
            self.shop.ledger().tickets.of(ticket).uploaded.push(id);
        } else {
            self.shop
                .violation(format!("an offline scan of {ticket:?} is refused"));
        }
    }

    async fn give_back(&mut self, order: u128, ticket: TicketNumber) {
        self.shop.ledger().tickets.of(ticket).may_be_gone = true;
        let is_returned = self.return_ticket(order, ticket.place).await;
        self.shop.ledger().tickets.of(ticket).is_returned = is_returned;
    }

    /// Exchanges a ticket for one that costs less, the same or more. Returns the new one.
    async fn exchange(&mut self, old: u128, ticket: TicketNumber) -> Option<TicketNumber> {
        let adults = self.rng.random_range(0..=1);
        let hold = self.hold(adults, 1 - adults).await?;
        let new = self.shop.key();
        self.shop.ledger().tickets.of(ticket).may_be_gone = true;
        let deal = self.make_deal((old, ticket.place), hold, new).await?;
        self.shop.ledger().tickets.of(ticket).is_exchanged = !deal.seats.is_empty();
        let url = deal.payment.map(|payment| payment.url);
        let order = self.pay(new, url.filter(|url| !url.is_empty())).await?;
        self.shop.ledger().tickets.of(ticket).is_exchanged = true;
        let ticket = TicketNumber { order, place: 0 };
        self.complain(new, ticket).await;
        Some(ticket)
    }

    /// Has staff refund an amount as goodwill, through two nodes at once under one key.
    async fn complain(&mut self, order: u128, ticket: TicketNumber) {
        let (key, cents) = (self.shop.key(), self.rng.random_range(1..=3_000));
        let ask = Ask::Goodwill { key, order, cents };
        let answers = join(self.companion().ask(ask), self.ask(ask)).await;
        if matches!(answers, (Some(true), _) | (_, Some(true))) {
            self.shop.ledger().tickets.of(ticket).goodwill_cents = Some(cents);
        }
    }

    fn is_cancelled(&self) -> bool {
        self.shop.ledger().tickets.is_cancelled
    }

    async fn rest(&mut self, ms_max: u64) {
        sleep(Duration::from_millis(self.rng.random_range(20..ms_max))).await;
    }
}

fn scan(ticket: TicketNumber, id: u64, offline_at_ms: Option<u64>) -> Ask {
    let TicketNumber { order, place } = ticket;
    Ask::Scan {
        order,
        place,
        id,
        offline_at_ms,
    }
}

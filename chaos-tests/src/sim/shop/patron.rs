//! The after-sale workload. Patrons of the `THEATRE` event pay at the provider, and then scan, return and exchange
//! their tickets. The organiser may cancel the event. `verdict::tickets` checks the recorded responses.

mod calls;

use std::time::Duration;

use futures::future::{join, join_all};
use onsale_core::ticket::TicketNumber;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::Shop;
use super::payer::pay_on_page;
use crate::sim::computer::START_MS;
use crate::sim::node::gate::GateCall;

const SEED: u64 = 0x7061_7472_6f6e_0000;
const PATRONS: usize = 3;
/// How often a patron polls for an order after paying.
const POLLS: usize = 10;

struct Patron<'a> {
    shop: &'a Shop,
    rng: StdRng,
    /// Chooses the node of the next call.
    node_cursor: usize,
}

/// Runs until the shop closes or the event is cancelled.
pub async fn run(shop: &Shop) {
    let rng = StdRng::seed_from_u64(shop.inner.plan.seed ^ SEED);
    let mut organiser = Patron { shop, rng, node_cursor: 0 };
    let patrons = join_all((0..PATRONS).map(|_| organiser.fork().run_visits()));
    join(patrons, organiser.cancel()).await;
}

impl<'a> Patron<'a> {
    /// Returns a second caller, whose next call goes to another node.
    fn fork(&mut self) -> Patron<'a> {
        self.node_cursor += 1;
        Patron { shop: self.shop, rng: StdRng::seed_from_u64(self.rng.random()), node_cursor: self.node_cursor - 1 }
    }

    async fn run_visits(mut self) {
        while !self.shop.is_closing() && !self.is_cancelled() {
            self.visit().await;
            self.pause(1_000).await;
        }
    }

    /// Cancels the event late in the fault phase, if the plan says so.
    async fn cancel(mut self) {
        let shop = self.shop;
        let plan = &shop.inner.plan;
        if !plan.cancels_theatre {
            return;
        }
        let delay = plan.fault_phase * self.rng.random_range(60..95) / 100;
        sleep(plan.solo_time.unwrap_or_default() + delay).await;
        let is_cancelled = self.retry_gate(|| GateCall::Cancel { key: shop.key() }).await;
        shop.history().tickets.is_cancelled = is_cancelled;
    }

    /// Buys four tickets, and tests a different case with each. Returns `None` if the visit ends early.
    async fn visit(&mut self) -> Option<()> {
        let (adults, children) = (2, 2);
        let hold = self.hold(adults, children).await?;
        let order = self.shop.key();
        let url = self.start_payment(hold, order).await?;
        let number = self.pay(order, Some(url)).await?;
        let mut tickets = [0, 1, 2, 3].map(|place| TicketNumber { order: number, place });
        for ticket in tickets {
            self.shop.history().tickets.entry(ticket);
        }
        tickets.shuffle(&mut self.rng);
        let [copied, returned, raced, exchanged] = tickets;

        // One ticket is scanned at two gates at once, one is returned, and one is scanned during its return.
        join(self.fork().scan(copied), self.scan(copied)).await;
        self.try_return(order, returned).await;
        self.pause(500).await;
        join(self.fork().scan(raced), self.try_return(order, raced)).await;
        let offline = [copied, returned, raced][self.rng.random_range(0..3)];
        self.upload(offline).await;
        // The fourth is exchanged, and then both the old and the new ticket are scanned.
        let new = self.exchange(order, exchanged).await?;
        join(self.fork().scan(exchanged), self.scan(new)).await;
        Some(())
    }

    /// Pays on the provider's page, if there is one. Returns the order's number once a node has it.
    async fn pay(&mut self, order: u128, url: Option<String>) -> Option<u32> {
        if let Some(url) = url {
            pay_on_page(self.shop.provider()?, &mut self.rng, &url).await;
        }
        for _ in 0..POLLS {
            self.pause(800).await;
            let number = self.call_gate(GateCall::Find { order }).await;
            if number.is_some() || self.shop.is_closing() {
                return number;
            }
        }
        None
    }

    async fn scan(&mut self, ticket: TicketNumber) {
        let (id, was_cancelled) = (self.rng.random(), self.is_cancelled());
        let is_admitted = self.retry_gate(|| scan_call(ticket, id, None)).await;
        self.shop.history().tickets.note_scan(ticket, id, is_admitted);
        if is_admitted && was_cancelled {
            self.shop.report_violation(format!("{ticket:?} enters a cancelled event"));
        }
    }

    /// Uploads an offline scan through two nodes at once.
    async fn upload(&mut self, ticket: TicketNumber) {
        let id = self.rng.random();
        let at_ms = START_MS + self.shop.now_ms() - self.rng.random_range(0..2_000);
        let call = || scan_call(ticket, id, Some(at_ms));
        if join(self.fork().retry_gate(call), self.retry_gate(call)).await == (true, true) {
            self.shop.history().tickets.entry(ticket).uploaded.push(id);
        } else {
            self.shop.report_violation(format!("an offline scan of {ticket:?} is refused"));
        }
    }

    async fn try_return(&mut self, order: u128, ticket: TicketNumber) {
        self.shop.history().tickets.entry(ticket).may_be_gone = true;
        let is_returned = self.return_ticket(order, ticket.place).await;
        self.shop.history().tickets.entry(ticket).is_returned = is_returned;
    }

    /// Exchanges a ticket for one that costs less, the same or more. Returns the new one.
    async fn exchange(&mut self, old: u128, ticket: TicketNumber) -> Option<TicketNumber> {
        let adults = self.rng.random_range(0..=1);
        let hold = self.hold(adults, 1 - adults).await?;
        let new = self.shop.key();
        self.shop.history().tickets.entry(ticket).may_be_gone = true;
        let deal = self.request_exchange(old, ticket.place, hold, new).await?;
        // If the response already has seats, the exchange is complete. Otherwise it waits for a payment.
        self.shop.history().tickets.entry(ticket).is_exchanged = !deal.seats.is_empty();
        let url = deal.payment.map(|payment| payment.url);
        let order = self.pay(new, url.filter(|url| !url.is_empty())).await?;
        self.shop.history().tickets.entry(ticket).is_exchanged = true;
        let ticket = TicketNumber { order, place: 0 };
        self.refund_goodwill(new, ticket).await;
        Some(ticket)
    }

    /// Has staff refund an amount as goodwill, through two nodes at once under one key.
    async fn refund_goodwill(&mut self, order: u128, ticket: TicketNumber) {
        let (key, cents) = (self.shop.key(), self.rng.random_range(1..=3_000));
        let call = GateCall::Goodwill { key, order, cents };
        let answers = join(self.fork().call_gate(call), self.call_gate(call)).await;
        if matches!(answers, (Some(true), _) | (_, Some(true))) {
            self.shop.history().tickets.entry(ticket).goodwill_cents = Some(cents);
        }
    }

    fn is_cancelled(&self) -> bool {
        self.shop.history().tickets.is_cancelled
    }

    async fn pause(&mut self, ms_max: u64) {
        sleep(Duration::from_millis(self.rng.random_range(20..ms_max))).await;
    }
}

fn scan_call(ticket: TicketNumber, id: u64, offline_at_ms: Option<u64>) -> GateCall {
    let TicketNumber { order, place } = ticket;
    GateCall::Scan { order, place, id, offline_at_ms }
}

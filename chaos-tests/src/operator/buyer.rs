//! Buyers who purchase, pay, request refunds and check in while the test's operator works on the cluster.
//!
//! A buyer marks a step as `Fact::Maybe` before making its call, so that it stays uncertain if no response arrives.
//! `Fact::acknowledged` records the response with the current time, because a *disaster* (a restore or forced takeover)
//! may lose only the steps that were acknowledged shortly before it.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use onsale_proto::channel::v1::PaymentState;
use onsale_tools::load::Line;
use onsale_tools::local::provider::RunningProvider;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::purchase::{Fact, Purchase};
use super::retry_until;
use super::shop::{CutOff, FULL_PRICE, PROMO_PRICE, SEATS_PER_SECTION, Shop};

/// The number of actions in a burst, which follow each other without a pause.
const BURST: u32 = 12;
/// After a burst, each action lengthens the pause by this much, so that a slow machine gets little more work than a
/// fast one.
const SLOWDOWN: Duration = Duration::from_millis(200);

/// What a buyer orders.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Basket {
    /// One or two tickets, which a refund returns together.
    Tickets,
    /// Two tickets, of which a refund returns the first.
    Pair,
    Season,
}

pub struct Buyer {
    pub purchases: Vec<Purchase>,
    shop: Arc<Shop>,
    rng: StdRng,
}

impl Buyer {
    pub fn new(shop: &Arc<Shop>, seed: u64) -> Buyer {
        Buyer { purchases: Vec::new(), shop: Arc::clone(shop), rng: StdRng::seed_from_u64(seed) }
    }

    /// Picks a basket that is refunded as a whole.
    pub(crate) fn any_whole_basket(&mut self) -> Basket {
        if self.rng.random_bool(0.35) { Basket::Season } else { Basket::Tickets }
    }

    fn act(&mut self) -> Result<()> {
        let basket = if self.rng.random_bool(0.2) { Basket::Pair } else { self.any_whole_basket() };
        match self.rng.random_range(0..12) {
            0..2 => self.buy(basket),
            2..5 => self.start_payment(basket).map(drop),
            5..9 => self.pay(),
            9..11 => self.refund(),
            _ => self.scan(),
        }
    }

    /// Returns the index of the new purchase, or `None` if its seats are taken.
    fn hold(&mut self, basket: Basket) -> Result<Option<usize>> {
        let mut events = self.shop.events.clone();
        let first = self.rng.random_range(0..events.len());
        events.rotate_left(first);
        let (seats, line) = if basket == Basket::Season {
            let seat = self.rng.random_range(0..SEATS_PER_SECTION);
            (1, Line::Seats(vec![(1, seat)]))
        } else {
            // Choosing the best seats resells any that a refund or a disaster has freed, which exposes double sales.
            events.truncate(1);
            let seats = if basket == Basket::Pair { 2 } else { self.rng.random_range(1..=2) };
            (seats, Line::best(seats))
        };
        let purchase = Purchase {
            id: self.shop.new_id(),
            events,
            seats: seats.into(),
            price: if self.rng.random_bool(0.3) { PROMO_PRICE } else { FULL_PRICE },
            is_refund_partial: basket == Basket::Pair,
            ..Purchase::default()
        };
        Ok(self.shop.hold(&purchase, &line)?.then(|| {
            self.purchases.push(purchase);
            self.purchases.len() - 1
        }))
    }

    /// Buys without a provider, as a shop that collects the money itself.
    pub(crate) fn buy(&mut self, basket: Basket) -> Result<()> {
        let Some(index) = self.hold(basket)? else {
            return Ok(());
        };
        let purchase = &mut self.purchases[index];
        purchase.order = Fact::Maybe;
        let is_sold = self.shop.confirm(purchase)?;
        record_order(&self.shop, purchase, is_sold)
    }

    /// Places an order with a new email address, and returns the address.
    pub(crate) fn buy_with_email(&mut self) -> Result<String> {
        self.buy(Basket::Tickets)?;
        let email = format!("buyer-{}@example.org", self.purchases.len());
        let purchase = self.purchases.last().context("nothing is on sale")?;
        let is_accepted = self.shop.set_email(purchase, &email)?;
        ensure!(is_accepted, "the email address is rejected");
        Ok(email)
    }

    /// Starts a payment and leaves it open. A later call to `pay` completes it, possibly after a restart or disaster.
    /// Returns the index of the purchase, or `None` if its seats are taken.
    pub(crate) fn start_payment(&mut self, basket: Basket) -> Result<Option<usize>> {
        let Some(index) = self.hold(basket)? else {
            return Ok(None);
        };
        let purchase = &mut self.purchases[index];
        purchase.payment = Fact::Maybe;
        purchase.payment_page = Some(self.shop.start_payment(purchase)?);
        purchase.payment = Fact::acknowledged(true);
        Ok(Some(index))
    }

    /// Like `start_payment`, but tries other seats until it gets some.
    pub(crate) fn insist_on_payment(&mut self, basket: Basket) -> Result<usize> {
        let started = (0..SEATS_PER_SECTION).find_map(|_| self.start_payment(basket).transpose());
        started.context("the buyers' events reject every hold")?
    }

    /// Pays the oldest open payment.
    pub(crate) fn pay(&mut self) -> Result<()> {
        let open = self.purchases.iter().position(|it| it.payment_page.is_some());
        open.map_or(Ok(()), |index| self.pay_order(index))
    }

    /// Pays an open payment, which must get its tickets.
    pub(crate) fn insist_on_order(&mut self, index: usize) -> Result<()> {
        self.pay_order(index)?;
        let purchase = &self.purchases[index];
        ensure!(purchase.order.is_certain(), "a payment has not got its tickets: {purchase:?}");
        Ok(())
    }

    fn pay_order(&mut self, index: usize) -> Result<()> {
        self.submit_payment(index)?;
        let purchase = &mut self.purchases[index];
        let state = self.shop.payment(purchase)?;
        ensure!(state.is_some(), "an acknowledged payment is unknown: {purchase:?}");
        record_order(&self.shop, purchase, state == Some(PaymentState::Paid))
    }

    /// Pays an open payment without waiting for its outcome.
    pub(crate) fn submit_payment(&mut self, index: usize) -> Result<()> {
        self.purchases[index].pay_on_page()
    }

    pub fn refund(&mut self) -> Result<()> {
        newest_unused(&self.purchases).map_or(Ok(()), |index| self.refund_order(index).map(drop))
    }

    /// Returns whether the refund was accepted.
    pub(crate) fn refund_order(&mut self, index: usize) -> Result<bool> {
        let purchase = &mut self.purchases[index];
        purchase.refund = Fact::Maybe;
        purchase.refund = Fact::acknowledged(self.shop.refund(purchase)?);
        Ok(purchase.refund.is_certain())
    }

    /// Has the bank take back the newest payment, if that has unused tickets.
    pub(crate) fn charge_back(&mut self, provider: &RunningProvider) -> Result<()> {
        let paid = newest_unused(&self.purchases).filter(|it| self.purchases[*it].payment.is_certain());
        paid.map_or(Ok(()), |index| self.dispute(index, provider, "lost"))
    }

    /// Has the bank set a payment's dispute to `open`, `won` or `lost`.
    pub(crate) fn dispute(&mut self, index: usize, provider: &RunningProvider, state: &str) -> Result<()> {
        let purchase = &mut self.purchases[index];
        purchase.is_disputed = true;
        purchase.is_charged_back = state == "lost";
        provider.dispute(&purchase.reference(), state)
    }

    fn scan(&mut self) -> Result<()> {
        if let Some(index) = newest_unused(&self.purchases) {
            let purchase = &mut self.purchases[index];
            purchase.scan = Fact::Maybe;
            let refusal = self.shop.scan(&purchase.tickets[0])?;
            ensure!(refusal.is_none(), "the gate refuses a valid ticket as {refusal:?}: {purchase:?}");
            purchase.scan = Fact::acknowledged(true);
        }
        Ok(())
    }
}

/// Records the outcome of a purchase, and fetches its tickets.
fn record_order(shop: &Shop, purchase: &mut Purchase, is_sold: bool) -> Result<()> {
    purchase.order = Fact::acknowledged(is_sold);
    if is_sold {
        purchase.tickets = shop.tickets(purchase)?;
        ensure!(purchase.tickets.len() == purchase.ticket_count(), "an acknowledged order lacks tickets: {purchase:?}");
        if purchase.is_season() {
            // A season ticket's other events may issue their tickets after the order is acknowledged. So record the
            // acknowledgement again, with the time at which all tickets are known to exist.
            purchase.order = Fact::acknowledged(true);
        }
    }
    Ok(())
}

/// Returns the index of the newest certain order that has not been refunded, scanned or disputed.
fn newest_unused(purchases: &[Purchase]) -> Option<usize> {
    let is_unused = |it: &Purchase| it.refund == Fact::No && it.scan == Fact::No && !it.is_disputed;
    purchases.iter().rposition(|it| it.order.is_certain() && is_unused(it))
}

/// Buyers who run on background threads between `start` and `finish`.
pub struct Crowd {
    /// Empty while the threads run.
    pub buyers: Vec<Buyer>,
    shop: Arc<Shop>,
    threads: Vec<JoinHandle<Result<Buyer>>>,
    pace: Arc<Pace>,
}

#[derive(Default)]
struct Pace {
    is_over: AtomicBool,
    /// The number of actions since the last burst began.
    actions: AtomicU32,
}

impl Crowd {
    pub fn new(shop: &Arc<Shop>, buyers: Vec<Buyer>) -> Crowd {
        Crowd { buyers, shop: Arc::clone(shop), threads: Vec::new(), pace: Arc::default() }
    }

    pub fn start(&mut self) {
        self.pace = Arc::default();
        for mut buyer in self.buyers.drain(..) {
            let pace = Arc::clone(&self.pace);
            self.threads.push(std::thread::spawn(move || {
                while !pace.is_over.load(Relaxed) {
                    match buyer.act() {
                        Err(error) if error.is::<CutOff>() => break,
                        outcome => outcome?,
                    }
                    let actions = pace.actions.fetch_add(1, Relaxed);
                    std::thread::park_timeout(SLOWDOWN * actions.saturating_sub(BURST));
                }
                Ok(buyer)
            }));
        }
    }

    /// Starts a burst and returns in the middle of it, so that calls are in flight during the operator's next step.
    pub(crate) fn burst(&mut self) -> Result<()> {
        self.pace.actions.store(0, Relaxed);
        self.threads.iter().for_each(|it| it.thread().unpark());
        retry_until("buyers are served", || {
            // A thread ends early only on an error, which `cut_off` returns.
            if self.threads.iter().any(JoinHandle::is_finished) {
                self.cut_off()?;
            }
            let is_under_way = self.pace.actions.load(Relaxed) >= BURST / 3;
            Ok(is_under_way.then_some(()).context("their calls get no answer"))
        })
    }

    /// Stops the buyers after their current action.
    pub(crate) fn finish(&mut self) -> Result<()> {
        self.pace.is_over.store(true, Relaxed);
        while let Some(thread) = self.threads.pop() {
            thread.thread().unpark();
            let result = thread.join().map_err(|_| anyhow!("a buyer has panicked"))?;
            self.buyers.push(result?);
        }
        Ok(())
    }

    /// Stops the buyers without waiting for their outstanding responses.
    pub(crate) fn cut_off(&mut self) -> Result<()> {
        self.shop.is_cut_off.store(true, Relaxed);
        self.finish()?;
        self.shop.is_cut_off.store(false, Relaxed);
        Ok(())
    }
}

impl Drop for Crowd {
    fn drop(&mut self) {
        // Threads are still running only if the test has already failed.
        let _ = self.cut_off();
    }
}

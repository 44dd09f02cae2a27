//! Buyers who purchase, pay, ask for refunds and check in. Each marks a fact as uncertain before it makes the call.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use proto::channel::v1::PaymentState;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tools::load::Line;
use tools::local::provider;

use super::purchase::{Fact, Purchase};
use super::shop::{CutOff, FULL_PRICE, PROMO_PRICE, SEATS_PER_SECTION, Shop};
use super::until;

/// The number of actions that follow each other without a pause in a rush.
const RUSH: u32 = 12;
/// After a rush, every action lengthens the pause by this. A slow machine then has hardly more to do than a fast one.
const SLOWDOWN: Duration = Duration::from_millis(200);

pub struct Buyer {
    pub purchases: Vec<Purchase>,
    shop: Arc<Shop>,
    rng: StdRng,
}

impl Buyer {
    pub fn new(shop: &Arc<Shop>, seed: u64) -> Buyer {
        Buyer {
            purchases: Vec::new(),
            shop: Arc::clone(shop),
            rng: StdRng::seed_from_u64(seed),
        }
    }

    fn act(&mut self) -> Result<()> {
        let is_season = self.rng.random_bool(0.3);
        match self.rng.random_range(0..12) {
            0..2 => self.buy(is_season),
            2..5 => self.start_payment(is_season),
            5..9 => self.pay(),
            9..11 => self.refund(),
            _ => self.scan(),
        }
    }

    /// Returns the index of the new purchase, or `None` if its seats are taken.
    fn hold(&mut self, is_season: bool) -> Result<Option<usize>> {
        let mut events = self.shop.events.clone();
        let first = self.rng.random_range(0..events.len());
        events.rotate_left(first);
        let (seats, line) = if is_season {
            (
                1,
                Line::Seats(vec![(1, self.rng.random_range(0..SEATS_PER_SECTION))]),
            )
        } else {
            // The best seats are sold again as soon as a refund or a disaster frees them.
            events.truncate(1);
            let seats = self.rng.random_range(1..=2);
            (seats, Line::best(seats))
        };
        let purchase = Purchase {
            id: self.shop.id(),
            events,
            seats: seats.into(),
            price: if self.rng.random_bool(0.3) {
                PROMO_PRICE
            } else {
                FULL_PRICE
            },
            is_refund_partial: seats > 1 && self.rng.random(),
            ..Purchase::default()
        };
        Ok(self.shop.hold(&purchase, &line)?.then(|| {
            self.purchases.push(purchase);
            self.purchases.len() - 1
        }))
    }

    /// Buys with money that the shop collects.
    pub fn buy(&mut self, is_season: bool) -> Result<()> {
        let Some(index) = self.hold(is_season)? else {
            return Ok(());
        };
        let purchase = &mut self.purchases[index];
        purchase.order = Fact::Maybe;
        let is_sold = self.shop.confirm(purchase)?;
        collect(&self.shop, purchase, is_sold)
    }

    /// Returns the email address that the new order has.
    pub fn buy_with_email(&mut self) -> Result<String> {
        self.buy(false)?;
        let email = format!("buyer-{}@example.org", self.purchases.len());
        let purchase = self.purchases.last().context("nothing is on sale")?;
        ensure!(
            self.shop.set_email(purchase, &email)?,
            "the email address is rejected"
        );
        Ok(email)
    }

    /// Leaves a payment open, perhaps over several routines.
    pub fn start_payment(&mut self, is_season: bool) -> Result<()> {
        let Some(index) = self.hold(is_season)? else {
            return Ok(());
        };
        let purchase = &mut self.purchases[index];
        purchase.payment = Fact::Maybe;
        purchase.page = Some(self.shop.start_payment(purchase)?);
        purchase.payment = Fact::acknowledged(true);
        Ok(())
    }

    /// Pays the oldest open payment.
    pub fn pay(&mut self) -> Result<()> {
        let open = self
            .purchases
            .iter_mut()
            .find_map(|it| Some((it.page.take()?, it)));
        let Some((page, purchase)) = open else {
            return Ok(());
        };
        purchase.order = Fact::Maybe;
        provider::press(&page)?;
        let state = self.shop.payment(purchase)?;
        ensure!(
            state.is_some(),
            "an acknowledged payment is unknown: {purchase:?}"
        );
        collect(&self.shop, purchase, state == Some(PaymentState::Paid))
    }

    pub fn refund(&mut self) -> Result<()> {
        if let Some(purchase) = newest_unused(&mut self.purchases) {
            purchase.refund = Fact::Maybe;
            purchase.refund = Fact::acknowledged(self.shop.refund(purchase)?);
        }
        Ok(())
    }

    fn scan(&mut self) -> Result<()> {
        if let Some(purchase) = newest_unused(&mut self.purchases) {
            purchase.scan = Fact::Maybe;
            let refusal = self.shop.scan(&purchase.tickets[0])?;
            ensure!(
                refusal.is_none(),
                "the gate refuses a valid ticket as {refusal:?}: {purchase:?}"
            );
            purchase.scan = Fact::acknowledged(true);
        }
        Ok(())
    }
}

/// Records the outcome of a purchase, and fetches its tickets.
fn collect(shop: &Shop, purchase: &mut Purchase, is_sold: bool) -> Result<()> {
    purchase.order = Fact::acknowledged(is_sold);
    if is_sold {
        purchase.tickets = shop.tickets(purchase)?;
        ensure!(
            purchase.tickets.len() == purchase.size(),
            "an acknowledged order lacks tickets: {purchase:?}"
        );
        if purchase.is_season() {
            // The other events may have numbered their parts after the acknowledgement.
            purchase.order = Fact::acknowledged(true);
        }
    }
    Ok(())
}

fn newest_unused(purchases: &mut [Purchase]) -> Option<&mut Purchase> {
    let mut sold = purchases
        .iter_mut()
        .filter(|it| it.order.is_certain() && !it.may_be_torn);
    sold.rfind(|it| it.refund == Fact::No && it.scan == Fact::No)
}

/// Buyers who act on their own threads while they are admitted.
pub struct Crowd {
    /// Empty while they are admitted.
    pub buyers: Vec<Buyer>,
    shop: Arc<Shop>,
    threads: Vec<JoinHandle<Result<Buyer>>>,
    pace: Arc<Pace>,
}

#[derive(Default)]
struct Pace {
    is_over: AtomicBool,
    /// Actions since the last rush began.
    actions: AtomicU32,
}

impl Crowd {
    pub fn new(shop: &Arc<Shop>, buyers: Vec<Buyer>) -> Crowd {
        Crowd {
            buyers,
            shop: Arc::clone(shop),
            threads: Vec::new(),
            pace: Arc::default(),
        }
    }

    pub fn admit(&mut self) {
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
                    std::thread::park_timeout(SLOWDOWN * actions.saturating_sub(RUSH));
                }
                Ok(buyer)
            }));
        }
    }

    /// Starts a rush and returns in the middle of it, so that the operator's next step meets calls in flight.
    pub fn rush(&mut self) -> Result<()> {
        self.pace.actions.store(0, Relaxed);
        self.threads.iter().for_each(|it| it.thread().unpark());
        until("buyers are served", || {
            if self.threads.iter().any(JoinHandle::is_finished) {
                self.cut_off()?;
            }
            Ok((self.pace.actions.load(Relaxed) >= RUSH / 3)
                .then_some(())
                .context("their calls get no answer"))
        })
    }

    /// Lets each buyer complete the present action.
    pub fn finish(&mut self) -> Result<()> {
        self.pace.is_over.store(true, Relaxed);
        while let Some(thread) = self.threads.pop() {
            thread.thread().unpark();
            self.buyers.push(
                thread
                    .join()
                    .map_err(|_| anyhow!("a buyer has panicked"))??,
            );
        }
        Ok(())
    }

    /// Sends the buyers away without the answers that they are waiting for.
    pub fn cut_off(&mut self) -> Result<()> {
        self.shop.is_cut_off.store(true, Relaxed);
        self.finish()?;
        self.shop.is_cut_off.store(false, Relaxed);
        Ok(())
    }
}

impl Drop for Crowd {
    fn drop(&mut self) {
        // Threads are left only if the seed has failed already.
        let _ = self.cut_off();
    }
}

//! Simulates the buyers of season tickets. Most pay, at the provider or at the shop. Some first abandon a hold, lose
//! one event's hold before they pay, submit twice, or cancel.
//!
//! A season ticket has the same seats in several events, and is sold only if its hold in each of them is still valid.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use onsale_proto::channel::v1::{Payment, PaymentState, RejectionReason};
use onsale_units::lock;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep};

use super::shop::SeasonShop;
use crate::audit::ConfirmedOrder;
use crate::buyer::{Buyer, Failure, Held, Outcome, Submits};
use crate::demo::HOLD_TTL_S;
use crate::demo::ledger::BuyerRecord;
use crate::demo::queue::Admitted;
use crate::load::call::Id;
use crate::load::keys::SharedIds;
use crate::load::{Line, Run};
use crate::local::{api, provider};

/// The number of buyers that the shop serves at once, not counting those on the provider's page.
const CONCURRENCY: usize = 8;
const PARTY_MAX: u8 = 4;
pub(crate) const PARTY_MEAN: f64 = (1 + PARTY_MAX) as f64 / 2.0;
/// The share of buyers who pay the shop instead of the provider.
const SHOP_PAYMENT_SHARE: f64 = 0.25;
/// Holds of buyers who walk away are short.
const WALK_AWAY_TTL_S: u32 = 1;
const PAUSE: Duration = Duration::from_millis(200);

/// A section's index, and a seat's index within it.
type Seat = (u16, u32);

/// Outcomes that the `BuyerRecord` of confirmed orders does not include.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// The total that each order's buyer was quoted, in minor units.
    pub totals: BTreeMap<Id, i64>,
    pub refused: BTreeSet<Id>,
    pub cancelled: BTreeSet<Id>,
    /// The codes that cancelled season tickets had, by event.
    pub void_codes: BTreeMap<u64, Vec<String>>,
    pub walked_away: u64,
    pub submitted_twice: u64,
}

pub struct Crowd {
    pub record: BuyerRecord,
    pub shop: SeasonShop,
    ids: SharedIds,
    seats: Vec<Seat>,
    permits: Semaphore,
    /// The seats that buyers hold at present.
    paying: Mutex<BTreeSet<Seat>>,
    stop_at: AtomicU64,
    tally: Mutex<Tally>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Behaviour {
    Normal,
    WalksAway,
    LosesAHold,
    Cancels,
    SubmitsTwice,
}

/// Returns the number of seats that a visitor wants.
pub fn party_size(visitor: &Id) -> u8 {
    1 + visitor[0] % PARTY_MAX
}

fn seats_of(runs: &[Run]) -> impl Iterator<Item = Seat> {
    runs.iter().flat_map(|run| {
        let seats = (run.first..).take(run.count.into());
        seats.map(|seat| (run.section, seat))
    })
}

impl Crowd {
    pub fn new(shop: SeasonShop, seats: Vec<Seat>, seed: u64) -> Crowd {
        Crowd {
            record: BuyerRecord::default(),
            shop,
            ids: SharedIds::new(seed),
            seats,
            permits: Semaphore::new(CONCURRENCY),
            paying: Mutex::default(),
            stop_at: AtomicU64::new(u64::MAX),
            tally: Mutex::default(),
        }
    }

    pub fn for_sale(&self) -> u64 {
        self.seats.len() as u64
    }

    pub fn sold(&self) -> u64 {
        self.record.stats().seats_sold
    }

    /// Pauses the buyers once `sold` seats are sold.
    pub(crate) fn stop_at(&self, sold: u64) {
        self.stop_at.store(sold, Ordering::Relaxed);
    }

    pub fn tally(&self) -> MutexGuard<'_, Tally> {
        lock(&self.tally)
    }

    /// Simulates an admitted visitor until the party has its seats, its pass expires, or the season is sold out.
    pub(crate) async fn run_visitor(self: Arc<Self>, visitor: Admitted, mut rng: StdRng) -> anyhow::Result<()> {
        // Each special behaviour has a chance of 1 in 12. Late buyers never draw the first three, which give up their
        // seats, so that the end of the sale does not drag on.
        let is_late = self.sold() > self.for_sale() * 9 / 10;
        let mut behaviour = match rng.random_range(if is_late { 3 } else { 0 }..12) {
            0 => Behaviour::WalksAway,
            1 => Behaviour::LosesAHold,
            2 => Behaviour::Cancels,
            3 => Behaviour::SubmitsTwice,
            _ => Behaviour::Normal,
        };
        let mut buyer = Buyer::new(self.shop.clone(), self.ids.clone()).admitted(visitor.visitor, visitor.pass.text);
        let quantity = u16::from(party_size(&visitor.visitor));
        loop {
            sleep(PAUSE.mul_f64(rng.random_range(0.5..1.5))).await;
            let permit = self.permits.acquire().await?;
            if self.sold() == self.for_sale() {
                return Ok(());
            }
            let is_open = self.sold() < self.stop_at.load(Ordering::Relaxed);
            let choice = is_open.then(|| self.choose_seats(quantity, &mut rng));
            let Some(line) = choice.flatten() else {
                continue;
            };
            let ttl_s = if behaviour == Behaviour::WalksAway { WALK_AWAY_TTL_S } else { HOLD_TTL_S };
            let start = Instant::now();
            let held = match buyer.hold(self.shop.events[0], vec![line], ttl_s).await {
                Ok(held) => held,
                Err(Failure::Rejected(RejectionReason::PassExpired)) => return Ok(()),
                Err(Failure::Rejected(RejectionReason::HoldExpired)) => {
                    // A short hold may end before a slow machine has answered.
                    behaviour = Behaviour::Normal;
                    continue;
                }
                Err(Failure::Rejected(_)) => continue,
                Err(failure) => return Err(failure.into()),
            };
            self.record.stats().record_hold(start.elapsed(), Instant::now());
            self.paying().extend(seats_of(&held.seats));
            let has_ticket = self.buy(&mut buyer, &held, behaviour, permit, &mut rng).await?;
            seats_of(&held.seats).for_each(|seat| _ = self.paying().remove(&seat));
            if has_ticket {
                return Ok(());
            }
            // The visitor tries again with the same pass, whose ticket limit covers two purchases.
            behaviour = Behaviour::Normal;
        }
    }

    fn paying(&self) -> MutexGuard<'_, BTreeSet<Seat>> {
        lock(&self.paying)
    }

    /// Requests either the best available seats or specific unsold ones. Returns `None` if all are sold or held.
    fn choose_seats(&self, quantity: u16, rng: &mut StdRng) -> Option<Line> {
        let mut taken = self.paying().clone();
        let stats = self.record.stats();
        taken.extend(stats.orders.iter().flat_map(|it| seats_of(&it.seats)));
        let available = self.seats.iter().filter(|seat| !taken.contains(seat));
        let available: Vec<&Seat> = available.collect();
        if available.is_empty() {
            return None;
        }
        // Once only a fifth of the seats remain, always pick specific ones, because few are still adjacent.
        if available.len() > self.seats.len() / 5 && rng.random_bool(0.5) {
            return Some(Line::best(quantity));
        }
        let chosen = available[rng.random_range(0..available.len())..].iter();
        Some(Line::Seats(chosen.take(quantity.into()).map(|seat| **seat).collect()))
    }

    /// Pays for a hold or abandons it. Returns whether the buyer ends up with a season ticket.
    async fn buy(
        &self,
        buyer: &mut Buyer<SeasonShop>,
        held: &Held,
        behaviour: Behaviour,
        permit: SemaphorePermit<'_>,
        rng: &mut StdRng,
    ) -> anyhow::Result<bool> {
        if behaviour == Behaviour::WalksAway {
            drop(permit);
            self.tally().walked_away += 1;
            sleep(Duration::from_secs(WALK_AWAY_TTL_S.into())).await;
            return Ok(false);
        }
        let (order, total) = (buyer.new_id(), buyer.shop.quote.total);
        let submits = if behaviour == Behaviour::SubmitsTwice { Submits::Twice } else { Submits::Once };
        let event = self.shop.events[rng.random_range(0..self.shop.events.len())];
        let maybe_lose_hold = async {
            if behaviour == Behaviour::LosesAHold {
                let mut in_one_event = Buyer::new(self.shop.single.clone(), self.ids.clone());
                unless_rejected(in_one_event.release(&Held { event, ..held.clone() }).await)?;
            }
            anyhow::Ok(())
        };
        let is_bought = if rng.random_bool(SHOP_PAYMENT_SHARE) {
            maybe_lose_hold.await?;
            let bought = unless_rejected(buyer.confirm(held, order, submits).await)?;
            ensure!(bought.iter().all(|it| it.seats == held.seats), "the seats sold differ from the seats held");
            bought.is_some()
        } else if let Some(payment) = unless_rejected(buyer.start_payment(held, order, submits).await)? {
            ensure!(payment.amount == total, "the payment amount is {}, expected {total}", payment.amount);
            // The buyer leaves for the provider's page. After that, the shop only polls the payment.
            drop(permit);
            maybe_lose_hold.await?;
            if !payment.url.is_empty() {
                api::run_blocking(move || provider::pay_on_page(&payment.url)).await?;
            }
            self.shop.single.await_payment(held.event, order, is_over).await?
        } else {
            false
        };
        self.tally().submitted_twice += u64::from(submits == Submits::Twice);
        if !is_bought {
            self.tally().refused.insert(order);
            unless_rejected(buyer.release(held).await)?;
            return Ok(false);
        }
        ensure!(behaviour != Behaviour::LosesAHold, "a season ticket was sold without one of its holds");
        if behaviour == Behaviour::Cancels {
            self.keep_void_codes(order).await?;
            buyer.cancel(held.event, order).await.context("a cancellation failed")?;
            self.tally().cancelled.insert(order);
            return Ok(false);
        }
        self.tally().totals.insert(order, total);
        self.record.stats().record_order(ConfirmedOrder { order, seats: held.seats.clone() }, Instant::now());
        Ok(true)
    }

    /// Keeps the codes of a season ticket that is about to be cancelled, to check that the gates reject them.
    async fn keep_void_codes(&self, order: Id) -> anyhow::Result<()> {
        for event in &self.shop.events {
            let codes = self.shop.codes(*event, order).await?;
            self.tally().void_codes.entry(*event).or_default().extend(codes);
        }
        Ok(())
    }
}

/// Returns `None` for a rejection. Any other failure aborts the demo.
fn unless_rejected<T>(outcome: Outcome<T>) -> anyhow::Result<Option<T>> {
    match outcome {
        Err(Failure::Rejected(_)) => Ok(None),
        outcome => Ok(Some(outcome?)),
    }
}

fn is_over(payment: &Payment) -> bool {
    payment.state() == PaymentState::Over
}

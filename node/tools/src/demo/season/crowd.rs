//! The buyers of season tickets. Most pay, at the provider or at the shop. Some first walk away, lose one event's hold before
//! they pay, press twice, or cancel.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::ensure;
use proto::channel::v1 as pb;
use proto::channel::v1::hold_line::Line;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep};

use super::shop::Shop;
use crate::demo::HOLD_TTL_S;
use crate::demo::ledger::{ConfirmedOrder, Ledger};
use crate::demo::queue::Admitted;
use crate::load::Run;
use crate::load::call::Id;
use crate::local::{api, provider};

/// The number of buyers whom the shop serves at once. One on the provider's page does not count.
const DESKS: usize = 8;
const PARTY_MAX: u8 = 4;
pub const PARTY_MEAN: f64 = (1 + PARTY_MAX) as f64 / 2.0;
/// The share of buyers who pay the shop instead of the provider.
const AT_THE_SHOP: f64 = 0.25;
/// Holds of buyers who walk away are short.
const WALK_AWAY_TTL_S: u32 = 1;
const PAUSE: Duration = Duration::from_millis(200);

type Seat = (u16, u32);

/// The buyers' experiences beside the orders of the ledger.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// The total that each order's buyer was quoted, in minor units.
    pub totals: BTreeMap<Id, i64>,
    pub refused: BTreeSet<Id>,
    pub cancelled: BTreeSet<Id>,
    /// The codes that cancelled season tickets had, by event.
    pub dead_codes: BTreeMap<u64, Vec<String>>,
    pub walked_away: u64,
    pub pressed_twice: u64,
}

pub struct Crowd {
    pub ledger: Ledger,
    pub shop: Shop,
    seats: Vec<Seat>,
    desks: Semaphore,
    /// The seats that buyers hold at present.
    paying: Mutex<BTreeSet<Seat>>,
    stop_at: AtomicU64,
    tally: Mutex<Tally>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mood {
    Plain,
    WalksAway,
    LosesAHold,
    Cancels,
    PressesTwice,
}

/// Returns the number of seats that a visitor wants.
pub fn party(visitor: &Id) -> u8 {
    1 + visitor[0] % PARTY_MAX
}

fn runs(seats: &[pb::SeatRun]) -> Vec<Run> {
    let run = |run: &pb::SeatRun| Run {
        section: run.section as u16,
        count: run.count as u16,
        first: run.first,
    };
    seats.iter().map(run).collect()
}

fn seats_of(runs: &[Run]) -> impl Iterator<Item = Seat> {
    runs.iter().flat_map(|run| {
        let seats = (run.first..).take(run.count.into());
        seats.map(|seat| (run.section, seat))
    })
}

impl Crowd {
    pub fn new(shop: Shop, seats: Vec<Seat>) -> anyhow::Result<Crowd> {
        Ok(Crowd {
            ledger: Ledger::new()?,
            shop,
            seats,
            desks: Semaphore::new(DESKS),
            paying: Mutex::default(),
            stop_at: AtomicU64::new(u64::MAX),
            tally: Mutex::default(),
        })
    }

    pub fn for_sale(&self) -> u64 {
        self.seats.len() as u64
    }

    pub fn sold(&self) -> u64 {
        self.ledger.book().seats_sold
    }

    /// Makes buyers wait while so many seats are sold.
    pub fn stop_at(&self, sold: u64) {
        self.stop_at.store(sold, Ordering::Relaxed);
    }

    pub fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Plays a visitor who was let in, until the party has its seats, its pass is over, or the season is sold out.
    pub async fn serve(self: Arc<Self>, visitor: Admitted, mut rng: StdRng) -> anyhow::Result<()> {
        // The last seats go to buyers who mean it, or the end would drag on.
        let is_late = self.sold() > self.for_sale() * 9 / 10;
        let mut mood = match rng.random_range(if is_late { 3 } else { 0 }..12) {
            0 => Mood::WalksAway,
            1 => Mood::LosesAHold,
            2 => Mood::Cancels,
            3 => Mood::PressesTwice,
            _ => Mood::Plain,
        };
        loop {
            sleep(PAUSE.mul_f64(rng.random_range(0.5..1.5))).await;
            let desk = self.desks.acquire().await?;
            if self.sold() == self.for_sale() {
                return Ok(());
            }
            let is_open = self.sold() < self.stop_at.load(Ordering::Relaxed);
            let wish = is_open.then(|| self.wish(party(&visitor.visitor).into(), &mut rng));
            let Some(line) = wish.flatten() else { continue };
            let ttl_s = if mood == Mood::WalksAway {
                WALK_AWAY_TTL_S
            } else {
                HOLD_TTL_S
            };
            let (hold, asked_at) = (self.shop.id(), Instant::now());
            let held = match self.shop.hold((hold, &visitor), line, ttl_s).await? {
                Ok(held) => held,
                Err(why) if why == pb::RejectionReason::PassExpired as u16 => return Ok(()),
                Err(why) if why == pb::RejectionReason::HoldExpired as u16 => {
                    // A short hold may end before a slow machine has answered.
                    mood = Mood::Plain;
                    continue;
                }
                Err(_) => continue,
            };
            self.ledger.book().held(asked_at.elapsed(), Instant::now());
            let seats = runs(&held.seats);
            self.paying().extend(seats_of(&seats));
            let is_kept = self.buy((hold, &held), (mood, desk), &mut rng).await?;
            seats_of(&seats).for_each(|seat| _ = self.paying().remove(&seat));
            if is_kept {
                return Ok(());
            }
            // The visitor comes back on the same pass, which is good for two parties.
            mood = Mood::Plain;
        }
    }

    fn paying(&self) -> MutexGuard<'_, BTreeSet<Seat>> {
        self.paying.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the best seats for a party, or some of those that nobody has bought or is paying for. `None`: there are none.
    fn wish(&self, quantity: u32, rng: &mut StdRng) -> Option<Line> {
        let mut taken = self.paying().clone();
        let book = self.ledger.book();
        taken.extend(book.orders.iter().flat_map(|told| seats_of(&told.seats)));
        let left = self.seats.iter().filter(|seat| !taken.contains(seat));
        let left: Vec<&Seat> = left.collect();
        if left.is_empty() {
            return None;
        }
        if left.len() > self.seats.len() / 5 && rng.random_bool(0.5) {
            return Some(Line::BestAvailable(pb::BestAvailable {
                quantity,
                ..Default::default()
            }));
        }
        let chosen = left[rng.random_range(0..left.len())..].iter();
        let seats = chosen
            .take(quantity as usize)
            .map(|(section, seat)| pb::SeatRef {
                section: u32::from(*section),
                seat: *seat,
            });
        let seats = seats.collect();
        Some(Line::Seats(pb::ChosenSeats { seats }))
    }

    /// Takes a hold to its end. Returns whether the buyer has a season ticket afterwards.
    async fn buy(
        &self,
        (hold, held): (Id, &pb::HoldSeasonResponse),
        (mood, desk): (Mood, SemaphorePermit<'_>),
        rng: &mut StdRng,
    ) -> anyhow::Result<bool> {
        let shop = &self.shop;
        if mood == Mood::WalksAway {
            drop(desk);
            self.tally().walked_away += 1;
            sleep(Duration::from_secs(WALK_AWAY_TTL_S.into())).await;
            return Ok(false);
        }
        let (order, event) = (
            shop.id(),
            shop.events[rng.random_range(0..shop.events.len())],
        );
        let lose = async {
            if mood == Mood::LosesAHold {
                let _released = shop.release_in(event, hold).await?;
            }
            anyhow::Ok(())
        };
        let is_bought = if rng.random_bool(AT_THE_SHOP) {
            lose.await?;
            self.pay_the_shop((hold, held), order, mood).await?
        } else {
            let leave = async {
                drop(desk);
                lose.await
            };
            self.pay_the_provider(held, order, mood, leave).await?
        };
        self.tally().pressed_twice += u64::from(mood == Mood::PressesTwice);
        if !is_bought {
            self.tally().refused.insert(order);
            let _released = shop.release(hold).await?;
            return Ok(false);
        }
        ensure!(
            mood != Mood::LosesAHold,
            "a season ticket was sold without one of its holds"
        );
        if mood == Mood::Cancels {
            self.cancel(order).await?;
            return Ok(false);
        }
        let seats = runs(&held.seats);
        self.tally().totals.insert(order, held.total);
        self.ledger
            .book()
            .sold(ConfirmedOrder { order, seats }, Instant::now());
        Ok(true)
    }

    async fn pay_the_shop(
        &self,
        (hold, held): (Id, &pb::HoldSeasonResponse),
        order: Id,
        mood: Mood,
    ) -> anyhow::Result<bool> {
        let bought = self.shop.confirm(hold, order).await?;
        if mood == Mood::PressesTwice {
            let again = self.shop.confirm(hold, order).await?;
            ensure!(
                again == bought,
                "one idempotency key got two different responses: {bought:?}, {again:?}"
            );
        }
        let is_other = bought
            .as_ref()
            .is_ok_and(|bought| bought.seats != held.seats);
        ensure!(!is_other, "the seats sold differ from the seats held");
        Ok(bought.is_ok())
    }

    /// `meanwhile` happens while the buyer is on the provider's page. The shop only watches from then on.
    async fn pay_the_provider(
        &self,
        held: &pb::HoldSeasonResponse,
        order: Id,
        mood: Mood,
        meanwhile: impl Future<Output = anyhow::Result<()>>,
    ) -> anyhow::Result<bool> {
        let Ok(begun) = self.shop.start_payment(held, order).await? else {
            return Ok(false);
        };
        ensure!(
            begun.amount == held.total,
            "the payment amount is {}, expected {}",
            begun.amount,
            held.total
        );
        if mood == Mood::PressesTwice {
            let again = self.shop.start_payment(held, order).await?;
            let is_same = again
                .as_ref()
                .is_ok_and(|it| it.started_at_ms == begun.started_at_ms);
            ensure!(
                is_same,
                "one idempotency key started two payments: {begun:?}, {again:?}"
            );
        }
        meanwhile.await?;
        if !begun.url.is_empty() {
            api::off(move || provider::press(&begun.url)).await?;
        }
        loop {
            sleep(PAUSE).await;
            match self.shop.payment(order).await?.state() {
                pb::PaymentState::Paid => return Ok(true),
                pb::PaymentState::Over => return Ok(false),
                _ => {}
            }
        }
    }

    /// Cancels a season ticket, and keeps its codes for the gates.
    async fn cancel(&self, order: Id) -> anyhow::Result<()> {
        for event in &self.shop.events {
            let codes = self.shop.codes(*event, order).await?;
            self.tally()
                .dead_codes
                .entry(*event)
                .or_default()
                .extend(codes);
        }
        let cancelled = self.shop.cancel(order).await?;
        ensure!(
            cancelled.is_ok(),
            "a cancellation was rejected: {cancelled:?}"
        );
        self.tally().cancelled.insert(order);
        Ok(())
    }
}

//! Simulates the buyers of season tickets. Most pay, at the provider or at the shop. Some first abandon a hold, lose
//! one event's hold before they pay, submit twice, or cancel.
//!
//! A season ticket has the same seats in several events, and is sold only if its hold in each of them is still valid.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::ensure;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::hold_line::Line;
use onsale_units::lock;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep};

use super::shop::Shop;
use crate::audit::ConfirmedOrder;
use crate::demo::HOLD_TTL_S;
use crate::demo::ledger::BuyerRecord;
use crate::demo::queue::Admitted;
use crate::load::Run;
use crate::load::call::Id;
use crate::load::unary::runs;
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
    pub shop: Shop,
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
    pub fn new(shop: Shop, seats: Vec<Seat>) -> Crowd {
        Crowd {
            record: BuyerRecord::default(),
            shop,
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
        loop {
            sleep(PAUSE.mul_f64(rng.random_range(0.5..1.5))).await;
            let permit = self.permits.acquire().await?;
            if self.sold() == self.for_sale() {
                return Ok(());
            }
            let is_open = self.sold() < self.stop_at.load(Ordering::Relaxed);
            let choice = is_open.then(|| self.choose_seats(party_size(&visitor.visitor).into(), &mut rng));
            let Some(line) = choice.flatten() else {
                continue;
            };
            let ttl_s = if behaviour == Behaviour::WalksAway { WALK_AWAY_TTL_S } else { HOLD_TTL_S };
            let (hold, start) = (self.shop.id(), Instant::now());
            let held = match self.shop.hold(hold, &visitor, line, ttl_s).await? {
                Ok(held) => held,
                Err(reason) if reason == pb::RejectionReason::PassExpired as u16 => return Ok(()),
                Err(reason) if reason == pb::RejectionReason::HoldExpired as u16 => {
                    // A short hold may end before a slow machine has answered.
                    behaviour = Behaviour::Normal;
                    continue;
                }
                Err(_) => continue,
            };
            self.record.stats().record_hold(start.elapsed(), Instant::now());
            let seats = runs(&held.seats);
            self.paying().extend(seats_of(&seats));
            let has_ticket = self.buy(hold, &held, behaviour, permit, &mut rng).await?;
            seats_of(&seats).for_each(|seat| _ = self.paying().remove(&seat));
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
    fn choose_seats(&self, quantity: u32, rng: &mut StdRng) -> Option<Line> {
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
            return Some(Line::BestAvailable(pb::BestAvailable { quantity, ..Default::default() }));
        }
        let chosen = available[rng.random_range(0..available.len())..].iter();
        let seats = chosen
            .take(quantity as usize)
            .map(|(section, seat)| pb::SeatRef { section: u32::from(*section), seat: *seat });
        let seats = seats.collect();
        Some(Line::Seats(pb::ChosenSeats { seats, ..Default::default() }))
    }

    /// Pays for a hold or abandons it. Returns whether the buyer ends up with a season ticket.
    async fn buy(
        &self,
        hold: Id,
        held: &pb::HoldSeasonResponse,
        behaviour: Behaviour,
        permit: SemaphorePermit<'_>,
        rng: &mut StdRng,
    ) -> anyhow::Result<bool> {
        let shop = &self.shop;
        if behaviour == Behaviour::WalksAway {
            drop(permit);
            self.tally().walked_away += 1;
            sleep(Duration::from_secs(WALK_AWAY_TTL_S.into())).await;
            return Ok(false);
        }
        let order = shop.id();
        let event = shop.events[rng.random_range(0..shop.events.len())];
        let maybe_lose_hold = async {
            if behaviour == Behaviour::LosesAHold {
                let _released = shop.release_in(event, hold).await?;
            }
            anyhow::Ok(())
        };
        let is_bought = if rng.random_bool(SHOP_PAYMENT_SHARE) {
            maybe_lose_hold.await?;
            self.pay_the_shop(hold, held, order, behaviour).await?
        } else {
            let leave_shop = async {
                drop(permit);
                maybe_lose_hold.await
            };
            self.pay_the_provider(held, order, behaviour, leave_shop).await?
        };
        self.tally().submitted_twice += u64::from(behaviour == Behaviour::SubmitsTwice);
        if !is_bought {
            self.tally().refused.insert(order);
            let _released = shop.release(hold).await?;
            return Ok(false);
        }
        ensure!(behaviour != Behaviour::LosesAHold, "a season ticket was sold without one of its holds");
        if behaviour == Behaviour::Cancels {
            self.cancel(order).await?;
            return Ok(false);
        }
        let seats = runs(&held.seats);
        self.tally().totals.insert(order, held.total);
        self.record.stats().record_order(ConfirmedOrder { order, seats }, Instant::now());
        Ok(true)
    }

    async fn pay_the_shop(
        &self,
        hold: Id,
        held: &pb::HoldSeasonResponse,
        order: Id,
        behaviour: Behaviour,
    ) -> anyhow::Result<bool> {
        let bought = self.shop.confirm(hold, order).await?;
        if behaviour == Behaviour::SubmitsTwice {
            let second = self.shop.confirm(hold, order).await?;
            ensure!(second == bought, "one idempotency key got two different responses: {bought:?}, {second:?}");
        }
        let seats_differ = bought.as_ref().is_ok_and(|bought| bought.seats != held.seats);
        ensure!(!seats_differ, "the seats sold differ from the seats held");
        Ok(bought.is_ok())
    }

    /// Runs `meanwhile` while the buyer is on the provider's page. After that, the shop only polls the payment.
    async fn pay_the_provider(
        &self,
        held: &pb::HoldSeasonResponse,
        order: Id,
        behaviour: Behaviour,
        meanwhile: impl Future<Output = anyhow::Result<()>>,
    ) -> anyhow::Result<bool> {
        let Ok(payment) = self.shop.start_payment(held, order).await? else {
            return Ok(false);
        };
        ensure!(payment.amount == held.total, "the payment amount is {}, expected {}", payment.amount, held.total);
        if behaviour == Behaviour::SubmitsTwice {
            let second = self.shop.start_payment(held, order).await?;
            let is_same = second.as_ref().is_ok_and(|it| it.started_at_ms == payment.started_at_ms);
            ensure!(is_same, "one idempotency key started two payments: {payment:?}, {second:?}");
        }
        meanwhile.await?;
        if !payment.url.is_empty() {
            api::run_blocking(move || provider::pay_on_page(&payment.url)).await?;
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

    /// Cancels a season ticket, and keeps its codes to check that the gates reject them.
    async fn cancel(&self, order: Id) -> anyhow::Result<()> {
        for event in &self.shop.events {
            let codes = self.shop.codes(*event, order).await?;
            let mut tally = self.tally();
            tally.void_codes.entry(*event).or_default().extend(codes);
        }
        let cancelled = self.shop.cancel(order).await?;
        ensure!(cancelled.is_ok(), "a cancellation was rejected: {cancelled:?}");
        self.tally().cancelled.insert(order);
        Ok(())
    }
}

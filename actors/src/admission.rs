//! The admission actor, which runs on a sale's leader and admits visitors from the waiting room.
//!
//! Four times a second it samples the sale, asks `onsale_core::waiting_room::pace` how many visitors to admit, applies
//! the operator's rate limit and proposes `ReleaseVisitors`. It has no durable state: after a failover, its successor
//! resumes at the rate recorded in the room, without a burst. It proposes nothing while the node's [`HaltSwitch`] is
//! set.

mod payments;

use std::num::NonZeroU32;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use governor::middleware::NoOpMiddleware;
use governor::state::{InMemoryState, NotKeyed};
use governor::{Quota, RateLimiter};
use onsale_core::waiting_room::pace::{AdmissionPacer, LoadSample};
use onsale_domain::command::{Command, Request};
use onsale_units::lock;
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, ActorStatus, SpawnErr};
use tokio::time::{Instant, interval};

use self::payments::PaymentCeiling;
use crate::calls::Calls;
use crate::clock::Clock;
use crate::codec::record;
use crate::leader_task::LeaderTask;
use crate::metrics::SaleMetrics;
use crate::payment_worker::ProvidersSlot;
use crate::sale::{RoomSample, RoomView, SaleHandle};

const TICK_INTERVAL: Duration = Duration::from_millis(250);
/// How long to wait for the outcome of `ReleaseVisitors`. The next tick recomputes the number to admit.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

/// A shared switch that stops all admission on a node while visitors could not use their passes. It is not replicated.
#[derive(Clone, Debug, Default)]
pub struct HaltSwitch(Arc<AtomicBool>);

impl HaltSwitch {
    pub fn set(&self, is_on: bool) {
        self.0.store(is_on, Ordering::Relaxed);
    }

    fn is_on(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// The admission rates of a sale, published for reporting. All rates are per 1,000 seconds.
#[derive(Debug, Default)]
pub struct AdmissionRates {
    is_running: AtomicBool,
    is_halted: AtomicBool,
    /// The target rate. It is 0 if this node does not run admission, or deliberately admits nobody.
    target: AtomicU64,
    /// The rate of passes that the sale can serve, or 0 if unknown.
    capacity: AtomicU64,
    /// This rate and the next two are averaged over the last few seconds.
    joined: AtomicU64,
    released: AtomicU64,
    sold: AtomicU64,
    /// The current actor's counter; see [`AdmissionRates::pending_ticks`].
    ticks_due: Mutex<Arc<AtomicU64>>,
}

impl AdmissionRates {
    /// Returns whether an admission actor is running on this node and has sampled the sale.
    pub fn is_controller_running(&self) -> bool {
        self.is_running.load(Ordering::Relaxed)
    }

    /// Returns whether the last tick admitted nobody because of the node's [`HaltSwitch`].
    pub fn is_halted(&self) -> bool {
        self.is_halted.load(Ordering::Relaxed)
    }

    pub fn target_per_1000_s(&self) -> u64 {
        self.target.load(Ordering::Relaxed)
    }

    pub fn capacity_per_1000_s(&self) -> Option<u64> {
        Some(self.capacity.load(Ordering::Relaxed)).filter(|capacity| *capacity > 0)
    }

    pub fn joined_per_1000_s(&self) -> u64 {
        self.joined.load(Ordering::Relaxed)
    }

    pub fn released_per_1000_s(&self) -> u64 {
        self.released.load(Ordering::Relaxed)
    }

    pub fn sold_per_1000_s(&self) -> u64 {
        self.sold.load(Ordering::Relaxed)
    }

    /// Returns the number of ticks that became due since the current one began. They are coalesced into one.
    pub fn pending_ticks(&self) -> u64 {
        lock(&self.ticks_due).load(Ordering::Relaxed)
    }

    /// Installs a new counter, because the previous actor's timer may still increment the old one.
    fn reset_ticks(&self) -> Arc<AtomicU64> {
        let mut counter = lock(&self.ticks_due);
        *counter = Arc::default();
        Arc::clone(&counter)
    }

    fn publish_pace(&self, pace: &AdmissionPacer, is_halted: bool) {
        self.is_halted.store(is_halted, Ordering::Relaxed);
        self.is_running.store(true, Ordering::Relaxed);
        self.target.store(pace.effective_rate(), Ordering::Relaxed);
        self.capacity.store(pace.capacity().unwrap_or(0), Ordering::Relaxed);
    }

    fn publish_rates(&self, rates: &Rates) {
        let gauges = [&self.joined, &self.released, &self.sold];
        for (gauge, rate) in gauges.into_iter().zip(rates.averages) {
            gauge.store(rate, Ordering::Relaxed);
        }
    }

    fn reset(&self) {
        self.is_running.store(false, Ordering::Relaxed);
        self.is_halted.store(false, Ordering::Relaxed);
        for gauge in [&self.target, &self.capacity, &self.joined, &self.released, &self.sold] {
            gauge.store(0, Ordering::Relaxed);
        }
        self.reset_ticks();
    }
}

/// Moving averages of the rates at which visitors join, visitors are admitted and tickets are sold.
#[derive(Default)]
struct Rates {
    /// The three totals at the previous update.
    last: Option<[u64; 3]>,
    /// Per 1,000 seconds.
    averages: [u64; 3],
}

/// The time constant of the moving averages.
const SMOOTHING: Duration = Duration::from_secs(3);

impl Rates {
    fn update(&mut self, counts: [u64; 3], elapsed: Duration) {
        let Some(last) = self.last.replace(counts) else {
            return;
        };
        let elapsed_us = u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX).max(1);
        // After a 250 ms tick, the new rate weighs 250 / 3,000, or 83 thousandths. The factor 10⁹ below converts a
        // count per microsecond to a count per 1,000 seconds.
        let weight = thousandths(elapsed, SMOOTHING);
        for ((average, count), last) in self.averages.iter_mut().zip(counts).zip(last) {
            let rate = count.saturating_sub(last).saturating_mul(1_000_000_000) / elapsed_us;
            *average = (*average * (1000 - weight) + rate * weight) / 1000;
        }
    }
}

struct Admission;

struct State {
    sale: SaleHandle,
    clock: Arc<dyn Clock>,
    metrics: Arc<SaleMetrics>,
    halt: HaltSwitch,
    pace: Option<AdmissionPacer>,
    throttle: Throttle,
    payments: PaymentCeiling,
    rates: Rates,
    last_tick: Instant,
    ticks_due: Arc<AtomicU64>,
}

struct Tick;

/// Starts the admission actor on a sale's leader. The actor stops itself when leadership is lost.
pub(crate) async fn spawn(
    sale: SaleHandle,
    clock: Arc<dyn Clock>,
    metrics: Arc<SaleMetrics>,
    halt: HaltSwitch,
    providers: ProvidersSlot,
    supervisor: ActorCell,
) -> Result<(), SpawnErr> {
    let state = State {
        throttle: Throttle::new(None, &clock),
        payments: PaymentCeiling::new(providers),
        ticks_due: sale.admission_rates().reset_ticks(),
        sale,
        clock,
        metrics,
        halt,
        pace: None,
        rates: Rates::default(),
        last_tick: Instant::now(),
    };
    Actor::spawn_linked(None, Admission, state, supervisor).await?;
    Ok(())
}

impl Actor for Admission {
    type Msg = Tick;
    type State = State;
    type Arguments = State;

    async fn pre_start(&self, this: ActorRef<Tick>, state: State) -> Result<State, ActorProcessingErr> {
        tokio::spawn(tick(this, Arc::clone(&state.ticks_due)));
        Ok(state)
    }

    async fn handle(&self, this: ActorRef<Tick>, _: Tick, state: &mut State) -> Result<(), ActorProcessingErr> {
        state.ticks_due.store(0, Ordering::Relaxed);
        let started = Instant::now();
        match state.sale.sample_room().await {
            Ok(Some(sample)) => {
                state.admit(sample).await;
                state.metrics.observe_admission(started.elapsed());
            }
            // The sale has lost leadership, is frozen, or has left this node.
            Ok(None) | Err(_) => this.stop(None),
        }
        Ok(())
    }

    async fn post_stop(&self, _: ActorRef<Tick>, state: &mut State) -> Result<(), ActorProcessingErr> {
        state.sale.admission_rates().reset();
        state.sale.shared.leader_tasks.mark_stopped(LeaderTask::Admission);
        Ok(())
    }
}

/// Sends ticks until the actor stops. Its mailbox is unbounded, so while one tick is queued, others are only counted.
async fn tick(admission: ActorRef<Tick>, ticks_due: Arc<AtomicU64>) {
    let mut timer = interval(TICK_INTERVAL);
    // An interval's first tick completes immediately.
    timer.tick().await;
    loop {
        timer.tick().await;
        let is_first = ticks_due.fetch_add(1, Ordering::Relaxed) == 0;
        let has_stopped = matches!(admission.get_status(), ActorStatus::Stopping | ActorStatus::Stopped);
        if has_stopped || (is_first && admission.send_message(Tick).is_err()) {
            return;
        }
    }
}

impl State {
    /// Decides how many visitors to admit in this tick, publishes the rates, and proposes the admission.
    async fn admit(&mut self, sample: RoomSample) {
        let RoomSample { room, recent_rate, recently_admitted, plan, load } = sample;
        // The lower of the operator's limit and the payment providers' limit applies.
        let mut ceilings = plan.ceilings;
        let provider_limit = self.payments.per_minute(&self.sale, &room).await;
        ceilings.per_minute = ceilings.per_minute.into_iter().chain(provider_limit).min();
        let unwanted = self.unwanted_tickets(&room, plan.pass_tickets).await;
        let pace = self.pace.get_or_insert_with(|| AdmissionPacer::new(ceilings).resume(recent_rate));
        pace.set_ceilings(ceilings);
        pace.set_unwanted_tickets(unwanted.unwrap_or(0));
        self.throttle.set(plan.ceilings.per_minute, &self.clock);
        // In these counters, `released` is the total admitted, and `active` is how many admitted visitors have yet to
        // use their pass to hold seats.
        let census = room.census;
        let elapsed = self.last_tick.elapsed();
        self.last_tick = Instant::now();
        let input = LoadSample {
            at_ms: room.now_ms.max(self.clock.now_ms()),
            waiting: census.waiting,
            released: census.released,
            active: census.active,
            used: &load.used,
            uses: load.uses,
            tickets: load.tickets,
            // Available seats do not count if they are too few for every waiting party.
            free: if room.finds_enough { room.free.into() } else { 0 },
            busy: thousandths(load.busy, elapsed),
            hold_p99_ms: load.hold_p99_ms,
            pass_ttl_ms: plan.pass_ttl_ms,
            pass_tickets: plan.pass_tickets,
            let_in_lately: recently_admitted,
        };
        let is_halted = self.halt.is_on();
        // `up_to` is the total that should have been admitted by now. During a halt, the pacer accrues no allowance, so
        // that no burst follows.
        let up_to = if is_halted {
            pace.sample_while_paused(&input);
            census.released
        } else {
            pace.sample(&input)
        };
        self.sale.admission_rates().publish_pace(pace, is_halted);
        let counts = [census.joined, census.released, room.sold.into()];
        self.rates.update(counts, elapsed);
        self.sale.admission_rates().publish_rates(&self.rates);
        if room.is_paused || !room.is_admitting() {
            return;
        }
        let allowed = self.throttle.acquire(up_to.saturating_sub(census.released));
        if allowed > 0 {
            self.release(census.released + allowed).await;
        }
    }

    /// Returns `WaitingRoom::unwanted_tickets`. It reads every pass, so it runs only while few tickets are left.
    async fn unwanted_tickets(&self, room: &RoomView, pass_tickets: u16) -> Option<u64> {
        let promised = room.census.active * u64::from(pass_tickets);
        if room.census.waiting == 0 || !(1..2 * promised).contains(&u64::from(room.free)) {
            return None;
        }
        let read = |sale: &onsale_domain::Sale, now_ms| Some(sale.room()?.unwanted_tickets(now_ms));
        self.sale.read_as_leader(read).await.ok()??
    }

    async fn release(&self, up_to: u64) {
        let request = Request::internal(Command::ReleaseVisitors { up_to });
        let mut records = Vec::new();
        if record::encode(&request, &mut records).is_err() {
            return;
        }
        let deadline = Instant::now() + RELEASE_TIMEOUT;
        let (release, reply) = Calls::one(records.into(), deadline);
        if self.sale.submit(release).is_ok() {
            // The outcome does not matter, because the next tick reads how many were admitted.
            reply.wait_until(deadline).await;
        }
    }
}

fn thousandths(part: Duration, whole: Duration) -> u64 {
    let micros = |duration: Duration| u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
    (micros(part).saturating_mul(1000) / micros(whole).max(1)).min(1000)
}

/// A token bucket on the node's clock that enforces the operator's rate limit.
struct Throttle {
    per_minute: Option<u32>,
    limiter: Option<Limiter>,
    /// The last clock reading. If the clock is stepped back, the limiter must be rebuilt, or it would stall.
    read_ms: u64,
}

type Limiter = RateLimiter<NotKeyed, InMemoryState, LimiterClock, NoOpMiddleware<Duration>>;

#[derive(Clone)]
struct LimiterClock(Arc<dyn Clock>);

impl governor::clock::Clock for LimiterClock {
    type Instant = Duration;

    fn now(&self) -> Duration {
        Duration::from_millis(self.0.now_ms())
    }
}

/// The burst size is one tick's share of the rate.
const TICKS_PER_MINUTE: u32 = 240;

impl Throttle {
    fn new(per_minute: Option<u32>, clock: &Arc<dyn Clock>) -> Throttle {
        let limiter = per_minute.and_then(NonZeroU32::new).map(|rate| {
            // Add one for the fraction: 600 per minute is 2.5 per tick, which needs a burst of 3.
            let burst = NonZeroU32::MIN.saturating_add(rate.get() / TICKS_PER_MINUTE);
            let quota = Quota::per_minute(rate).allow_burst(burst);
            let limiter = RateLimiter::direct_with_clock(quota, LimiterClock(Arc::clone(clock)));
            // Start empty, because the previous leader may have just used the burst.
            while limiter.check().is_ok() {}
            limiter
        });
        Throttle { per_minute, limiter, read_ms: clock.now_ms() }
    }

    fn set(&mut self, per_minute: Option<u32>, clock: &Arc<dyn Clock>) {
        let before_ms = std::mem::replace(&mut self.read_ms, clock.now_ms());
        if self.per_minute != per_minute || self.read_ms < before_ms {
            *self = Throttle::new(per_minute, clock);
        }
    }

    /// Takes up to `wanted` tokens, and returns how many it got.
    fn acquire(&self, wanted: u64) -> u64 {
        match (&self.limiter, self.per_minute) {
            (Some(limiter), _) => (0..wanted).take_while(|_| limiter.check().is_ok()).count() as u64,
            // A limit of 0 has no limiter, and admits nobody.
            (None, Some(_)) => 0,
            (None, None) => wanted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct ManualClock(AtomicU64);

    impl Clock for ManualClock {
        fn now_ms(&self) -> u64 {
            self.0.load(Ordering::Relaxed)
        }
    }

    #[test]
    fn throttle_starts_empty_and_enforces_the_limit() {
        let manual = Arc::new(ManualClock(AtomicU64::new(1_700_000_000_000)));
        let clock: Arc<dyn Clock> = Arc::clone(&manual) as _;
        let mut throttle = Throttle::new(Some(600), &clock);
        assert_eq!(throttle.acquire(100), 0);
        let mut admitted = 0;
        for _ in 0..240 {
            manual.0.fetch_add(250, Ordering::Relaxed);
            admitted += throttle.acquire(1_000);
        }
        assert!((598..=603).contains(&admitted), "{admitted} in a minute");
        throttle.set(Some(0), &clock);
        assert_eq!(throttle.acquire(5), 0, "a limit of 0 admits nobody");
        throttle.set(None, &clock);
        assert_eq!(throttle.acquire(5), 5);
    }
}

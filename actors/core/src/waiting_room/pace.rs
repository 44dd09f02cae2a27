//! The feedback controller that decides how fast the waiting room admits visitors.
//!
//! Within the operator's ceilings, three things limit the rate:
//!
//! 1. **Capacity.** Each sample has the number of passes used and the utilisation of the sale's busiest part. Their
//!    ratio estimates capacity long before anything is overloaded. The rate targets `BUSY_TARGET` of it, scaled up for
//!    the visitors who never use their pass.
//! 2. **Supply.** The tickets that admitted visitors are expected to take may exceed those available only slightly, to
//!    allow for some finding nothing they like. Until enough visitors have had time to choose, all who are still
//!    choosing count as buyers. At first only bots have bought, and a person who is choosing looks like a no-show.
//!    Tickets that presumed no-shows could still take go to others only in steps: see `tickets_to_promise`.
//! 3. **Latency.** The rate grows by at most 50% per second, and falls by 20% per second while holds are too slow.
//!
//! The controller uses no clock, floats or randomness. The leader's admission task samples about four times per second,
//! and stops the controller's time while visitors cannot use their passes (`AdmissionPacer::sample_while_paused`).
//! After a failover, the new leader resumes at the room's recent rate without a burst, and relearns its estimates.

mod presence;

use presence::{ONE, ShowUpEstimator};

/// The fixed-point unit. Rates and fractions in this file are in thousandths.
const WHOLE: u64 = 1000;

/// The target utilisation.
const BUSY_TARGET: u64 = 965;

/// Below this utilisation, the capacity estimate is too noisy to use.
const BUSY_MIN: u64 = 5;

/// The first estimates of capacity rest on few holds, beside other work such as the draw or a failover's backlog. For
/// this long, later samples correct them at once, and the rate follows.
const WARM_UP_MS: u64 = 2_000;

/// The initial and minimum rates, in thousandths of a visitor per second.
const RATE_INITIAL: u64 = 50_000;
const RATE_MIN: u64 = 1_000;

/// The factors per second by which the rate grows, or falls when holds are slow.
const GROWTH: u64 = 1_500;
const FALL: u64 = 800;

/// Admissions may exceed supply by what the sale serves in this time, plus `EXCESS_TICKETS`. Otherwise the last seats
/// would be offered to one visitor at a time.
const EXCESS_MS: u64 = 2_000;
const EXCESS_TICKETS: u64 = 10;
/// Caps that excess, in thousandths of the passes used. A fast sale could otherwise admit everyone within `EXCESS_MS`,
/// and the quickest would win.
const EXCESS_SHARE_MAX: u64 = 10;

/// The step of `tickets_to_promise`, in thousandths of all tickets, and its minimum.
const STEP_SHARE: u64 = 80;
const STEP_MIN: u64 = 100;

/// A visitor's expected time to choose seats, in thousandths of the pass's lifetime.
const CHOOSING_SHARE: u64 = 200;
const CHOOSING_MAX_MS: u64 = 300_000;
/// The number of purchases after which their mean size is used as a prediction.
const USES_TYPICAL: u64 = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AdmissionLimits {
    pub per_minute: Option<u32>,
    /// The maximum number of visitors with an unused pass.
    pub max_active: Option<u32>,
    /// The maximum 99th-percentile latency of holds.
    pub hold_ms: u32,
}

impl Default for AdmissionLimits {
    fn default() -> AdmissionLimits {
        AdmissionLimits { per_minute: None, max_active: None, hold_ms: 250 }
    }
}

/// One measurement of the sale. Counters are cumulative.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LoadSample<'a> {
    pub at_ms: u64,
    pub waiting: u64,
    pub released: u64,
    /// The number of visitors with an unused pass.
    pub active: u64,
    /// The admission time of each visitor who has used their pass since the last sample.
    pub used: &'a [u64],
    /// The number of passes used, and of tickets taken with them.
    pub uses: u64,
    pub tickets: u64,
    pub free: u64,
    /// The utilisation of the sale's busiest part since the last sample, in thousandths.
    pub busy: u64,
    /// The latency of holds since the last sample, or 0 if there were none.
    pub hold_p99_ms: u32,
    /// The lifetime of a pass, and the number of tickets that it covers.
    pub pass_ttl_ms: u32,
    pub pass_tickets: u16,
    /// The number of visitors who were admitted within the last `choosing_ms`.
    pub let_in_lately: u64,
}

/// Returns how long a newly admitted visitor is expected to need to choose seats.
pub fn choosing_ms(pass_ttl_ms: u32) -> u64 {
    ratio(pass_ttl_ms.into(), CHOOSING_SHARE, WHOLE).min(CHOOSING_MAX_MS)
}

impl LoadSample<'_> {
    fn choosing_ms(&self) -> u64 {
        choosing_ms(self.pass_ttl_ms)
    }
}

#[derive(Clone, Debug)]
pub struct AdmissionPacer {
    ceilings: AdmissionLimits,
    rate: u64,
    capacity: u64,
    /// The time and the pass uses on which `capacity` rests.
    measured_ms: u64,
    measured_uses: u64,
    /// The rate before the first estimate of capacity, to which it may return during the warm-up.
    unmeasured_rate: u64,
    unwanted_tickets: u64,
    effective_rate: u64,
    /// Admissions that have accrued but not been used, in thousandths of a visitor.
    credit: u64,
    /// Estimates how many unused passes will still be used.
    show_ups: ShowUpEstimator,
    /// The time and `released` count of the last sample.
    last: Option<(u64, u64)>,
    /// The time of the first sample. Earlier passes are not tracked.
    began_ms: u64,
    /// When the controller first observed an admission.
    first_release_ms: Option<u64>,
    was_paused: bool,
}

impl AdmissionPacer {
    pub fn new(ceilings: AdmissionLimits) -> AdmissionPacer {
        AdmissionPacer {
            ceilings,
            rate: RATE_INITIAL,
            capacity: 0,
            measured_ms: 0,
            measured_uses: 0,
            unmeasured_rate: 0,
            unwanted_tickets: 0,
            effective_rate: 0,
            credit: 0,
            show_ups: ShowUpEstimator::default(),
            last: None,
            began_ms: 0,
            first_release_ms: None,
            was_paused: false,
        }
    }

    /// Starts from the previous leader's rate, in thousandths of a visitor per second.
    pub fn resume(mut self, rate: u64) -> AdmissionPacer {
        self.rate = self.rate.max(rate);
        self
    }

    pub fn set_ceilings(&mut self, ceilings: AdmissionLimits) {
        self.ceilings = ceilings;
    }

    /// Passes on `WaitingRoom::unwanted_tickets`.
    pub fn set_unwanted_tickets(&mut self, tickets: u64) {
        self.unwanted_tickets = tickets;
    }

    /// Returns the current rate limit, in thousandths of a visitor per second.
    pub fn rate(&self) -> u64 {
        self.rate
    }

    /// Returns the effective rate: `rate`, or less if few visitors or tickets are left. It is 0 until the second
    /// sample.
    pub fn effective_rate(&self) -> u64 {
        self.effective_rate
    }

    /// Returns the estimated capacity, in thousandths of a pass per second, if there is an estimate yet.
    pub fn capacity(&self) -> Option<u64> {
        (self.capacity > 0).then_some(self.capacity)
    }

    /// Processes a sample, and returns the cumulative number of visitors to admit: see `WaitingRoom::admit_up_to`.
    pub fn sample(&mut self, sample: &LoadSample<'_>) -> u64 {
        self.show_ups.set_choosing_time(sample.choosing_ms());
        self.show_ups.advance(sample.at_ms);
        if self.was_paused {
            self.show_ups.drop_interrupted(sample.pass_ttl_ms);
        }
        for admitted_ms in sample.used {
            self.show_ups.use_pass(*admitted_ms);
        }
        let Some((last_ms, last_released)) = self.last.replace((sample.at_ms, sample.released)) else {
            self.began_ms = sample.at_ms;
            return sample.released;
        };
        self.show_ups.record_admitted(sample.released.saturating_sub(last_released));
        if sample.released > last_released {
            self.first_release_ms.get_or_insert(sample.at_ms);
        }
        let elapsed_ms = sample.at_ms.saturating_sub(last_ms);
        if elapsed_ms == 0 {
            return sample.released;
        }
        self.measure(sample, elapsed_ms);
        self.adjust_rate(sample, elapsed_ms);
        let earned = ratio(self.rate, elapsed_ms, 1000);
        // Cap the credit at about one second's worth, to limit bursts.
        self.credit = self.credit.saturating_add(earned).min(self.rate.saturating_add(WHOLE));
        let limit = sample.waiting.min(self.headroom(sample));
        let limit_rate = ratio(limit.saturating_mul(WHOLE), 1000, elapsed_ms);
        self.effective_rate = self.rate.min(limit_rate);
        let admitted = ratio(self.credit, 1, WHOLE).min(limit);
        self.credit = self.credit.saturating_sub(admitted.saturating_mul(WHOLE));
        sample.released.saturating_add(admitted)
    }

    /// Processes a sample taken while visitors cannot see their turn or use their passes. No credit accrues, the rate
    /// stays the same, and the time does not count towards no-shows.
    pub fn sample_while_paused(&mut self, sample: &LoadSample<'_>) {
        let now = (sample.at_ms, sample.released);
        if self.last.is_none() {
            self.began_ms = sample.at_ms;
        }
        let (last_ms, last_released) = self.last.replace(now).unwrap_or(now);
        // The admissions decided at the previous sample appear only in this one.
        if sample.released > last_released {
            self.show_ups.record_admitted(sample.released.saturating_sub(last_released));
            self.first_release_ms.get_or_insert(last_ms);
        }
        for admitted_ms in sample.used {
            self.show_ups.use_pass(*admitted_ms);
        }
        self.show_ups.skip_time(sample.at_ms);
        self.show_ups.drop_interrupted(sample.pass_ttl_ms);
        // Move the reference times forward, as if the pause had not happened.
        let paused_ms = sample.at_ms.saturating_sub(last_ms);
        self.began_ms = self.began_ms.saturating_add(paused_ms);
        self.first_release_ms = self.first_release_ms.map(|ms| ms.saturating_add(paused_ms));
        (self.credit, self.effective_rate, self.was_paused) = (0, 0, true);
    }

    /// Updates the capacity estimate from throughput and utilisation.
    fn measure(&mut self, sample: &LoadSample<'_>, elapsed_ms: u64) {
        let used = sample.used.len() as u64;
        if sample.busy < BUSY_MIN || used == 0 {
            return;
        }
        // For example, 100 passes per second at 25% utilisation suggest a capacity of 400.
        let rate = ratio(used.saturating_mul(WHOLE), 1000, elapsed_ms);
        let capacity = ratio(rate, WHOLE, sample.busy);
        if self.measured_uses == 0 {
            self.unmeasured_rate = self.rate;
        }
        self.measured_uses = self.measured_uses.saturating_add(used);
        // The sample's weight in the estimate, in ten-thousandths.
        let share = if self.measured_ms < WARM_UP_MS {
            ratio(used, 10_000, self.measured_uses)
        } else {
            self.unmeasured_rate = 0;
            // Samples are noisy, so use a moving average in which one second has a weight of a tenth.
            elapsed_ms.min(1000)
        };
        self.measured_ms = self.measured_ms.saturating_add(elapsed_ms);
        let old = self.capacity.saturating_mul(10_000_u64.saturating_sub(share));
        let sum = old.saturating_add(capacity.saturating_mul(share));
        self.capacity = ratio(sum, 1, 10_000);
    }

    fn adjust_rate(&mut self, sample: &LoadSample<'_>, elapsed_ms: u64) {
        let grown = scaled(self.rate, GROWTH, elapsed_ms).max(self.unmeasured_rate);
        let fallen = scaled(self.rate, FALL, elapsed_ms);
        // A capacity of 400 per second targets 386. If half of the visitors use their pass, admit 772.
        let target = match self.capacity {
            0 => grown,
            capacity => ratio(ratio(capacity, BUSY_TARGET, WHOLE), ONE, self.turnout()),
        };
        let ceiling = self.ceilings.per_minute.map_or(u64::MAX, |per_minute| ratio(u64::from(per_minute), WHOLE, 60));
        self.rate = if sample.hold_p99_ms > self.ceilings.hold_ms {
            self.unmeasured_rate = 0;
            fallen
        } else {
            grown.min(target)
        }
        .max(RATE_MIN)
        .min(ceiling);
    }

    /// Returns how many more visitors the ticket supply and the operator's ceiling allow.
    fn headroom(&self, sample: &LoadSample<'_>) -> u64 {
        let by_operator =
            self.ceilings.max_active.map_or(u64::MAX, |limit| u64::from(limit).saturating_sub(sample.active));
        if sample.free == 0 {
            return 0;
        }
        // Work out how many more purchases would sell out, and how many admissions yield that many.
        let ticket_budget = sample.free.saturating_add(EXCESS_TICKETS);
        if !self.show_ups.covers_choosing_time() {
            // The no-show rate is not known yet, so assume that everyone who is still choosing will buy.
            let passes = self.choosers_for(ticket_budget, sample);
            return by_operator.min(passes.saturating_sub(self.still_choosing(sample)));
        }
        // The estimate does not know about expired passes, so cap it by the actual number of unused ones.
        let expected = self.show_ups.expected().min(sample.active);
        let ticket_budget = ticket_budget.min(tickets_to_promise(sample, sample.active.saturating_sub(expected)));
        // A budget of 200 tickets at 2 per purchase allows 100 purchases. Ignoring the excess, if admitted visitors are
        // expected to make 40 and the turnout is 50%, the other 60 need 120 admissions.
        let passes = match sample.uses {
            0 => ticket_budget,
            uses => ratio(ticket_budget, uses, sample.tickets.max(1)),
        };
        let excess = ratio(self.capacity, EXCESS_MS, WHOLE.saturating_mul(1000));
        let excess = excess.min(ratio(sample.uses, EXCESS_SHARE_MAX, WHOLE));
        let more = passes.saturating_add(excess).saturating_sub(expected);
        by_operator.min(ratio(more, ONE, self.turnout()))
    }

    /// Returns how many visitors may choose from some tickets. Each counts with a full pass, less what their party does
    /// not want, until the mean purchase is known and the first visitors have had their time to choose.
    fn choosers_for(&self, tickets: u64, sample: &LoadSample<'_>) -> u64 {
        let since_ms = sample.at_ms.saturating_sub(self.first_release_ms.unwrap_or(sample.at_ms));
        if sample.uses >= USES_TYPICAL && since_ms >= sample.choosing_ms() {
            tickets.div_ceil(sample.tickets.div_ceil(sample.uses).max(1))
        } else {
            tickets.saturating_add(self.unwanted_tickets).div_ceil(sample.pass_tickets.max(1).into())
        }
    }

    /// Returns how many visitors with an unused pass may still be choosing.
    fn still_choosing(&self, sample: &LoadSample<'_>) -> u64 {
        if sample.at_ms >= self.began_ms.saturating_add(sample.choosing_ms()) {
            self.show_ups.choosing().min(sample.active)
        } else if self.was_paused {
            // `let_in_lately` uses log time, which kept running during the pause.
            sample.active
        } else {
            sample.active.min(sample.let_in_lately)
        }
    }

    /// Returns the share of visitors who use their pass, in millionths. Assumes all of them until there is an estimate.
    fn turnout(&self) -> u64 {
        self.show_ups.share().unwrap_or(ONE)
    }
}

/// Returns how many tickets may be promised at once while `no_shows` passes are valid, but not expected to be used.
///
/// Bots can pose as no-shows, and then outrun the people who were admitted in their stead. The tickets that such passes
/// could take are therefore promised again only a step at a time.
fn tickets_to_promise(sample: &LoadSample<'_>, no_shows: u64) -> u64 {
    let claimed = no_shows.saturating_mul(sample.pass_tickets.into());
    let step = ratio(sample.tickets.saturating_add(sample.free), STEP_SHARE, WHOLE).max(STEP_MIN);
    sample.free.saturating_add(EXCESS_TICKETS).saturating_sub(claimed).max(step)
}

/// Returns `value * numerator / denominator`, rounded down.
fn ratio(value: u64, numerator: u64, denominator: u64) -> u64 {
    let product = u128::from(value).saturating_mul(u128::from(numerator));
    let quotient = product.checked_div(u128::from(denominator)).unwrap_or(0);
    u64::try_from(quotient).unwrap_or(u64::MAX)
}

/// Scales `value` by `factor` thousandths per second. Linear interpolation is close enough between two samples.
fn scaled(value: u64, factor: u64, elapsed_ms: u64) -> u64 {
    let elapsed_ms = elapsed_ms.min(1000);
    let whole = WHOLE.saturating_mul(1000);
    let change = factor.abs_diff(WHOLE).saturating_mul(elapsed_ms);
    let scale = if factor >= WHOLE { whole.saturating_add(change) } else { whole.saturating_sub(change) };
    ratio(value, scale, whole)
}

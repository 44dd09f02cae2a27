//! Estimates how many admitted visitors will use their pass, and how soon.
//!
//! This is the Kaplan-Meier estimator (*Nonparametric Estimation from Incomplete Observations*, 1958), which also
//! learns from visitors whose outcome is still open. For each second since admission, it takes the fraction of unused
//! passes that stayed unused. The product is the no-show rate, however fast the admission rate grows.

use std::collections::VecDeque;

use super::ratio;

/// Shares are counted in millionths.
pub(super) const ONE: u64 = 1_000_000;

/// Visitors are tracked for this long after admission.
const SECONDS_MAX: usize = 1_800;

/// The number of used passes needed for an estimate.
const USES_MIN: u64 = 3;
/// Extra uses added as a safety margin, which doubles the estimate at 10 uses and adds a tenth at 100.
const USES_MARGIN: u64 = 10;

/// After this multiple of the mean delay, no more visitors are expected.
const DELAYS_ENOUGH: u64 = 3;

/// The time allowed for stragglers beyond `choosing_s`.
const STRAGGLING_S: u64 = 60;

/// How many more times the decline over the last third of the curve is assumed to repeat.
const EXTRAPOLATIONS: u32 = 5;

/// The curve ends at the first second with fewer observations than this.
const AT_RISK_MIN: u64 = 30;

/// The visitors who were admitted in the same second.
#[derive(Clone, Copy, Debug)]
struct Cohort {
    second: u64,
    admitted: u64,
    /// The passes used before the current second, and during it.
    used: u64,
    used_now: u64,
    /// The seconds during which its passes could not be used.
    paused_s: u64,
}

impl Cohort {
    /// Returns the seconds that its visitors have had to use their passes.
    fn waited(&self, now_second: u64) -> u64 {
        now_second.saturating_sub(self.second).saturating_sub(self.paused_s)
    }

    fn unused(&self) -> u64 {
        self.admitted.saturating_sub(self.used).saturating_sub(self.used_now)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct ShowUpEstimator {
    now_second: u64,
    cohorts: VecDeque<Cohort>,
    /// For each second since admission, the number of passes that were still unused at its start.
    at_risk: Vec<u64>,
    /// For each second since admission, the number of passes that were used during it.
    used: Vec<u64>,
    uses: u64,
    /// The survival curve: the share of passes that are still unused after 0, 1, 2, … seconds.
    survival: Vec<u64>,
    /// The time that a person may need between admission and placing a hold.
    choosing_s: u64,
}

impl ShowUpEstimator {
    pub(super) fn set_choosing_time(&mut self, choosing_ms: u64) {
        self.choosing_s = second(choosing_ms);
    }

    /// Returns whether the estimate covers the whole time to choose.
    pub(super) fn covers_choosing_time(&self) -> bool {
        self.survival.len().saturating_sub(1) as u64 >= self.choosing_s
    }

    /// Returns how many unused passes are younger than the time to choose.
    pub(super) fn choosing(&self) -> u64 {
        let newest = self.cohorts.iter().rev();
        let young = newest.take_while(|it| it.waited(self.now_second) <= self.choosing_s);
        young.map(Cohort::unused).sum()
    }

    pub(super) fn advance(&mut self, now_ms: u64) {
        let now = second(now_ms);
        if self.cohorts.is_empty() {
            self.now_second = self.now_second.max(now);
        }
        let elapsed = now.saturating_sub(self.now_second);
        if elapsed == 0 {
            return;
        }
        for _ in 0..elapsed.min(SECONDS_MAX as u64) {
            self.end_second();
        }
        self.now_second = now;
        self.estimate();
    }

    /// Advances the clock without counting the time towards any visitor's delay.
    pub(super) fn skip_time(&mut self, now_ms: u64) {
        let elapsed = second(now_ms).saturating_sub(self.now_second);
        self.now_second = self.now_second.saturating_add(elapsed);
        for cohort in &mut self.cohorts {
            cohort.paused_s = cohort.paused_s.saturating_add(elapsed);
        }
    }

    /// Drops cohorts whose passes expired after losing time to a pause, because their outcome cannot be known.
    pub(super) fn drop_interrupted(&mut self, pass_ttl_ms: u32) {
        let ended = self.now_second.saturating_sub(second(pass_ttl_ms.into()));
        self.cohorts.retain(|cohort| cohort.paused_s == 0 || cohort.second > ended);
    }

    /// Adds the current second's observations, which are now complete.
    fn end_second(&mut self) {
        for cohort in &mut self.cohorts {
            let waited = cohort.waited(self.now_second);
            let unused = cohort.admitted.saturating_sub(cohort.used);
            add(&mut self.at_risk, waited, unused);
            add(&mut self.used, waited, cohort.used_now);
            cohort.used = cohort.used.saturating_add(cohort.used_now);
            cohort.used_now = 0;
        }
        self.now_second = self.now_second.saturating_add(1);
        while let Some(oldest) = self.cohorts.front()
            && self.now_second.saturating_sub(oldest.second) >= SECONDS_MAX as u64
        {
            self.cohorts.pop_front();
        }
    }

    pub(super) fn record_admitted(&mut self, visitors: u64) {
        match self.cohorts.back_mut() {
            Some(cohort) if cohort.second == self.now_second => {
                cohort.admitted = cohort.admitted.saturating_add(visitors);
            }
            _ => self.cohorts.push_back(Cohort {
                second: self.now_second,
                admitted: visitors,
                used: 0,
                used_now: 0,
                paused_s: 0,
            }),
        }
    }

    /// Records that a visitor who was admitted at `admitted_ms` used their pass.
    pub(super) fn use_pass(&mut self, admitted_ms: u64) {
        let admitted = second(admitted_ms);
        self.uses = self.uses.saturating_add(1);
        let at = self.cohorts.partition_point(|cohort| cohort.second < admitted);
        if let Some(cohort) = self.cohorts.get_mut(at)
            && cohort.second == admitted
        {
            cohort.used_now = cohort.used_now.saturating_add(1);
        }
    }

    fn estimate(&mut self) {
        self.survival.clear();
        let mut remaining = ONE;
        self.survival.push(remaining);
        for (second, at_risk) in self.at_risk.iter().enumerate() {
            if *at_risk < AT_RISK_MIN {
                break;
            }
            let used = self.used.get(second).copied().unwrap_or(0);
            // For example, if 80% were unused so far and 10 of 100 passes are used in this second, 72% remain.
            remaining = ratio(remaining, at_risk.saturating_sub(used), *at_risk);
            self.survival.push(remaining);
        }
    }

    /// Returns the estimated share of visitors who use their pass, or `None` if there is too little data.
    pub(super) fn share(&self) -> Option<u64> {
        let observed = ONE.saturating_sub(self.no_shows());
        let share = ratio(observed, self.uses.saturating_add(USES_MARGIN), self.uses);
        (self.uses >= USES_MIN).then_some(share.clamp(1, ONE))
    }

    /// Returns the share of visitors who never use their pass. Until the curve covers several times the mean delay, its
    /// last third is extrapolated.
    fn no_shows(&self) -> u64 {
        let seconds = self.survival.len().saturating_sub(1);
        let Some(last) = self.survival.get(seconds) else {
            return ONE;
        };
        let enough = self.mean_delay_s().saturating_mul(DELAYS_ENOUGH);
        if seconds as u64 >= enough.max(self.stragglers_s()) {
            return *last;
        }
        let third = seconds.saturating_sub(seconds.checked_div(3).unwrap_or(0));
        let before = self.survival.get(third).copied().unwrap_or(ONE).max(1);
        // Assume that the decline over the last third repeats. A fall from 50% to 45% is a factor of 0.9, so the
        // estimate is 45% × 0.9⁵ ≈ 27%.
        (0..EXTRAPOLATIONS).fold(*last, |no_shows, _| ratio(no_shows, *last, before))
    }

    /// Returns the least time that the curve must cover, because fast bots can make the mean delay misleadingly short.
    /// It is 0 if the time to choose is under a minute, since such a sale is not configured for human buyers.
    fn stragglers_s(&self) -> u64 {
        if self.choosing_s < STRAGGLING_S { 0 } else { self.choosing_s.saturating_add(STRAGGLING_S) }
    }

    /// Returns the mean time from admission to using a pass.
    fn mean_delay_s(&self) -> u64 {
        let (mut uses, mut seconds) = (0_u64, 0_u64);
        for (second, used) in (0_u64..).zip(&self.used) {
            uses = uses.saturating_add(*used);
            seconds = seconds.saturating_add(used.saturating_mul(second));
        }
        seconds.checked_div(uses).unwrap_or(0).saturating_add(1)
    }

    /// Estimates how many unused passes will still be used. Assumes all of them if there is too little data.
    pub(super) fn expected(&self) -> u64 {
        let no_shows = self.no_shows();
        let expected_millionths = self.cohorts.iter().map(|cohort| {
            let unused = cohort.unused();
            let waited = cohort.waited(self.now_second) as usize;
            let observed = self.survival.get(waited).copied();
            let remaining = observed.unwrap_or(no_shows).max(1);
            if self.uses >= USES_MIN {
                // If 60% of passes are never used and 80% are unused at this age, 60/80 of this cohort's unused passes
                // are no-shows, and the other quarter will still be used.
                unused.saturating_mul(ONE.saturating_sub(ratio(no_shows, ONE, remaining)))
            } else {
                unused.saturating_mul(ONE)
            }
        });
        ratio(expected_millionths.sum(), 1, ONE)
    }
}

fn second(at_ms: u64) -> u64 {
    at_ms.checked_div(1000).unwrap_or(0)
}

fn add(counts: &mut Vec<u64>, second: u64, more: u64) {
    let second = second as usize;
    if second >= SECONDS_MAX {
        return;
    }
    if second >= counts.len() {
        counts.resize(second.saturating_add(1), 0);
    }
    if let Some(count) = counts.get_mut(second) {
        *count = count.saturating_add(more);
    }
}

#[cfg(test)]
// Tests may panic and use plain arithmetic.
#[allow(
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::integer_division,
    clippy::float_arithmetic,
    clippy::unwrap_used
)]
mod tests {
    use super::*;

    /// 40% of visitors use their pass, a quarter each after 2, 4, 6 and 8 seconds. Admissions keep growing, so most
    /// visitors have not had that long yet.
    #[test]
    fn estimate_is_accurate_while_admissions_grow() {
        let mut estimator = ShowUpEstimator::default();
        let mut flow = 10_u64;
        let mut admitted: Vec<(u64, u64)> = Vec::new();
        for second in 0..20_u64 {
            estimator.advance(second * 1000);
            for (start, visitors) in &admitted {
                if [2, 4, 6, 8].contains(&(second - start)) {
                    (0..visitors / 10).for_each(|_| estimator.use_pass(start * 1000));
                }
            }
            estimator.record_admitted(flow);
            admitted.push((second, flow));
            flow = flow * 3 / 2 / 10 * 10;
        }
        estimator.advance(20_000);
        let share = estimator.share().unwrap();
        let uses = estimator.uses;
        let safe = 400_000 * (uses + USES_MARGIN) / uses;
        assert!(share.abs_diff(safe) < 5_000, "{share} after {uses} uses");
        let expected: u64 = admitted
            .iter()
            .map(|(start, visitors)| {
                let to_come = [2, 4, 6, 8].iter().filter(|delay| start + **delay >= 20);
                visitors / 10 * to_come.count() as u64
            })
            .sum();
        let estimate = estimator.expected();
        assert!(estimate.abs_diff(expected) * 50 < expected, "{estimate} of {expected}");
    }

    #[test]
    fn everyone_is_expected_until_there_is_data() {
        let mut estimator = ShowUpEstimator::default();
        estimator.record_admitted(10);
        estimator.advance(60_000);
        assert_eq!((estimator.share(), estimator.expected()), (None, 10));
    }
}

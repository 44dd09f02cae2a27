//! Referral links: keeps a hold's code until the hold becomes an order, and that order's commission even after the link
//! is removed from the policy. `report` adds up what each code has sold.

mod attach_referral;
pub mod report;

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::collections::Table;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::event::policy::{Referral, SLOW_PAYMENT_MAX_MS};
use crate::event::queries::EventQuery;
use crate::sale::Sale;

/// The most different codes and rates that an event's holds can ever have.
const CODES_MAX: usize = 10_000;
/// Late money can still buy the seats of an expired hold, so its claim stays this long.
const KEEP_MS: u64 = 2 * SLOW_PAYMENT_MAX_MS;
/// Above this number of claims, only those of live holds stay.
const CLAIMS_MAX: u32 = 50_000;
/// The number of old claims that are examined for each new one.
const SWEEP_STEP: usize = 4;

/// A *claim* is a code's index, and the time at which a hold got it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HoldReferrals {
    codes: Vec<Referral>,
    /// The index of the terms of each order that came through a link.
    pub(crate) orders: Table<OrderId, u32>,
    claims: Table<HoldId, (u32, u64)>,
    count: u32,
    /// The hold ID at which the search for ended claims continues.
    sweep_from: u128,
}

stored!(HoldReferrals: codes orders claims count sweep_from);

impl HoldReferrals {
    pub(crate) fn get(&self, hold: HoldId) -> Option<&Referral> {
        let (index, _) = self.claims.get(hold)?;
        self.codes.get(index as usize)
    }

    pub(crate) fn of_order(&self, order: OrderId) -> Option<&Referral> {
        self.codes.get(self.orders.get(order)? as usize)
    }

    fn intern(&mut self, code: &Referral) -> u32 {
        let known = self.codes.iter().position(|it| it == code);
        let index = known.unwrap_or(self.codes.len());
        if known.is_none() {
            self.codes.push(code.clone());
        }
        index as u32
    }

    pub(crate) fn set_order(&mut self, order: OrderId, code: &Referral) {
        let index = self.intern(code);
        self.orders.set(order, index);
    }

    fn set(&mut self, hold: HoldId, code: &Referral, at_ms: u64) {
        let index = self.intern(code);
        self.remove(hold);
        self.claims.set(hold, (index, at_ms));
        self.count = self.count.saturating_add(1);
    }

    pub(crate) fn remove(&mut self, hold: HoldId) {
        if self.claims.get(hold).is_some() {
            self.claims.remove(hold);
            self.count = self.count.saturating_sub(1);
        }
    }

    fn sweep(&mut self, now_ms: u64, is_live: impl Fn(HoldId) -> bool) {
        let rest = self.claims.range(HoldId(self.sweep_from), HoldId(u128::MAX));
        let step = Vec::from_iter(rest.take(SWEEP_STEP));
        let last = step.last().filter(|_| step.len() == SWEEP_STEP);
        self.sweep_from = last.map_or(0, |(hold, _)| hold.0.wrapping_add(1));
        for (hold, (_, at_ms)) in step {
            let is_due = self.count > CLAIMS_MAX || now_ms.saturating_sub(at_ms) > KEEP_MS;
            if is_due && !is_live(hold) {
                self.remove(hold);
            }
        }
    }
}

impl Sale {
    pub fn referral_of_hold(&self, hold: HoldId) -> Option<&str> {
        Some(self.extensions.referrals.as_ref()?.get(hold)?.code.as_str())
    }

    /// Returns the terms that an exchange passes on. A code from `DescribeOrder` has none, as in released logs.
    pub(crate) fn link_terms(&self, order: OrderId) -> Option<Referral> {
        let kept = self.extensions.referrals.as_ref()?.of_order(order);
        kept.and(self.referral_terms(order)).cloned()
    }

    pub(crate) fn put_referral(&mut self, hold: HoldId, code: &Referral) -> Result<(), Rejection> {
        if let Some(referrals) = &self.extensions.referrals
            && referrals.codes.len() >= CODES_MAX
            && referrals.codes.iter().all(|it| it != code)
        {
            return Err(Rejection::TooMuchToKeep { max: CODES_MAX as u32 });
        }
        self.checks_passed = true;
        let referrals = Arc::make_mut(self.extensions.referrals.get_or_insert_default());
        referrals.sweep(self.now_ms, |hold| self.seating.hold(hold).is_some());
        referrals.set(hold, code, self.now_ms);
        Ok(())
    }

    /// Gives reinstated payments and orders the terms that they had.
    pub fn reinstate_referrals(&mut self, recorded: &HoldReferrals, changed: &BTreeSet<OrderId>) {
        let own = Arc::make_mut(self.extensions.referrals.get_or_insert_default());
        for (hold, (_, at_ms)) in recorded.claims.iter() {
            if let (None, Some(code)) = (own.get(hold), recorded.get(hold)) {
                own.set(hold, code, at_ms);
            }
        }
        for order in changed {
            if let Some(record) = self.orders.get(*order) {
                own.remove(record.hold);
            }
            if let Some(terms) = recorded.of_order(*order) {
                own.set_order(*order, terms);
            }
        }
    }

    /// Returns an order's commission: that of its policy or, if the link had ended by then, the one that it kept.
    pub(crate) fn referral_terms(&self, order: OrderId) -> Option<&Referral> {
        let code = &self.after_sale_record(order).filter(|it| !it.referral.is_empty())?.referral;
        self.policy_of_order(order)?.referral(code).or_else(|| {
            let kept = self.extensions.referrals.as_ref()?.of_order(order);
            kept.filter(|it| it.code.eq_ignore_ascii_case(code))
        })
    }

    /// Call it before the order's shares are drafted.
    pub(crate) fn keep_link_terms(&mut self, order: OrderId, terms: &Referral) {
        Arc::make_mut(self.extensions.referrals.get_or_insert_default()).set_order(order, terms);
    }

    /// Gives a new order the code of its hold. Call it before the order's shares are drafted.
    #[inline]
    pub(crate) fn adopt_referral(&mut self, order: OrderId) {
        if let Some(referrals) = &mut self.extensions.referrals
            && let Some(hold) = self.orders.get(order).map(|it| it.hold)
            && let Some(terms) = referrals.get(hold).cloned()
        {
            Arc::make_mut(referrals).remove(hold);
            // An exchange keeps the code of its purchase.
            if self.after_sale_record(order).is_none_or(|it| it.referral.is_empty()) {
                self.keep_link_terms(order, &terms);
                self.change_after_sale_record(order, |record| record.referral = terms.code);
            }
        }
    }
}

/// Returns the codes that a hold can get, and the one that it has.
pub struct GetReferralCodes {
    pub hold: HoldId,
    pub partner: PartnerId,
}

stored!(GetReferralCodes: hold partner);

impl EventQuery for GetReferralCodes {
    const NUMBER: u32 = 320;
    type Output = (Vec<String>, Option<String>);

    fn run(&self, sale: &Sale, _: u64) -> Result<Self::Output, Rejection> {
        let _own = sale.seating.check_hold(self.hold, self.partner)?;
        let codes = sale.policy().referrals.iter().map(|it| it.code.clone());
        Ok((codes.collect(), sale.referral_of_hold(self.hold).map(str::to_owned)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn claims_of_ended_holds_are_bounded_and_live_ones_stay() {
        let mut referrals = HoldReferrals::default();
        let radio = Referral { code: "radio".into(), partner: PartnerId(0), share_ppm: 0 };
        let is_live = |hold: HoldId| hold.0 == 1;
        for hold in 1..55_000 {
            referrals.sweep(0, is_live);
            referrals.set(HoldId(hold), &radio, 0);
        }
        assert!(referrals.count < 50_010);
        for _ in 0..CLAIMS_MAX {
            referrals.sweep(u64::MAX, is_live);
        }
        assert_eq!((referrals.count, referrals.get(HoldId(1))), (1, Some(&radio)));
    }
}

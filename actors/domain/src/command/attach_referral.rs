//! `AttachReferral`: gives a hold the referral code that its order will have.

use super::service::{SeatsResult, no_seats};
use crate::ids::{HoldId, PartnerId};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn attach_referral(&mut self, partner: PartnerId, hold: HoldId, code: &str) -> SeatsResult {
        let _own = self.seating.check_hold(hold, partner)?;
        self.orders.prices().ok_or(Rejection::NoPrices)?;
        let known = self.policy().referral(code).cloned();
        self.put_referral(hold, &known.ok_or(Rejection::UnknownReferral)?)?;
        no_seats()
    }
}

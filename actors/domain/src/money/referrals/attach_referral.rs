//! `AttachReferral`: gives a hold the referral code that its order will have.

use onsale_core::ids::{HoldId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn attach_referral(&mut self, partner: PartnerId, hold: HoldId, code: &str) -> CommandResult {
        let _own = self.seating.check_hold(hold, partner)?;
        self.orders.prices().ok_or(Rejection::NoPrices)?;
        let known = self.policy().referral(code).cloned();
        self.put_referral(hold, &known.ok_or(Rejection::UnknownReferral)?)?;
        success()
    }
}

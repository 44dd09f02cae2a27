//! `DropUsedDiscounts`: reprices a hold without the discounts that its buyer has used up. The hold was priced before
//! the buyer was known, and they cannot remove a discount that needs no code.

use onsale_core::digest::mix;
use onsale_core::ids::{HoldId, PartnerId};
use onsale_core::outcome::SeatRuns;
use onsale_core::price::{Price, Skip};
use onsale_core::promo_codes::CodeState;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::holds::buyer_limits::EmailTags;
use crate::sale::Sale;

impl Sale {
    /// `used_elsewhere` lists the price rules that the buyer has used up in other events.
    pub(crate) fn drop_used_discounts(
        &mut self,
        partner: PartnerId,
        id: HoldId,
        email: EmailTags,
        used_elsewhere: &[u8],
    ) -> CommandResult {
        let held = self.seating.check_hold(id, partner)?;
        self.orders.check_no_open_payment(id)?;
        let hold = held.hold();
        let mut used = self.used_discounts(hold, email);
        used.extend(used_elsewhere);
        if used.is_empty() {
            return success();
        }
        let (buyer, add_ons) = (self.seating.buyer(partner, hold.buyer), self.catalogue().add_ons());
        let sections = self.seating.remaining_sections(&hold.seats, &SeatRuns::default());
        let prices = self.orders.prices_mut().ok_or(Rejection::NoPrices)?;
        let mut price = Price::clone(prices.hold_price(id).ok_or(Rejection::NoPrices)?);
        let list = prices.list(price.version);
        for rule in used {
            // Bit N stands for rule N.
            price.eligible_rules &= !1_u64.wrapping_shl(rule.into());
            for code in price.codes.all_mut() {
                if list.and_then(|it| code.target.rule_in(&it.list)) == Some(rule) {
                    code.state = CodeState::Skipped { why: Skip::UsesPerBuyer };
                }
            }
        }
        let price =
            prices.price_remaining(&price, hold.channel, buyer, &sections, &add_ons).ok_or(Rejection::NoPrices)?;

        self.checks_passed = true;
        self.digest = mix(self.digest, price.total as u64);
        prices.release(id, buyer);
        prices.reserve_unchecked(price, id, buyer);
        success()
    }
}

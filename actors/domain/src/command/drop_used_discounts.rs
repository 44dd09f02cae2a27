//! `DropUsedDiscounts`: reprices a hold without the discounts that its buyer has used up. The hold was priced before
//! the buyer was known, and they cannot remove a discount that needs no code.

use super::service::{SeatsResult, no_seats};
use crate::buyer_limits::Inbox;
use crate::digest::mix;
use crate::ids::{HoldId, PartnerId};
use crate::outcome::SeatRuns;
use crate::price::{Price, Skip};
use crate::promo_codes::CodeState;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    /// `used_elsewhere` has further rules, which `buyer_limits::elsewhere` has found.
    pub(super) fn drop_used_discounts(
        &mut self,
        partner: PartnerId,
        id: HoldId,
        inbox: Inbox,
        used_elsewhere: &[u8],
    ) -> SeatsResult {
        let held = self.seating.check_hold(id, partner)?;
        self.orders.check_no_open_payment(id)?;
        let hold = held.hold();
        let mut used = self.used_discounts(hold, inbox);
        used.extend(used_elsewhere);
        if used.is_empty() {
            return no_seats();
        }
        let (buyer, add_ons) = (self.seating.buyer(partner, hold.buyer), self.add_ons());
        let sections = self.seating.remaining_sections(&hold.seats, &SeatRuns::default());
        let prices = self.orders.prices_mut().ok_or(Rejection::NoPrices)?;
        let mut price = Price::clone(prices.hold_price(id).ok_or(Rejection::NoPrices)?);
        let list = prices.list(price.version);
        for rule in used {
            price.eligible_rules &= !1_u64.wrapping_shl(rule.into());
            for code in price.codes.all_mut() {
                if list.and_then(|it| code.target.rule_in(&it.list)) == Some(rule) {
                    code.state = CodeState::Skipped { why: Skip::UsesPerBuyer };
                }
            }
        }
        let price =
            prices.price_remaining(&price, (hold.channel, buyer), &sections, &add_ons).ok_or(Rejection::NoPrices)?;

        self.changing = true;
        self.digest = mix(self.digest, price.total as u64);
        prices.release(id, buyer);
        prices.reserve_unchecked(price, id, buyer);
        no_seats()
    }
}

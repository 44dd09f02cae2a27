//! What an event contributes to the limits that it cannot count alone: those of a customer whose addresses staff have
//! merged, and those of a promo code that several events share.
//!
//! The node that serves a checkout stores it first, and then adds up the person's `Usage`. Of two checkouts at the same
//! time, at least one therefore sees the other.

use std::collections::BTreeSet;

use onsale_core::ids::{ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::promo_codes::{Target, TargetKind};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::EmailTags;
use super::claims::{Claim, Standing};
use crate::protocol::Serial;
use crate::sale::Sale;

/// A purchase that is about to be paid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Purchase {
    pub order: OrderId,
    /// Its hold in the event that is checked, or `None` for a resale.
    pub hold: Option<HoldId>,
    /// Its holds in other events.
    pub other_holds: Vec<HoldId>,
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub is_verified: bool,
}

/// What a purchase would use of the limits per buyer, with those limits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Demand {
    pub tickets: u32,
    /// 0 means no limit.
    pub tickets_max: u32,
    pub discounts: Vec<LimitedDiscount>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LimitedDiscount {
    /// The rule's index in the hold's version of the price list.
    pub rule: u8,
    /// In ASCII lower case.
    pub id: String,
    pub uses_max: u32,
    /// Set if the organiser shares its code between events.
    pub offer: Option<Serial>,
}

/// What a person's other purchases have used.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    pub tickets: u32,
    /// Each rule's ID with a purchase that it has discounted.
    pub discounts: BTreeSet<(String, OrderId)>,
}

stored!(Purchase: order hold other_holds partner channel is_verified);
stored!(Demand: tickets tickets_max discounts);
stored!(LimitedDiscount: rule id uses_max offer);
stored!(Usage: tickets discounts);

impl Demand {
    pub fn check_tickets(&self, usage: &Usage) -> Result<(), Rejection> {
        let (limit, already) = (self.tickets_max, usage.tickets);
        if limit > 0 && already > 0 && self.tickets > 0 && already.saturating_add(self.tickets) > limit {
            return Err(Rejection::LimitPerBuyer { limit, already });
        }
        Ok(())
    }

    /// Returns the rules of which the person has no use left. A purchase for several events is one use.
    pub fn used_up(&self, usage: &Usage) -> Vec<u8> {
        let uses = |id: &str| usage.discounts.iter().filter(|(rule_id, _)| rule_id == id).count();
        Vec::from_iter(self.discounts.iter().filter(|it| uses(&it.id) >= it.uses_max as usize).map(|it| it.rule))
    }
}

impl Sale {
    /// Returns `None` once the purchase's payment has started, so that a repeated call is not refused.
    pub fn demand_of(&self, purchase: &Purchase) -> Option<Demand> {
        let order = purchase.order;
        if self.payment(order).is_some() || self.orders.get(order).is_some() {
            return None;
        }
        let claim = match purchase.hold {
            Some(id) => self.hold_claim(order, self.seating.hold(id)?),
            None => Claim::resale(order, purchase.channel),
        };
        let discounts = Vec::from_iter(claim.discounts.iter().filter_map(|discount| {
            let target = Target::new(TargetKind::Rule, discount.id);
            let is_automatic = self.orders.prices().is_some_and(|it| it.is_automatic(&target));
            let offer = self.shared_offers().find(|(_, _, terms)| terms.target == target && !is_automatic);
            let offer = offer.map(|(_, offer, _)| offer);
            Some(LimitedDiscount { rule: discount.rule, id: target.id, uses_max: discount.uses_max?, offer })
        }));
        let tickets_max = if self.seating.is_corporate(claim.channel) { 0 } else { self.person_limit() };
        Some(Demand { tickets: claim.tickets, tickets_max, discounts })
    }

    /// Adds up what these addresses have bought here, paid or not, apart from the purchase itself.
    pub fn usage_beside(&self, purchase: &Purchase, emails: &[EmailTags]) -> Usage {
        let own = Claim { hold: purchase.hold, ..Claim::resale(purchase.order, purchase.channel) };
        let (mut usage, mut orders) = (Usage::default(), BTreeSet::new());
        for email in emails {
            for claim in self.other_claims(&own, purchase.partner, *email) {
                let is_ignored = purchase.is_verified
                    && (claim.standing == Standing::Readdressed || self.may_be_from_stranger(&claim, *email));
                let is_own = claim.hold.is_some_and(|it| purchase.other_holds.contains(&it));
                if is_ignored || is_own || !orders.insert(claim.order) {
                    continue;
                }
                if !self.seating.is_corporate(claim.channel) {
                    usage.tickets = usage.tickets.saturating_add(claim.tickets);
                }
                usage.discounts.extend(claim.discounts.iter().map(|it| (it.id.to_ascii_lowercase(), claim.purchase)));
            }
        }
        usage
    }
}

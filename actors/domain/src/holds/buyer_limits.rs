//! Applies the limits per buyer (tickets, discounts and seats that await a transfer) to a person, who is identified by
//! their email address.
//!
//! Nothing is counted in advance. The vault finds a person's contacts by `Tags::mailbox`, and each of their orders and
//! holds gives a `Claim` on the limits. Refunds and restores therefore need no bookkeeping here.

mod awaited;
mod claims;
mod drop_used_discounts;
pub mod elsewhere;
mod erased;
mod unverified;

pub(crate) use awaited::LIMITS_MARKER;
use claims::{Claim, Standing};
pub use erased::ErasedBuyers;
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::{ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::orders::Stage;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::command::Request;
use crate::orders::vault::{Envelope, Tags, Vault};
use crate::sale::Sale;

/// The keyed hashes of an email address. All its aliases share `mailbox`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EmailTags {
    pub mailbox: u128,
    /// Finds the contacts from before release 0.4, whose `mailbox` ignored no aliases.
    pub mail: u128,
}

/// What the partner knows about a buyer's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BuyerCheck {
    Unverified,
    Verified,
    /// It is verified, and its owner gives up the unpaid orders that are in the way.
    ReplaceUnpaid,
}

stored!(EmailTags: mailbox mail);
stored!(BuyerCheck: 1 Unverified, 2 Verified, 3 ReplaceUnpaid);

impl From<&Tags> for EmailTags {
    fn from(tags: &Tags) -> EmailTags {
        EmailTags { mailbox: tags.mailbox, mail: tags.mail }
    }
}

impl Vault {
    /// Returns the address of a checkout whose partner asked for the limits.
    fn limited_email(&self, order: OrderId) -> Option<EmailTags> {
        let (_, _, contact) = self.checkouts(order..=order).find(|(_, _, it)| it.counted.contains(&LIMITS_MARKER))?;
        Some(EmailTags::from(&contact.envelope.tags))
    }
}

impl Sale {
    /// Returns whether a rule of the current price list is limited per buyer.
    pub fn has_discounts_per_buyer(&self) -> bool {
        self.price_list().is_some_and(|(_, it)| it.list.limits.iter().any(|rule| rule.uses_per_buyer.is_some()))
    }

    /// Returns the most tickets for one person, or 0 for no limit. Without a rule, a fair room allows those of one
    /// pass.
    fn person_limit(&self) -> u32 {
        match (self.rules().buyer_limit, self.room()) {
            (0, Some(room)) if self.after_sale_header().room_options.is_fair => room.plan().pass_tickets.into(),
            (limit, _) => limit,
        }
    }

    /// Returns whether any limit counts a person's paid orders.
    pub fn has_person_limits(&self) -> bool {
        self.person_limit() > 0 || self.has_discounts_per_buyer()
    }

    /// Checks a checkout against its buyer's other orders. Returns the unpaid ones that must end to make room.
    pub(crate) fn check_buyer(
        &self,
        request: &Request<'_>,
        order: OrderId,
        hold: Option<HoldId>,
        email: EmailTags,
        check: BuyerCheck,
        is_transfer: bool,
    ) -> Result<Vec<(OrderId, Option<HoldId>)>, Rejection> {
        let (partner, channel) = (request.partner, request.channel);
        let held = hold.map(|id| self.seating.check_hold(id, partner)).transpose()?;
        let new = Claim {
            is_awaited: is_transfer,
            ..match &held {
                Some(held) => self.hold_claim(order, held.hold()),
                None => Claim::resale(order, channel),
            }
        };
        // These rejections do not depend on the address, so anybody may see them.
        self.check_claim(&new, &[])?;
        if is_transfer && held.is_some_and(|it| !self.has_room_to_wait(it.hold())) {
            return Err(Rejection::TransferLimit { max: 0 });
        }
        if !is_transfer && !self.has_person_limits() {
            return Ok(Vec::new());
        }
        let mut others = self.other_claims(&new, partner, email);
        if check != BuyerCheck::Unverified {
            others.retain(|it| it.standing != Standing::Readdressed && !self.may_be_from_stranger(it, email));
        }
        // Displace the buyer's unpaid orders, least firm first, until the new one fits. An expired one needs no
        // consent.
        let (mut displaced, mut needs_consent) = (Vec::new(), false);
        while let Err(limit) = self.check_claim(&new, &others) {
            let in_the_way = others.iter().rposition(|it| it.standing >= Standing::Unpaid && it.adds_to(limit, &new));
            let other = in_the_way.map(|at| others.remove(at));
            let is_expired = other.as_ref().is_some_and(|it| it.standing == Standing::Expired);
            if check == BuyerCheck::Unverified && !is_expired {
                return Err(Rejection::AddressUnverified);
            }
            let other = other.ok_or(limit)?;
            needs_consent |= !is_expired;
            displaced.push((other.order, other.hold));
        }
        if needs_consent && check != BuyerCheck::ReplaceUnpaid {
            return Err(Rejection::UnpaidOrders);
        }
        Ok(displaced)
    }

    /// Checks a resale's buyer again. It has no hold, so concurrent ones do not see each other in `check_buyer`.
    pub(crate) fn check_resale_buyer(
        &self,
        partner: PartnerId,
        channel: ChannelId,
        order: OrderId,
    ) -> Result<(), Rejection> {
        let Some(email) = self.vault.limited_email(order).filter(|_| self.has(Feature::ResalesWithinLimit)) else {
            return Ok(());
        };
        let new = Claim::resale(order, channel);
        let mut others = self.other_claims(&new, partner, email);
        others.retain(|it| it.standing != Standing::Expired);
        if self.extensions.corrections.unverified.contains(&order) {
            return self.check_claim(&new, &others).map_err(|_| Rejection::AddressUnverified);
        }
        others.retain(|it| it.standing != Standing::Readdressed && !self.may_be_from_stranger(it, email));
        self.check_claim(&new, &others)
    }

    /// Checks that a buyer may put an order under this address. `hold` is that of an unpaid order.
    pub(crate) fn check_new_contact(
        &self,
        partner: PartnerId,
        order: OrderId,
        hold: Option<HoldId>,
        contact: &Envelope,
    ) -> Result<(), Rejection> {
        let moved = match hold.and_then(|id| self.seating.hold(id)) {
            Some(hold) => vec![self.hold_claim(order, hold)],
            None => Vec::from_iter(
                self.exchange_family(order).into_iter().filter_map(|it| self.order_book().order_claim(it)),
            ),
        };
        let Some(first) = moved.first() else {
            return Ok(());
        };
        let mut others = self.other_claims(first, partner, EmailTags::from(&contact.tags));
        others.retain(|it| it.standing != Standing::Readdressed && moved.iter().all(|own| own.order != it.order));
        // An order that exceeds a limit on its own, because staff sold it or lowered the limit, can still be corrected.
        if others.is_empty() {
            return Ok(());
        }
        for claim in moved {
            self.check_claim(&claim, &others).map_err(|_| Rejection::AddressUnverified)?;
            others.push(claim);
        }
        Ok(())
    }

    /// Returns the rules of a hold's price that the person has used up in orders that cannot be replaced.
    pub(crate) fn used_discounts(&self, hold: &Hold, email: EmailTags) -> Vec<u8> {
        let new = self.hold_claim(OrderId(0), hold);
        let mut others = self.other_claims(&new, hold.partner, email);
        others.retain(|it| it.standing == Standing::Firm && !self.may_be_from_stranger(it, email));
        new.used_up(&others).collect()
    }

    fn check_claim(&self, new: &Claim<'_>, others: &[Claim<'_>]) -> Result<(), Rejection> {
        let counted = || others.iter().filter(|it| !self.seating.is_corporate(it.channel));
        if !self.seating.is_corporate(new.channel) {
            let (limit, already) = (self.person_limit(), counted().map(|it| it.tickets).fold(0, u32::saturating_add));
            // The hold alone was checked when it was placed, and is honoured if the limit was lowered since.
            if limit > 0 && already > 0 && already.saturating_add(new.tickets) > limit {
                return Err(Rejection::LimitPerBuyer { limit, already });
            }
            let max = self.extensions.options.awaited_per_buyer();
            let awaited = counted().filter(|it| it.is_awaited).map(|it| it.tickets);
            if new.is_awaited && awaited.fold(new.tickets, u32::saturating_add) > max {
                return Err(Rejection::TransferLimit { max });
            }
        }
        new.used_up(others).next().map_or(Ok(()), |_| Err(Rejection::DiscountUsed))
    }

    /// Ends an unpaid order. Money that still arrives for it is refunded.
    pub(crate) fn displace(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        hold: Option<HoldId>,
        changes: &mut Vec<Change>,
    ) {
        if let Some(held) = hold.and_then(|id| self.seating.check_hold(id, partner).ok()) {
            self.on_order_displaced(order);
            self.release_held(held, changes);
        } else if self.payment(order).is_some() {
            self.edit_orders().change_payment(order, |it| (it.stage, it.lapsed) = (Stage::Over, None));
        } else {
            self.on_checkout_forgotten(order);
        }
    }
}

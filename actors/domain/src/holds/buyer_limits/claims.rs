//! Finds a person's orders, paid or not, and measures what each uses of the limits per buyer.

use std::collections::BTreeSet;

use onsale_core::bounds::PINNED_MS;
use onsale_core::hold::Hold;
use onsale_core::ids::{ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::orders::{Deal, ExpiredHold, Payment, Stage};
use onsale_core::price::Price;
use onsale_core::rejection::Rejection;

use super::EmailTags;
use super::erased::erased_orders;
use crate::orders::vault::Origin;
use crate::sale::Sale;
use crate::sale::parts::{OrderBook, Pricing};

/// What one order uses of the limits.
pub(super) struct Claim<'a> {
    pub order: OrderId,
    /// Set until the order is paid, except for a resale.
    pub hold: Option<HoldId>,
    /// The orders that descend from one purchase share its use of a discount.
    pub purchase: OrderId,
    pub channel: ChannelId,
    pub tickets: u32,
    /// Its seats are held for a payment that takes days.
    pub is_awaited: bool,
    pub discounts: Vec<Discount<'a>>,
    pub standing: Standing,
}

pub(super) struct Discount<'a> {
    /// The rule's index in the order's own version of the price list.
    pub rule: u8,
    pub id: &'a str,
    pub uses_max: Option<u32>,
    /// A return gives the use back.
    reopens: bool,
}

/// How firmly an order counts against a person, from most to least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Standing {
    /// It is paid, or money is on its way.
    Firm,
    /// It has moved to another address. It may be a stranger's, so it does not stop the verified owner.
    Readdressed,
    /// The verified owner of the address may cancel it.
    Unpaid,
    /// Its hold has expired, but late money could still buy the seats.
    Expired,
}

impl Claim<'_> {
    pub fn resale(order: OrderId, channel: ChannelId) -> Self {
        Claim {
            order,
            hold: None,
            purchase: order,
            channel,
            tickets: 1,
            is_awaited: false,
            discounts: Vec::new(),
            standing: Standing::Unpaid,
        }
    }

    /// Returns the rules of which the other claims leave no use for this one.
    pub(crate) fn used_up(&self, others: &[Claim<'_>]) -> impl Iterator<Item = u8> {
        self.discounts.iter().filter_map(move |discount| {
            let max = discount.uses_max? as usize;
            let users = others.iter().filter(|it| it.purchase != self.purchase && it.has(discount));
            (BTreeSet::from_iter(users.map(|it| it.purchase)).len() >= max).then_some(discount.rule)
        })
    }

    /// Returns whether this claim counts towards the limit that `new` exceeds.
    pub(crate) fn adds_to(&self, limit: Rejection, new: &Claim<'_>) -> bool {
        match limit {
            Rejection::TransferLimit { .. } => self.is_awaited,
            Rejection::DiscountUsed => new.discounts.iter().any(|it| it.uses_max.is_some() && self.has(it)),
            _ => self.tickets > 0,
        }
    }

    fn has(&self, discount: &Discount<'_>) -> bool {
        self.discounts.iter().any(|it| it.id.eq_ignore_ascii_case(discount.id))
    }
}

impl Sale {
    /// Returns the person's other claims, firmest and oldest first. Paid orders of all partners count.
    pub(super) fn other_claims(&self, new: &Claim<'_>, partner: PartnerId, email: EmailTags) -> Vec<Claim<'_>> {
        let tags = [email.mailbox, email.mail].into_iter();
        let numbers = BTreeSet::from_iter(tags.flat_map(|tag| self.vault.tagged(tag, 0)));
        let (mut claims, mut orders) = (Vec::new(), BTreeSet::new());
        for entry in numbers.iter().filter_map(|number| self.vault.get(*number)) {
            match entry.origin {
                Origin::Order { order } if !orders.contains(&order) => orders.extend(self.exchange_family(order)),
                Origin::Checkout { order, hold, place: None, .. } if entry.partner == partner => {
                    claims.extend(self.unpaid_order_claim(order, hold, partner));
                }
                _ => {}
            }
        }
        claims.extend(orders.into_iter().filter_map(|order| {
            let (mut claim, contact) = (self.order_book().order_claim(order)?, self.after_sale_record(order)?.contact?);
            if !numbers.contains(&contact) {
                claim.standing = Standing::Readdressed;
            }
            Some(claim)
        }));
        for (order, hold) in erased_orders(self.extensions.erased_buyers.as_deref(), email) {
            if self.orders.get(order).is_some() {
                claims
                    .extend(self.exchange_family(order).into_iter().filter_map(|it| self.order_book().order_claim(it)));
            } else if self.payment(order).is_none_or(|it| it.partner == partner) {
                claims.extend(self.unpaid_order_claim(order, hold, partner));
            }
        }
        claims.sort_by_key(|it| it.standing);
        // Several attempts to pay for one hold count once.
        let (mut orders, mut holds) = (BTreeSet::from([new.order]), BTreeSet::from_iter(new.hold));
        claims.retain(|it| orders.insert(it.order) && it.hold.is_none_or(|hold| holds.insert(hold)));
        claims
    }

    pub(super) fn hold_claim(&self, order: OrderId, hold: &Hold) -> Claim<'_> {
        let price = self.orders.hold_price(hold.id);
        let is_pinned = hold.deadline_ms == PINNED_MS;
        let has_money = |it: &Payment| it.instalments().is_some() || it.is_processing() && it.transfer().is_none();
        Claim {
            order,
            hold: Some(hold.id),
            purchase: order,
            channel: hold.channel,
            tickets: self.seating.limit_usage(&hold.seats).tickets,
            is_awaited: !is_pinned
                && self.seating.is_overlong(hold)
                && (!self.is_waitlist_hold(hold) || self.payment(order).is_some_and(|it| it.is_processing())),
            discounts: price.map_or_else(Vec::new, |it| self.pricing().discounts_in(it)),
            standing: if is_pinned || self.payment(order).is_some_and(has_money) {
                Standing::Firm
            } else {
                Standing::Unpaid
            },
        }
    }

    fn unpaid_order_claim(&self, order: OrderId, hold: Option<HoldId>, partner: PartnerId) -> Option<Claim<'_>> {
        let held = hold.and_then(|id| self.seating.hold(id));
        let Some(payment) = self.payment(order) else {
            if let Some(part) = self.commitments().late_part(order, self.now_ms).filter(|_| held.is_none()) {
                return Some(self.order_book().expired_claim(order, part.channel, &part.expired_hold()));
            }
            // The payment is about to start, or is in another event, unless the hold has moved on to another attempt.
            let held = held.filter(|it| it.partner == partner && self.orders.check_no_open_payment(it.id).is_ok());
            return Some(self.hold_claim(order, held?));
        };
        match (payment.deal.as_deref(), &payment.lapsed) {
            // The old tickets are counted.
            (Some(Deal::Exchange { .. } | Deal::Move { .. }), _) => None,
            (Some(Deal::Resale { .. }), _) => {
                payment.is_awaited_at(self.now_ms).then(|| Claim::resale(order, payment.channel))
            }
            (_, Some(expired)) => Some(self.order_book().expired_claim(order, payment.channel, expired)),
            (_, None) => {
                let held = held.filter(|it| payment.stage != Stage::Over || it.deadline_ms == PINNED_MS);
                Some(self.hold_claim(order, held?))
            }
        }
    }
}

impl<'a> OrderBook<'a> {
    pub(super) fn order_claim(self, order: OrderId) -> Option<Claim<'a>> {
        let sold = self.sold_seats(order)?;
        let price = self.orders.price_of(order).filter(|_| !self.is_second_hand(order));
        let mut discounts = price.map_or_else(Vec::new, |it| self.pricing().discounts_in(it));
        discounts.retain(|discount| !(sold.is_returned && discount.reopens));
        Some(Claim {
            order,
            hold: None,
            purchase: self.first_order(order),
            channel: sold.channel,
            tickets: if sold.is_returned { 0 } else { self.seating.limit_usage(&sold.seats).tickets },
            is_awaited: false,
            discounts,
            standing: Standing::Firm,
        })
    }

    fn expired_claim(self, order: OrderId, channel: ChannelId, expired: &ExpiredHold) -> Claim<'a> {
        Claim {
            tickets: self.seating.limit_usage(&expired.seats).tickets,
            discounts: self.pricing().discounts_in(&expired.price),
            standing: Standing::Expired,
            ..Claim::resale(order, channel)
        }
    }
}

impl<'a> Pricing<'a> {
    fn discounts_in(self, price: &Price) -> Vec<Discount<'a>> {
        let list = self.orders.list_of(price);
        let by_rule = price.discounts.chunk_by(|a, b| a.rule == b.rule);
        Vec::from_iter(by_rule.filter_map(|uses| {
            let rule = uses.first()?.rule;
            let limits = list?.limits.get(usize::from(rule))?;
            Some(Discount { rule, id: &limits.id, uses_max: limits.uses_per_buyer, reopens: limits.reopens })
        }))
    }
}

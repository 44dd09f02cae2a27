//! Tracks what membership cards have used in one event: member tickets, and entries without a ticket.
//!
//! A *claim* ties a hold to a member's cards. Tickets are counted from the claims' current prices, so a released hold or
//! a refund needs no bookkeeping.

use std::collections::BTreeSet;

use onsale_core::ids::{HoldId, OrderId};
use onsale_core::price::{List, Price, PurchaseOptions, ShortString};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::{CardKey, Day, Memberships};
use crate::sale::Sale;
use crate::sale::parts::{MemberCards, Pricing};

/// A member keeps this many claims without a hold or an order, because a late payment may still need them.
const IDLE_CLAIMS_MAX: usize = 64;
const CLASSES_MAX: usize = 255;
const CARDS_MAX: usize = 100;

/// A person's valid cards of one class.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    pub class: ShortString,
    pub cards: BTreeSet<CardKey>,
    /// The member tickets that the cards buy together.
    pub tickets_max: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Claim {
    /// An index into `Memberships::classes`, or `None` once further changes are priced for the public.
    class: Option<u8>,
    tickets_max: u32,
    order: Option<OrderId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Visit {
    pub day: Day,
    pub scan_id: u64,
    pub is_exit: bool,
}

stored!(Member: class cards tickets_max);
stored!(Claim: class tickets_max order);
stored!(Visit: day scan_id is_exit);

impl Memberships {
    fn cards_of(&self, hold: HoldId) -> BTreeSet<CardKey> {
        self.cards_by_hold.range((hold, 0)..=(hold, CardKey::MAX)).map(|(_, card)| card).collect()
    }

    fn holds_of(&self, cards: &BTreeSet<CardKey>) -> BTreeSet<HoldId> {
        let of_card = |card: &CardKey| self.holds_by_card.range((*card, HoldId(0))..=(*card, HoldId(u128::MAX)));
        cards.iter().flat_map(of_card).map(|(_, hold)| hold).collect()
    }

    fn remove_claim(&mut self, hold: HoldId) {
        for card in self.cards_of(hold) {
            self.cards_by_hold.remove(&(hold, card));
            self.holds_by_card.remove(&(card, hold));
        }
        self.claims.remove(hold);
    }

    fn put_claim(&mut self, hold: HoldId, claim: Claim, cards: &BTreeSet<CardKey>) {
        self.remove_claim(hold);
        self.claims.set(hold, claim);
        for card in cards {
            self.cards_by_hold.insert((hold, *card));
            self.holds_by_card.insert((*card, hold));
        }
    }

    pub(super) fn reinstate_claims(&mut self, recorded: &Memberships) {
        for (hold, claim) in recorded.claims.iter() {
            if self.claims.get(hold).is_none_or(|own| own.order.is_none() && claim.order.is_some()) {
                self.put_claim(hold, Claim { class: None, ..claim }, &recorded.cards_of(hold));
            }
        }
    }
}

fn is_for_members(list: &List, rule: impl Into<usize>) -> bool {
    list.limits.get(rule.into()).is_some_and(|it| !it.audience.members.is_empty())
}

impl Sale {
    pub fn member_class_of(&self, hold: HoldId) -> Option<ShortString> {
        self.member_cards().member_class_of(hold)
    }

    /// Returns whether a card has entered this event, or has member tickets for it.
    pub fn has_used_card(&self, card: CardKey) -> bool {
        self.memberships()
            .is_some_and(|it| it.visits.get(card).is_some() || self.member_tickets(&[card].into(), None) > 0)
    }

    pub fn member_tickets(&self, cards: &BTreeSet<CardKey>, except: Option<HoldId>) -> u32 {
        self.member_cards().member_tickets(cards, except)
    }

    /// Refuses a price beyond its member's allowance, and a card that would already have expired.
    #[cold]
    pub(crate) fn check_member_price(&self, hold: HoldId, price: &Price) -> Result<(), Rejection> {
        if let Some(plan) = self.membership_plan() {
            let today = plan.day(self.now_ms);
            if plan.term.period_from(today).last < today {
                return Err(Rejection::NoEntry);
            }
        }
        match self.memberships().zip(self.member_cards().member_claim(hold)) {
            Some((all, claim)) => {
                self.member_cards().check_allowance(hold, price, &all.cards_of(hold), claim.tickets_max)
            }
            None => Ok(()),
        }
    }

    pub(crate) fn put_member_claim(&mut self, hold: HoldId, member: Option<&Member>) -> Result<(), Rejection> {
        let old = self.member_cards().member_claim(hold);
        if old.is_some_and(|it| it.order.is_some()) {
            return Ok(());
        }
        let Some(member) = member else {
            // The hold keeps its price until it changes, so it still counts.
            if let Some(old) = old {
                self.memberships_mut().claims.set(hold, Claim { class: None, ..old });
            }
            return Ok(());
        };
        let classes = self.memberships().map_or(&[][..], |it| &it.classes);
        let class = classes.iter().position(|it| *it == member.class).unwrap_or(classes.len());
        if class >= CLASSES_MAX || !(1..=CARDS_MAX).contains(&member.cards.len()) {
            return Err(Rejection::TooMuchToKeep { max: CARDS_MAX as u32 });
        }
        if let Some(priced) = self.price_of_hold(hold) {
            self.member_cards().check_allowance(hold, &priced.price, &member.cards, member.tickets_max)?;
        }
        // Find the claims that have neither a hold nor an order, to prune them.
        let mut idle = self.memberships().map(|it| it.holds_of(&member.cards)).unwrap_or_default();
        idle.retain(|id| {
            self.seating.hold(*id).is_none()
                && self.member_cards().member_claim(*id).is_some_and(|it| it.order.is_none())
        });

        let all = self.memberships_mut();
        for id in idle.into_iter().rev().skip(IDLE_CLAIMS_MAX) {
            all.remove_claim(id);
        }
        if class == all.classes.len() {
            all.classes.push(member.class);
        }
        let claim = Claim { class: Some(class as u8), tickets_max: member.tickets_max, order: None };
        all.put_claim(hold, claim, &member.cards);
        Ok(())
    }

    pub(super) fn settle_member_claim(&mut self, hold: HoldId, order: OrderId) {
        if let Some(claim) = self.member_cards().member_claim(hold).filter(|it| it.order.is_none()) {
            self.memberships_mut().claims.set(hold, Claim { class: None, order: Some(order), ..claim });
        }
    }

    /// Counts the cards whose last scan is an entry on this day.
    pub fn cards_inside(&self, today: Day) -> u32 {
        let visits = self.memberships().into_iter().flat_map(|it| it.visits.iter());
        visits.filter(|(_, visit)| visit.day >= today && !visit.is_exit).count() as u32
    }

    pub(crate) fn put_visit(&mut self, card: CardKey, visit: Visit) {
        self.memberships_mut().visits.set(card, visit);
    }
}

impl MemberCards<'_> {
    fn member_claim(self, hold: HoldId) -> Option<Claim> {
        self.memberships?.claims.get(hold)
    }

    /// Returns the class for which a hold is priced, if it is a member's.
    pub(crate) fn member_class_of(self, hold: HoldId) -> Option<ShortString> {
        let class = self.member_claim(hold)?.class?;
        self.memberships?.classes.get(usize::from(class)).copied()
    }

    /// Counts the member tickets that these cards have bought or hold, apart from one hold.
    pub(crate) fn member_tickets(self, cards: &BTreeSet<CardKey>, except: Option<HoldId>) -> u32 {
        let holds = self.memberships.map(|it| it.holds_of(cards)).unwrap_or_default();
        let (mut prices, mut orders) = (Vec::new(), BTreeSet::new());
        for hold in holds {
            match self.member_claim(hold).and_then(|it| it.order) {
                Some(order) => orders.extend(self.book.exchange_family(order)),
                None if Some(hold) == except => {}
                None => prices.extend(self.book.orders.hold_price(hold)),
            }
        }
        prices.extend(
            orders.into_iter().filter(|it| self.book.is_paid(*it)).filter_map(|it| self.book.orders.price_of(it)),
        );
        prices.into_iter().map(|it| self.book.pricing().member_tickets_in(it)).fold(0, u32::saturating_add)
    }

    /// Returns whether an order has a discount that counts against an allowance, which a resale would free again.
    pub(crate) fn has_member_discount(self, order: OrderId) -> bool {
        let first = self.book.orders.get(self.book.first_order(order));
        first.is_some_and(|it| self.member_claim(it.hold).is_some())
            && self.book.pricing().listed_price_of_order(order).is_some_and(|priced| {
                priced.price.discounts.iter().any(|discount| is_for_members(&priced.price_list.list, discount.rule))
            })
    }

    fn check_allowance(
        self,
        hold: HoldId,
        price: &Price,
        cards: &BTreeSet<CardKey>,
        max: u32,
    ) -> Result<(), Rejection> {
        let left = max.saturating_sub(self.member_tickets(cards, Some(hold)));
        if self.book.pricing().member_tickets_in(price) > left {
            return Err(Rejection::MemberLimit { left });
        }
        Ok(())
    }

    /// Returns the options with which a member's hold is priced. A season ticket of a presale keeps its own prices.
    #[cold]
    pub(crate) fn member_options(self, hold: HoldId, options: &PurchaseOptions) -> Option<Box<PurchaseOptions>> {
        let member = self.member_class_of(hold).filter(|_| !self.book.pricing().is_season_with_presale(options))?;
        Some(Box::new(PurchaseOptions { member, ..options.clone() }))
    }

    /// Returns whether a scan is new. A card enters once a day, and again after an exit was scanned.
    pub(crate) fn check_visit(self, card: CardKey, visit: Visit) -> Result<bool, Rejection> {
        let today = self.memberships.and_then(|it| it.visits.get(card)).filter(|last| last.day >= visit.day);
        // Ignore a repeated scan, and an exit without an entry.
        if today.map_or(visit.is_exit, |last| last == visit) {
            return Ok(false);
        }
        if !visit.is_exit && today.is_some_and(|last| !last.is_exit) {
            return Err(Rejection::EntryRefused);
        }
        Ok(true)
    }
}

impl Pricing<'_> {
    /// Counts the tickets whose type or discount is for members only.
    fn member_tickets_in(self, price: &Price) -> u32 {
        let Some(list) = self.orders.list_of(price) else {
            return 0;
        };
        let by_type = (0..=u16::MAX).zip(&price.tickets).filter(|(_, ticket)| {
            list.types.get(usize::from(ticket.kind)).is_some_and(|it| !it.audience.members.is_empty())
        });
        let by_rule = price.discounts.iter().filter(|discount| is_for_members(list, discount.rule));
        BTreeSet::from_iter(by_type.map(|(index, _)| index).chain(by_rule.map(|discount| discount.ticket))).len() as u32
    }
}

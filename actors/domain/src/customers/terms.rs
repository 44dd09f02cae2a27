//! Describes the refund, exchange and transfer terms of an event, a hold or an order, for display to buyers.

use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;

use crate::event::PriceWithList;
use crate::event::policy::{Policy, RefundTier, TransferPolicy};
use crate::sale::Sale;
use crate::sale::after_sale::EventStatus;

/// The maximum number of tiers whose refund is calculated, because each needs a full quote.
const AMOUNTS_MAX: usize = 8;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BuyerTerms {
    /// One entry for each set of tickets with equal terms.
    pub tickets: Vec<TicketTerms>,
    pub refunds_fees: bool,
    /// The ticket types that cannot be returned.
    pub final_types: Vec<String>,
    pub transfer: TransferPolicy,
    /// The end of the full refund after a postponement.
    pub full_refund_until_ms: Option<u64>,
    /// What cancelling its season ticket would refund for this order.
    pub season_refund: Option<i64>,
    /// What returning its season ticket under the refund tiers would refund and keep for this order.
    pub season_return: Option<crate::returns::ReturnQuote>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TicketTerms {
    /// The tickets' indexes in their hold or order.
    pub places: Vec<u16>,
    /// The tiers that have not ended. A *tier* is the share that is refunded until a deadline.
    pub refunds: Vec<DatedTier>,
    pub exchange: Option<DatedTier>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DatedTier {
    pub tier: RefundTier,
    /// `None`: the tier never ends, or its end depends on the time slot.
    pub until_ms: Option<u64>,
    pub refund: Option<i64>,
}

impl Sale {
    pub fn terms_of_event(&self, now_ms: u64) -> BuyerTerms {
        let policy = self.policy();
        let mut terms = self.terms_under(policy);
        terms.add(policy, None, now_ms, |tier| {
            // With time slots, the deadline depends on the slot that is bought. `u64::MAX` means no known end.
            if !policy.inventory.slots.is_empty() {
                return u64::MAX;
            }
            self.unsold_tier_ends_ms(tier, 0, None)
        });
        terms
    }

    /// Returns the terms that a hold's tickets would have if they were paid at `now_ms`.
    pub fn terms_of_hold(&self, id: HoldId, partner: PartnerId, now_ms: u64) -> Result<BuyerTerms, Rejection> {
        let held = self.seating.check_hold(id, partner)?;
        let (policy, priced) = (self.policy_of_hold(id), self.price_of_hold(id));
        let primary_places = self.seating.primary_places(&held.hold().seats);
        let sections = self.places_of(&primary_places).map(|place| Some(place.section));
        let classes = self.ticket_classes(sections, priced.as_ref().map(|priced| &*priced.price));
        let mut terms = self.terms_under(policy);
        for (place, class) in (0..=u16::MAX).zip(classes) {
            terms.add(policy, Some((place, class.kind)), now_ms, |tier| {
                let all = primary_places.as_slice().iter().map(|run| run.section);
                let section = self.calendar().deadline_section(class.section.unwrap_or(0), all);
                self.unsold_tier_ends_ms(tier, section, self.entry_ends_ms(class))
            });
        }
        let chosen_at_ms = priced.as_ref().map_or(now_ms, |it| it.price.at_ms);
        let deadline_ms = self.refund_deadline_if_moved(chosen_at_ms);
        terms.full_refund_until_ms = deadline_ms.filter(|until_ms| now_ms < *until_ms);
        let with_fees = terms.refunds_fees;
        terms.set_amounts(|dated| {
            let PriceWithList { price, price_list } = priced.as_ref()?;
            Some(dated.tier.refund_of(&price_list.list, price, with_fees))
        });
        Ok(terms)
    }

    /// Returns the terms that still apply to an order at `now_ms`.
    pub fn terms_of_order(&self, order: OrderId, partner: PartnerId, now_ms: u64) -> Result<BuyerTerms, Rejection> {
        let number = self.orders.check_paid(order, partner)?.index();
        let policy = self.return_policy(order);
        let mut terms = self.terms_under(policy);
        terms.transfer = self.transfer_under(self.accepted_policy(number));
        if let EventStatus::Postponed { answer_until_ms, .. } = self.after_sale_header().status {
            terms.full_refund_until_ms = self.has_full_refund(order, now_ms).then_some(answer_until_ms);
        }
        // The ordinary tiers matter only after the right to a full refund has ended.
        let from_ms = terms.full_refund_until_ms.unwrap_or(now_ms);
        for ticket in self.tickets(order)? {
            let place_and_type = (ticket.number.place, self.ticket_class(&ticket).kind);
            terms.add(policy, Some(place_and_type), from_ms, |tier| self.enforced_end_ms(policy, tier, &ticket));
        }
        // A part of a season ticket can be given away at most, and not resold or exchanged.
        if self.check_standalone(order, partner).is_err() {
            terms.season_refund =
                self.season(order).and_then(|season| self.check_part_refund(order, season, now_ms).ok());
            if self.has(Feature::SeasonReturns) && self.season(order).is_some() {
                let removal = self.check_return(order, &[], partner, now_ms).ok();
                terms.season_return = removal.map(|removal| self.quote_of(&removal));
            }
            terms.transfer = terms.transfer.min(TransferPolicy::Gift);
            terms.tickets.iter_mut().for_each(|set| set.exchange = None);
        }
        terms.set_amounts(|dated| {
            // Quote a return of all tickets in the tier's last millisecond, because the deadline is exclusive.
            let last_ms = dated.until_ms.map_or(from_ms, |at_ms| at_ms.saturating_sub(1));
            Some(self.quote_return(order, &[], partner, last_ms).ok()?.refund)
        });
        Ok(terms)
    }

    /// Returns the terms that the buyer of a resale offer would get.
    pub fn terms_of_offer(&self, number: TicketNumber, now_ms: u64) -> Result<BuyerTerms, Rejection> {
        self.ticket_record(number).and_then(|record| record.offer).ok_or(Rejection::NotOnOffer)?;
        let ticket = self.ticket(number)?;
        let policy = self.return_policy(ticket.order);
        let mut terms = self.terms_under(policy);
        terms.transfer = self.transfer_under(self.policy());
        let only_ticket = Some((0, self.ticket_class(&ticket).kind));
        let ends_ms = |tier: &RefundTier| self.enforced_end_ms(policy, tier, &ticket);
        terms.add(policy, only_ticket, now_ms, ends_ms);
        Ok(terms)
    }

    fn terms_under(&self, policy: &Policy) -> BuyerTerms {
        let (_, refunds_fees) = policy.refund_tiers();
        BuyerTerms {
            refunds_fees,
            final_types: policy.returns.as_ref().map_or_else(Vec::new, |returns| returns.never.clone()),
            transfer: self.transfer_under(policy),
            ..BuyerTerms::default()
        }
    }

    fn transfer_under(&self, policy: &Policy) -> TransferPolicy {
        if self.is_high_demand() { TransferPolicy::None } else { policy.transfer }
    }

    /// Works like `tier_ends_ms` for a ticket that does not exist yet.
    fn unsold_tier_ends_ms(&self, tier: &RefundTier, section: u16, entry_ends_ms: Option<u64>) -> u64 {
        if self.calendar().lasts_until_end(tier, section) {
            entry_ends_ms.or(self.event_ends_ms()).unwrap_or(u64::MAX)
        } else {
            self.section_starts_ms(section).saturating_sub(tier.before_ms)
        }
    }
}

impl BuyerTerms {
    /// Adds the tiers that end after `from_ms`. `ticket` is a ticket's position and type, or `None` for any ticket.
    fn add(
        &mut self,
        policy: &Policy,
        ticket: Option<(u16, &str)>,
        from_ms: u64,
        ends_ms: impl Fn(&RefundTier) -> u64,
    ) {
        let is_final = ticket.is_some_and(|(_, kind)| policy.is_final(kind));
        let (refunds, _) = policy.refund_tiers();
        let exchange = policy.returns.as_ref().map_or(Some(RefundTier::UNTIL_END), |it| it.exchange);
        let dated = |tier: RefundTier| {
            let until_ms = ends_ms(&tier);
            (!is_final && from_ms < until_ms).then_some(DatedTier {
                tier,
                until_ms: (until_ms < u64::MAX).then_some(until_ms),
                refund: None,
            })
        };
        let new = TicketTerms {
            places: Vec::from_iter(ticket.map(|(place, _)| place)),
            refunds: refunds.iter().copied().filter_map(dated).collect(),
            exchange: exchange.and_then(dated),
        };
        match self.tickets.iter_mut().rfind(|set| set.refunds == new.refunds && set.exchange == new.exchange) {
            Some(set) => set.places.extend(new.places),
            None => self.tickets.push(new),
        }
    }

    /// Fills in each tier's refund. The amounts cover all tickets, so this does nothing if their terms differ.
    fn set_amounts(&mut self, refund: impl Fn(&DatedTier) -> Option<i64>) {
        if let [all] = &mut self.tickets[..] {
            for dated in all.refunds.iter_mut().take(AMOUNTS_MAX) {
                dated.refund = refund(dated);
            }
        }
    }
}

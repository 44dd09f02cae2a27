//! `OfferTicket`: offers a ticket for resale, or withdraws the offer if there is no price. Both give the ticket a new
//! code, and it cannot be checked in while it is offered. `MakeDeal` buys it.

use onsale_core::features::Feature;
use onsale_core::ids::{ChannelId, OrderId, PartnerId};
use onsale_core::price::{AMOUNT_MAX, PricedTicket, prorate, sum};
use onsale_core::rejection::Rejection;
use onsale_core::seating::SaleContext;
use onsale_core::ticket::Ticket;

use crate::command::service::{CommandResult, success};
use crate::event::PriceWithList;
use crate::event::on_sale::SaleAction;
use crate::event::policy::TransferPolicy;
use crate::orders::Offer;
use crate::orders::outbox::CodeChange;
use crate::returns::removal::Repricing;
use crate::sale::Sale;
use crate::sale::after_sale::Fund;
use crate::sale::parts::{MemberCards, TicketBook};

impl Sale {
    pub(crate) fn offer_ticket(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        price: Option<i64>,
    ) -> CommandResult {
        let (ticket, _) = self.check_offer(partner, order, place, price, self.now_ms)?;

        self.checks_passed = true;
        let offer = price.map(|price| Offer { price, buying_order: None });
        self.after_sale.ticket_records.update(ticket.number, |record| record.offer = offer);
        let cause = price.map_or(CodeChange::Withdrawn, |price| CodeChange::Offered { price });
        self.reissue(&ticket, cause);
        match price {
            Some(_) => self.start_resale_turns(ticket.number),
            None => self.extensions.resale_turns.end_resale_turns(ticket.number),
        }
        success()
    }

    /// Checks an offer or its withdrawal. Returns the ticket and its highest asking price.
    pub(crate) fn check_offer(
        &self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        price: Option<i64>,
        now_ms: u64,
    ) -> Result<(Ticket, i64), Rejection> {
        // High-demand mode forbids transfers and resales, but an earlier offer can still be withdrawn.
        let required =
            if price.is_none() && self.is_high_demand() { TransferPolicy::None } else { TransferPolicy::FaceValue };
        let (ticket, allowed) = self.check_transferable(partner, order, place, required)?;
        let (priced, face) = self.ticket_book().face_value(&ticket)?;
        let max = if allowed == TransferPolicy::Free {
            AMOUNT_MAX
        } else {
            self.ticket_book().resale_cap(&ticket).unwrap_or(0).max(face.price)
        };
        let record = self.ticket_record(ticket.number);
        match price {
            // Any price but the face value must also be a multiple of the price list's step.
            Some(price)
                if !(0..=max).contains(&price)
                    || price != face.price && priced.price_list.list.round_down_to_step(price) != price =>
            {
                return Err(Rejection::AmountNotAllowed { most: max.unsigned_abs() });
            }
            None if record.is_none_or(|it| it.offer.is_none()) => return Err(Rejection::NotOnOffer),
            _ => {}
        }
        if price.is_some() {
            self.check_not_awaiting_group(ticket.order)?;
            self.check_separable(&ticket)?;
            self.check_resellable(&ticket, None, now_ms)?;
        }
        Ok((ticket, max))
    }

    /// Checks that a ticket can be resold at `now_ms`, in any channel if `channel` is `None`. Offering, listing and
    /// buying all use this check.
    pub fn check_resellable(&self, ticket: &Ticket, channel: Option<ChannelId>, now_ms: u64) -> Result<(), Rejection> {
        let now_ms = now_ms.max(self.now_ms);
        self.check_on_sale(SaleAction::Resale, [self.ticket_class(ticket)], now_ms)?;
        self.check_unused(ticket.order, &[*ticket])?;
        if self.has(Feature::GiftOrResale) && self.gift(ticket.number).is_some_and(|gift| gift.is_pending) {
            return Err(Rejection::TicketGivenAway);
        }
        if !self.has(Feature::ResaleLimits) {
            return Ok(());
        }
        if self.is_high_demand() {
            return Err(Rejection::HandoverForbidden);
        }
        self.member_cards().check_resold_type(ticket, channel)?;
        self.check_separable(ticket)?;
        let places = self.seats().places_of_tickets(&[*ticket]);
        match self.seating.check_sellable(&places, places.as_slice(), SaleContext { channel, now_ms }) {
            // The place is already sold, so an exhausted release batch does not matter.
            Err(Rejection::SoldOut { .. }) => Ok(()),
            checked => checked,
        }
    }

    /// Checks that a ticket is valid as an order by itself, and that the rest of its order is valid without it.
    fn check_separable(&self, ticket: &Ticket) -> Result<(), Rejection> {
        if !self.seating.has_inventory() {
            return Ok(());
        }
        self.seating.check_valid_combination(&self.seats().places_of_tickets(&[*ticket]))?;
        self.check_removal(ticket.order, &[ticket.number.place], Repricing::Keep)
            .and_then(|removal| self.ticket_book().check_party_after(&removal, None))
    }
}

impl MemberCards<'_> {
    /// Keeps a ticket within the channels of its type. A resale names no membership, so members' types are not resold.
    fn check_resold_type(self, ticket: &Ticket, channel: Option<ChannelId>) -> Result<(), Rejection> {
        let Some((priced, ticket_type)) = self.book.pricing().listed_price_of_order(ticket.order).zip(ticket.kind)
        else {
            return Ok(());
        };
        let kind = priced.price_list.list.types.get(usize::from(ticket_type));
        let is_open = kind.is_none_or(|kind| match channel {
            Some(channel) => kind.audience.admits(channel, &Default::default()),
            None => kind.audience.members.is_empty(),
        });
        if !is_open || self.has_member_discount(ticket.order) {
            return Err(Rejection::TicketTypeForOthers { ticket_type });
        }
        Ok(())
    }
}

impl TicketBook<'_> {
    /// Returns what a ticket cost its buyer before goodwill refunds, up to its original price.
    fn resale_cap(self, ticket: &Ticket) -> Option<i64> {
        let order = self.book.order(ticket.order).filter(|_| Feature::ResaleLimits.is_active_at(self.book.level))?;
        let PriceWithList { price, price_list, .. } = self.book.pricing().listed_price_of_order(order.id)?;
        let tickets = self.tickets(order.id).ok()?;
        let index = tickets.iter().position(|other| other == ticket)?;
        let paid = sum([
            Fund::total(&self.book.funds(order.id)),
            self.book.goodwill(order.id),
            self.book.premium_within_price(order.id),
        ]);
        let reduced = price_list.list.reduced_to(&price, paid, order.channel);
        let face = reduced.tickets.get(index)?.price;
        // A ticket that was bought below face value has a *markdown*. Money paid beyond its price raises the cap by up
        // to that amount.
        let markdown = self.book.lineage(order.id).map_or(0, |lineage| lineage.markdown);
        // Example: with a price of 70 and a markdown of 30, having paid 80 raises the cap by 10.
        let excess = paid.saturating_sub(price.total).min(markdown).max(0);
        Some(self.book.pricing().round_down_to_step(order.id, face.saturating_add(excess)))
    }

    /// Returns what was paid for a ticket, without fees.
    pub(crate) fn face_value(self, ticket: &Ticket) -> Result<(PriceWithList, PricedTicket), Rejection> {
        let priced = self.book.price_of_order(ticket.order).ok_or(Rejection::NoPrices)?;
        let tickets = self.tickets(ticket.order)?;
        let index = tickets.iter().position(|other| other == ticket);
        let mut paid = index.and_then(|it| priced.price.tickets.get(it)).copied().ok_or(Rejection::UnknownTicket)?;
        // Scale the price down if refunds have left the order with less money than it cost.
        let funds = Fund::total(&self.book.funds(ticket.order));
        paid.price = prorate(paid.price, funds, priced.price.total);
        if Feature::ChargeableAmounts.is_active_at(self.book.level) {
            paid.price = self.book.pricing().round_down_to_step(ticket.order, paid.price);
        }
        Ok((priced, paid))
    }
}

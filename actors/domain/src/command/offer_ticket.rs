//! `OfferTicket`: a ticket is put up for resale, or withdrawn if there is no price. Either gives it another code, and while
//! it is on offer no code opens a gate. `MakeDeal` buys it.

use super::service::{Served, served};
use crate::after_sale::{CodeChange, Fund, Offer};
use crate::features::Feature;
use crate::ids::{ChannelId, OrderId, PartnerId};
use crate::policy::TransferPolicy;
use crate::price::{AMOUNT_MAX, Paid, part_of, sum};
use crate::rejection::Rejection;
use crate::sale::{Priced, Rest, Sale, Way};
use crate::seating::Occasion;
use crate::ticket::{Ticket, TicketNumber};

impl Sale {
    pub(super) fn offer_ticket(
        &mut self,
        partner: PartnerId,
        ticket: (OrderId, u16),
        price: Option<i64>,
    ) -> Served {
        let (ticket, _) = self.check_offer(partner, ticket, price, self.now_ms)?;

        self.changing = true;
        let offer = price.map(|price| Offer { price, taker: None });
        self.after_sale
            .ticket_records
            .change(ticket.number, |stub| stub.offer = offer);
        let cause = price.map_or(CodeChange::Withdrawn, |price| CodeChange::Offered { price });
        self.reissue(&ticket, cause);
        served()
    }

    /// Checks an offer or its withdrawal. Returns the ticket and its highest asking price.
    pub(crate) fn check_offer(
        &self,
        partner: PartnerId,
        ticket: (OrderId, u16),
        price: Option<i64>,
        now_ms: u64,
    ) -> Result<(Ticket, i64), Rejection> {
        // An offer from before high demand was switched on can still be withdrawn.
        let way = if price.is_none() && self.is_high_demand() {
            TransferPolicy::None
        } else {
            TransferPolicy::FaceValue
        };
        let (ticket, allowed) = self.check_handover(partner, ticket, way)?;
        let (priced, face) = self.face_value(&ticket)?;
        let most = if allowed == TransferPolicy::Free {
            AMOUNT_MAX
        } else {
            self.resale_cap(&ticket).unwrap_or(0).max(face.price)
        };
        match price {
            Some(price)
                if !(0..=most).contains(&price)
                    || price != face.price && priced.by.list.chargeable(price) != price =>
            {
                return Err(Rejection::AmountNotAllowed {
                    most: most.unsigned_abs(),
                });
            }
            None if self
                .stub(ticket.number)
                .is_none_or(|stub| stub.offer.is_none()) =>
            {
                return Err(Rejection::NotOnOffer);
            }
            _ => {}
        }
        if price.is_some() {
            self.check_gathered(ticket.order)?;
            self.check_separable(&ticket)?;
            self.check_resellable(&ticket, None, now_ms)?;
        }
        Ok((ticket, most))
    }

    /// Checks that a ticket can be resold at a time. Offering, listing and buying all ask this. No channel: any.
    pub fn check_resellable(
        &self,
        ticket: &Ticket,
        channel: Option<ChannelId>,
        now_ms: u64,
    ) -> Result<(), Rejection> {
        let now_ms = now_ms.max(self.now_ms);
        self.check_on_sale(Way::Resale, [self.bearer(ticket)], now_ms)?;
        self.check_unused(ticket.order, &[*ticket])?;
        if !self.has(Feature::ResaleLimits) {
            return Ok(());
        }
        if self.is_high_demand() {
            return Err(Rejection::HandoverForbidden);
        }
        self.check_resold_type(ticket, channel)?;
        self.check_separable(ticket)?;
        let (places, at) = (
            self.places_of_tickets(&[*ticket]),
            Occasion { channel, now_ms },
        );
        match self.seating.check_sellable(&places, places.as_slice(), at) {
            // A resale takes no place from a batch.
            Err(Rejection::SoldOut { .. }) => Ok(()),
            checked => checked,
        }
    }

    /// Keeps a ticket within the channels of its type. A resale names no membership, so members' types are not resold.
    fn check_resold_type(
        &self,
        ticket: &Ticket,
        channel: Option<ChannelId>,
    ) -> Result<(), Rejection> {
        let Some((priced, ticket_type)) = self.listed_price_of_order(ticket.order).zip(ticket.kind)
        else {
            return Ok(());
        };
        let kind = priced.by.list.types.get(usize::from(ticket_type));
        let is_open = kind.is_none_or(|kind| match channel {
            Some(channel) => kind.who.admits(channel, &Default::default()),
            None => kind.who.members.is_empty(),
        });
        is_open
            .then_some(())
            .ok_or(Rejection::TicketTypeForOthers { ticket_type })
    }

    /// Checks that a ticket may be an order by itself, and that the others of its order may stay without it.
    fn check_separable(&self, ticket: &Ticket) -> Result<(), Rejection> {
        if !self.seating.has_roles() {
            return Ok(());
        }
        self.seating
            .check_whole(&self.places_of_tickets(&[*ticket]))?;
        self.check_leaving(ticket.order, &[ticket.number.place], Rest::AsItIs)
            .map(drop)
    }

    /// Returns what a ticket cost its buyer before goodwill refunds, up to its original price.
    fn resale_cap(&self, ticket: &Ticket) -> Option<i64> {
        let order = self
            .order(ticket.order)
            .filter(|_| self.has(Feature::ResaleLimits))?;
        let Priced { price, by, .. } = self.listed_price_of_order(order.id)?;
        let at = self
            .tickets(order.id)
            .ok()?
            .iter()
            .position(|other| other == ticket)?;
        let paid = sum([
            Fund::total(&self.funds(order.id)),
            self.goodwill(order.id),
            self.premium_within_price(order.id),
        ]);
        let face = by
            .list
            .reduced_to(&price, paid, order.channel)
            .tickets
            .get(at)?
            .price;
        let markdown = self.lineage(order.id).map_or(0, |lineage| lineage.markdown);
        let beyond = paid.saturating_sub(price.total).min(markdown).max(0);
        Some(self.chargeable(order.id, face.saturating_add(beyond)))
    }

    /// Returns what was paid for a ticket, without fees.
    pub(super) fn face_value(&self, ticket: &Ticket) -> Result<(Priced, Paid), Rejection> {
        let priced = self
            .price_of_order(ticket.order)
            .ok_or(Rejection::NoPrices)?;
        let at = self
            .tickets(ticket.order)?
            .iter()
            .position(|other| other == ticket);
        let paid = at.and_then(|at| priced.price.tickets.get(at)).copied();
        let mut paid = paid.ok_or(Rejection::UnknownTicket)?;
        let funds = sum(self.funds(ticket.order).iter().map(|fund| fund.amount));
        paid.price = part_of(paid.price, funds, priced.price.total);
        if self.has(Feature::ChargeableAmounts) {
            paid.price = self.chargeable(ticket.order, paid.price);
        }
        Ok((priced, paid))
    }

    /// Returns whether a buyer is paying for a ticket on offer.
    pub fn is_taken(&self, ticket: TicketNumber, now_ms: u64) -> bool {
        let taker = self
            .stub(ticket)
            .and_then(|stub| self.payment(stub.offer?.taker?));
        taker.is_some_and(|payment| payment.is_awaited_at(now_ms))
    }

    pub(super) fn check_untaken(&self, ticket: TicketNumber) -> Result<(), Rejection> {
        if self.is_taken(ticket, self.now_ms) {
            return Err(Rejection::OfferTaken);
        }
        Ok(())
    }
}

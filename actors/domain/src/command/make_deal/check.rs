//! Checks a deal, and works out what is left to pay. It changes nothing.

use super::exchange::Exchange;
use super::paid_by;
use crate::after_sale::{EventStatus, Lineage};
use crate::command::service::at_most;
use crate::hold::Hold;
use crate::ids::{OrderId, PartnerId};
use crate::orders::Deal;
use crate::outcome::{SeatRun, SeatRuns};
use crate::price::{Paid, Price};
use crate::rejection::Rejection;
use crate::sale::{Leaving, Rest, Sale, Way};
use crate::seating::{Earmark, Occasion, Weight};
use crate::ticket::{Ticket, TicketNumber};

/// The most payments that one order may rest on, and the most exchanges that may rest on one payment.
const FUNDS_MAX: usize = 16;
const HEIRS_MAX: usize = 1_000;

/// A deal that a check has found possible.
#[must_use]
pub(in crate::command) struct Agreed {
    /// The money that is left to pay.
    pub(super) due: i64,
    pub(super) owner: Hold,
    pub(super) given: Given,
    pub(super) taken: Taken,
    /// The new order's price; `None`: that of its hold, if any.
    pub(super) price: Option<Price>,
    pub(super) lineage: Option<Lineage>,
}

pub(super) enum Given {
    Tickets {
        old: Leaving,
        credit: i64,
        /// The goodwill refunds that move to the new order.
        goodwill: i64,
    },
    Voucher {
        key: u128,
        credit: i64,
    },
    /// Another buyer's ticket, and what that buyer gains beyond its price.
    Resold {
        old: Leaving,
        profit: i64,
    },
}

pub(super) enum Taken {
    Hold(Earmark),
    /// Places that are free, or will be once the other half is done.
    Places(SeatRuns),
}

impl Sale {
    /// The deadlines of the policy are those of `at_ms`. Only a quote has one after the log's time, which then replaces it.
    pub(super) fn check_deal(
        &self,
        deal: &Deal,
        order: OrderId,
        owner: Hold,
        at_ms: u64,
    ) -> Result<Agreed, Rejection> {
        if self.desk().fate == EventStatus::Cancelled {
            return Err(Rejection::EventCancelled);
        }
        if !deal.has_hold() && self.seating.hold(owner.id).is_some() {
            return Err(Rejection::HoldIdInUse);
        }
        let total = self
            .orders
            .owed_for(owner.id)
            .map_or(0, |money| money.amount);
        let held = self.seating.check_hold(owner.id, owner.partner);
        let now_ms = at_ms.max(self.now_ms);
        let held = held.and_then(|held| self.check_checkout_at(held.hold(), now_ms).map(|()| held));
        let (credit, given) = match deal {
            Deal::Resale { ticket, price } => {
                return self.check_resale(*ticket, *price, order, owner, now_ms);
            }
            Deal::Move { old, places, seats } => {
                let mut old = self.check_given(*old, places, owner.partner, at_ms)?;
                old.tickets.sort_by_cached_key(|ticket| {
                    places
                        .iter()
                        .position(|place| *place == ticket.number.place)
                });
                return self.check_move(
                    old,
                    seats,
                    owner,
                    (Way::Purchase, &SeatRuns::default()),
                    at_ms,
                );
            }
            Deal::Season { parts } => {
                let first_event_id = parts.first().map_or(0, |(event, _)| event.0);
                return Err(Rejection::PartOfSeason { first_event_id });
            }
            Deal::Voucher { key } => {
                let left = self
                    .voucher(*key)
                    .zip(self.price_list())
                    .map(|(left, (_, known))| known.list.chargeable(left));
                let left = left.filter(|left| *left > 0);
                let credit = left.ok_or(Rejection::UnknownVoucher)?.min(total);
                (credit, Given::Voucher { key: *key, credit })
            }
            Deal::Exchange { old, places } => {
                let old = self.check_given(*old, places, owner.partner, at_ms)?;
                let hold = held.as_ref().map_err(|why| *why)?.hold();
                let places = &hold.seats;
                // A group that fails is refunded in full, whatever the ladder says.
                let own = self
                    .price_of_hold(owner.id)
                    .map(|priced| Price::clone(&priced.price));
                if own.as_ref().is_some_and(|price| self.is_for_groups(price)) {
                    return Err(Rejection::GroupOpen);
                }
                // Fewer new tickets than old ones would be a return that passes the ladder by.
                let had = self.seating.weigh(&self.places_of_tickets(&old.tickets));
                let all = (old.tickets.len() as u32, self.seating.tickets_in(places));
                for (given, taken) in [all, (had.tickets, self.seating.weigh(places).tickets)] {
                    if taken < given {
                        return Err(Rejection::ExchangeUneven { given, taken });
                    }
                }
                let (owner, places) = (hold.clone(), places.clone());
                let exchange =
                    self.price_exchange(old, (&places, own.clone()), owner.channel, at_ms)?;
                let mut agreed = self.agree(exchange, &places, (owner, Taken::Hold(held?)), at_ms);
                agreed.price.take_if(|price| own.as_ref() == Some(price));
                return Ok(agreed);
            }
        };
        let held = held?;
        Ok(Agreed {
            due: total.saturating_sub(credit),
            owner: held.hold().clone(),
            given,
            taken: Taken::Hold(held),
            price: None,
            lineage: None,
        })
    }

    pub(super) fn check_given(
        &self,
        old: OrderId,
        places: &[u16],
        partner: PartnerId,
        at_ms: u64,
    ) -> Result<Leaving, Rejection> {
        let leaving = self.check_exchange(old, places, partner, at_ms, Rest::Anew)?;
        self.check_divisible(old)?;
        Ok(leaving)
    }

    /// Checks that one more order may come from a purchase.
    pub(super) fn check_divisible(&self, old: OrderId) -> Result<(), Rejection> {
        self.check_gathered(old)?;
        self.check_relatives(old)?;
        let funds = self.funds(old);
        at_most(funds.len(), FUNDS_MAX)?;
        for case in paid_by(&funds).filter_map(|order| self.case(order)) {
            at_most(case.heirs.len(), HEIRS_MAX)?;
        }
        Ok(())
    }

    /// The buyer ends with as many tickets as before, so no pass and no limit is asked. The quota is asked for more places.
    /// The counter uses `Way::Checkout`, and may name house seats.
    pub(super) fn check_move(
        &self,
        mut old: Leaving,
        seats: &[SeatRun],
        owner: Hold,
        (way, house_seats): (Way, &SeatRuns),
        at_ms: u64,
    ) -> Result<Agreed, Rejection> {
        let now_ms = at_ms.max(self.now_ms);
        self.check_on_sale(way, [], now_ms)?;
        let owner = Hold {
            buyer: old.order.buyer,
            channel: old.order.channel,
            ..owner
        };
        let places = self.check_exactly(&owner, seats)?;
        let instead = self.places_of_tickets(&old.tickets);
        let channel = Some(owner.channel);
        self.seating
            .check_sellable(&places, instead.as_slice(), Occasion { channel, now_ms })?;
        let (had, has) = (self.seating.weigh(&instead), self.seating.weigh(&places));
        let all = (old.tickets.len() as u32, self.seating.tickets_in(&places));
        for (given, taken) in [all, (had.tickets, has.tickets)] {
            if taken != given {
                return Err(Rejection::ExchangeUneven { given, taken });
            }
        }
        let (more, left) = (
            has.places.saturating_sub(had.places),
            self.seating.quota_left(owner.channel),
        );
        if !self.rules().channels.is_empty() && more > left {
            return Err(Rejection::ChannelQuota { left });
        }
        let mut needed = self.places_beyond(&places, &instead);
        if house_seats.seats() > 0 {
            needed = self
                .seating
                .runs_of(self.divide(&needed, house_seats).1.into_iter());
        }
        let exactly = self.exactly(&needed);
        self.seating.check_available(&exactly.ask(&owner))?;
        // The first ticket that was named gets the first place that was named.
        let asked = self.heads_as_named(&SeatRuns::from_slice(seats), &places);
        let mut pairs: Vec<_> = asked.into_iter().zip(old.tickets).collect();
        pairs.sort_by_key(|(place, _)| *place);
        old.tickets = pairs.into_iter().map(|(_, ticket)| ticket).collect();
        let kinds = old.tickets.iter().map(|ticket| self.bearer(ticket).kind);
        let price = self.list_price(&places, kinds, channel)?;
        let price = price.map(|price| Price {
            at_ms: now_ms,
            ..price
        });
        self.check_places_at(way, &places, price.as_ref(), now_ms)?;
        let free = price
            .as_ref()
            .filter(|_| way == Way::Checkout)
            .and_then(|price| self.complimentary_again(&old, price));
        let price =
            price.map(|price| self.price_named_seats(&old, (&places, price), owner.channel));
        let exchange = match free {
            Some(price) => Exchange::free(old, price),
            None => self.price_exchange(old, (&places, price), owner.channel, at_ms)?,
        };
        Ok(self.agree(
            exchange,
            &places,
            (owner, Taken::Places(places.clone())),
            at_ms,
        ))
    }

    /// Returns the price of a resold ticket up to its face value, and the rest of the asking price.
    pub(super) fn price_resale(
        &self,
        ticket: &Ticket,
        asked: i64,
    ) -> Result<(Price, i64), Rejection> {
        let (priced, face) = self.face_value(ticket)?;
        let paid = Paid {
            price: asked.min(face.price),
            ..face
        };
        let price = priced
            .by
            .list
            .price_plainly(priced.price.version, self.now_ms, vec![paid]);
        Ok((price, asked.saturating_sub(paid.price)))
    }

    fn check_resale(
        &self,
        number: TicketNumber,
        asked: i64,
        order: OrderId,
        owner: Hold,
        now_ms: u64,
    ) -> Result<Agreed, Rejection> {
        let offer = self.stub(number).and_then(|stub| stub.offer);
        let offer = offer
            .filter(|offer| offer.price == asked)
            .ok_or(Rejection::NotOnOffer)?;
        if offer.taker != Some(order) && self.is_taken(number, now_ms) {
            return Err(Rejection::OfferTaken);
        }
        // The place is sold already, so only the buyer's limit counts, and no quota.
        if let Err(limit @ Rejection::LimitPerBuyer { .. }) =
            self.seating
                .check_limits(owner.partner, owner.buyer, owner.channel, Weight::of(1))
        {
            return Err(limit);
        }
        let ticket = self.ticket(number)?;
        self.check_resellable(&ticket, Some(owner.channel), now_ms)?;
        self.check_relatives(ticket.order)?;
        let (mut price, profit) = self.price_resale(&ticket, asked)?;
        let mut old = self.check_leaving(ticket.order, &[number.place], Rest::AsItIs)?;
        (old.for_tickets, old.for_fees) = (old.refund().min(price.total), 0);
        let places = self.places_of_tickets(&[ticket]);
        self.seating.check_whole(&places)?;
        let lineage = self.inherit_in_resale(&old, &owner, &mut price);
        Ok(Agreed {
            due: price.total.saturating_add(profit),
            owner,
            given: Given::Resold { old, profit },
            taken: Taken::Places(places),
            price: Some(price),
            lineage,
        })
    }
}

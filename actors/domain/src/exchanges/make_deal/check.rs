//! Validates a deal (an exchange, a voucher payment or a resale), and computes the amount due.
//!
//! `owner` is a hold, possibly a placeholder, that names the new order's buyer, partner and channel.

use onsale_core::hold::Hold;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::orders::Deal;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::{Price, PricedTicket};
use onsale_core::rejection::Rejection;
use onsale_core::seating::{CheckedHold, LimitUsage, SaleContext};
use onsale_core::ticket::{Ticket, TicketNumber};

use super::exchange::Exchange;
use super::funding_orders;
use crate::command::service::check_len;
use crate::event::on_sale::SaleAction;
use crate::exchanges::check_even;
use crate::orders::Lineage;
use crate::returns::removal::{Removal, Repricing};
use crate::sale::Sale;
use crate::sale::parts::OrderBook;

/// The most payments that may fund one order.
const FUNDS_MAX: usize = 16;
/// The most exchanges that one payment may fund.
const FUNDED_ORDERS_MAX: usize = 1_000;

#[must_use]
pub(crate) struct CheckedDeal {
    pub(super) due: i64,
    pub(super) owner: Hold,
    pub(super) trade: Redemption,
    pub(super) target: Target,
    /// The new order's price, or `None` to keep the price of its hold.
    pub(super) price: Option<Price>,
    pub(super) lineage: Option<Lineage>,
}

/// The tickets or the voucher that a deal consumes.
pub(super) enum Redemption {
    Tickets {
        old: Removal,
        credit: i64,
        /// The goodwill refunds that move to the new order.
        goodwill: i64,
    },
    GiftCard {
        credit: i64,
    },
    Voucher {
        key: u128,
        credit: i64,
    },
    /// Another buyer's ticket, and that seller's profit above face value.
    Resold {
        old: Removal,
        profit: i64,
    },
}

pub(super) enum Target {
    Hold(CheckedHold),
    /// Places that are available, or will be once the old tickets are returned.
    Places(SeatRuns),
}

impl Sale {
    /// Validates a deal, with the policy's deadlines evaluated at `at_ms`. Only a quote passes a time later than the
    /// sale's clock, and that time is then treated as the present.
    pub(super) fn check_deal(
        &self,
        deal: &Deal,
        order: OrderId,
        owner: Hold,
        at_ms: u64,
    ) -> Result<CheckedDeal, Rejection> {
        self.after_sale.header.check_not_cancelled()?;
        if !deal.has_hold() && self.seating.hold(owner.id).is_some() {
            return Err(Rejection::HoldIdInUse);
        }
        let total = self.orders.owed_for(owner.id).map_or(0, |it| it.amount);
        // Moves and resales have no hold, so any error stays in `held` until a deal needs the hold.
        let held = self.seating.check_hold(owner.id, owner.partner);
        let now_ms = at_ms.max(self.now_ms);
        let held = held.and_then(|held| self.check_checkout_at(held.hold(), now_ms).map(|()| held));
        let by_cards = self.stored_value().gift_card_part(owner.id, order);
        let (credit, trade) = match deal {
            Deal::Resale { ticket, price } => {
                return self.check_resale(*ticket, *price, order, owner, now_ms);
            }
            Deal::Move { old, places, seats } => {
                let mut old = self.check_old_tickets(*old, places, owner.partner, at_ms)?;
                sort_as_requested(&mut old.tickets, places);
                let (mode, house_seats) = (SaleAction::Purchase, SeatRuns::default());
                return self.check_move(old, seats, owner, mode, &house_seats, at_ms);
            }
            Deal::AcrossEvents { parts } => {
                return Err(Rejection::PartOfSeason { first_event_id: parts.first().map_or(0, |(event, _)| event.0) });
            }
            Deal::DateExchange => return Err(Rejection::PartOfSeason { first_event_id: 0 }),
            Deal::Voucher { .. } if by_cards > 0 => {
                let credit = by_cards.min(total);
                (credit, Redemption::GiftCard { credit })
            }
            Deal::Voucher { key } => {
                let left = Some(self.stored_value().spendable_for(*key, order)).filter(|left| *left > 0);
                let credit = left.ok_or(Rejection::UnknownVoucher)?.min(total);
                (credit, Redemption::Voucher { key: *key, credit })
            }
            Deal::Exchange { old, places } => {
                let old = self.check_old_tickets(*old, places, owner.partner, at_ms)?;
                let hold = held.as_ref().map_err(|error| *error)?.hold();
                self.ticket_book().check_party_with_hold(&old, hold)?;
                let places = &hold.seats;
                // Refuse a group-purchase price: a failed group is refunded in full, which would bypass the refund
                // tiers.
                let quoted = self.price_of_hold(owner.id).map(|priced| Price::clone(&priced.price));
                if quoted.as_ref().is_some_and(|price| self.order_terms().needs_group(price)) {
                    return Err(Rejection::GroupOpen);
                }
                // Taking fewer tickets than were handed in would be a return that bypasses the refund tiers.
                let vacated = self.seats().places_of_tickets(&old.tickets);
                let before = self.seating.limit_usage(&vacated);
                let counts = (old.tickets.len() as u32, self.seating.tickets_in(places));
                let after = self.seating.limit_usage(places);
                for (given, taken) in [counts, (before.tickets, after.tickets)] {
                    if taken < given {
                        return Err(Rejection::ExchangeUneven { given, taken });
                    }
                }
                let (owner, places) = (hold.clone(), places.clone());
                let exchange = self.price_exchange(old, &places, quoted.clone(), owner.channel, at_ms)?;
                let mut checked = self.exchange_deal(exchange, &places, owner, Target::Hold(held?), at_ms);
                // If the price is unchanged, the hold keeps the one that it has.
                checked.price.take_if(|price| quoted.as_ref() == Some(price));
                return Ok(checked);
            }
        };
        let held = held?;
        Ok(CheckedDeal {
            due: total.saturating_sub(credit),
            owner: held.hold().clone(),
            trade,
            target: Target::Hold(held),
            price: None,
            lineage: None,
        })
    }

    pub(super) fn check_old_tickets(
        &self,
        old: OrderId,
        places: &[u16],
        partner: PartnerId,
        at_ms: u64,
    ) -> Result<Removal, Rejection> {
        let plan = self.check_exchange(old, places, partner, at_ms, Repricing::Recalculate)?;
        self.order_book().check_can_derive_order(old)?;
        Ok(plan)
    }

    /// Validates a move to other seats. The number of tickets stays the same, so no pass or buyer limit is checked, and
    /// only additional places count against the channel's quota. The box office passes `SaleAction::Checkout`, and may
    /// name `house_seats`, which are blocked for the public.
    pub(super) fn check_move(
        &self,
        mut old: Removal,
        seats: &[SeatRun],
        owner: Hold,
        mode: SaleAction,
        house_seats: &SeatRuns,
        at_ms: u64,
    ) -> Result<CheckedDeal, Rejection> {
        let now_ms = at_ms.max(self.now_ms);
        self.check_on_sale(mode, [], now_ms)?;
        let owner = Hold { buyer: old.order.buyer, channel: old.order.channel, ..owner };
        let places = self.seats().check_exact_seats(&owner, seats)?;
        let vacated = self.seats().places_of_tickets(&old.tickets);
        let channel = Some(owner.channel);
        self.ticket_book().check_places_of_order(old.order.id, &places)?;
        self.ticket_book().check_party_after(&old, Some(&places))?;
        self.seating.check_sections_sell(&places, vacated.as_slice(), SaleContext { channel, now_ms })?;
        // The ticket counts must match, and any additional places must fit into the quota.
        let before = self.seating.limit_usage(&vacated);
        let after = self.seating.limit_usage(&places);
        check_even(old.tickets.len() as u32, self.seating.tickets_in(&places))?;
        check_even(before.tickets, after.tickets)?;
        let added = after.places.saturating_sub(before.places);
        let left = self.seating.quota_left(owner.channel);
        if !self.rules().channels.is_empty() && added > left {
            return Err(Rejection::ChannelQuota { left });
        }
        // Only the places that are neither vacated by this move nor house seats need to be available.
        let mut needed = self.seats().extra_places(&places, &vacated);
        if house_seats.seats() > 0 {
            let (_, ordinary) = self.seats().partition_places(&needed, house_seats);
            needed = self.seating.runs_of(ordinary.into_iter());
        }
        let exact = self.seats().exact_seats(&needed);
        self.seating.check_available(&exact.to_request(&owner))?;
        self.check_kept_standing(&exact.lines)?;
        // Tickets and places are paired in the order of the request.
        let requested = self.seats().primary_places_in_request_order(&SeatRuns::from_slice(seats), &places);
        let mut pairs: Vec<_> = requested.into_iter().zip(old.tickets).collect();
        pairs.sort_by_key(|(place, _)| *place);
        old.tickets = pairs.into_iter().map(|(_, ticket)| ticket).collect();
        // Price the new places with the old tickets' types.
        let kinds = old.tickets.iter().map(|it| self.ticket_class(it).kind);
        let price = self.list_price(&places, kinds, channel)?;
        let price = price.map(|price| Price { at_ms: now_ms, ..price });
        self.check_places_at(mode, &places, price.as_ref(), now_ms)?;
        // At a counter, complimentary tickets stay free.
        let free = price
            .as_ref()
            .filter(|_| mode == SaleAction::Checkout)
            .and_then(|price| self.order_terms().keep_complimentary(&old, price));
        let price = price.map(|price| self.price_named_seats(&old, &places, price, owner.channel));
        let exchange = match free {
            Some(price) => Exchange::free(old, price),
            None => self.price_exchange(old, &places, price, owner.channel, at_ms)?,
        };
        let target = Target::Places(places.clone());
        Ok(self.exchange_deal(exchange, &places, owner, target, at_ms))
    }

    /// Returns the price of a resold ticket up to its face value, and the rest of the asking price.
    pub(super) fn price_resale(&self, ticket: &Ticket, asking: i64) -> Result<(Price, i64), Rejection> {
        let (priced, face) = self.ticket_book().face_value(ticket)?;
        let paid = PricedTicket { price: asking.min(face.price), ..face };
        let list = &priced.price_list.list;
        let price = list.price_without_fees(priced.price.version, self.now_ms, vec![paid]);
        Ok((price, asking.saturating_sub(paid.price)))
    }

    fn check_resale(
        &self,
        number: TicketNumber,
        asking: i64,
        order: OrderId,
        owner: Hold,
        now_ms: u64,
    ) -> Result<CheckedDeal, Rejection> {
        let offer = self.ticket_record(number).and_then(|record| record.offer);
        let offer = offer.filter(|offer| offer.price == asking).ok_or(Rejection::NotOnOffer)?;
        let is_others_turn =
            self.resale_turn(number).is_some_and(|turn| (turn.partner, turn.buyer) != (owner.partner, owner.buyer));
        if offer.buying_order != Some(order) && (is_others_turn || self.has_pending_resale(number, now_ms)) {
            return Err(Rejection::OfferTaken);
        }
        // The place is sold already, so only the buyer's limit counts, and no quota.
        if let Err(limit @ Rejection::LimitPerBuyer { .. }) =
            self.seating.check_limits(owner.partner, owner.buyer, owner.channel, LimitUsage::from_seats(1))
        {
            return Err(limit);
        }
        let ticket = self.ticket(number)?;
        self.check_resellable(&ticket, Some(owner.channel), now_ms)?;
        self.order_book().check_relatives(ticket.order)?;
        let (mut price, profit) = self.price_resale(&ticket, asking)?;
        let mut old = self.check_removal(ticket.order, &[number.place], Repricing::Keep)?;
        self.ticket_book().check_party_after(&old, None)?;
        // The seller's refund is capped at the resale price, and excludes fees.
        (old.ticket_refund, old.fee_refund) = (old.refund().min(price.total), 0);
        let places = self.seats().places_of_tickets(&[ticket]);
        self.seating.check_valid_combination(&places)?;
        let lineage = self.inherit_in_resale(&old, &owner, &mut price);
        Ok(CheckedDeal {
            due: price.total.saturating_add(profit),
            owner,
            trade: Redemption::Resold { old, profit },
            target: Target::Places(places),
            price: Some(price),
            lineage,
        })
    }
}

impl OrderBook<'_> {
    pub(super) fn check_can_derive_order(self, old: OrderId) -> Result<(), Rejection> {
        self.check_not_awaiting_group(old)?;
        self.check_relatives(old)?;
        let funds = self.funds(old);
        check_len(funds.len(), FUNDS_MAX)?;
        for record in funding_orders(&funds).filter_map(|order| self.after_sale_record(order)) {
            check_len(record.funded_orders.len(), FUNDED_ORDERS_MAX)?;
        }
        Ok(())
    }
}

pub(super) fn sort_as_requested(tickets: &mut [Ticket], places: &[u16]) {
    tickets.sort_by_cached_key(|ticket| places.iter().position(|it| *it == ticket.number.place));
}

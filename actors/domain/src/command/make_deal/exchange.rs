//! The money of an exchange. From log level 3 on, an equal seat costs only the exchange fee: the new tickets keep whatever
//! made the old ones cheaper.

use super::check::{Agreed, Given, Taken};
use crate::after_sale::{Fund, OutboxTopic, Premium};
use crate::command::service::at_most;
use crate::features::Feature;
use crate::hold::Hold;
use crate::ids::{ChannelId, OrderId};
use crate::outcome::SeatRuns;
use crate::price::{Located, Price, TICKETS_MAX, part_of, sum};
use crate::rejection::Rejection;
use crate::sale::{Leaving, Rest, Sale};

/// One way to price an exchange.
pub(super) struct Exchange {
    old: Leaving,
    price: Option<Price>,
    /// The money that the new order gets. It is below the price if the old tickets' money was below theirs.
    payable: i64,
    /// The part of that difference which was refunded as goodwill.
    goodwill: i64,
}

impl Exchange {
    pub(super) fn free(old: Leaving, price: Price) -> Exchange {
        Exchange {
            old,
            price: Some(price),
            payable: 0,
            goodwill: 0,
        }
    }

    fn cost(&self) -> i64 {
        self.payable.saturating_sub(self.old.refund())
    }
}

impl Sale {
    pub(super) fn agree(
        &self,
        exchange: Exchange,
        places: &SeatRuns,
        (owner, taken): (Hold, Taken),
        at_ms: u64,
    ) -> Agreed {
        let Exchange {
            old,
            price,
            payable,
            goodwill,
        } = exchange;
        let credit = old.refund().min(payable);
        Agreed {
            due: payable.saturating_sub(credit),
            lineage: self.lineage_after(&old, (&self.sections_in(places), price.as_ref()), at_ms),
            owner,
            given: Given::Tickets {
                old,
                credit,
                goodwill,
            },
            taken,
            price,
        }
    }

    fn sections_in(&self, places: &SeatRuns) -> Vec<u16> {
        self.places_of(&self.seating.heads(places))
            .map(|place| place.section)
            .collect()
    }

    /// Turns the list price of named seats into their own price.
    pub(super) fn price_named_seats(
        &self,
        old: &Leaving,
        (places, price): (&SeatRuns, Price),
        channel: ChannelId,
    ) -> Price {
        let Some(known) = self
            .price_list_of(price.version)
            .filter(|_| self.has(Feature::ExchangesKeepTerms))
        else {
            return price;
        };
        let sections = self.sections_in(places);
        let mut price =
            known
                .list
                .price_by_place(Located { price, sections }, channel, &self.add_ons());
        // The tickets keep their types, which may have needed a code.
        if let Some(old) = self.listed_price_of_order(old.order.id) {
            price.codes.inherit(&old.price.codes);
        }
        price
    }

    /// Prices the new tickets, and limits what the old ones bring. `own` is the price of the new places alone. The buyer
    /// gets that or the old discounts, whichever costs less, but never both.
    pub(super) fn price_exchange(
        &self,
        old: Leaving,
        (places, own): (&SeatRuns, Option<Price>),
        channel: ChannelId,
        at_ms: u64,
    ) -> Result<Exchange, Rejection> {
        let (price, given) = match (own, self.price_of_leaving(&old)) {
            (Some(price), given) if self.has(Feature::ExchangesKeepTerms) => {
                (price, given.unwrap_or_default())
            }
            (price, _) => {
                let payable = price.as_ref().map_or(0, |price| price.total);
                return Ok(Exchange {
                    old,
                    price,
                    payable,
                    goodwill: 0,
                });
            }
        };
        let mut own = Located {
            price,
            sections: self.sections_in(places),
        };
        let named = Vec::from_iter(old.tickets.iter().map(|ticket| ticket.number.place));
        let mut intact = if old.is_overridden {
            self.check_overridden(old.order.id, &named)?
        } else {
            self.check_exchange(old.order.id, &named, old.order.partner, at_ms, Rest::AsItIs)?
        };
        intact.tickets.clone_from(&old.tickets);
        let carried = self.carry_discounts(intact, &given, &own, channel);
        if let Some(known) = self.price_list_of(own.price.version) {
            known
                .list
                .inherit_marks(&given.price, &mut own.price, channel);
        }
        let own = self.with_goodwill(old, &given.price, own.price);
        let off = |price: &Price| sum(price.off.iter().map(|off| off.amount));
        let is_better = |carried: &Exchange| {
            if given.price.origin == 0 {
                return carried.cost() < own.cost();
            }
            // The tickets that stay are repriced only if the exchange gains or loses a discount.
            let discounts = [carried, &own].map(|it| it.price.as_ref().map_or(0, off));
            discounts == [off(&given.price), 0] && carried.old.withheld == 0
                || carried.cost() <= own.cost()
        };
        let mut best = carried.filter(is_better).unwrap_or(own);
        if let Some(price) = &best.price
            && let Some(known) = self.price_list_of(price.version)
        {
            let fees = price
                .total
                .saturating_sub(known.list.gross(&known.list.taxed(price)));
            self.limit_to_tiers(&mut best.old, (fees, best.payable), at_ms);
        }
        Ok(best)
    }

    /// Takes the old tickets' share of goodwill refunds off what the new ones cost.
    fn with_goodwill(&self, old: Leaving, given: &Price, price: Price) -> Exchange {
        let order = old.order.id;
        let (all, funds) = (self.goodwill(order), Fund::total(&self.funds(order)));
        let share = all.saturating_sub(part_of(all, funds.saturating_sub(old.worth), funds));
        let share = share.min(given.total.saturating_sub(old.worth)).max(0);
        let goodwill = self.chargeable(order, share).min(price.total);
        Exchange {
            old,
            payable: price.total.saturating_sub(goodwill),
            price: Some(price),
            goodwill,
        }
    }

    fn carry_discounts(
        &self,
        mut old: Leaving,
        given: &Located,
        new: &Located,
        channel: ChannelId,
    ) -> Option<Exchange> {
        let order = old.order.id;
        let (priced, newer) = (
            self.listed_price_of_order(order)?,
            self.price_list_of(new.price.version)?,
        );
        let list = &priced.by.list;
        let mut price = list.carry(given, new, &newer.list)?;
        list.inherit_marks(&given.price, &mut price, channel);
        if price.origin > 0 {
            let mut after = self.remaining_tickets(&old);
            after.join(&price, &new.sections);
            at_most(after.sections.len(), TICKETS_MAX).ok()?;
            // Tickets of another type or section may break up a bundle or a group.
            let mut lost = self.unearned(order, after).less(self.unearned_now(order));
            if !self.is_second_hand(order) {
                lost.take_from(&mut price, list, channel);
            }
            self.withhold(&mut old, lost.gross(), self.uncovered(order));
        }
        let worth = old.worth;
        let mut exchange = self.with_goodwill(old, &given.price, price);
        // A resale below face value or a lost discount lowers what is left to pay, but is never paid out.
        let unpaid = given
            .price
            .total
            .saturating_sub(worth)
            .saturating_sub(exchange.goodwill);
        let waived = unpaid.min(exchange.payable.saturating_sub(worth)).max(0);
        exchange.payable = exchange.payable.saturating_sub(waived);
        Some(exchange)
    }

    /// Refunds what the new tickets do not use up only as far as a return would.
    pub(super) fn limit_to_tiers(
        &self,
        old: &mut Leaving,
        (new_fees, payable): (i64, i64),
        at_ms: u64,
    ) {
        let order = old.order.id;
        let returns = self
            .after_sale
            .policy_at(self.terms_number(order))
            .returns
            .as_ref();
        let Some(returns) =
            returns.filter(|_| !old.is_overridden && !self.is_excused(order, at_ms))
        else {
            return;
        };
        let beyond_tickets = payable.saturating_sub(old.worth.saturating_sub(old.for_fees));
        let credited_fees = old
            .for_fees
            .min(new_fees.max(beyond_tickets))
            .min(payable)
            .max(0);
        let credit = old.for_tickets.min(payable.saturating_sub(credited_fees));
        let refund = self.refund_by_tiers(
            old,
            old.for_tickets.saturating_sub(credit),
            &returns.ladder,
            at_ms,
        );
        if !returns.with_fees || refund.is_err() {
            old.for_fees = credited_fees;
        }
        old.for_tickets = credit.saturating_add(self.chargeable(order, refund.unwrap_or(0)));
    }

    /// Drafts the shares of the money that the new order has got, and records what else came with it.
    pub(super) fn draft_exchange(
        &mut self,
        order: OrderId,
        goodwill: i64,
        premium: Option<Premium>,
    ) {
        self.tell(order, OutboxTopic::Placed);
        let mut money = self.money_of(order);
        for (account, amount) in money.posted.credits() {
            self.draft(account, amount.wrapping_neg());
        }
        (money.goodwill, money.premium) = (goodwill, premium);
        self.put_money(order, money);
    }
}

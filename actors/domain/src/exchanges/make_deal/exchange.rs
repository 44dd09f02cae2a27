//! Prices an exchange of tickets. Once `Feature::ExchangesKeepTerms` is active, the new tickets keep the old ones'
//! discounts, so an equivalent seat costs only the exchange fee.

use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::ChannelId;
use onsale_core::outcome::SeatRuns;
use onsale_core::price::{Price, PriceWithSections, TICKETS_MAX, prorate, sum};
use onsale_core::rejection::Rejection;

use super::CheckedDeal;
use super::check::{Redemption, Target};
use crate::command::service::check_len;
use crate::returns::removal::{Removal, Repricing};
use crate::sale::Sale;
use crate::sale::after_sale::Fund;
use crate::sale::parts::OrderBook;

pub(super) struct Exchange {
    /// The removal of the old tickets. Its `worth` is the money that still pays for them.
    old: Removal,
    price: Option<Price>,
    /// The amount that funds the new order. It is below the price if the old tickets were funded below their price.
    payable: i64,
    /// The part of that difference which was refunded as goodwill, that is, while the tickets stayed valid.
    pub(crate) goodwill: i64,
}

impl Exchange {
    pub(super) fn free(old: Removal, price: Price) -> Exchange {
        Exchange { old, price: Some(price), payable: 0, goodwill: 0 }
    }

    /// Returns the buyer's net cost, which is negative if they get money back.
    fn cost(&self) -> i64 {
        self.payable.saturating_sub(self.old.refund())
    }
}

impl Sale {
    pub(super) fn exchange_deal(
        &self,
        exchange: Exchange,
        places: &SeatRuns,
        owner: Hold,
        target: Target,
        at_ms: u64,
    ) -> CheckedDeal {
        let Exchange { old, price, payable, goodwill } = exchange;
        let credit = old.refund().min(payable);
        CheckedDeal {
            due: payable.saturating_sub(credit),
            lineage: self.lineage_after(&old, &self.seats().sections_in(places), price.as_ref(), at_ms),
            owner,
            trade: Redemption::Tickets { old, credit, goodwill },
            target,
            price,
        }
    }

    /// Applies the price rules that every buyer gets to the list price of explicitly chosen seats.
    pub(super) fn price_named_seats(
        &self,
        old: &Removal,
        places: &SeatRuns,
        price: Price,
        channel: ChannelId,
    ) -> Price {
        let prices = self.price_list_of(price.version);
        let Some(prices) = prices.filter(|_| self.has(Feature::ExchangesKeepTerms)) else {
            return price;
        };
        let sections = self.seats().sections_in(places);
        let date_ms = self.date_of(price.at_ms);
        let located = PriceWithSections { price, sections };
        let by_place_only = !self.has(Feature::ExchangeAtPublicPrice);
        let mut price =
            prices.list.price_with_public_rules(located, channel, &self.catalogue().add_ons(), by_place_only, date_ms);
        // The tickets keep their types, which may have needed a code.
        if let Some(old) = self.listed_price_of_order(old.order.id) {
            price.codes.inherit(&old.price.codes);
        }
        price
    }

    /// Prices the new tickets, and limits the credit for the old ones. `fresh` is the price of the new places as a
    /// separate purchase. The buyer gets either that price or the old discounts, whichever is cheaper, but never both.
    pub(super) fn price_exchange(
        &self,
        old: Removal,
        places: &SeatRuns,
        fresh: Option<Price>,
        channel: ChannelId,
        at_ms: u64,
    ) -> Result<Exchange, Rejection> {
        let (price, old_price) = match (fresh, self.price_of_returned(&old)) {
            (Some(price), old_price) if self.has(Feature::ExchangesKeepTerms) => (price, old_price.unwrap_or_default()),
            // Without a price list, or before this feature, the new tickets simply cost their separate price.
            (price, _) => {
                let payable = price.as_ref().map_or(0, |price| price.total);
                return Ok(Exchange { old, price, payable, goodwill: 0 });
            }
        };
        let mut fresh = PriceWithSections { price, sections: self.seats().sections_in(places) };
        // Option 1 (`carried`): the new tickets inherit the old discounts, and the order's other tickets keep their
        // prices.
        let indexes = old.places();
        let mut unrepriced = if old.is_overridden {
            self.check_overridden(old.order.id, &indexes)?
        } else {
            let (order, partner) = (old.order.id, old.order.partner);
            self.check_exchange(order, &indexes, partner, at_ms, Repricing::Keep)?
        };
        unrepriced.tickets.clone_from(&old.tickets);
        let carried = self.carry_discounts(unrepriced, &old_price, &fresh, channel);
        // Option 2 (`fresh`): the new tickets are priced as a separate purchase.
        if let Some(prices) = self.price_list_of(fresh.price.version) {
            prices.list.inherit_marks(&old_price.price, &mut fresh.price, channel);
        }
        let fresh = self.order_book().with_goodwill(old, &old_price.price, fresh.price);
        // Choose between the options. An `origin` of 0 means that the old order has none to share, and option 1 must
        // then be strictly cheaper.
        let discount = |price: &Price| sum(price.discounts.iter().map(|it| it.amount));
        let is_better = |carried: &Exchange| {
            if old_price.price.origin == 0 {
                return carried.cost() < fresh.cost();
            }
            // Prefer the carried discounts if they cost no more. Also prefer them if they are unchanged and a fresh
            // price has none, because an exchange that neither gains nor loses a discount must not reprice the other
            // tickets.
            let discounts = [carried, &fresh].map(|it| it.price.as_ref().map_or(0, discount));
            discounts == [discount(&old_price.price), 0] && carried.old.withheld == 0 || carried.cost() <= fresh.cost()
        };
        let mut best = carried.filter(is_better).unwrap_or(fresh);
        // Any credit that the new tickets leave unused is refunded only as far as a return would be.
        if let Some(price) = &best.price
            && let Some(prices) = self.price_list_of(price.version)
        {
            let for_tickets = prices.list.gross(&prices.list.prices_with_tax_rates(price));
            let fees = price.total.saturating_sub(for_tickets);
            self.limit_to_tiers(&mut best.old, fees, best.payable, at_ms);
        }
        Ok(best)
    }

    /// Prices the new tickets with the old ones' discounts, or returns `None` if those cannot be carried over.
    fn carry_discounts(
        &self,
        mut old: Removal,
        old_price: &PriceWithSections,
        new: &PriceWithSections,
        channel: ChannelId,
    ) -> Option<Exchange> {
        let order = old.order.id;
        let priced = self.listed_price_of_order(order)?;
        let newer = self.price_list_of(new.price.version)?;
        let list = &priced.price_list.list;
        let shared_budgets = self.orders.prices()?.shared_budgets(list);
        let date_ms = self.date_of(new.price.at_ms);
        let mut price = list.carry_over_discounts(old_price, new, &newer.list, &shared_budgets, date_ms)?;
        list.inherit_marks(&old_price.price, &mut price, channel);
        if price.origin > 0 {
            let mut after = self.order_book().remaining_tickets(&old);
            after.join(&price, &new.sections);
            check_len(after.sections.len(), TICKETS_MAX).ok()?;
            // Tickets of another type or section may break up a bundle or a group. Take the discount that is lost from
            // the new price where possible, and withhold the rest from the old tickets' credit.
            let mut lost =
                self.order_terms().unearned_discounts(order, after).minus(self.order_terms().unearned_now(order));
            if !self.order_book().is_second_hand(order) {
                lost.take_from(&mut price, list, channel);
            }
            self.order_book().withhold(&mut old, lost.gross(), self.order_book().uncovered_discount(order));
        }
        let worth = old.worth;
        let mut exchange = self.order_book().with_goodwill(old, &old_price.price, price);
        // A resale below face value or a lost discount lowers what is left to pay, but is never paid out.
        // Example: a ticket of 100 was bought for 70. A new one of 100 then needs 70, and one of 60 still needs 60.
        let shortfall = old_price.price.total.saturating_sub(worth);
        let unpaid = shortfall.saturating_sub(exchange.goodwill);
        let waived = unpaid.min(exchange.payable.saturating_sub(worth)).max(0);
        exchange.payable = exchange.payable.saturating_sub(waived);
        Some(exchange)
    }

    /// Applies the refund tiers to the credit that the new tickets leave unused, as a return would.
    pub(super) fn limit_to_tiers(&self, old: &mut Removal, new_fees: i64, payable: i64, at_ms: u64) {
        let order = old.order.id;
        let policy = self.return_policy(order);
        let returns = policy.returns.as_ref();
        let Some(returns) = returns.filter(|_| !old.is_overridden && !self.has_full_refund(order, at_ms)) else {
            return;
        };
        // The old fees are credited towards the new fees, or towards the cost that the old ticket prices do not cover.
        let beyond_tickets = payable.saturating_sub(old.worth.saturating_sub(old.fee_refund));
        let fees_max = new_fees.max(beyond_tickets).min(payable);
        let credited_fees = old.fee_refund.min(fees_max).max(0);
        // The old ticket prices pay for the rest. Only what is then left over is subject to the tiers. Example without
        // fees: exchanging 100 for 60 at a 50% tier credits 60, and refunds 20 of the other 40.
        let credit = old.ticket_refund.min(payable.saturating_sub(credited_fees));
        let unused = old.ticket_refund.saturating_sub(credit);
        let refund = self.refund_by_tiers(old, unused, &returns.refund_tiers, at_ms);
        if !returns.with_fees || refund.is_err() {
            old.fee_refund = credited_fees;
        }
        old.ticket_refund = credit.saturating_add(self.pricing().round_down_to_step(order, refund.unwrap_or(0)));
    }
}

impl OrderBook<'_> {
    /// Returns the old tickets' share of goodwill refunds. It is proportional to their part of the funds, and at most
    /// what they lack of their `price`.
    pub(crate) fn goodwill_share(self, old: &Removal, price: i64) -> i64 {
        let order = old.order.id;
        let (total, funds) = (self.goodwill(order), Fund::total(&self.funds(order)));
        // Example: two tickets of 50 with 20 refunded leave funds of 80. One is worth 40, so its share is 10.
        let share = total.saturating_sub(prorate(total, funds.saturating_sub(old.worth), funds));
        self.pricing().round_down_to_step(order, share.min(price.saturating_sub(old.worth)).max(0))
    }

    /// Deducts `goodwill_share` from the cost of the new tickets.
    fn with_goodwill(self, old: Removal, old_price: &Price, price: Price) -> Exchange {
        let goodwill = self.goodwill_share(&old, old_price.total).min(price.total);
        Exchange { old, payable: price.total.saturating_sub(goodwill), price: Some(price), goodwill }
    }
}

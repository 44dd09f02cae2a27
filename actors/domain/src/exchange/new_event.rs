//! The new event's half of an exchange: it pins the clerk's cart, and sells it for the credit and the difference.

use std::sync::Arc;

use super::{Cart, Exchange, ExchangeWork, on_account};
use crate::after_sale::TradeIn;
use crate::bounds::{PINNED_MS, TIME_MAX_MS};
use crate::change::Change;
use crate::ids::{BuyerId, HoldId, OrderId, PartnerId};
use crate::orders::{NewOrder, NewPrice};
use crate::outcome::SeatRuns;
use crate::price::Price;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::seating::CheckedHold;
use crate::till::Purpose;
use crate::vault::{Envelope, Origin, VaultEntry};

impl Sale {
    /// Returns the carts that exchanges have pinned.
    pub(crate) fn exchange_holds(&self) -> impl Iterator<Item = (HoldId, PartnerId)> {
        self.prepared_exchanges(false)
            .filter(|work| self.pinned_cart(&work.exchange).is_some())
            .map(|work| (work.exchange.hold, work.exchange.seller))
    }

    /// Rejects an order ID that an undecided exchange has claimed.
    pub(crate) fn check_no_exchange_into(&self, order: OrderId) -> Result<(), Rejection> {
        let mut exchanges = self.prepared_exchanges(false);
        if exchanges.any(|work| work.exchange.trade_in.new_order == order) {
            return Err(Rejection::OrderIdInUse);
        }
        Ok(())
    }

    pub(crate) fn check_exchange_cart(
        &self,
        exchange: &Exchange,
    ) -> Result<(CheckedHold, NewOrder), Rejection> {
        let (hold, partner, price) = (exchange.hold, exchange.seller, exchange.price);
        let TradeIn {
            new_order: order,
            total,
            credit,
            ..
        } = exchange.trade_in;
        // Unlike a sale, an exchange cannot take another seller's reservation.
        let _own = self.seating.check_hold(hold, partner)?;
        let held = self.check_cart(hold, partner)?;
        self.check_checkout(held.hold())?;
        self.orders.check_no_open_payment(hold)?;
        self.check_unclaimed(order)?;
        let new = self.orders.check_new(order)?;
        let given = exchange.ticket_types.len() as u32;
        let taken = self.seating.tickets_in(&held.hold().seats);
        if given != taken {
            return Err(Rejection::ExchangeUneven { given, taken });
        }
        if price.currency != self.currency() {
            return Err(Rejection::AnotherCurrency);
        }
        let cost = self.price_of_hold(hold).map_or(0, |it| it.price.total);
        // Both quoted amounts must equal the hold's price, and the credit cannot exceed it.
        if [price.amount, total] != [cost; 2] || !(0..=cost).contains(&credit) {
            return Err(Rejection::AmountNotAllowed {
                most: cost.unsigned_abs(),
            });
        }
        Ok((held, new))
    }

    pub(super) fn cart_of(&self, id: HoldId) -> Option<Cart> {
        let hold = self.seating.hold(id)?;
        Some(Cart {
            channel: hold.channel,
            deadline_ms: hold.deadline_ms,
            seats: hold.seats.as_slice().to_vec(),
            price: self.price_of_hold(id).map(|it| Price::clone(&it.price)),
        })
    }

    pub(super) fn pin_cart(
        &mut self,
        work: &ExchangeWork,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        if work.is_test != self.rules().test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        let (held, _) = self.check_exchange_cart(&work.exchange)?;
        self.move_deadline(held, PINNED_MS, changes);
        Ok(())
    }

    fn pinned_cart(&self, exchange: &Exchange) -> Option<CheckedHold> {
        let held = self.seating.check_hold(exchange.hold, exchange.seller).ok();
        held.filter(|it| it.hold().deadline_ms == PINNED_MS)
    }

    /// Gives the cart back to the clerk, and removes the personal data that waited with it.
    pub(super) fn unpin_cart(&mut self, work: &ExchangeWork, changes: &mut Vec<Change>) {
        self.take_exchange_people(&work.exchange);
        if let Some(held) = self.pinned_cart(&work.exchange) {
            // The deadline may have passed meanwhile, and that of a live hold must be in the future.
            let deadline_ms = work
                .cart
                .as_ref()
                .map_or(0, |it| it.deadline_ms.min(TIME_MAX_MS));
            self.move_deadline(
                held,
                deadline_ms.max(self.now_ms.saturating_add(1)),
                changes,
            );
        }
    }

    /// Places the new order, even if sales have ended since. If the event was cancelled, `SweepOrders` refunds it.
    pub(super) fn sell_cart(
        &mut self,
        work: &ExchangeWork,
        is_prepared: bool,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        let (exchange, order) = (&work.exchange, work.exchange.trade_in.new_order);
        let new = self.orders.check_new(order).inspect_err(|_| {
            if is_prepared {
                self.unpin_cart(work, changes);
            }
        })?;
        let held = match self.pinned_cart(exchange).filter(|_| is_prepared) {
            Some(held) => held,
            None => self.hold_cart_again(work, changes)?,
        };
        let people = self.take_exchange_people(exchange);
        let person = |wanted: Option<u16>| {
            let is_wanted = |it: &&VaultEntry| matches!(it.origin, Origin::Checkout { place, .. } if place == wanted);
            people
                .iter()
                .find(is_wanted)
                .map(|it| Arc::clone(&it.envelope))
        };
        let holders = (0..=u16::MAX).map(|place| person(Some(place)));
        let holders = Vec::from_iter(exchange.ticket_types.iter().cloned().zip(holders));
        self.sell_for_credit(exchange, held, new, changes);
        self.copy_personal_data(exchange.seller, order, &holders, person(None).as_ref());
        self.retry_lost_trade_ins(changes);
        Ok(())
    }

    /// Takes the seats of a lost cart, at the price that the buyer has paid. It replaces any earlier version of the cart.
    fn hold_cart_again(
        &mut self,
        work: &ExchangeWork,
        changes: &mut Vec<Change>,
    ) -> Result<CheckedHold, Rejection> {
        let Exchange {
            hold: id, seller, ..
        } = work.exchange;
        let cart = work.cart.as_ref().ok_or(Rejection::UnknownHold)?;
        if let Some(found) = self.cart_of(id) {
            let _own = self.seating.check_hold(id, seller)?;
            let held = self.check_cart(id, seller)?;
            if found.seats == cart.seats && found.price == cart.price {
                return Ok(held);
            }
            self.release_held(held, changes);
        }
        let hold = self.transient_hold(id, BuyerId(0), seller, cart.channel);
        let places = self.check_exact_seats(&hold, &cart.seats)?;
        self.seating.check_valid_combination(&places)?;
        let price = self.check_lost_price(&work.exchange, cart, &places)?;
        let held = self.with_house_seats(&places, changes, |sale, changes| {
            sale.hold_exact_seats(hold, &places, None, changes)
        })?;
        if let Some((prices, price)) = self.orders.prices_mut().zip(price) {
            prices.reserve(price, id, self.seating.buyer(seller, BuyerId(0)));
        }
        Ok(held)
    }

    /// Checks that the price list of a lost cart has survived, and that its discounts are still available.
    fn check_lost_price(
        &self,
        exchange: &Exchange,
        cart: &Cart,
        places: &SeatRuns,
    ) -> Result<Option<NewPrice>, Rejection> {
        if cart.price.is_none() && self.orders.prices().is_none() {
            return Ok(None);
        }
        let price = self
            .orders
            .prices()
            .zip(cart.price.as_ref())
            .and_then(|(prices, price)| {
                let mut listed = price.clone();
                prices
                    .list(price.version)?
                    .list
                    .recompute_totals(&mut listed, cart.channel);
                // Complimentary tickets have no fees.
                let fits = (listed == *price || price.total == 0)
                    && prices.is_valid(price)
                    && exchange.price.currency == self.currency()
                    && price.tickets.len() == self.seating.tickets_in(places) as usize;
                fits.then(|| {
                    prices.check_late(price, self.seating.buyer(exchange.seller, BuyerId(0)))
                })?
            });
        price.map(Some).ok_or(Rejection::NoPrices)
    }

    pub(crate) fn sell_for_credit(
        &mut self,
        exchange: &Exchange,
        held: CheckedHold,
        new: NewOrder,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        let TradeIn {
            new_order: order,
            total,
            credit,
            ref tender,
            ..
        } = exchange.trade_in;
        let seats = self
            .sell(held, (order, new), &exchange.payment, changes)
            .seats;
        self.take_reservation_contact(exchange.hold);
        // The till records what clerks take. New tickets of 100 with a credit of 60 give a book entry of 60 and a
        // payment of 40.
        for (tender, amount) in [
            (&on_account(tender), credit),
            (tender, total.saturating_sub(credit)),
        ] {
            if amount > 0 {
                self.add_till_entry(tender, Purpose::Exchange, order, amount);
            }
        }
        seats
    }

    /// Removes and returns the personal data that `StageExchange` has stored.
    pub(crate) fn take_exchange_people(&mut self, exchange: &Exchange) -> Vec<VaultEntry> {
        self.take_checkout(exchange.trade_in.new_order, |_, entry| {
            entry.partner == exchange.seller
                && matches!(entry.origin, Origin::Checkout { hold, .. } if hold == Some(exchange.hold))
        })
    }

    /// Sets the holders, matching by ticket type, and then the contact, which sends the tickets. Rejections are
    /// ignored, because staff can add the data later.
    pub(crate) fn copy_personal_data(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        holders: &[(String, Option<Arc<Envelope>>)],
        contact: Option<&Arc<Envelope>>,
    ) {
        let mut tickets = self.tickets(order).unwrap_or_default();
        for (kind, holder) in holders.iter().take(tickets.len()) {
            let has_same_type = |it: &crate::Ticket| self.ticket_class(it).kind == kind;
            let at = tickets.iter().position(has_same_type);
            let place = tickets.remove(at.unwrap_or(0)).number.place;
            if holder.is_some() {
                let _refusal =
                    self.describe_ticket((partner, true), (order, place), holder.as_ref(), None);
            }
        }
        let _refusal = self.describe_order(partner, order, contact, &String::new());
    }

    /// Cancels the new order, because the old event cannot give the credit. The buyer is owed any difference paid.
    /// Returns `false` if the order has been used or changed.
    pub(super) fn cancel_uncredited(
        &mut self,
        exchange: &Exchange,
        changes: &mut Vec<Change>,
    ) -> bool {
        let TradeIn {
            new_order: order,
            total,
            credit,
            ref tender,
            ..
        } = exchange.trade_in;
        let Ok(removal) = self.check_take_back(order, &[]) else {
            return false;
        };
        if removal.order.hold != exchange.hold
            || !self.reversals(order).is_empty()
            || self.check_unused(order, &removal.tickets).is_err()
        {
            return false;
        }
        self.refund(removal, changes);
        self.set_unpaid(order, total.saturating_sub(credit));
        if credit > 0 {
            self.add_till_entry(
                &on_account(tender),
                Purpose::Void,
                order,
                credit.saturating_neg(),
            );
        }
        true
    }
}

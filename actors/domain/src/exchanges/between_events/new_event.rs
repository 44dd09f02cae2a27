//! The new event's half of an exchange: it *pins* the cart so that it cannot expire, and sells it for the old tickets'
//! credit plus any difference.

use std::sync::Arc;

use onsale_core::bounds::{PINNED_MS, TIME_MAX_MS};
use onsale_core::change::Change;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::orders::{NewOrder, NewPrice};
use onsale_core::outcome::SeatRuns;
use onsale_core::price::Price;
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;
use onsale_core::ticket::Ticket;

use super::{Cart, Exchange, ExchangeWork};
use crate::exchanges::{TradeIn, check_even};
use crate::money::ledger::{Account, Cause};
use crate::orders::till::Purpose;
use crate::orders::vault::{Envelope, Origin, VaultEntry};
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource};
use crate::sale::parts::{Contacts, OrderBook, Seats};
use crate::tickets::TicketDetails;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum CartState {
    Pinned,
    /// A loss of data has undone the pin, so the seats are taken again.
    Lost,
}

impl Sale {
    pub(crate) fn check_exchange_cart(&self, exchange: &Exchange) -> Result<(CheckedHold, NewOrder), Rejection> {
        let (hold, price) = (exchange.hold, exchange.price);
        let TradeIn { new_order: order, total, credit, .. } = exchange.trade_in;
        let held = self.contacts().check_own_cart(exchange)?;
        self.check_checkout(held.hold())?;
        self.orders.check_no_open_payment(hold)?;
        self.check_unclaimed(order)?;
        let new = self.order_book().check_exchange_order(exchange)?;
        check_even(exchange.ticket_types.len() as u32, self.seating.tickets_in(&held.hold().seats))?;
        if price.currency != self.pricing().currency() {
            return Err(Rejection::AnotherCurrency);
        }
        let cost = self.price_of_hold(hold).map_or(0, |it| it.price.total);
        if price.amount != cost || !(0..=total).contains(&credit) {
            return Err(Rejection::AmountNotAllowed { most: cost.unsigned_abs() });
        }
        Ok((held, new))
    }

    pub(super) fn cart_of(&self, work: &ExchangeWork) -> Option<Cart> {
        let id = work.exchange.hold;
        let hold = self.seating.hold(id)?;
        Some(Cart {
            has_old_discount: self.cost_of_cart(id, &work.inheritance.basis).has_old_discount,
            is_prepaid: self.order_book().is_prepaid(&work.exchange),
            buyer: hold.buyer,
            channel: hold.channel,
            deadline_ms: hold.deadline_ms,
            seats: hold.seats.as_slice().to_vec(),
            price: self.price_of_hold(id).map(|it| Price::clone(&it.price)),
        })
    }

    pub(super) fn pin_cart(&mut self, work: &ExchangeWork, changes: &mut Vec<Change>) -> Result<(), Rejection> {
        if work.is_test != self.rules().test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        let (held, _) = self.check_exchange_cart(&work.exchange)?;
        let cost = self.cost_of_cart(work.exchange.hold, &work.inheritance.basis);
        if cost.payable != work.exchange.trade_in.total {
            return Err(Rejection::AmountNotAllowed { most: cost.payable.unsigned_abs() });
        }
        // A failed group purchase is refunded in full, which would bypass the refund tiers.
        if cost.price.is_some_and(|price| self.order_terms().needs_group(&price)) {
            return Err(Rejection::GroupOpen);
        }
        // A restore may have lost the payment that a buyer's request waited for.
        if work.exchange.by_buyer && work.exchange.due() > 0 && !self.order_book().is_prepaid(&work.exchange) {
            return Err(Rejection::UnknownPayment);
        }
        self.move_deadline(held, PINNED_MS, changes);
        Ok(())
    }

    /// Gives the cart and any payment for it back, and removes the personal data that waited with it.
    pub(super) fn unpin_cart(&mut self, work: &ExchangeWork, changes: &mut Vec<Change>) {
        self.drop_exchange_people(&work.exchange);
        if self.order_book().is_prepaid(&work.exchange) {
            self.refund_parked(work.exchange.trade_in.new_order);
        }
        if let Some(held) = self.seats().pinned_cart(&work.exchange) {
            // The deadline may have passed meanwhile, and that of a live hold must be in the future.
            let deadline_ms = work.cart.as_ref().map_or(0, |it| it.deadline_ms.min(TIME_MAX_MS));
            self.move_deadline(held, deadline_ms.max(self.now_ms.saturating_add(1)), changes);
        }
    }

    /// Places the new order, even if sales have ended since. If the event was cancelled, `SweepOrders` refunds it.
    pub(super) fn sell_cart(
        &mut self,
        work: &ExchangeWork,
        state: CartState,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        let (exchange, order) = (&work.exchange, work.exchange.trade_in.new_order);
        // If the payment of the difference is lost, the provider reports it again, and it is refunded.
        if work.cart.as_ref().is_some_and(|it| it.is_prepaid) && !self.order_book().is_prepaid(exchange) {
            return Err(Rejection::UnknownPayment);
        }
        let new = self.order_book().check_exchange_order(exchange).inspect_err(|_| {
            if state == CartState::Pinned {
                self.unpin_cart(work, changes);
            }
        })?;
        let held = match self.seats().pinned_cart(exchange).filter(|_| state == CartState::Pinned) {
            Some(held) => held,
            None => self.hold_cart_again(work, changes)?,
        };
        let people = self.take_exchange_people(exchange);
        let staged_entry = |wanted: Option<u16>| {
            let is_wanted = |it: &&VaultEntry| matches!(it.origin, Origin::Checkout { place, .. } if place == wanted);
            people.iter().find(is_wanted).map(|it| Arc::clone(&it.envelope))
        };
        let holders = (0..=u16::MAX).map(|place| staged_entry(Some(place)));
        let holders = Vec::from_iter(exchange.ticket_types.iter().cloned().zip(holders));
        self.sell_for_credit(work, held, new, changes)?;
        // The answers for the order and for each ticket are stored after the holders.
        let answers = (0..=u16::MAX).skip(holders.len()).take(holders.len().saturating_add(1));
        let answers = Vec::from_iter(answers.map(|place| staged_entry(Some(place))));
        self.inherit_answers(order, &exchange.ticket_types, &answers);
        self.copy_personal_data(work.inheritance.seller, order, &holders, staged_entry(None).as_ref());
        self.retry_lost_trade_ins(changes);
        self.catch_up_with_sources(order, changes);
        Ok(())
    }

    /// Takes the seats of a lost cart, at the price that the buyer has paid. It replaces any earlier version of the cart.
    fn hold_cart_again(&mut self, work: &ExchangeWork, changes: &mut Vec<Change>) -> Result<CheckedHold, Rejection> {
        let Exchange { hold: id, seller, .. } = work.exchange;
        let cart = work.cart.as_ref().ok_or(Rejection::UnknownHold)?;
        if let Some(found) = self.cart_of(work) {
            let held = self.contacts().check_own_cart(&work.exchange)?;
            if found.seats == cart.seats && found.price == cart.price {
                return Ok(held);
            }
            self.release_held(held, changes);
        }
        let hold = self.transient_hold(id, cart.buyer, seller, cart.channel);
        let places = self.seats().check_exact_seats(&hold, &cart.seats)?;
        self.seating.check_valid_combination(&places)?;
        let price = self.order_book().check_lost_price(&work.exchange, cart, &places)?;
        let held = self
            .with_house_seats(&places, changes, |sale, changes| sale.hold_exact_seats(hold, &places, None, changes))?;
        if let Some((prices, price)) = self.orders.prices_mut().zip(price) {
            prices.reserve(price, id, self.seating.buyer(seller, cart.buyer));
        }
        Ok(held)
    }

    /// Gives the cart to the purchase's seller, buyer and channel, at the price for that channel.
    fn adopt_cart(&mut self, work: &ExchangeWork, held: CheckedHold) -> Result<CheckedHold, Rejection> {
        let (hold, old) = (held.hold(), &work.inheritance);
        let price = self.cost_of_cart(hold.id, &old.basis).price;
        // A buyer's own hold already counts towards their limits in this event.
        let buyer = if work.exchange.by_buyer { hold.buyer } else { old.buyer };
        let mut detached = self.seating.detach(hold.id)?;
        detached.assign(old.seller, buyer, old.basis.channel);
        self.seating.reattach(detached, None);
        if let Some((prices, price)) = self.orders.prices_mut().zip(price) {
            prices.release(hold.id, self.seating.buyer(hold.partner, hold.buyer));
            prices.reserve_unchecked(price, hold.id, self.seating.buyer(old.seller, buyer));
        }
        self.seating.check_hold(hold.id, old.seller)
    }

    fn sell_for_credit(
        &mut self,
        work: &ExchangeWork,
        held: CheckedHold,
        new: NewOrder,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        let (exchange, partner) = (&work.exchange, work.inheritance.seller);
        let [old, own @ (_, order)] = exchange.links();
        let held = self.adopt_cart(work, held)?;
        let charge = self.order_book().charge_of(FundSource::Payment { order });
        let reference = charge.map_or(&exchange.payment, |it| &it.reference).clone();
        self.place_order(held, order, new, &reference, changes);
        self.take_reservation_contact(exchange.hold);

        let mut funds = self.borrow(own, old, &work.inheritance.credits);
        self.inherit(order, work);
        let prepaid = self.unpark(order, 0);
        let collected = prepaid.map_or(exchange.due(), |_| 0);
        funds.push(prepaid.unwrap_or(Fund { source: FundSource::Partner, amount: collected }));
        self.draft(Account::Partner { partner }, collected);
        let price = self.orders.price_of(order).map_or(0, |it| it.total);
        let goodwill = price.saturating_sub(exchange.trade_in.total);
        self.post_funded(order, funds, goodwill, Cause::Exchange);
        if collected > 0 {
            let now_ms = self.now_ms;
            self.change_after_sale_record(order, |record| record.at_partner.push((now_ms, collected)));
            if !exchange.by_buyer {
                self.add_till_entry(&exchange.trade_in.tender, Purpose::Exchange, order, collected);
            }
        }
        Ok(())
    }

    /// Removes the personal data of a failed exchange, except for a contact that must hear of a refund.
    pub(super) fn drop_exchange_people(&mut self, exchange: &Exchange) {
        let order = exchange.trade_in.new_order;
        if self.commitments().is_charged_without_order(order) {
            self.take_checkout(order, |_, entry| matches!(entry.origin, Origin::Checkout { place: Some(_), .. }));
        } else {
            self.take_exchange_people(exchange);
        }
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
            let has_same_type = |it: &Ticket| self.ticket_class(it).kind == kind;
            let at = tickets.iter().position(has_same_type);
            let place = tickets.remove(at.unwrap_or(0)).number.place;
            if holder.is_some() {
                let details = TicketDetails { holder: holder.as_ref(), medium: None, by_staff: true };
                let _refusal = self.describe_ticket(partner, order, place, details);
            }
        }
        let _refusal = self.describe_order(partner, order, contact, &String::new());
    }

    /// Cancels the new order, because the old event cannot give the credit. Any difference paid is refunded.
    /// Returns `false` if the order has been used or changed.
    pub(super) fn cancel_uncredited(&mut self, exchange: &Exchange, changes: &mut Vec<Change>) -> bool {
        let (order, credit) = (exchange.trade_in.new_order, exchange.trade_in.credit);
        let Ok(removal) = self.check_take_back(order, &[]) else {
            return false;
        };
        if removal.order.hold != exchange.hold
            || !self.reversals(order).is_empty()
            || self.check_unused(order, &removal.tickets).is_err()
        {
            return false;
        }
        let tally = &mut self.after_sale.header.tally;
        tally.returned = tally.returned.saturating_add(removal.tickets.len() as u32);
        let (_, uncredited) = self.apply_removal(removal, credit, changes);
        for fund in uncredited {
            self.drop_borrowed(fund);
            if let FundSource::Share { id } = fund.source {
                self.purchases_mut().shares.remove(&id);
            }
        }
        self.post(Cause::Return, order);
        true
    }
}

impl Contacts<'_> {
    fn check_own_cart(self, exchange: &Exchange) -> Result<CheckedHold, Rejection> {
        let (hold, partner) = (exchange.hold, exchange.seller);
        // Unlike a sale, an exchange cannot take another seller's reservation.
        let own = self.book.seating.check_hold(hold, partner)?;
        if exchange.by_buyer && own.hold().deadline_ms != PINNED_MS {
            self.book.orders.check_no_open_payment(hold)?;
            return Ok(own);
        }
        self.check_cart(hold, partner)
    }
}

impl OrderBook<'_> {
    /// Checks that the new order's ID is unused, except by the payment of the difference.
    fn check_exchange_order(self, exchange: &Exchange) -> Result<NewOrder, Rejection> {
        let order = exchange.trade_in.new_order;
        if self.is_prepaid(exchange) { self.orders.check_unplaced(order) } else { self.orders.check_new(order) }
    }

    fn is_prepaid(self, exchange: &Exchange) -> bool {
        let order = exchange.trade_in.new_order;
        let paid = self.payment(order).map(|it| (it.hold, it.money.amount));
        exchange.by_buyer && self.purchases.parked(order).is_some() && paid == Some((exchange.hold, exchange.due()))
    }

    /// Checks that the price list of a lost cart has survived, and that its discounts are still available.
    fn check_lost_price(
        self,
        exchange: &Exchange,
        cart: &Cart,
        places: &SeatRuns,
    ) -> Result<Option<NewPrice>, Rejection> {
        if cart.price.is_none() && self.orders.prices().is_none() {
            return Ok(None);
        }
        let price = self.orders.prices().zip(cart.price.as_ref()).and_then(|(prices, price)| {
            let mut listed = price.clone();
            prices.list(price.version)?.list.recompute_totals(&mut listed, cart.channel);
            // Complimentary tickets have no fees.
            let fits = (listed == *price || price.total == 0)
                && prices.is_valid(price)
                && exchange.price.currency == self.pricing().currency()
                && price.tickets.len() == self.seating.tickets_in(places) as usize;
            fits.then(|| prices.check_late(price, self.seating.buyer(exchange.seller, cart.buyer)))?
        });
        price.map(Some).ok_or(Rejection::NoPrices)
    }
}

impl Seats<'_> {
    pub(crate) fn pinned_cart(self, exchange: &Exchange) -> Option<CheckedHold> {
        let held = self.seating.check_hold(exchange.hold, exchange.seller).ok();
        held.filter(|it| it.hold().deadline_ms == PINNED_MS)
    }
}

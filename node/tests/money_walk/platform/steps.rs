//! The steps of the platform walk in which buyers pay or are refunded.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_tools::local::api::time_in;
use serde_json::{Value, json};

use super::site::{account, text};
use super::{GIFT_CARD, GIFT_SHOPS, Order, PLATFORM, Party, RESELLER, Seller, TICKET, TOUR, Walk};
use crate::admin::matrix::fixture::id_text;
use crate::money_walk::site::{BANK, eventually};
use crate::support::partner::rpc;

const DATES: [usize; 4] = [0, 1, 2, 3];
const SHOWS: [usize; 6] = [0, 1, 2, 3, TOUR, TOUR];

impl Order {
    fn total(&self) -> i64 {
        TICKET * i64::from(self.tickets)
    }

    fn route(&self, action: &str) -> String {
        format!("orders/{}/{action}", id_text(&self.id))
    }
}

impl Walk<'_> {
    fn new_order(&mut self, events: &[usize], seller: Seller) -> Result<Order> {
        let (event, tickets) = (self.pick(events)?, self.pick(&[1, 2, 3])?);
        Ok(Order { event, id: self.site.next_id(), seller, tickets })
    }

    /// Picks the holder of the account that takes a card payment.
    fn pick_holder(&mut self, order: &Order) -> Result<Party> {
        let organiser = self.events[order.event].organiser;
        self.pick(&[organiser, organiser, PLATFORM])
    }

    fn pick_order(&mut self, events: &[usize]) -> Result<(usize, Order)> {
        let all = self.orders.iter().cloned().enumerate();
        let valid = Vec::from_iter(all.filter(|(_, it)| it.tickets > 0 && events.contains(&it.event)));
        let (index, order) = self.pick(&valid)?;
        print!("from order {index}: ");
        Ok((index, order))
    }

    /// Holds an order's seats, and returns the request that starts its payment.
    fn hold(&self, order: &Order, provider: &str) -> pb::StartPaymentRequest {
        let event_id = self.events[order.event].id;
        let places = pb::GeneralAdmission { section: 0, quantity: order.tickets };
        let request = pb::PlaceHoldRequest {
            event_id,
            idempotency_key: self.site.next_id(),
            buyer: self.site.next_id(),
            lines: vec![pb::HoldLine {
                line: Some(pb::hold_line::Line::GeneralAdmission(places)),
                tickets: Vec::new(),
            }],
            ..Default::default()
        };
        let held = rpc!(self.site.partner(order.seller), Sales.place_hold, request).unwrap();
        let contact = pb::Contact {
            name: "Buyer".into(),
            mail: format!("{}@example.org", id_text(&order.id)),
            ..Default::default()
        };
        pb::StartPaymentRequest {
            event_id,
            contact: (provider == BANK).then(|| Box::new(contact)),
            hold_id: held.hold_id,
            idempotency_key: self.site.next_id(),
            order_id: order.id.clone(),
            provider: provider.into(),
            ..Default::default()
        }
    }

    /// Starts one payment for an order, or for the orders of a basket.
    fn check_out(&self, orders: &[Order], provider: &str) -> pb::Payment {
        let shop = self.site.partner(Seller::Shop);
        let mut parts = vec![pb::BasketPart::default(); orders.len()];
        for (part, order) in parts.iter_mut().zip(orders) {
            (part.payment, part.total) = (Some(self.hold(order, provider)), order.total());
        }
        let payment = if parts.len() == 1 {
            let request = parts.remove(0).payment.unwrap();
            rpc!(shop, Payments.start_payment, request).unwrap().payment
        } else {
            let request = pb::StartBasketPaymentRequest { parts };
            rpc!(shop, Baskets.start_basket_payment, request).unwrap().payment
        };
        payment.unwrap()
    }

    /// Returns the printed order. The buyer pays `cash` into the organiser's till.
    fn sell_at_counter(&mut self, order: &mut Order, cash: i64, gift_cards: &[String]) -> Value {
        let (site, event) = (self.site, self.events[order.event]);
        let post =
            |route: &str, body| site.ok(event.organiser, "POST", &format!("events/{}/counter/{route}", event.id), body);
        let cart = post("holds", json!({ "lines": [{ "section": 0, "quantity": order.tickets }] }));
        let body = json!({
            "hold_id": cart["hold_id"], "payment_reference": "cash", "total": cash,
            "voucher": gift_cards.first(), "further_gift_cards": gift_cards.get(1..).unwrap_or_default(),
        });
        let printed = post("orders", body);
        let id = uuid::Uuid::parse_str(&text(&printed["order_id"])).unwrap();
        order.id = Bytes::copy_from_slice(id.as_bytes());
        self.in_tills.add(event.organiser, cash);
        printed
    }

    fn await_tickets(&self, order: &Order) -> Vec<pb::Ticket> {
        let request = pb::GetTicketsRequest {
            event_id: self.events[order.event].id,
            order_id: order.id.clone(),
            ..Default::default()
        };
        eventually(|| {
            let tickets = rpc!(self.site.partner(order.seller), Tickets.get_tickets, request.clone())?.tickets;
            ensure!(tickets.len() == order.tickets as usize, "{order:?}");
            Ok(tickets)
        })
    }

    fn add_order(&mut self, order: Order) {
        let Order { event, seller, tickets, .. } = order;
        print!("order {} has {tickets} of event {event} from {seller:?}: ", self.orders.len());
        if seller != Seller::Counter {
            self.await_tickets(&order);
        }
        self.share_out(&order, tickets.into());
        self.orders.push(order);
    }

    fn remove_tickets(&mut self, index: usize, tickets: u32) {
        self.orders[index].tickets -= tickets;
        let order = self.orders[index].clone();
        self.share_out(&order, -i64::from(tickets));
    }

    fn buy_by_card(&mut self, orders: Vec<Order>) -> Result<Party> {
        let holder = self.pick_holder(&orders[0])?;
        self.site.pay(holder, &self.check_out(&orders, account(holder)));
        orders.into_iter().for_each(|order| self.add_order(order));
        Ok(holder)
    }
}

/// Returns a basket of the order and its like on the organiser's other date.
fn on_both_dates(order: Order) -> Vec<Order> {
    let other = Order { event: order.event ^ 1, ..order.clone() };
    vec![order, other]
}

pub(super) fn by_card(walk: &mut Walk<'_>) -> Result<()> {
    let order = walk.new_order(&SHOWS, Seller::Shop)?;
    walk.buy_by_card(vec![order]).map(drop)
}

pub(super) fn basket(walk: &mut Walk<'_>) -> Result<()> {
    let order = walk.new_order(&DATES, Seller::Shop)?;
    walk.buy_by_card(on_both_dates(order)).map(drop)
}

pub(super) fn by_transfer(walk: &mut Walk<'_>) -> Result<()> {
    let order = walk.new_order(&SHOWS, Seller::Shop)?;
    print!("event {}: ", order.event);
    walk.payees.insert(id_text(&order.id), walk.events[order.event].bank);
    let is_basket = order.event != TOUR && walk.pick(&[false, true])?;
    let orders = if is_basket { on_both_dates(order) } else { vec![order] };
    walk.check_out(&orders, BANK);
    walk.awaited.push(orders);
    Ok(())
}

pub(super) fn transfer_arrives(walk: &mut Walk<'_>) -> Result<()> {
    let orders = walk.awaited.pop().context("no transfer is awaited")?;
    let (event, id) = (walk.events[orders[0].event], id_text(&orders[0].id));
    let now = time_in(Duration::ZERO);
    walk.site.post(event, &format!("bank-transfers/{id}/receipts"), json!({ "booked_on": now[..10] }));
    for order in orders {
        walk.banked.add(walk.payees[&id], order.total());
        walk.add_order(order);
    }
    Ok(())
}

pub(super) fn at_reseller(walk: &mut Walk<'_>) -> Result<()> {
    let order = walk.new_order(&SHOWS, Seller::Reseller)?;
    let held = walk.hold(&order, "");
    let request = pb::ConfirmHoldRequest {
        event_id: held.event_id,
        idempotency_key: held.idempotency_key,
        hold_id: held.hold_id,
        order_id: held.order_id,
        payment_reference: id_text(&order.id),
        ..Default::default()
    };
    rpc!(walk.site.partner(order.seller), Sales.confirm_hold, request).unwrap();
    walk.banked.add(RESELLER, order.total());
    walk.add_order(order);
    Ok(())
}

pub(super) fn at_counter(walk: &mut Walk<'_>) -> Result<()> {
    let mut order = walk.new_order(&SHOWS, Seller::Counter)?;
    let total = order.total();
    walk.sell_at_counter(&mut order, total, &[]);
    walk.add_order(order);
    Ok(())
}

pub(super) fn buy_gift_card(walk: &mut Walk<'_>) -> Result<()> {
    let seller = walk.pick(&[Seller::Shop, Seller::Counter])?;
    let mut order = walk.new_order(&GIFT_SHOPS, seller)?;
    order.tickets = 1;
    let code = if seller == Seller::Counter {
        text(&walk.sell_at_counter(&mut order, GIFT_CARD, &[])["tickets"][0]["code"])
    } else {
        let holder = walk.pick_holder(&order)?;
        let payment = walk.check_out(std::slice::from_ref(&order), account(holder));
        walk.site.pay(holder, &payment);
        let code = walk.await_tickets(&order).remove(0).gift_card_code;
        walk.withdrawable.push((order.clone(), code.clone()));
        code
    };
    walk.gift_cards.push((walk.events[order.event].organiser, code));
    Ok(())
}

pub(super) fn spend_gift_card(walk: &mut Walk<'_>) -> Result<()> {
    let (site, (organiser, code)) = (walk.site, walk.pick(&walk.gift_cards.clone())?);
    walk.pay_buyers();
    // The organiser's newest other card pays what the first one leaves.
    let second = walk.gift_cards.iter().rfind(|(owner, other)| *owner == organiser && *other != code);
    let codes = Vec::from_iter([code].into_iter().chain(second.map(|(_, other)| other.clone())));
    let balance: i64 = codes.iter().map(|code| site.gift_card_balance(organiser, code).unwrap()).sum();
    ensure!(balance > 0, "the cards are empty");
    print!("{balance} on {} cards: ", codes.len());
    let dates = Vec::from_iter(DATES.into_iter().filter(|it| walk.events[*it].organiser == organiser));
    let seller = walk.pick(&[Seller::Shop, Seller::Counter])?;
    let mut order = walk.new_order(&dates, seller)?;
    let rest = (order.total() - balance).max(0);
    if seller == Seller::Counter {
        walk.sell_at_counter(&mut order, rest, &codes);
    } else {
        let holder = walk.pick_holder(&order)?;
        let request = pb::MakeDealRequest {
            order: Some(walk.hold(&order, account(holder))),
            deal: Some(pb::make_deal_request::Deal::Voucher(codes[0].clone())),
            further_gift_cards: codes[1..].to_vec(),
            ..Default::default()
        };
        let deal = rpc!(site.partner(seller), AfterSale.make_deal, request).unwrap();
        if rest > 0 {
            site.pay(holder, &deal.payment.unwrap());
        }
    }
    walk.add_order(order);
    Ok(())
}

/// Withdraws from every other card that was bought in the shop. Its buyer gets back exactly what is left on it.
pub(super) fn withdraw(walk: &mut Walk<'_>) -> Result<()> {
    walk.pay_buyers();
    for (order, code) in std::mem::take(&mut walk.withdrawable).into_iter().step_by(2) {
        let (site, event) = (walk.site, walk.events[order.event]);
        let balance = site.gift_card_balance(event.organiser, &code)?;
        let request = pb::WithdrawOrderRequest { event_id: event.id, order_id: order.id, ..Default::default() };
        let done = rpc!(site.partner(Seller::Shop), AfterSale.withdraw_order, request).unwrap();
        assert_eq!((done.refund, done.kept), (balance, GIFT_CARD - balance));
        eventually(|| {
            ensure!(site.gift_card_balance(event.organiser, &code)? == 0, "the card still has money");
            Ok(())
        });
    }
    Ok(())
}

/// Refunds a ticket from the office, or at the counter, which pays at once what its quote says.
pub(super) fn refund(walk: &mut Walk<'_>) -> Result<()> {
    let (site, (index, order)) = (walk.site, walk.pick_order(&SHOWS)?);
    let event = walk.events[order.event];
    let mut body = json!({ "places": [order.tickets], "reason": "ill" });
    if walk.pick(&[false, true])? {
        (body["terms"], body["method"]) = (json!("full"), json!("cash"));
        let route = format!("events/{}/{}", event.id, order.route("counter-refund"));
        let quote = site.call(event.organiser, "POST", &format!("{route}/quote"), body.clone())?;
        site.ok(event.organiser, "POST", &route, body);
        let cash = quote["at_counter"].as_i64().unwrap();
        print!("{cash} from the till: ");
        walk.in_tills.add(event.organiser, -cash);
    } else {
        site.post(event, &order.route("refund"), body);
    }
    walk.remove_tickets(index, 1);
    Ok(())
}

pub(super) fn refund_to_gift_card(walk: &mut Walk<'_>) -> Result<()> {
    let (index, order) = walk.pick_order(&DATES)?;
    let event = walk.events[order.event];
    let route = format!("events/{}/{}", event.id, order.route("gift-card-refund"));
    let card =
        walk.site.call(event.organiser, "POST", &route, json!({ "places": [order.tickets], "reason": "ill" }))?;
    // All refunds of one order go to the same card.
    let card = (event.organiser, text(&card["code"]));
    if !walk.gift_cards.contains(&card) {
        walk.gift_cards.push(card);
    }
    walk.remove_tickets(index, 1);
    Ok(())
}

/// Buys by card, and refunds the whole payment in Stripe's dashboard.
pub(super) fn dashboard_refund(walk: &mut Walk<'_>) -> Result<()> {
    let order = walk.new_order(&SHOWS, Seller::Shop)?;
    let holder = walk.buy_by_card(vec![order.clone()])?;
    let server = &walk.site.stripe[holder].server;
    let trade = server.store().trades.len() - 1;
    let refund = server.store().refund_in_dashboard(trade, order.total());
    server.queue_refund_webhook(refund);
    walk.site.deliver_webhooks(holder);
    walk.remove_tickets(walk.orders.len() - 1, order.tickets);
    Ok(())
}

/// Exchanges a ticket for one of the same price on the organiser's other date.
pub(super) fn exchange_date(walk: &mut Walk<'_>) -> Result<()> {
    let (site, (index, old)) = (walk.site, walk.pick_order(&DATES)?);
    ensure!(old.seller != Seller::Counter, "no partner has the order");
    let new = Order { event: old.event ^ 1, id: site.next_id(), seller: old.seller, tickets: 1 };
    let request = pb::ExchangeDateRequest {
        order: Some(walk.hold(&new, "")),
        tickets: Some(pb::OldTickets {
            event_id: walk.events[old.event].id,
            order_id: old.id,
            places: vec![old.tickets],
        }),
        total_max: Some(0),
        refund_least: 0,
    };
    let id = rpc!(site.partner(old.seller), AfterSale.exchange_date, request)?.order_id;
    walk.remove_tickets(index, 1);
    walk.add_order(Order { id, ..new });
    Ok(())
}

/// Cancels the tour and one date of each organiser.
pub(super) fn cancel_events(walk: &mut Walk<'_>) -> Result<()> {
    for event in [walk.pick(&[0, 1])?, walk.pick(&[2, 3])?, TOUR] {
        println!("cancel event {event}");
        walk.site.post(walk.events[event], "cancel", json!({ "name": "Walk" }));
        for (index, order) in walk.orders.clone().into_iter().enumerate() {
            if order.event == event {
                walk.remove_tickets(index, order.tickets);
            }
        }
    }
    Ok(())
}

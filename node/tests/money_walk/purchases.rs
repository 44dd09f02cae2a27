//! The steps of the random walk that create an order. A *party* is `[adults, children, infants]`.

use anyhow::Result;
use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::make_deal_request::Deal;
use onsale_tools::local::provider::submit;
use rand::RngExt as _;
use serde_json::json;

use super::site::decimal;
use super::{Order, Walk};
use crate::support::partner::rpc;

/// These lie on both sides of the discounts' thresholds.
pub const PARTIES: [[u32; 3]; 8] =
    [[1, 0, 0], [2, 0, 1], [1, 1, 0], [2, 2, 0], [2, 2, 1], [4, 4, 0], [5, 0, 0], [3, 2, 0]];

impl Walk<'_> {
    fn unused_seats(&mut self, count: u32) -> pb::SeatRun {
        self.next_seat += count;
        pb::SeatRun { section: self.random.random_range(0..2), first: self.next_seat - count, count }
    }

    fn basket(&mut self, event_id: u64, party: [u32; 3]) -> pb::PlaceHoldRequest {
        let pb::SeatRun { section, first, count } = self.unused_seats(party.iter().sum());
        let seats = (first..first + count).map(|seat| pb::SeatRef { section, seat }).collect();
        let types = ["adult", "child", "infant"].into_iter().zip(party).filter(|(_, count)| *count > 0);
        let codes = Vec::from_iter(self.random.random_bool(0.3).then(|| "coupon".to_owned()));
        print!("{party:?} {codes:?} in section {section}: ");
        pb::PlaceHoldRequest {
            event_id,
            idempotency_key: self.site.shop.next_key(),
            buyer: self.site.shop.next_key(),
            lines: vec![pb::HoldLine {
                line: Some(pb::hold_line::Line::Seats(pb::ChosenSeats { seats, ..Default::default() })),
                tickets: types
                    .map(|(name, count)| pb::TicketCount { ticket_type: name.into(), count, amount: None })
                    .collect(),
            }],
            codes,
            tell_price: true,
            ..Default::default()
        }
    }

    /// Returns a hold and its total, which must be the quoted one.
    pub fn hold(&mut self, event_id: u64, party: [u32; 3]) -> (Bytes, i64) {
        let basket = self.basket(event_id, party);
        let line = |tickets| pb::QuoteLine { tickets: Some(tickets), ..Default::default() };
        let quote = pb::QuoteTicketsRequest {
            event_id,
            lines: basket.lines[0].tickets.iter().cloned().map(line).collect(),
            codes: basket.codes.clone(),
            ..Default::default()
        };
        let quote = rpc!(self.site, Prices.quote_tickets, quote).unwrap();
        let quoted = quote.price.unwrap().total;
        let held = rpc!(self.site, Sales.place_hold, basket).unwrap();
        assert_eq!(held.price.unwrap().total, quoted);
        (held.hold_id, quoted)
    }

    pub fn checkout(&self, event_id: u64, hold_id: Bytes) -> pb::StartPaymentRequest {
        let key = self.site.shop.next_key();
        pb::StartPaymentRequest { event_id, hold_id, idempotency_key: key.clone(), order_id: key, ..Default::default() }
    }

    fn start_payment(&self, event: u64, hold: Bytes) -> pb::Payment {
        let request = self.checkout(event, hold);
        let started = rpc!(self.site, Payments.start_payment, request);
        started.unwrap().payment.unwrap()
    }

    /// Applies a deal (a voucher, exchange or resale) and pays the rest by card. Returns the new order's ID and the
    /// amount paid by card.
    fn deal(&self, event: u64, hold: Bytes, deal: Deal) -> Result<(Bytes, i64)> {
        let request =
            pb::MakeDealRequest { order: Some(self.checkout(event, hold)), deal: Some(deal), ..Default::default() };
        let response = rpc!(self.site, AfterSale.make_deal, request)?;
        // A response with seats is already an order, so nothing is left to pay.
        let pending = response.payment.filter(|_| response.seats.is_empty());
        let by_card = pending.map_or(0, |payment| self.site.pay(event, payment));
        Ok((response.order_id, by_card))
    }

    /// Records an order, for a new buyer unless one is given. Returns the buyer.
    pub fn record(&mut self, event: u64, id: Bytes, tickets: u32, paid: i64, buyer: Option<usize>) -> usize {
        assert_eq!(paid % self.price_step, 0, "{paid} is not rounded");
        let buyer = buyer.unwrap_or_else(|| {
            self.paid.push(0);
            self.paid.len() - 1
        });
        self.paid[buyer] += paid;
        let order = Order { event, id, buyer, places: Some((1..=tickets).collect()) };
        print!("buyer {buyer} pays {paid} for {}: ", order.route());
        self.orders.push(order);
        buyer
    }
}

/// Buys tickets, usually by card. Otherwise the shop collects the money itself.
pub fn buy(walk: &mut Walk<'_>) -> Result<()> {
    let (site, event_id, party) = (walk.site, walk.events[0], walk.pick(&PARTIES)?);
    let (hold_id, total) = walk.hold(event_id, party);
    let mut checkout = walk.checkout(event_id, hold_id.clone());
    let id = checkout.order_id.clone();
    if walk.random.random_bool(0.7) {
        checkout.contact = Some(Box::new(walk.contact("buyer", walk.paid.len())));
        walk.named.insert(walk.paid.len());
        let payment = rpc!(site, Payments.start_payment, checkout).unwrap().payment;
        assert_eq!(site.pay(event_id, payment.unwrap()), total);
    } else {
        let request = pb::ConfirmHoldRequest {
            event_id,
            idempotency_key: id.clone(),
            hold_id,
            order_id: id.clone(),
            payment_reference: hex::encode(&id),
            ..Default::default()
        };
        rpc!(site, Sales.confirm_hold, request).unwrap();
        walk.cash += total;
    }
    walk.record(event_id, id, party.iter().sum(), total, None);
    Ok(())
}

/// Pays by bank debit. If the debit fails, the buyer pays for the same hold by card, and the debit stays in state
/// `Over`.
pub fn debit(walk: &mut Walk<'_>, clears: bool) -> Result<()> {
    use pb::PaymentState::{Over, Paid, Processing};
    let (site, event, party) = (walk.site, walk.events[0], walk.pick(&PARTIES)?);
    let (hold, total) = walk.hold(event, party);
    let debit = walk.start_payment(event, hold.clone());
    let mut id = debit.order_id.clone();
    submit(&debit.url, "do=debit").unwrap();
    let pending = site.await_payment(event, &id, Processing);
    // A debit takes days to clear, so the deadline moves by about two weeks.
    assert!(pending.pay_until_ms > debit.pay_until_ms + 13 * 86_400_000);
    walk.await_provider(0);
    let route = format!("payments/{event}-{}/debit", hex::encode(&id));
    site.provider.call("POST", &route, &json!(clears)).unwrap();
    if !clears {
        assert_ne!(site.await_payment(event, &id, Over).refusal, "");
        let card = walk.start_payment(event, hold);
        id = card.order_id.clone();
        site.pay(event, card);
        site.await_payment(event, &debit.order_id, Over);
    }
    assert_eq!(site.await_payment(event, &id, Paid).amount, total);
    walk.record(event, id, party.iter().sum(), total, None);
    Ok(())
}

/// Buys a ticket, and refunds a part while the provider answers 429.
pub fn rate_limited_refund(walk: &mut Walk<'_>) -> Result<()> {
    let (site, event) = (walk.site, walk.events[0]);
    let (hold, _) = walk.hold(event, [1, 0, 0]);
    let card = walk.start_payment(event, hold);
    walk.record(event, card.order_id.clone(), 1, site.pay(event, card), None);
    // The sandbox's `switches` inject faults. `rate_limited` counts down with each refused request.
    let switches = |method, body| site.provider.call(method, "switches", &body).unwrap();
    switches("PUT", json!({ "rate_limited": 1 }));
    site.goodwill(walk.orders.last().unwrap(), 100).unwrap();
    walk.await_provider(0);
    assert_eq!(switches("GET", json!(null))["rate_limited"], 0);
    Ok(())
}

pub fn with_voucher(walk: &mut Walk<'_>) -> Result<()> {
    let (event, party) = (walk.events[0], walk.pick(&PARTIES)?);
    let value = walk.pick(&[3_000, 15_000])?;
    let code = hex::encode(walk.site.shop.next_key());
    let reference = format!("gift {}", walk.orders.len());
    let transfer = json!({ "kind": "voucher_sold", "amount": decimal(value), "reference": reference, "code": code });
    walk.site.post(event, "ledger/transfers", transfer).unwrap();
    walk.vouchers_sold += value;
    let (hold, total) = walk.hold(event, party);
    let (id, by_card) = walk.deal(event, hold, Deal::Voucher(code)).unwrap();
    assert_eq!(by_card, (total - value).max(0));
    walk.record(event, id, party.iter().sum(), total, None);
    Ok(())
}

pub fn season(walk: &mut Walk<'_>) -> Result<()> {
    let (site, [first, second], party) = (walk.site, walk.events, walk.pick(&PARTIES)?);
    let request = pb::HoldSeasonRequest {
        renewal_code: Default::default(),
        hold: Some(walk.basket(first, party)),
        other_event_ids: vec![second],
    };
    let held = rpc!(site, Seasons.hold_season, request).unwrap();
    let checkout = walk.checkout(first, held.hold_id.clone());
    let id = checkout.order_id.clone();
    if walk.random.random_bool(0.7) {
        let request = pb::StartSeasonPaymentRequest {
            payment: Some(checkout),
            other_event_ids: vec![second],
            totals: held.prices.into_iter().map(|part| part.price.unwrap().total).collect(),
        };
        let payment = rpc!(site, Seasons.start_season_payment, request).unwrap().payment;
        assert_eq!(site.pay(first, payment.unwrap()), held.total);
    } else {
        let request = pb::ConfirmSeasonRequest {
            event_id: first,
            idempotency_key: id.clone(),
            hold_id: held.hold_id,
            other_event_ids: vec![second],
            order_id: id.clone(),
            payment_reference: hex::encode(&id),
            ..Default::default()
        };
        rpc!(site, Seasons.confirm_season, request).unwrap();
        walk.cash += held.total;
    }
    // Each event has its own order, but the payment is recorded only once.
    let buyer = walk.record(first, id.clone(), party.iter().sum(), held.total, None);
    walk.record(second, id.clone(), party.iter().sum(), 0, Some(buyer));
    walk.seasons.push(id);
    Ok(())
}

/// Exchanges tickets for named seats, or for a hold of other ticket types.
pub fn exchange(walk: &mut Walk<'_>) -> Result<()> {
    let (old, places) = walk.pick_tickets()?;
    let mut count = places.len() as u32;
    let (hold, seats) = if walk.random.random_bool(0.5) {
        (Bytes::new(), vec![walk.unused_seats(count)])
    } else {
        let party = walk.pick(&[[count, 0, 0], [0, count, 0], [count, 1, 0]])?;
        count = party.iter().sum();
        (walk.hold(old.event, party).0, Vec::new())
    };
    let exchange = pb::Exchange { order_id: old.id.clone(), places: places.clone(), seats };
    let (id, paid) = walk.deal(old.event, hold, Deal::Exchange(exchange))?;
    walk.remove_tickets(&old, &places);
    walk.record(old.event, id, count, paid, Some(old.buyer));
    Ok(())
}

/// Resells a ticket for a price that may be below or above its face value.
pub fn resale(walk: &mut Walk<'_>) -> Result<()> {
    let (old, places) = walk.pick_tickets()?;
    let (site, place) = (walk.site, places[0]);
    let price = walk.pick(&[1_000, 1_990, 4_735, 9_000])?;
    let offer = pb::OfferTicketRequest {
        event_id: old.event,
        idempotency_key: site.shop.next_key(),
        order_id: old.id.clone(),
        place,
        price: Some(price),
        ..Default::default()
    };
    rpc!(site, AfterSale.offer_ticket, offer)?;
    let mut tickets = site.tickets(&old).into_iter();
    let (_, ticket) = tickets.find(|(at, _)| *at == place).unwrap();
    let resale = Deal::Resale(pb::Resale { ticket, price, buyer: site.shop.next_key() });
    let (id, paid) = walk.deal(old.event, Bytes::new(), resale).expect("an offer can be bought");
    walk.remove_tickets(&old, &[place]);
    walk.record(old.event, id, 1, paid, None);
    assert_eq!(site.price(walk.orders.last().unwrap()).total, paid);
    Ok(())
}

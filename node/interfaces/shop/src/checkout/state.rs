//! Reads a basket's current state from the engine. It keeps working while the engine sheds browsing requests under
//! load.

use std::collections::BTreeMap;

use futures::future::{OptionFuture, join, join_all};

use super::basket::{Basket, BasketId};
use super::details::Holder;
use super::methods::BANK_TRANSFER;
use crate::offer::{self, Sale};
use crate::plan::{Plan, plan};
use crate::prelude::*;
use crate::{queue, terms, timetable, voucher};

pub enum State {
    Held(Box<HeldBasket>),
    /// The payment provider, or one of a season's events, has not confirmed the outcome yet.
    Settling,
    /// The buyer has released the seats, so the payment cannot buy them, although the provider has not closed it yet.
    Cancelled,
    /// The seats are no longer kept for this order, whose debit is still pending.
    Overdue(Bytes),
    Ordered(Bytes),
    /// In another tab, some of the holds were paid for alone or with others. This is the basket now.
    Regrouped(Box<Basket>),
    Ended {
        is_expired: bool,
    },
}

pub struct PayingCard {
    pub code: String,
    pub card: api::GiftCard,
    /// What it pays for this part, which is 0 if the earlier cards suffice.
    pub amount: i64,
}

/// A basket's live reservation, with the data that the checkout shows. A season ticket has one hold in each of its
/// events.
pub struct HeldBasket {
    /// The hold in the first event, with the earliest deadline of all events.
    pub hold: api::GetHoldResponse,
    /// The price in all events together.
    pub price: api::Price,
    /// The total in each event.
    pub totals: Vec<i64>,
    /// The amount that the buyer's voucher or gift cards cover.
    pub credit: i64,
    /// The gift cards that can pay. It is empty while a payment is open.
    pub gift_cards: Vec<PayingCard>,
    pub sale: Arc<Sale>,
    /// The event with the time of the held day, slot or departure.
    pub dated_event: api::Event,
    /// The stops and times of a train trip.
    pub trip: Option<String>,
    /// `None` if the event has no numbered seats, or if the engine is shedding load.
    pub plan: Option<Arc<Plan>>,
    /// Read only for a basket with promo codes, which can unlock ticket types.
    pub price_list: Option<Arc<api::GetPriceListResponse>>,
    /// The hold's terms, if they were fetched together with it.
    pub terms: Option<terms::Fetched>,
    /// The holds of `Basket::others`.
    pub others: Vec<HeldBasket>,
}

impl HeldBasket {
    pub async fn read(cx: &Context, basket: &Basket) -> Result<HeldBasket, Error> {
        let mut held = HeldBasket::read_part(cx, basket).await?;
        for part in &basket.others {
            held.others.push(HeldBasket::read_part(cx, part).await?);
        }
        if !held.others.is_empty() && held.hold.basket.is_none() {
            Box::pin(held.share_gift_cards(cx, basket)).await?;
        }
        Ok(held)
    }

    /// Lets the gift cards pay for all parts that have no voucher of their own, as far as their balances go.
    async fn share_gift_cards(&mut self, cx: &Context, basket: &Basket) -> Result<(), Error> {
        // The part with a code may get nothing, because an earlier attempt has reserved the card for the others.
        let mut codes = Vec::new();
        for (part, held) in basket.parts().zip(self.parts()) {
            if !held.has_own_voucher() {
                codes.extend(part.paying_codes());
            }
        }
        codes.truncate(voucher::CARDS_MAX);
        if codes.is_empty() {
            return Ok(());
        }
        let (mut others, mut unreserved) = (std::mem::take(&mut self.others), BTreeMap::new());
        let parts = Vec::from_iter(basket.parts().zip(std::iter::once(&mut *self).chain(&mut others)));
        for (part, held) in parts {
            if held.has_own_voucher() || held.is_donation() {
                continue;
            }
            (_, held.gift_cards) = apply_codes(cx, part, &codes, held.price.total).await?;
            held.credit = 0;
            for PayingCard { card, amount, .. } in &mut held.gift_cards {
                // A part can use its own reservation, and what earlier parts have left of the unreserved balance.
                let left = unreserved.entry(card.number).or_insert(card.balance - card.reserved);
                *amount = voucher::share(card, *left + card.reserved_for_hold, held.price.total - held.credit);
                held.credit += *amount;
                *left -= (*amount - card.reserved_for_hold).max(0);
            }
        }
        self.others = others;
        Ok(())
    }

    pub(crate) async fn read_part(cx: &Context, basket: &Basket) -> Result<HeldBasket, Error> {
        let id = &basket.id;
        let mut hold = id.read(cx, id.event_id).await?;
        let mut price = hold.price.clone().ok_or_else(|| Refusal::new("NO_PRICES"))?;
        let mut totals = vec![price.total];
        let others: Vec<_> = id.other_event_ids.iter().map(|event_id| id.read(cx, *event_id)).collect();
        for other in join_all(others).await {
            let other = other?;
            hold.deadline_ms = hold.deadline_ms.min(other.deadline_ms);
            hold.latest_deadline_ms = hold.latest_deadline_ms.min(other.latest_deadline_ms);
            let part = other.price.unwrap_or_default();
            totals.push(part.total);
            add_price(&mut price, &part);
        }
        // Once a payment has started, the voucher's credit is the part of the price that is not due.
        let parts = hold.basket.as_ref().map_or(&[][..], |it| &it.parts);
        let due_in_basket = parts.iter().find(|it| it.event_id == id.event_id).map(|it| it.total);
        let (credit, gift_cards) = match due_in_basket.or(hold.open_payment.as_ref().map(|it| it.amount)) {
            Some(due) => ((price.total - due).max(0), Vec::new()),
            None if basket.voucher.is_empty() => (0, Vec::new()),
            None => Box::pin(apply_codes(cx, basket, &basket.paying_codes(), price.total)).await?,
        };
        let sale = offer::load(cx, id.event_id).await?;
        let sale = Box::pin(crate::members::on_sale(cx, sale, id.hold_id())).await?;
        let trip = match &hold.trip {
            Some(trip) => timetable::trip_times(cx, &sale.event, trip)
                .await
                .or_else(|| Some(format!("{} → {}", trip.from_stop, trip.to_stop))),
            None => None,
        };
        let plan = if sale.offer.has_seats { plan(cx, id.event_id).await.ok() } else { None };
        let mut price_list = None;
        if !basket.codes.is_empty() {
            price_list = cx.cached(api::GetPriceListRequest { event_id: id.event_id }, TtlSecs(5)).await.ok();
        }
        Ok(HeldBasket {
            price_list,
            dated_event: timetable::at_held_time(&sale, &hold),
            hold,
            price,
            totals,
            credit,
            gift_cards,
            sale,
            trip,
            plan,
            terms: None,
            others: Vec::new(),
        })
    }

    /// Reads the event again if it has changed since the hold was placed. The cache may still have the earlier date
    /// and venue, and the buyer must agree to the new ones.
    async fn reload_changed_event(&mut self, cx: &Context) -> Result<(), Error> {
        let has_moved = matches!(&self.terms, Some(Ok(it)) if it.full_refund_until_ms.is_some());
        if self.hold.open_payment.is_none() && (has_moved || cx.value("note") == "conditions") {
            self.sale = Box::pin(offer::reload(cx, &self.sale)).await?;
            self.dated_event = timetable::at_held_time(&self.sale, &self.hold);
        }
        Ok(())
    }

    pub fn parts(&self) -> impl Iterator<Item = &HeldBasket> {
        std::iter::once(self).chain(&self.others)
    }

    pub(crate) fn soonest(&self) -> &HeldBasket {
        self.parts().min_by_key(|it| it.hold.deadline_ms).unwrap_or(self)
    }

    /// Copies the tickets and codes of each hold into its part.
    pub fn update(&self, basket: &mut Basket) {
        basket.update_from(&self.hold);
        for (part, held) in basket.others.iter_mut().zip(&self.others) {
            part.update_from(&held.hold);
        }
    }

    pub fn seat(&self, section: u32, seat: Option<u32>) -> Option<&api::Seat> {
        let seat = seat?;
        Some(self.plan.as_ref()?.seat(api::SeatRef { section, seat })?.1)
    }

    /// Names a ticket type, even one that the offer omits because it needs a code.
    pub fn type_name(&self, cx: &Context, id: &str) -> String {
        let mut types = self.price_list.iter().flat_map(|list| &list.ticket_types);
        match types.find(|it| it.ticket_type.eq_ignore_ascii_case(id)) {
            Some(kind) => cx.type_name(&self.sale.event, &kind.ticket_type, &kind.names),
            None => self.sale.type_name(cx, id),
        }
    }

    /// Returns the payment methods. A season ticket cannot wait for a bank transfer.
    pub fn providers(&self, basket: &Basket) -> Vec<api::ProviderOffer> {
        let mut providers = common_providers(&Vec::from_iter(self.parts()));
        providers.retain(|it| it.name != BANK_TRANSFER || !basket.id.is_season());
        providers
    }

    /// Returns whether a voucher pays that is valid only in this event.
    pub(crate) fn has_own_voucher(&self) -> bool {
        self.credit > 0 && self.gift_cards.is_empty() && self.hold.basket.is_none()
    }

    pub(crate) fn is_donation(&self) -> bool {
        self.sale.offer.donation.is_some()
    }

    pub fn due(&self) -> i64 {
        self.parts().map(|it| it.price.total - it.credit).sum()
    }

    pub fn money(&self, cx: &Context, amount: i64) -> String {
        cx.money(amount, &self.price.currency, self.price.decimals)
    }

    pub(crate) fn remaining_ms(&self) -> u64 {
        self.hold.deadline_ms.saturating_sub(self.hold.now_ms)
    }

    pub(crate) fn extension_ms(&self) -> u64 {
        super::extension::step_ms(&self.sale.offer, &self.hold)
    }
}

/// Returns the payment methods that pay into the same account for all of these events.
pub(crate) fn common_providers(parts: &[&HeldBasket]) -> Vec<api::ProviderOffer> {
    let first = &parts[0].sale.offer;
    let mut providers = first.providers.clone();
    for offer in parts[1..].iter().map(|it| &it.sale.offer) {
        keep_shared_providers(&mut providers, first, offer);
    }
    providers
}

/// Keeps those of the `first` event's payment methods that can pay for another one too.
pub(crate) fn keep_shared_providers(
    providers: &mut Vec<api::ProviderOffer>,
    first: &api::SaleOffer,
    offer: &api::SaleOffer,
) {
    providers.retain(|it| {
        offer.providers.iter().any(|other| other.name == it.name)
            && (it.name != BANK_TRANSFER || offer.transfer_terms_id == first.transfer_terms_id)
    });
}

/// Makes a part for a hold that no link describes.
pub async fn rebuild(cx: &Context, id: BasketId, browser: [u8; 16]) -> Result<Basket, Error> {
    let mut basket = Basket { id, browser, reopened_ms: now_ms(), ..Basket::default() };
    let hold = match basket.id.read(cx, basket.id.event_id).await {
        Err(refusal) if is_hold_gone(&refusal) => return Ok(basket),
        hold => hold?,
    };
    basket.update_from(&hold);
    // There is no waiting-room pass, so restore its restrictions: no more tickets, and in a high-demand sale only
    // registered holders.
    if let Some(room) = queue::room(cx, basket.id.event_id).await? {
        basket.tickets_max = Some(basket.tickets.len() as u32);
        basket.registered = room.high_demand.then(|| registered(cx, &basket.id, &hold));
    }
    Ok(basket)
}

/// Returns the people whom this browser has registered in the waiting room for a hold.
pub fn registered(cx: &Context, id: &BasketId, hold: &api::GetHoldResponse) -> Vec<Holder> {
    let guests = queue::registered_guests(cx, id.event_id, &hold.buyer).into_iter();
    Vec::from_iter(guests.map(|it| Holder { name: it.name, document: it.document }))
}

fn add_price(sum: &mut api::Price, price: &api::Price) {
    sum.total += price.total;
    sum.tax += price.tax;
    add_parts(&mut sum.fees, &price.fees);
    for (sum, ticket) in sum.tickets.iter_mut().zip(&price.tickets) {
        sum.list += ticket.list;
        sum.price += ticket.price;
        add_parts(&mut sum.off, &ticket.off);
    }
}

pub(crate) fn add_parts(sums: &mut Vec<api::PricePart>, parts: &[api::PricePart]) {
    for part in parts {
        match sums.iter_mut().find(|sum| sum.name == part.name) {
            Some(sum) => sum.amount += part.amount,
            None => sums.push(part.clone()),
        }
    }
}

/// Returns the `credit` and the `gift_cards` of a hold with these codes and this total.
async fn apply_codes(
    cx: &Context,
    basket: &Basket,
    codes: &[String],
    total: i64,
) -> Result<(i64, Vec<PayingCard>), Error> {
    let (mut credit, mut cards) = (0, Vec::<PayingCard>::new());
    for code in codes {
        let quote = voucher_quote(cx, basket, code).await?.unwrap_or_default();
        match quote.gift_card {
            Some(card) if quote.voucher_balance > 0 && cards.iter().all(|it| it.card.number != card.number) => {
                let amount = voucher::share(&card, quote.voucher_balance, total - credit);
                credit += amount;
                cards.push(PayingCard { code: code.clone(), card, amount });
            }
            // The event's own voucher pays alone.
            None if codes.len() == 1 => credit = quote.credit,
            _ => {}
        }
    }
    Ok((credit, cards))
}

/// Returns what a voucher would pay, or `None` if the code is neither a usable voucher nor a gift card.
pub(crate) async fn voucher_quote(
    cx: &Context,
    basket: &Basket,
    code: &str,
) -> Result<Option<api::QuoteDealResponse>, Error> {
    match voucher::quote(cx, basket.id.event_id, &basket.id.hold, code).await {
        Ok(quote) => Ok(Some(quote)),
        Err(Error::Refused(refusal)) if !refusal.is_unavailable() => Ok(None),
        Err(error) => Err(error),
    }
}

pub fn is_pending(hold: &api::GetHoldResponse) -> bool {
    hold.open_payment.as_ref().is_some_and(|payment| payment.state() == api::PaymentState::Processing)
}

pub(crate) fn is_hold_gone(refusal: &Refusal) -> bool {
    refusal.is_any(&["HOLD_EXPIRED", "HOLD_RELEASED", "HOLD_CONFIRMED", "UNKNOWN_HOLD"])
}

pub async fn read(cx: &Context, basket: &Basket) -> Result<State, Error> {
    let id = &basket.id;
    // The form shows the terms, and paying compares them.
    let needs_terms = if cx.is_post() { cx.value("do") == "pay" } else { !cx.has("returned") };
    let terms = (needs_terms && !id.is_season()).then(|| terms::of_hold(cx, id.event_id, id.hold_id()));
    let (held, terms) = join(Box::pin(HeldBasket::read(cx, basket)), OptionFuture::from(terms)).await;
    let mut held = held.map(|held| HeldBasket { terms, ..held });
    if needs_terms && let Ok(held) = &mut held {
        held.reload_changed_event(cx).await?;
        for (part, held) in basket.others.iter().zip(&mut held.others) {
            held.terms = Some(terms::of_hold(cx, part.id.event_id, part.id.hold_id()).await);
            held.reload_changed_event(cx).await?;
        }
    }
    let ending = match held {
        Ok(held) if id.is_season() && held.hold.open_payment.is_none() => {
            // A paid season ticket keeps its holds until every event has confirmed, so the payment's state comes first.
            return Ok(payment_state(cx, basket).await?.unwrap_or(State::Held(Box::new(held))));
        }
        Ok(held) => return live_state(cx, basket, held).await,
        Err(Error::Refused(refusal)) if is_hold_gone(&refusal) => refusal,
        Err(error) => return Err(error),
    };
    if !basket.others.is_empty()
        && let Some(state) = partly_ended_state(cx, basket).await?
    {
        return Ok(state);
    }
    // The hold has ended. If it became an order, the refusal names that order.
    let order_id = hex::decode(ending.get("order_id").replace('-', "")).unwrap_or_default();
    if !order_id.is_empty() && !id.is_season() && basket.others.is_empty() {
        return Ok(State::Ordered(order_id.into()));
    }
    match payment_state(cx, basket).await? {
        Some(State::Settling | State::Overdue(_)) if ending.is("HOLD_RELEASED") && !id.is_season() => {
            return Ok(State::Cancelled);
        }
        Some(state) => return Ok(state),
        None => {}
    }
    // No payment shows an order, but there may be one that was free or has been refunded. The engine forgets old holds,
    // so look the order up by its possible IDs.
    if ending.is("UNKNOWN_HOLD") || ending.is("HOLD_CONFIRMED") {
        for order_id in id.payment_attempt_ids(cx) {
            let request = api::GetOrderRequest { event_id: id.event_id, order_id, name_seats: false };
            match cx.call(request).await {
                Ok(order) => return Ok(State::Ordered(order.order_id)),
                Err(refusal) if refusal.is("UNKNOWN_ORDER") => {}
                Err(refusal) => return Err(refusal.into()),
            }
        }
    }
    Ok(State::Ended { is_expired: !ending.is("HOLD_RELEASED") })
}

/// Returns the state of a basket that has all of its holds. A payment decides which holds belong together.
async fn live_state(cx: &Context, basket: &Basket, held: HeldBasket) -> Result<State, Error> {
    let own = Vec::from_iter(basket.parts().map(|part| part.id.clone()));
    // The holds that a started payment covers, and whether it is settling.
    let started = own.iter().zip(held.parts()).find_map(|(id, part)| match &part.hold.basket {
        Some(started) => Some((BasketId::all_of(started), started.is_settling)),
        None => part.hold.open_payment.is_some().then(|| (vec![id.clone()], false)),
    });
    match started {
        Some((ids, _)) if ids != own => regroup(cx, basket, ids).await,
        Some((_, true)) => Ok(State::Settling),
        _ => Ok(State::Held(Box::new(held))),
    }
}

/// Looks at the later parts of a basket in which some hold has ended. Returns `None` if its payments decide its state.
async fn partly_ended_state(cx: &Context, basket: &Basket) -> Result<Option<State>, Error> {
    let (event_id, mut unpaid) = (basket.id.event_id, vec![basket.id.clone()]);
    for part in &basket.others {
        match part.id.read(cx, part.id.event_id).await {
            Err(refusal) if refusal.is("HOLD_CONFIRMED") => {}
            Err(refusal) if !is_hold_gone(&refusal) => return Err(refusal.into()),
            _ => unpaid.push(part.id.clone()),
        }
    }
    // The first event commits before the others. So while it has its hold, they were paid for without it.
    let first = match basket.id.read(cx, event_id).await {
        Err(refusal) if is_hold_gone(&refusal) => return Ok(None),
        hold => hold?,
    };
    if let Some(open) = first.open_payment {
        let ids = first.basket.as_ref().map_or_else(|| vec![basket.id.clone()], BasketId::all_of);
        if !basket.parts().map(|part| &part.id).eq(&ids) {
            return regroup(cx, basket, ids).await.map(Some);
        }
        // The payment can no longer buy all parts, so close its page. The engine ends a transfer, and tells the buyer.
        if open.transfer.is_none() {
            cx.call(api::AbandonPaymentRequest { event_id, order_id: open.order_id }).await?;
        }
    } else if first.basket.is_some() {
        return Ok(Some(State::Settling));
    } else if unpaid.len() <= basket.others.len() {
        // Some of the other parts have been bought, so the basket shrinks to the rest.
        return regroup(cx, basket, unpaid).await.map(Some);
    }
    Ok(None)
}

async fn regroup(cx: &Context, basket: &Basket, ids: Vec<BasketId>) -> Result<State, Error> {
    let (known, mut parts) = (basket.split(), Vec::new());
    for id in ids {
        let part = known.iter().find(|part| part.id == id).cloned();
        parts.push(match part {
            Some(part) => part,
            None => rebuild(cx, id, basket.browser).await?,
        });
    }
    Ok(State::Regrouped(Box::new(Basket::join(parts).ok_or(Error::BadLink)?)))
}

/// Returns the state of a basket that is paid, or may be.
async fn payment_state(cx: &Context, basket: &Basket) -> Result<Option<State>, Error> {
    use api::PaymentState::{Awaiting, Closing, Paid, Processing};
    let mut payments = payments(cx, basket).await?;
    // An abandoned attempt may still be closing when a later one is paid.
    payments.sort_by_key(|payment| payment.state() != Paid);
    Ok(payments.into_iter().find_map(|payment| match payment.state() {
        Paid => Some(State::Ordered(payment.order_id)),
        Closing if crate::order_link::is_lapsed_transfer(&payment) => None,
        Closing if payment.was_processing && payment.transfer.is_none() => Some(State::Overdue(payment.order_id)),
        Awaiting | Processing | Closing => Some(State::Settling),
        _ => None,
    }))
}

/// Returns all payments of a basket. A refused attempt leaves a gap, so every ID is tried.
pub async fn payments(cx: &Context, basket: &Basket) -> Result<Vec<api::Payment>, Error> {
    let event_id = basket.id.event_id;
    let fetch = |order_id| cx.call(api::GetPaymentRequest { event_id, order_id });
    let attempt_ids = basket.id.payment_attempt_ids(cx);
    let calls: Vec<_> = attempt_ids.into_iter().map(fetch).collect();
    let mut payments = Vec::new();
    for response in join_all(calls).await {
        match response {
            Ok(response) => payments.extend(response.payment),
            Err(refusal) if refusal.is("UNKNOWN_PAYMENT") => {}
            Err(refusal) => return Err(refusal.into()),
        }
    }
    Ok(payments)
}

//! Starts the payment of a basket, or returns to the one that is open.
//!
//! Every tab and instance derives the same key for an attempt, so repeating one starts no second payment. The contact
//! goes with it, so the tickets are sent even if the buyer never comes back.

use futures::FutureExt as _;

use super::basket::Basket;
use super::details::{DOCUMENT_MAX, Details, FormErrors, Holder, NAME_MAX};
use super::methods::{BANK_TRANSFER, page_options};
use super::state::HeldBasket;
use super::{answers, change, limits, recipients};
use crate::prelude::*;
use crate::{sandbox, sign_in, voucher};

const URL_BYTES_MAX: usize = 1_000;
/// A hold with less time left is extended before the buyer goes to the provider's page.
const TIME_TO_PAY_MS: u64 = 180_000;

/// Returns the URL of the provider's page. Without one, the basket's page shows the outcome or the problems.
pub async fn start(
    cx: &Context,
    basket: &Basket,
    held: &HeldBasket,
    problems: &mut FormErrors,
) -> Result<Option<String>, Error> {
    // Validate the buyer's input. Both calls add their errors to `problems`.
    let mut email = String::new();
    for (part, held) in basket.parts().zip(held.parts()) {
        let contact = contact(cx, part, held, problems);
        holders(cx, part, held, &contact.subject, problems);
        email = contact.mail;
    }
    if !problems.is_empty() {
        return Ok(None);
    }
    let (providers, chosen) = (held.providers(basket), &basket.details.provider);
    let offered = providers.iter().find(|it| it.name == *chosen);
    let provider = match offered.or(providers.first()) {
        // The chosen method is no longer offered. Never substitute another one silently.
        Some(other) if other.name != *chosen && !chosen.is_empty() && held.due() > 0 => {
            return Err(cx.invalid("checkout.method_gone"));
        }
        Some(provider) => provider.name.as_str(),
        None if held.due() == 0 => "",
        None => return Err(cx.invalid("checkout.no_provider")),
    };
    // The buyer may have followed a link since the tickets were chosen.
    super::referral::attach(cx, basket).await;
    let mut attempt = next_attempt(cx, basket, held, provider).boxed();
    for (part, held) in basket.parts().zip(held.parts()) {
        // These orders take seats without any money up front, so they are rate-limited.
        if held.price.total == 0 || [sandbox::PROVIDER, BANK_TRANSFER].contains(&provider) {
            attempt = limits::limit_free_order(cx, part, &email, attempt).boxed();
        }
    }
    attempt.await
}

/// Tries the basket's fixed sequence of order IDs, skipping those of finished attempts, until one starts or resumes a
/// payment.
async fn next_attempt(
    cx: &Context,
    basket: &Basket,
    held: &HeldBasket,
    provider: &str,
) -> Result<Option<String>, Error> {
    if held.soonest().remaining_ms() < TIME_TO_PAY_MS {
        // The buyer can still pay in the time that is left.
        let _refusal = change::extend(cx, basket, held).await;
    }
    // A payment that started before the hold was read is an earlier attempt.
    let was_just_refused =
        |payment: &api::Payment| !payment.refusal.is_empty() && payment.started_at_ms >= held.hold.now_ms;
    for order_id in basket.id.payment_attempt_ids(cx) {
        let mut request = request(cx, basket, order_id, provider);
        add_details(cx, basket, held, &mut request);
        match send(cx, basket, held, request).await {
            // The provider has just refused this attempt, and would refuse the next one too.
            Ok(Some(payment)) if was_just_refused(&payment) => {
                return Err(cx.invalid("after.unsupported"));
            }
            Ok(Some(payment)) if payment.state() == api::PaymentState::Over => {}
            // The attempt was abandoned. A season ticket is exempt, because its payment is also `Closing` once it is
            // paid.
            Ok(Some(payment)) if payment.state() == api::PaymentState::Closing && !basket.id.is_season() => {}
            Ok(payment) => return page_url(cx, basket, payment),
            Err(Error::Refused(refusal)) if is_used_attempt(&refusal) => {
                if let Some(open) = basket.id.read(cx, basket.id.event_id).await?.open_payment {
                    return resume(cx, basket, held, &open).await;
                }
            }
            Err(error) => return Err(error),
        }
    }
    Err(cx.invalid("checkout.too_many_attempts"))
}

fn is_used_attempt(refusal: &Refusal) -> bool {
    refusal.is_any(&["KEY_REUSED", "UNKNOWN_PAYMENT", "ORDER_ID_IN_USE", "PAYMENT_OPEN"])
}

/// Repeats the call that started the open payment, which returns its page again.
pub async fn resume(
    cx: &Context,
    basket: &Basket,
    held: &HeldBasket,
    open: &api::Payment,
) -> Result<Option<String>, Error> {
    let mut request = request(cx, basket, open.order_id.clone(), &open.provider);
    let has_submitted_details = cx.has("email");
    if has_submitted_details {
        // The engine refuses details that differ from the payment's, so a correction is never dropped silently.
        add_details(cx, basket, held, &mut request);
    }
    match send(cx, basket, held, request).await {
        Ok(payment) => page_url(cx, basket, payment),
        Err(Error::Refused(refusal)) if refusal.is("KEY_REUSED") || refusal.is("BAD_REQUEST") => {
            Err(cx.invalid("checkout.other_details"))
        }
        Err(error) => Err(error),
    }
}

/// Gives up the open payment, and keeps the seats for another.
pub async fn abandon(cx: &Context, basket: &Basket, open: &api::Payment) -> Result<(), Error> {
    let request = api::AbandonPaymentRequest { event_id: basket.id.event_id, order_id: open.order_id.clone() };
    let payment = cx.call(request).await?.payment.unwrap_or_default();
    let is_still_awaited = payment.state() == api::PaymentState::Awaiting;
    // An open bank transfer is `Processing`, not `Awaiting`. It can be ended only while no money has arrived, and an
    // unchanged state shows that it was not ended.
    let is_transfer_still_open = open.transfer.is_some() && payment.state() == open.state();
    if is_still_awaited || is_transfer_still_open {
        return Err(cx.invalid("checkout.on_its_way"));
    }
    Ok(())
}

fn request(cx: &Context, basket: &Basket, order_id: Bytes, provider: &str) -> api::StartPaymentRequest {
    api::StartPaymentRequest {
        event_id: basket.id.event_id,
        hold_id: basket.id.hold_id(),
        provider: provider.into(),
        return_url: return_url(cx, basket, &order_id),
        idempotency_key: order_id,
        options: page_options(cx, &sign_in::normalize_email(&basket.details.email).unwrap_or_default()),
        ..Default::default()
    }
}

fn add_details(cx: &Context, basket: &Basket, held: &HeldBasket, request: &mut api::StartPaymentRequest) {
    let problems = &mut FormErrors::default();
    let mut contact = contact(cx, basket, held, problems);
    let link = if held.sale.offer.has_groups {
        request.group_number = basket.group.parse().unwrap_or_else(|_| basket.own_group(cx));
        // Link to the basket instead of the order, because its page starts a new group if the chosen one has closed.
        basket.permanent_path(cx)
    } else {
        basket.order_path(cx, &request.idempotency_key)
    };
    contact.order_url = cx.absolute_url(link);
    request.holders = holders(cx, basket, held, &contact.subject, problems);
    request.contact = Some(Box::new(contact));
}

/// Returns the basket's URL, which encodes the buyer's input. Input is dropped until it is short enough for a provider.
fn return_url(cx: &Context, basket: &Basket, order_id: &[u8]) -> String {
    let cuts: [fn(&mut Basket); 4] = [
        |_| {},
        |basket| basket.tickets.clear(),
        |basket| (basket.details.holders, basket.details.recipients, basket.answers) = Default::default(),
        |basket| basket.details = Details::default(),
    ];
    let mut shorter = basket.clone();
    for cut in cuts {
        shorter.change_parts(cut);
        let url = cx.absolute_url(format!("{}?returned=1", shorter.path(cx)));
        if url.len() <= URL_BYTES_MAX {
            return url;
        }
    }
    cx.absolute_url(basket.order_path(cx, order_id))
}

/// Returns `None` if the order was placed without a payment.
async fn send(
    cx: &Context,
    basket: &Basket,
    held: &HeldBasket,
    request: api::StartPaymentRequest,
) -> Result<Option<api::Payment>, Error> {
    let other_event_ids = basket.id.other_event_ids.clone();
    if !basket.others.is_empty() {
        // A basket of several parts, with one payment for all.
        let request = basket_request(cx, basket, held, request);
        Ok(cx.call(request).await?.payment)
    } else if held.credit > 0 {
        // A purchase that a voucher covers in whole or in part.
        voucher::pay(cx, request, &basket.voucher, &basket.further_cards, held.due()).await
    } else if !basket.id.is_season() {
        // Ordinary tickets for one event.
        Ok(cx.call(request).await?.payment)
    } else if held.price.total > 0 {
        // A season ticket that costs money.
        let totals = held.totals.clone();
        let request = api::StartSeasonPaymentRequest { payment: Some(request), other_event_ids, totals };
        Ok(cx.call(request).await?.payment)
    } else {
        // A free season ticket, which is confirmed without a payment.
        let confirm = api::ConfirmSeasonRequest {
            event_id: request.event_id,
            idempotency_key: request.idempotency_key,
            hold_id: request.hold_id,
            other_event_ids,
            payment_reference: "free".into(),
            contact: request.contact.map(|contact| *contact),
            holders: request.holders,
            ..Default::default()
        };
        cx.call(confirm).await?;
        Ok(None)
    }
}

/// Adds the other parts to the first one's request. They get the buyer's details if it has them.
fn basket_request(
    cx: &Context,
    basket: &Basket,
    held: &HeldBasket,
    first: api::StartPaymentRequest,
) -> api::StartBasketPaymentRequest {
    let part_request = |payment, held: &HeldBasket| {
        let mut cards = held.gift_cards.iter().filter(|it| it.amount > 0);
        let gift_card = cards.next().map(|it| it.code.clone()).unwrap_or_default();
        let further = Vec::from_iter(cards.map(|it| api::GiftCardShare { code: it.code.clone(), amount: it.amount }));
        api::BasketPart {
            payment: Some(payment),
            total: held.price.total,
            gift_card,
            // A repeated request names no cards, and gives their whole part here.
            gift_card_amount: held.credit - further.iter().map(|it| it.amount).sum::<i64>(),
            further_gift_cards: further,
        }
    };
    let mut parts = Vec::new();
    for (part, held) in basket.others.iter().zip(&held.others) {
        let mut payment = api::StartPaymentRequest {
            event_id: part.id.event_id,
            hold_id: part.id.hold_id(),
            idempotency_key: first.idempotency_key.clone(),
            ..Default::default()
        };
        if first.contact.is_some() {
            add_details(cx, part, held, &mut payment);
        }
        parts.push(part_request(payment, held));
    }
    parts.insert(0, part_request(first, held));
    api::StartBasketPaymentRequest { parts }
}

/// Returns the provider's page, if it asks for the amount that was on the button.
fn page_url(cx: &Context, basket: &Basket, payment: Option<api::Payment>) -> Result<Option<String>, Error> {
    let is_agreed = |payment: &api::Payment| {
        payment.state() == api::PaymentState::Awaiting && cx.value("total") == payment.amount.to_string()
    };
    let Some(payment) = payment.filter(is_agreed) else {
        return Ok(None);
    };
    let back = return_url(cx, basket, &payment.order_id);
    let url = sandbox::payment_url(cx, basket.id.event_id, &payment, &back);
    if url.is_empty() {
        return Err(cx.invalid("checkout.unsupported_amount"));
    }
    Ok(Some(url))
}

/// Builds the buyer's contact, and adds invalid fields to `problems`. `paper_to` is the postal address.
fn contact(cx: &Context, basket: &Basket, held: &HeldBasket, problems: &mut FormErrors) -> api::Contact {
    let details = &basket.details;
    let missing = cx.t("checkout.name_missing");
    problems.require(cx, "name", &details.name, NAME_MAX, missing);
    let mail = sign_in::normalize_email(&details.email).unwrap_or_default();
    if mail.is_empty() {
        problems.add("email", cx.t("checkout.email_invalid"));
    }
    let mut billed = api::Contact::default();
    // A donation has a receipt, and no invoice.
    if !held.is_donation()
        && details.billing != Default::default()
        && let Err(field) = details.billing.add_to(&mut billed)
    {
        problems.add(field, cx.t(&format!("orders.invalid.{field}")));
    }
    let mut paper_to = String::new();
    if held.hold.by_post {
        let missing = cx.t("checkout.address_missing");
        problems.require(cx, &basket.field("address"), &details.address, usize::MAX, missing);
        paper_to.clone_from(&details.address);
    }
    api::Contact {
        name: details.name.clone(),
        language: cx.reader_tag(),
        subject: sign_in::subject_id(cx, &mail),
        buyer_check: sign_in::buyer_check(cx, &mail),
        mail,
        paper_to,
        opt_in: crate::consents::posted(cx),
        gift_card_recipients: recipients::check(cx, basket, held, problems),
        tax_declaration: super::declaration::read(cx, basket, held, problems),
        answers: answers::questionnaire(cx, basket, held).check(cx, |field, error| problems.add(field, error)),
        ..billed
    }
}

/// Builds the named ticket holders, and adds invalid fields to `problems`. `subject` identifies the buyer as a data
/// subject.
fn holders(
    cx: &Context,
    basket: &Basket,
    held: &HeldBasket,
    subject: &str,
    problems: &mut FormErrors,
) -> Vec<api::Holder> {
    let tickets = &held.hold.tickets;
    let (add_ons, admissions): (Vec<usize>, Vec<usize>) = (0..tickets.len()).partition(|at| tickets[*at].is_add_on);
    let mut assigned: Vec<(usize, Holder)> = Vec::new();
    let name_missing = cx.t("checkout.holder_missing");
    for at in admissions {
        let (mut holder, field) = (basket.details.holder(at), basket.field(&format!("holder{at}")));
        if let Some(registered) = &basket.registered {
            // Only people registered in the waiting room may be holders, so the name field holds an index into that
            // list.
            let index = holder.name.parse::<usize>().ok();
            match index.and_then(|index| registered.get(index)) {
                Some(chosen) => holder = chosen.clone(),
                None => problems.add("", cx.t("checkout.holders_registered")),
            }
        } else if held.sale.offer.real_names {
            problems.require(cx, &field, &holder.name, NAME_MAX, name_missing);
            let (field, missing) = (basket.field(&format!("document{at}")), cx.t("checkout.document_missing"));
            problems.require(cx, &field, &holder.document, DOCUMENT_MAX, missing);
        } else if holder.name.is_empty() {
            continue;
        } else {
            problems.require(cx, &field, &holder.name, NAME_MAX, name_missing);
        }
        assigned.push((at, holder));
    }
    // Identity documents are also checked for add-ons, so assign each kind of add-on to the same people, in order.
    if held.sale.offer.real_names {
        let people: Vec<Holder> = assigned.iter().map(|(_, holder)| holder.clone()).collect();
        for group in add_ons.chunk_by(|a, b| tickets[*a].section == tickets[*b].section) {
            assigned.extend(group.iter().copied().zip(people.clone()));
        }
    }
    let message = |(at, Holder { name, document }): (usize, Holder)| api::Holder {
        place: at as u32 + 1,
        name,
        document,
        subject: subject.into(),
    };
    assigned.into_iter().map(message).collect()
}

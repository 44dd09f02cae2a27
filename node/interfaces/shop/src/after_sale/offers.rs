//! Lists an event's resale offers, and sells one. An offer is *taken* while another buyer is paying for it, or while it
//! is reserved for somebody who is waiting (their *turn*).

use super::deal::{self, Purchase};
use super::{Person, quoted_amount, totals};
use crate::offer::{self, Sale};
use crate::order_link::OrderLink;
use crate::plan::plan;
use crate::prelude::*;
use crate::questions::{Answers, AskedTicket, Questionnaire};
use crate::queue::{self, Gate};
use crate::resale_turn::{self as turn, label};
use crate::{consents, sign_in, terms};

/// A started payment blocks its offer for ten minutes. The limit is for each client and event.
const PURCHASES: Limit = Limit::new("resale_purchases", 8, Duration::from_secs(3_600));
const PAGE_SIZE: usize = 50;
/// How many pages of up to 500 offers are fetched from the engine and sorted by price.
const READS_MAX: usize = 10;

pub async fn list(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    let (sale, plan) = (offer::from_path(&cx).await?, plan(&cx, event_id).await?);
    let (mut pages, mut cursor) = (Vec::new(), String::new());
    while pages.is_empty() || !cursor.is_empty() && pages.len() < READS_MAX {
        let request = api::ListOffersRequest { event_id, from: cursor, ..Default::default() };
        let page = cx.cached(request, TtlSecs(1)).await?;
        cursor = page.next.clone();
        pages.push(page);
    }
    let mut offers: Vec<&api::Offer> = pages.iter().flat_map(|page| &page.offers).collect();
    offers.sort_by_key(|offer| (offer.is_taken, offer.total));
    let pages_count = offers.len().div_ceil(PAGE_SIZE).max(1);
    let page_number = (cx.number("page").unwrap_or(1) as usize).clamp(1, pages_count);
    let title = cx.t("after.offers.title");
    let must_queue = must_queue(&cx, event_id).await?;
    let body = html! {
        h1 { (title) }
        (ui::event_header(&cx, &sale.event))
        @if offers.is_empty() {
            (ui::empty_state("tag", cx.t("after.offers.none"), html! {
                a.button href=(cx.event_url(event_id)) { (cx.t("after.offers.event")) }
            }))
        } @else {
            p.muted { (cx.t("after.offers.hint")) }
            @if must_queue { (ui::notice(Tone::Info, cx.t("after.offers.queue"))) }
            div.card { ul.list id="offers" {
                @for offer in offers.iter().skip((page_number - 1) * PAGE_SIZE).take(PAGE_SIZE) {
                    li {
                        (label(&cx, &sale, &plan, offer))
                        a.button.primary[!offer.is_taken] href=(cx.url(format!("/e/{event_id}/resale/{}", offer.ticket))) {
                            (cx.t("after.offers.buy")) " " (sale.money(&cx, offer.total))
                        }
                    }
                }
            } }
            @if page_number < pages_count { p { a.button href={ "?page=" (page_number + 1) } { (cx.t("after.offers.more")) } } }
        }
    };
    Page::new(&cx, title).event(event_id).narrow().show(body).await
}

/// Returns whether a buyer would overtake people in the queue. A sold-out waiting room admits nobody, so it is ignored.
async fn must_queue(cx: &Context, event_id: u64) -> Result<bool, Error> {
    let room = queue::room(cx, event_id).await?;
    Ok(room
        .is_some_and(|room| room.phase() != api::RoomPhase::SoldOut && room.lanes.iter().any(|lane| lane.waiting > 0)))
}

pub async fn page(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    let sale = offer::from_path(&cx).await?;
    let person = Person { cx: &cx, offer: &sale.offer, is_visitor: true };
    // A buyer who has already started this purchase is offered to resume it, and need not queue again.
    let resumption = deal::resume_card(&cx).await;
    let reserved = reserved_offer(&cx, event_id).await?;
    if resumption.is_none()
        && reserved.is_none()
        && must_queue(&cx, event_id).await?
        && let Gate::Queue(path) = queue::gate(&cx, event_id).await?
    {
        return Ok(Response::redirect(&path));
    }
    let mut error = None;
    if cx.is_post() && resumption.is_none() {
        match buy(&cx, &sale, &person, reserved.is_some()).await {
            Ok(response) => return Ok(response),
            Err(failure) => error = Some(cx.form_error_message(failure)?),
        }
    }
    let main = if let Some(resumption) = resumption {
        resumption
    } else {
        form(&cx, &sale, &person, reserved.as_ref()).await?
    };
    let title = cx.t("after.offers.checkout");
    let body = html! {
        h1 { (title) }
        (ui::event_header(&cx, &sale.event))
        (ui::error_notice(error.as_deref()))
        (main)
        (ui::back_link(&cx.url(format!("/e/{event_id}/resale")), cx.t("after.offers.all")))
    };
    Page::new(&cx, title).event(event_id).narrow().rejected_if(error.is_some()).show(body).await
}

async fn reserved_offer(cx: &Context, event_id: u64) -> Result<Option<api::Offer>, Error> {
    let Some(buyer) = turn::buyer(cx, event_id) else {
        return Ok(None);
    };
    Ok(turn::offers(cx, event_id, buyer).await?.into_iter().find(|offer| offer.ticket == cx.param("ticket")))
}

async fn form(cx: &Context, sale: &Sale, person: &Person<'_>, reserved: Option<&api::Offer>) -> Result<Markup, Error> {
    let (event, event_id, ticket) = (&sale.event, sale.event.event_id, cx.param("ticket"));
    // Offers can only be listed, so start the list at this ticket and check the first entry.
    let request = api::ListOffersRequest { event_id, from: ticket.into(), ..Default::default() };
    let page = match cx.cached(request, TtlSecs(1)).await {
        Err(refusal) if refusal.is("BAD_REQUEST") => return Err(Error::NotFound),
        result => result?,
    };
    let Some(offer) = reserved.or(page.offers.first()).filter(|offer| offer.ticket == ticket) else {
        return Ok(html! { @if !cx.is_post() { (ui::notice(Tone::Info, cx.explain(&Refusal::new("NOT_ON_OFFER")))) } });
    };
    let plan = plan(cx, event_id).await?;
    let answers = Answers::read(cx, event_id);
    let terms = terms::for_offer(cx, event_id, ticket, &event.time_zone).await;
    let ticked_for = consents::posted(cx).map(|it| it.organiser);
    let opt_in = consents::checkbox(cx, sale, ticked_for.as_deref()).await;
    let legal = |page: &str| cx.url(format!("/legal/{page}?event={event_id}"));
    Ok(cx.form(cx.path(), html! {
        @if offer.is_taken && !cx.is_post() { (ui::notice(Tone::Warning, cx.explain(&Refusal::new("OFFER_TAKEN")))) }
        section.card {
            h2 { (cx.t("checkout.your_details")) }
            (person.fields())
            (opt_in)
            (deal::fields(cx, sale, offer.total, 0))
        }
        (questionnaire(cx, sale, &offer.ticket_type, &answers).render(cx, |_| cx.is_post()))
        @if reserved.is_some() { input type="hidden" name=(turn::FIELD) value=(cx.value(turn::FIELD)); }
        input type="hidden" name="type" value=(offer.ticket_type);
        section.card {
            h2 { (cx.t("checkout.summary")) }
            div.stack.tight.small.muted {
                (terms)
                p { (cx.t("after.offers.terms")) " " @if event.starts_at_ms > 0 { (cx.t("checkout.no_withdrawal")) " " } (cx.t("checkout.accept")) }
                p.row {
                    a href=(legal("terms")) target="_blank" { (cx.t("checkout.terms")) }
                    a href=(legal("privacy")) target="_blank" { (cx.t("checkout.privacy")) }
                }
            }
            p { (cx.title(event)) br; (label(cx, sale, &plan, offer)) }
            (totals(cx, sale, &[], cx.t("checkout.total"), offer.total))
            input type="hidden" name="asking" value=(offer.price);
            button.button.primary.wide id="pay" {
                @if offer.total > 0 {
                    (ui::icon("lock")) (cx.tf("checkout.pay", &[("total", &sale.money(cx, offer.total))]))
                } @else {
                    (cx.t("checkout.get_free"))
                }
            }
        }
    }))
}

fn questionnaire<'a>(cx: &Context, sale: &'a Sale, ticket_type: &str, answers: &'a Answers) -> Questionnaire<'a> {
    Questionnaire {
        event_id: sale.event.event_id,
        questions: &sale.offer.questions,
        tickets: vec![AskedTicket {
            key: "resale".into(),
            title: sale.type_name(cx, ticket_type),
            ticket_type: ticket_type.into(),
            is_add_on: false,
        }],
        answers,
    }
}

async fn buy(cx: &Context, sale: &Sale, person: &Person<'_>, has_turn: bool) -> Reply {
    let (mut contact, price) = (person.contact()?, quoted_amount(cx, "asking")?);
    let (answers, mut is_valid) = (Answers::read(cx, sale.event.event_id), true);
    let questions = questionnaire(cx, sale, cx.value("type"), &answers);
    contact.answers = questions.check(cx, |_, _| is_valid = false);
    if !is_valid {
        return Err(cx.invalid("questions.check"));
    }
    // A purchase that costs no real money could be used to flood a mailbox.
    if price == 0 || sale.event.test_mode {
        sign_in::limit_emails(cx, &contact.mail)?;
    }
    let client = sign_in::client(cx, sale.event.event_id);
    sign_in::limit_client(cx, &PURCHASES, sale.event.event_id, 1)?;
    contact.opt_in = consents::posted(cx);
    contact.buyer_check = sign_in::buyer_check(cx, &contact.mail);
    let holder = sale.offer.real_names.then(|| api::Holder {
        place: 1,
        name: contact.name.clone(),
        document: cx.value("document").into(),
        subject: contact.subject.clone(),
    });
    // The ticket counts towards the same buyer limit as the visitor's others.
    let buyer = match turn::buyer(cx, sale.event.event_id).filter(|_| has_turn) {
        Some(buyer) => buyer,
        None if sale.event.waiting_room.is_some() => queue::buyer(cx, sale.event.event_id),
        None => crate::buyer_key::for_purchase(cx, sale, cx.buyer(), &cx.idempotency_key("resale")),
    };
    let resale = api::Resale { ticket: cx.param("ticket").into(), price, buyer: Bytes::copy_from_slice(&buyer) };
    let purchase = Purchase {
        link: OrderLink::new(sale.event.event_id, &cx.idempotency_key("resale"), cx.buyer()),
        old: None,
        is_reserved: false,
    };
    let deal = api::make_deal_request::Deal::Resale(resale);
    let submit = purchase.submit(cx, sale, deal, contact, Vec::from_iter(holder));
    submit.await.inspect_err(|error| {
        // An outage is not the buyer's fault, so the attempt does not count towards the rate limit.
        if error.is_unavailable() {
            cx.refund_limit(&PURCHASES, &client, 1);
        }
    })
}

//! Offers a ticket as a gift, and recalls it. The giver enters the recipient, reviews the details, and confirms. The link
//! to the gift goes only into the recipient's email. A ticket's `place` is its position in the order.

use super::{OrderChange, Person};
use crate::order_link::GiftLink;
use crate::prelude::*;
use crate::sign_in;

pub async fn page(cx: Context) -> Reply {
    let mut change = OrderChange::open(&cx).await?;
    if let Some(sign_in) = change.order.require_owner(&cx) {
        return Ok(sign_in);
    }
    let title = cx.t("after.give.title");
    let place = cx.number("place").ok_or(Error::NotFound)?;
    // Treat a double click or a resubmitted form as a success.
    let ticket = change.order.ticket(place);
    if cx.is_post() && ticket.is_some_and(|it| it.is_given && it.holder == cx.value("name")) {
        return cx.redirect(change.path("?done=given"));
    }
    let owned = change.ok_or_show_error(change.check_own(&[place]))?;
    if owned.is_none() || !change.order.actions(place).can_give {
        change.error.get_or_insert_with(|| cx.t("after.not_possible").into());
        return change.show(title, html! {}).await;
    }
    let sale = Arc::clone(&change.sale);
    // Without email, the recipient would never get the new code.
    if !sale.offer.sends_email {
        return change.show(title, ui::notice(Tone::Info, cx.t("after.give.no_email"))).await;
    }
    // Recipients enter their own document when they accept.
    let offer = api::SaleOffer { real_names: false, ..api::SaleOffer::clone(&sale.offer) };
    let person = Person { cx: &cx, offer: &offer, is_visitor: false };
    let mut form = html! {
        h2 { (cx.t("after.give.who")) }
        (person.fields())
        button.button.primary.wide id="continue" { (cx.t("after.continue")) }
    };
    // The first submission leads to the review, whose buttons post the step `give` or `edit`.
    if cx.is_post()
        && cx.value("step") != "edit"
        && let Some(recipient) = change.ok_or_show_error(person.contact())?
    {
        if cx.value("step") == "give" {
            let result = give(&change, place, recipient).await;
            if change.ok_or_show_error(result)?.is_some() {
                return cx.redirect(change.path("?done=gift_offered"));
            }
        } else {
            form = review(&cx, &recipient);
        }
    }
    let action = format!("{}?place={place}", cx.path());
    let body = html! { div.card {
        (change.list(&[place]))
        @if change.order.details.season_event_id != 0 { (ui::notice(Tone::Warning, cx.t("after.give.season"))) }
        (cx.form(action, form))
    } };
    change.show(title, body).await
}

pub async fn recall(cx: Context) -> Reply {
    let mut change = OrderChange::open(&cx).await?;
    if let Some(sign_in) = change.order.require_owner(&cx) {
        return Ok(sign_in);
    }
    let place = cx.number("place").ok_or(Error::NotFound)?;
    if let Some(gift) = change.order.actions(place).gift {
        let request = api::RecallGiftRequest {
            event_id: change.event_id,
            idempotency_key: cx.idempotency_key("recall"),
            order_id: change.order.link.id(),
            place,
            gift_id: cx.number("gift").unwrap_or(gift.id),
            ..Default::default()
        };
        let result = match cx.call(request).await {
            Err(refusal) if refusal.is("NOT_ON_OFFER") => Err(cx.invalid("gift.too_late")),
            result => result.map_err(Error::from),
        };
        if change.ok_or_show_error(result)?.is_none() {
            return change.show(cx.t("gift.recall"), html! {}).await;
        }
    }
    cx.redirect(change.path("?done=gift_recalled"))
}

fn review(cx: &Context, recipient: &api::Contact) -> Markup {
    html! {
        h2 { (cx.t("after.give.check")) }
        ul.facts {
            (ui::fact("user", &recipient.name))
            li { (ui::icon("mail")) span { b { (recipient.mail) } } }
        }
        (ui::notice(Tone::Info, cx.t("gift.review")))
        @for name in ["name", "email"] { input type="hidden" name=(name) value=(cx.value(name)); }
        button.button.primary.wide id="confirm" name="step" value="give" { (ui::icon("gift")) (cx.t("after.give.confirm")) }
        button.button.wide id="edit" name="step" value="edit" { (cx.t("after.give.edit")) }
    }
}

async fn give(change: &OrderChange<'_>, place: u32, mut recipient: api::Contact) -> Result<(), Error> {
    let (cx, order) = (change.cx, &change.order);
    sign_in::limit_emails(cx, &recipient.mail)?;
    let (event_id, order_id, idempotency_key) = (change.event_id, order.link.id(), cx.idempotency_key("give"));
    // Each invitation has its own link, which never opens the ticket of a later recipient.
    let unique = format!("{idempotency_key:x}");
    let link = GiftLink::new(event_id, &order_id, place, &unique);
    recipient.order_url = cx.absolute_url(link.path(cx, ""));
    let recipient = Some(recipient);
    cx.call(api::OfferGiftRequest { event_id, idempotency_key, order_id, place, recipient, ..Default::default() })
        .await?;
    Ok(())
}

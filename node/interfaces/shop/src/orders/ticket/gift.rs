//! `/t/TOKEN/gift`: a recipient accepts or declines a gift, gives it back, or returns it for a refund to its buyer.
//!
//! Only a POST changes anything, because mail scanners open links. A ticket's link is meant to be shared, so giving up
//! an accepted gift needs a sign-in, unless the recipient's address was erased.

use super::{Lookup, find, invalid_page};
use crate::offer::{self, Sale};
use crate::order_link::{GiftLink, TicketLink, ticket_position, ticket_title};
use crate::prelude::*;
use crate::sign_in;
use crate::timetable::at_ticket_time;

const NAME_MAX: usize = 100;

struct Received<'a> {
    cx: &'a Context,
    sale: &'a Sale,
    found: Lookup,
    gift: api::Gift,
}

pub async fn page(cx: Context) -> Reply {
    let link = TicketLink::read(&cx)?;
    let sale = offer::load(&cx, link.event_id).await?;
    let found = find(&cx, link, true).await?;
    let Some((gift, found)) = found.and_then(|it| Some((it.gift.clone()?, it))) else {
        let text = match cx.value("done") {
            "back" => cx.t("gift.given_back"),
            "refund" => cx.t("gift.refunded"),
            _ => return invalid_page(&cx, &sale.event).await,
        };
        let body = html! { p { (text) } };
        return show(&cx, &sale.event, cx.t("gift.done"), None, body).await;
    };
    let received = Received { cx: &cx, sale: &sale, found, gift };
    let mut error = None;
    if cx.is_post() {
        match received.submit().await {
            Ok(url) => return Ok(Response::redirect(&url)),
            Err(failure) => error = Some(cx.form_error_message(failure)?),
        }
    }
    let body = html! {
        p { (ui::icon("ticket")) " " b { (ticket_title(&cx, &sale.event, &received.found.ticket)) } }
    };
    let forms = if received.gift.is_pending { received.invitation() } else { received.options().await? };
    let title = match &received.found.details.contact {
        Some(giver) if !giver.name.is_empty() => cx.tf("gift.from", &[("name", &giver.name)]),
        _ => cx.t("orders.gift_for_you").to_owned(),
    };
    let event = at_ticket_time(&sale.event, std::slice::from_ref(&received.found.ticket));
    show(&cx, &event, &title, error, html! { (body) (forms) }).await
}

async fn show(cx: &Context, event: &api::Event, title: &str, error: Option<String>, body: Markup) -> Reply {
    let body = html! {
        h1 { (title) }
        (ui::event_header(cx, event))
        (ui::error_notice(error.as_deref()))
        section.card { (body) }
    };
    let page = Page::new(cx, title).event(event.event_id).narrow();
    page.rejected_if(error.is_some()).show(body).await
}

impl Received<'_> {
    fn place(&self) -> u32 {
        ticket_position(&self.found.ticket)
    }

    fn ticket_url(&self) -> String {
        self.cx.url(format!("/t/{}", self.cx.param("token")))
    }

    /// Returns the sign-in page, if the visitor has to prove that they are the recipient.
    fn sign_in_url(&self) -> Option<String> {
        let recipient = self.gift.recipient.as_ref().filter(|_| !self.gift.is_pending)?;
        let address = sign_in::normalize_email(&recipient.mail)?;
        (sign_in::email(self.cx) != Some(address))
            .then(|| sign_in::buyer_url(self.cx, self.cx.path(), self.sale.event.event_id))
    }

    /// A buyer who was erased could not receive the ticket.
    fn can_give_back(&self) -> bool {
        self.gift.can_give_back && self.found.details.contact.is_some()
    }

    fn invitation(&self) -> Markup {
        let cx = self.cx;
        let name = self.gift.recipient.as_ref().map_or("", |it| &it.name);
        html! {
            p.muted { (cx.t("gift.invitation")) }
            (cx.form(cx.path(), html! {
                (Field::new(cx, "name", cx.t("checkout.name")).value(name).autocomplete("name").required().max(NAME_MAX))
                @if self.sale.offer.real_names { (Field::new(cx, "document", cx.t("checkout.document")).autocomplete("off").required().max(NAME_MAX)) }
                button.button.primary.wide id="accept" name="step" value="accept" { (ui::icon("gift")) (cx.t("gift.accept")) }
                button.button.wide id="decline" name="step" value="back" formnovalidate { (cx.t("gift.decline")) }
            }))
        }
    }

    async fn options(&self) -> Result<Markup, Error> {
        let cx = self.cx;
        let back = ui::back_link(&self.ticket_url(), cx.t("gift.keep"));
        if let Some(url) = self.sign_in_url() {
            return Ok(
                html! { p { (cx.t("gift.sign_in")) } a.button.primary.wide id="sign-in" href=(url) { (cx.t("after.continue")) } (back) },
            );
        }
        let request = api::QuoteReturnRequest {
            event_id: self.sale.event.event_id,
            order_id: self.found.order_id.clone(),
            places: vec![self.place()],
        };
        let quote = match cx.call(request).await {
            Ok(quote) => Ok(quote),
            Err(refusal) => Err(cx.form_error_message(refusal)?),
        };
        Ok(html! {
            @if self.can_give_back() {
                (cx.form(cx.path(), html! {
                    p { (cx.t("gift.give_back_hint")) }
                    button.button.wide id="give-back" name="step" value="back" { (cx.t("gift.give_back")) }
                }))
            }
            @match quote {
                Ok(quote) => {
                    (cx.form(cx.path(), html! {
                        p { (cx.tf("gift.refund_hint", &[("amount", &self.sale.money(cx, quote.refund + quote.related_refund))])) }
                        input type="hidden" name="refund" value=(quote.refund);
                        button.button.wide id="refund" name="step" value="refund" { (cx.t("gift.refund")) }
                    }))
                }
                Err(reason) => { p.muted { (reason) } }
            }
            (back)
        })
    }

    async fn submit(&self) -> Result<String, Error> {
        let (cx, step, is_pending) = (self.cx, self.cx.value("step"), self.gift.is_pending);
        if step == "accept" {
            return if is_pending { self.accept().await } else { Ok(self.ticket_url()) };
        }
        if let Some(url) = self.sign_in_url() {
            return Ok(url);
        }
        let (event_id, order_id) = (self.sale.event.event_id, self.found.order_id.clone());
        let (place, idempotency_key) = (self.place(), cx.idempotency_key("gift"));
        match (step, cx.value("refund").parse::<i64>()) {
            ("back", _) if is_pending || self.can_give_back() => {
                let gift_id = self.gift.id;
                cx.call(api::GiveBackGiftRequest {
                    event_id,
                    idempotency_key,
                    order_id,
                    place,
                    gift_id,
                    ..Default::default()
                })
                .await?;
            }
            ("refund", Ok(refund_least)) if !is_pending => {
                let places = vec![place];
                cx.call(api::ReturnTicketsRequest {
                    event_id,
                    idempotency_key,
                    order_id,
                    places,
                    refund_least,
                    ..Default::default()
                })
                .await?;
            }
            _ => return Err(cx.invalid("after.not_possible")),
        }
        Ok(format!("{}?done={step}", cx.path()))
    }

    async fn accept(&self) -> Result<String, Error> {
        let cx = self.cx;
        let (name, document) = (cx.value("name"), cx.value("document"));
        let is_valid = |text: &str| text.contains(char::is_alphanumeric) && text.chars().count() <= NAME_MAX;
        if !is_valid(name) {
            return Err(cx.invalid("checkout.holder_missing"));
        }
        if self.sale.offer.real_names && !is_valid(document) {
            return Err(cx.invalid("checkout.document_missing"));
        }
        let invitation: GiftLink = cx.unseal("ticket", cx.param("token"))?;
        let path = invitation.accepted(&self.found.order_id, &self.found.ticket).path(cx, "");
        let recipient = api::Contact {
            name: name.into(),
            language: cx.reader_tag(),
            order_url: cx.absolute_url(&path),
            ..self.gift.recipient.clone().unwrap_or_default()
        };
        let request = api::AcceptGiftRequest {
            event_id: self.sale.event.event_id,
            idempotency_key: cx.idempotency_key("gift"),
            order_id: self.found.order_id.clone(),
            place: self.place(),
            gift_id: self.gift.id,
            holder: name.into(),
            document: document.into(),
            subject: recipient.subject.clone(),
            recipient: Some(recipient),
            ..Default::default()
        };
        match cx.call(request).await {
            // The gift has just been recalled or accepted, which its page shows.
            Err(refusal) if refusal.is("NOT_ON_OFFER") => Ok(self.ticket_url()),
            result => Ok(result.map(|_| cx.url(path))?),
        }
    }
}

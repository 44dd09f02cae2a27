//! The forms that change an order's contact: its addresses, and the billing details that request an invoice.
//!
//! In the API's contact, `paper_to` is the postal address for paper tickets, `invoice_to` is the billing address, and
//! `subject` identifies the person for data export and erasure.

use super::{back_to_order, invoice, recent};
use crate::billing::{Billing, form_field};
use crate::order_link::{Order, OrderLink, ticket_position, tickets};
use crate::prelude::*;
use crate::sign_in;

/// The cookie with the link of an awaited order whose address was corrected.
const AWAITED: &str = "awaited";

#[derive(Default)]
struct Problem {
    /// The contact's field, or empty for the whole form.
    field: String,
    message: String,
}

impl Problem {
    fn from_error(cx: &Context, error: Error) -> Result<Problem, Error> {
        if let Error::Refused(refusal) = &error
            && let Some(path) = refusal.fields.first()
            && let Some(field) = path.strip_prefix("contact.").map(form_field)
            && let Some(message) = cx.text(&format!("orders.invalid.{field}"))
        {
            return Ok(Problem { field: field.into(), message: message.into() });
        }
        Ok(Problem { field: String::new(), message: cx.form_error_message(error)? })
    }

    fn get(&self, field: &str) -> Option<&str> {
        (self.field == field && !self.message.is_empty()).then_some(self.message.as_str())
    }
}

/// Refuses a field as the engine would.
fn invalid(field: &str) -> Error {
    let mut refusal = Refusal::new("BAD_REQUEST");
    refusal.fields.push(format!("contact.{field}"));
    refusal.into()
}

/// Reads a field that must not be empty, and joins its lines with commas.
fn required(cx: &Context, field: &str) -> Result<String, Error> {
    let lines = cx.value(field).lines().map(str::trim);
    let lines = lines.filter(|line| !line.is_empty());
    Some(Vec::from_iter(lines).join(", ")).filter(|text| !text.is_empty()).ok_or_else(|| invalid(field))
}

/// Returns whether the postal address can still be changed. An order without one has not paid for postage.
fn can_redirect_paper(order: &Order) -> bool {
    !order.contact.paper_to.is_empty() && order.details.tracking_number.is_empty()
}

/// Opens the contact of an order whose payment is awaited. A basket knows only the order's first link, so a later one
/// that this browser has opened counts too.
pub(crate) async fn open_awaited(cx: &Context, link: OrderLink) -> Result<Order, Error> {
    let is_later = |it: &OrderLink| !link.is_replacement() && it.is_replacement() && it.order_id == link.order_id;
    let later = cx.sealed_cookie(AWAITED).filter(is_later);
    let link = later.map_or(link, |it| it.related(link.event_id, &link.order_id));
    let (order, _) = Order::open_contact(cx, link).await?;
    recent::add(cx, order.link);
    if order.link.is_replacement() {
        cx.set_sealed_cookie(AWAITED, &order.link);
    }
    Ok(order)
}

pub(crate) fn awaited_card(cx: &Context, order: &Order) -> Markup {
    html! {
        @if !order.contact.mail.is_empty() {
            section.card id="contact" {
                h2 { (cx.t("orders.contact.title")) }
                p { (order.contact.name) br; (order.contact.mail) }
                p.no-print { a href={ (cx.url(order.link.path(cx))) "/contact" } { (cx.t("orders.contact.change")) } }
                (super::disown::link(cx, order))
            }
        }
    }
}

async fn open_editable(cx: &Context) -> Result<Order, Error> {
    Ok(match Order::open(cx).await {
        Err(Error::Refused(refusal)) if refusal.is("UNKNOWN_ORDER") => {
            let awaited = open_awaited(cx, OrderLink::from_path(cx)?).await?;
            Some(awaited).filter(|it| !it.contact.mail.is_empty()).ok_or(Error::Refused(refusal))?
        }
        order => order?,
    })
}

pub(crate) async fn address_page(cx: Context) -> Reply {
    let order = open_editable(&cx).await?;
    if let Some(redirect) = order.require_owner(&cx) {
        return Ok(redirect);
    }
    let mut problem = Problem::default();
    if cx.is_post() {
        match change_address(&cx, &order).await {
            Ok(link) => return cx.redirect(format!("{}?done=contact", link.path(&cx))),
            Err(error) => problem = Problem::from_error(&cx, error)?,
        }
    }
    let fields = html! {
        (Field::email(&cx, cx.t("sign_in.email")).required()
            .hint(cx.t("orders.contact.email_hint")).value(&order.contact.mail).error(problem.get("mail")))
        @if order.tickets.iter().any(|it| !it.gift_card_code.is_empty()) {
            (ui::notice(Tone::Warning, cx.t("gift_card.new_code")))
        }
        @if can_redirect_paper(&order) {
            (Field::new(&cx, "paper_to", cx.t("orders.contact.postal_address")).multiline().autocomplete("street-address")
                .required().max(400).value(&order.contact.paper_to).error(problem.get("paper_to")))
        }
        @if !order.tickets.is_empty() && !order.details.is_read_only {
            (ui::checkbox(&cx, "reissue", cx.t("orders.contact.reissue")))
        }
    };
    show(&cx, &order, cx.t("orders.contact.change"), &problem, fields).await
}

async fn change_address(cx: &Context, order: &Order) -> Result<OrderLink, Error> {
    let (mut contact, mut link) = (order.contact.clone(), order.link);
    let email = sign_in::normalize_email(cx.value("email")).ok_or_else(|| invalid("mail"))?;
    contact.name = required(cx, "name")?;
    if can_redirect_paper(order) {
        contact.paper_to = required(cx, "paper_to")?;
    }
    if sign_in::normalize_email(&contact.mail).as_ref() != Some(&email) {
        link = link.replacement(cx.buyer(), order.details.email_changes);
        contact.order_url = cx.absolute_url(link.path(cx));
        // The old subject would let the new address export all data of the old one.
        contact.subject = sign_in::subject_id(cx, &email);
        contact.mail = email;
    }
    sign_in::limit_emails(cx, &contact.mail)?;
    let has_new_codes = match correct(cx, link, contact.clone()).await {
        Ok(()) => link != order.link,
        // An order whose contact was erased has nothing to correct.
        Err(refusal) if order.details.contact.is_none() && refusal.is("UNKNOWN_ORDER") => {
            save(cx, order, contact).await?;
            false
        }
        // The new address has reached a limit. Signing in would not help, and the buyer may not own it.
        Err(refusal) if refusal.is(sign_in::NEEDED) => {
            return Err(cx.invalid("orders.contact.refused"));
        }
        Err(refusal) => return Err(refusal.into()),
    };
    if cx.has("reissue") && !has_new_codes {
        reissue(cx, order).await?;
    }
    Ok(link)
}

/// Gives the buyer's own tickets new codes, in every event of a season ticket.
async fn reissue(cx: &Context, order: &Order) -> Result<(), Error> {
    let (link, season_event_id) = (order.link, order.details.season_event_id);
    let mut event_ids = vec![link.event_id];
    if season_event_id != 0 {
        let request = api::GetSeasonRequest { event_id: season_event_id, order_id: link.id(), with_orders: false };
        let season = cx.call(request).await?;
        event_ids = season.parts.iter().map(|part| part.event_id).collect();
    }
    for event_id in event_ids {
        let all = tickets(cx, event_id, link.id(), Vec::new()).await?;
        // Skip tickets that were given away or are offered for resale. A `place` is a ticket's position in the order.
        let places =
            Vec::from_iter(all.iter().filter(|it| !it.is_given && it.offered_at.is_none()).map(ticket_position));
        for place in places {
            let idempotency_key = cx.idempotency_key(&format!("reissue {place}"));
            let order_id = link.id();
            let request =
                api::ReissueTicketRequest { event_id, idempotency_key, order_id, place, ..Default::default() };
            cx.call(request).await?;
        }
    }
    Ok(())
}

pub(crate) async fn billing_page(cx: Context) -> Reply {
    let order = open_editable(&cx).await?;
    if let Some(redirect) = order.require_owner(&cx) {
        return Ok(redirect);
    }
    let mut problem = Problem::default();
    if cx.is_post() {
        match request_invoice(&cx, &order).await {
            Ok(number) => return cx.redirect(format!("{}/invoice/{number}", order.link.path(&cx))),
            Err(error) => problem = Problem::from_error(&cx, error)?,
        }
    }
    let fields = html! {
        (Billing::of(&order.contact).fields(&cx, &|name| problem.get(name)))
        p.muted.small {
            (cx.t("orders.invoice.delivery"))
            @if order.details.season_event_id != 0 { " " (cx.t("orders.invoice.season")) }
        }
        @if !order.contact.invoice_to.is_empty() { p.muted.small { (cx.t("orders.invoice.correction")) } }
    };
    let title = invoice::request_title(&cx, &order);
    show(&cx, &order, title, &problem, fields).await
}

/// Returns the position of the invoice among the order's documents, counted from 1.
async fn request_invoice(cx: &Context, order: &Order) -> Result<usize, Error> {
    if order.contact.mail.is_empty() {
        // Without an address, the buyer could never export or erase these details.
        return Err(Error::NotFound);
    }
    let mut contact = api::Contact { name: required(cx, "name")?, ..order.contact.clone() };
    Billing::read(cx).add_to(&mut contact).map_err(invalid)?;
    sign_in::limit_emails(cx, &contact.mail)?;
    if order.details.order.is_some() {
        save(cx, order, contact).await?;
    } else {
        correct(cx, order.link, contact).await?;
    }
    let request = api::GetInvoicesRequest { replaces_receipt: true, ..invoice::request(order.link) };
    let documents = cx.call(request).await?.invoices;
    let index = documents.iter().rposition(|it| !it.is_credit_note);
    Ok(index.ok_or_else(|| invalid("invoice_to"))? + 1)
}

async fn correct(cx: &Context, link: OrderLink, contact: api::Contact) -> Result<(), Refusal> {
    let request = api::CorrectContactRequest { event_id: link.event_id, order_id: link.id(), contact: Some(contact) };
    cx.call(request).await.map(drop)
}

/// Each change sends the order's confirmation again.
async fn save(cx: &Context, order: &Order, contact: api::Contact) -> Result<(), Error> {
    let request = api::DescribeOrderRequest {
        event_id: order.link.event_id,
        idempotency_key: cx.idempotency_key(&order.details.contact_entry),
        order_id: order.link.id(),
        contact: Some(contact),
        ..Default::default()
    };
    cx.call(request).await?;
    Ok(())
}

async fn show(cx: &Context, order: &Order, title: &str, problem: &Problem, fields: Markup) -> Reply {
    let form = cx.form(cx.path(), html! {
        (Field::new(cx, "name", cx.t("orders.contact.name")).autocomplete("name").required().max(120).value(&order.contact.name).error(problem.get("name")))
        (fields)
        button.button.primary.wide { (cx.t("orders.save")) }
    });
    let body = html! {
        (back_to_order(cx, order))
        h1 { (title) }
        (ui::error_notice(problem.get("")))
        div.card { (form) }
    };
    let page = Page::new(cx, title).event(order.link.event_id).narrow().style("orders.css");
    page.rejected_if(cx.is_post()).show(body).await
}

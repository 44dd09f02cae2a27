//! An invoice or a credit note as the engine issued it, laid out for printing.

use super::{back_to_order, event, ticket_card};
use crate::order_link::Order;
use crate::prelude::*;

pub fn title(cx: &Context, document: &api::Invoice) -> &'static str {
    if document.is_credit_note {
        cx.t("orders.invoice.credit_note")
    } else {
        cx.t("orders.invoice.title")
    }
}

pub fn request_title(cx: &Context, order: &Order) -> &'static str {
    if order.details.invoices.is_empty() {
        cx.t("orders.invoice.request")
    } else {
        cx.t("orders.invoice.correct")
    }
}

pub async fn page(cx: Context) -> Reply {
    let index = (cx.id("number")? as usize).wrapping_sub(1);
    let order = Order::open(&cx).await?;
    let document = order.details.invoices.get(index).ok_or(Error::NotFound)?;
    let event = event(&cx, order.link.event_id).await;
    let seller = cx.profile(event.event_id, cx.language()).await;
    let date = |at_ms: u64| {
        if at_ms == 0 {
            String::new()
        } else {
            cx.date(at_ms, &event.time_zone)
        }
    };
    let facts = [
        (cx.t("orders.invoice.id"), document.id.clone()),
        (cx.t("orders.invoice.refers_to"), document.refers_to.clone()),
        (cx.t("orders.invoice.issued"), date(document.issued_at_ms)),
        (cx.t("orders.invoice.service"), cx.title(&event).to_owned()),
        (
            cx.t("orders.invoice.service_date"),
            date(document.service_at_ms),
        ),
    ];
    let body = html! {
        (back_to_order(&cx, &order))
        article.card.invoice {
            h1 { (title(&cx, document)) }
            @if event.test_mode { (ui::notice(Tone::Warning, cx.t("orders.invoice.test"))) }
            div.columns {
                (party(&cx, cx.t("orders.invoice.seller"), [&seller.name, &seller.address, &seller.vat_number]))
                @if let Some(to) = &document.customer {
                    (party(&cx, cx.t("orders.invoice.customer"), [&to.name, &to.invoice_to, &to.vat_number]))
                }
            }
            dl.ticket-facts {
                @for (label, value) in facts { @if !value.is_empty() { div { dt { (label) } dd { (value) } } } }
            }
            (amounts(&cx, &order, &event, document))
        }
        p.no-print.js-only { button.button.primary type="button" data-print { (ui::icon("print")) (cx.t("orders.print")) } }
    };
    Page::new(&cx, title(&cx, document))
        .event(event.event_id)
        .narrow()
        .style("orders.css")
        .show(body)
        .await
}

fn party(cx: &Context, role: &str, [name, address, vat_number]: [&str; 3]) -> Markup {
    html! {
        @if !name.is_empty() {
            p {
                span.muted.small { (role) } br; b { (name) }
                @for line in address.lines() { br; (line) }
                @if !vat_number.is_empty() { br; (cx.tf("orders.invoice.vat", &[("number", &vat_number)])) }
            }
        }
    }
}

fn amounts(cx: &Context, order: &Order, event: &api::Event, document: &api::Invoice) -> Markup {
    let percent = |ppm: u32| format!("{}%", f64::from(ppm) / 10_000.0);
    let describe = |line: &api::InvoiceLine| {
        let ticket = order
            .tickets
            .iter()
            .find(|ticket| ticket.ticket_type == line.name);
        let unlisted = api::Ticket {
            ticket_type: line.name.clone(),
            ticket_type_name: line.name.clone(),
            ..Default::default()
        };
        let name = ticket_card::type_name(cx, event, ticket.unwrap_or(&unlisted));
        cx.text(&format!("orders.invoice.line.{}", line.kind))
            .unwrap_or("{name}")
            .replace("{name}", &name)
    };
    html! {
        table {
            thead {
                tr {
                    th { (cx.t("orders.invoice.item")) }
                    th { (cx.t("orders.tax")) }
                    th { @if document.lines_include_tax { (cx.t("orders.invoice.gross")) } @else { (cx.t("orders.invoice.net")) } }
                }
            }
            tbody {
                @for line in &document.lines {
                    tr {
                        td { @if line.quantity != 0 { (line.quantity) " × " } (describe(line)) }
                        td { (percent(line.tax_ppm)) }
                        td { (order.money(cx, line.amount)) }
                    }
                }
            }
        }
        dl.totals {
            @for rate in &document.taxes {
                div { dt { (cx.t("orders.invoice.net")) " (" (percent(rate.tax_ppm)) ")" } dd { (order.money(cx, rate.net)) } }
                div { dt { (cx.t("orders.tax")) " (" (percent(rate.tax_ppm)) ")" } dd { (order.money(cx, rate.tax)) } }
            }
            div.total { dt { (cx.t("orders.total")) } dd { (order.money(cx, document.total)) } }
        }
    }
}

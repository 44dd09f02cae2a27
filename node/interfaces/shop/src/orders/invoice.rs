//! An invoice, a receipt or a credit note as the engine issued it: its page, its files, and the links to them.

use super::back_to_order;
use crate::billing::labelled_number;
use crate::order_link::{Order, OrderLink};
use crate::prelude::*;

/// The longest that an order's page waits for its invoices.
const LINKS_TIMEOUT: Duration = Duration::from_secs(2);
const DAY_MS: u64 = 86_400_000;

fn title(cx: &Context, document: &api::Invoice) -> &'static str {
    match (document.is_receipt, document.is_credit_note) {
        (false, false) => cx.t("orders.invoice.title"),
        (false, true) => cx.t("orders.invoice.credit_note"),
        (true, false) => cx.t("orders.invoice.receipt"),
        (true, true) => cx.t("orders.invoice.refund_receipt"),
    }
}

pub(crate) fn request_title(cx: &Context, order: &Order) -> &'static str {
    if order.contact.invoice_to.is_empty() { cx.t("orders.invoice.request") } else { cx.t("orders.invoice.correct") }
}

pub fn request(link: OrderLink) -> api::GetInvoicesRequest {
    api::GetInvoicesRequest { event_id: link.event_id, order_id: link.id(), ..Default::default() }
}

/// Returns an order's documents, oldest first.
async fn documents(cx: &Context, link: OrderLink) -> Result<Vec<api::Invoice>, Error> {
    Ok(cx.call(request(link)).await?.invoices)
}

pub async fn links(cx: &Context, link: OrderLink, event_ids: Vec<u64>) -> Markup {
    let mut found = Vec::new();
    for event_id in event_ids {
        let link = link.related(event_id, &link.order_id);
        if let Ok(Ok(documents)) = tokio::time::timeout(LINKS_TIMEOUT, documents(cx, link)).await {
            found.push((cx.url(link.path(cx)), documents));
        }
    }
    html! {
        @for (path, documents) in found {
            @for (index, document) in documents.iter().enumerate() {
                a href={ (path) "/invoice/" (index + 1) } {
                    (ui::icon("download")) " " (title(cx, document))
                    @if document.number != document.id { " " (document.number) }
                    " · " (money(cx, document, document.total))
                }
            }
        }
    }
}

/// Offers the invoices of an order whose bank transfer is awaited, if the seller can issue any.
pub(crate) async fn advance_card(cx: &Context, order: &Order, event_ids: Vec<u64>) -> Markup {
    let seller = cx.profile(order.link.event_id, cx.language()).await;
    if order.contact.mail.is_empty() || seller.vat_number.is_empty() || seller.address.is_empty() {
        return html! {};
    }
    let billed = if order.contact.invoice_to.is_empty() { Vec::new() } else { event_ids };
    let links = links(cx, order.link, billed).await;
    html! {
        section.card.no-print id="invoices" {
            h2 { (cx.t("orders.invoice.title")) }
            div.stack.tight { (links) a href={ (cx.url(order.link.path(cx))) "/invoice" } { (request_title(cx, order)) } }
        }
    }
}

async fn open(cx: &Context) -> Result<Order, Error> {
    match Order::open(cx).await {
        Err(Error::Refused(refusal)) if refusal.is("UNKNOWN_ORDER") => {
            let (order, _) = Order::open_contact(cx, OrderLink::from_path(cx)?).await?;
            Ok(order)
        }
        order => order,
    }
}

pub async fn pdf(cx: Context) -> Reply {
    let (position, link) = (cx.id("number")?, open(&cx).await?.link);
    let pdf_of = position.try_into().unwrap_or(0);
    let response = cx.call(api::GetInvoicesRequest { pdf_of, ..request(link) }).await?;
    let document = response.invoices.get((position as usize).wrapping_sub(1));
    let name = format!("{}.pdf", document.filter(|_| !response.pdf.is_empty()).ok_or(Error::NotFound)?.number);
    Ok(Response::new("application/pdf", response.pdf).download(&name))
}

pub async fn xml(cx: Context) -> Reply {
    let (position, link) = (cx.id("number")?, open(&cx).await?.link);
    let xml_of = position.try_into().unwrap_or(0);
    let response = cx.call(api::GetInvoicesRequest { xml_of, ..request(link) }).await?;
    let document = response.invoices.get((position as usize).wrapping_sub(1));
    let name = format!("{}.xml", document.filter(|_| !response.xml.is_empty()).ok_or(Error::NotFound)?.number);
    Ok(Response::new("application/xml", response.xml).download(&name))
}

pub async fn page(cx: Context) -> Reply {
    let index = (cx.id("number")? as usize).wrapping_sub(1);
    let order = open(&cx).await?;
    let documents = documents(&cx, order.link).await?;
    let document = documents.get(index).ok_or(Error::NotFound)?;
    let heading = document.heading.as_ref().ok_or(Error::NotFound)?;
    let date = |at_ms: u64| {
        if at_ms == 0 { String::new() } else { cx.date(at_ms, &heading.time_zone) }
    };
    let (number, refers_to) = if document.number.is_empty() {
        (&document.id, &document.refers_to)
    } else {
        (&document.number, &document.refers_to_number)
    };
    let parts = document.customer.as_ref().and_then(|it| it.billing.as_ref()).filter(|_| document.has_particulars);
    let is_admission = document.lines.iter().all(|it| matches!(it.product.as_str(), "" | "ticket"));
    let service = match &document.days {
        Some(days) if days.first != days.last => (cx.t("orders.invoice.period"), period(&cx, days)),
        Some(days) => (cx.t("orders.invoice.service_date"), period(&cx, days)),
        None => (cx.t("orders.invoice.service_date"), date(document.service_at_ms)),
    };
    let outside_number = &order.details.outside_invoice_number;
    let facts = [
        (cx.t("orders.invoice.id"), number.clone()),
        (cx.t("orders.invoice.refers_to"), refers_to.clone()),
        (cx.t("orders.invoice.issued"), date(document.issued_at_ms)),
        (cx.t("orders.invoice.reference"), parts.map(|it| it.reference.clone()).unwrap_or_default()),
        (
            if is_admission { cx.t("orders.invoice.service") } else { cx.t("orders.invoice.product") },
            heading.event_name.clone(),
        ),
        service,
    ];
    let body = html! {
        (back_to_order(&cx, &order))
        article.card.invoice {
            h1 { (title(&cx, document)) }
            @if heading.is_test { (ui::notice(Tone::Warning, cx.t("orders.invoice.test"))) }
            @if document.is_issued_by_service {
                p.muted { (cx.t("orders.invoice.issued_separately")) }
                @if !outside_number.is_empty() { p { (cx.tf("orders.invoice.outside_number", &[("number", outside_number)])) } }
            } @else if document.is_receipt {
                p.muted { (cx.t("orders.invoice.not_an_invoice")) }
            }
            div.columns {
                (party(&cx, document, cx.t("orders.invoice.seller"), [&heading.seller_name, &heading.seller_address, &heading.seller_vat_number]))
                @if let Some(to) = &document.customer {
                    @let (name, address) = name_and_address(to, parts);
                    (party(&cx, document, cx.t("orders.invoice.customer"), [name, &address, &to.vat_number]))
                }
            }
            dl.ticket-facts {
                @for (label, value) in facts { @if !value.is_empty() { div { dt { (label) } dd { (value) } } } }
            }
            (amounts(&cx, document))
            @if !heading.zero_rate_reason.is_empty() { p { (heading.zero_rate_reason) } }
            @if document.is_advance { p.muted { (cx.t("orders.invoice.advance")) } }
        }
        @if document.customer.is_none() && !document.number.is_empty() {
            (ui::notice(Tone::Info, cx.t("orders.invoice.erased")))
        } @else {
            div.row.no-print {
                @if !document.number.is_empty() {
                    a.button.primary href={ (cx.path()) "/pdf" } { (ui::icon("download")) (cx.t("orders.invoice.pdf")) }
                }
                @if document.has_xml {
                    a.button href={ (cx.path()) "/xml" } { (ui::icon("download")) (cx.t("orders.invoice.xml")) }
                }
                // The browser may have fonts that the node lacks.
                button.button.js-only type="button" data-print { (ui::icon("print")) (cx.t("orders.print")) }
            }
        }
    };
    Page::new(&cx, title(&cx, document)).event(order.link.event_id).narrow().style("orders.css").show(body).await
}

fn money(cx: &Context, document: &api::Invoice, amount: i64) -> String {
    let heading = document.heading.as_ref().filter(|it| !it.currency.is_empty());
    heading.map(|it| cx.money(amount, &it.currency, it.decimals)).unwrap_or_default()
}

fn period(cx: &Context, days: &api::InvoiceDays) -> String {
    let [first, last] = [days.first, days.last].map(|day| cx.date(u64::from(day) * DAY_MS, "UTC"));
    if days.first == days.last { first } else { format!("{first} – {last}") }
}

/// Returns the company, or else the person, and the lines below that name.
fn name_and_address<'a>(to: &'a api::Contact, parts: Option<&'a api::BillingAddress>) -> (&'a str, String) {
    let Some(parts) = parts else {
        return (to.name.as_str(), to.invoice_to.clone());
    };
    let (name, person) =
        if parts.company.is_empty() { (to.name.as_str(), "") } else { (parts.company.as_str(), to.name.as_str()) };
    let place = format!("{} {}", parts.postcode, parts.city);
    let lines = [person, parts.street.as_str(), place.trim(), parts.country.as_str()];
    (name, Vec::from_iter(lines.into_iter().filter(|it| !it.is_empty())).join("\n"))
}

fn party(cx: &Context, document: &api::Invoice, role: &str, [name, address, vat_number]: [&str; 3]) -> Markup {
    html! {
        @if !name.is_empty() {
            p {
                span.muted.small { (role) } br; b { (name) }
                @for line in address.lines() { br; (line) }
                @if !vat_number.is_empty() {
                    br;
                    @if document.has_particulars {
                        (labelled_number(cx, "orders.invoice.vat", vat_number))
                    } @else {
                        (cx.tf("orders.invoice.vat", &[("number", &vat_number)]))
                    }
                }
            }
        }
    }
}

fn amounts(cx: &Context, document: &api::Invoice) -> Markup {
    let percent = |ppm: u32| format!("{}%", f64::from(ppm) / 10_000.0);
    let describe = |line: &api::InvoiceLine| {
        let kind = if line.product.is_empty() { &line.kind } else { &line.product };
        let name =
            cx.text(&format!("orders.invoice.line.{kind}")).unwrap_or("{name}").replace("{name}", &line.description);
        match &line.days {
            _ if line.is_reduction && line.kind == "retained" => cx.t("orders.invoice.refund").to_owned(),
            _ if line.is_reduction => cx.tf("orders.invoice.reduction", &[("name", &name)]),
            _ if line.kind == "retained" && line.product == "gift_card" => cx.t("orders.invoice.spent").to_owned(),
            Some(days) if line.days != document.days => format!("{name}, {}", period(cx, days)),
            _ => name,
        }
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
                        td { (money(cx, document, line.amount + line.discount)) }
                    }
                    @if line.discount != 0 {
                        tr {
                            td { (cx.t("orders.invoice.discount")) }
                            td { (percent(line.tax_ppm)) }
                            td { (money(cx, document, -line.discount)) }
                        }
                    }
                }
            }
        }
        dl.totals {
            @for rate in &document.taxes {
                div { dt { (cx.t("orders.invoice.net")) " (" (percent(rate.tax_ppm)) ")" } dd { (money(cx, document, rate.net)) } }
                div { dt { (cx.t("orders.tax")) " (" (percent(rate.tax_ppm)) ")" } dd { (money(cx, document, rate.tax)) } }
            }
            div.total { dt { (cx.t("orders.total")) } dd { (money(cx, document, document.total)) } }
        }
    }
}

//! The sandbox provider's payment page, on which a buyer pays without real money.

use actix_web::http::StatusCode;
use actix_web::http::header::{ACCEPT_LANGUAGE, CACHE_CONTROL, CONTENT_SECURITY_POLICY, LOCATION};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use onsale_engine::providers::page::Pages;
use onsale_payments::sandbox::PaymentRequest;
use onsale_units::url::encode_location;

use super::ledger::{Delivery, PayError};
use super::{Sandbox, now_s};

const STYLE: &str = include_str!("page.css");

/// The page loads nothing. There is no `form-action`, because the form may redirect to the shop.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; frame-ancestors 'none'";

/// The form bodies that the page accepts.
const PAY: &str = "do=pay";
const DEBIT: &str = "do=debit";
const GIVE_UP: &str = "do=give-up";

/// Returns the payment of a request and the texts in its buyer's language, or the page for an invalid link.
fn parse_link(request: &HttpRequest, sandbox: &Sandbox) -> Result<(PaymentRequest, Pages), HttpResponse> {
    let link = PaymentRequest::from_query(request.query_string(), sandbox.key.secret());
    let options = link.as_ref().map(options).unwrap_or_default();
    let language = options.iter().find(|(name, _)| name == "language");
    let accepted = request.headers().get(ACCEPT_LANGUAGE).and_then(|it| it.to_str().ok());
    let pages =
        Pages::for_buyer(onsale_shop::languages(), language.map_or("", |(_, tag)| tag), accepted.unwrap_or_default());
    match link {
        Ok(link) => Ok((link, pages)),
        Err(error) => {
            let title = pages.language.text("core.error.bad_link.title");
            Err(notice(&pages, StatusCode::BAD_REQUEST, title, &error.to_string(), None))
        }
    }
}

fn options(link: &PaymentRequest) -> Vec<(String, String)> {
    serde_urlencoded::from_str(&link.options).unwrap_or_default()
}

pub async fn show(request: HttpRequest, sandbox: Data<Sandbox>) -> HttpResponse {
    let (link, pages) = match parse_link(&request, &sandbox) {
        Ok(parsed) => parsed,
        Err(error) => return error,
    };
    let text = |key: &'static str| pages.language.text(key);
    if let Err(error) = sandbox.ledger().check(&link, now_s()) {
        return notice(&pages, StatusCode::OK, text("sandbox.nothing"), explain(&pages, error), Some(&link));
    }
    let left_s = link.until_s.saturating_sub(now_s());
    let left = format!("{}:{:02}", left_s / 60, left_s % 60);
    let body = html! {
        dl {
            div { dt { (text("sandbox.order")) } dd.id { (link.payment) } }
            div { dt { (text("sandbox.time_left")) } dd { (left) } }
            @for (name, value) in options(&link) {
                @let label = match name.as_str() {
                    "language" => text("core.language"),
                    "email" => text("checkout.email"),
                    other => other,
                };
                div { dt { (label) } dd { (value) } }
            }
        }
        form method="post" {
            button name="do" value="pay" { (text("sandbox.confirm")) }
            button name="do" value="give-up" class="quiet" { (text("sandbox.cancel")) }
        }
    };
    page(&pages, StatusCode::OK, &pages.price(link.amount, &link.currency), &body)
}

pub async fn pay(request: HttpRequest, sandbox: Data<Sandbox>, form: String) -> HttpResponse {
    let (link, pages) = match parse_link(&request, &sandbox) {
        Ok(parsed) => parsed,
        Err(error) => return error,
    };
    let fail = |status, detail: &str| notice(&pages, status, pages.text("unpaid.title"), detail, Some(&link));
    let paid = match form.as_str() {
        PAY => sandbox.ledger().pay(&link, now_s()),
        DEBIT => sandbox.ledger().start_debit(&link, now_s()),
        GIVE_UP => Ok(sandbox.ledger().close(&link.payment)),
        _ => {
            let detail = format!("The request body must be {PAY}, {DEBIT} or {GIVE_UP}.");
            return fail(StatusCode::BAD_REQUEST, &detail);
        }
    };
    let status = match paid {
        Ok(status) => status,
        Err(error) => return fail(StatusCode::CONFLICT, explain(&pages, error)),
    };
    let delivery: Delivery = sandbox.ledger().next_delivery();
    sandbox.webhooks.notify(&status, delivery);
    // `back` is the shop's return URL.
    if !link.back.is_empty() {
        return HttpResponse::SeeOther().insert_header((LOCATION, encode_location(&link.back))).finish();
    }
    let total = pages.price(link.amount, &link.currency);
    let summary = pages.language.fill("sandbox.summary", &[("total", &total), ("order", &link.payment)]);
    let (title, message) = match form.as_str() {
        _ if status.is_processing => (pages.text("processing.title"), summary.as_str()),
        GIVE_UP => (pages.text("cancelled.title"), pages.language.text("sandbox.uncharged")),
        _ => (pages.language.text("sandbox.paid"), summary.as_str()),
    };
    notice(&pages, StatusCode::OK, title, message, None)
}

fn explain(pages: &Pages, error: PayError) -> &str {
    match error {
        PayError::Paid => pages.language.text("after.paid"),
        PayError::Expired => pages.language.text("sandbox.ended"),
        PayError::Pending => pages.text("processing.text"),
    }
}

fn notice(
    pages: &Pages,
    status: StatusCode,
    title: &str,
    message: &str,
    link: Option<&PaymentRequest>,
) -> HttpResponse {
    let back = link.map_or("", |link| link.back.as_str());
    let body = html! {
        p { (message) }
        @if back.starts_with("http") { p { a href=(back) { (pages.text("back")) } } }
    };
    page(pages, status, title, &body)
}

fn page(pages: &Pages, status: StatusCode, title: &str, body: &Markup) -> HttpResponse {
    let page = html! {
        (DOCTYPE)
        html lang=(pages.language.tag()) dir=(pages.language.direction()) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                style { (PreEscaped(STYLE)) }
            }
            body {
                main {
                    header { (pages.language.text("sandbox.banner")) }
                    h1 { (title) }
                    (body)
                }
            }
        }
    };
    HttpResponse::build(status)
        .content_type("text/html; charset=utf-8")
        .insert_header((CONTENT_SECURITY_POLICY, POLICY))
        .insert_header((CACHE_CONTROL, "no-store"))
        .body(page.into_string())
}

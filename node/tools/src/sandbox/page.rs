//! The sandbox provider's payment page, on which a buyer pays without real money.

use std::sync::LazyLock;

use actix_web::http::StatusCode;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, LOCATION};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use payments::sandbox::PaymentRequest;
use prices::Currency;

use super::ledger::Delivery;
use super::{Sandbox, now_s};

/// The template, split at each `{title}` and before its `{body}`.
static PAGE: LazyLock<(Vec<&str>, &str)> = LazyLock::new(|| {
    let (top, bottom) = include_str!("page.html")
        .split_once("{body}")
        .unwrap_or_default();
    (top.split("{title}").collect(), bottom)
});

/// The page loads nothing. There is no `form-action`, because the form may redirect to the shop.
const POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; frame-ancestors 'none'";

/// The form bodies that the page accepts.
const PAY: &str = "do=pay";
const DEBIT: &str = "do=debit";
const GIVE_UP: &str = "do=give-up";

fn parse_link(request: &HttpRequest, sandbox: &Sandbox) -> Result<PaymentRequest, HttpResponse> {
    PaymentRequest::from_query(request.query_string(), sandbox.key.secret()).map_err(|error| {
        let title = "Invalid payment link";
        notice(StatusCode::BAD_REQUEST, title, &error.to_string(), None)
    })
}

pub async fn show(request: HttpRequest, sandbox: Data<Sandbox>) -> HttpResponse {
    let link = match parse_link(&request, &sandbox) {
        Ok(link) => link,
        Err(error) => return error,
    };
    if let Err(detail) = sandbox.ledger().check(&link, now_s()) {
        let detail = detail.to_string();
        return notice(StatusCode::OK, "Nothing to pay", &detail, Some(&link));
    }
    let left_s = link.until_s.saturating_sub(now_s());
    let left = match left_s {
        0..120 => format!("{left_s} seconds"),
        _ => format!("{} minutes", left_s / 60),
    };
    let mut rows =
        row("Order", &link.payment).replace("<dd>", "<dd class=\"id\">") + &row("Time left", &left);
    let options: Vec<(String, String)> =
        serde_urlencoded::from_str(&link.options).unwrap_or_default();
    for (name, value) in options {
        rows += &row(&name, &value);
    }
    let form = "<form method=\"post\"><button name=\"do\" value=\"pay\">Pay</button>\
                <button name=\"do\" value=\"give-up\" class=\"quiet\">Cancel</button></form>";
    let body = format!("<dl>{rows}</dl>{form}");
    page(StatusCode::OK, &price(&link), &body)
}

pub async fn pay(request: HttpRequest, sandbox: Data<Sandbox>, form: String) -> HttpResponse {
    let link = match parse_link(&request, &sandbox) {
        Ok(link) => link,
        Err(error) => return error,
    };
    let fail = |status, detail: &str| notice(status, "Payment not made", detail, Some(&link));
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
        Err(detail) => return fail(StatusCode::CONFLICT, &detail.to_string()),
    };
    let delivery: Delivery = sandbox.ledger().next_delivery();
    sandbox.webhooks.notify(&status, delivery);
    // `back` is the shop's return URL.
    if !link.back.is_empty() {
        return HttpResponse::SeeOther()
            .insert_header((LOCATION, encode_location(&link.back)))
            .finish();
    }
    let summary = format!("{} for order {}.", price(&link), link.payment);
    let (title, message) = match form.as_str() {
        _ if status.is_processing => ("Debit pending", summary.as_str()),
        GIVE_UP => ("Payment cancelled", "You have not been charged."),
        _ => ("Paid", summary.as_str()),
    };
    notice(StatusCode::OK, title, message, None)
}

/// Percent-encodes the bytes that a header value cannot contain.
fn encode_location(back: &str) -> String {
    let mut address = String::with_capacity(back.len());
    for byte in back.bytes() {
        match byte {
            0x21..=0x7e => address.push(char::from(byte)),
            byte => address += &format!("%{byte:02X}"),
        }
    }
    address
}

fn price(link: &PaymentRequest) -> String {
    match Currency::from_code(&link.currency) {
        Some(currency) => format!("{} {}", currency.format_amount(link.amount), link.currency),
        None => format!("{} {}", link.amount, link.currency),
    }
}

fn row(name: &str, value: &str) -> String {
    format!(
        "<div><dt>{}</dt><dd>{}</dd></div>",
        escape(name),
        escape(value)
    )
}

fn notice(
    status: StatusCode,
    title: &str,
    message: &str,
    link: Option<&PaymentRequest>,
) -> HttpResponse {
    let back = link.map_or("", |link| link.back.as_str());
    let anchor = if back.starts_with("http") {
        format!("<p><a href=\"{}\">Back to the shop</a></p>", escape(back))
    } else {
        String::new()
    };
    let body = format!("<p>{}</p>{anchor}", escape(message));
    page(status, title, &body)
}

fn page(status: StatusCode, title: &str, body: &str) -> HttpResponse {
    let (top, bottom) = &*PAGE;
    let page = top.join(escape(title).as_str()) + body + bottom;
    HttpResponse::build(status)
        .content_type("text/html; charset=utf-8")
        .insert_header((CONTENT_SECURITY_POLICY, POLICY))
        .insert_header((CACHE_CONTROL, "no-store"))
        .body(page)
}

fn escape(raw: &str) -> String {
    maud::Render::render(raw).into_string()
}

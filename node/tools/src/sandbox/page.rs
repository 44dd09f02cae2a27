//! The page on which a buyer pays with no money.

use std::sync::LazyLock;

use actix_web::http::StatusCode;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, LOCATION};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use payments::sandbox::Ask;
use prices::Currency;

use super::books::Way;
use super::{Desk, now_s};

/// The template, split at each `{title}` and before its `{body}`.
static PAGE: LazyLock<(Vec<&str>, &str)> = LazyLock::new(|| {
    let (top, bottom) = include_str!("page.html")
        .split_once("{body}")
        .unwrap_or_default();
    (top.split("{title}").collect(), bottom)
});

/// Nothing but this page; its one form comes back here, and a shop may be where it leads.
const POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; frame-ancestors 'none'";

/// Which button was pressed.
const PAY: &str = "do=pay";
const DEBIT: &str = "do=debit";
const GIVE_UP: &str = "do=give-up";

fn read(request: &HttpRequest, desk: &Desk) -> Result<Ask, HttpResponse> {
    Ask::from_query(request.query_string(), desk.key.secret()).map_err(|fault| {
        told(
            StatusCode::BAD_REQUEST,
            "Invalid payment link",
            &fault.to_string(),
            None,
        )
    })
}

pub async fn show(request: HttpRequest, desk: Data<Desk>) -> HttpResponse {
    let ask = match read(&request, &desk) {
        Ok(ask) => ask,
        Err(refused) => return refused,
    };
    if let Err(why) = desk.books().check(&ask, now_s()) {
        return told(
            StatusCode::OK,
            "Nothing to pay",
            &why.to_string(),
            Some(&ask),
        );
    }
    let left_s = ask.until_s.saturating_sub(now_s());
    let left = match left_s {
        0..120 => format!("{left_s} seconds"),
        _ => format!("{} minutes", left_s / 60),
    };
    let mut rows =
        row("Order", &ask.payment).replace("<dd>", "<dd class=\"id\">") + &row("Time left", &left);
    let options: Vec<(String, String)> =
        serde_urlencoded::from_str(&ask.options).unwrap_or_default();
    for (name, value) in options {
        rows += &row(&name, &value);
    }
    let form = "<form method=\"post\"><button name=\"do\" value=\"pay\">Pay</button>\
                <button name=\"do\" value=\"give-up\" class=\"quiet\">Cancel</button></form>";
    page(
        StatusCode::OK,
        &price(&ask),
        &format!("<dl>{rows}</dl>{form}"),
    )
}

pub async fn pay(request: HttpRequest, desk: Data<Desk>, pressed: String) -> HttpResponse {
    let ask = match read(&request, &desk) {
        Ok(ask) => ask,
        Err(refused) => return refused,
    };
    let paid = match pressed.as_str() {
        PAY => desk.books().pay(&ask, now_s()),
        DEBIT => desk.books().start_debit(&ask, now_s()),
        GIVE_UP => Ok(desk.books().close(&ask.payment)),
        _ => {
            let why = format!("The request body must be {PAY}, {DEBIT} or {GIVE_UP}.");
            return told(
                StatusCode::BAD_REQUEST,
                "Payment not made",
                &why,
                Some(&ask),
            );
        }
    };
    let standing = match paid {
        Ok(standing) => standing,
        Err(why) => {
            let why = why.to_string();
            return told(StatusCode::CONFLICT, "Payment not made", &why, Some(&ask));
        }
    };
    let way: Way = desk.books().way();
    desk.news.tell(&standing, way);
    if !ask.back.is_empty() {
        return HttpResponse::SeeOther()
            .insert_header((LOCATION, address(&ask.back)))
            .finish();
    }
    let sum = format!("{} for order {}.", price(&ask), ask.payment);
    let (title, what) = match pressed.as_str() {
        _ if standing.is_processing => ("Debit pending", sum.as_str()),
        GIVE_UP => ("Payment cancelled", "You have not been charged."),
        _ => ("Paid", sum.as_str()),
    };
    told(StatusCode::OK, title, what, None)
}

/// A header has no letters beyond ASCII.
fn address(back: &str) -> String {
    let mut address = String::with_capacity(back.len());
    for byte in back.bytes() {
        match byte {
            0x21..=0x7e => address.push(char::from(byte)),
            byte => address += &format!("%{byte:02X}"),
        }
    }
    address
}

fn price(ask: &Ask) -> String {
    match Currency::of(&ask.currency) {
        Some(currency) => format!("{} {}", currency.show(ask.amount), ask.currency),
        None => format!("{} {}", ask.amount, ask.currency),
    }
}

fn row(name: &str, value: &str) -> String {
    format!("<div><dt>{}</dt><dd>{}</dd></div>", text(name), text(value))
}

fn told(status: StatusCode, title: &str, what: &str, ask: Option<&Ask>) -> HttpResponse {
    let back = ask.map_or("", |ask| ask.back.as_str());
    let link = match back.starts_with("http") {
        true => format!("<p><a href=\"{}\">Back to the shop</a></p>", text(back)),
        false => String::new(),
    };
    page(status, title, &format!("<p>{}</p>{link}", text(what)))
}

fn page(status: StatusCode, title: &str, body: &str) -> HttpResponse {
    let (top, bottom) = &*PAGE;
    let page = top.join(text(title).as_str()) + body + bottom;
    HttpResponse::build(status)
        .content_type("text/html; charset=utf-8")
        .insert_header((CONTENT_SECURITY_POLICY, POLICY))
        .insert_header((CACHE_CONTROL, "no-store"))
        .body(page)
}

/// What somebody typed, as text in a page.
fn text(typed: &str) -> String {
    maud::Render::render(typed).into_string()
}

//! The pages that a buyer's browser passes on its way to a real payment provider and back. They need no key, for each
//! address is sealed.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use actix_web::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, COOKIE, LOCATION, REFERRER_POLICY, SET_COOKIE,
    USER_AGENT,
};
use actix_web::http::{Method, StatusCode};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use onsale_admin::Checkout;
use onsale_api::problem::{Problem, Reason};
use onsale_engine::providers::page;
use payments::account::Begun;
use payments::link::Link;

use crate::route_table::RouteTable;
use crate::state::AppState;

type Response = Result<HttpResponse, Problem>;

const BACK: &str = "/payments/{provider}/back/{link}";
/// The cookie that remembers the shop's page. Providers are not told that page, for their requests must be repeatable from
/// the log alone.
const SHOP: &str = "onsale_shop";
/// A page with a code looks this often whether it is paid, in seconds.
const LOOK_EVERY_S: u32 = 4;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.open(Method::GET, "/payments/{provider}/page/{link}", |route| route.to(send_on))
        .answers_file("text/html")
        .says("Sends a buyer to a payment provider with a redirect, a form or a QR code. \
             StartPayment returns this URL.");
    rows.open(Method::GET, BACK, |route| route.to(take_back))
        .answers_file("text/html")
        .says("Records the payment of a buyer who returns from a provider, and redirects to the shop.");
    rows.open(Method::POST, BACK, |route| route.to(turn_to_get))
        .answers_file("text/html")
        .says("Redirects a buyer who returns from a provider with a form POST to a GET of the \
             same URL.");
}

fn open(request: &HttpRequest, app: &AppState) -> Result<(Checkout, Link), Problem> {
    let part = |name| request.match_info().get(name).unwrap_or("");
    let found = app.admin.checkout(part("provider")).and_then(|at| {
        let link = at.real.unseal(part("link"))?;
        Some((at, link))
    });
    found.ok_or_else(|| {
        Problem::new(
            Reason::UnknownPath,
            "this payment link is not valid: return to the shop and start the payment again",
        )
    })
}

async fn send_on(request: HttpRequest, app: Data<AppState>) -> Response {
    let (at, mut link) = open(&request, &app)?;
    let agent = request.headers().get(USER_AGENT);
    let agent = agent
        .map(|it| String::from_utf8_lossy(it.as_bytes()))
        .unwrap_or_default();
    if ["Mobi", "Android", "iPhone", "iPad"]
        .iter()
        .any(|word| agent.contains(word))
    {
        // WeChat's own browser opens neither provider's mobile page, and an order made now would rule that page out.
        if agent.contains("MicroMessenger") && at.real.has_mobile_page() {
            let lines = [
                "请点击右上角“…”，选择“在浏览器打开”以继续支付。",
                "To pay, tap … at the top right and open this page in your browser.",
            ];
            return Ok(answer(StatusCode::OK).body(page::explanation(&lines, &link.back)));
        }
        link.purchase.phone = buyer_address(&request);
    }
    let (admin, asked) = (Arc::clone(&app.admin), (at.clone(), link.clone()));
    let begun = app
        .runtime
        .spawn(async move { admin.send_on(&asked.0, &asked.1).await });
    let begun = match begun.await {
        Ok(Ok(begun)) => begun,
        Ok(Err(problem)) => return Ok(not_begun(&problem, &link.back)),
        Err(_panicked) => {
            return Err(Problem::new(
                Reason::Internal,
                "the request failed unexpectedly: check the node's log",
            ));
        }
    };
    let back = at.real.back(&link.terms);
    let mut response = answer(StatusCode::OK);
    let kept = Link {
        purchase: Default::default(),
        ..link.clone()
    };
    response.insert_header((SET_COOKIE, cookie(&back, &at.real.seal(&kept))));
    Ok(match begun {
        Begun::Address(url) if at.real.checks_referrer() => response.body(page::link(&url)),
        Begun::Address(url) => redirect(response, &url),
        Begun::Ended => redirect(response, &back),
        Begun::Form(url, fields) => response.body(page::form(&url, &fields)),
        Begun::Code(code) => {
            let text = page::code(
                &link.purchase.summary(at.real.title(), usize::MAX),
                &link.terms,
                &code,
                &back,
            );
            let again = at.real.page(&Link { code, ..link });
            response.insert_header(("refresh", format!("{LOOK_EVERY_S}; url={}", ascii(&again))));
            response.body(text)
        }
    })
}

/// Returns the first public address on the request's way. Any proxy's header is believed: the address goes only to the
/// provider, which compares it with the one that it sees.
fn buyer_address(request: &HttpRequest) -> Option<IpAddr> {
    let info = request.connection_info();
    let lines = request
        .headers()
        .get_all("x-forwarded-for")
        .filter_map(|it| it.to_str().ok());
    let texts = lines
        .flat_map(|line| line.split(','))
        .chain(info.realip_remote_addr());
    let forwarded = texts.map(str::trim).filter_map(|text| {
        let with_port = text.parse::<SocketAddr>().map(|it| it.ip());
        with_port.or_else(|_| text.parse()).ok()
    });
    let all = forwarded.chain(request.peer_addr().map(|it| it.ip()));
    all.map(|it| it.to_canonical())
        .min_by_key(|address| match address {
            IpAddr::V4(it) => it.is_loopback() || it.is_private(),
            IpAddr::V6(it) => it.is_loopback() || it.is_unique_local(),
        })
}

/// Tells the buyer whether to wait, to reload, or to choose another method.
fn not_begun(problem: &Problem, shop: &str) -> HttpResponse {
    let mut response = answer(StatusCode::UNPROCESSABLE_ENTITY);
    let lines: &[&str] = if problem.is(Reason::Busy) {
        response
            .status(StatusCode::ACCEPTED)
            .insert_header(("refresh", LOOK_EVERY_S.to_string()));
        &[
            "Many people are paying right now. This page continues automatically.",
            "当前付款人数较多，本页面将自动继续。",
        ]
    } else if problem.is(Reason::BadRequest) {
        if !shop.is_empty() {
            // The payment has the reason, and the shop offers another try.
            return redirect(response, shop);
        }
        &[
            "The provider has refused this payment. Return to the shop and choose another method.",
            "支付服务商拒绝了这笔付款。请返回商店并选择其他支付方式。",
            &problem.detail,
        ]
    } else if problem.is(Reason::AlreadyExists) {
        response.status(StatusCode::CONFLICT);
        &[
            "This payment is already open. Finish it where you began it, or start a new one in the shop.",
            "这笔付款已经发起。请在原设备上完成支付，或返回商店重新发起。",
        ]
    } else if problem.is(Reason::Conflict) {
        &[
            "The organiser cannot accept this payment method at present. Return to the shop and choose another.",
            "主办方目前无法接受此支付方式。请返回商店并选择其他方式。",
        ]
    } else {
        response.status(StatusCode::SERVICE_UNAVAILABLE);
        &[
            "The payment provider cannot be reached. Load this page again in a moment.",
            "无法连接支付服务商。请稍后重新加载本页面。",
        ]
    };
    response.body(page::explanation(lines, shop))
}

async fn take_back(request: HttpRequest, app: Data<AppState>) -> Response {
    let (at, Link { terms, .. }) = open(&request, &app)?;
    let cookies = request
        .headers()
        .get_all(COOKIE)
        .filter_map(|value| value.to_str().ok());
    let shop = (cookies.flat_map(|line| line.split(';')))
        .filter_map(|pair| {
            at.real
                .unseal(pair.trim().strip_prefix(SHOP)?.strip_prefix('=')?)
        })
        .find(|link| link.terms == terms && !link.back.is_empty());
    let (admin, real, payment) = (Arc::clone(&app.admin), Arc::clone(&at.real), terms.id);
    // After a failure the callback or the cashier records it, and the buyer goes to the shop all the same.
    let _ = app
        .runtime
        .spawn(async move { admin.take_back(&at, terms).await })
        .await;
    // PayPal returns a buyer who cancels with a token and without a payer.
    let query = request.query_string();
    let has_cancelled = query.contains("token=") && !query.contains("PayerID=");
    if let Some(url) = real.page_to_revisit(payment).filter(|_| !has_cancelled) {
        return Ok(redirect(answer(StatusCode::OK), &url));
    }
    Ok(match shop {
        Some(link) => redirect(answer(StatusCode::OK), &link.back),
        None => answer(StatusCode::OK).body(page::notice(
            "请返回商店查看订单 · Return to the shop to see your order.",
        )),
    })
}

/// A form from another site comes without the cookie, and the redirect brings it.
async fn turn_to_get(request: HttpRequest, app: Data<AppState>) -> Response {
    let (at, link) = open(&request, &app)?;
    Ok(redirect(answer(StatusCode::OK), &at.real.back(&link.terms)))
}

fn answer(status: StatusCode) -> HttpResponseBuilder {
    let mut response = HttpResponse::build(status);
    response
        .content_type("text/html; charset=utf-8")
        .insert_header((CACHE_CONTROL, "no-store"))
        .insert_header((REFERRER_POLICY, "strict-origin"))
        .insert_header((CONTENT_SECURITY_POLICY, page::policy()));
    response
}

fn redirect(mut response: HttpResponseBuilder, to: &str) -> HttpResponse {
    response
        .status(StatusCode::SEE_OTHER)
        .insert_header((LOCATION, ascii(to)))
        .finish()
}

/// Makes a cookie that is sent to one payment's return address only.
fn cookie(back: &str, sealed: &str) -> String {
    let (scheme, rest) = back.split_once("://").unwrap_or_default();
    let path = ascii(&rest[rest.find('/').unwrap_or(0)..]);
    let secure = if scheme.eq_ignore_ascii_case("https") {
        "; Secure"
    } else {
        ""
    };
    format!("{SHOP}={sealed}; Path={path}; Max-Age=86400; HttpOnly; SameSite=Lax{secure}")
}

/// Escapes the bytes of an address that cannot stand in a header.
fn ascii(url: &str) -> String {
    let escaped = url.bytes().map(|byte| match byte {
        b'!'..=b'~' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    });
    escaped.collect()
}

//! Serves the pages that send a buyer's browser to a payment provider, and from there back to the shop.
//!
//! They need no API key, because each URL contains a sealed (tamper-proof) `Link`, which only a node can create. Its
//! `terms` identify the payment, and `back` is the shop's return URL. A `Checkout` is a provider account, and its
//! `real` is the client for that provider.

mod outcome;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use actix_web::http::StatusCode;
use actix_web::http::header::{
    ACCEPT, ACCEPT_LANGUAGE, CACHE_CONTROL, CONTENT_SECURITY_POLICY, COOKIE, LOCATION, REFERRER_POLICY, SET_COOKIE,
    USER_AGENT,
};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use onsale_api::operations::money::payments::{OpenPaymentPage, ReturnFromProvider, ReturnFromProviderByForm};
use onsale_api::problem::{Problem, Reason};
use onsale_engine::providers::page::{self, Pages};
use onsale_money::checkout::Checkout;
use onsale_payments::account::{NextAction, is_internal};
use onsale_payments::link::Link;
use onsale_units::url::encode_location;

use crate::call::Response;
use crate::route_table::Handlers;
use crate::state::{AppState, task_failed};

/// The cookie that stores the shop's return URL. That URL is not sent to providers, because their requests must be
/// reproducible from the log alone.
const SHOP_COOKIE: &str = "onsale_shop";
/// How often a QR code page or a waiting page reloads.
const REFRESH_S: u32 = 4;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<OpenPaymentPage>(|route| route.to(send_to_provider));
    handlers.add_public::<ReturnFromProvider>(|route| route.to(return_to_shop));
    handlers.add_public::<ReturnFromProviderByForm>(|route| route.to(redirect_to_get));
}

/// Returns the provider account and the verified link that the path refers to.
fn resolve_link(request: &HttpRequest, app: &AppState) -> Option<(Checkout, Link)> {
    let param = |name| request.match_info().get(name).unwrap_or("");
    let account = app.admin.money.checkout(param("provider"))?;
    let link = account.real.verify_link(param("link"))?;
    Some((account, link))
}

/// Answers a browser with a page, and a program with an error.
fn invalid_link(request: &HttpRequest, app: &AppState) -> Response {
    let accepted = request.headers().get(ACCEPT);
    if accepted.is_some_and(|it| it.as_bytes().starts_with(b"text/html")) {
        let pages = pages_for(request, app, "");
        return Ok(html_response(StatusCode::NOT_FOUND).body(pages.explanation(&[pages.text("bad_link")], "")));
    }
    let detail = "this payment link is not valid: return to the shop and start the payment again";
    Err(Problem::new(Reason::UnknownPath, detail))
}

fn pages_for(request: &HttpRequest, app: &AppState, language: &str) -> Pages {
    let accepted = request.headers().get(ACCEPT_LANGUAGE).and_then(|it| it.to_str().ok());
    let pages = Pages::for_buyer(app.admin.node.languages(), language, accepted.unwrap_or_default());
    Pages { is_test_copy: app.admin.node.map().is_copy(), ..pages }
}

async fn send_to_provider(request: HttpRequest, app: Data<AppState>) -> Response {
    let Some((account, mut link)) = resolve_link(&request, &app) else {
        return invalid_link(&request, &app);
    };
    let pages = pages_for(&request, &app, &link.purchase.language);
    let agent = request.headers().get(USER_AGENT).map(|it| String::from_utf8_lossy(it.as_bytes())).unwrap_or_default();
    let mobile_markers = ["Mobi", "Android", "iPhone", "iPad"];
    if mobile_markers.iter().any(|word| agent.contains(word)) {
        // WeChat's built-in browser cannot open providers' mobile payment pages. Do not start the payment yet, or the
        // buyer could no longer use the mobile page from another browser.
        if agent.contains("MicroMessenger") && account.real.has_mobile_page() {
            let lines = [pages.text("open_in_browser")];
            return Ok(html_response(StatusCode::OK).body(pages.explanation(&lines, &link.back)));
        }
        link.purchase.mobile_ip = buyer_address(&request);
    }
    let (admin, task_account, task_link) = (Arc::clone(&app.admin), account.clone(), link.clone());
    let start = async move { admin.money.start_payment(&task_account, &task_link).await };
    let next_step = match app.runtime.spawn(start).await.map_err(task_failed)? {
        Ok(next_step) => next_step,
        Err(problem) => return Ok(failure_page(&pages, &problem, &link.back)),
    };
    // The provider returns the buyer to this node, and the cookie then supplies the shop's URL.
    let return_url = account.real.back(&link.terms);
    let mut response = html_response(StatusCode::OK);
    let cookie_link = Link { purchase: Default::default(), ..link.clone() };
    let sealed_link = account.real.sign_link(&cookie_link);
    response.insert_header((SET_COOKIE, cookie(&return_url, &sealed_link)));
    Ok(match next_step {
        NextAction::Address(url) if account.real.checks_referrer() => response.body(pages.link(&url)),
        NextAction::Address(url) => redirect(response, &url),
        NextAction::Ended => redirect(response, &return_url),
        NextAction::Form(url, fields) => response.body(pages.form(&url, &fields)),
        NextAction::Code(code) => {
            // Show a QR code. The page reloads with the code in its link.
            let summary = link.purchase.summary(account.real.title(), usize::MAX);
            let text = pages.qr_code(&summary, &link.terms, &code, &return_url);
            let refresh_url = account.real.checkout_url(&Link { code, ..link });
            let refresh = format!("{REFRESH_S}; url={}", encode_location(&refresh_url));
            response.insert_header(("refresh", refresh));
            response.body(text)
        }
    })
}

/// Returns the first public IP address in the request's proxy chain. Any proxy's header is trusted, because the address
/// goes only to the provider, which compares it with the one that it sees.
pub(crate) fn buyer_address(request: &HttpRequest) -> Option<IpAddr> {
    let info = request.connection_info();
    let lines = request.headers().get_all("x-forwarded-for").filter_map(|it| it.to_str().ok());
    let texts = lines.flat_map(|line| line.split(',')).chain(info.realip_remote_addr());
    let forwarded = texts.map(str::trim).filter_map(|text| {
        let with_port = text.parse::<SocketAddr>().map(|it| it.ip());
        with_port.or_else(|_| text.parse()).ok()
    });
    let all = forwarded.chain(request.peer_addr().map(|it| it.ip()));
    // `false` sorts first, so an internal address is chosen only if there is no public one.
    all.map(|it| it.to_canonical()).min_by_key(|it| is_internal(*it))
}

/// Tells the buyer whether to wait, to reload, or to choose another method.
fn failure_page(pages: &Pages, problem: &Problem, shop: &str) -> HttpResponse {
    let mut response = html_response(StatusCode::UNPROCESSABLE_ENTITY);
    let lines = if problem.is(Reason::Busy) {
        response.status(StatusCode::ACCEPTED).insert_header(("refresh", REFRESH_S.to_string()));
        vec![pages.text("busy")]
    } else if problem.is(Reason::BadRequest) {
        if !shop.is_empty() {
            // The payment records the reason, so the shop can show it and offer a retry.
            return redirect(response, shop);
        }
        vec![pages.text("refused"), problem.detail.as_str()]
    } else if problem.is(Reason::AlreadyExists) {
        response.status(StatusCode::CONFLICT);
        vec![pages.text("already_open")]
    } else if problem.is(Reason::Conflict) {
        vec![pages.text("not_accepted")]
    } else {
        response.status(StatusCode::SERVICE_UNAVAILABLE);
        vec![pages.text("unreachable")]
    };
    response.body(pages.explanation(&lines, shop))
}

async fn return_to_shop(request: HttpRequest, app: Data<AppState>) -> Response {
    let Some((account, Link { terms, .. })) = resolve_link(&request, &app) else {
        return invalid_link(&request, &app);
    };
    // The outcome's page reloads itself, which must not use up the provider's rate limit.
    if request.query_string() == outcome::RELOAD_QUERY {
        let has_given_up = false;
        return outcome::show(&request, &app, terms.id, has_given_up).await;
    }
    let cookies = request.headers().get_all(COOKIE).filter_map(|value| value.to_str().ok());
    let shop_link = (cookies.flat_map(|line| line.split(';')))
        .filter_map(|pair| pair.trim().strip_prefix(SHOP_COOKIE)?.strip_prefix('='))
        .filter_map(|sealed| account.real.verify_link(sealed))
        .find(|link| link.terms == terms && !link.back.is_empty());
    let (admin, provider, payment) = (Arc::clone(&app.admin), Arc::clone(&account.real), terms.id);
    // If this fails, the webhook or the payment worker records the payment later, so the buyer is redirected anyway.
    let record_payment = async move { admin.money.record_return(&account, terms).await };
    let is_unpaid = matches!(app.runtime.spawn(record_payment).await, Ok(Ok(true)));
    // PayPal returns a buyer who cancels with a token and without a payer.
    let query = request.query_string();
    let has_cancelled = query.contains("token=") && !query.contains("PayerID=");
    if let Some(url) = provider.page_to_revisit(payment).filter(|_| !has_cancelled) {
        return Ok(redirect(html_response(StatusCode::OK), &url));
    }
    // Stripe returns a buyer who has not paid only if they cancel. Payment apps may return before the result is known.
    let has_given_up = is_unpaid && (has_cancelled || provider.kind() == "stripe");
    match shop_link {
        Some(link) => Ok(redirect(html_response(StatusCode::OK), &link.back)),
        None => outcome::show(&request, &app, payment, has_given_up).await,
    }
}

/// Turns a cross-site POST, which arrives without the cookie, into a GET, which carries it.
async fn redirect_to_get(request: HttpRequest, app: Data<AppState>) -> Response {
    let Some((account, link)) = resolve_link(&request, &app) else {
        return invalid_link(&request, &app);
    };
    let return_url = account.real.back(&link.terms);
    Ok(redirect(html_response(StatusCode::OK), &return_url))
}

fn html_response(status: StatusCode) -> HttpResponseBuilder {
    let mut response = HttpResponse::build(status);
    response
        .content_type("text/html; charset=utf-8")
        .insert_header((CACHE_CONTROL, "no-store"))
        .insert_header((REFERRER_POLICY, "strict-origin"))
        .insert_header((CONTENT_SECURITY_POLICY, page::content_security_policy()));
    response
}

fn redirect(mut response: HttpResponseBuilder, to: &str) -> HttpResponse {
    response.status(StatusCode::SEE_OTHER).insert_header((LOCATION, encode_location(to))).finish()
}

/// Builds a cookie that the browser sends only to one payment's return URL.
fn cookie(return_url: &str, sealed: &str) -> String {
    let (scheme, rest) = return_url.split_once("://").unwrap_or_default();
    let path = encode_location(&rest[rest.find('/').unwrap_or(0)..]);
    let secure = if scheme.eq_ignore_ascii_case("https") { "; Secure" } else { "" };
    format!("{SHOP_COOKIE}={sealed}; Path={path}; Max-Age=86400; HttpOnly; SameSite=Lax{secure}")
}

//! Explains errors to buyers: as a message above their form, or as a page.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::prelude::*;
use crate::sign_in;

impl Context {
    /// Returns what a refusal means for the buyer, and what they can do.
    pub fn explain(&self, refusal: &Refusal) -> String {
        let variant = match refusal.reason.as_str() {
            "NOT_ON_SALE" => refusal.get("phase"),
            "SOLD_OUT" if refusal.number("free") > Some(0) => "few",
            "SOLD_OUT" if refusal.number("held") > Some(0) => "held",
            "LIMIT_PER_BUYER" if refusal.number("already") == Some(0) => "first",
            "TRANSFER_LIMIT" if refusal.number("max") > Some(0) => "buyer",
            _ => "",
        };
        let key = format!("refusal.{}", refusal.reason);
        let language = self.language().locale();
        if let Some(key) = [format!("{key}_{variant}"), key].iter().find(|key| language.get(key).is_some()) {
            return language.fill_with(key, &|name| refusal.get(name).to_owned());
        }
        log(self, refusal);
        if refusal.is_unavailable() {
            self.t("core.error.busy").to_owned()
        } else {
            self.tf("core.error.other", &[("reason", &refusal.reason)])
        }
    }

    /// Returns a message to show above the form, or the error itself if it needs a page of its own.
    pub(crate) fn form_error_message(&self, error: impl Into<Error>) -> Result<String, Error> {
        match error.into() {
            Error::Invalid(message) => Ok(message),
            Error::TooMany(wait) => Ok(wait_message(self, wait)),
            Error::Refused(refusal) if !needs_page(self, &refusal) => Ok(self.explain(&refusal)),
            other => Err(other),
        }
    }
}

pub async fn show(cx: &Context, error: Error) -> Response {
    let (status, name, message) = match error {
        Error::TooMany(wait) => return try_again(cx, 429, &wait_message(cx, wait), wait).await,
        Error::Refused(refusal) if needs_sign_in(cx, &refusal) => {
            return Response::redirect(&sign_in_url(cx));
        }
        Error::Refused(refusal) if refusal.is("UNPAID_ORDERS") => {
            return offer_replacement(cx).await;
        }
        Error::Refused(refusal) if refusal.is_unavailable() => {
            log(cx, &refusal);
            let message = if cx.is_post() { cx.t("core.error.undecided") } else { cx.t("core.error.busy") };
            return try_again(cx, 503, message, refusal.retry_after.unwrap_or_default()).await;
        }
        Error::Refused(refusal) if !is_not_found(&refusal) => (409, "refused", Some(cx.explain(&refusal))),
        Error::NotFound | Error::Refused(_) => (404, "not_found", None),
        Error::BadLink => (404, "bad_link", None),
        Error::ExpiredLink => (410, "expired_link", None),
        Error::Forbidden => (403, "forbidden", None),
        Error::Invalid(message) => (422, "refused", Some(message)),
        Error::Internal(_) => (500, "internal", None),
    };
    let message = message.unwrap_or_else(|| cx.t(&format!("core.error.{name}.text")).to_owned());
    let title = cx.t(&format!("core.error.{name}.title"));
    render(cx, status, title, &message, navigation(cx)).await
}

/// Refuses a request that this instance has not begun to handle.
pub async fn overloaded(cx: &Context, wait: Duration) -> Response {
    try_again(cx, 503, cx.t("core.error.busy"), wait).await
}

pub async fn unreadable(cx: &Context, status: u16) -> Response {
    let message = if status == 413 { cx.t("core.error.too_large") } else { cx.t("core.error.incomplete") };
    let title = cx.t("core.error.refused.title");
    render(cx, status, title, message, navigation(cx)).await
}

/// Returns the sign-in prompt, which leads back to this page. A form keeps its choices, unless they are personal.
fn sign_in_url(cx: &Context) -> String {
    let next = if cx.is_post() && !cx.has("email") {
        format!("{}?{}", cx.path(), encode_query(cx.fields()))
    } else {
        cx.target().to_owned()
    };
    sign_in::prompt_url(cx, &next, cx.id("event").unwrap_or(0))
}

/// Asks a signed-in buyer whether to give up the unpaid orders that keep them from placing this one.
async fn offer_replacement(cx: &Context) -> Response {
    let actions = html! {
        form method="post" action=(cx.target()) {
            (cx.repeated_fields())
            button.button.primary id="replace" name=(sign_in::REPLACE_UNPAID) value="1" { (cx.t("sign_in.unpaid.replace")) }
        }
        a.button href=(cx.target()) { (cx.t("core.back")) }
        a.button href=(cx.url("/orders")) { (cx.t("core.my_tickets")) }
    };
    render(cx, 409, cx.t("sign_in.unpaid.title"), cx.t("refusal.UNPAID_ORDERS"), actions).await
}

/// Offers to repeat the request. A form keeps its key, so it takes effect at most once.
async fn try_again(cx: &Context, status: u16, message: &str, wait: Duration) -> Response {
    let wait_s = (wait.as_secs() + 1).max(3);
    let action = html! {
        @if cx.is_post() {
            form method="post" action=(cx.target()) data-retry-after=[(status == 503).then_some(wait_s)] {
                (cx.repeated_fields())
                button.button.primary { (cx.t("core.error.try_again")) }
            }
        } @else {
            a.button.primary href=(cx.target()) data-retry-after=[(status == 503).then_some(wait_s)] { (cx.t("core.error.try_again")) }
        }
        @if status == 429 && sign_in::email(cx).is_none() { a.button href=(sign_in_url(cx)) { (cx.t("sign_in.title")) } }
    };
    let page = render(cx, status, cx.t("core.error.wait_title"), message, action).await;
    page.header("retry-after", &wait_s.to_string())
}

async fn render(cx: &Context, status: u16, title: &str, message: &str, actions: Markup) -> Response {
    let icon = match status {
        404 => "search",
        410 | 429 | 503 => "clock",
        _ => "alert",
    };
    let body = html! {
        div.empty {
            span.status-mark { (ui::icon(icon)) }
            h1 { (title) }
            p.muted { (message) }
            div.row { (actions) }
        }
    };
    let profile = cx.profile_if_quick(0, cx.language()).await;
    Page::new(cx, title).narrow().status(status).render(&profile, body)
}

fn navigation(cx: &Context) -> Markup {
    html! {
        @if cx.is_post() { button.button.js-only type="button" data-back { (cx.t("core.back")) } }
        a.button.primary href=(cx.url("/")) { (cx.t("core.all_events")) }
        a.button href=(cx.url("/orders")) { (cx.t("core.my_tickets")) }
    }
}

fn wait_message(cx: &Context, wait: Duration) -> String {
    cx.tn("core.error.too_many", wait.as_secs().div_ceil(60).max(1))
}

/// Signing in again would not help a buyer who has already verified the address in the form.
fn needs_sign_in(cx: &Context, refusal: &Refusal) -> bool {
    refusal.is(sign_in::NEEDED) && !sign_in::is_signed_in_as(cx, cx.value("email"))
}

fn needs_page(cx: &Context, refusal: &Refusal) -> bool {
    refusal.is_unavailable() || is_not_found(refusal) || needs_sign_in(cx, refusal) || refusal.is("UNPAID_ORDERS")
}

fn is_not_found(refusal: &Refusal) -> bool {
    refusal.is("UNKNOWN_EVENT") || refusal.is("UNKNOWN_UPLOAD")
}

/// Logs an error that the buyer cannot fix, at most once in ten seconds.
fn log(shop: &Shop, refusal: &Refusal) {
    #[derive(Default)]
    struct LastPeriod(AtomicU64);

    let period = now_ms() / 10_000;
    if shop.state::<LastPeriod>().0.swap(period, Ordering::Relaxed) != period {
        tracing::warn!(reason = %refusal.reason, detail = %refusal.message, "a call from the shop to the engine failed");
    }
}

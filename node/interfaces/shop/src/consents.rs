//! Consent to an organiser's marketing: the checkbox at checkout, and the pages that confirm, list and withdraw it.
//!
//! A GET changes nothing, because link scanners open every link in an email.

use api::ConsentState;
use tokio::sync::Semaphore;

use crate::offer::Sale;
use crate::prelude::*;
use crate::sign_in;

/// The target of RFC 8058. It has no language, so that it never redirects, and its token is its only credential.
pub(crate) const ONE_CLICK: &str = "^/unsubscribe/{token}";
const FIELD: &str = "opt_in";
const NAME_CHARS_MAX: usize = 150;

const LISTS: Limit = Limit::new("consent_lists", 30, Duration::from_secs(60));
/// A mail provider posts for all of its users, so a client over this limit is only slowed down.
const WITHDRAWALS: Limit = Limit::new("withdrawals", 600, Duration::from_secs(60));
const SLOW_PAUSE: Duration = Duration::from_millis(50);
const SLOW_TIMEOUT: Duration = Duration::from_secs(20);

/// Admits a few of the withdrawals over the limit at a time.
struct SlowLane(Semaphore);

impl Default for SlowLane {
    fn default() -> SlowLane {
        SlowLane(Semaphore::new(10))
    }
}

pub fn routes(routes: &mut Routes) {
    routes.get_and_post("/subscribe/{token}", confirm);
    routes.get_and_post("/unsubscribe/{token}", withdraw);
    routes.post(ONE_CLICK, one_click);
    routes.get("/orders/subscriptions", list);
}

/// Renders the checkbox. Its value is its sealed wording, so the record has exactly what the buyer read.
/// `ticked_for` is the organiser for which the buyer has ticked it earlier in this purchase.
pub(crate) async fn checkbox(cx: &Context, sale: &Sale, ticked_for: Option<&str>) -> Markup {
    let profile = cx.profile(sale.event.event_id, cx.language()).await;
    if !sale.offer.takes_opt_in || profile.name.is_empty() {
        return html! {};
    }
    let name = String::from_iter(profile.name.chars().take(NAME_CHARS_MAX));
    let wording = cx.tf("consent.wording", &[("organiser", &name)]).replace(onsale_units::text::is_forbidden, " ");
    let organiser = sale.event.organiser.as_str();
    let value = cx.seal(FIELD, &(organiser, &wording));
    html! {
        label.check {
            input type="checkbox" name=(FIELD) value=(value) checked[ticked_for == Some(organiser)];
            span { (wording) " " span.muted { (cx.t("consent.hint")) } }
        }
    }
}

pub fn posted(cx: &Context) -> Option<api::OptIn> {
    let (organiser, wording) = cx.unseal::<(String, String)>(FIELD, cx.value(FIELD)).ok()?;
    cx.is_post().then_some(api::OptIn { organiser, wording })
}

async fn confirm(cx: Context) -> Reply {
    let request = api::ConfirmConsentRequest { token: cx.param("token").into(), dry_run: !cx.is_post() };
    let consent = cx.call(request).await?.consent.ok_or(Error::BadLink)?;
    let confirmation = html! { div.card { p { (consent.wording) } (button(&cx, cx.t("consent.confirm.button"))) } };
    let withdrawal = html! { p { a href=(withdrawal_url(&cx, &consent)) { (cx.t("consent.withdraw.title")) } } };
    let (topic, actions) = match consent.state() {
        ConsentState::Unconfirmed => ("confirm", confirmation),
        ConsentState::Active => ("active", withdrawal),
        ConsentState::Ended | ConsentState::Unspecified => ("ended", html! {}),
    };
    show(&cx, &consent, topic, actions).await
}

async fn call_withdraw(cx: &Context) -> Result<api::Consent, Error> {
    let request = api::WithdrawConsentRequest { token: cx.param("token").into(), dry_run: !cx.is_post() };
    cx.call(request).await?.consent.ok_or(Error::BadLink)
}

async fn withdraw(cx: Context) -> Reply {
    let consent = call_withdraw(&cx).await?;
    if consent.state() == ConsentState::Active {
        return show(&cx, &consent, "withdraw", button(&cx, cx.t("consent.withdraw.title"))).await;
    }
    show(&cx, &consent, "ended", html! {}).await
}

/// Ignores the body, which may be in either form encoding.
async fn one_click(cx: Context) -> Reply {
    if cx.check_rate_limit(&WITHDRAWALS, &cx.client_key(), 1).is_err() {
        let lane = cx.state::<SlowLane>();
        let turn = tokio::time::timeout(SLOW_TIMEOUT, lane.0.acquire()).await;
        let _turn = turn.map_err(|_| Refusal::new("BUSY"))?;
        tokio::time::sleep(SLOW_PAUSE).await;
    }
    call_withdraw(&cx).await?;
    Ok(Response::new("text/plain", "Unsubscribed.\n"))
}

async fn list(cx: Context) -> Reply {
    let Some(mail) = sign_in::email(&cx) else {
        return cx.redirect("/orders");
    };
    cx.check_rate_limit(&LISTS, sign_in::mailbox_key(&mail).as_bytes(), 1)?;
    let consents = cx.call(api::ListConsentsRequest { mail }).await?.consents;
    let title = cx.t("consent.list.title");
    let body = html! {
        h1 { (title) }
        @if consents.is_empty() { p.lead { (cx.t("consent.list.none")) } }
        @for consent in &consents {
            section.card {
                h2 { (consent.organiser_name) }
                p { (consent.wording) }
                form method="post" action=(withdrawal_url(&cx, consent)) { button.button { (cx.t("consent.withdraw.title")) } }
            }
        }
        (ui::back_link(&cx.url("/orders"), cx.t("orders.title")))
    };
    Page::new(&cx, title).narrow().show(body).await
}

fn withdrawal_url(cx: &Context, consent: &api::Consent) -> String {
    cx.url(format!("/unsubscribe/{}", consent.withdrawal_token))
}

/// Posts to the current page. It needs no key, and so sets no cookie.
fn button(cx: &Context, label: &str) -> Markup {
    html! { form method="post" action=(cx.path()) { button.button.primary { (label) } } }
}

async fn show(cx: &Context, consent: &api::Consent, topic: &str, actions: Markup) -> Reply {
    let title = cx.t(&format!("consent.{topic}.title"));
    let text = cx.tf(&format!("consent.{topic}.text"), &[("organiser", &consent.organiser_name)]);
    let body = html! { h1 { (title) } p.lead { (text) } (actions) };
    Page::new(cx, title).event(consent.event_id).narrow().show(body).await
}

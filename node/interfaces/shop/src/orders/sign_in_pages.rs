//! Signing in with a link or a code from an email. Each email works once, and no order is looked up before the sign-in.

use serde::{Deserialize, Serialize};

use super::recent;
use crate::form::half_width_char;
use crate::prelude::*;
use crate::{proof_of_work, revocations, sign_in};

const VALID_MINUTES: u64 = 15;
const MINUTE_MS: u64 = 60_000;
/// Crockford's base 32, which has no letters that look like digits.
const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const CODE_LENGTH: usize = 10;
/// How often one address can sign in with emails of the same minute. Each has a serial number below this.
const SERIALS: u8 = 8;
/// How long a used email is remembered. It covers instances whose clocks differ.
const USED_FOR: Duration = Duration::from_secs(2 * VALID_MINUTES * 60);

/// Limits sign-in emails per address. Its owner is never locked out, because the codes already sent still work.
const EMAILS: Limit = Limit::new("sign_in_emails", 3, Duration::from_secs(VALID_MINUTES * 60));
const GUESSES: Limit = Limit::new("sign_in_guesses", 10, Duration::from_secs(VALID_MINUTES * 60));

/// A sign-in attempt. The browser gets a token that opens the code page, and only the email has one that opens the link
/// page.
#[derive(Serialize, Deserialize)]
struct Attempt {
    email: String,
    /// The page to open after the sign-in.
    next: String,
    event_id: u64,
    /// When the email was requested, in minutes since the Unix epoch. The code is derived from it.
    minute: u64,
}

impl Attempt {
    /// Uses up an email and starts its session. Returns `None` if it has already been used.
    async fn finish(&self, cx: &Context, id: api::BuyerToken) -> Result<Option<Response>, Error> {
        if !revocations::use_sign_in(cx, id, USED_FOR).await? {
            return Ok(None);
        }
        sign_in::start_session(cx, &self.email, id, cx.has("remember"));
        Ok(Some(Response::redirect(&sign_in::destination(cx, &self.next))))
    }

    async fn unused_serial(&self, cx: &Context) -> Result<u8, Error> {
        let id = |serial| email_id(cx, &self.email, self.minute, serial);
        let used = revocations::used_sign_ins(cx, (0..SERIALS).map(id).collect()).await?;
        (0..SERIALS).find(|serial| !used.contains(&id(*serial))).ok_or(Error::TooMany(Duration::from_millis(MINUTE_MS)))
    }

    fn resend_form(&self, cx: &Context) -> Markup {
        cx.form(
            sign_in::buyer_url(cx, &self.next, self.event_id),
            html! {
                input type="hidden" name="email" value=(self.email);
                button.button.wide { (cx.t("sign_in.resend")) }
            },
        )
    }
}

fn event_id(cx: &Context) -> u64 {
    cx.value("event").parse().unwrap_or(0)
}

/// Returns the page to open after the sign-in. Only the shop's own paths are accepted, which prevents open redirects.
fn next(cx: &Context) -> String {
    Some(cx.value("next")).filter(|path| is_own_page(path)).map_or_else(|| cx.url("/orders"), String::from)
}

fn is_own_page(path: &str) -> bool {
    path.len() <= sign_in::NEXT_BYTES_MAX
        && path.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\')
        && Language::all().any(|language| path.starts_with(&format!("/{}/", language.code())))
}

pub(crate) fn address_form(cx: &Context, error: Option<&str>) -> Markup {
    let url = if crate::draft_key::has_draft_key(cx, event_id(cx)) { sign_in::buyer_url } else { sign_in::url };
    cx.form(
        url(cx, &next(cx), event_id(cx)),
        html! {
            (Field::email(cx, cx.t("sign_in.email")).required().error(error))
            button.button.primary.wide { (cx.t("sign_in.send")) }
            p.muted.small { (cx.t("sign_in.no_password")) }
        },
    )
}

pub(crate) async fn address_page(cx: Context) -> Reply {
    show_address_page(&cx, None).await
}

async fn show_address_page(cx: &Context, error: Option<&str>) -> Reply {
    let body = html! {
        @if cx.has("limit") {
            p.lead id="limit" { (cx.t("sign_in.at_limit")) }
        } @else {
            p.lead { @if next(cx).contains("/o/") { (cx.t("sign_in.for_order")) } @else { (cx.t("sign_in.lead")) } }
        }
        @if let Some(email) = sign_in::email(cx) {
            (ui::notice(Tone::Info, cx.tf("sign_in.current", &[("email", &email)])))
        }
        div.card { (address_form(cx, error)) }
        @if cx.has("limit") { (ui::back_link(&sign_in::destination(cx, &next(cx)), cx.t("core.back"))) }
    };
    let title = cx.t("sign_in.title");
    show(cx, crate::offer::visible_id(cx, event_id(cx)).await, title, error.is_some(), body).await
}

pub async fn send(cx: Context) -> Reply {
    let Some(email) = sign_in::normalize_email(cx.value("email")) else {
        return show_address_page(&cx, Some(cx.t("sign_in.bad_email"))).await;
    };
    let event_id = crate::offer::visible_id(&cx, event_id(&cx)).await;
    let attempt = Attempt { email, next: next(&cx), event_id, minute: now_ms() / MINUTE_MS };
    let code_page =
        format!("/sign-in/code/{}", cx.seal_until("sign-in code", &attempt, now_ms() + 24 * 60 * MINUTE_MS));
    if cx.check_rate_limit(&EMAILS, attempt.email.as_bytes(), 1).is_err() {
        return cx.redirect(format!("{code_page}?limited=1"));
    }
    let Err(error) = send_email(&cx, &attempt).await else {
        return cx.redirect(&code_page);
    };
    cx.refund_limit(&EMAILS, attempt.email.as_bytes(), 1);
    let message = match error {
        Error::TooMany(_) => {
            return proof_of_work::page(&cx, &attempt.email, attempt.event_id).await;
        }
        Error::Refused(refusal) if refusal.fields.iter().any(|field| field == "mail") => {
            cx.t("sign_in.bad_email").into()
        }
        error => cx.form_error_message(error)?,
    };
    show_address_page(&cx, Some(&message)).await
}

async fn send_email(cx: &Context, attempt: &Attempt) -> Result<(), Error> {
    if !proof_of_work::is_solved(cx, &attempt.email) {
        sign_in::limit_sign_ins(cx, &attempt.email)?;
    }
    let serial = attempt.unused_serial(cx).await?;
    let mut code = code(cx, &attempt.email, attempt.minute, serial);
    code.insert(CODE_LENGTH / 2, '-');
    let request = api::SendLinkRequest {
        event_id: attempt.event_id,
        idempotency_key: cx.idempotency_key(&format!("{} {serial}", attempt.minute)),
        mail: attempt.email.clone(),
        language: cx.reader_tag(),
        // The token itself never expires. `link_page` checks `minute` instead, so that it can offer a new email.
        url: cx.absolute_url(format!("/sign-in/link/{}", cx.seal("sign-in link", &(attempt, serial)))),
        code,
        valid_minutes: VALID_MINUTES as u32,
    };
    cx.call(request).await?;
    Ok(())
}

/// Returns the ID that an email's link and code share.
fn email_id(cx: &Context, email: &str, minute: u64, serial: u8) -> api::BuyerToken {
    let hash = cx.keyed_hash("sign-in email", &[&minute.to_be_bytes(), email.as_bytes(), &[serial]]);
    api::BuyerToken { issued_at_ms: minute * MINUTE_MS, nonce: revocations::nonce(&hash) }
}

fn code(cx: &Context, email: &str, minute: u64, serial: u8) -> String {
    let parts: [&[u8]; 3] = [&minute.to_be_bytes(), email.as_bytes(), &[serial]];
    // The first code of a minute is the one that release 0.4 sends.
    let hash = cx.keyed_hash("sign-in code", if serial == 0 { &parts[..2] } else { &parts[..] });
    hash[..CODE_LENGTH].iter().map(|byte| char::from(ALPHABET[usize::from(byte % 32)])).collect()
}

fn read_code(typed: &str) -> String {
    let letters = typed.chars().map(half_width_char).filter(char::is_ascii_alphanumeric);
    letters.collect::<String>().to_ascii_uppercase().replace('O', "0").replace(['I', 'L'], "1")
}

/// Returns the minutes whose emails are valid. The clock of the instance that sent one may be slightly ahead.
fn valid_minutes(now_ms: u64) -> std::ops::RangeInclusive<u64> {
    (now_ms / MINUTE_MS).saturating_sub(VALID_MINUTES)..=now_ms / MINUTE_MS + 1
}

async fn sign_in_by_code(cx: &Context, attempt: &Attempt) -> Reply {
    let email = &attempt.email;
    let guesser = [&cx.client_key()[..], email.as_bytes()].concat();
    cx.check_rate_limit(&GUESSES, &guesser, 1)?;
    // Comparing keyed hashes leaks nothing through timing.
    let hash = |code: String| cx.keyed_hash("sign-in guess", &[code.as_bytes()]);
    let typed = hash(read_code(cx.value("code")));
    let found = valid_minutes(now_ms())
        .flat_map(|minute| (0..SERIALS).map(move |serial| (minute, serial)))
        .find(|(minute, serial)| hash(code(cx, email, *minute, *serial)) == typed);
    let (minute, serial) = found.ok_or_else(|| cx.invalid("sign_in.bad_code"))?;
    let signed_in = attempt.finish(cx, email_id(cx, email, minute, serial)).await?;
    signed_in.ok_or_else(|| cx.invalid("sign_in.used"))
}

pub(crate) async fn code_page(cx: Context) -> Reply {
    let attempt: Attempt = cx.unseal("sign-in code", cx.param("token"))?;
    let mut error = None;
    if cx.is_post() {
        match sign_in_by_code(&cx, &attempt).await {
            Ok(response) => return Ok(response),
            Err(refused) => error = Some(cx.form_error_message(refused)?),
        }
    }
    let form = cx.form(cx.path(), html! {
        (Field::new(&cx, "code", cx.t("sign_in.code")).autocomplete("one-time-code").required().max(40).error(error.as_deref()))
        (ui::checkbox(&cx, "remember", cx.t("sign_in.remember")))
        button.button.primary.wide { (cx.t("sign_in.title")) }
    });
    let body = html! {
        p.lead { (cx.tf("sign_in.sent", &[("email", &attempt.email), ("minutes", &VALID_MINUTES)])) }
        @if cx.has("limited") { (ui::notice(Tone::Warning, cx.t("sign_in.limited"))) }
        div.card { (form) }
        p.muted {
            (cx.t("sign_in.missing")) " "
            a href=(sign_in::buyer_url(&cx, &attempt.next, attempt.event_id)) { (cx.t("sign_in.other_address")) }
        }
        (attempt.resend_form(&cx))
    };
    let title = cx.t("sign_in.check_email");
    show(&cx, attempt.event_id, title, error.is_some(), body).await
}

fn read_link(cx: &Context) -> Result<(Attempt, api::BuyerToken), Error> {
    if let Ok((attempt, serial)) = cx.unseal::<(Attempt, u8)>("sign-in link", cx.param("token")) {
        let id = email_id(cx, &attempt.email, attempt.minute, serial);
        return Ok((attempt, id));
    }
    // A link of release 0.4 has no serial number. It works once, apart from its code.
    let attempt: Attempt = cx.unseal("sign-in link", cx.param("token"))?;
    let nonce = revocations::nonce(&cx.keyed_hash("sign-in link", &[cx.param("token").as_bytes()]));
    let id = api::BuyerToken { issued_at_ms: attempt.minute * MINUTE_MS, nonce };
    Ok((attempt, id))
}

/// Opening the link changes nothing, because email scanners open links too.
pub(crate) async fn link_page(cx: Context) -> Reply {
    let (attempt, id) = read_link(&cx)?;
    let refusal = if !valid_minutes(now_ms()).contains(&attempt.minute) {
        Some(cx.t("sign_in.expired"))
    } else if cx.is_post() {
        match attempt.finish(&cx, id).await? {
            Some(response) => return Ok(response),
            None => Some(cx.t("sign_in.used")),
        }
    } else {
        revocations::used_sign_ins(&cx, vec![id]).await?.contains(&id).then(|| cx.t("sign_in.used"))
    };
    let body = html! {
        @if let Some(refusal) = refusal {
            (ui::notice(Tone::Warning, refusal))
            (attempt.resend_form(&cx))
        } @else {
            p.lead { (cx.tf("sign_in.confirm", &[("email", &attempt.email)])) }
            div.card {
                (cx.form(cx.path(), html! {
                    (ui::checkbox(&cx, "remember", cx.t("sign_in.remember")))
                    button.button.primary.wide { (cx.t("sign_in.title")) }
                }))
            }
        }
    };
    let title = cx.t("sign_in.title");
    show(&cx, attempt.event_id, title, refusal.is_some(), body).await
}

pub(crate) async fn sign_out(cx: Context) -> Reply {
    recent::clear(&cx);
    cx.delete_cookie(crate::page::BASKET_COOKIE);
    sign_in::end_session(&cx).await?;
    // This deletes the tickets that the browser has saved for offline use.
    Ok(cx.redirect("/orders?done=signed_out")?.header("clear-site-data", "\"storage\""))
}

async fn show(cx: &Context, event_id: u64, title: &str, has_failed: bool, body: Markup) -> Reply {
    let page = Page::new(cx, title).event(event_id).narrow().rejected_if(has_failed);
    page.show(html! { h1 { (title) } (body) }).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_is_read_in_any_spelling() {
        assert_eq!(read_code(" abＣde－ oIl23\n"), "ABCDE01123");
    }

    #[test]
    fn email_expires_after_a_quarter_of_an_hour() {
        assert!(valid_minutes(116 * MINUTE_MS - 1).contains(&100));
        assert!(!valid_minutes(116 * MINUTE_MS).contains(&100));
    }

    #[test]
    fn sign_in_leads_only_to_this_shop() {
        assert!(is_own_page("/zh/o/abc/give?place=1"));
        for path in ["", "//other.example/en/", "https://other.example", "/en/\\other.example", "/en/\r\nx: y"] {
            assert!(!is_own_page(path), "{path}");
        }
    }
}

//! The page that solves a proof of work or shows a CAPTCHA, and then posts the visitor's form again.

use super::entry::Entry;
use crate::prelude::*;

#[derive(Clone, Copy)]
struct CaptchaService {
    company: &'static str,
    script: &'static str,
    /// The origins that the page must be allowed to load from.
    origins: &'static [&'static str],
}

fn service(kind: &str) -> Option<CaptchaService> {
    Some(match kind {
        "turnstile" => CaptchaService {
            company: "Cloudflare",
            script: "https://challenges.cloudflare.com/turnstile/v0/api.js",
            origins: &["https://challenges.cloudflare.com"],
        },
        "hcaptcha" => CaptchaService {
            company: "hCaptcha",
            script: "https://js.hcaptcha.com/1/api.js",
            origins: &["https://hcaptcha.com", "https://*.hcaptcha.com"],
        },
        "recaptcha-v2" | "recaptcha-v3" => CaptchaService {
            company: "Google",
            script: "https://www.recaptcha.net/recaptcha/api.js",
            origins: &["https://www.recaptcha.net", "https://www.gstatic.com", "https://www.gstatic.cn"],
        },
        _ => return None,
    })
}

pub async fn page(cx: &Context, entry: &Entry, refusal: &Refusal) -> Reply {
    let service = service(refusal.get("captcha"));
    let answer = if service.is_some() { "captcha" } else { "proof" };
    let title = cx.t("queue.challenge.title");
    let mut page = Page::new(cx, title).event(entry.event_id).narrow().style("queue.css").script("challenge.js");
    for origin in service.map_or(&[][..], |it| it.origins) {
        page = page.allow_origin(origin);
    }
    let body = html! {
        form.card.center.queue id="challenge" method="post" action=(cx.path())
            data-challenge=(refusal.get("challenge")) data-hardness=(refusal.get("hardness")) data-visitor=(hex::encode(entry.visitor))
            data-captcha=(refusal.get("captcha")) data-site-key=(refusal.get("site_key")) data-action=(refusal.get("action"))
            data-script=[service.map(|it| it.script)] {
            div.status-mark { (ui::icon("lock")) }
            h1 { (title) }
            @if let Some(CaptchaService { company, .. }) = service {
                @if !refusal.get("refused").is_empty() { (ui::notice(Tone::Warning, cx.t("queue.challenge.refused"))) }
                p { (cx.tf("queue.challenge.captcha", &[("company", &company)])) }
                button.button.primary.js-only id="start" type="button" { (cx.t("queue.challenge.start")) }
                div id="widget" {}
            } @else {
                p.muted.js-only role="status" { (cx.t("queue.challenge.working")) }
                p.js-only { span.spinner {} }
            }
            div id="failed" hidden { (ui::notice(Tone::Warning, cx.t("queue.challenge.failed"))) }
            noscript {
                p { (cx.t("queue.challenge.no_script")) }
                button.button { (cx.t("queue.challenge.again")) }
            }
            // Without cookies, the form key identifies the buyer to whom the challenge is bound.
            (cx.form_key())
            @for (name, value) in cx.fields() {
                @if name != answer { input type="hidden" name=(name) value=(value); }
            }
            input id="answer" type="hidden" name=(answer);
        }
    };
    page.show(body).await
}

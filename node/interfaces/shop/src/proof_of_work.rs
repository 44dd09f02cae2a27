//! A proof of work, which takes the place of a rate limit where the buyer cannot sign in.

use ring::digest::{SHA256, digest};

use crate::prelude::*;

const FIELD: &str = "proof";
/// The number of leading zero bits that the hash must have.
const HARDNESS: u32 = 18;
const PERIOD_MS: u64 = 300_000;

fn challenge(cx: &Context, subject: &str, period: u64) -> String {
    let hash = cx.keyed_hash("proof of work", &[&period.to_be_bytes(), subject.as_bytes()]);
    hex::encode(&hash[..16])
}

/// Returns whether the form has a recent proof for this subject. The caller must limit repeats of one subject.
pub fn is_solved(cx: &Context, subject: &str) -> bool {
    let now = now_ms() / PERIOD_MS;
    cx.has(FIELD)
        && (now.saturating_sub(1)..=now + 1).any(|period| {
            let hash = digest(&SHA256, (challenge(cx, subject, period) + cx.value(FIELD)).as_bytes());
            hash.as_ref().first_chunk().is_some_and(|it| u32::from_be_bytes(*it).leading_zeros() >= HARDNESS)
        })
}

/// Shows the page that finds a proof, and then posts the form again.
pub async fn page(cx: &Context, subject: &str, event_id: u64) -> Reply {
    let title = cx.t("queue.challenge.title");
    let body = html! {
        form.card.center.queue id="challenge" method="post" action=(cx.path()) data-visitor=""
            data-challenge=(challenge(cx, subject, now_ms() / PERIOD_MS)) data-hardness=(HARDNESS) {
            div.status-mark { (ui::icon("lock")) }
            h1 { (title) }
            p.muted.js-only role="status" { (cx.t("sign_in.working")) }
            p.js-only { span.spinner {} }
            div id="failed" hidden { (ui::notice(Tone::Warning, cx.t("queue.challenge.failed"))) }
            noscript {
                p { (cx.t("sign_in.no_script")) }
                button.button { (cx.t("core.error.try_again")) }
            }
            // The first field of a name counts, so this one precedes any outdated proof.
            input id="answer" type="hidden" name=(FIELD);
            (cx.repeated_fields())
        }
    };
    let page = Page::new(cx, title).event(event_id).narrow();
    page.style("queue.css").script("challenge.js").show(body).await
}

//! Referral links, which earn their owner a commission. A link stores its code in a session cookie, so that the event's
//! page stays cacheable. The code is then attached to the buyer's holds. No failure here stops a sale.

use futures::future::join_all;
use tokio::time::timeout;

use super::basket::Basket;
use crate::prelude::*;

const COOKIE: &str = "referral";
/// Several are kept, so that a link that has ended, or is for another event, does not displace one that counts.
const LINKS_MAX: usize = 4;
const CODE_BYTES_MAX: usize = 64;
/// The longest that a referral may delay a buyer.
const TIMEOUT: Duration = Duration::from_secs(3);

pub async fn follow(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    // The code is encoded like the name of a form field.
    let decoded: Vec<(String, String)> = serde_urlencoded::from_str(cx.param("code")).unwrap_or_default();
    // Another site must not earn commission by loading its link as a picture or in a frame.
    if cx.header("sec-fetch-dest").is_none_or(|it| it == "document")
        && let Some((code, _)) = decoded.first()
    {
        remember(&cx, event_id, code.trim());
    }
    cx.redirect(format!("/e/{event_id}?{}", cx.query_string()).trim_end_matches('?'))
}

/// Returns the event and the code of each link that this browser has followed, newest first.
fn followed(cx: &Context) -> Vec<(u64, String)> {
    cx.sealed_cookie(COOKIE).unwrap_or_default()
}

fn remember(cx: &Context, event_id: u64, code: &str) {
    if (1..=CODE_BYTES_MAX).contains(&code.len()) {
        let (mut links, link) = (followed(cx), (event_id, code.to_owned()));
        links.retain(|it| *it != link);
        links.insert(0, link);
        links.truncate(LINKS_MAX);
        cx.set_sealed_cookie(COOKIE, &links);
    }
}

/// Gives each hold of a basket the newest code that its event accepts.
pub async fn attach(cx: &Context, basket: &Basket) {
    // A code that came with this request is not in the cookie yet.
    let mut links = Vec::from_iter(basket.parts().map(|it| (it.id.event_id, cx.value(&it.field("code")).to_owned())));
    links.retain(|(_, code)| !code.is_empty());
    links.truncate(LINKS_MAX);
    links.extend(followed(cx));
    if links.is_empty() {
        return;
    }
    let mut calls = Vec::new();
    for part in basket.parts() {
        for event_id in part.id.event_ids() {
            calls.push(attach_to_hold(cx, event_id, part.id.hold_id(), &links));
        }
    }
    let _timeout = timeout(TIMEOUT, join_all(calls)).await;
}

/// Tries a code that the buyer has typed for one part. Returns whether it is a referral code.
pub async fn enter(cx: &Context, part: &Basket, code: &str) -> bool {
    let links = [(part.id.event_id, code.to_owned())];
    let is_known = attach_to_hold(cx, part.id.event_id, part.id.hold_id(), &links).await;
    if is_known {
        remember(cx, part.id.event_id, code);
    }
    is_known
}

/// Returns whether the request's `code` is a referral code. `attach` gives it to the hold later.
pub(crate) async fn has_referral_code(cx: &Context, event_id: u64) -> bool {
    let links = [(event_id, cx.value("code").to_owned())];
    attach_to_hold(cx, event_id, Bytes::new(), &links).await
}

/// Returns whether the hold has got one of the codes. Another organiser's link never counts, even with the same code.
async fn attach_to_hold(cx: &Context, event_id: u64, hold_id: Bytes, links: &[(u64, String)]) -> bool {
    let mut codes = Vec::new();
    for (source, code) in links {
        if *source == event_id || has_same_organiser(cx, *source, event_id).await {
            codes.push(code.clone());
        }
    }
    let request = api::AttachReferralRequest { event_id, hold_id, codes };
    !request.codes.is_empty() && cx.call(request).await.is_ok_and(|it| !it.code.is_empty())
}

async fn has_same_organiser(cx: &Context, one: u64, other: u64) -> bool {
    let events = (cx.event(one).await, cx.event(other).await);
    matches!(events, (Ok(one), Ok(other)) if one.organiser == other.organiser)
}

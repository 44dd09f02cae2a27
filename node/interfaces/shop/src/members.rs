//! Gives a signed-in member their ticket types and prices, and tells everybody else about a presale.

pub(crate) mod join;

use crate::offer::{self, Sale, Viewer};
use crate::prelude::*;
use crate::sign_in;

const LOOKUPS: Limit = Limit::new("member_lookups", 120, Duration::from_secs(60));

pub fn address(cx: &Context, sale: &Sale) -> Option<String> {
    if has_benefits(sale) { sign_in::email(cx) } else { None }
}

fn has_benefits(sale: &Sale) -> bool {
    !sale.offer.member_classes.is_empty()
}

/// Looks up the buyer's membership. With `attach`, the engine also applies it to the hold.
async fn check(cx: &Context, sale: &Sale, hold_id: Bytes, attach: bool) -> Result<api::CheckMemberResponse, Error> {
    // The pages that sell a membership describe the buyer's own card.
    let is_joining = sale.offer.membership.is_some() && !attach;
    let mail = if is_joining { sign_in::email(cx) } else { address(cx, sale) };
    let Some(mail) = mail else {
        return Ok(api::CheckMemberResponse::default());
    };
    sign_in::limit_client(cx, &LOOKUPS, sign_in::WHOLE_SHOP, 1)?;
    Ok(cx.call(api::CheckMemberRequest { event_id: sale.event.event_id, mail, hold_id, attach }).await?)
}

/// Returns what this buyer can buy now. The tickets of `hold_id` are about to be replaced, so they do not count.
pub async fn on_sale(cx: &Context, sale: Arc<Sale>, hold_id: Bytes) -> Result<Arc<Sale>, Error> {
    let found = check(cx, &sale, hold_id, false).await;
    // The public sale goes on while memberships cannot be read.
    let (is_unknown, found) = (found.is_err(), found.unwrap_or_default());
    let is_named = |card: &api::MembershipCard| {
        sale.offer.member_classes.iter().any(|it| it.eq_ignore_ascii_case(&card.member_class))
    };
    let first_day =
        found.cards.iter().filter(|it| it.status == "upcoming" && is_named(it)).map(|it| it.first_day).min();
    let last_day =
        found.cards.iter().filter(|it| it.event_id == sale.event.event_id && is_usable(it)).map(|it| it.last_day).max();
    let is_member = found.cards.iter().any(|it| it.status == "active" && is_named(it));
    let viewer = Viewer {
        is_unknown: is_unknown && has_benefits(&sale),
        is_member,
        first_day: first_day.filter(|_| !is_member),
        last_day,
        class: found.member,
        tickets_left: found.tickets_left,
    };
    offer::for_viewer(cx, sale, viewer).await
}

/// Applies the buyer's membership, if any, to a hold that is about to be placed or changed.
pub async fn attach(cx: &Context, sale: &Sale, hold_id: Bytes) -> Result<(), Error> {
    match check(cx, sale, hold_id, true).await {
        // Without it, the engine refuses a member's types and the total that they saw.
        Err(Error::Refused(refusal)) if refusal.is_unavailable() => Ok(()),
        result => result.map(drop),
    }
}

/// Applies the buyer's membership to a season ticket's hold, in each date that is in its presale.
pub async fn attach_to_season(cx: &Context, event_ids: &[u64], hold_id: Bytes) -> Result<(), Error> {
    for event_id in event_ids {
        let sale = offer::load(cx, *event_id).await?;
        if sale.offer.presale_until_ms > 0 {
            attach(cx, &sale, hold_id.clone()).await?;
        }
    }
    Ok(())
}

/// Explains a presale, the buyer's member tickets, or the validity of a membership that is on sale.
pub(crate) fn notices(cx: &Context, sale: &Sale) -> Markup {
    let (offer, event_id, viewer) = (&sale.offer, sale.event.event_id, sale.viewer.clone().unwrap_or_default());
    let next = if ["/tickets", "/places", "/season"].iter().any(|page| cx.path().ends_with(page)) {
        cx.target().to_owned()
    } else {
        cx.url(format!("/e/{event_id}/tickets"))
    };
    let (opens, opens_at_ms) = if viewer.class.is_empty() {
        ("members.public_opens", offer.types_open_at_ms.max(offer.presale_until_ms))
    } else {
        ("members.opens", offer.types_open_at_ms)
    };
    html! {
        @if opens_at_ms > 0 {
            (ui::notice(Tone::Info, html! {
                (cx.tf_time(opens, opens_at_ms, &sale.event.time_zone))
                @if offer.takes_codes { " " (cx.t("members.code")) }
            }))
        }
        @if viewer.tickets_left > 0 {
            (ui::notice(Tone::Success, cx.tn("members.left", viewer.tickets_left)))
        } @else if viewer.is_member {
            (ui::notice(Tone::Info, cx.t("members.used")))
        } @else if viewer.is_unknown {
            (ui::notice(Tone::Warning, cx.t("members.unknown")))
        } @else if let Some(first_day) = viewer.first_day {
            (ui::notice(Tone::Info, cx.tf("members.upcoming", &[("date", &day(cx, first_day))])))
        } @else if let Some(email) = address(cx, sale) {
            p.small.muted { (cx.tf("members.none", &[("email", &email)])) }
        } @else if has_benefits(sale) {
            p { a href=(sign_in::url(cx, &next, event_id)) { (cx.t("members.sign_in")) } }
        }
        @if let Some(terms) = &offer.membership { (join::notice(cx, sale, terms, &next)) }
    }
}

/// Returns whether a card is valid now, or will be.
pub(crate) fn is_usable(card: &api::MembershipCard) -> bool {
    matches!(card.status.as_str(), "active" | "upcoming")
}

pub(crate) fn status_badge(cx: &Context, card: &api::MembershipCard) -> Markup {
    let tone = match card.status.as_str() {
        "active" => Tone::Success,
        "upcoming" => Tone::Info,
        _ => Tone::Warning,
    };
    ui::badge(tone, cx.t(&format!("members.status.{}", card.status)))
}

pub(crate) fn renew_button(cx: &Context, card: &api::MembershipCard) -> Markup {
    html! {
        @if card.can_renew { a.button href=(cx.url(format!("/e/{}/tickets", card.event_id))) { (cx.t("members.renew")) } }
    }
}

pub fn validity(cx: &Context, first_day: u32, last_day: u32) -> String {
    let [from, until] = [first_day, last_day].map(|it| day(cx, it));
    cx.tf("members.period", &[("from", &from), ("until", &until)])
}

fn day(cx: &Context, days_since_1970: u32) -> String {
    cx.date(u64::from(days_since_1970) * 86_400_000, "UTC")
}

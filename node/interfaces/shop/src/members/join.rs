//! What the pages that sell a membership say: its benefits, and what a purchase does for the buyer's own card.

use futures::future::join_all;

use super::{day, validity};
use crate::offer::{self, Sale};
use crate::prelude::*;
use crate::sign_in;

/// The most events with free entry that the benefits name.
const EVENTS_MAX: usize = 8;

/// Says how long a new card is valid.
pub(crate) fn term(cx: &Context, terms: &api::MembershipTerms) -> String {
    if terms.months > 0 { cx.tn("members.months", terms.months) } else { validity(cx, terms.first_day, terms.last_day) }
}

/// Returns whether this is a membership whose fixed period has ended.
pub(crate) fn is_over(sale: &Sale) -> bool {
    sale.offer.membership.as_ref().is_some_and(|it| it.is_over)
}

/// Lists what a membership gives. It is empty for any other sale.
pub(crate) async fn benefits(cx: &Context, sale: &Sale) -> Markup {
    let Some(terms) = &sale.offer.membership else {
        return Markup::default();
    };
    // The newest events have the highest IDs.
    let named = Vec::from_iter(terms.entry_event_ids.iter().rev().take(EVENTS_MAX).copied());
    let loaded = join_all(named.into_iter().map(|id| offer::load(cx, id))).await;
    let mut events = Vec::from_iter(loaded.into_iter().flatten().filter(|it| {
        !it.is_hidden() && it.event.organiser == sale.event.organiser && it.event.phase() != api::EventPhase::Closed
    }));
    events.sort_by_key(|it| it.event.starts_at_ms);
    html! {
        ul.facts {
            @if terms.enters_all { (ui::fact("check", cx.t("members.enters_all"))) }
            @if terms.entry_event_ids.len() > EVENTS_MAX { (ui::fact("check", cx.t("members.enters_some"))) }
            @for it in &events {
                (ui::fact("check", html! {
                    a href=(cx.event_url(it.event.event_id)) { (cx.tf("members.enters", &[("name", &cx.title(&it.event))])) }
                    @if it.event.starts_at_ms != 0 { " " small.muted { (cx.event_dates(&it.event)) } }
                }))
            }
            (ui::fact("tag", cx.tf("members.tickets", &[("n", &terms.tickets_per_event)])))
            (ui::fact("phone", cx.t("members.delivery")))
            (ui::fact("clock", cx.t("members.no_auto_renewal")))
        }
    }
}

/// Says for which days a card that is bought now is valid. `next` is the page to return to after signing in.
pub(super) fn notice(cx: &Context, sale: &Sale, terms: &api::MembershipTerms, next: &str) -> Markup {
    if terms.is_over {
        return ui::notice(Tone::Warning, cx.tf("members.over", &[("date", &day(cx, terms.last_day))]));
    }
    let own_last_day = sale.viewer.as_ref().and_then(|it| it.last_day);
    html! {
        @if let Some(last_day) = own_last_day {
            @let is_renewal = terms.months > 0 || terms.last_day > last_day;
            (ui::notice(if is_renewal { Tone::Success } else { Tone::Warning }, html! {
                (cx.tf("members.own", &[("date", &day(cx, last_day))])) " "
                @if terms.months > 0 {
                    (cx.tf("members.renews_from", &[("date", &day(cx, last_day + 1))]))
                } @else if !is_renewal {
                    (cx.t("members.same_period"))
                }
            }))
        }
        (ui::notice(Tone::Info, html! {
            (term(cx, terms)) " " (cx.t("members.address"))
            @if terms.months > 0 { " " (cx.t("members.renewal")) }
        }))
        @if sign_in::email(cx).is_none() {
            p { a href=(sign_in::url(cx, next, sale.event.event_id)) { (cx.t("members.sign_in_to_renew")) } }
        }
    }
}

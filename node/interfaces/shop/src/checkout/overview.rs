//! `/basket`: groups a browser's holds into the fewest baskets that can each be paid at once, and explains why they are
//! separate.
//!
//! Every page links here with the same URL, so public pages stay cacheable.

use futures::future::join_all;

use super::basket::{Basket, BasketId};
use super::state::{self, HeldBasket};
use super::{cookie, summary};
use crate::prelude::*;

/// One event's part of a basket, with its live hold.
struct Part {
    basket: Basket,
    held: HeldBasket,
}

#[derive(Default)]
pub struct Overview {
    baskets: Vec<Vec<Part>>,
    /// The parts that have expired or cannot be read now, each with the key of the text that says so.
    inactive: Vec<(Basket, &'static str)>,
}

impl Overview {
    /// Reads the holds. Those that are paid, released or awaiting a transfer are left out.
    pub async fn read(cx: &Context, parts: Vec<Basket>) -> Overview {
        let (mut overview, mut live) = (Overview::default(), Vec::new());
        let reads = Vec::from_iter(parts.iter().map(|part| read_part(cx, part.clone())));
        for (result, part) in join_all(reads).await.into_iter().zip(parts) {
            match result {
                Ok(part) if is_ordered(&part.held.hold) => {}
                Ok(part) => live.push(part),
                Err(Error::Refused(refusal)) if refusal.is("HOLD_EXPIRED") => {
                    overview.inactive.push((part, "basket.expired"))
                }
                Err(error) if error.is_unavailable() => overview.inactive.push((part, "basket.unavailable")),
                Err(_) => {}
            }
        }
        overview.inactive.retain(|(old, _)| live.iter().all(|new| new.basket.id.event_id != old.id.event_id));
        // A payment keeps its holds together, so sort those first.
        live.sort_by_key(|part| part.held.hold.open_payment.is_none());
        for part in live {
            let fits = |basket: &&mut Vec<Part>| match &basket[0].held.hold.basket {
                Some(started) => BasketId::all_of(started).contains(&part.basket.id),
                None => conflict(basket, std::slice::from_ref(&part)).is_none(),
            };
            match overview.baskets.iter_mut().find(fits) {
                Some(basket) => basket.push(part),
                None => overview.baskets.push(vec![part]),
            }
        }
        overview
    }

    pub(crate) fn live_parts(&self) -> usize {
        self.baskets.iter().map(Vec::len).sum()
    }

    pub(crate) fn basket_with(&self, id: &BasketId) -> Option<Basket> {
        self.baskets.iter().map(|parts| join(parts)).find(|basket| basket.contains(id))
    }

    /// Makes the cookie list exactly these parts. If they are too many, it drops inactive ones.
    pub fn save(&self, cx: &Context) {
        let inactive = self.inactive.iter().map(|(part, _)| part);
        let live = self.baskets.iter().flatten().map(|part| &part.basket);
        cookie::write(cx, inactive.chain(live).cloned().collect());
    }
}

/// Returns whether a hold is past the checkout, and waits only for a slow payment or for its events.
pub fn is_ordered(hold: &api::GetHoldResponse) -> bool {
    state::is_pending(hold) || hold.basket.is_some() && hold.open_payment.is_none()
}

async fn read_part(cx: &Context, mut part: Basket) -> Result<Part, Error> {
    // Zeros mean that the cookie had only the hold's ID.
    if part.browser == [0; 16] {
        part = state::rebuild(cx, part.id, cx.buyer()).await?;
    }
    let held = HeldBasket::read_part(cx, &part).await?;
    part.update_from(&held.hold);
    // The basket's cookie omits the names, so take them from the waiting room's.
    if part.registered.as_ref().is_some_and(Vec::is_empty) {
        part.registered = Some(state::registered(cx, &part.id, &held.hold));
    }
    Ok(Part { basket: part, held })
}

fn join(parts: &[Part]) -> Basket {
    Basket::join(parts.iter().map(|part| part.basket.clone())).unwrap_or_default()
}

/// Returns the key of the text that says why two baskets cannot be paid together.
fn conflict(one: &[Part], other: &[Part]) -> Option<&'static str> {
    let (parts, held): (Vec<_>, Vec<_>) = one.iter().chain(other).map(|part| (&part.basket, &part.held)).unzip();
    let (event, offer) = (&held[0].sale.event, &held[0].sale.offer);
    let any = |test: &dyn Fn(&HeldBasket) -> bool| held.iter().any(|it| test(it));
    let has_event = |part: &Part| one.iter().any(|it| it.basket.id.event_id == part.basket.id.event_id);
    let reasons = [
        (any(&|it| it.sale.event.organiser != event.organiser), "basket.apart.organiser"),
        (any(&|it| it.sale.event.test_mode != event.test_mode), "basket.apart.test_mode"),
        (
            any(&|it| (&it.price.currency, it.price.decimals) != (&offer.currency, offer.decimals)),
            "basket.apart.currency",
        ),
        (parts.iter().any(|it| it.id.is_season()), "basket.apart.season"),
        (any(&|it| it.sale.offer.has_groups), "basket.apart.group"),
        (any(&|it| it.hold.open_payment.is_some()), "basket.apart.paying"),
        (any(&HeldBasket::has_own_voucher), "basket.apart.voucher"),
        (any(&|it| it.due() > 0) && state::common_providers(&held).is_empty(), "basket.apart.account"),
        (other.iter().any(has_event), "basket.apart.same_event"),
        (parts.len() > offer.basket_events_max as usize, "basket.apart.full"),
    ];
    reasons.into_iter().find_map(|(applies, key)| applies.then_some(key))
}

/// Tells the buyer on a basket's page about the holds that it does not include.
pub(crate) async fn notices(cx: &Context, basket: &Basket) -> Markup {
    if cookie::without(cx, |id| basket.contains(id)).is_empty() {
        return html! {};
    }
    let overview = Box::pin(Overview::read(cx, cookie::with(cx, basket))).await;
    let own = overview.baskets.iter().find(|parts| parts.iter().any(|it| it.basket.id == basket.id));
    let notice = |text: String, path: &str, label: &str| {
        ui::notice(Tone::Info, html! { (text) " " a href=(cx.url(path)) { (label) } })
    };
    let mut notices = Vec::new();
    for parts in &overview.baskets {
        let others = parts.iter().filter(|it| !basket.contains(&it.basket.id));
        let titles = Vec::from_iter(others.map(|it| summary::title(cx, &it.held.dated_event))).join("; ");
        if titles.is_empty() {
            continue;
        }
        let (text, joined) = (cx.tf("basket.also", &[("event", &titles)]), join(parts));
        notices.push(match own.filter(|_| !joined.contains(&basket.id)).and_then(|own| conflict(own, parts)) {
            Some(reason) => notice(format!("{text} {}", cx.t(reason)), "/basket", cx.t("basket.view_all")),
            None => notice(text, &joined.path(cx), cx.t("basket.together")),
        });
    }
    for (part, key) in &overview.inactive {
        let title = summary::title_of(cx, part).await;
        let text = cx.tf("basket.about", &[("event", &title), ("text", &cx.t(key))]);
        notices.push(notice(text, "/basket", cx.t("basket.view_all")));
    }
    html! { @for notice in notices { (notice) } }
}

pub async fn page(cx: Context) -> Reply {
    let overview = Overview::read(&cx, cookie::read(&cx)).await;
    overview.save(&cx);
    if let ([only], []) = (&overview.baskets[..], &overview.inactive[..]) {
        return cx.redirect(join(only).path(&cx));
    }
    let mut inactive = Vec::new();
    for (part, key) in &overview.inactive {
        let title = summary::title_of(&cx, part).await;
        inactive.push(cx.form(
            cx.url("/basket"),
            html! {
                h2 { (title) }
                p.muted { (cx.t(key)) }
                div.row {
                    a.button href=(cx.url(part.path(&cx))) { (cx.t("basket.open")) }
                    button.button.quiet name="forget" value=(part.id.event_id) { (cx.t("basket.remove")) }
                }
            },
        ));
    }
    let body = html! {
        h1 { (cx.t("basket.title")) }
        @for (at, parts) in overview.baskets.iter().enumerate() {
            section.card {
                @for Part { basket, held } in parts {
                    div {
                        h2 { (summary::title(&cx, &held.dated_event)) }
                        p { (summary::count(&cx, held, basket.tickets.len())) " · " (held.money(&cx, held.due())) }
                        p.small.muted {
                            (cx.tf("checkout.reserved_until", &[("time", &summary::deadline(&cx, held, held.hold.deadline_ms))]))
                        }
                    }
                }
                @if let Some(reason) = conflict(&overview.baskets[0], parts).filter(|_| at > 0) {
                    (ui::notice(Tone::Info, cx.t(reason)))
                }
                a.button.primary.wide href=(cx.url(join(parts).path(&cx))) { (cx.t("basket.check_out")) }
            }
        }
        @for form in &inactive { section.card { (form) } }
        @if overview.baskets.is_empty() && inactive.is_empty() {
            (ui::empty_state("basket", cx.t("basket.empty"), html! {
                p { (cx.t("basket.empty_hint")) }
                div.row {
                    a.button.primary href=(cx.url("/")) { (cx.t("basket.browse")) }
                    a.button href=(cx.url("/orders")) { (cx.t("core.my_tickets")) }
                }
            }))
        }
    };
    Page::new(&cx, cx.t("basket.title")).narrow().show(body).await
}

pub async fn forget(cx: Context) -> Reply {
    let mut overview = Overview::read(&cx, cookie::read(&cx)).await;
    overview.inactive.retain(|(part, _)| part.id.event_id.to_string() != cx.value("forget"));
    overview.save(&cx);
    cx.redirect("/basket")
}

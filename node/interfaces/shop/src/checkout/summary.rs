//! The parts that the checkout form and the page of an open payment share: the timer, the seats and the totals.

use std::collections::BTreeMap;

use onsale_locale::Memo;

use super::basket::{Basket, fingerprint};
use super::state::{HeldBasket, add_parts};
use crate::prelude::*;
use crate::{offer, plan, terms};

/// The fingerprint of the conditions covers their wording, which differs between releases.
pub const RELEASE: &str = concat!(env!("CARGO_PKG_VERSION_MAJOR"), ".", env!("CARGO_PKG_VERSION_MINOR"));
const COUNTDOWN_MS_MAX: u64 = 2 * 3_600_000;

/// Fingerprints by terms, start and venue, which most buyers of an event share.
#[derive(Default)]
struct Fingerprints(Memo<(String, i64, String), String>);

pub fn page(cx: &Context, basket: &Basket, title: &str) -> Page {
    Page::new(cx, title).event(basket.id.event_id).style("checkout.css").script("checkout.js").step(Progress::Checkout)
}

/// Writes a deadline with the venue's time zone, because the buyer may be in another.
pub fn deadline(cx: &Context, held: &HeldBasket, at_ms: u64) -> String {
    let zone = held.sale.event.time_zone.as_str();
    let name = if zone.is_empty() { "UTC" } else { zone };
    format!("{} ({name})", cx.date_time(at_ms, zone))
}

/// Names an event with its date, which tells the parts of a basket apart.
pub fn title(cx: &Context, event: &api::Event) -> String {
    match cx.event_dates(event).as_str() {
        "" => cx.title(event).to_string(),
        date => format!("{} · {date}", cx.title(event)),
    }
}

/// Counts what one event's part of a basket holds.
pub(crate) fn count(cx: &Context, held: &HeldBasket, count: usize) -> String {
    if held.sale.offer.goods.is_some() {
        return cx.tn("goods.count", count);
    }
    if held.is_donation() {
        return cx.t("donation.item").to_owned();
    }
    cx.tn(if held.sale.offer.membership.is_some() { "members.count" } else { "checkout.tickets" }, count)
}

pub(crate) async fn title_of(cx: &Context, part: &Basket) -> String {
    match offer::load(cx, part.id.event_id).await {
        Ok(sale) => title(cx, &sale.event),
        Err(_) => cx.t("basket.some_event").to_owned(),
    }
}

/// Says that the buyer's latest choice is not in the basket, if that is so.
pub(crate) fn unused_choice_notice(cx: &Context) -> Markup {
    match cx.value("note") {
        "paying" => ui::notice(Tone::Warning, cx.t("basket.not_changed")),
        "not_added" => ui::notice(Tone::Warning, cx.t("basket.not_added")),
        _ => html! {},
    }
}

pub fn timer(cx: &Context, held: &HeldBasket) -> Markup {
    let held = held.soonest();
    let can_extend = held.extension_ms() > 0;
    let warning = if can_extend { cx.t("checkout.warning") } else { cx.t("checkout.last_warning") };
    html! {
        div id="timer" class="row between" data-live data-left-ms=(held.remaining_ms()) data-warning=(warning) {
            span.timer {
                (ui::icon("clock"))
                span {
                    @if held.remaining_ms() > COUNTDOWN_MS_MAX {
                        (cx.tf("checkout.reserved_until", &[("time", &deadline(cx, held, held.hold.deadline_ms))]))
                    } @else {
                        (cx.t("checkout.reserved_for")) " " b role="timer" {
                            // Five seconds of slack keep a new hold from appearing a minute shorter.
                            (cx.tn("checkout.minutes", (held.remaining_ms() + 5_000) / 60_000))
                        }
                    }
                }
            }
            @if can_extend {
                button id="extend" class="button quiet small" name="do" value="extend" formnovalidate
                    data-done=(cx.t("checkout.extended")) {
                    (cx.t("checkout.extend"))
                }
            }
        }
        p id="warning" role="alert" {}
        p id="announcement" class="sr-only" role="status" {}
    }
}

pub(crate) fn seat_name(cx: &Context, held: &HeldBasket, ticket: &api::HeldTicket) -> String {
    let name = held.sale.seat_name(cx, ticket);
    let seat = held.seat(ticket.section, ticket.seat);
    match seat.map(|seat| plan::attributes(cx, seat)) {
        Some(notes) if !notes.is_empty() => format!("{name} · {notes}"),
        _ => name,
    }
}

/// What the buyer agrees to by paying.
pub struct Conditions {
    pub terms: Markup,
    /// Covers the refund terms, the date and the venue.
    pub fingerprint: String,
}

pub async fn conditions(cx: &Context, basket: &Basket, held: &HeldBasket) -> Conditions {
    let (mut parts, mut fingerprint) = (Vec::new(), String::new());
    for (part, held) in basket.parts().zip(held.parts()) {
        let (terms, shown) = part_conditions(cx, part, held).await;
        parts.push((&held.dated_event, terms));
        fingerprint += &shown;
    }
    let terms = html! {
        @for (event, terms) in &parts { @if parts.len() > 1 { b { (title(cx, event)) } } (terms) }
    };
    Conditions { terms, fingerprint }
}

async fn part_conditions(cx: &Context, basket: &Basket, held: &HeldBasket) -> (Markup, String) {
    let event = &held.sale.event;
    let terms = if basket.id.is_season() {
        html! { p { (cx.t("checkout.season_terms")) " " (cx.t("after.return.season_hint")) } }
    } else {
        let late;
        let fetched = if let Some(fetched) = &held.terms {
            fetched
        } else {
            late = terms::of_hold(cx, event.event_id, basket.id.hold_id()).await;
            &late
        };
        if held.is_donation() {
            html! { p { (cx.t("donation.terms")) } }
        } else if held.sale.offer.goods.is_some() {
            terms::for_goods(cx, fetched, &event.time_zone)
        } else if held.sale.offer.sells_gift_cards {
            terms::for_gift_card(cx, fetched, &event.time_zone)
        } else {
            terms::render(cx, event.event_id, fetched.as_ref(), &event.time_zone).await
        }
    };
    let key = (terms.0.clone(), event.starts_at_ms, event.venue.clone());
    let shown = cx.state::<Fingerprints>().0.get(key.clone(), || fingerprint(&key));
    (terms, shown)
}

/// Renders the items and the total, which the law requires directly above the pay button.
pub fn totals(cx: &Context, basket: &Basket, held: &HeldBasket) -> Markup {
    let total = html! { div.total { dt { (cx.t("checkout.total")) } dd id="total" { (held.money(cx, held.due())) } } };
    html! {
        @if basket.others.is_empty() { (items(cx, basket, held, &total)) } @else {
            @for (part, held) in basket.parts().zip(held.parts()) { (items(cx, part, held, &html! {})) }
            dl.totals { (total) }
        }
        input type="hidden" name="total" value=(held.due());
    }
}

fn items(cx: &Context, basket: &Basket, held: &HeldBasket, total: &Markup) -> Markup {
    let (sale, price) = (&held.sale, &held.price);
    let mut discounts = Vec::new();
    let mut types = BTreeMap::<(String, &str), (u32, i64)>::new();
    let tickets = held.hold.tickets.iter();
    let seats = Vec::from_iter(tickets.map(|ticket| seat_name(cx, held, ticket)));
    let places = &held.hold.tickets;
    // With one product, the list of seats has already named it.
    let names_products =
        places.len() == price.tickets.len() && places.windows(2).any(|pair| pair[0].section != pair[1].section);
    for (index, ticket) in price.tickets.iter().enumerate() {
        let name = places.get(index).filter(|_| names_products).and_then(|place| place.name.as_ref());
        let product = name.map(|name| cx.section(&sale.event, name)).unwrap_or_default();
        let (count, amount) = types.entry((product, ticket.ticket_type.as_str())).or_default();
        *count += 1;
        *amount += ticket.list;
        add_parts(&mut discounts, &ticket.off);
    }
    let ticket_prices = price.tickets.iter().map(|ticket| ticket.price);
    let amounts = ticket_prices.chain(price.fees.iter().map(|fee| fee.amount));
    // Whatever the total has beyond tickets and fees is tax that their prices do not include.
    let added_tax = price.total - amounts.sum::<i64>();
    let row = |label: &str, amount: i64| {
        html! {
            div.small.muted { dt { (label) } dd { @if amount < 0 { "−" } (held.money(cx, amount.abs())) } }
        }
    };
    html! {
        p {
            @if basket.id.is_season() {
                b { (cx.name(&sale.event, &sale.offer.season)) } br;
                span.muted {
                    (cx.tf("checkout.season", &[("n", &held.totals.len()), ("date", &cx.event_dates(&sale.event))]))
                }
            } @else {
                b { (cx.title(&sale.event)) } br;
                span.muted {
                    @if held.trip.is_some() && sale.event.starts_at_ms != 0 {
                        (cx.date(held.dated_event.starts_at_ms, &held.dated_event.time_zone))
                    } @else {
                        (cx.event_dates(&held.dated_event))
                    }
                }
            }
            @if let Some(trip) = &held.trip { br; b { (trip) } }
            @for same in seats.chunk_by(|a, b| a == b) { br; @if same.len() > 1 { (same.len()) " × " } (same[0]) }
        }
        dl.totals {
            @for ((product, id), (count, amount)) in types {
                @let label = cx.language().locale().list(&[product, held.type_name(cx, id)]);
                (row(&format!("{count} × {label}"), amount))
            }
            @for discount in &discounts { (row(&sale.rule_name(cx, &discount.name), -discount.amount)) }
            @for fee in price.fees.iter().filter(|fee| fee.amount > 0) {
                (row(cx.name(&sale.event, &fee.name), fee.amount))
            }
            @if added_tax > 0 { (row(cx.t("checkout.tax"), added_tax)) }
            @for card in held.gift_cards.iter().filter(|it| it.amount > 0) { (row(cx.t("gift_card.name"), -card.amount)) }
            @if held.credit > 0 && held.gift_cards.is_empty() {
                // The engine does not say which of them a started payment uses.
                @let is_started = held.hold.open_payment.is_some() || held.hold.basket.is_some();
                (row(cx.t(if is_started { "gift_card.or_voucher" } else { "checkout.voucher" }), -held.credit))
            }
            (total)
        }
        @if price.tax > added_tax {
            p.small.muted.tax { (cx.tf("checkout.tax_included", &[("tax", &held.money(cx, price.tax))])) }
        }
    }
}

/// Reports money that arrived for a basket but bought no tickets.
pub(crate) async fn unused_payment_notice(
    cx: &Context,
    basket: &Basket,
    payments: &[api::Payment],
) -> Result<Option<Markup>, Error> {
    let refund = |payment: &api::Payment| payment.refund_due + payment.refunded;
    let is_returned_transfer = |it: &api::Payment| it.transfer.is_some() && refund(it) > 0;
    let refunds: i64 = payments.iter().map(refund).sum();
    let unmatched: i64 = payments.iter().map(|payment| payment.unmatched).sum();
    let (key, amount) = match (refunds, unmatched) {
        (0, 0) => return Ok(None),
        (0, _) => ("checkout.unmatched", unmatched),
        _ if payments.iter().any(is_returned_transfer) => ("pending.transfer.returned", refunds),
        _ if payments.iter().any(|payment| payment.refund_due > 0) => ("checkout.refunding", refunds),
        _ => ("checkout.refunded", refunds),
    };
    let sale = offer::load(cx, basket.id.event_id).await?;
    let amount = sale.money(cx, amount);
    let wait = (key == "checkout.refunding").then_some("refunding");
    Ok(Some(html! { div data-wait=[wait] { (ui::notice(Tone::Info, cx.tf(key, &[("amount", &amount)]))) } }))
}

//! The seats chosen so far. A seat that somebody else took is dropped, and the nearest similar one is offered.

use super::choice::{View, seat_value};
use super::{Form, Seats};
use crate::prelude::*;

/// Suggestions are limited, because each one searches a whole section.
const SUGGESTIONS_MAX: usize = 6;

/// `listed` are the seats that already have a checkbox on the page.
pub fn render(form: &Form<'_>, seats: &Seats, listed: &[api::SeatRef]) -> Markup {
    let (cx, plan) = (form.cx, &seats.plan);
    let name = |seat| plan.seat_name(cx, &form.sale.event, seat);
    let chosen = form.choice.seats.iter().copied();
    let valid = chosen.filter(|seat| plan.seat(*seat).is_some());
    let (mut shown, taken): (Vec<_>, Vec<_>) = valid.partition(|seat| seats.available.contains(*seat));
    let mut messages = Vec::new();
    for (at, seat) in taken.into_iter().enumerate() {
        messages.push(cx.tf("seats.taken", &[("seat", &name(seat))]));
        if at < SUGGESTIONS_MAX
            && let Some(other) = nearest(seats, seat, &shown)
        {
            messages.push(cx.tf("seats.nearest", &[("seat", &name(other))]));
            shown.push(other);
        }
    }
    shown.retain(|seat| !listed.contains(seat));
    let is_map = form.choice.view == View::Map;
    html! {
        @if !messages.is_empty() { (ui::notice(Tone::Danger, messages.join(" "))) }
        @if let Some(quantity) = form.picker.quantity { p { (cx.tn("seats.exactly", quantity)) } }
        fieldset.choices id="chosen" hidden[shown.is_empty()] {
            legend { (if is_map { cx.t("seats.yours") } else { cx.t("seats.elsewhere") }) }
            @for seat in shown {
                @if let Some((_, details)) = plan.seat(seat) {
                    label.choice {
                        input type="checkbox" name="seat" value=(seat_value(seat))
                            checked[form.choice.seats.contains(&seat)] data-category=(details.category);
                        span.grow { b { (name(seat)) } small { (crate::plan::attributes(form.cx, details)) } }
                        span.price { (form.price(details.category, Some(seat.section))) }
                    }
                }
            }
        }
        @if is_map {
            details.card id="seat-view" hidden { summary { (cx.t("seats.view")) } figure {} }
        }
    }
}

/// Returns the closest available seat of the same section, category and kind.
fn nearest(seats: &Seats, to: api::SeatRef, except: &[api::SeatRef]) -> Option<api::SeatRef> {
    let (_, lost) = seats.plan.seat(to)?;
    let kind = |seat: &api::Seat| (seat.category, seat.accessible, seat.companion);
    let distance = |seat: &api::Seat| (seat.x - lost.x).hypot(seat.y - lost.y);
    let rows = seats.plan.rows(to.section);
    let all = rows.flat_map(|(first, row)| (first..).zip(&row.seats));
    all.filter(|(_, seat)| kind(seat) == kind(lost))
        .map(|(seat, details)| (api::SeatRef { seat, ..to }, distance(details)))
        .filter(|(seat, _)| seats.available.contains(*seat) && !except.contains(seat))
        .min_by(|(_, a), (_, b)| a.total_cmp(b))
        .map(|(seat, _)| seat)
}

//! Seats as checkboxes by section and row, for keyboards, screen readers and browsers without scripts.

use std::collections::BTreeSet;

use super::choice::seat_value;
use super::{Form, Seats};
use crate::prelude::*;

/// A larger section is listed in parts, so that the page stays small.
const PART_SEATS: u32 = 400;

/// Consecutive rows of one section, each with the index of its first seat.
struct Part<'a> {
    section: u32,
    rows: Vec<(u32, &'a api::Row)>,
    label: String,
    available: usize,
}

impl Part<'_> {
    fn seats(&self) -> impl Iterator<Item = (api::SeatRef, &api::Seat)> {
        self.rows.iter().flat_map(|(first, row)| seats_of(self.section, *first, row))
    }
}

/// Returns the list, and the seats that it shows.
pub fn render(form: &Form<'_>, seats: &Seats) -> (Markup, Vec<api::SeatRef>) {
    let cx = form.cx;
    let parts = parts(form, seats);
    let with_choice = || {
        let chosen = form.choice.seats.first()?;
        parts.iter().position(|part| part.seats().any(|(seat, _)| seat == *chosen))
    };
    let requested = cx.number("part").map(|at| at as usize).filter(|at| *at < parts.len());
    let current =
        requested.or_else(with_choice).or_else(|| parts.iter().position(|part| part.available > 0)).unwrap_or(0);
    let Some(part) = parts.get(current) else {
        return (html! {}, Vec::new());
    };
    let options = parts.iter().enumerate().filter(|(at, part)| part.available > 0 || *at == current);
    let options: Vec<_> = options.map(|(at, part)| (at.to_string(), part.label.clone())).collect();
    let list = html! {
        @if parts.len() > 1 {
            div.part {
                (ui::select(cx, "part", cx.t("seats.section"), &options, &current.to_string()))
                button.button name="show" value="1" formnovalidate { (cx.t("seats.show")) }
            }
        }
        div.card.rows {
            @for (first, row) in &part.rows { (render_row(form, seats, part.section, *first, row)) }
        }
    };
    (list, part.seats().map(|(seat, _)| seat).collect())
}

fn render_row(form: &Form<'_>, seats: &Seats, section: u32, first: u32, row: &api::Row) -> Markup {
    let cx = form.cx;
    let all = || seats_of(section, first, row);
    let available = || all().filter(|(seat, _)| seats.available.contains(*seat)).map(|(_, seat)| seat);
    let categories: BTreeSet<u32> = available().map(|seat| seat.category).collect();
    let prices: Vec<_> = categories.iter().map(|category| form.price(*category, Some(section))).collect();
    let name = cx.tf("seats.row", &[("row", &row.label)]);
    let is_open = all().any(|(seat, _)| form.choice.seats.contains(&seat));
    let has_wheelchair = available().any(|seat| seat.accessible);
    html! {
        details open[is_open] {
            summary {
                span.grow {
                    b { (name) } " "
                    small.muted {
                        (cx.tf("seats.available_count", &[("n", &available().count())]))
                        @if has_wheelchair { " · " (cx.t("seats.wheelchair")) }
                    }
                }
                span { (prices.join(" / ")) }
            }
            div.seats role="group" aria-label=(name) {
                @for (seat, details) in all() {
                    @let is_available = seats.available.contains(seat);
                    @let attributes = crate::plan::attributes(form.cx, details);
                    label {
                        input type="checkbox" name="seat" data-category=(details.category) value=(seat_value(seat))
                            checked[is_available && form.choice.seats.contains(&seat)] disabled[!is_available];
                        (details.number)
                        @if !attributes.is_empty() { " " small { (attributes) } }
                        @if categories.len() > 1 { " " small { (form.price(details.category, Some(section))) } }
                    }
                    @if details.aisle_after && seat.seat + 1 < first + row.seats.len() as u32 {
                        span.aisle { (cx.t("seats.aisle")) }
                    }
                }
            }
        }
    }
}

fn seats_of(section: u32, first: u32, row: &api::Row) -> impl Iterator<Item = (api::SeatRef, &api::Seat)> {
    (first..).map(move |seat| api::SeatRef { section, seat }).zip(&row.seats).filter(|(_, seat)| !seat.retired)
}

fn parts<'a>(form: &Form<'_>, seats: &'a Seats) -> Vec<Part<'a>> {
    let cx = form.cx;
    let mut parts = Vec::new();
    for (section, details) in (0..).zip(&seats.plan.map.sections) {
        let mut all: Vec<_> = seats.plan.rows(section).collect();
        all.retain(|(_, row)| row.seats.iter().any(|seat| !seat.retired));
        for rows in all.chunk_by(|(a, _), (b, _)| a / PART_SEATS == b / PART_SEATS) {
            let mut labels = vec![form.name(&details.name).to_owned()];
            if let (Some((_, first)), Some((_, last))) = (rows.first(), rows.last())
                && rows.len() < all.len()
            {
                labels.push(cx.tf("seats.rows", &[("first", &first.label), ("last", &last.label)]));
            }
            let mut part = Part { section, rows: rows.to_vec(), label: String::new(), available: 0 };
            let (mut available, mut categories, mut has_wheelchair) = (0, BTreeSet::new(), false);
            for (_, seat) in part.seats().filter(|(seat, _)| seats.available.contains(*seat)) {
                available += 1;
                categories.insert(seat.category);
                has_wheelchair |= seat.accessible;
            }
            let prices = categories.into_iter().filter_map(|category| form.sale.price(category, Some(section)));
            if let Some(lowest) = prices.min() {
                labels.push(cx.tf("seats.from", &[("price", &form.money(lowest))]));
            }
            labels.extend(has_wheelchair.then(|| cx.t("seats.wheelchair").to_owned()));
            (part.label, part.available) = (labels.join(" · "), available);
            parts.push(part);
        }
    }
    parts
}

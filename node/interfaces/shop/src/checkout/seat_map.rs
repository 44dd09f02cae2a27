//! Draws where a hold's seats are. All buyers share one picture of the plan, and the page adds only the marks.

use std::collections::BTreeSet;

use super::state::HeldBasket;
use crate::plan::Plan;
use crate::plan::outline::{CELL, Frame, GREY};
use crate::prelude::*;

/// The number of seats in a close-up, besides the buyer's.
const NEIGHBOURS_MAX: usize = 60;
const CORNERS_MAX: usize = 24;

/// Renders nothing without a plan, or if the plan does not draw these places.
pub fn render(cx: &Context, held: &HeldBasket) -> Markup {
    let Some(plan) = &held.plan else {
        return html! {};
    };
    let (tickets, frame) = (&held.hold.tickets, plan.frame);
    let seats = Vec::from_iter(BTreeSet::from_iter(tickets.iter().filter_map(|it| Some((it.section, it.seat?)))));
    let points = seats.iter().filter_map(|&(section, seat)| held.seat(section, Some(seat)));
    let points = Vec::from_iter(points.map(|seat| [seat.x, seat.y]));
    let standing = tickets.iter().filter(|it| it.seat.is_none() && !it.is_add_on);
    let standing_sections = BTreeSet::from_iter(standing.map(|it| it.section as usize));
    let areas = Vec::from_iter(standing_sections.into_iter().filter_map(|section| {
        let (corners, _) = plan.map.sections.get(section)?.outline.as_chunks::<2>();
        (!corners.is_empty()).then(|| frame.polygon(corners, CORNERS_MAX))
    }));
    // A plan repeats its seats for every time slot or leg, so the whole of it shows no real place.
    let has_overview = !tickets.iter().any(|it| it.is_timed && !it.is_add_on) && held.trip.is_none();
    // Seats in one section get a close-up, unless the overview already shows single seats.
    let is_one_section = seats.array_windows::<2>().all(|[(one, _), (next, _)]| one == next);
    let section = seats.first().and_then(|(section, _)| plan.points.get(*section as usize));
    let section = section.filter(|_| is_one_section && (!has_overview || frame.dot() < CELL));
    if points.is_empty() && areas.is_empty() || !has_overview && section.is_none() {
        return html! {};
    }
    let (event, dot) = (&held.sale.event, frame.dot().max(2 * CELL));
    html! {
        figure.held-map {
            div role="img" aria-label=(cx.t("checkout.map")) {
                @if has_overview {
                    svg viewBox=(frame.view_box()) aria-hidden="true" {
                        image href={ "/plans/" (event.event_id) "/" (plan.version) ".svg" } width=(frame.size[0]) height=(frame.size[1]) {}
                        @for area in &areas { path.area d=(area) {} }
                        @if let Some(stage) = &plan.map.stage {
                            @let at = frame.at([stage.x, stage.y].map(f64::from));
                            text x=(at[0]) y=(at[1]) { (stage_name(cx, event, &stage.label)) }
                        }
                        (marks(frame, &points, dot))
                    }
                }
                @if let Some(section) = section { (close_up(section, &points, frame.pitch)) }
            }
            @if seats.len() > 1 {
                figcaption.small.muted {
                    @if are_adjacent(plan, &seats) { (cx.t("checkout.map_together")) } @else { (cx.t("checkout.map_apart")) }
                }
            }
        }
    }
}

fn stage_name<'a>(cx: &Context, event: &'a api::Event, label: &'a str) -> &'a str {
    match cx.name(event, label) {
        "" | "Stage" => cx.t("seats.stage"),
        name => name,
    }
}

/// Marks seats by a halo as well as by colour.
fn marks(frame: Frame, points: &[[f64; 2]], dot: i32) -> Markup {
    let path = frame.dots(points);
    html! {
        path.mine d=(path) stroke-width=(dot + 32) opacity=".25" {}
        path.mine d=(path) stroke-width=(dot) {}
    }
}

fn close_up(section: &[[f64; 2]], own: &[[f64; 2]], pitch: f64) -> Markup {
    let squared_distance = |[x, y]: [f64; 2]| {
        let all = own.iter().map(|own| (own[0] - x).powi(2) + (own[1] - y).powi(2));
        all.fold(f64::MAX, f64::min)
    };
    let points = section.iter().map(|it| (squared_distance(*it), *it));
    let mut near = Vec::from_iter(points.filter(|(distance, _)| *distance < (6.0 * pitch).powi(2)));
    near.sort_by(|(a, _), (b, _)| a.total_cmp(b));
    near.truncate(own.len() + NEIGHBOURS_MAX);
    let near = Vec::from_iter(near.into_iter().map(|(_, point)| point));
    let frame = Frame::around(&near, pitch);
    html! {
        svg viewBox=(frame.view_box()) aria-hidden="true" {
            path d=(frame.dots(&near)) stroke=(GREY) stroke-width=(frame.dot()) opacity=".55" {}
            (marks(frame, own, frame.dot().max(2 * CELL)))
        }
    }
}

/// Returns whether sorted seats follow each other in one row, without an aisle between them.
fn are_adjacent(plan: &Plan, seats: &[(u32, u32)]) -> bool {
    let find = |section, seat| plan.seat(api::SeatRef { section, seat });
    seats.array_windows::<2>().all(|&[(section, index), (next_section, next_index)]| {
        find(section, index).zip(find(next_section, next_index)).is_some_and(|((row, seat), (next_row, _))| {
            std::ptr::eq(row, next_row) && next_index == index + 1 && !seat.aisle_after
        })
    })
}

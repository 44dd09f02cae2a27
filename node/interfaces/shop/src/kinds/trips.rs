//! Lets the buyer choose the origin and destination on a train line, and renders its timetable.

use super::visit::{PickerRequest, STICKY_PARAMS};
use crate::prelude::*;

fn chosen_stops(cx: &Context, line: &api::GetInventoryResponse) -> Option<(usize, usize)> {
    crate::timetable::find_stops(&line.stops, cx.value("from"), cx.value("to"))
}

pub fn chosen(cx: &Context, line: &api::GetInventoryResponse) -> Option<api::Trip> {
    chosen_stops(cx, line)
        .map(|(from, to)| api::Trip { from_stop: line.stops[from].clone(), to_stop: line.stops[to].clone() })
}

fn stop_time(picker: &PickerRequest, line: &api::GetInventoryResponse, stop: usize) -> Option<String> {
    crate::timetable::time(&picker.cx, &picker.sale.event, line, stop)
}

pub(crate) fn chooser(picker: &PickerRequest, line: &api::GetInventoryResponse) -> Markup {
    let cx = &picker.cx;
    let option = |(at, stop): (usize, &String)| {
        let name = picker.name(stop);
        (stop.clone(), stop_time(picker, line, at).map_or(name.clone(), |time| format!("{name} · {time}")))
    };
    let options: Vec<(String, String)> = line.stops.iter().enumerate().map(option).collect();
    let ([(first, _), destinations @ ..], [origins @ .., (last, _)]) = (&options[..], &options[..]) else {
        return html! {};
    };
    let ends = chosen_stops(cx, line);
    let minutes = ends.and_then(|(from, to)| line.stop_minutes.get(to)?.checked_sub(*line.stop_minutes.get(from)?));
    html! {
        // All tickets of a basket make the same trip, so the stops can be chosen only before there is a basket.
        @if cx.value("basket").is_empty() {
            form.card action=(picker.url("places", &[])) data-auto-submit {
                (picker.hidden_fields(&STICKY_PARAMS))
                div.columns {
                    (ui::select(cx, "from", cx.t("kinds.from"), origins, first))
                    (ui::select(cx, "to", cx.t("kinds.to"), destinations, last))
                }
                button.button.no-js-only { (cx.t("kinds.show_fares")) }
            }
        }
        @if let Some((from, to)) = ends {
            @if crate::timetable::stop_time(&picker.sale.event, line, from).is_some_and(|it| it.at_ms < confirmed_ms()) {
                (ui::notice(Tone::Warning, cx.t("kinds.departed")))
            }
            p.row {
                (ui::icon("train"))
                b { (picker.name(&line.stops[from])) " → " (picker.name(&line.stops[to])) }
                @if let Some(minutes) = minutes {
                    @let (hours, minutes) = (minutes / 60, minutes % 60);
                    span.muted { (cx.tf("kinds.duration", &[("hours", &hours), ("minutes", &minutes)])) }
                }
            }
        } @else {
            (ui::notice(Tone::Warning, cx.t("kinds.bad_trip")))
        }
    }
}

pub(crate) fn timetable(picker: &PickerRequest, line: &api::GetInventoryResponse) -> Markup {
    let ends = chosen_stops(&picker.cx, line);
    html! {
        @if !line.stops.is_empty() {
            section.card {
                h2 { (picker.cx.t("kinds.timetable")) }
                ol.stops {
                    @for (at, stop) in line.stops.iter().enumerate() {
                        li.aboard[ends.is_some_and(|(from, to)| (from..=to).contains(&at))] {
                            span.grow { (picker.name(stop)) }
                            span { (stop_time(picker, line, at).unwrap_or_default()) }
                        }
                    }
                }
                @if line.stop_times.iter().any(|it| !it.time_zone.is_empty()) {
                    p.small.muted { (picker.cx.t("kinds.local_times")) }
                }
            }
        }
    }
}

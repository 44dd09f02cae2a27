//! A calendar of one month, and the time slots of the chosen day.

use std::collections::BTreeMap;

use jiff::civil::Date;
use onsale_locale::DateStyle;

use super::visit::PickerRequest;
use crate::format::zoned;
use crate::offer::FEW_TICKETS;
use crate::prelude::*;

/// The tickets left, by day at the venue and by start.
type Days = BTreeMap<Date, BTreeMap<u64, u32>>;

/// Returns the calendar, and the start of the slot that the buyer has chosen.
pub(crate) fn calendar(picker: &PickerRequest, inventory: &api::GetInventoryResponse) -> (Markup, Option<u64>) {
    let (cx, now_ms) = (&picker.cx, confirmed_ms());
    let mut days = Days::new();
    for slot in inventory.sections.iter().filter(|slot| slot.starts_ms > 0 && slot.sold_until_ms > now_ms) {
        let date = zoned(slot.starts_ms as i64, picker.zone()).date();
        let day = days.entry(date).or_default();
        *day.entry(slot.starts_ms).or_default() += slot.tickets;
    }
    let requested = cx.value("day").parse::<Date>().ok();
    let requested = requested.and_then(|day| days.get_key_value(&day));
    let first_available = days.iter().find(|(_, slots)| has_tickets(slots));
    let earliest = first_available.or(days.first_key_value());
    let Some((day, slots)) = requested.or(earliest) else {
        let had_slots = inventory.sections.iter().any(|slot| slot.starts_ms > 0);
        return (html! { @if had_slots { (ui::notice(Tone::Info, cx.t("kinds.no_slots"))) } }, None);
    };
    let chosen = cx.value("slot").parse::<u64>().ok();
    let chosen = chosen.filter(|start_ms| slots.contains_key(start_ms));
    let first_ms = slots.keys().next().copied().unwrap_or_default();
    let markup = html! {
        section.card {
            (month(picker, &days, *day))
            h3 id="times" { (cx.tf("kinds.times_on", &[("day", &cx.date(first_ms, picker.zone()))])) }
            div.chips.times {
                @for (start_ms, left) in slots {
                    @let url = picker.url("places", &[("day", &day.to_string()), ("slot", &start_ms.to_string())]);
                    a.chip href={ (url) "#times" } aria-current=[(chosen == Some(*start_ms)).then_some("true")] {
                        @if *left == 0 {
                            s { (cx.time(*start_ms, picker.zone())) }
                            span.sr-only { (cx.t("kinds.unavailable")) }
                        } @else {
                            (cx.time(*start_ms, picker.zone()))
                            @if *left <= FEW_TICKETS { small { (cx.tf("kinds.left", &[("n", left)])) } }
                        }
                    }
                }
            }
        }
    };
    (markup, chosen)
}

fn has_tickets(slots: &BTreeMap<u64, u32>) -> bool {
    slots.values().any(|left| *left > 0)
}

fn month(picker: &PickerRequest, days: &Days, chosen: Date) -> Markup {
    let cx = &picker.cx;
    let (first, last) = (chosen.first_of_month(), chosen.last_of_month());
    let url = |day: &Date| picker.url("places", &[("day", &day.to_string())]);
    // Any Monday to Sunday gives the names of the weekdays.
    let week = (1..=7).map(|day| jiff::civil::date(2024, 1, day));
    let unavailable = cx.t("kinds.unavailable");
    let dates = std::iter::successors(Some(first), |day| day.tomorrow().ok()).take_while(|day| *day <= last);
    html! {
        div.row {
            h2.grow { (cx.day_as(DateStyle::YearMonth, chosen)) }
            @if let Some((day, _)) = days.range(..first).next_back() {
                a.button.quiet href=(url(day)) aria-label=(cx.t("kinds.earlier")) { (ui::icon("left")) }
            }
            @if let Some(day) = days.keys().find(|day| **day > last) {
                a.button.quiet href=(url(day)) aria-label=(cx.t("kinds.later")) { (ui::icon("right")) }
            }
        }
        nav.calendar aria-label=(cx.t("kinds.days")) {
            @for day in week { small aria-hidden="true" { (cx.day_as(DateStyle::Weekday, day)) } }
            @for _ in 0..first.weekday().to_monday_zero_offset() { span {} }
            @for day in dates {
                @if let Some(slots) = days.get(&day) {
                    @let date = cx.date(slots.keys().next().copied().unwrap_or_default(), picker.zone());
                    @let label = if has_tickets(slots) { date } else { format!("{date}, {unavailable}") };
                    a.full[!has_tickets(slots)] href={ (url(&day)) "#times" } aria-label=(label)
                        aria-current=[(day == chosen).then_some("date")] { (day.day()) }
                } @else {
                    span aria-hidden="true" { (day.day()) }
                }
            }
        }
    }
}

//! The default view: a quantity and a price, for which the engine finds the best seats.

use super::choice::Area;
use super::{Form, standing_areas};
use crate::offer::FEW_TICKETS;
use crate::plan::Plan;
use crate::prelude::*;

/// One radio button.
struct Entry<'a> {
    area: Area,
    category: u32,
    section: Option<u32>,
    name: &'a str,
    hint: String,
    tickets: u32,
}

pub fn render(form: &Form<'_>, plan: Option<&Plan>) -> Markup {
    let cx = form.cx;
    let entries = entries(form, plan);
    let max = form.tickets_max();
    // Without a known party size, suggest a pair, or one more ticket for an existing basket.
    let default_party = if cx.has("basket") { 1 } else { 2 };
    let party = form.picker.default_quantity.unwrap_or(default_party);
    let suggested = party.min(form.sale.offer.tickets).clamp(1, max);
    let quantity = form.picker.quantity.unwrap_or(suggested);
    let is_wheelchair = |area| matches!(area, Area::Wheelchair(_));
    let available = entries.iter().filter(|entry| entry.tickets > 0);
    // Preselect the requested area if it has tickets. Otherwise prefer one that matches the wheelchair need, then one
    // with room for the whole party. `false` sorts first.
    let checked = available.min_by_key(|entry| {
        let wanted = form.choice.area;
        (entry.area != wanted, is_wheelchair(entry.area) != is_wheelchair(wanted), entry.tickets < quantity)
    });
    let checked = checked.map(|entry| entry.area);
    html! {
        @if form.picker.quantity.is_some() {
            input type="hidden" name="quantity" value=(quantity);
        } @else {
            div.card { div.row.between {
                b { (cx.t("seats.quantity")) }
                (ui::stepper(cx, "quantity", cx.t("seats.quantity"), quantity, 1..=max))
            } }
        }
        fieldset.choices {
            legend { (if form.sale.is_free() { cx.t("seats.where") } else { cx.t("seats.prices") }) }
            @for entry in &entries {
                label.choice {
                    input type="radio" name="category" value=(entry.area.value()) checked[checked == Some(entry.area)]
                        disabled[entry.tickets == 0] data-category=(entry.category) data-section=[entry.section];
                    span.grow {
                        b {
                            @if is_wheelchair(entry.area) { (ui::icon("wheelchair")) } @else { (form.swatch(entry.category)) }
                            " " (entry.name)
                        }
                        @if entry.tickets == 0 {
                            small { @if is_closed(form, entry) { (cx.t("kinds.not_on_sale")) } @else { (cx.t("seats.sold_out")) } }
                        } @else if !entry.hint.is_empty() {
                            small { (entry.hint) }
                        }
                    }
                    span.price { (form.price(entry.category, entry.section)) }
                }
            }
        }
    }
}

fn is_closed(form: &Form<'_>, entry: &Entry<'_>) -> bool {
    let parts = form.sale.offer.categories[entry.category as usize].sections.iter();
    form.sale.are_closed(parts.filter(|it| entry.section.map_or(it.has_seats, |own| own == it.section)))
}

/// Explains how seats are found, and lets a party agree to sit apart.
pub fn options(form: &Form<'_>) -> Markup {
    let cx = form.cx;
    html! {
        @if form.sale.offer.has_seats {
            div.card {
                p { @if cx.has("basket") { (cx.t("seats.add_hint")) } @else { (cx.t("seats.best_hint")) } }
                (ui::checkbox(cx, "split", cx.t("seats.split")))
            }
        }
    }
}

/// Lists the radio buttons: seated categories, standing areas, then wheelchair places. Seats in the buyer's basket
/// count as available, because a new choice replaces them.
fn entries<'a>(form: &'a Form<'a>, plan: Option<&'a Plan>) -> Vec<Entry<'a>> {
    let (cx, offer) = (form.cx, &form.sale.offer);
    let categories = || (0_u32..).zip(&offer.categories).filter(|(index, _)| form.sells(*index));
    let held = |category: u32| {
        let in_category = |seat: &api::SeatRef| plan.and_then(|plan| plan.category(*seat)) == Some(category);
        form.held().filter(in_category).count() as u32
    };
    let mut entries = Vec::new();
    for (index, category) in categories() {
        let Some(seats) = category.ordinary_seats else {
            continue;
        };
        let tickets = seats + held(index);
        let needs_code = category.prices.is_empty() && !offer.currency.is_empty();
        let hint = match tickets {
            _ if needs_code => cx.t("seats.needs_code").to_owned(),
            ..=FEW_TICKETS => cx.tf("seats.few", &[("n", &tickets)]),
            _ => String::new(),
        };
        let name = form.name(&category.name);
        entries.push(Entry { area: Area::Category(index), category: index, section: None, name, hint, tickets });
    }
    // An event with passes, add-ons or time slots (`has_inventory`) sells its standing areas in another picker. They
    // are listed here only if the quantity is fixed.
    if !offer.has_inventory || form.picker.quantity.is_some() {
        for (category, area) in standing_areas(offer).filter(|(category, _)| form.sells(*category)) {
            let section = area.section;
            let name = form.sale.section_name(section);
            entries.push(Entry {
                area: Area::Standing { section },
                category,
                section: Some(section),
                name: form.name(name.map_or("", String::as_str)),
                hint: cx.t("seats.standing").to_owned(),
                tickets: area.tickets + form.held().filter(|seat| seat.section == section).count() as u32,
            });
        }
    }
    let accessible: Vec<_> = categories().filter(|(_, category)| category.has_accessible).collect();
    entries.extend(accessible.iter().map(|(index, category)| Entry {
        // Name the category only if there is a choice, because companions may have to sit in another one.
        area: Area::Wheelchair((accessible.len() > 1).then_some(*index)),
        category: *index,
        section: None,
        name: cx.t("seats.wheelchair"),
        hint: cx.tf("seats.wheelchair_hint", &[("category", &form.name(&category.name))]),
        tickets: category.accessible_tickets + held(*index),
    }));
    entries
}

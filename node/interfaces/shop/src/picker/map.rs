//! Renders the container and the data of the live seat map, which `static/seat-map.js` draws.

use serde_json::{Map, Value, json};

use super::choice::View;
use super::{Form, Seats, standing_areas};
use crate::assets;
use crate::prelude::*;

/// The keys below `seats` that the scripts use.
const TEXTS: [&str; 12] = [
    "wheelchair",
    "companion",
    "restricted_view",
    "available",
    "unavailable",
    "selected",
    "sold_out",
    "taken",
    "map_hint",
    "offline",
    "sketch",
    "photo",
];

pub fn render(form: &Form<'_>, seats: &Seats) -> Markup {
    let (cx, event_id) = (form.cx, form.picker.event_id);
    let plan_url = format!("/plans/{event_id}/{}", seats.plan.version);
    let seats_url = match form.picker.season {
        Some(_) => format!("/season-seats/{event_id}"),
        None => format!("/seats/{event_id}"),
    };
    let texts = TEXTS.map(|key| (key.to_owned(), Value::from(cx.text(&format!("seats.{key}")))));
    let mut texts = Map::from_iter(texts);
    for (name, key) in [
        ("row", "common.seat.row"),
        ("table", "common.seat.table"),
        ("seat", "common.seat.seat"),
        ("comma", "common.layout.comma"),
    ] {
        texts.insert(name.into(), cx.language().locale().text(key).into());
    }
    // The map has one label for all standing areas without tickets.
    if standing_areas(&form.sale.offer).any(|(_, area)| form.sale.offer.closed_sections.contains(&area.section)) {
        texts["sold_out"] = cx.t("seats.unavailable").into();
    }
    let sold_out: Vec<u32> = standing_areas(&form.sale.offer)
        .filter(|(category, area)| area.tickets == 0 || !form.sells(*category))
        .map(|(_, area)| area.section)
        .collect();
    let data = json!({
        "soldOut": sold_out,
        "plan": plan_url,
        "version": seats.plan.map.version,
        "seats": seats_url,
        "held": form.held().map(|seat| (seat.section, seat.seat)).collect::<Vec<_>>(),
        "tables": seats.plan.tables,
        "names": translated_names(form, &seats.plan.map),
        "photos": photos(form, &seats.plan.map),
        "texts": texts,
    });
    html! {
        @for url in [&plan_url, &seats_url] { link rel="preload" as="fetch" crossorigin href=(url); }
        @for (name, _) in onsale_assets::FILES { link rel="modulepreload" href=(assets::url(name)); }
        p.no-js-only { a href=(form.choice.view_url(View::List, form.picker.url)) { (cx.t("seats.use_list")) } }
        div.map.js-only {
            canvas id="map" tabindex="0" role="application" aria-label=(cx.t("seats.map_label")) aria-busy="true" {}
            div.map-bar {
                p.small id="map-status" role="status" { (cx.t("seats.loading")) }
                button type="button" data-key="-" aria-label=(cx.t("seats.zoom_out")) { (ui::icon("minus")) }
                button type="button" data-key="+" aria-label=(cx.t("seats.zoom_in")) { (ui::icon("plus")) }
                button type="button" data-key="0" aria-label=(cx.t("seats.zoom_fit")) { (ui::icon("undo")) }
            }
        }
        (ui::json_script("application/json", "map-data", &data))
        script type="module" src=(assets::url("seat-map.js")) {}
    }
}

pub fn legend(form: &Form<'_>) -> Markup {
    let (cx, categories) = (form.cx, &form.sale.offer.categories);
    html! {
        ul.card.map-legend.small.js-only {
            @for (index, category) in (0..).zip(categories) {
                @if form.sells(index) && (category.has_seats || category.tickets > 0) {
                    li { (form.swatch(index)) (form.name(&category.name)) " " b { (form.price(index, None)) } }
                }
            }
            li { span.dash {} (cx.t("seats.unavailable")) }
            @if categories.iter().any(|category| category.has_accessible) {
                li { (ui::icon("wheelchair")) (cx.t("seats.wheelchair")) }
            }
        }
    }
}

/// Returns pairs of a name and its translation. The plan's file is the same in every language.
fn translated_names(form: &Form<'_>, map: &api::SeatMap) -> Value {
    let shapes = map.stage.iter().chain(&map.shapes);
    let labels = shapes.map(|shape| shape.label.as_str());
    let sections = map.sections.iter().map(|section| section.name.as_str());
    let names = sections.chain(labels).map(|name| (name, form.name(name))).filter(|(name, local)| name != local);
    let stage = ("Stage", form.cx.t("seats.stage"));
    [stage].into_iter().chain(names).map(|pair| json!(pair)).collect()
}

/// Returns pairs of a section and the uploaded picture whose caption is the section's name.
fn photos(form: &Form<'_>, map: &api::SeatMap) -> Value {
    let listing = &form.sale.event.listing;
    let media = listing.iter().flat_map(|listing| &listing.media);
    let photo = |medium: &api::EventMedium| {
        let caption = medium.caption.trim().to_lowercase();
        let section = map.sections.iter().position(|section| section.name.to_lowercase() == caption)?;
        let path = ui::picture_path(form.picker.event_id, &medium.upload_id);
        Some(json!([section, path]))
    };
    media.filter(|medium| !medium.upload_id.is_empty()).filter_map(photo).collect()
}

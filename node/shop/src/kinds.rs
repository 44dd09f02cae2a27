//! Pickers for all that is not a single seat: standing places, passes, add-ons, time slots, trips, seasons and groups.
//!
//! Each kind narrows the event's sections down, and the buyer then counts tickets in the same form.

mod groups;
mod products;
mod season;
mod slots;
mod trips;
mod visit;

use api::SectionKind;

use self::products::Product;
use self::visit::Visit;
use crate::checkout::{Selection, place};
use crate::prelude::*;

pub fn routes(routes: &mut Routes) {
    routes.get("/e/{event}/places", page);
    routes.post("/e/{event}/places", page);
    routes.get("/e/{event}/season", season::page);
    routes.post("/e/{event}/season", season::page);
}

/// Returns the picker of an event, or `None` if the seat picker suits it.
pub async fn picker(cx: &Context, event_id: u64) -> Result<Option<Response>, Error> {
    let offered = crate::offer::load(cx, event_id).await?;
    let offer = &offered.offer;
    if offer.has_seats && !offer.has_inventory && !offer.has_groups {
        return Ok(None);
    }
    let inventory = visit::inventory(cx, &offered, None).await?;
    let is_plain = !offer.has_groups
        && inventory
            .sections
            .iter()
            .all(|section| section.kind() == SectionKind::Single);
    if has_map(offer, &inventory) && (is_plain || cx.is_post() || cx.has("view")) {
        return Ok(None);
    }
    page(cx.clone()).await.map(Some)
}

/// The sections of slots and legs repeat the same seats, which makes no usable map.
fn has_map(offer: &api::SaleOffer, inventory: &api::GetInventoryResponse) -> bool {
    offer.has_seats
        && inventory.stops.is_empty()
        && inventory
            .sections
            .iter()
            .all(|section| section.starts_ms == 0)
}

async fn page(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    let visit = match Visit::begin(&cx, event_id).await? {
        Ok(visit) => visit,
        Err(elsewhere) => return Ok(Response::redirect(&elsewhere)),
    };
    let mut inventory = visit::inventory(&cx, &visit.offered, None).await?;
    let trip = trips::chosen(&cx, &inventory);
    let (chooser, products) = if inventory.stops.is_empty() {
        let (calendar, slot) = slots::calendar(&visit, &inventory);
        (calendar, products::list(&visit, &inventory, slot))
    } else if let Some(trip) = &trip {
        inventory = visit::inventory(&cx, &visit.offered, Some(trip.clone())).await?;
        let mut products = products::list(&visit, &inventory, None);
        trips::set_fares(&visit, trip, &mut products).await;
        (trips::chooser(&visit, &inventory), products)
    } else {
        (trips::chooser(&visit, &inventory), Vec::new())
    };
    let mut problem = None;
    if cx.is_post() {
        match hold(&visit, &products, trip).await {
            Ok(checkout) => return Ok(Response::redirect(&checkout)),
            Err(error) => problem = Some(cx.recover(error)?),
        }
    }
    let group = groups::explain(&visit, &inventory).await;
    let body = html! {
        (group)
        (chooser)
        @if !products.is_empty() {
            (cx.form(visit.url("places", &[]), html! {
                (visit.hidden(&["from", "to", "day", "slot"]))
                (products::cards(&visit, &products))
                @if has_map(&visit.offered.offer, &inventory) {
                    p { a href=(visit.url("tickets", &[("view", "map")])) { (cx.t("kinds.map_link")) } }
                }
                @if products.iter().any(|product| product.left > 0) || cx.is_post() { (visit.submit()) }
            }))
        }
        (trips::timetable(&visit, &inventory))
    };
    visit.show(cx.t("kinds.title"), problem, body).await
}

async fn hold(
    visit: &Visit,
    products: &[Product],
    trip: Option<api::Trip>,
) -> Result<String, Error> {
    let lines = products::lines(&visit.cx, products)?;
    place(
        &visit.cx,
        Selection {
            lines,
            trip,
            ..visit.selection()
        },
    )
    .await
}

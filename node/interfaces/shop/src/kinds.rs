//! Ticket pickers for everything but single seats: standing areas, passes, add-ons, time slots, trips, seasons and
//! groups.
//!
//! Each kind filters the event's sections, and the buyer then chooses quantities in one shared form, whose quantity
//! fields start with `n.`. A [`PickerRequest`] holds the request's data that all kinds need.

mod add_ons;
mod donation;
mod groups;
mod products;
mod quotes;
mod season;
mod slots;
mod trips;
mod visit;

use api::SectionKind;

pub(crate) use self::groups::{keep_invitation, resume_invitation};
use self::products::Product;
use self::visit::{PickerRequest, Problem};
use crate::checkout::{Selection, limit_code_attempts, place, with_current_prices};
use crate::prelude::*;
use crate::total;

/// The parameters that choose a trip or a time slot.
const CHOICE_PARAMS: [&str; 4] = ["from", "to", "day", "slot"];

pub fn routes(routes: &mut Routes) {
    routes.get("/e/{event}/places", page);
    routes.post("/e/{event}/places", |cx| with_current_prices(cx, page));
    routes.get_and_post("/o/{token}/add-ons", add_ons::page);
    routes.get("/e/{event}/season", season::page);
    routes.post("/e/{event}/season", |cx| with_current_prices(cx, season::page));
    routes.public("^/season-seats/{event}", TtlSecs(1), season::map::seats_file);
    routes.get_and_post("/e/{event}/renew/{code}", season::renewal::page);
}

/// Returns the picker of an event, or `None` if the seat picker suits it.
pub async fn picker(cx: &Context, event_id: u64) -> Result<Option<Response>, Error> {
    let sale = crate::offer::load(cx, event_id).await?;
    let offer = &sale.offer;
    if offer.has_seats && !offer.has_inventory && !offer.has_groups {
        return Ok(None);
    }
    let inventory = visit::inventory(cx, &sale, None).await?;
    let mut kinds = inventory.sections.iter().map(|section| section.kind());
    let is_plain = !offer.has_groups && kinds.all(|kind| kind == SectionKind::Single);
    // The seat picker handles events with only ordinary sections, its own posted form, and an explicit request for the
    // map.
    if has_map(offer, &inventory) && (is_plain || cx.is_post() || cx.has("view")) {
        return Ok(None);
    }
    page(cx.clone()).await.map(Some)
}

/// Returns whether a seat map can be shown. Time slots and a trip's legs repeat the same seats, so they have none.
fn has_map(offer: &api::SaleOffer, inventory: &api::GetInventoryResponse) -> bool {
    let has_slots = inventory.sections.iter().any(|it| it.starts_ms != 0);
    offer.has_seats && inventory.stops.is_empty() && !has_slots
}

/// Shows the picker. When its form is posted, holds the chosen tickets and redirects to the checkout.
async fn page(cx: Context) -> Reply {
    let sale = crate::offer::from_path(&cx).await?;
    if let Some(terms) = &sale.offer.donation {
        return Box::pin(donation::page(&cx, &sale, terms)).await;
    }
    let event_id = sale.event.event_id;
    let mut picker = match PickerRequest::load(&cx, event_id).await? {
        Ok(picker) => picker,
        Err(path) => return Ok(Response::redirect(&path)),
    };
    picker.sale = crate::checkout::on_sale(&cx, Arc::clone(&picker.sale)).await?;
    picker.is_open &= !picker.sale.is_closed_to_viewer() && !crate::members::join::is_over(&picker.sale);
    // The "apply" button submits a promo code. Reload the page with the buyer's choices, without holding tickets.
    if cx.is_post() && cx.has("apply") {
        let fields = cx.fields().iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let params =
            fields.filter(|(name, _)| name.starts_with("n.") || CHOICE_PARAMS.contains(name) || *name == "wheelchair");
        return Ok(Response::redirect(&picker.url("places", &Vec::from_iter(params))));
    }
    // List the products of the chosen time slot or trip.
    let mut inventory = visit::inventory(&cx, &picker.sale, None).await?;
    let trip = trips::chosen(&cx, &inventory);
    let (chooser, mut products) = if inventory.stops.is_empty() {
        let (calendar, slot) = slots::calendar(&picker, &inventory);
        (calendar, products::list(&picker, &inventory, slot))
    } else if let Some(trip) = &trip {
        inventory = visit::inventory(&cx, &picker.sale, Some(trip.clone())).await?;
        let mut products = products::list(&picker, &inventory, None);
        quotes::set_fares(&picker, trip, &mut products).await;
        (trips::chooser(&picker, &inventory), products)
    } else {
        (trips::chooser(&picker, &inventory), Vec::new())
    };
    // A promo code can add ticket types, and a group invitation can remove some.
    let codes = picker.codes().len();
    let unlock = async {
        let result = quotes::unlock(&picker, trip.clone(), &mut products).await;
        if let Err(error) = &result
            && picker.accept_other_code(error).await?
        {
            return Ok(false);
        }
        result
    };
    let (has_code, mut problem) = match limit_code_attempts(&cx, codes, Box::pin(unlock)).await {
        Ok(is_accepted) => (is_accepted, None),
        Err(error) if total::is_requested(&cx) => {
            return total::reply(&cx, &picker.sale, Err(error)).await;
        }
        Err(error) => (false, Some(picker.problem(error, None)?)),
    };
    groups::restrict(&cx, &inventory, &mut products);
    let has_products = !products.is_empty() && !crate::members::join::is_over(&picker.sale);
    products.retain(|product| !product.prices.is_empty());
    if total::is_requested(&cx) {
        let selection =
            products::lines(&cx, &products).map(|lines| Selection { lines, trip, ..picker.selection(None) });
        return total::reply(&cx, &picker.sale, selection).await;
    }
    if cx.is_post() && problem.is_none() {
        let shown_total = total::shown(&cx).or_else(|| products::shown_total(&cx));
        match hold(&picker, &products, trip, shown_total).await {
            Ok(checkout) => return Ok(Response::redirect(&checkout)),
            Err(error) => problem = Some(picker.problem(error, shown_total)?),
        }
    }
    // Nothing was held, so render the page, with the problem if there is one.
    let group = groups::explain(&picker, &inventory).await;
    let links = links(&picker, &inventory).await;
    let replaces = cx.value("basket").is_empty() && !crate::checkout::held_seats(&cx, event_id).await.is_empty();
    let body = html! {
        @if replaces { (ui::notice(Tone::Info, cx.t("seats.replaces"))) }
        @if has_code && problem.is_none() { (ui::notice(Tone::Success, cx.t("kinds.code_accepted"))) }
        @if picker.code_kind == visit::CodeKind::Payment { (ui::notice(Tone::Success, cx.t("gift_card.accepted"))) }
        @if picker.code_kind == visit::CodeKind::Referral { (ui::notice(Tone::Info, cx.tf("referral.noted", &[("code", &cx.value("code"))]))) }
        @if let Some(terms) = &picker.sale.offer.goods { p { (cx.name(&picker.sale.event, &terms.instructions)) } }
        (group)
        @if cx.value("group").is_empty() { (links) }
        (chooser)
        @if has_products { (form(&picker, &products, problem.as_ref())) }
        (trips::timetable(&picker, &inventory))
    };
    let header = ui::event_header(&cx, &picker.sale.event);
    let header = html! { (header) (crate::members::notices(&cx, &picker.sale)) };
    let is_sold_out = picker.is_open && picker.sale.offer.tickets == 0 && inventory.stops.is_empty();
    let title = if is_sold_out && products.iter().map(|product| product.left).max() == Some(0) {
        "seats.none_left"
    } else if picker.sale.offer.goods.is_some() {
        "goods.choose"
    } else if picker.sale.offer.sells_gift_cards {
        "gift_card.choose"
    } else if picker.sale.offer.membership.is_some() {
        "members.choose"
    } else {
        "kinds.title"
    };
    picker.show(header, cx.t(title), problem, body).await
}

fn form(picker: &PickerRequest, products: &[Product], problem: Option<&Problem>) -> Markup {
    let (cx, offer) = (&picker.cx, &picker.sale.offer);
    let order_fee = products
        .iter()
        .flat_map(|product| &product.prices)
        .filter(|price| price.total != Some(0))
        .map(|price| price.order_fees)
        .max();
    let total = html! {
        (ui::running_total(cx, picker.tickets_max, true))
        script type="module" src=(crate::assets::url("kinds.js")) {}
    };
    let body = html! {
        (picker.hidden_fields(&CHOICE_PARAMS))
        @if products.is_empty() {
            p { @if offer.takes_codes { (cx.t("kinds.code_required")) } @else { (cx.t("seats.none_left")) } }
        }
        (products::cards(picker, products))
        @if let Some(fee) = order_fee {
            p.small.muted {
                (cx.t("offer.all_in"))
                @if fee > 0 { " " (cx.tf("offer.order_fee", &[("fee", &picker.money(fee))])) }
            }
        }
        (picker.code_field(products.is_empty()))
        @if products.iter().any(|product| product.left > 0) || cx.is_post() { (picker.submit_bar(problem, total)) }
    };
    cx.form(picker.url("places", &[]), body)
}

async fn links(picker: &PickerRequest, inventory: &api::GetInventoryResponse) -> Markup {
    let (cx, offer) = (&picker.cx, &picker.sale.offer);
    let has_resale = crate::offer::has_resale_offers(cx, picker.event_id(), TtlSecs(5)).await;
    let can_wait = offer.goods.is_none()
        && offer.tickets == 0
        && offer.next_batch_ms == 0
        && picker.sale.event.waiting_room.is_none();
    let has_map = has_map(offer, inventory) && offer.tickets > 0;
    html! {
        @if can_wait || has_map || has_resale {
            div.row {
                @if can_wait { a.button.primary href=(picker.url("waitlist", &[])) { (cx.t("seats.waitlist")) } }
                @if has_map { a.button href=(picker.url("tickets", &[("view", "map")])) { (cx.t("kinds.map_link")) } }
                @if has_resale { a.button href=(picker.url("resale", &[])) { (cx.t("seats.resale")) } }
            }
        }
    }
}

async fn hold(
    picker: &PickerRequest,
    products: &[Product],
    trip: Option<api::Trip>,
    shown_total: Option<i64>,
) -> Result<String, Error> {
    let lines = products::lines(&picker.cx, products)?;
    let by_type = lines.iter().flat_map(|line| &line.tickets);
    let tickets: i64 = by_type.map(|it| i64::from(it.count)).sum();
    let total_max = shown_total.map(|shown| shown.saturating_add(total::rounding_tolerance(tickets)));
    let selection = Selection { lines, trip, ..picker.selection(total_max) };
    place(&picker.cx, selection).await.map_err(|error| products::explain_shortage(&picker.cx, products, error))
}

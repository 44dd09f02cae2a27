//! Offers the add-ons that the tickets of a paid order allow. They are paid at the checkout, as an order of their own.

use std::collections::BTreeSet;

use super::products::{self, Product};
use super::visit::{self, PickerRequest};
use crate::checkout::place_add_ons;
use crate::order_link::Order;
use crate::prelude::*;
use crate::timetable::at_ticket_time;

pub async fn page(cx: Context) -> Reply {
    let order = Order::open(&cx).await?;
    let sale = crate::offer::load(&cx, order.link.event_id).await?;
    // Of the add-ons with a time slot, those on the day of the visit are offered first.
    let visit_ms = at_ticket_time(&sale.event, &order.tickets).starts_at_ms;
    let zone = sale.event.time_zone.clone();
    let day_of = |at_ms: u64| crate::format::zoned(at_ms as i64, &zone).date();
    let day = cx.value("day").parse().unwrap_or(day_of(visit_ms as u64));
    let sale = crate::offer::on_day(&cx, sale, Some(day)).await?;
    let sale = crate::checkout::on_sale(&cx, sale).await?;
    let inventory = visit::inventory(&cx, &sale, None).await?;
    let mut picker = PickerRequest {
        code_kind: visit::CodeKind::Promo,
        cx: cx.clone(),
        is_open: sale.event.phase() == api::EventPhase::Open && !sale.event.cancelled,
        sale,
        plan: None,
        tickets_max: 0,
    };
    let allowed = |product: &Product| order.details.add_ons_allowed.get(product.sections.first()?).copied();
    let add_ons = inventory.sections.iter().filter(|it| it.kind() == api::SectionKind::Addition);
    let starts = BTreeSet::from_iter(add_ons.map(|it| it.starts_ms)).into_iter();
    let (starts, mut other_days): (Vec<u64>, Vec<u64>) = starts.partition(|it| *it == 0 || day_of(*it) == day);
    other_days.dedup_by_key(|it| day_of(*it));
    // List each add-on once, if the order allows it.
    let mut products =
        Vec::from_iter(starts.into_iter().flat_map(|at_ms| products::list(&picker, &inventory, Some(at_ms))));
    let mut seen = BTreeSet::new();
    products.retain(|it| allowed(it).is_some() && !it.prices.is_empty() && seen.insert(it.sections.clone()));
    let mut problem = None;
    if cx.is_post() && !products.is_empty() {
        match Box::pin(hold(&picker, &order, &products)).await {
            Ok(checkout) => return Ok(Response::redirect(&checkout)),
            Err(error) => problem = Some(picker.problem(error, None)?),
        }
    }
    let mut cards = Vec::new();
    for product in &products {
        picker.tickets_max = allowed(product).unwrap_or(0);
        cards.push(products::cards(&picker, std::slice::from_ref(product)));
    }
    let body = html! {
        @if !other_days.is_empty() {
            div.chips { @for at_ms in other_days { a.chip href={ "?day=" (day_of(at_ms).to_string()) } { (cx.date(at_ms as i64, &zone)) } } }
        }
        @if products.is_empty() {
            (ui::notice(Tone::Info, cx.t("kinds.later_none")))
        } @else {
            p.muted { (cx.tf("kinds.later_hint", &[("number", &order.order.number)])) }
            (cx.form(cx.path(), html! {
                (picker.hidden_fields(&["day"]))
                @for card in cards { (card) }
                p.small.muted { (cx.t("offer.all_in")) }
                (picker.submit_bar(problem.as_ref(), html! {}))
            }))
        }
        (ui::back_link(&cx.url(order.link.path(&cx)), cx.t("after.back")))
    };
    let header = ui::event_header(&cx, &picker.sale.event);
    picker.show(header, cx.t("kinds.buy_add_ons"), problem, body).await
}

async fn hold(picker: &PickerRequest, order: &Order, products: &[Product]) -> Result<String, Error> {
    let cx = &picker.cx;
    let placed = place_add_ons(cx, order, products::lines(cx, products)?).await;
    placed.map_err(|error| match error {
        Error::Refused(refusal) if refusal.is("ADDITION_ALONE") => cx.invalid("kinds.later_too_many"),
        error => products::explain_shortage(cx, products, error),
    })
}

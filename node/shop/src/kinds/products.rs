//! Turns sections into things to buy, shows a stepper for each ticket type, and reads the steppers as hold lines.

use std::collections::BTreeSet;

use api::SectionKind;
use api::hold_line::Line;

use super::visit::{Visit, count};
use crate::prelude::*;

/// Up to this number, the page says how many tickets are left.
pub const FEW: u32 = 10;
/// The limit of the API. A category with more sections is searched as a whole.
const LISTED_SECTIONS_MAX: usize = 100;

/// A standing section, or the seats of one category in some sections.
#[derive(Default)]
pub struct Product {
    /// Names the form's fields, and does not depend on availability.
    key: String,
    name: String,
    note: String,
    is_seated: bool,
    is_add_on: bool,
    is_on_sale: bool,
    next_batch_ms: u64,
    pub category: u32,
    pub sections: Vec<u32>,
    pub left: u32,
    /// Each ticket type with its all-in price, if that is known.
    pub prices: Vec<(String, Option<i64>)>,
}

impl Product {
    fn field(&self, ticket_type: &str) -> String {
        format!("n.{}.{ticket_type}", self.key)
    }
}

/// Lists the sections of one time slot, then those that have no slot, then the add-ons.
pub fn list(
    visit: &Visit,
    inventory: &api::GetInventoryResponse,
    slot_ms: Option<u64>,
) -> Vec<Product> {
    let (map, offer) = (&visit.plan.map, &visit.offered.offer);
    let mut stocks = inventory.sections.clone();
    if stocks.is_empty() {
        let unrestricted = |section| api::SectionOffer {
            section,
            tickets: u32::MAX,
            is_on_sale: true,
            ..Default::default()
        };
        stocks.extend((0..map.sections.len() as u32).map(unrestricted));
    }
    stocks.retain(|stock| stock.starts_ms == 0 || Some(stock.starts_ms) == slot_ms);
    stocks.sort_by_key(|stock| (stock.kind() == SectionKind::Addition, stock.starts_ms == 0));
    let mut products: Vec<Product> = Vec::new();
    for stock in &stocks {
        let Some(section) = map.sections.get(stock.section as usize) else {
            continue;
        };
        let is_seated = !section.rows.is_empty();
        let seats = section
            .rows
            .iter()
            .flat_map(|row| &row.seats)
            .map(|seat| seat.category);
        let categories: BTreeSet<u32> = seats
            .chain((!is_seated).then_some(section.category))
            .collect();
        for &category in &categories {
            let Some(sold) = offer.categories.get(category as usize) else {
                continue;
            };
            let is_leg = stock.kind() == SectionKind::Leg;
            let is_ordinary =
                matches!(stock.kind(), SectionKind::Single | SectionKind::Unspecified)
                    && stock.starts_ms == 0
                    && sold.prices.iter().all(|price| price.sections.is_empty());
            let own_name = visit.name(plain_name(&section.name, stock));
            let (key, name) = if is_seated && (is_leg || is_ordinary) {
                (format!("c{category}"), visit.name(&sold.name))
            } else if categories.len() > 1 {
                (
                    format!("{}c{category}", stock.section),
                    format!("{own_name} · {}", visit.name(&sold.name)),
                )
            } else {
                (stock.section.to_string(), own_name)
            };
            let at = products
                .iter()
                .position(|known| known.key == key)
                .unwrap_or(products.len());
            if at == products.len() {
                products.push(Product {
                    key,
                    name,
                    note: note(visit, section, stock),
                    is_seated,
                    is_add_on: stock.kind() == SectionKind::Addition,
                    category,
                    prices: prices(offer, sold, stock.section),
                    ..Product::default()
                });
            }
            let product = &mut products[at];
            product.sections.push(stock.section);
            product.left = product.left.saturating_add(stock.tickets).min(sold.tickets);
            product.is_on_sale |= stock.is_on_sale;
            product.next_batch_ms = [product.next_batch_ms, stock.next_batch_ms]
                .into_iter()
                .filter(|at_ms| *at_ms > 0)
                .min()
                .unwrap_or(0);
        }
    }
    products.retain(|product| !product.prices.is_empty());
    products
}

/// Leaves out the date of a slot and the stops of a leg, which plans append to a section's name.
fn plain_name<'a>(name: &'a str, stock: &api::SectionOffer) -> &'a str {
    let plain = if stock.kind() == SectionKind::Leg {
        name.rsplit_once(" (").map(|(coach, _)| coach)
    } else if stock.starts_ms > 0 {
        let parts: Vec<&str> = name.rsplitn(3, ' ').collect();
        parts.get(2).copied().filter(|_| {
            parts[..2]
                .iter()
                .all(|part| part.starts_with(char::is_numeric))
        })
    } else {
        None
    };
    plain.unwrap_or(name)
}

fn prices(
    offer: &api::SaleOffer,
    category: &api::CategoryOffer,
    section: u32,
) -> Vec<(String, Option<i64>)> {
    if offer.currency.is_empty() {
        return vec![(String::new(), None)];
    }
    let price = |price: &api::AllInPrice| {
        let own = price.sections.iter().find(|own| own.section == section);
        (
            price.ticket_type.clone(),
            Some(own.map_or(price.total, |own| own.total)),
        )
    };
    let mut prices: Vec<_> = category.prices.iter().map(price).collect();
    // Camping that costs the same for everybody needs only one stepper.
    if category.add_on && prices.iter().all(|(_, total)| *total == prices[0].1) {
        prices.truncate(1);
    }
    prices
}

fn note(visit: &Visit, section: &api::Section, stock: &api::SectionOffer) -> String {
    let cx = &visit.cx;
    let related = stock
        .related
        .iter()
        .filter_map(|index| visit.plan.map.sections.get(*index as usize));
    let names =
        Vec::from_iter(related.map(|related| visit.name(&related.name))).join(cx.t("kinds.comma"));
    match stock.kind() {
        SectionKind::Pass => cx.tf("kinds.includes", &[("names", &names)]),
        SectionKind::Addition if names.is_empty() => cx.t("kinds.with_any").into(),
        SectionKind::Addition => cx.tf("kinds.with", &[("names", &names)]),
        SectionKind::Tables => {
            let sizes: BTreeSet<usize> = section.rows.iter().map(|row| row.seats.len()).collect();
            let sizes = Vec::from_iter(sizes.iter().map(usize::to_string)).join(" / ");
            cx.tf("kinds.tables", &[("sizes", &sizes)])
        }
        _ if stock.starts_ms > 0 => cx.date_time(stock.starts_ms, visit.zone()),
        _ if section.rows.is_empty() => String::new(),
        _ => cx.t("kinds.best_seats").into(),
    }
}

pub fn cards(visit: &Visit, products: &[Product]) -> Markup {
    let cx = &visit.cx;
    html! {
        @for product in products {
            section.card.product {
                div {
                    @if product.is_add_on { p.eyebrow { (cx.t("kinds.add_on")) } }
                    div.row.between { h2 { (product.name) } (badge(visit, product)) }
                    @if !product.note.is_empty() { p.small.muted { (product.note) } }
                }
                ul.list {
                    @for (at, (ticket_type, price)) in product.prices.iter().enumerate() {
                        @let (field, type_name) = (product.field(ticket_type), visit.type_name(ticket_type));
                        li {
                            div.grow {
                                @if product.prices.len() > 1 || price.is_none() { div { (type_name) } }
                                @if let Some(price) = price { div.price { (visit.money(*price)) } }
                                @else { div.small.muted { (cx.t("kinds.price_later")) } }
                            }
                            @if product.left > 0 || cx.number(&field).is_some_and(|asked| asked > 0) {
                                @let preset = u32::from(products.len() == 1 && at == 0);
                                (ui::stepper(cx, &field, &format!("{}, {type_name}", product.name), preset, 0, product.left.min(visit.tickets_max)))
                            }
                        }
                    }
                }
            }
        }
        @if visit.offered.offer.categories.iter().any(|category| category.has_accessible) {
            (ui::checkbox(cx, "wheelchair", cx.t("kinds.wheelchair")))
        }
    }
}

fn badge(visit: &Visit, product: &Product) -> Markup {
    let cx = &visit.cx;
    match product.left {
        0 if product.next_batch_ms > 0 => {
            let time = cx.date_time(product.next_batch_ms, visit.zone());
            ui::badge(Tone::Info, cx.tf("kinds.on_sale_from", &[("time", &time)]))
        }
        0 if product.is_on_sale => ui::badge(Tone::Danger, cx.t("kinds.sold_out")),
        0 => ui::badge(Tone::Info, cx.t("kinds.not_on_sale")),
        1..=FEW => ui::badge(Tone::Warning, cx.tf("kinds.left", &[("n", &product.left)])),
        _ => html! {},
    }
}

/// Reads the posted steppers. The engine decides what is available, so nothing that the buyer asked for is dropped.
pub fn lines(cx: &Context, products: &[Product]) -> Result<Vec<api::HoldLine>, Error> {
    let (mut lines, mut known) = (Vec::new(), BTreeSet::new());
    for product in products {
        let mut tickets = Vec::new();
        for (ticket_type, _) in &product.prices {
            let field = product.field(ticket_type);
            tickets.push(api::TicketCount {
                ticket_type: ticket_type.clone(),
                count: count(cx, &field)?,
            });
            known.insert(field);
        }
        let quantity: u32 = tickets.iter().map(|tickets| tickets.count).sum();
        if quantity == 0 {
            continue;
        }
        tickets.retain(|tickets| tickets.count > 0 && !tickets.ticket_type.is_empty());
        let line = if product.is_seated {
            let is_listed = product.sections.len() <= LISTED_SECTIONS_MAX;
            Line::BestAvailable(api::BestAvailable {
                quantity,
                category: Some(product.category),
                sections: if is_listed {
                    product.sections.clone()
                } else {
                    Vec::new()
                },
                accessible: cx.has("wheelchair"),
                allow_split: true,
                or_cheaper: false,
            })
        } else {
            Line::GeneralAdmission(api::GeneralAdmission {
                section: product.sections[0],
                quantity,
            })
        };
        lines.push(api::HoldLine {
            line: Some(line),
            tickets,
        });
    }
    let mut asked = cx
        .fields()
        .iter()
        .filter(|(field, value)| field.starts_with("n.") && !matches!(value.trim(), "" | "0"));
    if asked.any(|(field, _)| !known.contains(field)) {
        return Err(Error::Invalid(cx.t("kinds.withdrawn").into()));
    }
    if lines.is_empty() {
        return Err(Error::Invalid(cx.t("kinds.none_chosen").into()));
    }
    Ok(lines)
}

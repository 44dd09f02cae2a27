//! Groups sections into products, renders a quantity stepper for each ticket type, and parses the steppers into hold
//! lines.
//!
//! A `stock` is one section's availability, and a `part` is the share of a section in one price category. A *leg* is a
//! coach between two consecutive stops, and an *addition* is an add-on such as parking. `starts_ms` is 0 for a section
//! without a time slot.

use std::collections::{BTreeMap, BTreeSet};

use api::SectionKind;
use api::hold_line::Line;

use super::visit::{PickerRequest, count};
use crate::offer::FEW_TICKETS;
use crate::prelude::*;

/// The limit of the API. A category with more sections is searched as a whole.
const LISTED_SECTIONS_MAX: usize = 100;

/// A standing section, or the seats of one category in some sections.
#[derive(Default)]
pub struct Product {
    /// Names the form's fields, and does not depend on availability.
    key: String,
    name: String,
    note: String,
    validity: Option<String>,
    is_seated: bool,
    pub is_add_on: bool,
    is_on_sale: bool,
    /// Whether a quantity may be preselected. It is false for products sold alongside time slots, such as an annual
    /// pass.
    can_be_preset: bool,
    next_batch_ms: u64,
    /// The seats of each table, if all tables have the same number.
    table_size: Option<usize>,
    pub category: u32,
    pub sections: Vec<u32>,
    pub left: u32,
    pub prices: Vec<Price>,
}

pub struct Price {
    pub ticket_type: String,
    pub name: String,
    pub total: Option<i64>,
    /// The part of it that an order pays only once.
    pub order_fees: i64,
}

impl Product {
    fn field(&self, ticket_type: &str) -> String {
        format!("n.{}.{ticket_type}", self.key)
    }
}

/// Lists the sections of one time slot, then those that have no slot, then the add-ons.
pub fn list(picker: &PickerRequest, inventory: &api::GetInventoryResponse, slot_ms: Option<u64>) -> Vec<Product> {
    let offer = &picker.sale.offer;
    let mut parts: BTreeMap<u32, Vec<_>> = BTreeMap::new();
    for (category, listed) in (0_u32..).zip(&offer.categories) {
        for part in &listed.sections {
            let section_parts = parts.entry(part.section).or_default();
            section_parts.push((category, listed, part));
        }
    }
    let mut stocks = inventory.sections.clone();
    // An event without inventory rules lists no sections, so only its categories limit the tickets.
    if stocks.is_empty() {
        let unrestricted = |section| api::SectionOffer {
            section,
            tickets: u32::MAX,
            is_on_sale: !offer.closed_sections.contains(&section),
            ..Default::default()
        };
        stocks.extend(parts.keys().copied().map(unrestricted));
    }
    let has_slots = stocks.iter().any(|stock| stock.starts_ms > 0);
    stocks.retain(|stock| stock.starts_ms == 0 || Some(stock.starts_ms) == slot_ms);
    stocks.sort_by_key(|stock| (stock.kind() == SectionKind::Addition, stock.starts_ms == 0));
    let mut products: Vec<Product> = Vec::new();
    for stock in &stocks {
        let name = picker.sale.section_name(stock.section);
        let Some((section_name, categories)) = name.zip(parts.get(&stock.section)) else {
            continue;
        };
        for &(category, listed, part) in categories {
            let is_seated = part.has_seats;
            let is_leg = stock.kind() == SectionKind::Leg;
            let is_ordinary = matches!(stock.kind(), SectionKind::Single | SectionKind::Unspecified)
                && stock.starts_ms == 0
                && listed.prices.iter().all(|price| price.sections.is_empty());
            let own_name = picker.name(product_name(section_name, stock));
            // Sections with the same key merge into one product. Interchangeable seats merge by category, and any other
            // section stays separate.
            let (key, name) = if is_seated && (is_leg || is_ordinary) {
                (format!("c{category}"), picker.name(&listed.name))
            } else if categories.len() > 1 {
                let name = format!("{own_name} · {}", picker.name(&listed.name));
                (format!("{}c{category}", stock.section), name)
            } else {
                (stock.section.to_string(), own_name)
            };
            let existing = products.iter().position(|it| it.key == key);
            let at = existing.unwrap_or(products.len());
            if existing.is_none() {
                let sizes = table_sizes(picker, stock);
                products.push(Product {
                    key,
                    name,
                    note: note(picker, stock, &inventory.sections, is_seated),
                    validity: validity(picker, stock, &stocks),
                    table_size: sizes.first().copied().filter(|_| sizes.len() == 1),
                    is_seated,
                    can_be_preset: (!has_slots || stock.starts_ms > 0) && stock.kind() != SectionKind::Addition,
                    is_add_on: stock.kind() == SectionKind::Addition,
                    category,
                    prices: prices(picker, listed, stock.section),
                    ..Product::default()
                });
            }
            let product = &mut products[at];
            product.sections.push(stock.section);
            let left = if is_leg { stock.tickets } else { stock.tickets.min(part.tickets) };
            product.left = product.left.saturating_add(left).min(listed.tickets);
            product.is_on_sale |= stock.is_on_sale;
            // Keep the earliest time at which more tickets go on sale. Zero means that none will.
            let batches = [product.next_batch_ms, stock.next_batch_ms].into_iter();
            product.next_batch_ms = batches.filter(|at_ms| *at_ms > 0).min().unwrap_or(0);
        }
    }
    products
}

fn product_name<'a>(section_name: &'a str, stock: &'a api::SectionOffer) -> &'a str {
    if stock.product_name.is_empty() { section_name } else { &stock.product_name }
}

/// Says when a product admits, if the event's products differ in that.
fn validity(picker: &PickerRequest, stock: &api::SectionOffer, all: &[api::SectionOffer]) -> Option<String> {
    let period = |it: &api::SectionOffer| (it.valid_from_ms, it.valid_until_ms);
    let (from_ms, until_ms) = period(stock);
    if stock.starts_ms > 0 || from_ms == 0 || all.iter().all(|it| period(it) == period(stock)) {
        return None;
    }
    let (cx, zone) = (&picker.cx, picker.zone());
    let start = cx.date_time(from_ms, zone);
    Some(match until_ms.saturating_sub(from_ms) {
        0 => start,
        1..86_400_000 => format!("{start} – {}", cx.time(until_ms, zone)),
        _ => format!("{start} – {}", cx.date_time(until_ms, zone)),
    })
}

fn prices(picker: &PickerRequest, category: &api::CategoryOffer, section: u32) -> Vec<Price> {
    let price = |price: &api::AllInPrice| {
        let own = price.sections.iter().find(|own| own.section == section);
        Price {
            ticket_type: price.ticket_type.clone(),
            name: picker.type_name(&price.ticket_type),
            total: Some(own.map_or(price.total, |own| own.total)),
            order_fees: price.order_fees,
        }
    };
    let mut prices: Vec<_> = category.prices.iter().map(price).collect();
    // An add-on that costs the same for every ticket type needs only one stepper.
    if category.add_on && prices.iter().all(|price| price.total == prices[0].total) {
        prices.truncate(1);
    }
    prices
}

fn table_sizes(picker: &PickerRequest, stock: &api::SectionOffer) -> BTreeSet<usize> {
    let plan = picker.plan.iter().filter(|_| stock.kind() == SectionKind::Tables);
    plan.flat_map(|plan| plan.rows(stock.section)).map(|(_, row)| row.seats.len()).collect()
}

fn note(picker: &PickerRequest, stock: &api::SectionOffer, all: &[api::SectionOffer], is_seated: bool) -> String {
    let cx = &picker.cx;
    // For an add-on, all slots of a product count as one name.
    let slots = all.iter().filter(|it| it.starts_ms > 0 && stock.kind() == SectionKind::Addition);
    let mut names = Vec::new();
    for section in &stock.related {
        let Some(name) = picker.sale.section_name(*section) else {
            continue;
        };
        let slot = slots.clone().find(|it| it.section == *section);
        let name = picker.name(slot.map_or(name.as_str(), |it| product_name(name, it)));
        if !names.contains(&name) {
            names.push(name);
        }
    }
    let names = names.join(cx.t("kinds.comma"));
    match stock.kind() {
        SectionKind::Pass => cx.tf("kinds.includes", &[("names", &names)]),
        SectionKind::Addition if names.is_empty() => cx.t("kinds.with_any").into(),
        SectionKind::Addition => cx.tf("kinds.with", &[("names", &names)]),
        SectionKind::Tables if picker.plan.is_none() => cx.t("kinds.whole_tables").into(),
        SectionKind::Tables => {
            let sizes = Vec::from_iter(table_sizes(picker, stock).iter().map(usize::to_string)).join(" / ");
            cx.tf("kinds.tables", &[("sizes", &sizes)])
        }
        _ if stock.starts_ms > 0 => cx.date_time(stock.starts_ms, picker.zone()),
        _ if !is_seated => String::new(),
        _ => cx.t("kinds.best_seats").into(),
    }
}

pub fn cards(picker: &PickerRequest, products: &[Product]) -> Markup {
    let cx = &picker.cx;
    html! {
        @for product in products {
            section.card.product data-table=[product.table_size.filter(|_| product.prices.len() == 1)] {
                div {
                    @if product.is_add_on { p.eyebrow { (cx.t("kinds.add_on")) } }
                    div.row.between { h2 { (product.name) } (badge(picker, product)) }
                    @if let Some(validity) = &product.validity { p.small { (validity) } }
                    @if !product.note.is_empty() { p.small.muted { (product.note) } }
                }
                ul.list {
                    @for (at, price) in product.prices.iter().enumerate() {
                        // If there is only one product, preselect one ticket or table of its first type.
                        @let preset = if products.len() == 1 && at == 0 && product.can_be_preset { product.table_size.unwrap_or(1) } else { 0 };
                        (row(picker, product, price, preset as u32))
                    }
                }
            }
        }
        @if products.iter().any(|it| !it.is_add_on) && picker.sale.offer.categories.iter().any(|category| category.has_accessible) {
            (ui::checkbox(cx, "wheelchair", cx.t("kinds.wheelchair")))
        }
    }
}

fn row(picker: &PickerRequest, product: &Product, price: &Price, preset: u32) -> Markup {
    let (cx, field) = (&picker.cx, product.field(&price.ticket_type));
    let label = format!("{}, {}", product.name, price.name);
    html! {
        li {
            div.grow {
                @if product.prices.len() > 1 || (!product.is_add_on && picker.sale.offer.goods.is_none()) { div { (price.name) } }
                @if let Some(total) = price.total {
                    div.price { @if total == 0 { (cx.t("offer.free")) } @else { (picker.money(total)) } }
                    input type="hidden" name={ "shown." (field) } value={ (total) ":" (price.order_fees) };
                } @else {
                    div.small.muted { (cx.t("kinds.price_later")) }
                }
            }
            @if product.left > 0 || cx.number(&field).is_some_and(|requested| requested > 0) {
                (ui::stepper(cx, &field, &label, preset, 0..=product.left.min(picker.tickets_max)))
            }
        }
    }
}

fn badge(picker: &PickerRequest, product: &Product) -> Markup {
    let cx = &picker.cx;
    match product.left {
        0 if product.next_batch_ms > 0 => {
            let time = cx.date_time(product.next_batch_ms, picker.zone());
            ui::badge(Tone::Info, cx.tf("kinds.on_sale_from", &[("time", &time)]))
        }
        0 if product.is_on_sale => ui::badge(Tone::Danger, cx.t("kinds.sold_out")),
        0 => ui::badge(Tone::Info, cx.t("kinds.not_on_sale")),
        1..=FEW_TICKETS => ui::badge(Tone::Warning, cx.tf("kinds.left", &[("n", &product.left)])),
        _ => html! {},
    }
}

/// Reads the posted steppers. The engine decides what is available, so nothing that the buyer asked for is dropped.
pub fn lines(cx: &Context, products: &[Product]) -> Result<Vec<api::HoldLine>, Error> {
    let (mut lines, mut valid_fields) = (Vec::new(), BTreeSet::new());
    for product in products {
        let mut tickets = Vec::new();
        for Price { ticket_type, .. } in &product.prices {
            let field = product.field(ticket_type);
            tickets.push(api::TicketCount {
                ticket_type: ticket_type.clone(),
                count: count(cx, &field)?,
                amount: None,
            });
            valid_fields.insert(field);
        }
        let quantity: u32 = tickets.iter().map(|tickets| tickets.count).sum();
        if quantity == 0 {
            continue;
        }
        tickets.retain(|tickets| tickets.count > 0);
        let line = if product.is_seated {
            let is_listed = product.sections.len() <= LISTED_SECTIONS_MAX;
            Line::BestAvailable(api::BestAvailable {
                quantity,
                category: Some(product.category),
                sections: if is_listed { product.sections.clone() } else { Vec::new() },
                accessible: cx.has("wheelchair"),
                allow_split: true,
                or_cheaper: false,
            })
        } else {
            Line::GeneralAdmission(api::GeneralAdmission { section: product.sections[0], quantity })
        };
        lines.push(api::HoldLine { line: Some(line), tickets });
    }
    let mut requested =
        cx.fields().iter().filter(|(field, value)| field.starts_with("n.") && !matches!(value.trim(), "" | "0"));
    if requested.any(|(field, _)| !valid_fields.contains(field)) {
        return Err(cx.invalid("kinds.withdrawn"));
    }
    if lines.is_empty() {
        return Err(cx.invalid("kinds.none_chosen"));
    }
    Ok(lines)
}

/// Adds the names of the affected products to a `SOLD_OUT` error, in which the engine reports only how many tickets are
/// left.
pub(crate) fn explain_shortage(cx: &Context, products: &[Product], error: Error) -> Error {
    let refusal = match &error {
        Error::Refused(refusal) if refusal.is("SOLD_OUT") => refusal,
        _ => return error,
    };
    let free = refusal.number("free").unwrap_or(0);
    // The candidates are the products of which more were requested than are free. Prefer those with exactly that many
    // left, and name none if the choice is ambiguous.
    let mut short = Vec::from_iter(products.iter().filter(|product| {
        let counts = product.prices.iter().filter_map(|price| count(cx, &product.field(&price.ticket_type)).ok());
        counts.map(i64::from).sum::<i64>() > free
    }));
    if short.iter().any(|it| i64::from(it.left) == free) {
        short.retain(|it| i64::from(it.left) == free);
    } else if short.len() != 1 {
        return error;
    }
    let names = Vec::from_iter(short.iter().map(|it| it.name.as_str())).join(cx.t("terms.comma"));
    Error::Invalid(cx.tf("kinds.shortage", &[("names", &names), ("problem", &cx.explain(refusal))]))
}

/// Returns the total of the posted steppers at the prices that the form showed, if it showed all of them.
pub(crate) fn shown_total(cx: &Context) -> Option<i64> {
    let mut shown = Vec::new();
    for (field, _) in cx.fields().iter().filter(|(field, _)| field.starts_with("n.")) {
        let count = count(cx, field).ok()?;
        if count > 0 {
            shown.push((cx.value(&format!("shown.{field}")), count));
        }
    }
    crate::total::sum_shown_prices(&shown)
}

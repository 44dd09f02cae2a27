//! What an event sells, in the form that people read and edit.
//!
//! `list` joins what the layout, the policy and the price list store of each product, and `edit` changes those three
//! in a `draft`. `entry` writes the entry rules, `hours` the time slots, and `line` the stops and coaches.

mod draft;
mod edit;
mod entry;
pub mod hours;
pub mod line;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::check_in::EntryRule;
use onsale_core::product::ProductKind;
use onsale_domain::Sale;
use onsale_domain::event::sections::SectionStatus;
use onsale_plan::slots::TimedProduct;
use onsale_proto::channel::v1::{SeatMap, Section};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::edit::{Edited, EventFromProducts, ProductEdits};
use crate::sets::set_of;
use crate::terms::values::local_text;
use crate::time_zone::Zone;

#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct ProductList {
    pub plan_version: u32,
    /// The name of the event's plan, which is that of the hall that it was made from.
    pub hall: String,
    /// Empty if the event has no price list.
    pub currency: String,
    pub decimals: u8,
    pub types: Vec<ProductTicketType>,
    /// The stops of the event's line, if it has one.
    pub stops: Vec<String>,
    pub products: Vec<Product>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ProductTicketType {
    pub id: String,
    /// Display names by language. The empty key holds the fallback.
    pub names: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct Product {
    /// The index of the section with which it began. It stays when the product is renamed or loses time slots.
    pub id: u16,
    pub name: String,
    pub kind: Kind,
    /// Its section, or a coach's section in each leg. Time slots are not listed.
    pub sections: Vec<u16>,
    /// The number of its time slots.
    pub slots: u32,
    pub seated: bool,
    /// Null if its seats have several price categories.
    pub category: Option<u32>,
    /// The places in one slot or leg.
    pub capacity: u32,
    /// The places that are sold, held or blocked, in the fullest leg. A day counts its passes too. 0 for time slots.
    pub taken: u32,
    /// `open`, `closed` or `cancelled`. Each time slot has its own status.
    pub status: &'static str,
    /// The list price of each ticket type in which it is sold, such as `12.50`.
    pub prices: BTreeMap<String, String>,
    /// The first and the last time of entry, in the venue's time.
    pub from: Option<String>,
    pub until: Option<String>,
    /// Whether it is a pass that admits exactly when the products that it includes do.
    pub follows_days: bool,
    pub entry: EntryLimit,
    /// The doors at which it admits. Empty means all.
    pub doors: Vec<String>,
    /// The products in which a pass takes a place.
    pub includes: Vec<String>,
    /// The products of which an add-on needs one. Empty means any ticket.
    pub requires: Vec<String>,
    /// The sections of `includes` or `requires`, apart from time slots.
    pub related: Vec<u16>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ProductKind")]
pub enum Kind {
    Seats,
    #[default]
    Admission,
    TimedEntry,
    Pass,
    AddOn,
    Tables,
    Trip,
    Membership,
    GiftCard,
    Donation,
    Goods,
}

/// How often a ticket admits. `in_and_out` needs an exit scan before each re-entry, and `custom` is any other limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum EntryLimit {
    #[default]
    Once,
    OnceADay,
    InAndOut,
    Unlimited,
    Custom,
}

impl EntryLimit {
    fn of(rule: &EntryRule) -> EntryLimit {
        match (rule.entries_max, rule.per_day_max, rule.pause_ms, rule.needs_exit) {
            (1, 0, 0, false) => EntryLimit::Once,
            (0, 1, 0, false) => EntryLimit::OnceADay,
            (0, 0, 0, true) => EntryLimit::InAndOut,
            (0, 0, 0, false) => EntryLimit::Unlimited,
            _ => EntryLimit::Custom,
        }
    }
}

impl From<ProductKind> for Kind {
    fn from(kind: ProductKind) -> Kind {
        match kind {
            ProductKind::Seats => Kind::Seats,
            ProductKind::Admission => Kind::Admission,
            ProductKind::TimedEntry => Kind::TimedEntry,
            ProductKind::Pass => Kind::Pass,
            ProductKind::AddOn => Kind::AddOn,
            ProductKind::Tables => Kind::Tables,
            ProductKind::Trip => Kind::Trip,
            ProductKind::Membership => Kind::Membership,
            ProductKind::GiftCard => Kind::GiftCard,
            ProductKind::Donation => Kind::Donation,
            ProductKind::Goods => Kind::Goods,
        }
    }
}

/// Returns the name of a section's product, which has neither the time of a slot nor the stops of a leg.
pub fn name<'a>(sale: &Sale, map: &'a SeatMap, section: u16) -> &'a str {
    let is_repeated = sale.product_kind(section) == ProductKind::Trip || sale.slot(section).is_some();
    let found = map.sections.get(usize::from(section));
    found.map_or("", |it| if is_repeated { shared_name(it) } else { &it.name })
}

/// Returns the name that a time slot or a leg shares with the others of its product.
pub fn shared_name(section: &Section) -> &str {
    match (&section.slot, &section.leg) {
        (Some(slot), _) => &slot.product,
        (None, Some(leg)) => &leg.vehicle,
        (None, None) => &section.name,
    }
}

/// Lists an event's products in the order of its plan. `map` must be the sale's current layout.
pub fn list(sale: &Sale, map: &SeatMap, timed: &[TimedProduct], zone: &Zone) -> ProductList {
    let mut products: Vec<Product> = Vec::new();
    // A coach has a section for each leg, and all time slots share one product. The first section stands for each.
    for id in sale.untimed_sections() {
        let is_first = sale.product_kind(id) != ProductKind::Trip || sale.product(id).related.first() == Some(&id);
        if is_first {
            products.extend(describe(sale, map, timed, zone, id));
        }
    }
    for timed in timed.iter().filter(|it| sale.slot(it.first).is_some()) {
        let Some(mut first) = describe(sale, map, &[], zone, timed.first) else {
            continue;
        };
        // The first slot may have a capacity or weekday prices of its own.
        if !first.seated {
            (first.capacity, first.category) = (timed.capacity, Some(timed.category));
            first.prices = list_prices(sale, timed.category).unwrap_or_default();
        }
        products.push(Product {
            id: timed.id,
            slots: timed.slots,
            sections: Vec::new(),
            taken: 0,
            status: "open",
            from: None,
            until: None,
            ..first
        });
    }
    products.sort_by_key(|product| product.id);
    let current = sale.price_list();
    let prices = current.as_ref().map(|(_, current)| &current.list);
    let types = prices.iter().flat_map(|list| &list.types);
    let line = sale.inventory().line.as_ref();
    ProductList {
        plan_version: sale.plan_version(),
        hall: map.name.clone(),
        currency: prices.map(|list| list.currency.clone()).unwrap_or_default(),
        decimals: prices.map_or(0, |list| list.decimals),
        types: Vec::from_iter(
            types.map(|kind| ProductTicketType { id: kind.id.clone(), names: kind.names.iter().cloned().collect() }),
        ),
        stops: line.map(|line| line.stops.clone()).unwrap_or_default(),
        products,
    }
}

fn describe(sale: &Sale, map: &SeatMap, timed: &[TimedProduct], zone: &Zone, id: u16) -> Option<Product> {
    let section = map.sections.get(usize::from(id)).filter(|it| !it.retired)?;
    let (product, seated) = (sale.product(id), !section.rows.is_empty());
    let seats = section.rows.iter().flat_map(|row| &row.seats);
    let seats = seats.filter(|seat| !seat.retired);
    let (capacity, category) = if seated {
        (seats.clone().count() as u32, unanimous(seats.map(|seat| seat.category)))
    } else {
        (section.capacity, Some(section.category))
    };
    let (sections, related) = if product.kind == ProductKind::Trip {
        (product.related.to_vec(), &[][..])
    } else {
        (vec![id], product.related)
    };
    // An add-on may go with every slot of a long calendar. Each product's first slot then stands for the others.
    let related = if related.len() > onsale_core::inventory::SLOTS_MAX {
        let firsts = timed.iter().map(|it| it.first);
        let all = sale.untimed_sections().chain(firsts);
        Vec::from_iter(all.filter(|it| related.binary_search(it).is_ok()))
    } else {
        related.to_vec()
    };
    let names_if = |kind: ProductKind| {
        let mut seen = BTreeSet::new();
        let names = related.iter().map(|it| name(sale, map, *it));
        let names = names.filter(|name| product.kind == kind && seen.insert(*name));
        Vec::from_iter(names.map(str::to_owned))
    };
    let (from_ms, until_ms) = product.validity();
    let local = |at_ms: u64| (at_ms > 0).then(|| local_text(zone, at_ms as i64));
    let days = related.iter().flat_map(|day| sale.product(*day).periods);
    let available = sections.iter().map(|it| sale.available_places(*it)).min();
    let doors = unanimous(sale.entry_rules(id).map(|rule| &rule.doors));
    let entry = if sale.policy().entry.rules.is_empty() {
        EntryLimit::Once
    } else {
        unanimous(sale.entry_rules(id).map(EntryLimit::of)).unwrap_or(EntryLimit::Custom)
    };
    Some(Product {
        id,
        name: name(sale, map, id).to_owned(),
        kind: product.kind.into(),
        sections,
        slots: 0,
        seated,
        category,
        capacity,
        taken: capacity.saturating_sub(available.unwrap_or(0)),
        status: status_name(sale.section_status(id)),
        prices: category.and_then(|it| list_prices(sale, it)).unwrap_or_default(),
        from: local(from_ms),
        until: local(until_ms),
        follows_days: product.kind == ProductKind::Pass && set_of(days) == product.periods,
        entry,
        doors: doors.cloned().unwrap_or_default(),
        includes: names_if(ProductKind::Pass),
        requires: names_if(ProductKind::AddOn),
        related: Vec::from_iter(related.iter().copied().filter(|it| sale.slot(*it).is_none())),
    })
}

pub fn status_name(status: SectionStatus) -> &'static str {
    match status {
        SectionStatus::Open => "open",
        SectionStatus::Closed => "closed",
        SectionStatus::Cancelled | SectionStatus::Retired => "cancelled",
    }
}

fn list_prices(sale: &Sale, category: u32) -> Option<BTreeMap<String, String>> {
    let (_, current) = sale.price_list()?;
    let list = &current.list;
    let currency = onsale_prices::Currency::from_code(&list.currency)?;
    let row = list.types.iter().zip(list.prices.get(category as usize)?);
    let sold = row.filter_map(|(kind, price)| Some((kind.id.clone(), currency.format_amount((*price)?))));
    Some(sold.collect())
}

/// Returns the value that all items have.
fn unanimous<T: PartialEq>(mut items: impl Iterator<Item = T>) -> Option<T> {
    let first = items.next()?;
    items.all(|item| item == first).then_some(first)
}

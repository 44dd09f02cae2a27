//! An event's plan, price list and policy while its products are edited.

use std::collections::BTreeMap;

use onsale_core::inventory::Inventory;
use onsale_proto::channel::v1::{Category, SeatMap, Section};
use onsale_units::text::same_in_order;
use serde_json::{Value, json};

use crate::sets::set_of;
use crate::terms::Saved;
use crate::terms::rewrite::rewrite;
use crate::terms::values::Notation;
use crate::time_zone::Zone;

const COLOURS: [&str; 6] = ["#2f5fd0", "#d1843b", "#7a5195", "#4c8f8b", "#a3262a", "#6b7a2f"];
/// The size of a new section on the map, and the space around it.
const WIDTH: f64 = 400.0;
const HEIGHT: f64 = 100.0;
const MARGIN: f64 = 30.0;

pub(super) struct Draft {
    pub map: SeatMap,
    /// The price list and the policy, with the keys of the TOML files that `onsale_prices` parses. `Notation::read`
    /// makes this JSON, and `texts` writes only what has changed back into the files.
    pub prices: Value,
    pub policy: Value,
    pub zone: Zone,
    pub now_ms: u64,
    /// The inventory before the edits.
    pub inventory: Inventory,
    /// The period that the edited products cover.
    pub span_ms: Option<(i64, i64)>,
}

impl Draft {
    pub fn new(saved: &Saved, now_ms: u64) -> Draft {
        let mut notation = notation(saved);
        Draft {
            map: SeatMap::clone(&saved.map),
            prices: notation.read(&saved.prices),
            policy: notation.read(&saved.policy.source),
            zone: saved.zone.clone(),
            now_ms,
            inventory: saved.policy.inventory.clone(),
            span_ms: None,
        }
    }

    /// Returns the text of the price list and of the policy.
    pub fn texts(&mut self, saved: &Saved) -> (String, String) {
        if let Some(policy) = self.policy.as_object_mut() {
            policy.retain(|key, value| !["pass", "addition"].contains(&key.as_str()) || *value != json!([]));
        }
        let mut notation = notation(saved);
        let prices = rewrite(&saved.prices, &self.prices, &mut notation);
        (prices, rewrite(&saved.policy.source, &self.policy, &mut notation))
    }

    /// Finds or adds a price category.
    pub fn category(&mut self, name: &str) -> u32 {
        let all = &mut self.map.categories;
        if let Some(index) = all.iter().position(|it| same_in_order(&it.name, name)) {
            return index as u32;
        }
        all.push(Category { name: name.to_owned(), color: COLOURS[all.len() % COLOURS.len()].to_owned() });
        all.len() as u32 - 1
    }

    /// Returns a category without places or prices, named after a product.
    pub(crate) fn unused_category(&mut self, name: &str) -> u32 {
        let (mut category, mut number) = (self.category(name), 1);
        while self.sections_in(category).next().is_some() {
            number += 1;
            category = self.category(&format!("{name} {number}"));
        }
        if self.has_price_list() {
            *self.price_row(category) = json!({});
        }
        category
    }

    /// Renames a category that is named after its product, unless the new name is taken.
    pub(crate) fn rename_category(&mut self, category: u32, old: &str, new: &str) {
        let all = &mut self.map.categories;
        if all.iter().all(|it| it.name == old || !same_in_order(&it.name, new))
            && let Some(own) = all.get_mut(category as usize).filter(|it| it.name == old)
        {
            new.clone_into(&mut own.name);
            if let Some(row) = self.prices.get_mut("prices").and_then(|rows| remove_key(rows, old)) {
                self.prices["prices"][new] = row;
            }
        }
    }

    /// Moves some sections from a shared category to a new one with the same prices.
    pub(crate) fn split_category(&mut self, shared: u32, sections: &[usize], name: &str) -> u32 {
        let (row, own) = (self.price_row(shared).clone(), self.unused_category(name));
        *self.price_row(own) = row;
        for at in sections {
            let Section { rows, category, .. } = &mut self.map.sections[*at];
            let standing = rows.is_empty().then_some(category);
            let seats = rows.iter_mut().flat_map(|row| &mut row.seats);
            let categories = seats.map(|seat| &mut seat.category).chain(standing);
            for category in categories.filter(|it| **it == shared) {
                *category = own;
            }
        }
        own
    }

    /// Returns the indices of the sections that have places in a category.
    pub(crate) fn sections_in(&self, category: u32) -> impl Iterator<Item = usize> {
        (0..self.map.sections.len()).filter(move |at| {
            let section = &self.map.sections[*at];
            let mut seats = section.rows.iter().flat_map(|row| &row.seats);
            !section.retired
                && (section.rows.is_empty() && section.category == category
                    || seats.any(|seat| !seat.retired && seat.category == category))
        })
    }

    /// Appends a section of unnumbered places, and draws it below the others.
    pub fn add_standing(&mut self, name: &str, capacity: u32, category: u32) -> u16 {
        let top = self.map.height.max(MARGIN);
        let (right, bottom) = (MARGIN + WIDTH, top + HEIGHT);
        self.map.width = self.map.width.max(right + MARGIN);
        self.map.height = bottom + MARGIN;
        self.map.sections.push(Section {
            name: name.to_owned(),
            capacity,
            category,
            outline: vec![MARGIN, top, right, top, right, bottom, MARGIN, bottom],
            ..Section::default()
        });
        (self.map.sections.len() - 1) as u16
    }

    pub(crate) fn has_price_list(&self) -> bool {
        self.prices["currency"].is_string()
    }

    pub(crate) fn price_row(&mut self, category: u32) -> &mut Value {
        let name = self.map.categories.get(category as usize);
        let row = &mut self.prices["prices"][name.map_or("", |it| it.name.as_str())];
        if !row.is_object() {
            *row = json!({});
        }
        row
    }

    /// Sets prices by ticket type. An empty price takes the type off sale.
    pub fn set_prices(&mut self, category: u32, prices: &BTreeMap<String, String>) {
        for (id, price) in prices {
            let row = self.price_row(category);
            if price.trim().is_empty() {
                remove_key(row, id);
            } else {
                row[id] = json!(price.trim());
            }
        }
    }

    /// Returns one of the policy's lists.
    pub fn rows(&mut self, key: &str) -> &mut Vec<Value> {
        as_list(&mut self.policy[key])
    }

    pub(crate) fn extend_span(&mut self, from_ms: i64, until_ms: i64) {
        let (first_ms, last_ms) = self.span_ms.unwrap_or((from_ms, until_ms));
        self.span_ms = Some((first_ms.min(from_ms), last_ms.max(until_ms)));
    }

    /// Gives the policy the venue's time zone, unless it has one.
    pub(crate) fn require_zone(&mut self) {
        if self.policy["time_zone"].is_null() {
            // A policy takes only named zones. Those for fixed offsets have the opposite sign.
            let name = self.zone.name();
            let hours = name.strip_suffix(":00").and_then(|it| it.parse::<i8>().ok());
            self.policy["time_zone"] = json!(hours.map_or(name.to_owned(), |it| format!("Etc/GMT{:+}", -it)));
        }
    }

    /// Renames sections in both files, or removes those without a new name. A row that loses its last section is
    /// removed too, because it would apply to all.
    pub(crate) fn rename_in_terms(&mut self, names: &BTreeMap<String, Option<String>>) {
        let rename = |row: &mut Value, key: &str| {
            retain(row, key, |item| {
                if let Some(new) = item.as_str().and_then(|old| names.get(old)) {
                    *item = json!(new);
                }
                !item.is_null()
            })
        };
        let keys = ["section", "sections", "includes", "with"];
        let rename_row = |row: &mut Value| keys.iter().all(|key| rename(row, key));
        rename(&mut self.policy, "tables");
        for table in ["entry", "pass", "addition", "batch", "suppliers"] {
            retain(&mut self.policy, table, rename_row);
        }
        retain(&mut self.prices, "rule", rename_row);
    }
}

/// Filters a list or a single value. If that leaves nothing, removes the key and returns false.
fn retain(table: &mut Value, key: &str, mut keep: impl FnMut(&mut Value) -> bool) -> bool {
    let is_kept = match table.get_mut(key) {
        Some(Value::Array(items)) if !items.is_empty() => {
            items.retain_mut(keep);
            !items.is_empty()
        }
        Some(value) => keep(value),
        None => true,
    };
    if !is_kept {
        remove_key(table, key);
    }
    is_kept
}

fn notation(saved: &Saved) -> Notation<'_> {
    let categories = saved.map.categories.iter().map(|it| it.name.clone());
    let mut sections = onsale_plan::revision::section_names(&saved.map);
    let slots = saved.map.sections.iter().filter_map(|it| it.slot.as_ref());
    let products = set_of(slots.map(|slot| &slot.product));
    sections.extend(products.into_iter().cloned());
    Notation::new(&saved.zone, categories.collect(), sections)
}

/// Turns a missing value or a single one into a list.
pub(super) fn as_list(value: &mut Value) -> &mut Vec<Value> {
    match value {
        Value::Array(items) => items,
        other => {
            *other = Value::from_iter(Some(other.take()).filter(|it| !it.is_null()));
            as_list(other)
        }
    }
}

pub(super) fn remove_key(table: &mut Value, key: &str) -> Option<Value> {
    table.as_object_mut()?.remove(key)
}

/// Returns the items of a list, for which a single value is a shorthand.
pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    let all = list.as_array().map_or(std::slice::from_ref(list), Vec::as_slice);
    all.iter().filter(|item| !item.is_null())
}

pub(super) fn strings(list: &Value) -> impl Iterator<Item = &str> {
    items(list).filter_map(Value::as_str)
}

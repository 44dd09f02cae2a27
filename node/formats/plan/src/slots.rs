//! Reads and sets the time slots of a seat map's sections.

use std::collections::BTreeMap;

use onsale_proto::channel::v1::{SeatMap, Section, TimeSlot};
use onsale_units::slot::{SlotStart, from_local_ms};

const RECENT_SLOTS: usize = 500;

/// What the slots of one product have in common.
#[derive(Clone, Debug)]
pub struct TimedProduct {
    /// It outlasts a new name and the retirement of slots.
    pub id: u16,
    pub name: String,
    /// Its first section that is not retired.
    pub first: u16,
    pub slots: u32,
    /// The category of its usual prices. Those for certain weekdays come later in the plan.
    pub category: u32,
    /// The most frequent capacity among its newest slots.
    pub capacity: u32,
}

/// Returns the timed products, by name. This visits every section.
pub fn products(map: &SeatMap) -> Vec<TimedProduct> {
    let mut by_name: BTreeMap<&str, Vec<(u16, &Section)>> = BTreeMap::new();
    for (index, section) in (0..=u16::MAX).zip(&map.sections) {
        if let Some(slot) = section.slot.as_ref().filter(|_| !section.retired) {
            by_name.entry(&slot.product).or_default().push((index, section));
        }
    }
    let products = by_name.into_iter().map(|(name, sections)| TimedProduct {
        id: crate::products::stored_id(sections[0].1).unwrap_or(sections[0].0),
        name: name.to_owned(),
        first: sections[0].0,
        slots: sections.len() as u32,
        category: sections.iter().map(|(_, section)| section.category).min().unwrap_or(0),
        capacity: most_frequent(sections.iter().rev().take(RECENT_SLOTS).map(|(_, section)| section.capacity))
            .unwrap_or(0),
    });
    products.collect()
}

/// Returns the value that occurs most often, and of several the greatest.
pub fn most_frequent<T: Ord>(values: impl Iterator<Item = T>) -> Option<T> {
    let mut counts: BTreeMap<T, u32> = BTreeMap::new();
    for value in values {
        *counts.entry(value).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(value, _)| value)
}

/// Makes a section a time slot, and names it after its product and start.
pub fn assign(section: &mut Section, product: &str, local_start_ms: i64) {
    let slot = SlotStart { product: product.to_owned(), start: from_local_ms(local_start_ms) };
    section.name = slot.name();
    let product_id = section.slot.as_ref().and_then(|it| it.product_id);
    section.slot = Some(TimeSlot { product: slot.product, local_start_ms, product_id });
}

/// Returns the product of a time slot, or else the section's name.
pub fn product_name(section: &Section) -> &str {
    section.slot.as_ref().map_or(&section.name, |slot| &slot.product)
}

/// Returns the slot of each section. A retired section has none.
pub fn starts(map: &SeatMap) -> Vec<Option<SlotStart>> {
    let start = |section: &Section| {
        let slot = section.slot.as_ref().filter(|_| !section.retired)?;
        Some(SlotStart { product: slot.product.clone(), start: from_local_ms(slot.local_start_ms) })
    };
    map.sections.iter().map(start).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_files_and_old_layouts_get_their_slots() {
        let sketch = "[[section]]\nname = '年卡年卡年卡'\nplaces = 5\n\
            [[section]]\nname = 'Tour 2'\nplaces = 5\ndays = [1970-01-02]\ntimes = ['0:01']";
        let file = crate::to_plan_json(sketch.into()).unwrap();
        let map = crate::read(&file, &Default::default()).unwrap().seat_map;
        let slot = TimeSlot { product: "Tour 2".into(), local_start_ms: 86_460_000, product_id: Some(1) };
        assert_eq!((&map.sections[0].slot, &map.sections[1].slot), (&None, &Some(slot)));
        let mut old = map.clone();
        old.sections[1].slot = None;
        let (etag, packed) = crate::layout_bytes(&old).unwrap();
        assert_eq!(crate::layout_from_bytes(&packed).unwrap(), (etag, map));
    }
}

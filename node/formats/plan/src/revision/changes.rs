//! Summarises the differences between two versions of a seat map, for a preview.

use onsale_proto::channel::v1::{SeatMap, Section};

use super::seats;
use crate::export::attributes;

/// How a revision changes one section. The numbers count seats or standing places.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SectionChange {
    pub section: u16,
    pub name: String,
    pub previous_name: Option<String>,
    pub capacity: u32,
    pub added: u32,
    pub retired: u32,
    pub relabelled: u32,
    /// Those with another price category or other attributes.
    pub recategorised: u32,
}

/// Returns the number of a section's places that are not retired.
pub fn capacity(section: &Section) -> u32 {
    if section.retired {
        0
    } else if section.rows.is_empty() {
        section.capacity
    } else {
        seats(section).filter(|(_, seat)| !seat.retired).count() as u32
    }
}

pub(super) fn between(before: &SeatMap, after: &SeatMap) -> Vec<SectionChange> {
    let changes = (0..=u16::MAX).zip(&after.sections).filter_map(|(index, new)| {
        let old = before.sections.get(usize::from(index));
        let (old_capacity, new_capacity) = (old.map_or(0, capacity), capacity(new));
        let mut change = SectionChange {
            previous_name: old.filter(|old| old.name != new.name).map(|old| old.name.clone()),
            ..SectionChange::default()
        };
        if new.rows.is_empty() {
            change.retired = old_capacity.saturating_sub(new_capacity);
            if old.is_some_and(|old| old.category != new.category) {
                change.recategorised = old_capacity.min(new_capacity);
            }
        }
        for ((old_row, old), (row, new)) in old.into_iter().flat_map(seats).zip(seats(new)) {
            if new.retired {
                change.retired += u32::from(!old.retired);
            } else {
                change.relabelled += u32::from((old_row, &old.number) != (row, &new.number));
                change.recategorised += u32::from((old.category, attributes(old)) != (new.category, attributes(new)));
            }
        }
        change.added = (new_capacity + change.retired).saturating_sub(old_capacity);
        (change != SectionChange::default()).then(|| SectionChange {
            section: index,
            name: new.name.clone(),
            capacity: new_capacity,
            ..change
        })
    });
    changes.collect()
}

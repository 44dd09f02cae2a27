//! Records in each section which product it belongs to: the product and start of a time slot, or the vehicle and stops
//! of a leg.
//!
//! A plan file has no fields for them, and layouts of earlier releases lack some. Both spell them in the section's name.
//! That is read here, where they enter, and everything else uses the fields.

use std::collections::{BTreeMap, BTreeSet};

use onsale_proto::channel::v1::{Leg, Section, TimeSlot};
use onsale_units::slot::{SlotStart, to_local_ms};

/// What may stand between the two stops in a leg's name. Those with spaces come first, because stops contain hyphens.
const SEPARATORS: [&str; 12] = [" – ", " — ", " - ", " → ", " -> ", "–", "—", "→", "->", ">", "/", "-"];

/// Makes a section a leg, and names it after its vehicle and stops.
pub fn assign_leg(section: &mut Section, leg: Leg) {
    section.name = leg.name();
    section.leg = Some(leg);
}

/// Gives a section a name that somebody has typed, which is read like one in a plan file.
pub fn rename(section: &mut Section, name: &str) {
    name.clone_into(&mut section.name);
    (section.slot, section.leg) = (None, None);
    read_name(section);
}

/// Returns the ID of a time slot's product.
pub fn stored_id(section: &Section) -> Option<u16> {
    u16::try_from(section.slot.as_ref()?.product_id?).ok()
}

/// Completes the sections of a plan file or a stored layout. The result depends on nothing else, and a second call
/// changes nothing.
pub(crate) fn read_names(sections: &mut [Section]) {
    sections.iter_mut().filter(|it| it.slot.is_none() && it.leg.is_none()).for_each(read_name);
    if sections.iter().any(|it| it.slot.as_ref().is_some_and(|slot| slot.product_id.is_none())) {
        assign_ids(sections, &[]);
    }
}

fn read_name(section: &mut Section) {
    section.slot = SlotStart::from_name(&section.name).map(|slot| TimeSlot {
        local_start_ms: to_local_ms(slot.start),
        product: slot.product,
        product_id: None,
    });
    section.leg = leg_from_name(&section.name);
}

/// Reads a name such as `Coach 1 (Halle (Saale) – Berlin)`. Both the vehicle and the stops may contain brackets.
fn leg_from_name(name: &str) -> Option<Leg> {
    let inner = name.strip_suffix([')', '）'])?;
    let mut depth = 1;
    let (at, bracket) = inner.char_indices().rev().find(|(_, letter)| {
        depth += i32::from(matches!(letter, ')' | '）')) - i32::from(matches!(letter, '(' | '（'));
        depth == 0
    })?;
    let (vehicle, stops) = (inner[..at].trim(), &inner[at + bracket.len_utf8()..]);
    let (from, to) = SEPARATORS.iter().find_map(|separator| {
        // Without spaces, `1-10` and `A-F` are ranges of seats or rows.
        let is_stop = |text: &str| {
            separator.starts_with(' ') || text.trim().chars().count() > 1 && text.contains(char::is_alphabetic)
        };
        stops.split_once(*separator).filter(|&(from, to)| is_stop(from) && is_stop(to))
    })?;
    let [vehicle, from_stop, to_stop] = [vehicle, from.trim(), to.trim()].map(str::to_owned);
    Some(Leg { vehicle, from_stop, to_stop }).filter(|leg| !leg.vehicle.is_empty())
}

/// Gives the slots of each timed product one ID. `before` has the sections before a revision, which keeps their indices.
///
/// A product keeps the ID that its first slot had. If all its slots are new, it keeps the ID that its name had, and
/// otherwise gets the index of its first slot. No product's ID exceeds that index, so the index is never taken.
pub(crate) fn assign_ids(sections: &mut [Section], before: &[Section]) {
    let former = before.iter().filter(|it| !it.retired).filter_map(|it| it.slot.as_ref());
    let former = BTreeMap::from_iter(former.filter_map(|slot| Some((slot.product.as_str(), slot.product_id?))));
    // Any other section has its index as its ID, even if it once was a product's first slot.
    let others = (0_u32..).zip(sections.iter()).filter(|(_, it)| !it.retired && it.slot.is_none());
    let mut taken = BTreeSet::from_iter(others.map(|(index, _)| index));
    let mut ids = BTreeMap::<String, u32>::new();
    for (index, section) in (0_u32..).zip(sections) {
        let Some(slot) = &mut section.slot else { continue };
        let kept = match before.get(index as usize) {
            Some(old) => old.slot.as_ref().and_then(|it| it.product_id),
            None => former.get(slot.product.as_str()).copied(),
        };
        let id = if section.retired {
            kept.unwrap_or(index)
        } else if let Some(id) = ids.get(&slot.product) {
            *id
        } else {
            let id = kept.filter(|id| !taken.contains(id)).unwrap_or(index);
            taken.insert(id);
            ids.insert(slot.product.clone(), id);
            id
        };
        slot.product_id = Some(id);
    }
}

#[cfg(test)]
mod tests {
    use onsale_proto::channel::v1::{NamedSeats, SeatMap};
    use prost::Message as _;

    use super::*;

    fn named(names: &[&str]) -> Vec<Section> {
        names.iter().map(|name| Section { name: (*name).to_owned(), ..Section::default() }).collect()
    }

    fn read(names: &[&str]) -> Vec<Section> {
        let mut sections = named(names);
        read_names(&mut sections);
        sections
    }

    fn ids(sections: &[Section]) -> Vec<u16> {
        sections.iter().filter(|it| !it.retired).filter_map(stored_id).collect()
    }

    #[test]
    fn legs_are_read_from_names() {
        for (name, parts) in [
            ("Coach 1 (Ulm – Paris)", Some("Coach 1|Ulm|Paris")),
            ("Coach (quiet) (Halle (Saale) - Baden-Baden)", Some("Coach (quiet)|Halle (Saale)|Baden-Baden")),
            ("一号车（北京-上海）", Some("一号车|北京|上海")),
            ("Bus (A – B)", Some("Bus|A|B")),
            ("Rows (A-F)", None),
            ("Seats (10-20)", None),
            ("Balcony (left)", None),
            ("Bus (A – B) (retired)", None),
            ("A – B)", None),
        ] {
            let leg = leg_from_name(name).map(|leg| [leg.vehicle, leg.from_stop, leg.to_stop].join("|"));
            assert_eq!(leg.as_deref(), parts, "{name}");
        }
    }

    #[test]
    fn trip_is_named_after_its_first_and_last_stop() {
        let sections = read(&["Bus (A – B)", "Bus (B – C)", "Deck"]);
        let trip = |last: usize| {
            let mut name = NamedSeats::of_section(&sections[0]);
            name.extend_to(&NamedSeats::of_section(&sections[last]));
            name.section
        };
        assert_eq!([0, 1, 2].map(trip), ["Bus (A – B)", "Bus (A – C)", "Bus (A – B) … Deck"]);
    }

    #[test]
    fn id_outlasts_names_and_slots() {
        let first = read(&["Shop", "Tour 2027-03-02 10:00", "Talk 2027-03-02 10:00", "Tour 2027-03-02 11:00"]);
        assert_eq!(ids(&first), [1, 2, 1]);

        // The tour loses its first slot and gets a new name, and a new product takes the old one.
        let mut second = first.clone();
        second[1].retired = true;
        rename(&mut second[3], "Walk 2027-03-02 11:00");
        second.extend(read(&["Tour 2027-03-03 10:00", "Walk 2027-03-03 10:00"]));
        assign_ids(&mut second, &first);
        assert_eq!(ids(&second), [2, 1, 4, 1]);

        // All slots of the talk are replaced.
        let mut third = second.clone();
        third[2].retired = true;
        third.extend(read(&["Talk 2027-04-01 10:00"]));
        assign_ids(&mut third, &second);
        assert_eq!(ids(&third), [1, 4, 1, 2]);

        // The tour's first slot becomes a product of its own.
        let mut split = first.clone();
        rename(&mut split[1], "Garden");
        assign_ids(&mut split, &first);
        assert_eq!(ids(&split), [2, 3]);

        let mut stored = third.clone();
        read_names(&mut stored);
        assert_eq!(stored, third);
    }

    #[test]
    fn partners_get_the_products_of_an_old_layout() {
        let names = ["Stalls", "Tour 2027-03-02 10:00", "Bus (A – B)"];
        for stored in [named(&names), read(&names)] {
            let (_, packed) = crate::layout_bytes(&SeatMap { sections: stored, ..SeatMap::default() }).unwrap();
            let served = SeatMap::decode(crate::unpack_with_products(&packed).unwrap()).unwrap();
            assert_eq!(served.sections, read(&names));
        }
    }
}

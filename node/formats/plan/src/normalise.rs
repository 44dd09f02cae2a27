//! Makes everything that an import infers explicit in the plan, so that an editor does not have to guess.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use onsale_core::ids::SeatRef;
use onsale_proto::channel::v1::SeatMap;

use crate::convention::{self, SeatFlags};
use crate::model::{Category, Plan, Point, Seat};
use crate::report::Report;
use crate::{Imported, Options, PlanError, adjacency, convert, export, identity, parse, stage, wheelchairs};

/// A plan whose seats are in order and have unique IDs, and whose aisles, stage and categories are explicit.
#[derive(Debug, Default)]
pub struct Normalised {
    pub plan: Plan,
    pub seat_map: SeatMap,
    pub report: Report,
}

/// Reads a plan like `read`, but also accepts one that has no places yet.
pub fn normalise(bytes: &[u8], options: &Options) -> Result<Normalised, PlanError> {
    let (mut plan, mut warnings) = parse::parse(bytes, options.seats_max)?;
    wheelchairs::resolve(&mut plan, &mut warnings, options)?;
    let Imported { seat_map, blocked, report, .. } = match convert::convert(&plan, warnings, options) {
        Err(PlanError::Empty) => return Ok(Normalised { plan, ..Normalised::default() }),
        other => other?,
    };
    let mut ids = identity::assign_ids(&plan, true, &mut Report::default())?.into_iter();
    let blocked: BTreeSet<SeatRef> = blocked.into_iter().collect();
    let category_at = |index: u32| &seat_map.categories[index as usize];
    // The category names that carry attributes, such as `Stalls [wheelchair]`, with their base category's index.
    let mut marked = BTreeMap::new();
    // Walk the plan and the imported seat map in step: each zone gave one section for its rows, and then one for each
    // standing area.
    let mut sections = (0..=u16::MAX).zip(&seat_map.sections);
    for zone in &mut plan.zones {
        zone.rows.retain(|row| !row.seats.is_empty());
        if !zone.rows.is_empty()
            && let Some((section, resolved)) = sections.next()
        {
            let mut seat_ref = SeatRef { section, seat: 0 };
            for (row, resolved) in zone.rows.iter_mut().zip(&resolved.rows) {
                // Rebuild the row in the seat map's physical order.
                let mut by_id: HashMap<String, Seat> =
                    row.seats.drain(..).zip(&mut ids).map(|(seat, id)| (id, seat)).collect();
                for mapped in &resolved.seats {
                    let mut seat = by_id.remove(&mapped.guid).unwrap_or_default();
                    if report.duplicate_ids > 0 {
                        (seat.seat_guid, seat.uuid) = (mapped.guid.clone(), None);
                    }
                    let marks = SeatFlags::new(export::attributes(mapped), blocked.contains(&seat_ref));
                    seat.category = marks.apply(&category_at(mapped.category).name).into();
                    if *seat.category != category_at(mapped.category).name {
                        marked.insert(seat.category.clone(), mapped.category);
                    }
                    // The seat map marks the end of a row as an aisle, but the plan does not.
                    seat.aisle_after = Some(mapped.aisle_after && !by_id.is_empty());
                    row.seats.push(seat);
                    seat_ref.seat += 1;
                }
            }
        }
        let texts = zone.areas.iter_mut().filter_map(|area| area.text.as_mut());
        for (text, (_, mapped)) in
            texts.filter(|text| convention::parse_standing(&text.text).is_some()).zip(&mut sections)
        {
            text.text = convention::standing_text(&mapped.name, mapped.capacity, &category_at(mapped.category).name);
        }
    }
    let plain = seat_map.categories.iter().map(|category| (category.name.as_str(), category));
    let marked = marked.iter().map(|(name, at)| (&**name, category_at(*at)));
    let all = plain.chain(marked);
    plan.categories =
        all.map(|(name, category)| Category { name: name.into(), color: category.color.clone() }).collect();
    mark_stage(&mut plan, &report.stage);
    plan.wheelchair_marks = wheelchairs::choice_to_record(&plan);
    Ok(Normalised { plan, seat_map, report })
}

/// Flags the area that the import recognised as the stage, and no other.
fn mark_stage(plan: &mut Plan, stage: &stage::Stage) {
    let centre = Point::new(stage.x, stage.y);
    let index = stage::areas(plan).position(|(zone, area)| {
        let labels = [stage::text_of(area), &zone.name].map(|label| Some(stage::shorten(label)));
        stage::centre_of(zone, area) == centre && labels.contains(&stage.label)
    });
    let areas = plan.zones.iter_mut().flat_map(|zone| &mut zone.areas);
    for (at, area) in areas.enumerate() {
        area.stage = index == Some(at);
    }
}

impl Plan {
    /// Removes the fields that pretix does not accept, and makes the size whole numbers.
    pub fn for_pretix(mut self) -> Plan {
        let rows = self.zones.iter().flat_map(|zone| &zone.rows);
        let spacings =
            rows.flat_map(|row| adjacency::spacings(&Vec::from_iter(row.seats.iter().map(|seat| seat.position))));
        // With pretix's default radius of 10, closer seats would overlap, so they get 40% of their spacing.
        let radius =
            adjacency::pitch(spacings).filter(|pitch| *pitch < 20.0).map(|pitch| (pitch * 40.0).round() / 100.0);
        for zone in &mut self.zones {
            zone.areas.iter_mut().for_each(|area| area.stage = false);
            for seat in zone.rows.iter_mut().flat_map(|row| &mut row.seats) {
                (seat.aisle_after, seat.radius) = (None, seat.radius.or(radius));
            }
        }
        self.wheelchair_marks = None;
        (self.size.width, self.size.height) = (self.size.width.ceil(), self.size.height.ceil());
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{bowl, read, theatre, write};

    #[test]
    fn normalised_plan_reads_as_the_original_without_deduplication() {
        let mut untidy = theatre();
        let seats = &mut untidy.zones[1].rows[0].seats;
        seats.swap(1, 5);
        seats[2].seat_guid = seats[3].seat_guid.clone();
        seats[4].category = "Undeclared [Blocked, wheelchair]".into();
        let dedupe = Options { dedupe: true, ..Options::default() };
        for json in [untidy.to_json(), bowl(2_000).to_json()] {
            let first = read(&json, &dedupe).unwrap();
            let plan = normalise(&json, &dedupe).unwrap().plan;
            let stages = stage::areas(&plan).filter(|(_, area)| area.stage).count();
            assert_eq!(stages, 1);
            for json in [plan.to_json(), plan.for_pretix().to_json()] {
                let second = read(&json, &Options::default()).unwrap();
                assert_eq!(second.venue, first.venue);
                assert_eq!(second.blocked, first.blocked);
                assert_eq!(second.seat_map.sections, first.seat_map.sections);
                assert!(second.report.warnings.is_empty());
            }
        }
    }

    #[test]
    fn explicit_aisles_and_stage_override_the_guesses() {
        let mut plan = theatre();
        let seats = &mut plan.zones[1].rows[0].seats;
        seats.swap(3, 6);
        seats[1].aisle_after = Some(true);
        let listed = seats[3].seat_number.clone();
        crate::auditorium::add_stage(&mut plan, "Altar");
        let map = read(&plan.to_json(), &Options::default()).unwrap().seat_map;
        let seats = &map.sections[0].rows[0].seats;
        assert!((0..seats.len() - 1).all(|at| seats[at].aisle_after == (at == 1)));
        assert_eq!(seats[3].number, listed);
        assert_eq!(map.stage.as_ref().unwrap().label, "Altar");
        let copy = read(&write(&map), &Options::default()).unwrap().seat_map;
        assert_eq!(copy.sections, map.sections);
    }
}

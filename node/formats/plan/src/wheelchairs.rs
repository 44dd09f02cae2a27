//! Handles the ways in which other tools mark wheelchair places: a category such as `Rollstuhl`, or an unknown field
//! such as `"accessible": true`. These are only guessed from words, so the user chooses what they mean.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::venue::Attributes;
use serde::{Deserialize, Serialize};

use crate::convention::{self, SeatFlags};
use crate::model::Plan;
use crate::report::{Topic, Warnings};
use crate::{Options, PlanError};

/// What the seats with such marks are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WheelchairMarks {
    Wheelchair,
    Ordinary,
}

impl std::str::FromStr for WheelchairMarks {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "wheelchair" => Ok(WheelchairMarks::Wheelchair),
            "ordinary" => Ok(WheelchairMarks::Ordinary),
            _ => Err("must be \"wheelchair\" or \"ordinary\""),
        }
    }
}

/// An object whose unknown field marks its seats, by its indices in the plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Marked {
    Category(usize),
    Zone(usize),
    Row(usize, usize),
    Seat(usize, usize, usize),
}

fn has_attribute(category: &str) -> bool {
    let attributes = convention::parse_category(category).attributes;
    attributes.contains(Attributes::ACCESSIBLE) || attributes.contains(Attributes::COMPANION)
}

fn is_mark(category: &str) -> bool {
    !has_attribute(category) && convention::mentions_wheelchair(category)
}

fn used_categories(plan: &Plan) -> BTreeSet<&Arc<str>> {
    plan.seats().map(|seat| &seat.category).collect()
}

/// Returns the choice to write into a plan, so that importing it again changes no seat's attributes.
pub(crate) fn choice_to_record(plan: &Plan) -> Option<WheelchairMarks> {
    used_categories(plan).into_iter().any(|name| is_mark(name)).then_some(WheelchairMarks::Ordinary)
}

/// Gives the marked seats their attribute if that was chosen. Without a choice, refuses the plan or warns.
pub(crate) fn resolve(plan: &mut Plan, warnings: &mut Warnings, options: &Options) -> Result<(), PlanError> {
    let choice = options.wheelchair_marks.or(plan.wheelchair_marks);
    let marked = std::mem::take(&mut warnings.marked);
    // A seat is marked by its category's name, or by a field of its category, zone, row or its own.
    let named = BTreeSet::from_iter(used_categories(plan).into_iter().filter(|name| is_mark(name)).cloned());
    let declared = plan.categories.iter().enumerate().filter(|(at, _)| marked.contains(&Marked::Category(*at)));
    let declared = BTreeSet::from_iter(declared.map(|(_, category)| category.name.as_str()));
    let (mut count, mut first, mut renamed) = (0_u32, None, BTreeMap::<Arc<str>, Arc<str>>::new());
    for (z, zone) in plan.zones.iter_mut().enumerate() {
        for (r, row) in zone.rows.iter_mut().enumerate() {
            for (s, seat) in row.seats.iter_mut().enumerate() {
                let owners = [Marked::Zone(z), Marked::Row(z, r), Marked::Seat(z, r, s)];
                let has_field = declared.contains(&*seat.category) || owners.iter().any(|owner| marked.contains(owner));
                if !(named.contains(&seat.category) || has_field && !has_attribute(&seat.category)) {
                    continue;
                }
                count += 1;
                first.get_or_insert_with(|| crate::identity::seat_path(z, r, s));
                if choice == Some(WheelchairMarks::Wheelchair) {
                    let name = renamed.entry(Arc::clone(&seat.category)).or_insert_with_key(|name| {
                        let is_companion = convention::mentions_companion(name);
                        (if is_companion { SeatFlags::COMPANION } else { SeatFlags::WHEELCHAIR }).apply(name).into()
                    });
                    seat.category = Arc::clone(name);
                }
            }
        }
    }
    match (choice, first) {
        (Some(_), _) => warnings.drop_wheelchair_topics(),
        (None, Some(place)) if options.requires_wheelchair_choice => {
            return Err(PlanError::Invalid { place, what: onsale_units::message!("plan.wheelchair_marks", count) });
        }
        (None, _) => {
            for name in named {
                warnings.add(Topic::Wheelchair(name.to_string()), || {
                    let advice = convention::WHEELCHAIR_ADVICE;
                    format!("the category {name:?} is sold as ordinary seats, not as wheelchair places. {advice}")
                });
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(head: &str, seat: &str) -> Vec<u8> {
        let seat = format!(r#"{{"seat_guid":"1","seat_number":"1","position":{{"x":0,"y":0}},"category":{seat}}}"#);
        let zone = format!(r#"{{"position":{{"x":0,"y":0}},"rows":[{{"row_number":"1","seats":[{seat}]}}]}}"#);
        format!(r#"{{{head}"name":"Hall","categories":[{{"name":"A"}}],"zones":[{zone}]}}"#).into()
    }

    fn strict() -> Options {
        Options { requires_wheelchair_choice: true, ..Options::default() }
    }

    #[test]
    fn marked_seats_are_refused_until_somebody_says_what_they_are() {
        for mark in [r#""A","isAccessible":true"#, r#""A","tags":["Wheel chair"]"#, r#""Rollstuhl [restricted view]""#]
        {
            let refusal = crate::read(&plan("", mark), &strict()).unwrap_err().to_string();
            assert!(refusal.contains("seats[0]") && refusal.contains("wheelchair_marks"), "{refusal}");
            for (choice, places) in [("wheelchair", 1), ("ordinary", 0)] {
                let stated = plan(&format!(r#""wheelchair_marks":"{choice}","#), mark);
                let chosen = Options { wheelchair_marks: choice.parse().ok(), ..strict() };
                let converted = crate::normalise(&plan("", mark), &chosen).unwrap();
                // The choice outlasts a conversion and an export.
                for json in [stated, converted.plan.to_json(), crate::write(&converted.seat_map)] {
                    assert_eq!(crate::read(&json, &strict()).unwrap().report.accessible, places, "{mark}");
                }
            }
        }
        let beside = plan(r#""wheelchair_marks":"wheelchair","#, r#""Wheelchair companion""#);
        assert_eq!(crate::read(&beside, &strict()).unwrap().report.companion, 1);
    }

    #[test]
    fn denials_and_remarks_about_the_venue_are_no_marks() {
        for seat in [
            r#""A","wheelchair":false"#,
            r#""A","accessible":"no""#,
            r#""A","traits":{"wheelchair":0}"#,
            r#""A","isNotAccessible":true"#,
            r#""A","note":"not wheelchair accessible""#,
            r#""Balcony (inaccessible)""#,
            r#""Rang, nicht barrierefrei""#,
            r#""Wheeler Balcony""#,
            r#""A [wheelchair]","wheelchair":true"#,
        ] {
            crate::read(&plan(r#""about":"wheelchair access by lift","#, seat), &strict()).expect(seat);
        }
    }
}

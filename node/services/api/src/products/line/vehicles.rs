//! Adds, resizes and retires the vehicles of a line. A vehicle has one section for each leg, all with the same seats.

use onsale_core::inventory::SEAT_LEGS_MAX;
use onsale_plan::products::assign_leg;
use onsale_plan::revision::{capacity, seats};
use onsale_proto::channel::v1::{Leg, Row, Seat, Section};
use onsale_units::message;

use super::{Draft, VehicleEdit, are_names};
use crate::problem::{Problem, invalid};
use crate::sets::set_of;

const VEHICLES_MAX: usize = 100;
/// The distance between two seats, and between two rows.
const PITCH: f64 = 30.0;

/// Makes the draft's sections match `vehicles`, and retires the others. Returns the first section of each vehicle.
pub(super) fn apply(draft: &mut Draft, stops: &[String], vehicles: &[VehicleEdit]) -> Result<Vec<usize>, Problem> {
    if !(1..=VEHICLES_MAX).contains(&vehicles.len()) || !are_names(vehicles.iter().map(|it| &it.name)) {
        return invalid(message!("line.vehicles", VEHICLES_MAX));
    }
    let before = draft.inventory.line.clone();
    let (old_stops, mut coaches) = before.map(|it| (it.stops, it.coaches)).unwrap_or_default();
    // A stop that moves to another position would change the trips that have been sold.
    let is_same_route = old_stops.len() == stops.len()
        && old_stops.iter().zip(stops).all(|(old, new)| old == new || !stops.contains(old));
    let (mut first_sections, mut retired_legs, mut seat_legs) = (Vec::new(), Vec::new(), 0);
    for vehicle in vehicles {
        // A vehicle's ID is the section of its first leg. The vehicles that remain in `coaches` are retired below.
        let known = coaches.iter().position(|legs| Some(legs[0]) == vehicle.id);
        let mut legs = known.map(|at| coaches.remove(at)).unwrap_or_default();
        let model = legs.first().map(|it| draft.map.sections[usize::from(*it)].clone());
        if vehicle.id.is_some() && model.as_ref().is_none_or(|it| it.retired) {
            return invalid(message!("revision.outdated"));
        }
        if !(1..=onsale_core::venue::SEATS_MAX).contains(&vehicle.capacity) {
            return invalid(message!("revision.capacity"));
        }
        if model.as_ref().map_or(vehicle.row_seats > 0, |it| !it.rows.is_empty()) {
            seat_legs += u64::from(vehicle.capacity) * (stops.len() as u64 - 1);
        }
        if seat_legs > SEAT_LEGS_MAX.into() {
            return invalid(message!("line.seats", SEAT_LEGS_MAX));
        }
        let class = vehicle.class.as_deref().map(str::trim).filter(|it| !it.is_empty());
        let class = class.or(model.is_none().then_some(vehicle.name.trim()));
        crate::requests::validate_text("class", class.unwrap_or_default())?;
        let category = class.map(|name| draft.category(name));

        // Update the vehicle's section in each leg. A new route retires them and starts with new ones.
        if !is_same_route {
            retired_legs.append(&mut legs);
        }
        let model = model.unwrap_or_else(|| first_row(vehicle));
        for (at, leg) in stops.windows(2).enumerate() {
            let index = legs.get(at).map_or_else(|| append(draft, model.clone()), |it| usize::from(*it));
            first_sections.extend((at == 0).then_some(index));
            let section = &mut draft.map.sections[index];
            let (from_stop, to_stop) = (leg[0].clone(), leg[1].clone());
            assign_leg(section, Leg { vehicle: vehicle.name.trim().to_owned(), from_stop, to_stop });
            resize(section, index, vehicle.capacity);
            match category {
                Some(category) if section.rows.is_empty() => section.category = category,
                Some(category) => live_seats(section).for_each(|seat| seat.category = category),
                None => {}
            }
            let bottom = live_seats(section).map(|seat| seat.y + PITCH);
            draft.map.height = bottom.fold(draft.map.height.max(6.0 * PITCH), f64::max);
        }
    }
    for index in retired_legs.into_iter().chain(coaches.concat()) {
        let section = &mut draft.map.sections[usize::from(index)];
        // A policy recognises a leg by the end of its name.
        section.name += " (retired)";
        section.retired = true;
    }
    Ok(first_sections)
}

/// Returns a section with one row, which has an aisle in its middle, or a standing area.
fn first_row(vehicle: &VehicleEdit) -> Section {
    let width = u32::from(vehicle.row_seats).min(vehicle.capacity);
    let left = if width > 2 { width / 2 } else { width };
    let seat = |number: u32| Seat {
        number: number.to_string(),
        x: f64::from(number + u32::from(number > left)) * PITCH,
        y: 2.0 * PITCH,
        aisle_after: number == left || number == width,
        ..Seat::default()
    };
    let row = Row { label: "1".into(), seats: (1..=width).map(seat).collect() };
    Section { rows: Vec::from_iter((width > 0).then_some(row)), ..Section::default() }
}

/// Adds a section at the right edge of the map, where it has room to grow downwards. Returns its index.
fn append(draft: &mut Draft, mut section: Section) -> usize {
    let (index, left) = (draft.map.sections.len(), draft.map.width + PITCH);
    let mut right = left + 8.0 * PITCH;
    if section.rows.is_empty() {
        section.outline = vec![left, PITCH, right, PITCH, right, 5.0 * PITCH, left, 5.0 * PITCH];
    }
    let shift = left - seats(&section).map(|(_, seat)| seat.x).fold(f64::MAX, f64::min);
    for row in &mut section.rows {
        row.seats.retain(|seat| !seat.retired);
        for seat in &mut row.seats {
            seat.guid = format!("{index}-{}-{}", row.label, seat.number);
            seat.x += shift;
            right = right.max(seat.x);
        }
    }
    section.rows.retain(|row| !row.seats.is_empty());
    draft.map.width = right + PITCH;
    draft.map.sections.push(section);
    index
}

/// Retires the last seats, or fills up the last row and adds rows like the first one.
fn resize(section: &mut Section, index: usize, wanted: u32) {
    let Some(model) = section.rows.first().map(|row| row.seats.clone()) else {
        section.capacity = wanted;
        return;
    };
    live_seats(section).skip(wanted as usize).for_each(|seat| seat.retired = true);
    let mut missing = wanted.saturating_sub(capacity(section)) as usize;
    let live = || seats(section).filter(|(_, seat)| !seat.retired);
    let taken = set_of(live().map(|(row, seat)| (row.to_owned(), seat.number.clone())));
    // New seats continue from the last one, in its category.
    let last = live().last().map(|(row, seat)| (row.to_owned(), seat.y, seat.category));
    let (mut label, mut y, category) = last.unwrap_or_else(|| ("1".into(), model[0].y, model[0].category));
    let mut number = label.parse::<u32>().map_or(section.rows.len(), |it| it as usize);
    while missing > 0 {
        let absent = model.iter().filter(|it| !taken.contains(&(label.clone(), it.number.clone())));
        let mut seats = Vec::from_iter(absent.take(missing).map(|it| Seat {
            guid: format!("{index}-{label}-{}", it.number),
            number: it.number.clone(),
            x: it.x,
            y,
            category,
            aisle_after: it.aisle_after,
            ..Seat::default()
        }));
        missing -= seats.len();
        if let Some(last) = seats.last_mut() {
            last.aisle_after = true;
            section.rows.push(Row { label, seats });
        }
        number += 1;
        (label, y) = (number.to_string(), y + PITCH);
    }
}

fn live_seats(section: &mut Section) -> impl Iterator<Item = &mut Seat> {
    let seats = section.rows.iter_mut().flat_map(|row| &mut row.seats);
    seats.filter(|seat| !seat.retired)
}

//! Encodes a seating plan for the browser. Seats are stored as delta-encoded columns, which compress to about a byte
//! per seat.
//!
//! `static/seat-map.js` reads this format.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::prelude::*;

/// Raise this with every change of the format, because browsers keep a plan for ever.
pub(crate) const FORMAT: u32 = 2;
/// Positions are rounded to this fraction of the usual distance between seats.
const STEPS_PER_SEAT: f64 = 24.0;

pub fn encode(map: &api::SeatMap) -> Value {
    let rows = map.sections.iter().flat_map(|section| &section.rows);
    let seats: Vec<&api::Seat> = rows.flat_map(|row| &row.seats).collect();
    let unit = usual_distance(&seats) / STEPS_PER_SEAT;
    let (mut x, mut y, mut number) = (0, 0, 0);
    let delta = |last: &mut i64, next: i64| Value::from(next - std::mem::replace(last, next));
    let column =
        |value: &mut dyn FnMut(&api::Seat) -> Value| -> Value { seats.iter().map(|seat| value(seat)).collect() };
    // A plain seat number is stored as a delta. Any other label, such as "03" or "2a", is stored as text.
    let numbers = column(&mut |seat| match seat.number.parse::<u32>() {
        Ok(next) if next.to_string() == seat.number => delta(&mut number, next.into()),
        _ => seat.number.as_str().into(),
    });
    let retired = map.sections.iter().enumerate().flat_map(|(section, it)| {
        let seats = it.rows.iter().flat_map(|row| &row.seats).enumerate();
        seats.filter(|(_, it)| it.retired).map(move |(seat, _)| [section, seat])
    });
    let rows = map.sections.iter().flat_map(|section| &section.rows);
    let labels = rows.map(|it| &it.label).chain(seats.iter().map(|it| &it.number));
    let words = BTreeSet::from_iter(labels.filter(|it| onsale_locale::names::has_word(it)));
    json!({
        "words": words,
        "retired_seats": Vec::from_iter(retired),
        "unit": unit,
        "stage": map.stage.as_ref().map(shape),
        "shapes": map.shapes.iter().map(shape).collect::<Value>(),
        "sections": map.sections.iter().map(section).collect::<Value>(),
        "x": column(&mut |seat| delta(&mut x, (seat.x / unit).round() as i64)),
        "y": column(&mut |seat| delta(&mut y, (seat.y / unit).round() as i64)),
        "numbers": numbers,
        "kinds": column(&mut pack_attributes),
    })
}

/// Returns the median distance from a seat to the next.
pub(crate) fn usual_distance(seats: &[&api::Seat]) -> f64 {
    let distances = seats.windows(2).map(|pair| (pair[0].x - pair[1].x).hypot(pair[0].y - pair[1].y));
    let mut distances: Vec<f64> = distances.filter(|distance| *distance > 0.0).collect();
    distances.sort_unstable_by(f64::total_cmp);
    distances.get(distances.len() / 2).copied().unwrap_or(1.0)
}

/// Packs the category above four bits of attributes.
fn pack_attributes(seat: &api::Seat) -> Value {
    let bits = [seat.aisle_after, seat.restricted_view, seat.companion, seat.accessible];
    bits.into_iter().fold(seat.category, |kind, bit| (kind << 1) | u32::from(bit)).into()
}

fn shape(shape: &api::Shape) -> Value {
    json!({"outline": shape.outline, "label": shape.label, "x": shape.x, "y": shape.y, "color": shape.color})
}

fn section(section: &api::Section) -> Value {
    let row = |row: &api::Row| json!([row.label, row.seats.len()]);
    let rows: Value = section.rows.iter().map(row).collect();
    json!({
        "name": section.name,
        "capacity": section.capacity,
        "category": section.category,
        "outline": section.outline,
        "rows": rows,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seats_are_delta_encoded_and_keep_their_labels() {
        let seat = |(at, number): (u32, &str)| api::Seat {
            number: number.into(),
            x: f64::from(at) * 12.0,
            category: 1,
            accessible: at == 1,
            aisle_after: at == 4,
            ..Default::default()
        };
        let seats = (1..).zip(["5", "03", "2a", "1"]).map(seat).collect();
        let rows = vec![api::Row { label: "A".into(), seats }];
        let sections = vec![api::Section { rows, ..Default::default() }];
        let plan = encode(&api::SeatMap { sections, ..Default::default() });
        assert_eq!(plan["x"], json!([24, 24, 24, 24]));
        assert_eq!(plan["numbers"], json!([5, "03", "2a", -4]));
        assert_eq!(plan["kinds"], json!([0b1_0001, 0b1_0000, 0b1_0000, 0b1_1000]));
    }
}

//! Assigns positions to the seats of a seat list.

use crate::adjacency;
use crate::auditorium::{self, AISLE, MARGIN, ROW_PITCH, SEAT_PITCH, STANDING_SIZE};
use crate::model::{Plan, Point, Row, Seat};

const STAGE: &str = "Stage";

/// Lays out straight, centred rows, for a list without coordinates.
pub fn generate(plan: &mut Plan) {
    for zone in &mut plan.zones {
        let number = |row: &Row| row.row_number.parse::<u32>().ok();
        // Rows such as AA may be at the front or at the back, so they stay as listed.
        let is_sortable = |row: &Row| number(row).is_some() || row.row_number.len() == 1;
        if zone.rows.iter().all(is_sortable) {
            zone.rows.sort_by_cached_key(|row| (number(row), row.row_number.to_uppercase()));
        }
        for (index, row) in zone.rows.iter_mut().enumerate() {
            let width = line_up(&mut row.seats);
            row.position = Point::new(-width / 2.0, index as f64 * ROW_PITCH);
        }
    }
    auditorium::arrange(plan, STAGE);
}

/// Orders and spaces a row, and returns its width. Two or more missing numbers make an aisle.
fn line_up(seats: &mut [Seat]) -> f64 {
    let number = |seat: &Seat| seat.seat_number.trim_end_matches(char::is_alphabetic).parse::<u32>().ok();
    // Keep the listed order if it is a numbering scheme: rising, falling, or odd and even sides as in `5 3 1 2 4`.
    if let Some(numbers) = seats.iter().map(number).collect::<Option<Vec<u32>>>() {
        let is_monotonic = |part: &[u32]| part.is_sorted() || part.iter().rev().is_sorted();
        let sides = Vec::from_iter(numbers.chunk_by(|a, b| a % 2 == b % 2));
        let is_odd_even = sides.len() == 2 && sides.iter().all(|side| side.len() > 1 && is_monotonic(side));
        if !is_odd_even && !is_monotonic(&numbers) {
            seats.sort_by_key(number);
        }
    }
    for at in 1..seats.len() {
        let is_aisle = number(&seats[at - 1]).zip(number(&seats[at])).is_some_and(|(a, b)| a.abs_diff(b) > 2);
        seats[at - 1].aisle_after = Some(is_aisle);
        seats[at].position.x = seats[at - 1].position.x + SEAT_PITCH + if is_aisle { AISLE } else { 0.0 };
    }
    seats.last().map_or(0.0, |seat| seat.position.x)
}

/// Converts the list's own positions from whatever unit they have. Standing areas go behind the seats.
pub fn scale(plan: &mut Plan) {
    let rows = plan.zones.iter().flat_map(|zone| &zone.rows);
    let spacings = rows.flat_map(|row| {
        let points = Vec::from_iter(row.seats.iter().map(|seat| seat.position));
        let order = adjacency::row_order(&points);
        adjacency::spacings(&Vec::from_iter(order.into_iter().map(|at| points[at])))
    });
    let factor = adjacency::pitch(spacings).map_or(1.0, |pitch| SEAT_PITCH / pitch.max(0.001));
    // The position of the next standing area: at the left edge, behind the last row.
    let mut next = Point::new(f64::MAX, f64::MIN);
    let rows = plan.zones.iter_mut().flat_map(|zone| &mut zone.rows);
    for seat in rows.flat_map(|row| &mut row.seats) {
        let (x, y) = (seat.position.x * factor, seat.position.y * factor);
        seat.position = Point { x, y }.rounded();
        next = Point::new(next.x.min(x), next.y.max(y + MARGIN));
    }
    for zone in plan.zones.iter_mut().filter(|zone| zone.rows.is_empty()) {
        zone.position = next;
        next.y += STANDING_SIZE.height + MARGIN;
    }
    auditorium::add_stage(plan, STAGE);
}

//! Who sits beside whom, from where the seats are and not from their numbers: odd and even numbers
//! on either side of a stair, gaps in the numbering and curved rows must not matter.
//!
//! *Sequence*: a row is taken as listed, unless walking its seats along the row's long axis is
//! clearly shorter than walking them as listed (a row bent by more than a half circle has to be
//! listed in sequence). *Aisle*: a gap wider than 1.6 times the row's pitch, the median of its
//! spacings; rows with fewer than four seats take their section's pitch. *Table*: seats that stand around something, as
//! at a table or in a box, are taken around it and have no aisle, so whoever sits opposite sits beside.

use super::model::Point;

const AISLE_PITCHES: f64 = 1.6;
/// Fewest spacings whose median is a pitch to go by.
const SPACINGS_MIN: usize = 3;
/// The most seats that are a table, and how far apart neighbours around it may be, in pitches.
const TABLE_SEATS_MAX: usize = 20;
const TABLE_GAP_PITCHES: f64 = 4.0;
/// How far from one line the seats of a table are at least, in pitches.
const TABLE_DEPTH_PITCHES: f64 = 0.5;
/// How much shorter the walk along the axis must be than the one listed.
const CLEARLY_SHORTER: f64 = 0.999;

/// The indices of the seats in the sequence they stand in.
pub(super) fn sequence(seats: &[Point]) -> Vec<usize> {
    let listed: Vec<usize> = (0..seats.len()).collect();
    if seats.len() < 3 {
        return listed;
    }
    let along = along_axis(seats);
    match walk(seats, &along) < walk(seats, &listed) * CLEARLY_SHORTER {
        true => along,
        false => listed,
    }
}

/// The indices of seats around a table, from the one listed first to its nearest neighbour and on; `None`: they stand
/// in a line, straight or bent.
pub(super) fn around(seats: &[Point]) -> Option<Vec<usize>> {
    let (first, _) = seats.split_first()?;
    if !(4..=TABLE_SEATS_MAX).contains(&seats.len()) {
        return None;
    }
    let nearest = (0..seats.len()).map(|at| {
        let others = seats.iter().enumerate().filter(|(other, _)| *other != at);
        let distances = others.map(|(_, other)| distance(seats[at], *other));
        distances.fold(f64::INFINITY, f64::min)
    });
    let nearest: Vec<f64> = nearest.collect();
    // Two seats on one point have no sequence: each reading would turn them round.
    if nearest.contains(&0.0) {
        return None;
    }
    let pitch = pitch(nearest.into_iter())?;
    let count = seats.len() as f64;
    // Sorts by position first, so that neither the sums nor ties of angles depend on how the seats are listed.
    let mut ring: Vec<usize> = (0..seats.len()).collect();
    ring.sort_by(|a, b| {
        let (a, b) = (seats[*a], seats[*b]);
        a.x.total_cmp(&b.x).then(a.y.total_cmp(&b.y))
    });
    let middle = Point {
        x: ring.iter().map(|at| seats[*at].x).sum::<f64>() / count,
        y: ring.iter().map(|at| seats[*at].y).sum::<f64>() / count,
    };
    if depth(seats, middle) < pitch * TABLE_DEPTH_PITCHES {
        return None;
    }
    let angle = |index: &usize| {
        let from = seats[*index].minus(middle);
        from.y.atan2(from.x)
    };
    ring.sort_by(|a, b| angle(a).total_cmp(&angle(b)));
    let start = ring.iter().position(|index| *index == 0)?;
    ring.rotate_left(start);
    let (next, last) = (ring[1], ring[ring.len() - 1]);
    if distance(*first, seats[last]) < distance(*first, seats[next]) {
        ring[1..].reverse();
    }
    let steps = ring.iter().zip(ring.iter().cycle().skip(1));
    let mut steps = steps.map(|(from, to)| distance(seats[*from], seats[*to]));
    let is_closed = steps.all(|step| step <= pitch * TABLE_GAP_PITCHES);
    is_closed.then_some(ring)
}

/// How far apart two lines would be that lie as far from the seats' long axis as the seats do.
fn depth(seats: &[Point], middle: Point) -> f64 {
    let (mut xx, mut yy, mut xy) = (0.0, 0.0, 0.0);
    for seat in seats {
        let from = seat.minus(middle);
        xx += from.x * from.x;
        yy += from.y * from.y;
        xy += from.x * from.y;
    }
    // The smaller variance of the two along the axes of the ellipse that the seats fill.
    let least = (xx + yy) / 2.0 - ((xx - yy) / 2.0).hypot(xy);
    2.0 * (least.max(0.0) / seats.len() as f64).sqrt()
}

/// Spacings between successive seats of a row.
pub(super) fn spacings(seats: &[Point]) -> Vec<f64> {
    seats
        .windows(2)
        .map(|pair| distance(pair[0], pair[1]))
        .collect()
}

/// The pitch of a section: the median of the spacings of all its rows.
pub(super) fn pitch(spacings: impl Iterator<Item = f64>) -> Option<f64> {
    // Seats that stand on one point say nothing about how far neighbours are apart.
    let mut spacings: Vec<f64> = spacings.filter(|spacing| *spacing > 0.0).collect();
    spacings.sort_by(f64::total_cmp);
    spacings.get(spacings.len().saturating_sub(1) / 2).copied()
}

/// For each spacing of a row, whether it is an aisle.
pub(super) fn aisles(spacings: &[f64], section_pitch: Option<f64>) -> Vec<bool> {
    let own = match spacings.len() >= SPACINGS_MIN {
        true => pitch(spacings.iter().copied()),
        false => section_pitch,
    };
    let widest = own.map_or(f64::INFINITY, |pitch| pitch * AISLE_PITCHES);
    spacings.iter().map(|spacing| *spacing > widest).collect()
}

fn distance(a: Point, b: Point) -> f64 {
    let between = b.minus(a);
    between.x.hypot(between.y)
}

fn walk(seats: &[Point], sequence: &[usize]) -> f64 {
    let step = |pair: &[usize]| distance(seats[pair[0]], seats[pair[1]]);
    sequence.windows(2).map(step).sum()
}

/// Along the axis of most variance. The axis is computed from integers, so that it does not depend
/// on the sequence the seats are listed in.
fn along_axis(seats: &[Point]) -> Vec<usize> {
    let tenths = |value: f64| (value * 10.0).round() as i128;
    let n = seats.len() as i128;
    let (mut x, mut y, mut xx, mut yy, mut xy) = (0, 0, 0, 0, 0);
    for seat in seats {
        let at = (tenths(seat.x), tenths(seat.y));
        x += at.0;
        y += at.1;
        xx += at.0 * at.0;
        yy += at.1 * at.1;
        xy += at.0 * at.1;
    }
    let across = 2 * (n * xy - x * y);
    let along = (n * xx - x * x) - (n * yy - y * y);
    let angle = 0.5 * (across as f64).atan2(along as f64);
    let (sin, cos) = angle.sin_cos();
    let key = |index: &usize| {
        let seat = seats[*index];
        (seat.x * cos + seat.y * sin, seat.x, seat.y)
    };
    let mut sequence: Vec<usize> = (0..seats.len()).collect();
    sequence.sort_by(|a, b| {
        let (a, b) = (key(a), key(b));
        let axis = a.0.total_cmp(&b.0);
        axis.then(a.1.total_cmp(&b.1)).then(a.2.total_cmp(&b.2))
    });
    // The end that is listed first is the row's start.
    if sequence.last() < sequence.first() {
        sequence.reverse();
    }
    sequence
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on_a_line(xs: &[f64]) -> Vec<Point> {
        xs.iter().map(|x| Point { x: *x, y: 5.0 }).collect()
    }

    /// A row of seats 25 apart on a circle.
    fn on_a_curve(seats: usize, radius: f64) -> Vec<Point> {
        let angle = |n: usize| n as f64 * 25.0 / radius;
        let at = |n| Point {
            x: radius * angle(n).sin(),
            y: radius * angle(n).cos(),
        };
        (0..seats).map(at).collect()
    }

    #[test]
    fn a_gap_wider_than_one_and_six_tenths_pitches_is_an_aisle() {
        let spacings = spacings(&on_a_line(&[0.0, 25.0, 50.0, 91.0, 116.0, 155.0]));
        assert_eq!(aisles(&spacings, None), [false, false, true, false, false]);
    }

    #[test]
    fn a_short_row_goes_by_its_sections_pitch() {
        let spacings = spacings(&on_a_line(&[0.0, 100.0]));
        assert_eq!(aisles(&spacings, Some(25.0)), [true]);
        assert_eq!(aisles(&spacings, None), [false]);
    }

    #[test]
    fn two_seats_on_one_point_make_no_table() {
        let mut seats = vec![(0.0, 0.0), (2.0, 0.0), (2.0, 2.0), (0.0, 2.0)];
        let points = |seats: &[(f64, f64)]| {
            let seats = seats.iter();
            seats
                .map(|(x, y)| Point { x: *x, y: *y })
                .collect::<Vec<_>>()
        };
        assert!(around(&points(&seats)).is_some());
        seats.push((2.0, 2.0));
        assert_eq!(around(&points(&seats)), None);
    }

    #[test]
    fn seats_in_one_direction_from_the_middle_keep_their_sequence_however_they_are_listed() {
        let ring = |seats: [(f64, f64); 5]| {
            let ring = around(&seats.map(|(x, y)| Point { x, y })).expect("is a table");
            ring.into_iter().map(|at| seats[at]).collect::<Vec<_>>()
        };
        let mut seats = [(4.0, 0.0), (0.0, 3.0), (0.0, 5.0), (-4.0, 0.0), (0.0, -4.0)];
        let first = ring(seats);
        seats.swap(1, 2);
        assert_eq!(ring(seats), first);
    }

    #[test]
    fn odd_numbers_listed_before_even_ones_are_put_in_sequence() {
        let listed = on_a_line(&[0.0, 50.0, 100.0, 25.0, 75.0]);
        assert_eq!(sequence(&listed), [0, 3, 1, 4, 2]);
    }

    #[test]
    fn a_curved_row_listed_in_sequence_stays_as_it_is() {
        for seats in [3, 40, 60] {
            let row = on_a_curve(seats, 300.0);
            assert_eq!(sequence(&row), (0..seats).collect::<Vec<_>>());
            assert!(!aisles(&spacings(&row), None).contains(&true));
        }
    }

    /// Two lines that face each other, listed in pairs.
    fn facing(pairs: usize, across: f64) -> Vec<Point> {
        let seat = |n: usize| Point {
            x: (n % 2) as f64 * across,
            y: (n / 2) as f64 * 25.0,
        };
        (0..2 * pairs).map(seat).collect()
    }

    #[test]
    fn who_sits_at_a_table_sits_together() {
        assert_eq!(around(&facing(4, 60.0)), Some(vec![0, 2, 4, 6, 7, 5, 3, 1]));
        // A box: two in front, two behind.
        assert_eq!(around(&facing(2, 20.0)), Some(vec![0, 1, 3, 2]));
        let at = |n: usize| {
            let (sin, cos) = (n as f64 * std::f64::consts::TAU / 8.0).sin_cos();
            let (x, y) = (33.0 * cos, 33.0 * sin);
            Point { x, y }
        };
        let round: Vec<Point> = (0..8).map(at).collect();
        assert_eq!(around(&round).map(|ring| ring.len()), Some(8));
    }

    #[test]
    fn a_row_is_no_table_whatever_its_length_and_bend() {
        for seats in 4..=40 {
            for radius in [150.0, 300.0, 2_000.0] {
                if seats as f64 * 25.0 < radius * 3.0 {
                    assert_eq!(
                        around(&on_a_curve(seats, radius)),
                        None,
                        "{seats}, {radius}"
                    );
                }
            }
        }
        assert_eq!(around(&on_a_line(&[0.0, 25.0, 100.0, 125.0])), None);
        assert_eq!(around(&facing(4, 200.0)), None, "another block");
        assert_eq!(around(&facing(20, 60.0)), None, "two rows");
    }

    #[test]
    fn seats_on_one_point_are_no_pitch() {
        let spacings = spacings(&on_a_line(&[0.0, 0.0, 0.0, 25.0, 50.0]));
        assert_eq!(aisles(&spacings, None), [false, false, false, false]);
    }
}

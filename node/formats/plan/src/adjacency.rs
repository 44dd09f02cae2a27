//! Determines which seats are neighbours. It uses their positions instead of their numbers, so that odd and even
//! numbering, gaps in the numbering and curved rows make no difference.
//!
//! - A row keeps its listed order, unless the path through its seats along its long axis is clearly shorter. A row that
//!   bends by more than a half circle must therefore be listed in order.
//! - A row's *pitch* is the median distance between neighbours. A gap of more than 1.6 pitches is an aisle. Rows with
//!   fewer than four seats use their section's pitch.
//! - Seats around a table or in a box are ordered as a ring without aisles, so opposite seats count as being together.

use super::model::Point;

const AISLE_PITCHES: f64 = 1.6;
/// The number of spacings that a row needs for their median to be a reliable pitch.
const SPACINGS_MIN: usize = 3;
const TABLE_SEATS_MAX: usize = 20;
/// The widest gap between neighbours at a table.
const TABLE_GAP_PITCHES: f64 = 4.0;
/// The minimum `depth` of a table. Anything flatter is a row.
const TABLE_DEPTH_PITCHES: f64 = 0.5;
/// A row is reordered only if that shrinks its path to less than this fraction.
const CLEARLY_SHORTER: f64 = 0.999;

/// Returns the indices of a row's seats in physical order.
pub(super) fn row_order(seats: &[Point]) -> Vec<usize> {
    let listed: Vec<usize> = (0..seats.len()).collect();
    if seats.len() < 3 {
        return listed;
    }
    let sorted = axis_order(seats);
    if path_length(seats, &sorted) < path_length(seats, &listed) * CLEARLY_SHORTER { sorted } else { listed }
}

/// Returns the indices of the seats around a table, from the first listed seat towards its nearer neighbour. Returns
/// `None` if the seats form a straight or curved line.
pub(super) fn table_order(seats: &[Point]) -> Option<Vec<usize>> {
    let (first, _) = seats.split_first()?;
    if !(4..=TABLE_SEATS_MAX).contains(&seats.len()) {
        return None;
    }
    let nearest = (0..seats.len()).map(|at| {
        let others = seats.iter().enumerate().filter(|(other, _)| *other != at);
        others.map(|(_, other)| distance(seats[at], *other)).fold(f64::INFINITY, f64::min)
    });
    let nearest: Vec<f64> = nearest.collect();
    // Two seats at the same position have no stable order: every import would swap them.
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
    let centre = Point::new(
        ring.iter().map(|at| seats[*at].x).sum::<f64>() / count,
        ring.iter().map(|at| seats[*at].y).sum::<f64>() / count,
    );
    if depth(seats, centre) < pitch * TABLE_DEPTH_PITCHES {
        return None;
    }
    // Order the seats by their angle around the centre. They form a table only if the ring has no wide gap.
    let angle = |index: &usize| {
        let offset = seats[*index].minus(centre);
        offset.y.atan2(offset.x)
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

/// Returns twice the root-mean-square distance of the seats from their long axis. For two parallel lines of seats, that
/// is the distance between the lines.
fn depth(seats: &[Point], centre: Point) -> f64 {
    let (mut xx, mut yy, mut xy) = (0.0, 0.0, 0.0);
    for seat in seats {
        let offset = seat.minus(centre);
        xx += offset.x * offset.x;
        yy += offset.y * offset.y;
        xy += offset.x * offset.y;
    }
    // The smaller eigenvalue of the scatter matrix is the spread along the short axis.
    let spread = (xx + yy) / 2.0 - ((xx - yy) / 2.0).hypot(xy);
    2.0 * (spread.max(0.0) / seats.len() as f64).sqrt()
}

pub(super) fn spacings(seats: &[Point]) -> Vec<f64> {
    seats.windows(2).map(|pair| distance(pair[0], pair[1])).collect()
}

pub(super) fn pitch(spacings: impl Iterator<Item = f64>) -> Option<f64> {
    // Seats at the same position say nothing about the distance between neighbours.
    let mut spacings: Vec<f64> = spacings.filter(|spacing| *spacing > 0.0).collect();
    spacings.sort_by(f64::total_cmp);
    spacings.get(spacings.len().saturating_sub(1) / 2).copied()
}

pub(super) fn aisles(spacings: &[f64], section_pitch: Option<f64>) -> Vec<bool> {
    let row_pitch = if spacings.len() >= SPACINGS_MIN { pitch(spacings.iter().copied()) } else { section_pitch };
    let widest = row_pitch.map_or(f64::INFINITY, |pitch| pitch * AISLE_PITCHES);
    spacings.iter().map(|spacing| *spacing > widest).collect()
}

fn distance(a: Point, b: Point) -> f64 {
    let offset = b.minus(a);
    offset.x.hypot(offset.y)
}

fn path_length(seats: &[Point], order: &[usize]) -> f64 {
    let step = |pair: &[usize]| distance(seats[pair[0]], seats[pair[1]]);
    order.windows(2).map(step).sum()
}

/// Returns the seats' indices, sorted along the axis of greatest variance. The axis is computed in integers, so it does
/// not depend on the order in which the seats are listed.
fn axis_order(seats: &[Point]) -> Vec<usize> {
    let tenths = |value: f64| (value * 10.0).round() as i128;
    let n = seats.len() as i128;
    let (mut sum_x, mut sum_y, mut xx, mut yy, mut xy) = (0, 0, 0, 0, 0);
    for seat in seats {
        let (x, y) = (tenths(seat.x), tenths(seat.y));
        sum_x += x;
        sum_y += y;
        xx += x * x;
        yy += y * y;
        xy += x * y;
    }
    // The axis satisfies tan(2 × angle) = 2 cov(x, y) / (var(x) − var(y)). Both terms are scaled by n², which cancels
    // out and avoids a division.
    let double_covariance = 2 * (n * xy - sum_x * sum_y);
    let variance_gap = (n * xx - sum_x * sum_x) - (n * yy - sum_y * sum_y);
    let angle = 0.5 * (double_covariance as f64).atan2(variance_gap as f64);
    let (sin, cos) = angle.sin_cos();
    let projection = |seat: Point| seat.x * cos + seat.y * sin;
    let mut order: Vec<usize> = (0..seats.len()).collect();
    order.sort_by(|a, b| {
        let (a, b) = (seats[*a], seats[*b]);
        projection(a).total_cmp(&projection(b)).then(a.x.total_cmp(&b.x)).then(a.y.total_cmp(&b.y))
    });
    // The end that is listed first is the row's start.
    if order.last() < order.first() {
        order.reverse();
    }
    order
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
        let at = |n| Point::new(radius * angle(n).sin(), radius * angle(n).cos());
        (0..seats).map(at).collect()
    }

    #[test]
    fn gap_above_threshold_is_an_aisle() {
        let spacings = spacings(&on_a_line(&[0.0, 25.0, 50.0, 91.0, 116.0, 155.0]));
        assert_eq!(aisles(&spacings, None), [false, false, true, false, false]);
    }

    #[test]
    fn short_row_uses_section_pitch() {
        let spacings = spacings(&on_a_line(&[0.0, 100.0]));
        assert_eq!(aisles(&spacings, Some(25.0)), [true]);
        assert_eq!(aisles(&spacings, None), [false]);
    }

    #[test]
    fn coincident_seats_do_not_form_a_table() {
        let seats = [(0.0, 0.0), (2.0, 0.0), (2.0, 2.0), (0.0, 2.0), (2.0, 2.0)];
        let seats = seats.map(|(x, y)| Point { x, y });
        assert!(table_order(&seats[..4]).is_some());
        assert_eq!(table_order(&seats), None);
    }

    #[test]
    fn order_of_seats_at_the_same_angle_does_not_depend_on_listing() {
        let ring = |seats: [(f64, f64); 5]| {
            let ring = table_order(&seats.map(|(x, y)| Point { x, y })).expect("is a table");
            ring.into_iter().map(|at| seats[at]).collect::<Vec<_>>()
        };
        let mut seats = [(4.0, 0.0), (0.0, 3.0), (0.0, 5.0), (-4.0, 0.0), (0.0, -4.0)];
        let first = ring(seats);
        seats.swap(1, 2);
        assert_eq!(ring(seats), first);
    }

    #[test]
    fn odd_seats_listed_before_even_seats_are_reordered() {
        let listed = on_a_line(&[0.0, 50.0, 100.0, 25.0, 75.0]);
        assert_eq!(row_order(&listed), [0, 3, 1, 4, 2]);
    }

    #[test]
    fn curved_row_keeps_its_listed_order() {
        for seats in [3, 40, 60] {
            let row = on_a_curve(seats, 300.0);
            assert_eq!(row_order(&row), (0..seats).collect::<Vec<_>>());
            assert!(!aisles(&spacings(&row), None).contains(&true));
        }
    }

    /// Two lines that face each other, listed in pairs.
    fn facing(pairs: usize, across: f64) -> Vec<Point> {
        let seat = |n: usize| Point::new((n % 2) as f64 * across, (n / 2) as f64 * 25.0);
        (0..2 * pairs).map(seat).collect()
    }

    #[test]
    fn table_seats_form_a_ring() {
        assert_eq!(table_order(&facing(4, 60.0)), Some(vec![0, 2, 4, 6, 7, 5, 3, 1]));
        // A box: two in front, two behind.
        assert_eq!(table_order(&facing(2, 20.0)), Some(vec![0, 1, 3, 2]));
        let at = |n: usize| {
            let (sin, cos) = (n as f64 * std::f64::consts::TAU / 8.0).sin_cos();
            let (x, y) = (33.0 * cos, 33.0 * sin);
            Point { x, y }
        };
        let round: Vec<Point> = (0..8).map(at).collect();
        assert_eq!(table_order(&round).map(|ring| ring.len()), Some(8));
    }

    #[test]
    fn row_of_any_length_and_curve_is_not_a_table() {
        for seats in 4..=40 {
            for radius in [150.0, 300.0, 2_000.0] {
                if seats as f64 * 25.0 < radius * 3.0 {
                    let row = on_a_curve(seats, radius);
                    assert_eq!(table_order(&row), None, "{seats}, {radius}");
                }
            }
        }
        assert_eq!(table_order(&on_a_line(&[0.0, 25.0, 100.0, 125.0])), None);
        assert_eq!(table_order(&facing(4, 200.0)), None, "another block");
        assert_eq!(table_order(&facing(20, 60.0)), None, "two rows");
    }

    #[test]
    fn pitch_ignores_coincident_seats() {
        let spacings = spacings(&on_a_line(&[0.0, 0.0, 0.0, 25.0, 50.0]));
        assert_eq!(aisles(&spacings, None), [false, false, false, false]);
    }
}

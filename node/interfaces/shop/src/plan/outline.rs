//! Draws a seating plan as a small grey picture. Its size does not grow with the number of seats.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::compact::usual_distance;
use crate::prelude::*;

/// The longer side of a picture, in its own units.
const SIDE: f64 = 600.0;
/// Seats that are closer than this are drawn as areas, on a grid of this size.
pub(crate) const CELL: i32 = 6;
/// Visible on both a light and a dark page.
pub(crate) const GREY: &str = "#8b8a9b";
const CORNERS_MAX: usize = 1_000;
const DOTS_MAX: usize = 5_000;

/// Maps a part of a plan onto a picture.
#[derive(Clone, Copy, Debug)]
pub struct Frame {
    origin: [f64; 2],
    scale: f64,
    /// The usual distance between seats, in the plan's units.
    pub pitch: f64,
    pub size: [i32; 2],
}

impl Frame {
    pub(crate) fn of_plan(map: &api::SeatMap) -> Frame {
        let seats = Vec::from_iter(map.sections.iter().flat_map(seats));
        let mut points = areas(map).concat();
        points.extend(seats.iter().map(|seat| [seat.x, seat.y]));
        points.extend(map.stage.iter().map(|it| [it.x, it.y].map(f64::from)));
        Frame::around(&points, usual_distance(&seats))
    }

    pub(crate) fn around(points: &[[f64; 2]], pitch: f64) -> Frame {
        let bound = |pick: fn(f64, f64) -> f64| {
            [0_usize, 1].map(|axis| points.iter().map(|it| it[axis]).reduce(pick).unwrap_or(0.0))
        };
        let (least, most) = (bound(f64::min), bound(f64::max));
        let extent = [most[0] - least[0], most[1] - least[1]];
        let longest = extent[0].max(extent[1]);
        let margin = pitch.max(longest / 20.0);
        let scale = SIDE / (longest + 2.0 * margin);
        Frame {
            origin: least.map(|it| it - margin),
            scale,
            pitch,
            size: extent.map(|it| ((it + 2.0 * margin) * scale).round() as i32),
        }
    }

    pub fn at(&self, point: [f64; 2]) -> [i32; 2] {
        [0_usize, 1].map(|axis| ((point[axis] - self.origin[axis]) * self.scale).round() as i32)
    }

    /// Returns the diameter of a seat in the picture.
    pub fn dot(&self) -> i32 {
        (self.pitch * self.scale * 0.75) as i32
    }

    pub(crate) fn view_box(&self) -> String {
        format!("0 0 {} {}", self.size[0], self.size[1])
    }

    /// Returns a path that shows each point as a dot, if its line has round caps.
    pub fn dots(&self, points: &[[f64; 2]]) -> String {
        let (mut path, mut last) = (String::new(), [0, 0]);
        for [x, y] in points.iter().map(|point| self.at(*point)) {
            let _ = write!(path, "m{} {}h0", x - last[0], y - last[1]);
            last = [x, y];
        }
        path
    }

    pub(crate) fn polygon(&self, corners: &[[f64; 2]], corners_max: usize) -> String {
        let kept = corners.iter().step_by(corners.len().div_ceil(corners_max).max(1));
        let points = kept.map(|it| self.at(*it)).map(|[x, y]| format!("{x} {y}"));
        format!("M{}z", Vec::from_iter(points).join(" "))
    }
}

pub fn seats(section: &api::Section) -> impl Iterator<Item = &api::Seat> {
    let all = section.rows.iter().flat_map(|row| &row.seats);
    all.filter(move |seat| !section.retired && !seat.retired)
}

/// Returns the corners of the stage and of each standing area.
fn areas(map: &api::SeatMap) -> Vec<Vec<[f64; 2]>> {
    let stage = map.stage.iter().map(|stage| {
        let corners = stage.outline.as_chunks::<2>().0.iter();
        Vec::from_iter(corners.map(|it| it.map(f64::from)))
    });
    let sections = map.sections.iter().filter(|it| !it.retired);
    let all = stage.chain(sections.map(|it| it.outline.as_chunks::<2>().0.to_vec()));
    all.filter(|it| !it.is_empty()).take(CORNERS_MAX / 4).collect()
}

pub fn file(map: &api::SeatMap, frame: Frame) -> String {
    let points = Vec::from_iter(map.sections.iter().flat_map(seats).map(|it| [it.x, it.y]));
    let (path, width, cap) = if frame.dot() >= CELL && points.len() <= DOTS_MAX {
        (frame.dots(&points), frame.dot(), "round")
    } else {
        let cells = points.iter().map(|it| frame.at(*it)).map(|[x, y]| (y / CELL, x / CELL));
        let (cells, mut path) = (Vec::from_iter(BTreeSet::from_iter(cells)), String::new());
        // Draw one line for each horizontal run of occupied cells.
        for run in cells.chunk_by(|&(y, x), &next| next == (y, x + 1)) {
            let ((y, x), length) = (run[0], run.len() as i32);
            let _ = write!(path, "M{} {}h{}", x * CELL, y * CELL + CELL / 2, length * CELL);
        }
        (path, CELL, "butt")
    };
    let areas = areas(map);
    let picture = html! {
        svg xmlns="http://www.w3.org/2000/svg" viewBox=(frame.view_box()) {
            g fill=(GREY) opacity=".25" {
                @for area in &areas { path d=(frame.polygon(area, CORNERS_MAX / areas.len())) {} }
            }
            path d=(path) stroke=(GREY) stroke-width=(width) stroke-linecap=(cap) opacity=".55" {}
        }
    };
    picture.into_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_hall_shows_its_seats_and_a_stadium_stays_small() {
        let picture = |side: u32| {
            let row = |y: u32| api::Row {
                label: String::new(),
                seats: Vec::from_iter((0..side).map(|x| api::Seat {
                    x: x.into(),
                    y: y.into(),
                    retired: x + y == 0,
                    ..Default::default()
                })),
            };
            let sections = vec![api::Section { rows: (0..side).map(row).collect(), ..Default::default() }];
            let map = api::SeatMap { sections, ..Default::default() };
            file(&map, Frame::of_plan(&map))
        };
        assert_eq!(picture(10).matches("h0").count(), 99);
        assert!(picture(300).len() < 2_000);
    }
}

//! The oval that a stadium's rows follow. It consists of four arcs that join smoothly, so outer rows are concentric
//! with inner ones. Angles are in radians, clockwise from east (y points down). Positions are relative to the centre of
//! the pitch.

use std::f64::consts::{PI, TAU};

use crate::model::Point;

pub(super) struct Oval {
    /// Both are measured at the inner edge.
    pub half_length: f64,
    pub half_width: f64,
    end_radius: f64,
    side_radius: f64,
    end_angle: f64,
    end_sectors: u32,
    side_sectors: u32,
}

/// The part of an arc that one block occupies.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sector {
    centre: Point,
    radius: f64,
    pub from: f64,
    pub to: f64,
    /// Whether the sector is behind a goal.
    pub is_end: bool,
    /// The distance from the middle of the arc, which is 1 at the arc's ends.
    pub off_centre: f64,
    /// Whether the sector is in the middle of the west end, where the standing terrace goes.
    pub terrace: bool,
}

impl Oval {
    /// Returns the oval around a pitch of 105 by 68 metres, multiplied by `scale`.
    pub fn scaled(scale: f64) -> Oval {
        // Half the length, half the width, and the radius of the ends, in decimetres.
        let (a, b, r) = (750.0 * scale, 560.0 * scale, 420.0 * scale);
        // For a smooth join, the end's circle touches the side's from inside, so their centres are `side_radius - r`
        // apart. Pythagoras then gives the radius.
        let side_radius = (a * a - 2.0 * a * r + b * b) / (2.0 * (b - r));
        let sectors = |count: f64| (count * scale).round().max(1.0) as u32;
        Oval {
            half_length: a,
            half_width: b,
            end_radius: r,
            side_radius,
            end_angle: (side_radius - b).atan2(a - r),
            end_sectors: sectors(6.0),
            side_sectors: sectors(12.0),
        }
    }

    /// Returns all sectors, clockwise from the north-east corner.
    pub fn sectors(&self) -> Vec<Sector> {
        let end = self.half_length - self.end_radius;
        let side = self.side_radius - self.half_width;
        // The east, south, west and north arcs: each one's centre, its middle angle, and whether it is behind a goal.
        let arcs = [
            (Point { x: end, y: 0.0 }, 0.0, true),
            (Point { x: 0.0, y: -side }, PI / 2.0, false),
            (Point { x: -end, y: 0.0 }, PI, true),
            (Point { x: 0.0, y: side }, TAU * 0.75, false),
        ];
        let mut sectors = Vec::new();
        for (index, (centre, middle, is_end)) in arcs.into_iter().enumerate() {
            let (radius, half_angle, count) = if is_end {
                (self.end_radius, self.end_angle, self.end_sectors)
            } else {
                let side_angle = PI / 2.0 - self.end_angle;
                (self.side_radius, side_angle, self.side_sectors)
            };
            let width = 2.0 * half_angle / f64::from(count);
            for n in 0..count {
                let from = middle - half_angle + width * f64::from(n);
                let off_centre = ((f64::from(n) + 0.5) * 2.0 / f64::from(count) - 1.0).abs();
                sectors.push(Sector {
                    centre,
                    radius,
                    from,
                    to: from + width,
                    is_end,
                    off_centre,
                    // The middle two thirds of the west arc.
                    terrace: index == 2 && off_centre < 0.67,
                });
            }
        }
        sectors
    }
}

impl Sector {
    /// Returns the point at `angle` that is `depth` outside the inner edge.
    pub fn at(&self, depth: f64, angle: f64) -> Point {
        let radius = self.radius + depth;
        let arm = Point::new(radius * angle.cos(), radius * angle.sin());
        self.centre.plus(arm)
    }

    pub fn length(&self, depth: f64) -> f64 {
        (self.radius + depth) * (self.to - self.from)
    }

    /// Returns the angle of the point that is `offset` from the middle of the row at `depth`.
    pub fn angle(&self, depth: f64, offset: f64) -> f64 {
        (self.from + self.to) / 2.0 + offset / (self.radius + depth)
    }
}

impl Point {
    /// Rounds to tenths of a unit, which are centimetres in a stadium.
    pub(crate) fn round_to_tenths(self) -> Point {
        // Adding zero turns -0.0 into 0.0.
        let round = |value: f64| (value * 10.0).round() / 10.0 + 0.0;
        Point::new(round(self.x), round(self.y))
    }

    pub(super) fn ceil(self) -> Point {
        Point::new(self.x.ceil(), self.y.ceil())
    }
}

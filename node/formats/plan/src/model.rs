//! The data model of a plan file, and its serialisation to JSON. Reading and validation are in `parse`.

mod area;

use std::sync::Arc;

use serde::{Serialize, Serializer};

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Plan {
    pub name: String,
    pub categories: Vec<Category>,
    pub zones: Vec<Zone>,
    pub size: Size,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wheelchair_marks: Option<crate::WheelchairMarks>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Category {
    pub name: String,
    pub color: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Size {
    pub width: f64,
    pub height: f64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Point {
    pub x: f64,
    pub y: f64,
}

impl Point {
    pub(crate) const fn new(x: f64, y: f64) -> Point {
        Point { x, y }
    }

    /// Returns the top left and bottom right corners of the bounding box, or `None` if there are no points.
    pub(crate) fn bounds(points: impl IntoIterator<Item = Point>) -> Option<(Point, Point)> {
        let mut points = points.into_iter();
        let first = points.next()?;
        Some(points.fold((first, first), |(min, max), Point { x, y }| {
            let min = Point::new(min.x.min(x), min.y.min(y));
            (min, Point::new(max.x.max(x), max.y.max(y)))
        }))
    }

    pub fn plus(self, other: Point) -> Point {
        Point::new(self.x + other.x, self.y + other.y)
    }

    pub fn minus(self, other: Point) -> Point {
        Point::new(self.x - other.x, self.y - other.y)
    }

    /// Rounds to thousandths, which removes floating-point noise from sums of positions.
    pub fn rounded(self) -> Point {
        // Adding 0.0 turns a negative zero into a positive one.
        let round = |value: f64| (value * 1000.0).round() / 1000.0 + 0.0;
        Point::new(round(self.x), round(self.y))
    }
}

/// Converts a coordinate to tenths of a unit, saturating.
pub(crate) fn tenths(value: f64) -> i32 {
    (value * 10.0).round() as i32
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Zone {
    pub name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uuid: Option<String>,
    pub position: Point,
    pub rows: Vec<Row>,
    pub areas: Vec<Area>,
}

impl Zone {
    /// Returns the absolute positions of all seats, and of the corners of all areas.
    pub(crate) fn points(&self) -> impl Iterator<Item = Point> {
        let seats = self.rows.iter().flat_map(|row| row.seats.iter().map(|seat| row.position.plus(seat.position)));
        seats.chain(self.areas.iter().flat_map(Area::outline)).map(|point| self.position.plus(point))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Row {
    pub row_number: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub row_label: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seat_label: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uuid: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub row_number_position: Option<String>,
    pub position: Point,
    pub seats: Vec<Seat>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Seat {
    pub seat_guid: String,
    pub seat_number: String,
    pub position: Point,
    #[serde(serialize_with = "shared_text")]
    pub category: Arc<str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uuid: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub radius: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_direction: Option<String>,
    /// If any seat of a row sets this, the row keeps its listed order and no aisles are inferred.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub aisle_after: Option<bool>,
}

fn shared_text<S: Serializer>(text: &Arc<str>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(text)
}

/// A drawn element, such as a stage, a wall, a label or a standing area.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Area {
    #[serde(flatten)]
    pub shape: Shape,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub border_color: Option<String>,
    /// Degrees, around `position`.
    pub rotation: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uuid: Option<String>,
    pub position: Point,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<Text>,
    /// Marks the stage, whatever its text says.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stage: bool,
}

/// Positions and sizes are relative to the area's position: the corner of a rectangle, the centre
/// of a circle or ellipse.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(tag = "shape", rename_all = "lowercase")]
pub enum Shape {
    #[default]
    Text,
    Rectangle {
        rectangle: Size,
    },
    Circle {
        circle: Circle,
    },
    Ellipse {
        ellipse: Ellipse,
    },
    Polygon {
        polygon: Polygon,
    },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Circle {
    pub radius: f64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Ellipse {
    pub radius: Point,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Polygon {
    pub points: Vec<Point>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Text {
    pub position: Point,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
    pub text: String,
}

impl Plan {
    /// Serialises the plan as compact JSON with a trailing newline.
    pub fn to_json(&self) -> Vec<u8> {
        // Serialising plain structs into memory cannot fail.
        let mut bytes = serde_json::to_vec(self).unwrap_or_default();
        bytes.push(b'\n');
        bytes
    }

    pub fn seats(&self) -> impl Iterator<Item = &Seat> {
        self.zones.iter().flat_map(|zone| &zone.rows).flat_map(|row| &row.seats)
    }
}

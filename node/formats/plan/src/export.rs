//! A layout back into a plan that reads back as the same layout. A seat's id becomes its `seat_guid`; positions are
//! absolute. Only a row whose positions would mislead a reader gets `aisle_after`.

use std::collections::BTreeMap;
use std::sync::Arc;

use domain::venue::Attributes;
use proto::channel::v1;

use super::model::{Area, Category, Plan, Point, Polygon, Row, Seat, Shape, Size, Text, Zone};
use super::{adjacency, convention};

pub(super) fn export(seat_map: &v1::SeatMap) -> Plan {
    let mut names = Names::new(&seat_map.categories);
    let zones = seat_map
        .sections
        .iter()
        .map(|section| zone(section, &mut names));
    let areas: Vec<Area> = seat_map
        .stage
        .iter()
        .chain(&seat_map.shapes)
        .map(drawn)
        .collect();
    let drawing = (!areas.is_empty()).then(|| Zone {
        name: "Drawing".into(),
        areas,
        ..Zone::default()
    });
    let zones = zones.chain(drawing).collect();
    Plan {
        name: seat_map.name.clone(),
        categories: names.declared,
        zones,
        size: Size {
            width: seat_map.width,
            height: seat_map.height,
        },
    }
}

/// Names of categories with attributes, declared when they are first used.
struct Names<'s> {
    prices: &'s [v1::Category],
    declared: Vec<Category>,
    known: BTreeMap<(u32, u8), Arc<str>>,
}

impl<'s> Names<'s> {
    fn new(prices: &'s [v1::Category]) -> Names<'s> {
        let declare = |category: &v1::Category| Category {
            name: category.name.clone(),
            color: category.color.clone(),
        };
        let name = |(index, category): (usize, &v1::Category)| {
            ((index as u32, 0), Arc::from(category.name.as_str()))
        };
        Names {
            prices,
            declared: prices.iter().map(declare).collect(),
            known: prices.iter().enumerate().map(name).collect(),
        }
    }

    fn of(&mut self, category: u32, attributes: Attributes) -> Arc<str> {
        if let Some(name) = self.known.get(&(category, attributes.0)) {
            return name.clone();
        }
        // A category the layout does not have is left to the reader to refuse.
        let price = self.prices.get(category as usize);
        let base = price.map_or("", |price| price.name.as_str());
        let name = convention::category_with(base, attributes);
        if let Some(price) = price {
            self.declared.push(Category {
                name: name.clone(),
                color: price.color.clone(),
            });
        }
        let name: Arc<str> = name.into();
        self.known.insert((category, attributes.0), name.clone());
        name
    }
}

fn zone(section: &v1::Section, names: &mut Names<'_>) -> Zone {
    let v1::Section {
        name,
        rows,
        capacity,
        category,
        outline,
    } = section;
    let pitch = adjacency::pitch(
        rows.iter()
            .flat_map(|row| adjacency::spacings(&points(row))),
    );
    Zone {
        name: name.clone(),
        rows: rows.iter().map(|r| row(r, pitch, names)).collect(),
        areas: match rows.is_empty() {
            true => vec![standing(
                name,
                *capacity,
                &names.of(*category, Attributes(0)),
                outline,
            )],
            false => Vec::new(),
        },
        ..Zone::default()
    }
}

fn row(row: &v1::Row, pitch: Option<f64>, names: &mut Names<'_>) -> Row {
    let is_explicit = !follows_from_positions(row, pitch);
    let seats = row.seats.iter().map(|read| Seat {
        aisle_after: is_explicit.then_some(read.aisle_after),
        ..seat(read, names)
    });
    Row {
        row_number: row.label.clone(),
        seats: seats.collect(),
        ..Row::default()
    }
}

fn points(row: &v1::Row) -> Vec<Point> {
    row.seats
        .iter()
        .map(|seat| Point {
            x: seat.x,
            y: seat.y,
        })
        .collect()
}

/// Returns whether a reader would infer the row's order and aisles.
fn follows_from_positions(row: &v1::Row, pitch: Option<f64>) -> bool {
    let points = points(row);
    // A damaged layout may have positions that would overflow the sums.
    if !points.iter().all(|point| point.x.hypot(point.y) < 1e7) {
        return false;
    }
    let spacings = adjacency::spacings(&points);
    let (order, aisles) = match adjacency::around(&points) {
        Some(ring) => (ring, vec![false; spacings.len()]),
        None => (
            adjacency::sequence(&points),
            adjacency::aisles(&spacings, pitch),
        ),
    };
    order.is_sorted()
        && row
            .seats
            .iter()
            .zip(aisles)
            .all(|(seat, aisle)| seat.aisle_after == aisle)
}

pub(super) fn attributes(seat: &v1::Seat) -> Attributes {
    let bits = [
        (seat.accessible, Attributes::ACCESSIBLE),
        (seat.companion, Attributes::COMPANION),
        (seat.restricted_view, Attributes::RESTRICTED_VIEW),
    ];
    let bit = |(has, attribute): (bool, Attributes)| if has { attribute.0 } else { 0 };
    Attributes(bits.into_iter().map(bit).sum())
}

fn seat(seat: &v1::Seat, names: &mut Names<'_>) -> Seat {
    Seat {
        seat_guid: seat.guid.clone(),
        seat_number: seat.number.clone(),
        position: Point {
            x: seat.x,
            y: seat.y,
        },
        category: names.of(seat.category, attributes(seat)),
        ..Seat::default()
    }
}

fn standing(name: &str, capacity: u32, category: &str, outline: &[f64]) -> Area {
    let points: Vec<Point> = outline
        .chunks_exact(2)
        .map(|pair| Point {
            x: pair[0],
            y: pair[1],
        })
        .collect();
    Area {
        shape: match points.is_empty() {
            true => Shape::Text,
            false => Shape::Polygon {
                polygon: Polygon { points },
            },
        },
        text: Some(Text {
            text: convention::standing_text(name, capacity, category),
            ..Text::default()
        }),
        ..Area::default()
    }
}

fn drawn(shape: &v1::Shape) -> Area {
    let point = |x: f32, y: f32| Point {
        x: x.into(),
        y: y.into(),
    };
    let corners = shape.outline.chunks_exact(2);
    let points: Vec<Point> = corners.map(|pair| point(pair[0], pair[1])).collect();
    let mut text = Text {
        text: shape.label.clone(),
        ..Text::default()
    };
    let mut area = Area::default();
    if points.is_empty() {
        area.position = point(shape.x, shape.y);
    } else {
        text.position = point(shape.x, shape.y);
        area.shape = Shape::Polygon {
            polygon: Polygon { points },
        };
    }
    Area {
        color: Some(shape.color.clone()).filter(|color| !color.is_empty()),
        text: Some(text),
        ..area
    }
}

//! Converts a seat map back into a plan that imports as the same seat map. A seat's ID becomes its `seat_guid`, and
//! positions are absolute. A row gets explicit `aisle_after` fields only if its aisles or order cannot be inferred.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::venue::{Attributes, RowPlan, SeatPlan};
use onsale_proto::channel::v1;

use super::model::{Area, Category, Plan, Point, Polygon, Row, Seat, Shape, Size, Text, Zone, tenths};
use super::{adjacency, convention};

pub(super) fn export(seat_map: &v1::SeatMap) -> Plan {
    let mut names = CategoryNames::new(&seat_map.categories);
    let zones = (seat_map.sections.iter()).map(|section| zone(section, &mut names));
    let areas: Vec<Area> = seat_map.stage.iter().chain(&seat_map.shapes).map(shape_area).collect();
    let drawing = (!areas.is_empty()).then(|| Zone { name: "Drawing".into(), areas, ..Zone::default() });
    let zones = zones.chain(drawing).collect();
    let plan = Plan {
        name: seat_map.name.clone(),
        categories: names.declared,
        zones,
        size: Size { width: seat_map.width, height: seat_map.height },
        wheelchair_marks: None,
    };
    Plan { wheelchair_marks: crate::wheelchairs::choice_to_record(&plan), ..plan }
}

/// A plan encodes seat attributes, such as wheelchair access, in the category's name. This builds those names, and
/// declares each combination as a category when it is first used.
struct CategoryNames<'s> {
    base_categories: &'s [v1::Category],
    declared: Vec<Category>,
    /// The names by category index and attribute bits.
    cache: BTreeMap<(u32, u8), Arc<str>>,
}

impl<'s> CategoryNames<'s> {
    fn new(base_categories: &'s [v1::Category]) -> CategoryNames<'s> {
        let declare = |category: &v1::Category| Category { name: category.name.clone(), color: category.color.clone() };
        CategoryNames {
            base_categories,
            declared: base_categories.iter().map(declare).collect(),
            cache: BTreeMap::new(),
        }
    }

    fn get(&mut self, category: u32, attributes: Attributes) -> Arc<str> {
        if let Some(name) = self.cache.get(&(category, attributes.0)) {
            return name.clone();
        }
        // An out-of-range category is not declared. The importer has to deal with it.
        let base_category = self.base_categories.get(category as usize);
        let base = base_category.map_or("", |base_category| base_category.name.as_str());
        let name = convention::format_category(base, attributes);
        if let Some(base_category) = base_category.filter(|_| attributes.0 != 0) {
            self.declared.push(Category { name: name.clone(), color: base_category.color.clone() });
        }
        let name: Arc<str> = name.into();
        self.cache.insert((category, attributes.0), name.clone());
        name
    }
}

fn zone(section: &v1::Section, names: &mut CategoryNames<'_>) -> Zone {
    let v1::Section { name, rows, capacity, category, outline, .. } = section;
    let spacings = (rows.iter()).flat_map(|row| adjacency::spacings(&points(row)));
    let pitch = adjacency::pitch(spacings);
    Zone {
        name: name.clone(),
        rows: rows.iter().map(|r| row(r, pitch, names)).collect(),
        areas: if rows.is_empty() {
            let category_name = names.get(*category, Attributes(0));
            vec![standing_area(name, *capacity, &category_name, outline)]
        } else {
            Vec::new()
        },
        ..Zone::default()
    }
}

fn row(row: &v1::Row, pitch: Option<f64>, names: &mut CategoryNames<'_>) -> Row {
    let is_explicit = !follows_from_positions(row, pitch);
    let seats = row
        .seats
        .iter()
        .map(|source| Seat { aisle_after: is_explicit.then_some(source.aisle_after), ..seat(source, names) });
    Row { row_number: row.label.clone(), seats: seats.collect(), ..Row::default() }
}

fn points(row: &v1::Row) -> Vec<Point> {
    Vec::from_iter(row.seats.iter().map(|seat| Point::new(seat.x, seat.y)))
}

/// Returns whether the importer would infer the row's order and aisles correctly.
fn follows_from_positions(row: &v1::Row, pitch: Option<f64>) -> bool {
    let points = points(row);
    // A damaged layout may have positions that would overflow the sums.
    if !points.iter().all(|point| point.x.hypot(point.y) < 1e7) {
        return false;
    }
    let spacings = adjacency::spacings(&points);
    let (order, aisles) = match adjacency::table_order(&points) {
        Some(ring) => (ring, vec![false; spacings.len()]),
        None => (adjacency::row_order(&points), adjacency::aisles(&spacings, pitch)),
    };
    let mut inferred = row.seats.iter().zip(aisles);
    order.is_sorted() && inferred.all(|(seat, aisle)| seat.aisle_after == aisle)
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

/// Converts the rows of a seat map to those of a sale's inventory.
pub(super) fn row_plans(rows: &[v1::Row]) -> Vec<RowPlan> {
    let seat = |seat: &v1::Seat| SeatPlan {
        x: tenths(seat.x),
        y: tenths(seat.y),
        category: seat.category as u16,
        attributes: attributes(seat),
        aisle_after: seat.aisle_after,
    };
    rows.iter().map(|row| RowPlan { seats: row.seats.iter().map(seat).collect() }).collect()
}

fn seat(seat: &v1::Seat, names: &mut CategoryNames<'_>) -> Seat {
    Seat {
        seat_guid: seat.guid.clone(),
        seat_number: seat.number.clone(),
        position: Point::new(seat.x, seat.y),
        category: names.get(seat.category, attributes(seat)),
        ..Seat::default()
    }
}

fn standing_area(name: &str, capacity: u32, category: &str, outline: &[f64]) -> Area {
    let points: Vec<Point> = outline.as_chunks().0.iter().map(|&[x, y]| Point::new(x, y)).collect();
    Area {
        shape: if points.is_empty() { Shape::Text } else { Shape::Polygon { polygon: Polygon { points } } },
        text: Some(Text { text: convention::standing_text(name, capacity, category), ..Text::default() }),
        ..Area::default()
    }
}

fn shape_area(shape: &v1::Shape) -> Area {
    let point = |x: f32, y: f32| Point::new(x.into(), y.into());
    let points: Vec<Point> = shape.outline.as_chunks().0.iter().map(|&[x, y]| point(x, y)).collect();
    let mut text = Text { text: shape.label.clone(), ..Text::default() };
    let mut area = Area::default();
    if points.is_empty() {
        area.position = point(shape.x, shape.y);
    } else {
        text.position = point(shape.x, shape.y);
        area.shape = Shape::Polygon { polygon: Polygon { points } };
    }
    Area { color: Some(shape.color.clone()).filter(|color| !color.is_empty()), text: Some(text), ..area }
}

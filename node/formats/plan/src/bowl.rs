//! Generates a realistic stadium of any capacity: an oval bowl of curved blocks around a pitch. It has up to three
//! tiers, stairs between blocks and within long rows, wheelchair and companion seats, pillars, and a standing terrace
//! behind one goal. The same capacity always produces the same stadium.
//!
//! The capacity includes standing places. From 1,000 places up, about a twelfth are standing, and at most 5,000.
//! Lengths are in decimetres.

mod block;
mod oval;
mod tiers;

use std::collections::BTreeSet;

use block::{Block, RowSeats, SEAT_PITCH};
use oval::Oval;
use tiers::{Tier, tiers};

use super::convention;
use super::model::{Area, Category, Circle, Plan, Point, Polygon, Row, Seat, Shape, Size, Text, Zone};

/// The largest capacity that the generator supports.
pub const BOWL_SEATS_MAX: u32 = 100_000;

const CATEGORIES: [(&str, &str); 6] = [
    ("Club", "#8e3b8a"),
    ("Category 1", "#c8402f"),
    ("Category 2", "#e08a2e"),
    ("Category 3", "#d8be3c"),
    ("Category 4", "#3f8f5f"),
    ("Standing", "#3a78b5"),
];
/// Free space around the outermost row.
const MARGIN: f64 = 60.0;

/// Returns a stadium with `seats` places, including standing places.
///
/// # Panics
///
/// Panics if `seats` is 0 or above `BOWL_SEATS_MAX`. The caller must validate user input.
pub fn bowl(seats: u32) -> Plan {
    assert!((1..=BOWL_SEATS_MAX).contains(&seats), "a bowl of {seats} seats");
    let standing = standing_places(seats);
    let seated = seats - standing;
    // Below 20,000 places, the pitch shrinks so that its area is proportional to the capacity.
    let scale = (f64::from(seats) / 20_000.0).sqrt().clamp(0.12, 1.0);
    let oval = Oval::scaled(scale);
    // Add rows all round until there are enough seats, and then remove the surplus.
    let mut blocks = Vec::new();
    let mut rows = 0;
    while seat_count(&blocks) < seated {
        rows += 1;
        blocks = lay_out(&oval, &tiers(rows), standing > 0);
    }
    trim(&mut blocks, seated);

    let depth = tiers(rows).iter().map(Tier::depth_end).fold(0.0, f64::max) + MARGIN;
    let centre = Point::new(oval.half_length + depth, oval.half_width + depth).ceil();
    let mut zones = vec![pitch(scale, centre)];
    if standing > 0 {
        zones.push(terrace(&oval, &tiers(rows)[0], centre, standing));
    }
    zones.extend(blocks.iter().filter(|block| block.seats() > 0).map(|block| block.zone(centre)));
    Plan {
        name: format!("Stadium of {seats} places"),
        categories: categories(&zones),
        zones,
        size: Size { width: centre.x * 2.0, height: centre.y * 2.0 },
        wheelchair_marks: None,
    }
}

fn standing_places(seats: u32) -> u32 {
    if seats < 1_000 { 0 } else { (seats / 12 / 50 * 50).min(5_000) }
}

fn seat_count(blocks: &[Block]) -> u32 {
    blocks.iter().map(Block::seats).sum()
}

fn lay_out(oval: &Oval, tiers: &[Tier], has_terrace: bool) -> Vec<Block> {
    let mut blocks = Vec::new();
    for tier in tiers {
        for (number, sector) in oval.sectors().into_iter().enumerate() {
            if !(has_terrace && tier.level == 0 && sector.terrace) {
                blocks.push(Block::new(tier, number, sector));
            }
        }
    }
    blocks
}

/// Removes seats until `seated` remain. It removes whole outer rows, starting behind the goals, and then one seat from
/// each block in turn, so that no row is left with just a seat or two.
fn trim(blocks: &mut [Block], seated: u32) {
    let mut surplus = seat_count(blocks).saturating_sub(seated);
    while surplus > 0 {
        let outermost = blocks.iter().filter_map(Block::last_row_depth).fold(0.0, f64::max);
        let mut ring: Vec<&mut Block> =
            blocks.iter_mut().filter(|block| block.last_row_depth() == Some(outermost)).collect();
        ring.sort_by(|a, b| b.off_centre().total_cmp(&a.off_centre()));
        let before = surplus;
        for block in &mut ring {
            let row = block.last_row_seats();
            if row <= surplus {
                block.rows.pop();
                surplus -= row;
            }
        }
        if surplus == before {
            for block in ring.iter_mut().take(surplus as usize) {
                block.shorten_last_row();
                surplus -= 1;
            }
        }
    }
}

fn pitch(scale: f64, centre: Point) -> Zone {
    let size = Size { width: (1050.0 * scale).round(), height: (680.0 * scale).round() };
    let half = Point::new(size.width / 2.0, size.height / 2.0);
    let grass = Area {
        shape: Shape::Rectangle { rectangle: size },
        color: Some("#5f9f57".into()),
        border_color: Some("#ffffff".into()),
        position: centre.minus(half),
        text: Some(Text { position: half, color: Some("#ffffff".into()), text: "Pitch".into() }),
        ..Area::default()
    };
    let centre_circle = Area {
        shape: Shape::Circle { circle: Circle { radius: (91.5 * scale).round() } },
        border_color: Some("#ffffff".into()),
        position: centre,
        ..Area::default()
    };
    Zone { name: "Pitch".into(), areas: vec![grass, centre_circle], ..Zone::default() }
}

/// Builds the standing terrace, which replaces the middle blocks of `tier` behind the west goal.
fn terrace(oval: &Oval, tier: &Tier, centre: Point, capacity: u32) -> Zone {
    let sectors: Vec<_> = oval.sectors().into_iter().filter(|sector| sector.terrace).collect();
    // The outline runs along the inner edge, and back along the outer edge.
    let mut outer = Vec::new();
    let mut points = Vec::new();
    for sector in &sectors {
        for step in 0..=4 {
            let angle = sector.from + (sector.to - sector.from) * f64::from(step) / 4.0;
            let point_at = |depth| sector.at(depth, angle).plus(centre).round_to_tenths();
            points.push(point_at(tier.depth - SEAT_PITCH));
            outer.push(point_at(tier.depth_end()));
        }
    }
    points.extend(outer.into_iter().rev());
    points.dedup();
    let (name, color) = CATEGORIES[CATEGORIES.len() - 1];
    Zone {
        name: "West Terrace".into(),
        zone_id: Some("T".into()),
        areas: vec![Area {
            shape: Shape::Polygon { polygon: Polygon { points } },
            color: Some(color.into()),
            text: Some(Text { text: convention::standing_text("West Terrace", capacity, name), ..Text::default() }),
            ..Area::default()
        }],
        ..Zone::default()
    }
}

/// Returns the price categories, most expensive first, followed by the variants with attributes that seats use.
fn categories(zones: &[Zone]) -> Vec<Category> {
    let seats = zones.iter().flat_map(|zone| &zone.rows).flat_map(|row| &row.seats);
    let used: BTreeSet<&str> = seats.map(|seat| &*seat.category).collect();
    let plain = CATEGORIES.map(|(name, color)| Category { name: name.into(), color: color.into() });
    let with_attributes = used.into_iter().filter_map(|name| {
        let base = convention::parse_category(name).base;
        let (_, color) = CATEGORIES.iter().find(|(other, _)| *other == base)?;
        (base != name).then(|| Category { name: name.into(), color: (*color).into() })
    });
    plain.iter().cloned().chain(with_attributes).collect()
}

impl Block {
    fn zone(&self, centre: Point) -> Zone {
        let rows = self.rows.iter().enumerate().filter(|(_, row)| row.count > 0);
        Zone {
            name: format!("{} {}", self.tier_name, self.name),
            zone_id: Some(self.name.clone()),
            rows: rows.map(|(index, row)| self.row(index, row, centre)).collect(),
            ..Zone::default()
        }
    }

    fn row(&self, index: usize, row: &RowSeats, centre: Point) -> Row {
        let points: Vec<Point> = self.positions(row).map(|p| p.plus(centre).round_to_tenths()).collect();
        let first = points.first().copied().unwrap_or_default();
        let number = index + 1;
        let seats = points.iter().enumerate().map(|(seat, point)| {
            let attributes = self.attributes(index, row, seat);
            Seat {
                seat_guid: format!("{}-{number}-{}", self.name, seat + 1),
                seat_number: (seat + 1).to_string(),
                position: point.minus(first).round_to_tenths(),
                category: convention::format_category(CATEGORIES[self.category].0, attributes).into(),
                ..Seat::default()
            }
        });
        Row { row_number: number.to_string(), position: first, seats: seats.collect(), ..Row::default() }
    }
}

#[cfg(test)]
mod tests;

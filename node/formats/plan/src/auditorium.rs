//! Arranges sections that have no positions as a theatre: centred, one behind the other, facing a stage.

use std::collections::HashMap;

use crate::convention;
use crate::model::{Area, Plan, Point, Shape, Size, Text, Zone};

pub(crate) const SEAT_PITCH: f64 = 6.0;
pub(crate) const ROW_PITCH: f64 = 9.0;
pub(crate) const AISLE: f64 = 9.0;
pub const MARGIN: f64 = 20.0;
pub(crate) const STANDING_SIZE: Size = Size { width: 110.0, height: 30.0 };
/// Leaves room for a section's name and its row labels.
const GAP: f64 = 24.0;
const STAGE_DEPTH: f64 = 24.0;

/// Words in a section's name that put it behind the stalls, from front to back.
const TIERS: [&str; 3] = ["circle mezzanine rang 二楼", "balcony balkon balcon upper 楼座 三楼", "gallery galerie"];
/// Words that put it beside the sections whose names differ only in such a word, from left to right.
const SIDES: [&str; 3] = ["left links gauche 左", "centre center middle mitte 中", "right rechts droite 右"];

/// Moves the zones without changing their order, which numbers the sections, and adds the stage.
pub fn arrange(plan: &mut Plan, stage: &str) {
    // A line is a group of sections that sit side by side: its tier, and each section's side and index. A name without
    // a side counts as the centre (1), and one without a tier sorts to the front.
    let (mut lines, mut line_by_name) = (Vec::new(), HashMap::new());
    for (index, zone) in plan.zones.iter().enumerate() {
        let mut words = onsale_units::text::words(&zone.name);
        let side = take_word(&mut words, SIDES).unwrap_or(1);
        let line = *line_by_name.entry(words.concat()).or_insert(lines.len());
        if line == lines.len() {
            lines.push((take_word(&mut words, TIERS), Vec::new()));
        }
        lines[line].1.push((side, index));
    }
    lines.sort_by_key(|(tier, _)| *tier);
    // Place each line's sections from left to right, and then centre the line.
    let mut top = 0.0;
    for (_, mut line) in lines {
        line.sort_unstable();
        let mut next = Point { x: 0.0, y: top };
        for (_, index) in &line {
            let zone = &mut plan.zones[*index];
            let (low, high) = bounds(std::slice::from_ref(zone));
            zone.position = zone.position.plus(next.minus(low));
            next.x += high.x - low.x + GAP;
            top = f64::max(top, next.y + high.y - low.y + GAP);
        }
        for (_, index) in line {
            plan.zones[index].position.x -= (next.x - GAP) / 2.0;
        }
    }
    add_stage(plan, stage);
}

/// Finds the last of `groups` that has a keyword in `words`. Removes the keyword, and returns the group's index.
fn take_word(words: &mut [String], groups: [&str; 3]) -> Option<usize> {
    groups.iter().rposition(|group| {
        group.split(' ').any(|wanted| {
            // Chinese has no spaces between words.
            let found = words.iter_mut().find(|word| *word == wanted || !wanted.is_ascii() && word.contains(wanted));
            found.map(|word| *word = word.replace(wanted, "")).is_some()
        })
    })
}

/// Draws a stage above everything, and sets the plan's size.
pub(crate) fn add_stage(plan: &mut Plan, label: &str) {
    let (low, high) = bounds(&plan.zones);
    let size = Size { width: ((high.x - low.x) * 0.7).round().clamp(48.0, 240.0), height: STAGE_DEPTH };
    plan.zones.push(Zone {
        name: label.into(),
        position: Point::new((low.x + high.x - size.width) / 2.0, low.y - GAP - STAGE_DEPTH),
        areas: vec![Area { stage: true, ..rectangle(size, label.into()) }],
        ..Zone::default()
    });
    let (low, high) = bounds(&plan.zones);
    let shift = Point::new(MARGIN, MARGIN).minus(low);
    for zone in &mut plan.zones {
        zone.position = zone.position.plus(shift);
    }
    plan.size = Size { width: (high.x + shift.x + MARGIN).ceil(), height: (high.y + shift.y + MARGIN).ceil() };
}

fn bounds(zones: &[Zone]) -> (Point, Point) {
    Point::bounds(zones.iter().flat_map(Zone::points)).unwrap_or_default()
}

pub(crate) fn standing_area(name: &str, places: u32, category: &str) -> Area {
    rectangle(STANDING_SIZE, convention::standing_text(name, places, category))
}

fn rectangle(rectangle: Size, text: String) -> Area {
    let position = Point::new(rectangle.width / 2.0, rectangle.height / 2.0);
    Area { shape: Shape::Rectangle { rectangle }, text: Some(Text { position, color: None, text }), ..Area::default() }
}

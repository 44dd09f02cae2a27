//! The stage, walls and labels of a plan, as a seat map shows them.

use onsale_proto::channel::v1::Shape;
use prost::Message as _;

use super::categories::is_color;
use super::section::COORDINATE_MAX;
use crate::convention;
use crate::model::{Area, Plan, Point, Zone};
use crate::report::{Topic, Warnings};
use crate::stage::{self, Stage};

/// Further shapes are left out, so that all fit in the smallest page of a seat map.
const BYTES_MAX: usize = 40 << 10;
/// A more detailed outline is left out.
const CORNERS_MAX: usize = 1_000;

/// Returns the stage, unless its position is only assumed, and all other shapes except standing areas.
pub(super) fn shapes(plan: &Plan, focus: &Stage, warnings: &mut Warnings) -> (Option<Shape>, Vec<Shape>) {
    let visible = stage::visible(plan, focus);
    let focus = visible.as_ref().unwrap_or(focus);
    let centre = Point::new(focus.x, focus.y);
    let is_known = visible.is_some() && is_in_range(&centre);
    let mut stage = is_known.then(|| Shape {
        label: focus.label.clone().unwrap_or_default(),
        x: centre.x as f32,
        y: centre.y as f32,
        ..Shape::default()
    });
    // The first area that matches the stage gives it its outline, and is not listed among the other shapes.
    let mut stage_without_outline = stage.as_mut();
    let (mut shapes, mut bytes) = (Vec::new(), 0);
    for (zone, area) in stage::areas(plan) {
        let Some(shape) = shape(zone, area) else { continue };
        let is_stage = |stage: &mut &mut Shape| {
            stage::centre_of(zone, area) == centre
                && (stage.label == shape.label || stage.label == stage::shorten(&zone.name))
        };
        if let Some(stage) = stage_without_outline.take_if(is_stage) {
            stage.x = middle(&shape.outline, 0).unwrap_or(stage.x);
            stage.y = middle(&shape.outline, 1).unwrap_or(stage.y);
            (stage.outline, stage.color) = (shape.outline, shape.color);
        } else if bytes + shape.encoded_len() <= BYTES_MAX {
            // Protobuf adds up to three bytes for each shape's tag and length.
            bytes += shape.encoded_len() + 3;
            shapes.push(shape);
        } else {
            let warning = "seat maps show only the first 40 KiB of shapes and labels, so one is left out. \
                           Its seats are not affected";
            warnings.add(Topic::TooManyShapes, || warning.into());
        }
    }
    (stage, shapes)
}

/// Converts an area to a shape in the plan's coordinates. An unusable outline is dropped, but its label stays. Returns
/// `None` for a standing area, or if nothing can be drawn.
fn shape(zone: &Zone, area: &Area) -> Option<Shape> {
    let text = stage::text_of(area);
    let mut corners = area.outline();
    for corner in &mut corners {
        *corner = zone.position.plus(*corner);
    }
    if corners.len() > CORNERS_MAX || !corners.iter().all(is_in_range) {
        corners.clear();
    }
    let label = stage::shorten(text);
    let position = zone.position.plus(area.text_position());
    let is_visible = !(corners.is_empty() && label.is_empty()) && is_in_range(&position);
    (is_visible && convention::parse_standing(text).is_none()).then(|| Shape {
        outline: corners.iter().flat_map(|at| [at.x as f32, at.y as f32]).collect(),
        label,
        x: position.x as f32,
        y: position.y as f32,
        color: area.color.clone().filter(|color| is_color(color)).unwrap_or_default(),
    })
}

fn is_in_range(point: &Point) -> bool {
    point.x.abs() <= COORDINATE_MAX && point.y.abs() <= COORDINATE_MAX
}

/// Returns the middle of an outline `[x, y, x, y, …]` along x (`axis` 0) or y (1). It uses the rounded outline, so that
/// an exported plan reads back with the same centre.
fn middle(outline: &[f32], axis: usize) -> Option<f32> {
    let values = outline.iter().copied().skip(axis).step_by(2);
    Some((values.clone().reduce(f32::min)? + values.reduce(f32::max)?) / 2.0)
}

#[cfg(test)]
mod tests {
    use onsale_proto::channel::v1::SeatMap;

    use super::*;
    use crate::model::Text;
    use crate::{Options, read, theatre};

    fn map(plan: &Plan) -> SeatMap {
        read(&plan.to_json(), &Options::default()).unwrap().seat_map
    }

    fn exit() -> Area {
        Area {
            position: Point { x: 10.0, y: 20.0 },
            rotation: 90.0,
            color: Some("url(x)".into()),
            text: Some(Text { text: "Exit".into(), position: Point { x: 5.0, y: 0.0 }, color: None }),
            ..Area::default()
        }
    }

    #[test]
    fn seat_map_has_the_stage_and_labels() {
        let mut plan = theatre();
        plan.zones[1].areas.push(exit());
        let SeatMap { stage, shapes, .. } = map(&plan);
        let stage = stage.unwrap();
        assert_eq!((&*stage.label, stage.x, stage.y), ("Stage", 160.0, 40.0));
        assert_eq!(stage.outline, [80.0, 15.0, 240.0, 15.0, 240.0, 65.0, 80.0, 65.0]);
        let exit = Shape { label: "Exit".into(), x: 10.0, y: 25.0, ..Shape::default() };
        assert_eq!(shapes, [exit]);
    }

    #[test]
    fn assumed_stage_is_not_shown() {
        let mut plan = theatre();
        plan.zones.remove(0);
        assert_eq!(map(&plan).stage, None);
    }

    #[test]
    fn focal_point_keeps_the_drawn_stage_and_invents_none() {
        let stage_with = |plan: &Plan, point: &str| {
            let options = Options { stage: Some(point.into()), ..Options::default() };
            read(&plan.to_json(), &options).unwrap().seat_map.stage
        };
        let mut plan = theatre();
        for point in ["160,40", "160,120"] {
            assert_eq!(stage_with(&plan, point), map(&plan).stage);
        }
        plan.zones.remove(0);
        assert_eq!(stage_with(&plan, "160,175"), None);
        assert_eq!(stage_with(&plan, "160,10").map(|stage| stage.y), Some(10.0));
    }

    #[test]
    fn shapes_are_bounded() {
        let mut plan = theatre();
        plan.zones[1].areas = vec![exit(); 3_000];
        let report = read(&plan.to_json(), &Options::default()).unwrap().report;
        assert!(report.warnings[0].contains("40 KiB"));
        let map = SeatMap { sections: Vec::new(), ..map(&plan) };
        assert!((BYTES_MAX / 2..BYTES_MAX + 1_000).contains(&map.encoded_len()));
    }
}

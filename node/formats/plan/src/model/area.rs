//! The outline of an area and its centre, relative to the zone.

use super::{Area, Point, Shape};

const ELLIPSE_CORNERS: u32 = 24;

impl Area {
    /// Returns the corners in order. A text has none.
    pub fn outline(&self) -> Vec<Point> {
        let at = |x, y| Point { x, y };
        let corners = match &self.shape {
            Shape::Text => Vec::new(),
            Shape::Rectangle { rectangle } => {
                let (w, h) = (rectangle.width, rectangle.height);
                vec![at(0.0, 0.0), at(w, 0.0), at(w, h), at(0.0, h)]
            }
            Shape::Circle { circle } => ellipse(at(circle.radius, circle.radius)),
            Shape::Ellipse { ellipse: e } => ellipse(e.radius),
            Shape::Polygon { polygon } => polygon.points.clone(),
        };
        corners.into_iter().map(|p| self.transform(p)).collect()
    }

    pub(crate) fn text_position(&self) -> Point {
        self.text.as_ref().map_or(self.position, |text| self.transform(text.position))
    }

    fn transform(&self, Point { x, y }: Point) -> Point {
        let (sin, cos) = self.rotation.to_radians().sin_cos();
        self.position.plus(Point::new(x * cos - y * sin, x * sin + y * cos))
    }

    /// Returns the centre of the outline's bounding box, or the position of a text.
    pub fn centre(&self) -> Point {
        match Point::bounds(self.outline()) {
            Some((min, max)) => Point::new((min.x + max.x) / 2.0, (min.y + max.y) / 2.0),
            None => self.position,
        }
    }
}

fn ellipse(radius: Point) -> Vec<Point> {
    let corner = |n: u32| {
        let angle = f64::from(n) * std::f64::consts::TAU / f64::from(ELLIPSE_CORNERS);
        Point::new(radius.x * angle.cos(), radius.y * angle.sin())
    };
    (0..ELLIPSE_CORNERS).map(corner).collect()
}

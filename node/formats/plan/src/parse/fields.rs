//! Declares the fields of each JSON object in a plan: whether a field is required, and how it is parsed.

use serde::de::{Error as _, MapAccess};

use super::context::{Context, ElementKind, PathSegment};
use super::object::Presence::{Optional, Required};
use super::object::{List, Nullable, Number, Object, ObjectSeed, Presence, Text};
use crate::model::{self, Area, Category, Circle, Ellipse, Plan, Point, Polygon, Row, Seat, Shape, Size, Zone};
use crate::report::Topic;

fn text<'de, A: MapAccess<'de>>(map: &mut A) -> Result<String, A::Error> {
    map.next_value_seed(Text(str::to_owned))
}

fn maybe_text<'de, A: MapAccess<'de>>(map: &mut A) -> Result<Option<String>, A::Error> {
    map.next_value_seed(Nullable(Text(str::to_owned)))
}

/// Reads a boolean. Ignores any other value, because another tool may use the same field name.
fn flag<'de, A: MapAccess<'de>>(map: &mut A) -> Result<Option<bool>, A::Error> {
    let raw: &serde_json::value::RawValue = map.next_value()?;
    Ok(raw.get().parse().ok())
}

fn number<'de, A: MapAccess<'de>>(map: &mut A) -> Result<f64, A::Error> {
    map.next_value_seed(Number)
}

fn length<'de, A: MapAccess<'de>>(map: &mut A) -> Result<f64, A::Error> {
    let length = number(map)?;
    if length < 0.0 { Err(A::Error::custom("a size must not be negative")) } else { Ok(length) }
}

fn object<'de, A: MapAccess<'de>, T: Object>(map: &mut A, cx: &Context) -> Result<T, A::Error> {
    map.next_value_seed(ObjectSeed::new(cx))
}

fn maybe_object<'de, A: MapAccess<'de>, T: Object>(map: &mut A, cx: &Context) -> Result<Option<T>, A::Error> {
    map.next_value_seed(Nullable(ObjectSeed::new(cx)))
}

fn list<'de, A: MapAccess<'de>, T: Object>(
    map: &mut A,
    cx: &Context,
    counted: ElementKind,
) -> Result<Vec<T>, A::Error> {
    map.next_value_seed(List::new(cx, counted))
}

/// Implements `Object`: `fields!(Type, "description", |object, map, cx| { Required "name" => statement, … })`.
macro_rules! fields {
    ($type:ty, $description:literal, |$object:ident, $map:ident, $cx:ident| {
        $($presence:ident $name:literal => $read:expr,)*
    }) => {
        impl Object for $type {
            const DESCRIPTION: &'static str = $description;
            const FIELDS: &'static [(&'static str, Presence)] = &[$(($name, $presence)),*];

            fn field<'de, A: MapAccess<'de>>(
                &mut self,
                name: &'static str,
                $map: &mut A,
                $cx: &Context,
            ) -> Result<(), A::Error> {
                let ($object, _) = (self, $cx);
                match name {
                    $($name => $read,)*
                    _ => {}
                }
                Ok(())
            }
        }
    };
}

fields!(Plan, "a seating plan", |plan, map, cx| {
    Required "name" => plan.name = text(map)?,
    Required "categories" => plan.categories = list(map, cx, ElementKind::Categories)?,
    Required "zones" => plan.zones = zones(map, cx)?,
    Optional "size" => plan.size = object(map, cx)?,
    Optional "wheelchair_marks" => plan.wheelchair_marks = Some(text(map)?.parse().map_err(A::Error::custom)?),
});

fields!(Category, "a category", |category, map, cx| {
    Required "name" => category.name = text(map)?,
    Optional "color" => category.color = maybe_text(map)?.unwrap_or_default(),
});

fields!(Size, "a size", |size, map, cx| {
    Optional "width" => size.width = length(map)?,
    Optional "height" => size.height = length(map)?,
});

fields!(Point, "a position", |point, map, cx| {
    Required "x" => point.x = number(map)?,
    Required "y" => point.y = number(map)?,
});

#[derive(Default)]
struct ZoneFields {
    zone: Zone,
    name: Option<String>,
}

fields!(ZoneFields, "a zone", |fields, map, cx| {
    Optional "name" => fields.name = maybe_text(map)?,
    Optional "zone_id" => fields.zone.zone_id = maybe_text(map)?,
    Optional "uuid" => fields.zone.uuid = maybe_text(map)?,
    Required "position" => fields.zone.position = object(map, cx)?,
    Required "rows" => fields.zone.rows = list(map, cx, ElementKind::Rows)?,
    Optional "areas" => fields.zone.areas = areas(map, cx)?,
});

/// Numbers the zones that have no name, because tickets and commands need one.
fn zones<'de, A: MapAccess<'de>>(map: &mut A, cx: &Context) -> Result<Vec<Zone>, A::Error> {
    let listed: Vec<ZoneFields> = list(map, cx, ElementKind::Zones)?;
    let zones = listed
        .into_iter()
        .zip(1..)
        .map(|(fields, number)| Zone { name: fields.name.unwrap_or_else(|| format!("Zone {number}")), ..fields.zone });
    Ok(zones.collect())
}

fn areas<'de, A: MapAccess<'de>>(map: &mut A, cx: &Context) -> Result<Vec<Area>, A::Error> {
    let listed: Option<Vec<AreaFields>> = map.next_value_seed(Nullable(List::new(cx, ElementKind::Areas)))?;
    Ok(listed.unwrap_or_default().into_iter().enumerate().map(|(n, area)| area.into_area(n, cx)).collect())
}

fields!(Row, "a row", |row, map, cx| {
    Required "row_number" => row.row_number = text(map)?,
    Optional "row_label" => row.row_label = maybe_text(map)?,
    Optional "seat_label" => row.seat_label = maybe_text(map)?,
    Optional "uuid" => row.uuid = maybe_text(map)?,
    Optional "row_number_position" => row.row_number_position = maybe_text(map)?,
    Optional "position" => row.position = maybe_object(map, cx)?.unwrap_or_default(),
    Required "seats" => row.seats = list(map, cx, ElementKind::Seats)?,
});

fields!(Seat, "a seat", |seat, map, cx| {
    Required "seat_guid" => seat.seat_guid = text(map)?,
    Required "seat_number" => seat.seat_number = text(map)?,
    Required "position" => seat.position = object(map, cx)?,
    Required "category" => {
        seat.category = map.next_value_seed(Text(|name: &str| cx.name(name)))??;
    },
    Optional "uuid" => seat.uuid = maybe_text(map)?,
    Optional "radius" => seat.radius = map.next_value_seed(Nullable(Number))?,
    Optional "start_direction" => seat.start_direction = maybe_text(map)?,
    Optional "aisle_after" => seat.aisle_after = flag(map)?,
});

fields!(Circle, "a circle", |circle, map, cx| {
    Optional "radius" => circle.radius = number(map)?,
});

fields!(Ellipse, "an ellipse", |ellipse, map, cx| {
    Optional "radius" => ellipse.radius = object(map, cx)?,
});

fields!(Polygon, "a polygon", |polygon, map, cx| {
    Optional "points" => polygon.points = list(map, cx, ElementKind::Points)?,
});

fields!(model::Text, "an area's text", |text, map, cx| {
    Optional "position" => text.position = object(map, cx)?,
    Optional "color" => text.color = maybe_text(map)?,
    Optional "text" => text.text = maybe_text(map)?.unwrap_or_default(),
});

/// Collects an area's fields, because the shape's name and its dimensions may come in any order.
#[derive(Default)]
struct AreaFields {
    area: Area,
    shape: String,
    rectangle: Option<Size>,
    circle: Option<Circle>,
    ellipse: Option<Ellipse>,
    polygon: Option<Polygon>,
}

fields!(AreaFields, "an area", |fields, map, cx| {
    Optional "shape" => fields.shape = maybe_text(map)?.unwrap_or_default(),
    Optional "color" => fields.area.color = maybe_text(map)?,
    Optional "border_color" => fields.area.border_color = maybe_text(map)?,
    Optional "rotation" => {
        fields.area.rotation = map.next_value_seed(Nullable(Number))?.unwrap_or(0.0);
    },
    Optional "uuid" => fields.area.uuid = maybe_text(map)?,
    Optional "position" => fields.area.position = maybe_object(map, cx)?.unwrap_or_default(),
    Optional "text" => fields.area.text = maybe_object(map, cx)?,
    Optional "stage" => fields.area.stage = flag(map)? == Some(true),
    Optional "rectangle" => fields.rectangle = maybe_object(map, cx)?,
    Optional "circle" => fields.circle = maybe_object(map, cx)?,
    Optional "ellipse" => fields.ellipse = maybe_object(map, cx)?,
    Optional "polygon" => fields.polygon = maybe_object(map, cx)?,
});

impl AreaFields {
    /// An unusable shape causes only a warning, because everything in an area except its text is decoration.
    fn into_area(self, index: usize, cx: &Context) -> Area {
        let rectangle = self.rectangle.map(|rectangle| Shape::Rectangle { rectangle });
        let circle = self.circle.map(|circle| Shape::Circle { circle });
        let ellipse = self.ellipse.map(|ellipse| Shape::Ellipse { ellipse });
        let polygon = self.polygon.map(|polygon| Shape::Polygon { polygon });
        let shape = match self.shape.as_str() {
            "rectangle" => rectangle,
            "circle" => circle,
            "ellipse" => ellipse,
            "polygon" => polygon,
            "" => rectangle.or(circle).or(ellipse).or(polygon).or(Some(Shape::Text)),
            "text" => Some(Shape::Text),
            _ => None,
        };
        if shape.is_none() {
            cx.enter(PathSegment::Index(index));
            let shape = &self.shape;
            cx.warn(Topic::Shape, || {
                format!("an area of shape {shape:?} is not drawn, because its shape is unknown or its size is missing")
            });
            cx.leave();
        }
        Area { shape: shape.unwrap_or_default(), ..self.area }
    }
}

//! Converts a seat map to its JSON form, either in full or with only what is needed to draw it.

use onsale_api::responses::{Category, Layout, PlanShape, Row, Seat, Section};
use onsale_api::revision::EventLayout;
use onsale_core::ids::SaleId;
use onsale_proto::channel::v1::{Row as ProtoRow, Seat as ProtoSeat, SeatMap, Section as ProtoSection, Shape};

/// Returns the layout with its plan version and its retired sections and seats.
pub fn event_view(event_id: SaleId, map: SeatMap, positions_only: bool) -> EventLayout {
    let sections = (0..).zip(&map.sections).filter(|(_, it)| it.retired);
    EventLayout {
        plan_version: map.version,
        retired_sections: sections.map(|(index, _)| index).collect(),
        retired_seats: onsale_plan::revision::retired(&map).map(|it| [it.section.into(), it.seat]).collect(),
        layout: view(event_id, map, positions_only),
    }
}

/// With `positions_only`, each seat is reduced to three numbers: x and y in tenths, and its category.
pub(crate) fn view(event_id: SaleId, map: SeatMap, positions_only: bool) -> Layout {
    let SeatMap { name, categories, sections, width, height, stage, shapes, .. } = map;
    Layout {
        event_id: event_id.0,
        name,
        width,
        height,
        categories: categories
            .into_iter()
            .map(|category| Category { name: category.name, color: category.color })
            .collect(),
        sections: sections.into_iter().map(|section| section_view(section, positions_only)).collect(),
        stage: stage.map(shape_view),
        shapes: shapes.into_iter().map(shape_view).collect(),
    }
}

fn shape_view(shape: Shape) -> PlanShape {
    PlanShape { outline: shape.outline, label: shape.label, x: shape.x, y: shape.y, color: shape.color }
}

fn section_view(section: ProtoSection, positions_only: bool) -> Section {
    let ProtoSection { name, rows, capacity, category, outline, .. } = section;
    let mut view = Section { name, capacity, category, outline, ..Section::default() };
    if positions_only {
        let tenths = |value: f64| (value * 10.0).round() as i64;
        view.positions = rows
            .iter()
            .flat_map(|row| &row.seats)
            .flat_map(|seat| [tenths(seat.x), tenths(seat.y), i64::from(seat.category)])
            .collect();
        return view;
    }
    let row_view = |row: ProtoRow| Row { label: row.label, seats: row.seats.into_iter().map(seat_view).collect() };
    view.rows = rows.into_iter().map(row_view).collect();
    view
}

fn seat_view(seat: ProtoSeat) -> Seat {
    let ProtoSeat { guid, number, x, y, category, accessible, companion, restricted_view, aisle_after, .. } = seat;
    Seat { guid, number, x, y, category, accessible, companion, restricted_view, aisle_after }
}

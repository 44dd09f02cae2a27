//! Builds sections from a plan's zones. A zone's rows form one section, and each standing area forms another.

use onsale_core::ids::SeatRef;
use onsale_core::venue::{Attributes, SectionPlan};
use onsale_proto::channel::v1;

use super::PLACES_MAX;
use super::categories::{Categories, SeatClass};
use crate::error::{PlanError, invalid};
use crate::identity::seat_path;
use crate::model::{Area, Point, Seat, Zone, tenths};
use crate::report::{Report, Topic, Warnings};
use crate::{Options, adjacency, convention, stage};

/// The largest absolute coordinate, after adding the offsets of zone, row and seat.
pub(super) const COORDINATE_MAX: f64 = 1_000_000.0;
const SECTIONS_MAX: usize = 65_535;
const ROW_SEATS_MAX: usize = 65_535;

pub(super) struct SectionBuilder<'a, 'p> {
    pub options: &'a Options,
    /// The point that the best seats are closest to.
    pub focal: Point,
    pub categories: &'a Categories<'p>,
    /// The IDs of the seats that are still to be converted, in file order.
    pub ids: std::vec::IntoIter<String>,
    pub report: &'a mut Report,
    pub warnings: &'a mut Warnings,
    pub built: Vec<(v1::Section, SectionPlan)>,
    pub blocked: Vec<SeatRef>,
}

/// A row with absolute positions, and with its seats in physical order.
struct OrderedRow<'p> {
    label: &'p str,
    seats: Vec<PlacedSeat<'p>>,
    spacings: Vec<f64>,
    /// Whether to skip aisle detection, because the row is a table or its seats declare their aisles.
    is_explicit: bool,
}

struct PlacedSeat<'p> {
    position: Point,
    source: &'p Seat,
    id: String,
    class: SeatClass,
}

impl SectionBuilder<'_, '_> {
    pub(crate) fn add_zone(&mut self, index: usize, zone: &Zone) -> Result<(), PlanError> {
        let mut rows = Vec::with_capacity(zone.rows.len());
        for (row_index, row) in zone.rows.iter().enumerate() {
            if !row.seats.is_empty() {
                rows.push(self.order_row(index, zone, row_index)?);
            }
        }
        if !rows.is_empty() {
            self.add_seated(index, zone, rows)?;
        }
        for (area_index, area) in zone.areas.iter().enumerate() {
            if let Some(standing) = convention::parse_standing(stage::text_of(area)) {
                let path = format!("zones[{index}].areas[{area_index}].text.text");
                self.add_standing(path, zone, area, standing)?;
            }
        }
        Ok(())
    }

    fn order_row<'p>(
        &mut self,
        zone_index: usize,
        zone: &'p Zone,
        row_index: usize,
    ) -> Result<OrderedRow<'p>, PlanError> {
        let row = &zone.rows[row_index];
        let seats = &row.seats;
        if seats.len() > ROW_SEATS_MAX {
            let path = format!("zones[{zone_index}].rows[{row_index}].seats");
            let reason = format!("the row has {} seats, but the limit is {ROW_SEATS_MAX}", seats.len());
            return Err(invalid(path, reason));
        }
        let origin = zone.position.plus(row.position);
        let mut placed = Vec::with_capacity(seats.len());
        for (index, seat) in seats.iter().enumerate() {
            let path = || seat_path(zone_index, row_index, index);
            let id = self.ids.next().unwrap_or_default();
            if id.is_empty() {
                return Err(invalid(path() + ".seat_guid", "the seat has no id"));
            }
            let Some(class) = self.categories.class(&seat.category) else {
                let reason = format!("the category {:?} is not declared", &*seat.category);
                return Err(invalid(path() + ".category", reason));
            };
            let at = origin.plus(seat.position).rounded();
            if at.x.abs() > COORDINATE_MAX || at.y.abs() > COORDINATE_MAX {
                let reason = format!("the seat's position {}, {} is out of range", at.x, at.y);
                return Err(invalid(path() + ".position", reason));
            }
            // The `Option` lets each seat be moved out later, in physical order.
            placed.push(Some(PlacedSeat { position: at, source: seat, id, class }));
        }
        let points: Vec<Point> = placed.iter().flatten().map(|seat| seat.position).collect();
        let explicit_order = if seats.iter().any(|seat| seat.aisle_after.is_some()) {
            Some((0..seats.len()).collect())
        } else {
            adjacency::table_order(&points)
        };
        let is_explicit = explicit_order.is_some();
        let order = explicit_order.unwrap_or_else(|| adjacency::row_order(&points));
        if !order.is_sorted() {
            self.report.reordered_rows += 1;
        }
        let ordered: Vec<Point> = order.iter().map(|index| points[*index]).collect();
        let spacings = adjacency::spacings(&ordered);
        if spacings.contains(&0.0) {
            self.warnings.add(Topic::SamePosition, || {
                format!("zones[{zone_index}].rows[{row_index}]: two seats have the same position")
            });
        }
        Ok(OrderedRow {
            label: &row.row_number,
            seats: order.iter().filter_map(|index| placed[*index].take()).collect(),
            spacings,
            is_explicit,
        })
    }

    fn add_seated(&mut self, index: usize, zone: &Zone, rows: Vec<OrderedRow<'_>>) -> Result<(), PlanError> {
        let section = self.next_section(&format!("zones[{index}]"))?;
        let pitch = adjacency::pitch(rows.iter().flat_map(|row| row.spacings.iter().copied()));
        let mut layout_rows = Vec::with_capacity(rows.len());
        let mut number = 0;
        for row in rows {
            let aisles = if row.is_explicit {
                row.seats.iter().take(row.spacings.len()).map(|seat| seat.source.aisle_after == Some(true)).collect()
            } else {
                adjacency::aisles(&row.spacings, pitch)
            };
            self.report.rows += 1;
            self.report.seats += row.seats.len() as u32;
            self.report.aisles += aisles.iter().filter(|aisle| **aisle).count() as u32;
            // The end of a row separates seats just as an aisle does.
            let breaks = aisles.into_iter().chain([true]);
            let mut layout_row = Vec::with_capacity(row.seats.len());
            for (seat, aisle_after) in row.seats.into_iter().zip(breaks) {
                self.count(seat.class.attributes);
                if seat.class.blocked {
                    self.blocked.push(SeatRef { section, seat: number });
                }
                number += 1;
                layout_row.push(layout_seat(seat, aisle_after));
            }
            layout_rows.push(v1::Row { label: row.label.to_owned(), seats: layout_row });
        }
        let focal = self.options.section_focals.get(&zone.name).copied().unwrap_or(self.focal);
        let rows = crate::export::row_plans(&layout_rows);
        self.built.push((
            v1::Section { name: zone.name.clone(), rows: layout_rows, ..v1::Section::default() },
            SectionPlan::Seated { focal_x: tenths(focal.x), focal_y: tenths(focal.y), rows },
        ));
        Ok(())
    }

    fn add_standing(
        &mut self,
        path: String,
        zone: &Zone,
        area: &Area,
        standing: convention::StandingLabel<'_>,
    ) -> Result<(), PlanError> {
        self.next_section(&path)?;
        let Some(capacity) = standing.capacity.filter(|c| (1..=PLACES_MAX).contains(c)) else {
            let reason = format!("the capacity is not a number from 1 to {PLACES_MAX}");
            return Err(invalid(path, reason));
        };
        let category = match standing.category {
            Some(name) => self.categories.class(name).map(|class| class.category),
            None if self.options.requires_category && self.categories.list.len() > 1 => {
                let reason = format!("the standing area names no category. Write [standing {capacity}: CATEGORY]");
                return Err(invalid(path, reason));
            }
            None => self.categories.cheapest(),
        };
        let Some(category) = category else {
            let name = standing.category.unwrap_or_default();
            let reason = format!("the category {name:?} is not declared");
            return Err(invalid(path, reason));
        };
        self.report.standing = self.report.standing.saturating_add(capacity);
        let name = if standing.name.is_empty() { zone.name.clone() } else { standing.name.to_owned() };
        let outline = area.outline().into_iter().map(|point| zone.position.plus(point).rounded());
        self.built.push((
            v1::Section {
                name,
                rows: Vec::new(),
                capacity,
                category,
                outline: outline.flat_map(|point| [point.x, point.y]).collect(),
                ..v1::Section::default()
            },
            SectionPlan::General { capacity, category: category as u16 },
        ));
        Ok(())
    }

    fn next_section(&self, path: &str) -> Result<u16, PlanError> {
        if self.built.len() < SECTIONS_MAX {
            Ok(self.built.len() as u16)
        } else {
            Err(invalid(path, format!("more than {SECTIONS_MAX} sections")))
        }
    }

    fn count(&mut self, attributes: Attributes) {
        let has = |attribute| u32::from(attributes.contains(attribute));
        self.report.accessible += has(Attributes::ACCESSIBLE);
        self.report.companion += has(Attributes::COMPANION);
        self.report.restricted_view += has(Attributes::RESTRICTED_VIEW);
    }
}

fn layout_seat(seat: PlacedSeat<'_>, aisle: bool) -> v1::Seat {
    let attributes = seat.class.attributes;
    let has = |attribute| attributes.contains(attribute);
    v1::Seat {
        guid: seat.id,
        number: seat.source.seat_number.clone(),
        x: seat.position.x,
        y: seat.position.y,
        category: seat.class.category,
        accessible: has(Attributes::ACCESSIBLE),
        companion: has(Attributes::COMPANION),
        restricted_view: has(Attributes::RESTRICTED_VIEW),
        aisle_after: aisle,
        retired: false,
    }
}

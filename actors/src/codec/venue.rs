//! Converts a venue to and from its stored Protobuf message.

use bytes::BufMut as _;
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_log::v1 as log;

use super::FieldReader;

pub fn to_proto(venue: &Venue) -> log::Venue {
    let Venue { sections } = venue;
    log::Venue { sections: sections.iter().map(section_to_proto).collect() }
}

fn section_to_proto(section: &SectionPlan) -> log::VenueSection {
    match section {
        SectionPlan::General { capacity, category } => {
            log::VenueSection { capacity: *capacity, category: u32::from(*category), ..Default::default() }
        }
        SectionPlan::Seated { focal_x, focal_y, rows } => {
            let mut seats = Vec::new();
            for SeatPlan { x, y, category, attributes, aisle_after } in rows.iter().flat_map(|row| &row.seats) {
                seats.put_i32_le(*x);
                seats.put_i32_le(*y);
                seats.put_u16_le(*category);
                seats.push(attributes.0);
                seats.push(u8::from(*aisle_after));
            }
            log::VenueSection {
                capacity: 0,
                category: 0,
                focal_x: *focal_x,
                focal_y: *focal_y,
                rows: rows.iter().map(|row| row.seats.len() as u32).collect(),
                seats: seats.into(),
            }
        }
    }
}

/// Returns `None` if the packed seats do not match the row lengths.
pub fn from_proto(venue: &log::Venue) -> Option<Venue> {
    let log::Venue { sections } = venue;
    let sections: Option<_> = sections.iter().map(section_from_proto).collect();
    sections.map(|sections| Venue { sections })
}

fn section_from_proto(section: &log::VenueSection) -> Option<SectionPlan> {
    let log::VenueSection { capacity, category, focal_x, focal_y, rows, seats } = section;
    if rows.is_empty() {
        return Some(SectionPlan::General { capacity: *capacity, category: u16::try_from(*category).ok()? });
    }
    let mut fields = FieldReader(seats);
    let read_row = |count: &u32| {
        let seats: Option<_> = (0..*count).map(|_| seat_from_fields(&mut fields)).collect();
        seats.map(|seats| RowPlan { seats })
    };
    let rows = rows.iter().map(read_row).collect::<Option<Vec<_>>>()?;
    fields.is_empty().then_some(SectionPlan::Seated { focal_x: *focal_x, focal_y: *focal_y, rows })
}

fn seat_from_fields(fields: &mut FieldReader<'_>) -> Option<SeatPlan> {
    Some(SeatPlan {
        x: fields.i32()?,
        y: fields.i32()?,
        category: fields.u16()?,
        attributes: Attributes(fields.u8()?),
        aisle_after: fields.u8()? != 0,
    })
}

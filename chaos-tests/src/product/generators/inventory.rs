//! Generators that change an event's inventory while it sells, and buy the places that were added.

use std::sync::Arc;

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, SeatRef};
use onsale_domain::administration::plan::PlanRevision;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::sections::SectionStatus;
use onsale_plan::revision::{Hints, Wanted, merge, retired};
use onsale_proto::channel::v1 as pb;

use super::Generator;
use crate::product::draw::Draw;
use crate::product::fixture;

pub(crate) const GENERATORS: &[Generator] = &[(5, revise), (2, change_status), (8, buy_new_place)];

pub(super) fn current_map(d: &Draw<'_>) -> Option<pb::SeatMap> {
    let layout = d.sale.revised_layout().map_or_else(|| fixture::layout().to_vec(), |it| it.to_vec());
    Some(onsale_plan::layout_from_bytes(&layout).ok()?.1)
}

/// Returns the revision that leads to an edited copy of the current map.
pub(super) fn revision_to(d: &Draw<'_>, wanted: pb::SeatMap) -> Option<PlanRevision> {
    let mut merged = merge(&current_map(d)?, d.sale.venue(), Wanted::Edited(wanted), &Hints::default()).ok()?;
    merged.seat_map.version = d.sale.plan_version() + 1;
    let map = &merged.seat_map;
    let sections = (0..=u16::MAX).zip(&map.sections).filter(|(_, it)| it.retired);
    Some(PlanRevision {
        replaces: d.sale.plan_version(),
        layout: Arc::new(onsale_plan::layout_bytes(map).ok()?.1.into()),
        retired_seats: retired(map).collect(),
        retired_sections: sections.map(|(index, _)| index).collect(),
        venue: merged.venue,
        ..PlanRevision::default()
    })
}

/// Ignores what is sold, so that some revisions have to be refused.
fn revise(d: &Draw<'_>) -> Option<()> {
    let mut map = current_map(d)?;
    let label = format!("New {}", d.sale.plan_version());
    let section = d.pick(map.sections.iter_mut().filter(|it| !it.retired))?;
    if d.one_in(3) {
        map.sections.push(pb::Section { name: label, capacity: 3, ..pb::Section::default() });
    } else if section.rows.is_empty() {
        section.capacity = d.pick([1, section.capacity.div_ceil(2), section.capacity + 20])?;
    } else if d.one_in(2) {
        d.pick(section.rows.iter_mut().flat_map(|it| &mut it.seats))?.retired = true;
    } else {
        let seat = |number: u32| pb::Seat {
            guid: format!("{label} {number}"),
            number: number.to_string(),
            ..pb::Seat::default()
        };
        let seats = (1..=2).map(seat).collect();
        section.rows.push(pb::Row { label, seats });
    }
    d.send(Service::RevisePlan { revision: Arc::new(revision_to(d, map)?) })
}

fn change_status(d: &Draw<'_>) -> Option<()> {
    let section = d.below(d.sale.venue().sections.len() as u32) as u16;
    let set = |status| d.send(Service::SetSectionStatus { sections: vec![section], status, keeps_passes: false });
    // The other generators need the first two sections.
    if d.one_in(if section < 2 { 6 } else { 2 }) {
        set(SectionStatus::Cancelled)
    } else {
        set(SectionStatus::Closed).and(set(SectionStatus::Open))
    }
}

/// Asks for a place in any section of a revised plan, even one that is retired or cancelled.
fn buy_new_place(d: &Draw<'_>) -> Option<()> {
    d.sale.revised_layout()?;
    let (section, drawn) = d.pick((0..=u16::MAX).zip(current_map(d)?.sections))?;
    let count = drawn.rows.iter().map(|it| it.seats.len() as u32).sum();
    let seat = d.pick((0..count).rev().take(4)).map(|seat| SeatRef { section, seat });
    let line = seat.map_or(HoldLine::General { section, quantity: 2 }, |_| HoldLine::Seats { count: 1 });
    let hold = HoldId(d.id());
    d.send(Command::PlaceHold(PlaceHold {
        hold,
        buyer: BuyerId(hold.0),
        ttl_ms: 0,
        lines: &[line],
        seats: seat.as_slice(),
        sections: &[],
        token: None,
        options: None,
    }))?;
    d.confirm(hold).map(drop)
}

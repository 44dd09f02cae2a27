//! The layouts that are recognised by their headings: Onsale's own exports, and the order export of pretix.

use std::collections::BTreeMap;

use onsale_units::text::fold;

pub(super) struct Layout {
    /// The folded headings that identify it.
    marks: &'static [&'static str],
    /// The field of each folded heading.
    pub fields: &'static [(&'static str, &'static str)],
    /// Whether Onsale writes it. All other columns are then left out.
    pub is_own: bool,
}

#[rustfmt::skip] // A table.
static LAYOUTS: [Layout; 4] = [
    // The lists of orders and of tickets.
    Layout { is_own: true, marks: &["number", "placedat", "zone", "eventid", "orderid"], fields: &[
        ("orderid", "order"), ("place", "seat"), ("places", "seat"), ("tickets", "quantity"), ("tickettype", "ticket_type"),
        ("state", "status"), ("name", "name"), ("mail", "email"), ("holder", "attendee"), ("price", "price"),
        ("total", "row_total"), ("fees", "row_fees"), ("currency", "currency"), ("startsat", "event_date"),
    ] },
    Layout { is_own: true, marks: &["code", "rule", "source", "left", "ordernumbers"], fields: &[
        ("code", "code"), ("rule", "for_rule"), ("tickettype", "for_ticket_type"), ("left", "uses_left"),
    ] },
    Layout { is_own: false, marks: &["ordercode", "positionid", "orderdate"], fields: &[] },
    Layout { is_own: false, marks: &["bestellnummer", "position", "bestelluhrzeit"], fields: &[("beginn", "event_date")] },
];

pub(super) fn find(headings: &BTreeMap<u32, String>) -> Option<&'static Layout> {
    let headings = Vec::from_iter(headings.values().map(|heading| fold(heading)));
    LAYOUTS.iter().find(|layout| layout.marks.iter().all(|mark| headings.iter().any(|heading| heading == mark)))
}

//! The one description of a ticket: what it is, when it is valid, and who holds it.
//!
//! Pages, receipts, emails, passes and calendar entries show this, with the names from the layout and the event's
//! venue. `administration/changed_tickets.rs` notifies buyers when it changes.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::inventory::{StopTime, Trip};
use onsale_core::product::{Product, ProductKind, validity_of};
use onsale_core::ticket::Ticket;

use crate::orders::vault::Envelope;
use crate::sale::Sale;
use crate::sale::parts::Calendar;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    pub kind: ProductKind,
    pub section: u16,
    pub times: Times,
    /// Encrypted. A membership card without a holder is in its member's name.
    pub holder: Option<Arc<Envelope>>,
}

/// When a ticket is valid, in Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Times {
    /// The start of its slot, trip, day or card. `None` if that is the event's start.
    pub starts_ms: Option<u64>,
    pub slot_starts_ms: Option<u64>,
    /// Both ends of a trip that has a timetable.
    pub departure: Option<StopTime>,
    pub arrival: Option<StopTime>,
    /// The periods in which the gates admit it. 0 is an open end.
    pub periods: BTreeSet<(u64, u64)>,
    /// Whether it has no date of its own, and goes with the other tickets.
    pub is_undated: bool,
    /// Whether an end of its own gives it a calendar entry apart from the event's. False if the event sold tickets
    /// before release 0.5, because their buyers have saved entries under the event's ID.
    pub has_id_by_end: bool,
}

impl Times {
    pub(crate) fn new(calendar: Calendar<'_>, section: u16, trip: Option<Trip>, product: Product<'_>) -> Times {
        Times {
            starts_ms: product.starts_ms,
            slot_starts_ms: product.slot.map(|slot| slot.starts_ms),
            departure: calendar.departure(section),
            arrival: trip.and_then(|trip| calendar.stop_time(trip.to)),
            periods: product.periods,
            is_undated: false,
            has_id_by_end: false,
        }
    }

    /// Returns the first and the last time of entry. 0 is an open end.
    pub fn validity(&self) -> (u64, u64) {
        validity_of(&self.periods)
    }

    /// Returns whether it starts at a time slot or a departure.
    pub fn is_timed(&self) -> bool {
        self.slot_starts_ms.is_some() || self.departure.is_some()
    }

    /// Returns the time zone of the stop where a trip begins, if it is not the event's.
    pub fn own_zone(&self) -> Option<&str> {
        self.departure.as_ref()?.zone.as_deref()
    }
}

impl Sale {
    pub fn describe(&self, ticket: &Ticket) -> Description {
        let member = || self.member_card(ticket, self.now_ms)?.contact;
        Description {
            holder: self.holder(ticket.number).cloned().or_else(member),
            ..self.description_of(ticket.place.section, ticket.trip, self.product_of_ticket(ticket))
        }
    }

    /// Describes a place that has no ticket, because it is only held or was returned. Without a type, it has the entry
    /// periods of all types.
    pub fn describe_place(&self, section: u16, ticket_type: Option<&str>) -> Description {
        let product = match ticket_type {
            Some(id) => self.product_of_type(section, id),
            None => self.product(section),
        };
        self.description_of(section, None, product)
    }

    /// Counts the changes of descriptions, apart from those of the event's date or venue. It never falls.
    pub fn description_revision(&self) -> u32 {
        self.extensions.description_revision
    }

    fn description_of(&self, section: u16, trip: Option<Trip>, product: Product<'_>) -> Description {
        let (kind, is_undated) = (product.kind, self.is_undated(&product));
        let has_id_by_end = self.has(Feature::ChangedTickets) && !self.extensions.keeps_calendar_ids;
        let times = Times { is_undated, has_id_by_end, ..Times::new(self.calendar(), section, trip, product) };
        Description { kind, section, times, holder: None }
    }
}

//! The items that an import adds to each event. Personal data is only encrypted when the items are sent.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_api::imports::{ImportReport, RowError};
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_core::ids::{ChannelId, PartnerId, SaleId, SeatRef};
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::administration::import::Item;
use onsale_domain::sale::after_sale::EventStatus;
use onsale_engine::privacy::MasterKeys;
use onsale_plan::names::{SeatRange, seat_names};
use onsale_proto::channel::v1::SeatMap;
use onsale_units::{Message, message};

use crate::file::Performance;
use crate::seats::SeatIndex;

/// The maximum number of tickets or seats in one import, across all its performances.
pub(crate) const PLACES_MAX: usize = 300_000;

/// An event with a private copy of its sale.
pub struct Event {
    pub performance: Performance,
    pub sale: Sale,
    pub map: Arc<SeatMap>,
}

/// The partner that owns the imported orders, and the key that encrypts their personal data.
#[derive(Clone)]
pub struct Seller {
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub master: Arc<MasterKeys>,
}

pub struct Changes {
    pub(crate) seller: Seller,
    pub(crate) card_issuer: Option<SaleId>,
    pub(crate) by_event: BTreeMap<SaleId, Vec<PlannedItem>>,
}

pub(crate) struct PlannedItem {
    pub row: u32,
    pub item: Item,
    /// The contact of an order, or the holder of a ticket.
    pub person: Option<Arc<Person>>,
    /// Each seat of an order, with the file row that lists it.
    pub seat_rows: Vec<(SeatRef, u32)>,
}

pub(crate) fn single_seat(seat: SeatRef) -> SeatRun {
    SeatRun { section: seat.section, first: seat.seat, count: 1 }
}

pub(crate) fn too_many_error() -> Message {
    message!("import.many_places", PLACES_MAX)
}

/// Maps each event's ID to the event and its seat index. Events with equal plans share an index.
pub(crate) fn with_seat_indexes(events: &[Event]) -> BTreeMap<SaleId, (&Event, Arc<SeatIndex>)> {
    let mut by_id = BTreeMap::<SaleId, (&Event, Arc<SeatIndex>)>::new();
    for event in events {
        let mut earlier = by_id.values();
        let seats = match earlier.find(|(other, _)| other.map.sections == event.map.sections) {
            Some((_, seats)) => Arc::clone(seats),
            None => Arc::new(SeatIndex::new(&event.map)),
        };
        by_id.insert(event.performance.event_id, (event, seats));
    }
    by_id
}

pub(crate) fn label(performance: &Performance) -> String {
    performance.starts_at.map_or_else(|| performance.name.clone(), |start| start.strftime("%Y-%m-%d %H:%M").to_string())
}

pub(crate) fn taken_error(map: &SeatMap, performance: &Performance, seat: SeatRef) -> RowError {
    let range = SeatRange { section: seat.section, first: seat.seat, count: 1 };
    let names = seat_names(map, range);
    let name = names.first().map(ToString::to_string).unwrap_or_default();
    ("seat", message!("import.taken", name, label(performance)))
}

impl PlannedItem {
    pub fn new(row: u32, item: Item) -> PlannedItem {
        PlannedItem { row, item, person: None, seat_rows: Vec::new() }
    }
}

impl Changes {
    pub(crate) fn new(seller: Seller) -> Changes {
        Changes { seller, card_issuer: None, by_event: BTreeMap::new() }
    }

    pub(crate) fn add(&mut self, event_id: SaleId, planned: PlannedItem) {
        self.by_event.entry(event_id).or_default().push(planned);
    }

    /// Tries the items on copies of the sales, and reports those that would be rejected.
    pub(crate) fn dry_run(&self, events: Vec<Event>, report: &mut ImportReport) {
        for Event { performance, sale, map } in events {
            let planned = self.by_event.get(&performance.event_id).into_iter().flatten();
            let planned = Vec::from_iter(planned.filter(|entry| !matches!(entry.item, Item::Holder { .. })));
            if sale.after_sale_header().status == EventStatus::Cancelled && !planned.is_empty() {
                report.add_file_error(message!("import.cancelled", label(&performance)));
            }
            for (index, rejection) in sale.dry_run_import(planned.iter().map(|entry| &entry.item)) {
                let PlannedItem { row, seat_rows, .. } = planned[index];
                match rejection {
                    Rejection::SeatTaken { seat, .. } | Rejection::SeatBlocked { seat, .. } => {
                        let row = seat_rows.iter().find(|(listed, _)| *listed == seat).map_or(row, |(_, row)| row);
                        report.add_row_error(*row, taken_error(&map, &performance, seat));
                    }
                    // These errors concern the whole row, so they name no column.
                    Rejection::SoldOut { .. } => {
                        report.add_row_error(*row, ("", message!("import.full", label(&performance))))
                    }
                    other => report.add_row_error(*row, ("", Problem::rejected(other).detail)),
                }
            }
        }
    }
}

//! The items that an import adds to each event. People stay unsealed until the items are sent.

use std::collections::BTreeMap;
use std::sync::Arc;

use domain::Sale;
use domain::after_sale::EventStatus;
use domain::ids::{ChannelId, PartnerId, SeatRef};
use domain::import::Item;
use domain::outcome::SeatRun;
use domain::rejection::Rejection;
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_engine::privacy::Master;
use plan::names::{Numbered, named};
use proto::channel::v1::SeatMap;
use units::message;

use crate::file::Performance;
use crate::report::{Fault, ImportReport};
use crate::seats::Seats;

/// The most tickets or seats of one import, over all its performances.
pub(crate) const PLACES_MAX: usize = 300_000;

/// An event with a private copy of its sale.
pub struct Event {
    pub performance: Performance,
    pub sale: Sale,
    pub map: Arc<SeatMap>,
}

/// The partner that imported orders belong to, and the key that seals their people.
#[derive(Clone)]
pub struct Seller {
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub master: Arc<Master>,
}

pub struct Changes {
    pub(crate) seller: Seller,
    pub(crate) by_event: BTreeMap<u64, Vec<Planned>>,
}

pub(crate) struct Planned {
    pub row: u32,
    pub item: Item,
    /// The contact of an order, or the holder of a ticket.
    pub person: Option<Arc<Person>>,
    /// The row that names each seat of an order.
    pub seat_rows: Vec<(SeatRef, u32)>,
}

pub(crate) fn single(seat: SeatRef) -> SeatRun {
    SeatRun {
        section: seat.section,
        first: seat.seat,
        count: 1,
    }
}

pub(crate) fn too_many() -> String {
    message!("import.many_places", PLACES_MAX)
}

/// Returns each event by its ID, with the index of its seats. Equal plans share one.
pub(crate) fn with_seats(events: &[Event]) -> BTreeMap<u64, (&Event, Arc<Seats>)> {
    let mut all = BTreeMap::<u64, (&Event, Arc<Seats>)>::new();
    for event in events {
        let same = all
            .values()
            .find(|(other, _)| other.map.sections == event.map.sections);
        let seats = same.map_or_else(
            || Arc::new(Seats::of(&event.map)),
            |(_, seats)| Arc::clone(seats),
        );
        all.insert(event.performance.event_id, (event, seats));
    }
    all
}

/// Names a performance by its start, or else by its name.
pub(crate) fn label(performance: &Performance) -> String {
    performance.starts_at.map_or_else(
        || performance.name.clone(),
        |start| start.strftime("%Y-%m-%d %H:%M").to_string(),
    )
}

pub(crate) fn taken(map: &SeatMap, performance: &Performance, seat: SeatRef) -> Fault {
    let names = named(
        map,
        Numbered {
            section: seat.section,
            first: seat.seat,
            count: 1,
        },
    );
    let name = names.first().map(ToString::to_string).unwrap_or_default();
    ("seat", message!("import.taken", name, label(performance)))
}

impl Planned {
    pub fn new(row: u32, item: Item) -> Planned {
        Planned {
            row,
            item,
            person: None,
            seat_rows: Vec::new(),
        }
    }
}

impl Changes {
    pub(crate) fn new(seller: Seller) -> Changes {
        Changes {
            seller,
            by_event: BTreeMap::new(),
        }
    }

    pub(crate) fn add(&mut self, event_id: u64, planned: Planned) {
        self.by_event.entry(event_id).or_default().push(planned);
    }

    /// Reports the items that the sales would refuse now.
    pub(crate) fn rehearse(&self, events: Vec<Event>, report: &mut ImportReport) {
        for Event {
            performance,
            sale,
            map,
        } in events
        {
            let planned = self
                .by_event
                .get(&performance.event_id)
                .into_iter()
                .flatten();
            let planned =
                Vec::from_iter(planned.filter(|it| !matches!(it.item, Item::Holder { .. })));
            if sale.desk().fate == EventStatus::Cancelled && !planned.is_empty() {
                report.refuse(message!("import.cancelled", label(&performance)));
            }
            for (at, rejection) in sale.rehearse_import(planned.iter().map(|it| &it.item)) {
                let Planned { row, seat_rows, .. } = planned[at];
                match rejection {
                    Rejection::SeatTaken { seat, .. } | Rejection::SeatBlocked { seat, .. } => {
                        let row = seat_rows
                            .iter()
                            .find(|(named, _)| *named == seat)
                            .map_or(row, |(_, row)| row);
                        report.fail(*row, taken(&map, &performance, seat));
                    }
                    Rejection::SoldOut { .. } => {
                        report.fail(*row, ("", message!("import.full", label(&performance))))
                    }
                    other => report.fail(*row, ("", Problem::rejected(other).detail)),
                }
            }
        }
    }
}

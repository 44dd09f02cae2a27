//! What reports take from a sale. It is copied in short looks, and worked on while the sale goes on.

use std::collections::BTreeMap;
use std::sync::Arc;

use domain::check_in::Scan;
use domain::ids::{PartnerId, SeatRef};
use domain::order::{Order, OrderState};
use domain::rejection::Rejection;
use domain::sale::Priced;
use domain::vault::Envelope;
use domain::waiting_room::Census;
use domain::{Sale, SectionPlanes, TicketNumber};
use onsale_api::time_zone::Zone;
use onsale_engine::privacy::Decryptor;
use proto::channel::v1::SeatMap;

use crate::Cell;

/// An event at the beginning of a report.
#[derive(Clone, Default)]
pub struct EventFacts {
    pub event_id: u64,
    pub name: String,
    pub starts_at_ms: i64,
    pub zone: Zone,
    pub map: Arc<SeatMap>,
    pub partners: Arc<BTreeMap<u32, String>>,
    pub revision: u64,
    /// Cancelled ones included.
    pub orders: u32,
    /// The times of the first order and of the last.
    pub span_ms: (u64, u64),
    /// The code and its decimals.
    pub currency: Option<(String, u8)>,
    /// The seats that are not blocked.
    pub sellable: u32,
    pub census: Option<Census>,
    pub shares_buyers: bool,
}

pub struct OrderFacts {
    /// Counted from 0.
    pub number: u32,
    pub order: Order,
    pub priced: Option<Priced>,
    /// Those that it still has.
    pub tickets: Vec<TicketFacts>,
    /// The number of tickets that it had at first.
    pub issued: u32,
    /// The passages of each ticket that has any, also of those that went back since.
    pub scans: Vec<(u16, Vec<Scan>)>,
    pub is_lease: bool,
    /// The money that went back.
    pub returned: i64,
    /// The money retained for tickets that were returned or voided.
    pub kept: i64,
    /// The money retained for a discount that related orders have lost. It is in `total`, and not in `kept`.
    pub withheld: i64,
    pub contact: Option<Arc<Envelope>>,
    /// Empty until `open`, like the names of holders.
    pub name: String,
    pub mail: String,
}

pub struct TicketFacts {
    pub number: TicketNumber,
    pub place: SeatRef,
    /// Its further places: the days of a pass, or the other legs of a trip.
    pub also: Vec<SeatRef>,
    /// See `Ticket::last_section`.
    pub last_section: u16,
    pub kind: Option<u16>,
    /// After discounts, without fees.
    pub price: Option<i64>,
    pub sealed_holder: Option<Arc<Envelope>>,
    pub holder: String,
}

impl EventFacts {
    pub fn start(&self) -> Option<onsale_api::time_zone::Local> {
        (self.starts_at_ms != 0).then(|| self.zone.local(self.starts_at_ms))
    }

    /// Fills in what the sale knows.
    pub fn with_sale(self, sale: &Sale) -> EventFacts {
        let (counts, orders) = (sale.counts(), sale.orders_placed());
        let placed_at = |number| {
            sale.nth_order(number)
                .and_then(|id| sale.order(id))
                .map_or(0, |order| order.placed_at_ms)
        };
        EventFacts {
            revision: sale.revision().0,
            orders,
            span_ms: (placed_at(0), placed_at(orders.saturating_sub(1))),
            currency: sale
                .price_list()
                .map(|(_, known)| (known.list.currency.clone(), known.list.decimals)),
            sellable: counts.free + counts.held + counts.sold,
            census: sale.room().map(|room| room.census()),
            shares_buyers: sale.rules().shared_buyers,
            ..self
        }
    }

    pub fn money(&self, minor: i64) -> Cell {
        self.currency
            .as_ref()
            .map_or(Cell::Empty, |(_, decimals)| Cell::Money(minor, *decimals))
    }

    pub fn currency(&self) -> Cell {
        self.currency
            .as_ref()
            .map_or(Cell::Empty, |(code, _)| Cell::text(code))
    }

    pub fn moment(&self, unix_ms: i64) -> Cell {
        Cell::Moment(self.zone.local(unix_ms))
    }

    pub fn partner(&self, partner: PartnerId) -> Cell {
        match self.partners.get(&partner.0) {
            Some(name) => Cell::text(name),
            None if partner.0 == 0 => Cell::text("house"),
            None => Cell::text(partner.0),
        }
    }

    /// Returns the row in which a place is, if any, and its category.
    pub fn row_and_category(&self, place: SeatRef) -> (Option<usize>, u32) {
        let Some(section) = self.map.sections.get(usize::from(place.section)) else {
            return (None, 0);
        };
        let mut seat = place.seat as usize;
        for (at, row) in section.rows.iter().enumerate() {
            match row.seats.get(seat) {
                Some(found) => return (Some(at), found.category),
                None => seat -= row.seats.len(),
            }
        }
        (None, section.category)
    }
}

/// Returns how many places each section has, and how many of them are held, blocked and sold.
pub fn section_counts(sale: &Sale) -> Vec<[u32; 4]> {
    let ones = |plane: Vec<u64>| plane.iter().map(|word| word.count_ones()).sum();
    let planes = (0..=u16::MAX).map_while(|section| sale.planes(section));
    planes
        .map(|planes| match planes {
            SectionPlanes::Seated {
                seats,
                held,
                blocked,
                sold,
            } => [seats, ones(held), ones(blocked), ones(sold)],
            SectionPlanes::General {
                capacity,
                held,
                sold,
            } => [capacity, held, 0, sold],
        })
        .collect()
}

impl OrderFacts {
    pub fn of(sale: &Sale, number: u32) -> Option<OrderFacts> {
        let id = sale.nth_order(number)?;
        let (order, priced, case) = (sale.order(id)?, sale.price_of_order(id), sale.case(id));
        let has_several = !sale.inventory().passes.is_empty() || sale.inventory().line.is_some();
        let tickets = sale
            .tickets(id)
            .unwrap_or_default()
            .into_iter()
            .enumerate()
            .map(|(at, ticket)| TicketFacts {
                number: ticket.number,
                place: ticket.place,
                also: if has_several {
                    sale.places_of_ticket(&ticket).split_off(1)
                } else {
                    Vec::new()
                },
                last_section: ticket.last_section,
                kind: ticket.kind,
                price: priced
                    .as_ref()
                    .and_then(|priced| Some(priced.price.tickets.get(at)?.price)),
                sealed_holder: sale.holder(ticket.number).cloned(),
                holder: String::new(),
            });
        let tickets = tickets.collect();
        let issued = sale.issued(id);
        let scans = (0..=u16::MAX).take(issued as usize).filter_map(|place| {
            let scans = sale
                .stub(TicketNumber {
                    order: number,
                    place,
                })?
                .scans
                .iter();
            Some((place, scans.filter(|scan| scan.counts()).cloned().collect()))
        });
        // An order that was simply cancelled has no case: all of its money went back.
        let cancelled = priced
            .as_ref()
            .filter(|_| order.state == OrderState::Cancelled);
        let withheld = case.map_or(0, |case| case.withheld());
        Some(OrderFacts {
            number,
            tickets,
            issued,
            scans: scans.collect(),
            is_lease: case.is_some_and(|case| case.lease.is_some()),
            returned: case.map_or(cancelled.map_or(0, |priced| priced.price.total), |case| {
                case.returned
            }),
            kept: sale.kept(id) - withheld,
            withheld,
            contact: sale.contact(id).cloned(),
            name: String::new(),
            mail: String::new(),
            order,
            priced,
        })
    }

    /// Fills in the names and the mail address. Returns whether the order has any.
    pub fn open(&mut self, sight: &Decryptor) -> Result<bool, Rejection> {
        let buyer = sight.open(self.contact.as_ref())?;
        (self.name, self.mail) = (buyer.name, buyer.mail);
        for ticket in &mut self.tickets {
            ticket.holder = sight.open(ticket.sealed_holder.as_ref())?.name;
        }
        Ok(self.contact.is_some()
            || self
                .tickets
                .iter()
                .any(|ticket| ticket.sealed_holder.is_some()))
    }

    pub fn is_paid(&self) -> bool {
        self.order.state == OrderState::Paid
    }

    /// Returns the prices of its tickets, after discounts and without fees.
    pub fn amount(&self) -> i64 {
        self.tickets
            .iter()
            .filter_map(|ticket| ticket.price)
            .fold(0, i64::saturating_add)
    }

    /// Returns what its tickets cost with fees and taxes.
    pub fn total(&self) -> i64 {
        self.priced
            .as_ref()
            .filter(|_| self.is_paid())
            .map_or(0, |priced| priced.price.total)
            .saturating_add(self.withheld)
    }

    pub fn first_entry(&self, ticket: &TicketFacts) -> Option<&Scan> {
        let at = self
            .scans
            .binary_search_by_key(&ticket.number.place, |(place, _)| *place)
            .ok()?;
        self.scans[at].1.iter().find(|scan| !scan.is_exit)
    }

    pub fn type_of(&self, ticket: &TicketFacts) -> &str {
        let kind = || {
            self.priced
                .as_ref()?
                .by
                .list
                .types
                .get(usize::from(ticket.kind?))
        };
        kind().map_or("", |kind| &kind.id)
    }
}

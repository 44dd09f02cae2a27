//! The data that reports copy out of a sale. It is copied in short reads and processed elsewhere, so that the sale is
//! not held up.
//!
//! An [`Envelope`] is encrypted personal data.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_api::table::Cell;
use onsale_api::time_zone::Zone;
use onsale_core::check_in::Scan;
use onsale_core::ids::{PartnerId, SaleId, SeatRef};
use onsale_core::order::{Order, OrderState};
use onsale_core::rejection::Rejection;
use onsale_core::seating::SectionPlanes;
use onsale_core::ticket::TicketNumber;
use onsale_core::waiting_room::VisitorCounts;
use onsale_domain::Sale;
use onsale_domain::event::PriceWithList;
use onsale_domain::orders::ticket_numbers::NumberEnding;
use onsale_domain::orders::vault::Envelope;
use onsale_engine::privacy::Decryptor;
use onsale_proto::channel::v1::SeatMap;

/// A snapshot of an event, taken when a report starts.
#[derive(Clone, Default)]
pub struct EventFacts {
    pub event_id: SaleId,
    pub name: String,
    pub starts_at_ms: i64,
    pub zone: Zone,
    pub map: Arc<SeatMap>,
    pub partners: Arc<BTreeMap<u32, String>>,
    pub revision: u64,
    /// The number of orders, including cancelled ones.
    pub orders: u32,
    /// The times of the first order and of the last.
    pub span_ms: (u64, u64),
    /// The currency code and its number of decimal places.
    pub currency: Option<(String, u8)>,
    /// The seats that are not blocked.
    pub sellable: u32,
    /// The waiting room's visitor counts.
    pub census: Option<VisitorCounts>,
    /// Whether a buyer ID means the same person at every partner.
    pub shares_buyers: bool,
}

pub struct OrderFacts {
    /// The order's zero-based number in its event.
    pub number: u32,
    pub order: Order,
    pub priced: Option<PriceWithList>,
    /// The tickets that have not been returned.
    pub tickets: Vec<TicketFacts>,
    /// The original number of tickets.
    pub issued: u32,
    /// The scans by ticket position, including those of tickets that were returned later.
    pub scans: Vec<(u16, Vec<Scan>)>,
    /// Whether the order stands for seats that were assigned to an offline box office.
    pub is_lease: bool,
    pub returned: i64,
    /// The money retained for tickets that were returned or voided.
    pub kept: i64,
    /// The money retained for a discount that related orders have lost. It is in `total`, and not in `kept`.
    pub withheld: i64,
    pub contact: Option<Arc<Envelope>>,
    /// Empty until [`OrderFacts::decrypt`] decrypts it, like the email address and the holders' names.
    pub name: String,
    pub mail: String,
}

pub struct TicketFacts {
    pub number: TicketNumber,
    pub number_ending: NumberEnding,
    pub place: SeatRef,
    /// The ticket's additional seats: the other days of a festival pass, or the other legs of a trip.
    pub also: Vec<SeatRef>,
    /// For a trip, the section of its last leg.
    pub last_section: u16,
    /// The index of the ticket type in the price list.
    pub kind: Option<u16>,
    /// The price after discounts, without fees.
    pub price: Option<i64>,
    pub sealed_holder: Option<Arc<Envelope>>,
    pub holder: String,
}

impl EventFacts {
    pub fn start(&self) -> Option<onsale_api::time_zone::Local> {
        (self.starts_at_ms != 0).then(|| self.zone.local(self.starts_at_ms))
    }

    /// Fills in the fields that come from the sale.
    pub fn with_sale(self, sale: &Sale) -> EventFacts {
        let (counts, orders) = (sale.counts(), sale.orders_placed());
        let placed_at = |number| {
            sale.nth_order(number).and_then(|id| sale.order(id)).map_or(0, |order| sale.date_of(order.placed_at_ms))
        };
        EventFacts {
            revision: sale.revision().0,
            orders,
            span_ms: (placed_at(0), placed_at(orders.saturating_sub(1))),
            currency: sale.price_list().map(|(_, prices)| (prices.list.currency.clone(), prices.list.decimals)),
            sellable: counts.free + counts.held + counts.sold,
            census: sale.room().map(|room| room.visitor_counts()),
            shares_buyers: sale.rules().shared_buyers,
            ..self
        }
    }

    pub fn money(&self, minor: i64) -> Cell {
        self.currency.as_ref().map_or(Cell::Empty, |(_, decimals)| Cell::Money(minor, *decimals))
    }

    pub fn currency(&self) -> Cell {
        self.currency.as_ref().map_or(Cell::Empty, |(code, _)| Cell::text(code))
    }

    pub fn timestamp(&self, unix_ms: i64) -> Cell {
        Cell::Timestamp(self.zone.local(unix_ms))
    }

    pub fn partner(&self, partner: PartnerId) -> Cell {
        match self.partners.get(&partner.0) {
            Some(name) => Cell::text(name),
            // Partner 0 is the venue's own staff.
            None if partner.0 == 0 => Cell::text("house"),
            None => Cell::text(partner.0),
        }
    }

    /// Returns a seat's row index, which is `None` in a standing area, and its category.
    pub(crate) fn row_and_category(&self, place: SeatRef) -> (Option<usize>, u32) {
        let Some(section) = self.map.sections.get(usize::from(place.section)) else { return (None, 0) };
        // Seats are numbered through the whole section. With rows of 10, seat 23 is at index 3 of the row with index 2.
        let mut seat = place.seat as usize;
        for (index, row) in section.rows.iter().enumerate() {
            match row.seats.get(seat) {
                Some(found) => return (Some(index), found.category),
                None => seat -= row.seats.len(),
            }
        }
        (None, section.category)
    }
}

/// Returns each section's `[total, held, blocked, sold]` counts.
pub fn section_counts(sale: &Sale) -> Vec<[u32; 4]> {
    // A plane is a bitmap with one bit for each seat.
    let ones = |plane: Vec<u64>| plane.iter().map(|word| word.count_ones()).sum();
    let planes = (0..=u16::MAX).map_while(|section| sale.planes(section));
    let mut counts: Vec<[u32; 4]> = planes
        .map(|planes| match planes {
            SectionPlanes::Seated { seats, held, blocked, sold } => [seats, ones(held), ones(blocked), ones(sold)],
            SectionPlanes::General { capacity, held, sold } => [capacity, held, 0, sold],
        })
        .collect();
    for run in sale.retired_seats() {
        let [total, _, blocked, _] = &mut counts[usize::from(run.section)];
        *total -= u32::from(run.count);
        *blocked -= u32::from(run.count);
    }
    // The rest of a closed or cancelled section is not available.
    for (section, [total, held, blocked, sold]) in (0..=u16::MAX).zip(&mut counts) {
        if sale.section_status(section) != onsale_domain::event::sections::SectionStatus::Open {
            *blocked = total.saturating_sub(*held + *sold);
        }
    }
    counts
}

impl OrderFacts {
    pub fn of(sale: &Sale, number: u32) -> Option<OrderFacts> {
        let id = sale.nth_order(number)?;
        let (order, priced, record) = (sale.order(id)?, sale.price_of_order(id), sale.after_sale_record(id));
        let is_multi_seat = !sale.inventory().passes.is_empty() || sale.inventory().line.is_some();
        let tickets = sale.tickets(id).unwrap_or_default().into_iter();
        let tickets = tickets.enumerate().map(|(at, ticket)| TicketFacts {
            number: ticket.number,
            place: ticket.place,
            also: if is_multi_seat {
                // The first place is already in `place`.
                sale.places_of_ticket(&ticket).split_off(1)
            } else {
                Vec::new()
            },
            number_ending: sale.number_ending(ticket.number),
            last_section: ticket.last_section,
            kind: ticket.kind,
            price: priced.as_ref().and_then(|priced| Some(priced.price.tickets.get(at)?.price)),
            sealed_holder: sale.holder(ticket.number).cloned(),
            holder: String::new(),
        });
        let tickets = tickets.collect();
        let issued = sale.issued_ticket_count(id);
        // A collection of goods is stored as a scan, but nobody has entered.
        let admissions = if sale.goods_terms().is_some() { 0 } else { issued };
        let scans = (0..=u16::MAX).take(admissions as usize).filter_map(|place| {
            let ticket = TicketNumber { order: number, place };
            let valid = sale.ticket_record(ticket)?.scans.iter().filter(|scan| scan.used_valid_code());
            Some((place, valid.cloned().collect()))
        });
        // A plain cancellation leaves no after-sale record, and refunds the whole total.
        let cancelled = priced.as_ref().filter(|_| order.state == OrderState::Cancelled);
        let withheld = record.map_or(0, |record| record.withheld());
        Some(OrderFacts {
            number,
            tickets,
            issued,
            scans: scans.collect(),
            is_lease: record.is_some_and(|record| record.lease.is_some()),
            returned: record.map_or(cancelled.map_or(0, |priced| priced.price.total), |record| record.returned),
            kept: sale.retained_amount(id) - withheld,
            withheld,
            contact: sale.contact(id).cloned(),
            name: String::new(),
            mail: String::new(),
            order: sale.dated(order),
            priced,
        })
    }

    /// Decrypts the names and the email address. Returns whether the order has any personal data.
    pub fn decrypt(&mut self, decryptor: &Decryptor) -> Result<bool, Rejection> {
        let buyer = decryptor.decrypt(self.contact.as_ref())?;
        (self.name, self.mail) = (buyer.name, buyer.mail);
        for ticket in &mut self.tickets {
            ticket.holder = decryptor.decrypt(ticket.sealed_holder.as_ref())?.name;
        }
        Ok(self.contact.is_some() || self.tickets.iter().any(|ticket| ticket.sealed_holder.is_some()))
    }

    pub fn is_paid(&self) -> bool {
        self.order.state == OrderState::Paid
    }

    /// Returns the sum of the ticket prices, after discounts and without fees.
    pub fn amount(&self) -> i64 {
        let prices = self.tickets.iter().filter_map(|ticket| ticket.price);
        prices.fold(0, i64::saturating_add)
    }

    /// Returns the order's current total, including fees and taxes.
    pub fn total(&self) -> i64 {
        // A cancelled order contributes only the amount withheld.
        let priced = self.priced.as_ref().filter(|_| self.is_paid());
        priced.map_or(0, |priced| priced.price.total).saturating_add(self.withheld)
    }

    pub fn first_entry(&self, ticket: &TicketFacts) -> Option<&Scan> {
        let at = self.scans.binary_search_by_key(&ticket.number.place, |(place, _)| *place).ok()?;
        self.scans[at].1.iter().find(|scan| !scan.is_exit)
    }

    pub(crate) fn type_of(&self, ticket: &TicketFacts) -> &str {
        let kind = || {
            let types = &self.priced.as_ref()?.price_list.list.types;
            types.get(usize::from(ticket.kind?))
        };
        kind().map_or("", |kind| &kind.id)
    }
}

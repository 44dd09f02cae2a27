//! The columns and rows of the order list and the ticket list.

use onsale_api::table::Kind::{Count, Money, Text, Timestamp};
use onsale_api::table::{Cell, Column, Row};
use onsale_api::text::{id_text, key_text};
use onsale_core::price::PricedTicket;
use onsale_domain::event::PriceWithList;
use onsale_engine::seat_names::ticket_seat_name;
use onsale_plan::names::{SeatRange, seat_names};
use onsale_tickets::TicketId;

use crate::{EventFacts, OrderFacts};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum List {
    Orders,
    Tickets,
}

/// IDs are text, because a spreadsheet keeps only 15 digits of a number.
const SHARED_COLUMNS: [Column; 8] = [
    Column::new("placed_at", Timestamp),
    Column::new("zone", Text),
    Column::new("partner", Text),
    Column::new("event", Text),
    Column::new("event_id", Text),
    Column::new("order_id", Text),
    Column::new("currency", Text),
    Column::new("starts_at", Timestamp),
];

const ORDER_COLUMNS: [Column; 10] = [
    Column::new("number", Text),
    Column::new("state", Text),
    Column::new("name", Text),
    Column::new("mail", Text),
    Column::new("buyer", Text),
    Column::new("places", Text),
    Column::summed("tickets", Count),
    Column::new("payment_reference", Text),
    Column::summed("total", Money),
    Column::summed("returned", Money),
];

const TICKET_COLUMNS: [Column; 7] = [
    Column::new("number", Text),
    Column::new("place", Text),
    Column::new("ticket_type", Text),
    Column::new("holder", Text),
    Column::new("name", Text),
    Column::new("entered_at", Timestamp),
    Column::summed("price", Money),
];

/// These columns were added in a later release. They come last, so that the older ones keep their positions. None of
/// them is a JSON number, because existing clients expect none in a ticket's row.
const ORDER_AMOUNTS: [Column; 3] =
    [Column::summed("discount", Money), Column::summed("fees", Money), Column::summed("tax", Money)];
const TICKET_ADDITIONS: [Column; 3] = [
    Column::summed("discount", Money),
    Column::new("tax_percent", Text),
    // The `number` of gRPC and webhooks, which has no check letters.
    Column::new("short_number", Text),
];

/// Limits the seat ranges listed for an order, because a spreadsheet cell holds at most 32,767 characters.
const SEAT_RANGES_MAX: usize = 50;

impl List {
    pub fn name(self) -> &'static str {
        match self {
            List::Orders => "orders",
            List::Tickets => "tickets",
        }
    }

    pub fn columns(self) -> Vec<Column> {
        match self {
            List::Orders => [&ORDER_COLUMNS[..], &SHARED_COLUMNS, &ORDER_AMOUNTS].concat(),
            List::Tickets => [&TICKET_COLUMNS[..], &SHARED_COLUMNS, &TICKET_ADDITIONS].concat(),
        }
    }

    /// Appends one row for the order, or one for each of its tickets.
    pub fn add_rows(self, rows: &mut Vec<Row>, event: &EventFacts, facts: &OrderFacts) {
        let order = &facts.order;
        let with_shared_cells = |mut row: Row, amounts: &[Cell]| {
            row.reserve(SHARED_COLUMNS.len() + amounts.len());
            row.extend([
                event.timestamp(order.placed_at_ms as i64),
                Cell::text(event.zone.name()),
                event.partner(order.partner),
                Cell::text(&event.name),
                Cell::text(event.event_id),
                Cell::Text(id_text(order.id.0)),
                event.currency(),
                event.start().map_or(Cell::Empty, |start| event.timestamp(start.unix_ms)),
            ]);
            row.extend_from_slice(amounts);
            row
        };
        let priced = facts.priced.as_ref().filter(|_| facts.is_paid());
        if self == List::Orders {
            let amounts = priced.map_or([0; 3], order_amounts).map(|amount| event.money(amount));
            return rows.push(with_shared_cells(order_cells(event, facts), &amounts));
        }
        let mut discounts = vec![0; facts.tickets.len()];
        for applied in priced.iter().flat_map(|priced| &priced.price.discounts) {
            if let Some(discount) = discounts.get_mut(usize::from(applied.ticket)) {
                *discount += applied.amount;
            }
        }
        for (ticket, discount) in facts.tickets.iter().zip(discounts) {
            let rate = priced.zip(ticket.kind).map(|(priced, kind)| tax_ppm(priced, kind));
            let rate = rate.map_or(Cell::Empty, |ppm| Cell::text(f64::from(ppm) / 1e4));
            let entry = facts.first_entry(ticket);
            let number = TicketId::current_number(event.event_id, ticket.number, order.id, ticket.number_ending);
            let seat = ticket_seat_name(&event.map, ticket.place, ticket.last_section);
            let row = vec![
                Cell::Text(number),
                Cell::Text(seat),
                Cell::text(facts.type_of(ticket)),
                Cell::text(&ticket.holder),
                Cell::text(&facts.name),
                entry.map_or(Cell::Empty, |scan| event.timestamp(scan.at_ms as i64)),
                ticket.price.map_or(Cell::Empty, |price| event.money(price)),
            ];
            let short_number = Cell::Text(TicketId::short(ticket.number));
            let additions = [event.money(discount), rate, short_number];
            rows.push(with_shared_cells(row, &additions));
        }
    }
}

fn tax_ppm(priced: &PriceWithList, kind: u16) -> u32 {
    let types = &priced.price_list.list.types;
    types.get(usize::from(kind)).map_or(0, |kind| kind.tax_ppm)
}

/// Returns an order's discount, its fees including their tax, and its total tax.
fn order_amounts(priced: &PriceWithList) -> [i64; 3] {
    let (price, list) = (&priced.price, &priced.price_list.list);
    let mut tickets: i64 = price.tickets.iter().map(|paid| paid.price).sum();
    if !list.taxes.included {
        let taxed = |paid: &PricedTicket| (paid.price, tax_ppm(priced, paid.kind));
        tickets += list.tax(&Vec::from_iter(price.tickets.iter().map(taxed)));
    }
    [
        price.discounts.iter().map(|discount| discount.amount).sum(),
        // The fees are whatever the total includes beyond the tickets.
        (price.total - tickets).max(0),
        price.tax,
    ]
}

fn order_cells(event: &EventFacts, facts: &OrderFacts) -> Row {
    let (order, runs) = (&facts.order, facts.order.seats.as_slice());
    let names = runs.iter().flat_map(|run| {
        let range = SeatRange { section: run.section, first: run.first, count: run.count.into() };
        seat_names(&event.map, range)
    });
    let mut names: Vec<String> = names.take(SEAT_RANGES_MAX + 1).map(|name| name.to_string()).collect();
    if let Some(excess) = names.get_mut(SEAT_RANGES_MAX) {
        *excess = "…".into();
    }
    let buyer = (order.buyer.0 != 0).then(|| key_text(order.buyer.0).unwrap_or_else(|| id_text(order.buyer.0)));
    vec![
        Cell::text(facts.number + 1),
        Cell::text(match facts.tickets.len() {
            0 => "cancelled",
            count if count < facts.issued as usize => "partly returned",
            _ => "paid",
        }),
        Cell::text(&facts.name),
        Cell::text(&facts.mail),
        Cell::Text(buyer.unwrap_or_default()),
        Cell::Text(names.join(", ")),
        Cell::count(facts.tickets.len()),
        Cell::text(String::from_utf8_lossy(order.payment.as_bytes())),
        event.money(facts.total()),
        event.money(facts.returned),
    ]
}

//! Turns the rows of guest lists, orders and season tickets into orders.
//!
//! An order's ID is a keyed hash of its *identity*: the order number, barcode, seat or guest name in the file. A
//! repeated import therefore finds the same order, even after a refund or an erasure.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use domain::PriceList;
use domain::command::PaymentReference;
use domain::ids::{OrderId, SaleId, SeatRef};
use domain::import::{ImportedOrder, ImportedTicket, Item, Places, barcode_key};
use domain::price::TICKETS_MAX;
use domain::season::SeasonStatus;
use onsale_api::privacy::Person;
use prices::Currency;
use sheets::Row;
use units::message;
use units::text::fold;

use crate::cells;
use crate::changes::{
    Changes, Event, PLACES_MAX, PlannedItem, Seller, single_seat, too_many_error, with_seat_indexes,
};
use crate::file::File;
use crate::report::{ImportReport, RowError};
use crate::request::ImportKind;
use crate::seats::{SeatIndex, Selection};

pub(crate) const BARCODE_MIN: usize = 4;

struct Reader<'a> {
    kind: ImportKind,
    events: BTreeMap<u64, (&'a Event, Arc<SeatIndex>)>,
    currency: Option<Currency>,
    drafts: Vec<Draft<'a>>,
    /// The index of each draft, by its first event and its identity.
    draft_index: HashMap<(u64, String), usize>,
    /// The row that lists each seat and each barcode, by event.
    seat_rows: HashMap<(u64, SeatRef), u32>,
    barcode_rows: HashMap<(u64, u64), u32>,
    ticket_count: usize,
    // The remaining fields collect row numbers for the report's notes.
    /// Rows that are cancelled, declined or for no tickets, and are skipped.
    void: Vec<u32>,
    /// Skipped rows whose barcode is still valid from an earlier import.
    void_but_valid: Vec<u32>,
    unpriced: Vec<u32>,
    /// Rows whose price was applied to each of several tickets.
    multiplied: Vec<u32>,
    without_barcode: Vec<u32>,
}

/// An order that is being assembled from one or more rows.
struct Draft<'a> {
    row: u32,
    identity: String,
    reference: String,
    contact: Person,
    event_ids: &'a [u64],
    /// The tickets in each of those events.
    tickets_by_event: Vec<Vec<Ticket>>,
}

#[derive(Clone)]
struct Ticket {
    row: u32,
    place: Place,
    imported: ImportedTicket,
    holder: String,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    /// A specific seat. Standing tickets use seat 0 of their section.
    Named(SeatRef),
    /// The best available seat, optionally in a given section.
    BestIn(Option<u16>),
}

/// Groups the file's rows into orders, and adds those that do not exist yet to `changes`.
pub(crate) fn read(
    file: &File,
    events: &[Event],
    changes: &mut Changes,
    report: &mut ImportReport,
) {
    let kind = file.query.kind;
    let currency = |event: &Event| Some(cells::currency(&event.sale.price_list()?.1.list));
    let mut currencies = Vec::from_iter(events.iter().map(currency));
    currencies.dedup();
    if file.table.has("price") && currencies.contains(&None) {
        return report.add_file_error(message!("import.no_prices"));
    }
    if kind != ImportKind::Guests && currencies.len() > 1 {
        return report.add_file_error(message!("import.currencies"));
    }
    let currency = currencies.pop().flatten();
    let mut reader = Reader {
        kind,
        events: with_seat_indexes(events),
        // Guest tickets are free. Without a currency, no prices are read.
        currency: currency.filter(|_| kind != ImportKind::Guests),
        drafts: Vec::new(),
        draft_index: HashMap::new(),
        seat_rows: HashMap::new(),
        barcode_rows: HashMap::new(),
        ticket_count: 0,
        void: Vec::new(),
        void_but_valid: Vec::new(),
        unpriced: Vec::new(),
        multiplied: Vec::new(),
        without_barcode: Vec::new(),
    };
    for (row, event_ids) in file.rows() {
        if let Err(error) = reader.add_row(&row, event_ids) {
            report.add_row_error(row.number, error);
        }
        if reader.ticket_count > PLACES_MAX {
            return report.add_file_error(too_many_error());
        }
    }
    report.note_rows("import.void", &reader.void);
    report.note_rows("import.still_valid", &reader.void_but_valid);
    report.note_rows("import.unpriced", &reader.unpriced);
    report.note_rows("import.no_barcode", &reader.without_barcode);
    report.note_rows("import.multiplied", &reader.multiplied);
    reader.finish(file.query.send_tickets, changes, report);
}

impl<'a> Reader<'a> {
    fn event(&self, event_id: u64) -> &'a Event {
        self.events[&event_id].0
    }

    /// Parses a row into tickets, and adds them to their order. Only a season ticket has several `event_ids`.
    fn add_row(&mut self, row: &Row<'_>, event_ids: &'a [u64]) -> Result<(), RowError> {
        let is_guest = self.kind == ImportKind::Guests;
        let quantity = cells::count(row, "quantity")?;
        let companions = cells::count(row, "companions")?;
        let quantity = quantity.or(companions.map(|count| count + 1));
        if cells::is_void(row)? || cells::has_declined(row)? || quantity == Some(0) {
            let sale = &self.event(event_ids[0]).sale;
            let earlier = sale.imported_ticket(barcode_key(row.text("barcode")));
            if earlier.is_some_and(|number| sale.ticket(number).is_ok()) {
                self.void_but_valid.push(row.number);
            }
            self.void.push(row.number);
            return Ok(());
        }
        let (contact, barcode) = (cells::person(row)?, self.barcode(row, event_ids[0])?);
        // `None` if this import has no prices, and `Some(None)` if the row's price is missing.
        let price = match &self.currency {
            Some(currency) => Some(cells::amount(row, "price", currency)?),
            None => None,
        };
        if price == Some(None) {
            self.unpriced.push(row.number);
        }
        if barcode == 0 && !is_guest {
            self.without_barcode.push(row.number);
        }
        let holder = if is_guest {
            contact.name.clone()
        } else {
            cells::line(row, "attendee")?
        };
        // Build the row's tickets in each event.
        let mut tickets_by_event = Vec::<Vec<Ticket>>::new();
        let mut price_left = price.flatten().unwrap_or(0);
        for (index, event_id) in event_ids.iter().enumerate() {
            // A season ticket's price is divided evenly, in multiples of the currency's smallest `step`. The last
            // performances take the remainder: 100 over three, with a step of 5, gives 30, 35 and 35.
            let step = self.currency.as_ref().map_or(1, |currency| currency.step);
            let price = price_left / step / (event_ids.len() - index) as i64 * step;
            price_left -= price;
            let prices = self.event(*event_id).sale.price_list();
            let kind = prices.map_or(Ok(0), |(_, prices)| ticket_type(row, &prices))?;
            let imported = ImportedTicket {
                kind,
                price,
                barcode,
            };
            let places = self.places(row, *event_id, quantity)?;
            if barcode != 0 && places.len() > 1 {
                return Err(("barcode", message!("import.one_person").into()));
            }
            tickets_by_event.push(Vec::from_iter(places.into_iter().map(|place| Ticket {
                row: row.number,
                place,
                imported,
                holder: holder.clone(),
            })));
        }
        if tickets_by_event[0].len() > 1 && price.flatten().is_some_and(|price| price > 0) {
            self.multiplied.push(row.number);
        }
        // Validate the order number, then identify the order by the most reliable value that the row has.
        cells::line(row, "order")?;
        let reference = cells::code(row, "order")?;
        let identity = match tickets_by_event[0][0].place {
            _ if is_guest && contact.name.is_empty() => {
                return Err(("name", message!("import.name").into()));
            }
            _ if is_guest => guest_identity(&contact.name, &contact.mail),
            _ if !reference.is_empty() => {
                format!("order {}", reference.trim_start_matches('0').to_lowercase())
            }
            _ if barcode != 0 => format!("barcode {barcode}"),
            // Only numbered seats are in `seat_rows`. A standing place identifies nothing.
            Place::Named(seat) if self.seat_rows.contains_key(&(event_ids[0], seat)) => {
                let name = fold(&contact.name);
                format!("seat {} {} {name}", seat.section, seat.seat)
            }
            _ => return Err(("order", message!("import.identity").into())),
        };
        let reference = match reference {
            _ if is_guest => "guest list",
            "" => "import",
            number => number,
        };
        self.add_draft(Draft {
            row: row.number,
            identity,
            reference: reference.into(),
            contact,
            event_ids,
            tickets_by_event,
        })
    }

    /// Returns the key of the row's barcode, or 0 if it has none.
    fn barcode(&mut self, row: &Row<'_>, event_id: u64) -> Result<u64, RowError> {
        let text = cells::code(row, "barcode")?;
        if text.is_empty() {
            return Ok(0);
        }
        if text.len() < BARCODE_MIN || text.bytes().all(|it| it == b'0') {
            let message = message!("import.guess", format!("{text:.40}"), BARCODE_MIN);
            return Err(("barcode", message));
        }
        let key = barcode_key(text);
        match self.barcode_rows.insert((event_id, key), row.number) {
            Some(other) => Err(("barcode", message!("import.same_code", other))),
            None => Ok(key),
        }
    }

    /// Resolves a row to its seats or standing places. The result is never empty.
    fn places(
        &mut self,
        row: &Row<'_>,
        event_id: u64,
        quantity: Option<usize>,
    ) -> Result<Vec<Place>, RowError> {
        let places = match self.events[&event_id].1.find(row)? {
            Selection::Standing(section) => {
                vec![Place::Named(SeatRef { section, seat: 0 }); quantity.unwrap_or(1)]
            }
            Selection::Unspecified(section) if self.kind == ImportKind::Guests => {
                vec![Place::BestIn(section); quantity.unwrap_or(1)]
            }
            Selection::Unspecified(_) | Selection::WholeRow(_) => {
                return Err(("seat", message!("import.no_seat").into()));
            }
            Selection::Seats(seats) => {
                if let Some(other) = seats
                    .iter()
                    .find_map(|seat| self.seat_rows.insert((event_id, *seat), row.number))
                {
                    return Err(("seat", message!("import.same_seat", other)));
                }
                seats.into_iter().map(Place::Named).collect()
            }
        };
        self.ticket_count += places.len();
        match quantity.filter(|quantity| *quantity != places.len()) {
            Some(quantity) => Err(("seat", message!("import.quantity", quantity, places.len()))),
            None => Ok(places),
        }
    }

    /// Adds a row's tickets to their order.
    fn add_draft(&mut self, new: Draft<'a>) -> Result<(), RowError> {
        let key = (new.event_ids[0], new.identity.clone());
        // A new identity gets the index just past the end of `drafts`, where it is then pushed.
        let index = *self.draft_index.entry(key).or_insert(self.drafts.len());
        let Some(draft) = self.drafts.get_mut(index) else {
            self.drafts.push(new);
            return Ok(());
        };
        // A guest may have several rows only to list different seats. Anything else is a duplicate.
        let [first, next] = [&*draft, &new].map(|draft| draft.tickets_by_event[0][0].place);
        let are_different_seats =
            first != next && matches!([first, next], [Place::Named(_), Place::Named(_)]);
        if self.kind == ImportKind::Guests && !are_different_seats {
            return Err(("name", message!("import.same_guest", draft.row)));
        }
        if draft.tickets_by_event[0].len() + new.tickets_by_event[0].len() > TICKETS_MAX {
            return Err(("order", message!("import.order_size", TICKETS_MAX)));
        }
        // The first contact wins, unless a later one supplies the missing email address.
        if draft.contact == Person::default()
            || draft.contact.mail.is_empty() && !new.contact.mail.is_empty()
        {
            draft.contact = new.contact;
        }
        for (tickets, more) in draft.tickets_by_event.iter_mut().zip(new.tickets_by_event) {
            tickets.extend(more);
        }
        Ok(())
    }

    fn finish(mut self, send_tickets: bool, changes: &mut Changes, report: &mut ImportReport) {
        let (mut drafts, mut value) = (std::mem::take(&mut self.drafts), 0_i64);
        // Guests without seats go last, so that they do not take seats that other rows list.
        drafts.sort_by_key(|draft| matches!(draft.tickets_by_event[0][0].place, Place::BestIn(_)));
        let mut similar = Vec::new();
        for draft in drafts {
            let id = order_id(&changes.seller, draft.event_ids, &draft.identity);
            match self.exists(id, &draft) {
                Ok(true) => report.existing += draft.tickets_by_event[0].len(),
                Ok(false) => {
                    if self.resembles_earlier(&changes.seller, &draft) {
                        similar.push(draft.row);
                    }
                    report.added += draft.tickets_by_event[0].len();
                    for ticket in draft.tickets_by_event.iter().flatten() {
                        value = value.saturating_add(ticket.imported.price);
                    }
                    self.add_items(id, draft, send_tickets, changes);
                }
                Err((row, error)) => report.add_row_error(row, error),
            }
        }
        report.note_rows("import.similar", &similar);
        if let Some(currency) = self.currency {
            (report.value, report.currency) = (currency.format_amount(value), currency.code);
        }
    }

    /// Returns whether a new order may be an earlier one that was edited in the file: a guest who had no email address
    /// before, or a barcode that is already valid in one of the events.
    fn resembles_earlier(&self, seller: &Seller, draft: &Draft<'_>) -> bool {
        if self.kind == ImportKind::Guests {
            let identity = guest_identity(&draft.contact.name, "");
            let id = order_id(seller, draft.event_ids, &identity);
            return self.event(draft.event_ids[0]).sale.issued_ticket_count(id) > 0;
        }
        let barcode = draft.tickets_by_event[0][0].imported.barcode;
        barcode != 0
            && self.events.values().any(|(Event { sale, .. }, _)| {
                sale.imported_ticket(barcode)
                    .is_some_and(|number| sale.ticket(number).is_ok())
            })
    }

    /// Returns whether a ticket's barcode is already valid for a different seat than its row lists.
    fn has_moved(&self, event_id: u64, ticket: &Ticket) -> bool {
        let Place::Named(seat) = ticket.place else {
            return false;
        };
        let sale = &self.event(event_id).sale;
        self.seat_rows.contains_key(&(event_id, seat))
            && sale
                .imported_ticket(ticket.imported.barcode)
                .and_then(|number| sale.ticket(number).ok())
                .is_some_and(|earlier| earlier.place != seat)
    }

    /// Returns whether an earlier import created the order in all of its events. Fails with the first row that
    /// contradicts that import.
    fn exists(&self, id: OrderId, draft: &Draft<'_>) -> Result<bool, (u32, RowError)> {
        // `issued_ticket_count` counts all tickets that the order ever had, including refunded ones.
        let has_order = |event_id: &u64| self.event(*event_id).sale.issued_ticket_count(id) > 0;
        // A loss of data can leave a season ticket in only some events. The others get their parts, unless it was
        // cancelled.
        let takes_no_parts = |event_id: &u64| {
            let season = self.event(*event_id).sale.season(id);
            has_order(event_id)
                && season.is_none_or(|it| it.standing != SeasonStatus::Sold || !it.is_idle())
        };
        let is_final = draft.event_ids.iter().any(takes_no_parts);
        let differs = |row| (row, ("", message!("import.differs").to_owned()));
        for (event_id, tickets) in draft.event_ids.iter().zip(&draft.tickets_by_event) {
            let sale = &self.event(*event_id).sale;
            let exists = is_final || has_order(event_id);
            for ticket in tickets.iter().filter(|ticket| ticket.imported.barcode != 0) {
                let earlier = sale.imported_ticket(ticket.imported.barcode);
                match earlier.and_then(|number| sale.nth_order(number.order)) {
                    Some(owner) if owner != id => {
                        let message = message!("import.barcode_owner").into();
                        return Err((ticket.row, ("barcode", message)));
                    }
                    Some(_) if self.has_moved(*event_id, ticket) => {
                        return Err(differs(ticket.row));
                    }
                    // An existing order cannot gain a barcode.
                    None if exists => return Err(differs(ticket.row)),
                    _ => {}
                }
            }
            if exists && (sale.issued_ticket_count(id) as usize) < tickets.len() {
                return Err(differs(draft.row));
            }
        }
        Ok(draft.event_ids.iter().all(has_order))
    }

    /// Adds the order to each event that lacks it, followed by its ticket holders. The items' `contact` and `holder`
    /// stay empty until the commit encrypts each `person`.
    fn add_items(&self, id: OrderId, draft: Draft<'_>, send_tickets: bool, changes: &mut Changes) {
        let season: Vec<SaleId> = match draft.event_ids {
            [_] => Vec::new(),
            ids => ids.iter().copied().map(SaleId).collect(),
        };
        let contact = Arc::new(draft.contact);
        for (event_id, mut tickets) in draft.event_ids.iter().zip(draft.tickets_by_event) {
            let sale = &self.event(*event_id).sale;
            if sale.issued_ticket_count(id) > 0 {
                continue;
            }
            tickets.sort_by_key(|ticket| ticket.place);
            let seat_rows =
                Vec::from_iter(tickets.iter().filter_map(|ticket| match ticket.place {
                    Place::Named(seat) => Some((seat, ticket.row)),
                    Place::BestIn(_) => None,
                }));
            let order = Box::new(ImportedOrder {
                id,
                partner: changes.seller.partner,
                channel: changes.seller.channel,
                reference: PaymentReference::new(draft.reference.as_bytes()).unwrap_or_default(),
                places: match tickets[0].place {
                    Place::Named(_) => Places::Named {
                        seats: seat_rows
                            .iter()
                            .map(|(seat, _)| single_seat(*seat))
                            .collect(),
                    },
                    Place::BestIn(section) => Places::Best { section },
                },
                price_version: sale.price_list().map_or(0, |(version, _)| version),
                tickets: tickets.iter().map(|ticket| ticket.imported).collect(),
                contact: None,
                is_announced: send_tickets,
                season: season.clone(),
            });
            let planned = PlannedItem {
                row: draft.row,
                item: Item::Order { order },
                person: (*contact != Person::default()).then(|| Arc::clone(&contact)),
                seat_rows,
            };
            changes.add(*event_id, planned);
            // At a real-name event, the box office must enter each holder from an identity document.
            let is_named =
                |ticket: &Ticket| !ticket.holder.is_empty() && !sale.vault().terms().real_names;
            for (place, ticket) in (0..).zip(tickets).filter(|(_, ticket)| is_named(ticket)) {
                // Storing the buyer's email address lets an erasure find the holders too.
                let person = Some(Arc::new(Person {
                    name: ticket.holder,
                    mail: contact.mail.clone(),
                    ..Person::default()
                }));
                let item = Item::Holder {
                    order: id,
                    place,
                    holder: Arc::default(),
                };
                let mut planned = PlannedItem::new(ticket.row, item);
                planned.person = person;
                changes.add(*event_id, planned);
            }
        }
    }
}

/// Finds the row's ticket type by its ID or any of its names. An empty cell selects the first type.
fn ticket_type(row: &Row<'_>, prices: &PriceList) -> Result<u16, RowError> {
    let (input, types) = (cells::value(row, "ticket_type"), &prices.list.types);
    let find = |is_same: &dyn Fn(&str) -> bool| {
        types
            .iter()
            .position(|kind| is_same(&kind.id) || kind.names.iter().any(|(_, name)| is_same(name)))
    };
    let found = find(&|name| input.is_empty() || name.eq_ignore_ascii_case(input))
        .or_else(|| find(&|name| fold(name) == fold(input)));
    found
        .map(|at| at as u16)
        .ok_or_else(|| ("ticket_type", message!("import.type", input)))
}

fn guest_identity(name: &str, email: &str) -> String {
    format!("guest {} {}", fold(name), email.to_lowercase())
}

/// Derives an order's ID, in the format of a UUIDv7. A season ticket's ID does not depend on its events, because fewer
/// remain as the season goes on.
pub(crate) fn order_id(seller: &Seller, event_ids: &[u64], identity: &str) -> OrderId {
    let event_id = if let [only] = event_ids { *only } else { 0 };
    let input = format!("{event_id} {identity}");
    let hash = seller.master.derive("imported order", input.as_bytes());
    let id = uuid::Builder::from_bytes(std::array::from_fn(|i| hash[i]))
        .with_version(uuid::Version::SortRand)
        .with_variant(uuid::Variant::RFC4122);
    OrderId(id.into_uuid().as_u128())
}

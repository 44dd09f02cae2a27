//! Turns the rows of guest lists, orders and season tickets into orders.
//!
//! An order's ID is a keyed hash of its *identity*: the order number, barcode, seat or guest name in the file. A
//! repeated import therefore finds the same order, even after a refund or an erasure. Only undoing its import frees the
//! identity for a new order.

mod values;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use onsale_api::imports::{ImportKind, ImportReport, RowError};
use onsale_api::privacy::Person;
use onsale_api::sets::set_of;
use onsale_core::ids::{OrderId, SaleId, SeatRef};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::TICKETS_MAX;
use onsale_domain::Sale;
use onsale_domain::administration::import::{ImportedOrder, ImportedTicket, Item, Places, barcode_key};
use onsale_domain::orders::season_part::SeasonStatus;
use onsale_prices::Currency;
use onsale_sheets::Row;
use onsale_units::message;
use onsale_units::text::fold;

use crate::cells;
use crate::changes::{Changes, Event, PLACES_MAX, PlannedItem, Seller, single_seat, too_many_error, with_seat_indexes};
use crate::columns::Columns;
use crate::file::File;
use crate::seats::{SeatIndex, Selection};

/// The payment reference of guests' orders.
const GUEST_LIST: &str = "guest list";
/// The payment reference of other orders that have no number.
const NO_NUMBER: &str = "import";

struct Reader<'a> {
    kind: ImportKind,
    columns: &'a Columns,
    events: BTreeMap<SaleId, (&'a Event, Arc<SeatIndex>)>,
    currency: Option<Currency>,
    drafts: Vec<Draft<'a>>,
    /// The index of each draft, by its first event and its identity.
    draft_index: HashMap<(SaleId, String), usize>,
    /// The row that lists each seat and each barcode, by event.
    seat_rows: HashMap<(SaleId, SeatRef), u32>,
    barcode_rows: HashMap<(SaleId, u64), u32>,
    ticket_count: usize,
    notes: NotedRows,
}

/// The numbers of the rows that the report's notes mention.
#[derive(Default)]
struct NotedRows {
    /// Rows that are cancelled, declined or for no tickets, and are skipped.
    void: Vec<u32>,
    /// Skipped rows whose barcode is still valid from an earlier import.
    void_but_valid: Vec<u32>,
    /// Rows that are skipped for their currency or their product.
    foreign: Vec<u32>,
    no_admission: Vec<u32>,
    /// Rows whose email address differs from their order's.
    other_email: Vec<u32>,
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
    event_ids: &'a [SaleId],
    /// The tickets in each of those events.
    tickets_by_event: Vec<Vec<Ticket>>,
}

#[derive(Clone)]
struct Ticket {
    row: u32,
    place: Place,
    imported: ImportedTicket,
    holder: String,
    /// The name in its row, which stands for the holder if the rows of an order differ in it.
    name: String,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    /// A specific seat. Standing tickets use seat 0 of their section.
    Named(SeatRef),
    /// The best available seat, optionally in a given section.
    BestIn(Option<u16>),
}

/// Groups the file's rows into orders, and adds those that do not exist yet to `changes`.
pub(crate) fn read(file: &File, events: &[Event], changes: &mut Changes, report: &mut ImportReport) {
    let kind = file.query.kind;
    let currency = |event: &Event| Some(cells::currency(&event.sale.price_list()?.1.list));
    let mut currencies = Vec::from_iter(events.iter().map(currency));
    currencies.dedup();
    if file.columns.table.has("price") && currencies.contains(&None) {
        return report.add_file_error(message!("import.no_prices"));
    }
    if kind != ImportKind::Guests && currencies.len() > 1 {
        return report.add_file_error(message!("import.currencies"));
    }
    let currency = currencies.pop().flatten();
    if let Some(currency) = &currency {
        file.columns.check_unit("price", currency, report);
    }
    let mut reader = Reader {
        kind,
        columns: &file.columns,
        events: with_seat_indexes(events),
        // Guest tickets are free. Without a currency, no prices are read.
        currency: currency.filter(|_| kind != ImportKind::Guests),
        drafts: Vec::new(),
        draft_index: HashMap::new(),
        seat_rows: HashMap::new(),
        barcode_rows: HashMap::new(),
        ticket_count: 0,
        notes: NotedRows::default(),
    };
    for (row, event_ids) in file.rows() {
        if let Err(error) = reader.add_row(&row, event_ids, report) {
            report.add_row_error(row.number, error);
        }
        if reader.ticket_count > PLACES_MAX {
            return report.add_file_error(too_many_error());
        }
    }
    let notes = &reader.notes;
    report.skip_rows("import.void", &notes.void);
    report.skip_rows("import.foreign", &notes.foreign);
    report.skip_rows("import.no_admission", &notes.no_admission);
    report.note_rows("import.other_email", &notes.other_email);
    if file.columns.table.has("row_total") && !file.columns.table.has("price") {
        report.notes.push(message!("import.divided"));
    }
    report.note_rows("import.still_valid", &notes.void_but_valid);
    report.note_rows("import.unpriced", &notes.unpriced);
    report.note_rows("import.no_barcode", &notes.without_barcode);
    report.note_rows("import.multiplied", &notes.multiplied);
    reader.finish(file.query.send_tickets, changes, report);
}

impl<'a> Reader<'a> {
    fn event(&self, event_id: SaleId) -> &'a Event {
        self.events[&event_id].0
    }

    /// Parses a row into tickets, and adds them to their order. Only a season ticket has several `event_ids`.
    fn add_row(&mut self, row: &Row<'_>, event_ids: &'a [SaleId], report: &mut ImportReport) -> Result<(), RowError> {
        let is_guest = self.kind == ImportKind::Guests;
        let quantity = cells::count(row, "quantity")?;
        let companions = cells::count(row, "companions")?;
        let quantity = quantity.or(companions.map(|count| count + 1));
        if quantity == Some(0) || self.columns.is_skipped(row)? {
            let sale = &self.event(event_ids[0]).sale;
            let earlier = sale.imported_ticket(barcode_key(row.text("barcode")));
            if earlier.is_some_and(|number| sale.ticket(number).is_ok()) {
                self.notes.void_but_valid.push(row.number);
            }
            self.notes.void.push(row.number);
            return Ok(());
        }
        if let Some(currency) = &self.currency
            && ["price", "row_total"].iter().any(|field| crate::status::is_set(cells::value(row, field)))
            && self.columns.is_foreign(row, currency, report)?
        {
            self.notes.foreign.push(row.number);
            return Ok(());
        }
        let first_prices = self.event(event_ids[0]).sale.price_list().map(|(_, prices)| prices);
        if first_prices.as_ref().is_some_and(|prices| values::is_no_admission(self.columns, row, prices, report)) {
            self.notes.no_admission.push(row.number);
            return Ok(());
        }
        let (contact, barcode) = (cells::person(row, self.columns.has_surnames)?, self.barcode(row, event_ids[0])?);
        // `None` if this import has no prices, and `Some(None)` if the row's price is missing.
        let price = match &self.currency {
            Some(currency) => Some(cells::amount(row, "price", currency)?),
            None => None,
        };
        let total = match first_prices.filter(|_| price == Some(None)) {
            Some(prices) => values::total(self.columns, row, &prices)?,
            None => None,
        };
        if price == Some(None) && total.is_none() {
            self.notes.unpriced.push(row.number);
        }
        if barcode == 0 && !is_guest {
            self.notes.without_barcode.push(row.number);
        }
        let holder = if is_guest { contact.name.clone() } else { cells::line(row, "attendee")? };
        let mut tickets_by_event = Vec::<Vec<Ticket>>::new();
        let mut price_left = price.flatten().or(total).unwrap_or(0);
        for (index, event_id) in event_ids.iter().enumerate() {
            // A season ticket's price is divided evenly, in multiples of the currency's smallest `step`. The last
            // performances take the remainder: 100 over three, with a step of 5, gives 30, 35 and 35.
            let step = self.currency.as_ref().map_or(1, |currency| currency.step);
            let mut price = values::take_share(&mut price_left, event_ids.len() - index, step);
            let prices = self.event(*event_id).sale.price_list();
            let kind = prices.map_or(Ok(0), |(_, prices)| values::ticket_type(self.columns, row, &prices))?;
            let places = self.places(row, *event_id, quantity)?;
            if barcode != 0 && places.len() > 1 {
                return Err(("barcode", message!("import.one_person")));
            }
            let tickets = (1..=places.len()).rev().zip(places).map(|(left, place)| {
                let price = if total.is_some() { values::take_share(&mut price, left, step) } else { price };
                Ticket {
                    row: row.number,
                    place,
                    imported: ImportedTicket { kind, price, barcode },
                    holder: holder.clone(),
                    name: contact.name.clone(),
                }
            });
            tickets_by_event.push(tickets.collect());
        }
        if tickets_by_event[0].len() > 1 && price.flatten().is_some_and(|price| price > 0) {
            self.notes.multiplied.push(row.number);
        }
        // Validate the order number, then identify the order by the most reliable value that the row has.
        cells::line(row, "order")?;
        let reference = cells::code(row, "order")?;
        let identity = match tickets_by_event[0][0].place {
            _ if is_guest && contact.name.is_empty() => return Err(("name", message!("import.name"))),
            _ if is_guest => format!("guest {} {}", fold(&cells::identifying_name(row)?), contact.mail.to_lowercase()),
            _ if !reference.is_empty() => {
                format!("order {}", reference.trim_start_matches('0').to_lowercase())
            }
            _ if barcode != 0 => format!("barcode {barcode}"),
            // Only numbered seats are in `seat_rows`. A standing place identifies nothing.
            Place::Named(seat) if self.seat_rows.contains_key(&(event_ids[0], seat)) => {
                let name = fold(&cells::identifying_name(row)?);
                format!("seat {} {} {name}", seat.section, seat.seat)
            }
            _ => return Err(("order", message!("import.identity"))),
        };
        let reference = match reference {
            _ if is_guest => GUEST_LIST,
            "" => NO_NUMBER,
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
    fn barcode(&mut self, row: &Row<'_>, event_id: SaleId) -> Result<u64, RowError> {
        let Some(key) = cells::barcode(row)? else { return Ok(0) };
        match self.barcode_rows.insert((event_id, key), row.number) {
            Some(other) => Err(("barcode", message!("import.same_code", other))),
            None => Ok(key),
        }
    }

    /// Resolves a row to its seats or standing places. The result is never empty.
    fn places(&mut self, row: &Row<'_>, event_id: SaleId, quantity: Option<usize>) -> Result<Vec<Place>, RowError> {
        let (event, index) = &self.events[&event_id];
        let text = Some(row.text("seat")).filter(|text| quantity.is_some() || text.ends_with(" standing"));
        let selection = match text.and_then(|text| index.find_exported(&event.map, text)) {
            Some(places) if places.len() == quantity.unwrap_or(1) => Selection::Seats(places),
            _ => index.find(row)?,
        };
        let places = match selection {
            Selection::Standing(section) => {
                vec![Place::Named(SeatRef { section, seat: 0 }); quantity.unwrap_or(1)]
            }
            Selection::Unspecified(section) if self.kind == ImportKind::Guests => {
                vec![Place::BestIn(section); quantity.unwrap_or(1)]
            }
            Selection::Unspecified(_) | Selection::WholeRow(_) => return Err(("seat", message!("import.no_seat"))),
            Selection::Seats(seats) => {
                if let Some(other) = seats
                    .iter()
                    .filter(|seat| !index.is_standing(seat.section))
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
        let are_different_seats = first != next && matches!([first, next], [Place::Named(_), Place::Named(_)]);
        if self.kind == ImportKind::Guests && !are_different_seats {
            return Err(("name", message!("import.same_guest", draft.row)));
        }
        if draft.tickets_by_event[0].len() + new.tickets_by_event[0].len() > TICKETS_MAX {
            return Err(("order", message!("import.order_size", TICKETS_MAX)));
        }
        // The first contact wins, unless a later one supplies the missing email address.
        if draft.contact == Person::default() || draft.contact.mail.is_empty() && !new.contact.mail.is_empty() {
            draft.contact = new.contact;
        } else if !new.contact.mail.is_empty() && !new.contact.mail.eq_ignore_ascii_case(&draft.contact.mail) {
            self.notes.other_email.push(new.row);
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
        let (mut similar, mut listed) = (Vec::new(), BTreeSet::new());
        for mut draft in drafts {
            let sales = Vec::from_iter(draft.event_ids.iter().map(|id| &self.event(*id).sale));
            let (id, is_erased) = order_id(&changes.seller, draft.event_ids, &draft.identity, &sales);
            listed.insert(id);
            draft.name_holders(is_erased);
            // An export of this very event names its orders by their IDs.
            let exported = uuid::Uuid::try_parse(&draft.reference).map(|id| OrderId(id.as_u128()));
            let is_own = exported.is_ok_and(|id| sales[0].issued_ticket_count(id) > 0 && !sales[0].is_undone_order(id));
            match self.exists(id, &draft).map(|exists| exists || is_own) {
                Ok(true) => report.existing += draft.tickets_by_event[0].len(),
                Ok(false) => {
                    if self.has_barcode_elsewhere(&draft) {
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
        for (event, _) in self.events.values() {
            if self.kind == ImportKind::Guests {
                crate::corrections::check(event, GUEST_LIST, &listed, changes, report);
            } else {
                crate::corrections::check_seats(event, NO_NUMBER, &listed, changes, report);
            }
        }
        if let Some(currency) = self.currency {
            (report.value, report.currency) = (currency.format_amount(value), currency.code);
        }
    }

    /// Returns whether a new order's barcode is already valid in one of the events, as after a change of its date.
    fn has_barcode_elsewhere(&self, draft: &Draft<'_>) -> bool {
        let barcode = draft.tickets_by_event[0][0].imported.barcode;
        barcode != 0
            && self.events.values().any(|(Event { sale, .. }, _)| {
                sale.imported_ticket(barcode).is_some_and(|number| sale.ticket(number).is_ok())
            })
    }

    /// Returns whether a ticket's barcode is already valid for a different seat than its row lists.
    fn has_moved(&self, event_id: SaleId, ticket: &Ticket) -> bool {
        let Place::Named(seat) = ticket.place else { return false };
        let sale = &self.event(event_id).sale;
        self.seat_rows.contains_key(&(event_id, seat))
            && sale
                .imported_ticket(ticket.imported.barcode)
                .and_then(|number| sale.ticket(number).ok())
                .is_some_and(|earlier| earlier.place != seat)
    }

    /// Returns a row that lists a seat in place of one that the order has. A refunded seat alone is no change.
    fn row_with_other_seat(&self, id: OrderId, event_id: SaleId, tickets: &[Ticket]) -> Option<u32> {
        let (event, index) = &self.events[&event_id];
        let own = event.sale.tickets(id).unwrap_or_default().into_iter().map(|ticket| ticket.place);
        let own = set_of(own.filter(|seat| !index.is_standing(seat.section)).map(Place::Named));
        let is_dropped = own.iter().any(|seat| tickets.iter().all(|ticket| ticket.place != *seat));
        let is_new =
            |place| matches!(place, Place::Named(seat) if !index.is_standing(seat.section) && !own.contains(&place));
        tickets.iter().find(|ticket| is_dropped && is_new(ticket.place)).map(|ticket| ticket.row)
    }

    /// Returns whether an earlier import created the order in all of its events. Fails with the first row that
    /// contradicts that import.
    fn exists(&self, id: OrderId, draft: &Draft<'_>) -> Result<bool, (u32, RowError)> {
        // `issued_ticket_count` counts all tickets that the order ever had, including refunded ones.
        let has_order = |event_id: &SaleId| self.event(*event_id).sale.issued_ticket_count(id) > 0;
        // A loss of data can leave a season ticket in only some events. The others get their parts, unless it was
        // cancelled.
        let takes_no_parts = |event_id: &SaleId| {
            let season = self.event(*event_id).sale.season(id);
            has_order(event_id)
                && season.is_none_or(|season| season.standing != SeasonStatus::Sold || !season.is_idle())
        };
        let is_final = draft.event_ids.iter().any(takes_no_parts);
        let differs = |row| (row, ("", message!("import.differs")));
        for (event_id, tickets) in draft.event_ids.iter().zip(&draft.tickets_by_event) {
            let sale = &self.event(*event_id).sale;
            let exists = is_final || has_order(event_id);
            for ticket in tickets.iter().filter(|ticket| ticket.imported.barcode != 0) {
                let earlier = sale.imported_ticket(ticket.imported.barcode);
                match earlier.and_then(|number| sale.nth_order(number.order)) {
                    Some(owner) if owner != id => {
                        return Err((ticket.row, ("barcode", message!("import.barcode_owner"))));
                    }
                    Some(_) if self.has_moved(*event_id, ticket) => return Err(differs(ticket.row)),
                    // An existing order cannot gain a barcode.
                    None if exists => return Err(differs(ticket.row)),
                    _ => {}
                }
            }
            if let Some(row) = self.row_with_other_seat(id, *event_id, tickets) {
                return Err(differs(row));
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
        let season = match draft.event_ids {
            [_] => Vec::new(),
            ids => ids.to_vec(),
        };
        let contact = Arc::new(draft.contact);
        for (event_id, mut tickets) in draft.event_ids.iter().zip(draft.tickets_by_event) {
            let sale = &self.event(*event_id).sale;
            if sale.issued_ticket_count(id) > 0 {
                continue;
            }
            tickets.sort_by_key(|ticket| ticket.place);
            let seat_rows = Vec::from_iter(tickets.iter().filter_map(|ticket| match ticket.place {
                Place::Named(seat) => Some((seat, ticket.row)),
                Place::BestIn(_) => None,
            }));
            let order = Box::new(ImportedOrder {
                id,
                partner: changes.seller.partner,
                channel: changes.seller.channel,
                reference: PaymentReference::new(draft.reference.as_bytes()).unwrap_or_default(),
                places: match tickets[0].place {
                    Place::Named(_) => {
                        Places::Named { seats: seat_rows.iter().map(|(seat, _)| single_seat(*seat)).collect() }
                    }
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
            let is_named = |ticket: &Ticket| !ticket.holder.is_empty() && !sale.vault().terms().real_names;
            for (place, ticket) in (0..).zip(tickets).filter(|(_, ticket)| is_named(ticket)) {
                // Storing the buyer's email address lets an erasure find the holders too.
                let person =
                    Some(Arc::new(Person { name: ticket.holder, mail: contact.mail.clone(), ..Person::default() }));
                let item = Item::Holder { order: id, place, holder: Arc::default() };
                changes.add(*event_id, PlannedItem { person, ..PlannedItem::new(ticket.row, item) });
            }
        }
    }
}

impl Draft<'_> {
    /// Names each ticket after its row if the rows name different people. A person who was erased stays so.
    fn name_holders(&mut self, is_erased: bool) {
        let is_party =
            self.tickets_by_event[0].iter().any(|ticket| !ticket.name.is_empty() && ticket.name != self.contact.name);
        for ticket in self.tickets_by_event.iter_mut().flatten() {
            if is_erased {
                ticket.holder.clear();
            } else if is_party && ticket.holder.is_empty() {
                ticket.holder = std::mem::take(&mut ticket.name);
            }
        }
        if is_erased {
            self.contact = Person::default();
        }
    }
}

/// Derives an order's ID, in the format of a UUIDv7. A season ticket's ID does not depend on its events, because fewer
/// remain as the season goes on.
///
/// An ID that one of the `sales` has undone leads to the next. Also returns whether such an order's buyer was erased.
pub(crate) fn order_id(seller: &Seller, event_ids: &[SaleId], identity: &str, sales: &[&Sale]) -> (OrderId, bool) {
    let event_id = if let [only] = event_ids { *only } else { SaleId(0) };
    let (mut input, mut is_erased) = (format!("{event_id} {identity}"), false);
    loop {
        let hash = seller.master.derive("imported order", input.as_bytes());
        let id = uuid::Builder::from_bytes(std::array::from_fn(|i| hash[i]))
            .with_version(uuid::Version::SortRand)
            .with_variant(uuid::Variant::RFC4122);
        let id = OrderId(id.into_uuid().as_u128());
        let Some(sale) = sales.iter().find(|sale| sale.is_undone_order(id)) else { return (id, is_erased) };
        is_erased |= sale.contact_number(id).is_some();
        input = format!("after {}", id.0);
    }
}

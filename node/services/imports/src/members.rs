//! Turns a list of members into free orders of a membership plan, and updates the dates of those that it has already.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use onsale_api::imports::{ImportKind, ImportReport, MemberImportQuery, RowError};
use onsale_api::members::day_of;
use onsale_api::problem::Problem;
use onsale_api::sets::set_of;
use onsale_api::time_zone::Zone;
use onsale_core::ids::{OrderId, SaleId, SeatRef};
use onsale_core::payment_reference::PaymentReference;
use onsale_domain::administration::import::{ImportedOrder, ImportedTicket, Item, Places};
use onsale_domain::promotions::memberships::{CardChange, Day, Period, Plan};
use onsale_sheets::Row;
use onsale_sheets::mapping::Mappings;
use onsale_units::message;
use onsale_units::text::fold;

use crate::cells;
use crate::changes::{Changes, Event, PlannedItem, Seller, single_seat};
use crate::columns::{Columns, SKIP, Source};
use crate::dates::ParsedDate;
use crate::fields::{self, Field};
use crate::orders::order_id;
use crate::status::is_in;

const DATES: [&str; 2] = ["valid_from", "valid_until"];
const FOR_LIFE: &str = "life lifetime never permanent unlimited unbefristet lebenslang 终身 永久 长期";

#[rustfmt::skip] // A table.
const FIELDS: [Field; 8] = [
    ("name", &["full name", "member name", "last name", "surname", "family name", "member", "customer name", "nachname", "mitglied", "nom", "姓名", "会员姓名"]),
    ("member_number", &["membership number", "member no", "membership no", "member id", "membership id", "number", "id", "mitgliedsnummer", "mitgliedsnr", "会员号", "会员编号"]),
    ("barcode", &["card barcode", "card number", "card no", "qr code", "kartennummer", "卡号", "会员卡号", "条码"]),
    ("valid_from", &["first day", "start date", "start", "starts", "from", "gültig ab", "gültig von", "beginn", "生效日期", "开始日期"]),
    ("valid_until", &["valid to", "valid through", "expires", "expires on", "expiry", "expiry date", "expiration", "expiration date", "end date", "end", "ends", "until",
        "last day", "paid through", "paid to", "paid until", "renewal date", "renewal due", "gültig bis", "ablauf", "ende", "有效期至", "有效期", "到期日", "到期日期"]),
    ("status", &["membership status", "member status", "active", "statut", "状态"]),
    ("membership", &["membership type", "membership level", "member type", "level", "tier", "plan", "type", "mitgliedschaft", "会员类型", "会员等级"]),
    ("onsale_card", &[]),
];

/// The result of checking a file. Set the `cards` before committing the `changes`, so that no card has wrong dates.
pub struct MemberImport {
    pub report: ImportReport,
    pub changes: Changes,
    pub cards: Vec<CardChange>,
    /// The new dates of existing cards. `cards` has those of the new ones.
    pub older_cards: Vec<CardChange>,
}

/// Finds a card by the number that an export gives it.
pub type FindCard = fn(&onsale_domain::Sale, SaleId, &str) -> Option<onsale_core::ticket::TicketNumber>;

struct Reader<'a> {
    event: &'a Event,
    plan: &'a Plan,
    zone: &'a Zone,
    today: Day,
    query: MemberImportQuery,
    find_card: FindCard,
    /// The row of each identity and barcode.
    seen: HashMap<String, u32>,
    listed: BTreeSet<OrderId>,
    has_surnames: bool,
    without_email: Vec<u32>,
    undated: Vec<u32>,
    redated: Vec<u32>,
    import: MemberImport,
}

pub fn read(
    bytes: &[u8],
    mut query: MemberImportQuery,
    mappings: &Mappings,
    event: Event,
    seller: Seller,
    (zone, now_ms): (&Zone, u64),
    find_card: FindCard,
) -> Result<MemberImport, Problem> {
    let plan = event.sale.membership_plan().ok_or_else(|| Problem::bad_request(message!("members.no_plan")))?;
    event.sale.check_no_import().map_err(Problem::rejected)?;
    let contact = fields::for_kind(ImportKind::Guests)
        .iter()
        .filter(|(name, _)| ["first_name", "last_name", "email", "phone"].contains(name));
    let fields = Vec::from_iter(FIELDS[..1].iter().chain(contact).chain(&FIELDS[1..]).copied());
    let source = Source {
        kind: "members",
        fields: &fields,
        sheet: query.sheet.clone(),
        header_row: query.header_row,
        columns: query.columns.as_deref(),
        mappings,
        today: zone.civil(now_ms as i64).date(),
    };
    let (columns, mut report) = Columns::read(bytes, &source)?;
    let table = &columns.table;
    if !["name", "first_name", "last_name", "email"].into_iter().any(|field| table.has(field)) {
        report.add_file_error(message!("import.need_names"));
    }
    let dates = table.rows().flat_map(|row| DATES.map(|field| format!("{:.80}", row.text(field))));
    // The order of day and month follows from the file if all its unambiguous dates agree.
    let mut orders = Vec::from_iter(dates.filter_map(|text| ParsedDate::parse(&text, zone)?.order()));
    orders.dedup();
    query.date_order = query.date_order.or(orders.first().copied().filter(|_| orders.len() == 1));
    // One file may list the members of several plans.
    let level = |row: &Row<'_>| fold(cells::value(row, "membership"));
    let levels = set_of(table.rows().map(|row| level(&row)));
    let plan_names = [fold(&event.performance.name), fold(plan.class.as_str())];
    let names_plan = plan_names.iter().any(|name| levels.contains(name));

    let is_readable = !report.has_file_error();
    let mut reader = Reader {
        event: &event,
        plan,
        zone,
        today: plan.day(now_ms),
        query,
        find_card,
        seen: HashMap::new(),
        listed: BTreeSet::new(),
        has_surnames: columns.has_surnames,
        without_email: Vec::new(),
        undated: Vec::new(),
        redated: Vec::new(),
        import: MemberImport { report, changes: Changes::new(seller), cards: Vec::new(), older_cards: Vec::new() },
    };
    let mut skipped = Vec::new();
    let this_plan = format!("type:{}", plan.class.as_str());
    for row in table.rows().filter(|_| is_readable) {
        // Among several kinds of membership, a person chooses unless one has the plan's name.
        let text = cells::value(&row, "membership");
        let is_own = match columns.chosen_meaning(&row, "membership") {
            _ if names_plan => Some(plan_names.contains(&level(&row))),
            _ if levels.len() == 1 => Some(true),
            Some(meaning) if meaning == SKIP || meaning == this_plan => Some(meaning == this_plan),
            _ => None,
        };
        if let Some(column) = table.column("membership").filter(|_| !names_plan && levels.len() > 1) {
            let meaning = is_own.map(|is_own| if is_own { this_plan.as_str() } else { SKIP });
            reader.import.report.observe(column, text, meaning, || vec![this_plan.clone(), SKIP.into()]);
        }
        // An export lists expired cards too, so that they can be extended.
        let card = find_card(&event.sale, event.performance.event_id, row.text("onsale_card"));
        let is_skipped = columns.is_skipped(&row).map(|is_skipped| is_skipped && card.is_none());
        let result = match (is_skipped, is_own) {
            (Ok(true), _) | (_, Some(false)) => {
                skipped.push(row.number);
                Ok(())
            }
            (Err(error), _) => Err(error),
            (_, None) => Err(("membership", message!("members.levels", text, event.performance.name))),
            _ => reader.add_row(&row),
        };
        if let Err(error) = result {
            reader.import.report.add_row_error(row.number, error);
        }
    }
    let Reader { mut import, listed, without_email, undated, redated, .. } = reader;
    // Only members without a number, whose orders have an empty reference, are identified by name and address.
    crate::corrections::check(&event, "", &listed, &import.changes, &mut import.report);
    import.report.skip_rows("members.skipped", &skipped);
    import.report.note_rows("members.no_email", &without_email);
    import.report.note_rows("members.undated", &undated);
    import.report.note_rows("members.redated", &redated);
    import.changes.dry_run(vec![event], &mut import.report);
    import.report = import.report.finish();
    Ok(import)
}

impl Reader<'_> {
    fn day(&mut self, row: &Row<'_>, field: &'static str) -> Result<Option<Day>, RowError> {
        let (text, is_end) = (cells::line(row, field)?, field == "valid_until");
        let full = match text.parse::<u16>() {
            _ if text.is_empty() => return Ok(None),
            _ if is_end && is_in(FOR_LIFE, &fold(&text)) => "2099-12-31".into(),
            Ok(year @ 1900..=2200) => format!("{year}-{}", if is_end { "12-31" } else { "01-01" }),
            _ => text.clone(),
        };
        let parsed = ParsedDate::parse(&full, self.zone).ok_or_else(|| (field, message!("import.date", text)))?;
        let date = parsed.date(self.query.date_order);
        self.import.report.has_ambiguous_dates |= date.is_none();
        date.map(|date| Some(day_of(date))).ok_or_else(|| (field, message!("import.date_order", text)))
    }

    /// Completes the row's dates from those that the card has, or else from the plan.
    fn period(&mut self, row: &Row<'_>, old: Option<Period>) -> Result<Period, RowError> {
        let (first, last) = (self.day(row, "valid_from")?, self.day(row, "valid_until")?);
        if last.is_none() && old.is_none() {
            self.undated.push(row.number);
        }
        let default = old.unwrap_or_else(|| self.plan.term.period_from(first.unwrap_or(self.today)));
        let last = last.unwrap_or(default.last);
        let first = first.unwrap_or(default.first.min(last));
        if first > last {
            return Err(("valid_until", message!("members.period")));
        }
        Ok(Period { first, last })
    }

    fn check_unique(&mut self, row: &Row<'_>, value: String) -> Result<(), RowError> {
        self.seen.insert(value, row.number).map_or(Ok(()), |other| Err(("", message!("members.same", other))))
    }

    fn add_row(&mut self, row: &Row<'_>) -> Result<(), RowError> {
        row.error(&DATES).map_or(Ok(()), |error| Err(("", error)))?;
        let (sale, event_id) = (&self.event.sale, self.event.performance.event_id);
        cells::line(row, "member_number")?;
        let (person, number) = (cells::person(row, self.has_surnames)?, cells::code(row, "member_number")?);
        let identity = if number.is_empty() {
            format!("member {} {}", fold(&person.name), person.mail.to_lowercase())
        } else {
            format!("member number {}", number.trim_start_matches('0').to_lowercase())
        };
        let exported = (self.find_card)(sale, event_id, row.text("onsale_card"));
        let (id, is_erased) = order_id(&self.import.changes.seller, &[event_id], &identity, &[sale]);
        // Prefer the card that an Onsale export names, unless its import was undone.
        let (order, place) = exported
            .and_then(|card| Some((sale.nth_order(card.order)?, card.place)))
            .filter(|(order, _)| !sale.is_undone_order(*order))
            .unwrap_or((id, 0));
        self.listed.insert(order);
        self.check_unique(row, format!("{} {place}", order.0))?;
        let ticket = sale.tickets(order).unwrap_or_default().into_iter().find(|ticket| ticket.number.place == place);
        let old = ticket.and_then(|ticket| sale.card_period(&ticket));
        let period = self.period(row, old)?;
        let change = CardChange { order, place, period: Some(period), is_ended: None };
        if sale.issued_ticket_count(order) > 0 {
            if old.is_some_and(|old| old != period) {
                self.import.older_cards.push(change);
                self.redated.push(row.number);
                self.import.report.added += 1;
            } else {
                self.import.report.existing += 1;
            }
            return Ok(());
        }

        if person.name.is_empty() && person.mail.is_empty() {
            return Err(("name", message!("import.name")));
        }
        if person.mail.is_empty() {
            self.without_email.push(row.number);
        }
        let barcode = self.barcode(row)?;
        let import = &mut self.import;
        let order = Box::new(ImportedOrder {
            id: order,
            partner: import.changes.seller.partner,
            channel: import.changes.seller.channel,
            reference: PaymentReference::new(number.as_bytes()).unwrap_or_default(),
            places: Places::Named { seats: vec![single_seat(SeatRef { section: 0, seat: 0 })] },
            price_version: sale.price_list().map_or(0, |(version, _)| version),
            tickets: vec![ImportedTicket { barcode, ..ImportedTicket::default() }],
            contact: None,
            is_announced: self.query.send_tickets && period.last >= self.today,
            season: Vec::new(),
        });
        let mut planned = PlannedItem::new(row.number, Item::Order { order });
        planned.person = (!is_erased).then(|| Arc::new(person));
        import.changes.add(event_id, planned);
        import.cards.push(change);
        import.report.added += 1;
        Ok(())
    }

    /// Returns the key of the old card's barcode, or 0.
    fn barcode(&mut self, row: &Row<'_>) -> Result<u64, RowError> {
        let Some(key) = cells::barcode(row)? else { return Ok(0) };
        if self.event.sale.imported_ticket(key).is_some() {
            return Err(("barcode", message!("import.barcode_owner")));
        }
        self.check_unique(row, format!("barcode {key}")).map(|()| key)
    }
}

impl MemberImport {
    pub fn has_orders(&self) -> bool {
        !self.changes.by_event.is_empty()
    }
}

//! Lists, exports and prints an organiser's invoices. Every call works on any node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_api::operation::{Answer, Operator};
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::reports::Format;
use onsale_api::requests;
use onsale_api::responses::Applied;
use onsale_api::text::{id_text, time_text};
use onsale_api::time_zone::Zone;
use onsale_auth::role::Right;
use onsale_domain::command::Service;
use onsale_domain::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_domain::invoicing::Source;
use onsale_domain::organiser::invoices::{GetInvoices, ListInvoices, PAGE_MAX, Record};
use onsale_domain::vault::DisclosureKind;
use onsale_engine::customers::Customers;
use onsale_engine::invoices::{day_number, kept_until, seller};
use onsale_engine::organisers::Freshness;
use onsale_engine::privacy::Decryptor;
use onsale_reports::{Cell, Column, Kind, Provenance, Table};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Admin;
use crate::type_erased::blocking;

const PAGE_SIZE: u32 = 100;
const EXPORT_MAX: usize = 200_000;

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceQuery {
    /// For a key that is not limited to one organiser.
    pub organiser: Option<String>,
    /// The first date of issue at the venue, such as 2027-01-01.
    from: Option<String>,
    /// The end of the period (exclusive).
    until: Option<String>,
    /// The `next_page` of the previous list.
    page: Option<String>,
    /// The format of an export. The default is csv.
    pub format: Option<Format>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceOwner {
    /// For a key that is not limited to one organiser.
    pub organiser: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceSettings {
    /// Later invoices with a tax rate of 0% state this reason, such as the law that exempts the seller.
    zero_rate_reason: String,
}

#[derive(Serialize, JsonSchema)]
pub struct InvoiceList {
    organiser: String,
    /// The organisers that the caller can choose.
    organisers: Vec<String>,
    /// What the profile lacks, of `name`, `address` and `vat_number`. Until it is complete, buyers get receipts.
    missing: Vec<&'static str>,
    zero_rate_reason: String,
    /// Newest first.
    invoices: Vec<ListedInvoice>,
    next_page: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct OrderInvoices {
    /// Oldest first, without their customers.
    invoices: Vec<ListedInvoice>,
}

/// Amounts are in minor units, and negative in a credit note.
#[derive(Serialize, JsonSchema)]
struct ListedInvoice {
    invoice_id: String,
    number: String,
    /// `invoice`, `credit_note`, `receipt` or `refund_receipt`.
    kind: &'static str,
    /// The number of the invoice that it credits or replaces, or empty.
    refers_to: String,
    /// Whether it was issued before its bank transfer arrived.
    is_advance: bool,
    /// The date at the venue.
    issued_on: String,
    kept_until: String,
    event_id: u64,
    event: String,
    order_id: String,
    /// The name and address are masked unless the caller may read personal data.
    customer: String,
    address: String,
    currency: String,
    decimals: u8,
    tax: i64,
    total: i64,
}

/// A file's name and contents.
pub type Pdf = (String, Vec<u8>);

impl ListedInvoice {
    fn new(Record { document, refers_to, .. }: Record, customer: Person) -> ListedInvoice {
        let (heading, day) = (&document.heading, document.day);
        ListedInvoice {
            invoice_id: document.id.clone(),
            number: document.number.clone(),
            kind: document.kind(),
            refers_to,
            is_advance: matches!(document.source, Source::Advance { .. }),
            issued_on: format!("{}-{:02}-{:02}", day / 10_000, day / 100 % 100, day % 100),
            kept_until: kept_until(&document),
            event_id: document.event.0,
            event: heading.event_name.clone(),
            order_id: id_text(document.order.0),
            customer: customer.name,
            address: customer.invoice_to,
            currency: heading.currency.clone(),
            decimals: heading.decimals,
            tax: document.sign() * document.amounts.tax(),
            total: document.sign() * document.amounts.total(),
        }
    }
}

impl InvoiceQuery {
    fn range(&self, is_newest_first: bool, limit: u32) -> Result<ListInvoices, Problem> {
        let day = |field: &str, text: &Option<String>| {
            let day = text.as_ref().map(|it| it.parse().map(day_number)).transpose();
            day.map_err(|_| Problem::bad_request(format!("{field}: must be a date such as 2027-01-31")))
        };
        let mut last = (day("until", &self.until)?.unwrap_or(u32::MAX) - 1, u32::MAX);
        if let Some(page) = &self.page {
            let position =
                page.split_once('.').and_then(|(day, index)| day.parse::<u32>().ok().zip(index.parse::<u32>().ok()));
            last = last.min(position.ok_or_else(|| Problem::bad_request("page: must be the `next_page` of a list"))?);
        }
        Ok(ListInvoices { first: (day("from", &self.from)?.unwrap_or(0), 0), last, is_newest_first, limit })
    }
}

/// Returns the organiser that a request names, or else the caller's, or else the only one.
fn owner(admin: &Admin, caller: &Operator, named: Option<String>) -> Answer<String> {
    let only = || <[String; 1]>::try_from(organisers(admin, caller)).ok().map(|[name]| name);
    Ok(crate::organiser(named, caller)?.or_else(only).unwrap_or_default())
}

fn organisers(admin: &Admin, caller: &Operator) -> Vec<String> {
    let map = admin.map();
    let names = BTreeSet::from_iter(map.actors().map(|it| it.organiser.as_str()));
    names.into_iter().filter(|it| caller.can_access(it)).map(Into::into).collect()
}

/// Returns a decryptor for an actor's customers, after auditing the read unless it is masked.
async fn disclose(
    admin: &Admin,
    caller: &Operator,
    actor: SaleId,
    records: &[Record],
    reading: DisclosureKind,
) -> Answer<Decryptor> {
    let may_read = caller.role.may(Right::ReadPersonal);
    if may_read && !records.is_empty() {
        let note = Service::NoteReading { reading, numbers: Vec::new() };
        admin.run_for_actor(actor.0, IdempotencyKey(0), note).await?;
    }
    Ok(admin.decryptor(actor.0).masked_if(!may_read))
}

/// Sorts each series by number, within the positions that it has. Documents are stored by their date at the venue, which
/// is out of sequence across time zones.
fn sort_series<T: Clone>(documents: &mut [T], number: fn(&T) -> &str) {
    let stored = documents.to_vec();
    let mut series = BTreeMap::<&str, Vec<usize>>::new();
    for (index, document) in stored.iter().enumerate() {
        let prefix = number(document).trim_end_matches(|it: char| it.is_ascii_digit());
        series.entry(prefix).or_default().push(index);
    }
    for positions in series.into_values() {
        let mut sorted = positions.clone();
        sorted.sort_by_key(|index| {
            let text = number(&stored[*index]);
            (text.len(), text)
        });
        for (to, from) in positions.into_iter().zip(sorted) {
            documents[to].clone_from(&stored[from]);
        }
    }
}

pub async fn list(admin: &Admin, caller: &Operator, query: InvoiceQuery) -> Answer<InvoiceList> {
    let organiser = owner(admin, caller, query.organiser.clone())?;
    let (mut records, next) = admin.query_organiser(&organiser, &query.range(true, PAGE_SIZE)?).await?;
    let actor = SaleId::of_organiser(&organiser, 0);
    let decryptor = disclose(admin, caller, actor, &records, DisclosureKind::List).await?;
    records.reverse();
    sort_series::<Record>(&mut records, |it| it.document.number.as_str());
    let mut invoices = Vec::new();
    for record in records.into_iter().rev() {
        let customer = decryptor.decrypt(record.customer.as_ref()).map_err(Problem::rejected)?;
        invoices.push(ListedInvoice::new(record, customer));
    }
    Ok(InvoiceList {
        organisers: organisers(admin, caller),
        missing: seller(&admin.map(), &organiser).missing(),
        zero_rate_reason: zero_rate_reason(admin, &organiser).await?,
        organiser,
        invoices,
        next_page: next.map(|(day, index)| format!("{day}.{index}")),
    })
}

pub async fn export(admin: &Admin, caller: &Operator, query: InvoiceQuery) -> Answer<Table> {
    let organiser = owner(admin, caller, query.organiser.clone())?;
    let (mut range, mut records) = (query.range(false, PAGE_MAX)?, Vec::new());
    loop {
        let (page, next) = admin.query_organiser(&organiser, &range).await?;
        records.extend(page);
        let Some(next) = next else { break };
        if records.len() >= EXPORT_MAX {
            let reason = format!("the period has more than {EXPORT_MAX} documents. Export a shorter one");
            return Err(Problem::bad_request(reason).into());
        }
        range.first = next;
    }
    let actor = SaleId::of_organiser(&organiser, 0);
    let decryptor = disclose(admin, caller, actor, &records, DisclosureKind::List).await?;
    let about = Provenance { report: "invoices".into(), made_at: time_text(admin.now_ms()), ..Provenance::default() };
    Ok(blocking(move || table(about, records, &decryptor)).await??)
}

/// Writes one row for each tax rate of each document.
fn table(about: Provenance, mut records: Vec<Record>, decryptor: &Decryptor) -> Result<Table, Problem> {
    sort_series::<Record>(&mut records, |it| it.document.number.as_str());
    let texts = "number kind refers_to customer address vat_number seller seller_vat_number event order_id invoice_id currency tax_percent";
    let mut columns = vec![Column::new("issued_at", Kind::Timestamp)];
    columns.extend(texts.split(' ').map(|name| Column::new(name, Kind::Text)));
    columns.extend(["net", "tax", "total"].map(|name| Column::summed(name, Kind::Money)));
    columns.push(Column::new("service_at", Kind::Timestamp));
    let mut rows = Vec::new();
    for Record { document, refers_to, customer } in records {
        let to = decryptor.decrypt(customer.as_ref()).map_err(Problem::rejected)?;
        let (heading, mut rates) = (&document.heading, document.amounts.by_rate());
        let zone = Zone::find(&heading.time_zone).unwrap_or_default();
        let time = |at_ms: u64| Cell::Timestamp(zone.local(at_ms as i64));
        // A document without lines must not leave a gap in the numbers.
        if rates.is_empty() {
            rates.insert(0, Default::default());
        }
        for (rate_ppm, it) in rates {
            let (order_id, percent) = (id_text(document.order.0), (f64::from(rate_ppm) / 10_000.0).to_string());
            let texts: [&str; 13] = [
                &document.number,
                document.kind(),
                &refers_to,
                &to.name,
                &to.invoice_to,
                &to.vat_number,
                &heading.seller.name,
                &heading.seller.vat_number,
                &heading.event_name,
                &order_id,
                &document.id,
                &heading.currency,
                &percent,
            ];
            let mut row = vec![time(document.issued_at_ms)];
            row.extend(texts.map(Cell::text));
            row.extend(
                [it.gross - it.tax, it.tax, it.gross].map(|it| Cell::Money(document.sign() * it, heading.decimals)),
            );
            row.push(document.service_at_ms.map_or(Cell::Empty, time));
            rows.push(row);
        }
    }
    Ok(Table::new(about, &columns, rows))
}

/// Prints one of the organiser's documents, even if its event has moved or is gone.
pub async fn print(admin: &Admin, caller: &Operator, named: Option<String>, id: &str) -> Answer<Pdf> {
    let organiser = owner(admin, caller, named)?;
    let (event, rest) = id.split_once('-').ok_or_else(not_found)?;
    let order = requests::id("invoice_id", rest.rsplit_once('-').ok_or_else(not_found)?.0)?;
    let query = GetInvoices { event: SaleId(event.parse().map_err(|_| not_found())?), orders: vec![OrderId(order)] };
    let (_, found) = admin.query_organiser(&organiser, &query).await?;
    print_one(admin, caller, (SaleId::of_organiser(&organiser, 0), found.concat()), id).await
}

pub async fn print_of_order(
    admin: &Admin,
    caller: &Operator,
    (event_id, order): (u64, OrderId),
    id: &str,
) -> Answer<Pdf> {
    print_one(admin, caller, read_order(admin, event_id, order).await?, id).await
}

async fn print_one(
    admin: &Admin,
    caller: &Operator,
    (actor, mut records): (SaleId, Vec<Record>),
    id: &str,
) -> Answer<Pdf> {
    records.retain(|it| it.document.id == id);
    let decryptor = disclose(admin, caller, actor, &records, DisclosureKind::Order).await?;
    let record = records.pop().ok_or_else(not_found)?;
    let customer = decryptor.decrypt(record.customer.as_ref()).map_err(Problem::rejected)?;
    let (name, resources) = (format!("{}.pdf", record.document.number), Arc::clone(admin.dispatcher().resources()));
    Ok((name, blocking(move || resources.print_invoice(&record, &customer)).await?))
}

pub async fn of_order(admin: &Admin, event_id: u64, order: OrderId) -> Answer<OrderInvoices> {
    let (_, records) = read_order(admin, event_id, order).await?;
    Ok(OrderInvoices { invoices: records.into_iter().map(|it| ListedInvoice::new(it, Person::default())).collect() })
}

async fn read_order(admin: &Admin, event_id: u64, order: OrderId) -> Answer<(SaleId, Vec<Record>)> {
    admin.event_entry(event_id)?;
    let event = SaleId(event_id);
    let reason = "the event or its organiser is unavailable. Try again shortly";
    let unavailable = || Problem::new(Reason::NoLeader, reason);
    let customers = Customers::of(&**admin.router()).ok_or_else(unavailable)?;
    let found = customers.invoices_of(event, vec![order], false).await;
    let mut found = found.map_err(|_| unavailable())?;
    let (actor, records) = found.pop().unwrap_or((event, Vec::new()));
    Ok((actor, records.into_iter().map(|(record, _)| record).collect()))
}

fn not_found() -> Problem {
    Problem::new(Reason::UnknownPath, "no invoice has this ID. Use an `invoice_id` from the list")
}

async fn zero_rate_reason(admin: &Admin, organiser: &str) -> Answer<String> {
    let query = GetInvoices { event: SaleId(0), orders: Vec::new() };
    let client = admin.organiser_client();
    let found = client.query(organiser, &query, Freshness::PreferLatest).await;
    Ok(found.map_err(crate::organisers::unavailable)?.0)
}

pub async fn configure(
    admin: &Admin,
    caller: &Operator,
    key: IdempotencyKey,
    named: Option<String>,
    settings: InvoiceSettings,
) -> Answer<Applied> {
    let (organiser, reason) = (owner(admin, caller, named)?, settings.zero_rate_reason.trim().to_owned());
    requests::validate_text("zero_rate_reason", &reason, false)?;
    admin.run_for_organiser(&organiser, key, Service::SetZeroRateReason { reason }).await
}

/// Returns the particulars that an event's invoices would lack.
pub async fn missing_particulars(admin: &Admin, event_id: u64) -> Answer<Vec<&'static str>> {
    let organiser = admin.event_entry(event_id)?.organiser.clone();
    let has_zero_rate = admin.query(event_id, |sale, _| {
        !sale.sells_gift_cards()
            && sale.price_list().is_some_and(|(_, it)| {
                it.list.types.iter().any(|it| it.tax_ppm == 0) || it.list.fees.iter().any(|it| it.tax_ppm == 0)
            })
    });
    let mut missing = seller(&admin.map(), &organiser).missing();
    if has_zero_rate.await? && zero_rate_reason(admin, &organiser).await.is_ok_and(|it| it.is_empty()) {
        missing.push("zero_rate_reason");
    }
    Ok(missing)
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_series_is_in_order() {
        let mut numbers = ["INV-100000", "REC-00001", "INV-99999", "INV-99998"].map(String::from);
        super::sort_series::<String>(&mut numbers, String::as_str);
        assert_eq!(numbers, ["INV-99998", "REC-00001", "INV-99999", "INV-100000"]);
    }
}

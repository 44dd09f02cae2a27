//! Lists, exports and prints an organiser's invoices. Every call works on any node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::Reply;
use onsale_api::operations::money::invoices::{
    ExportInvoices, GetInvoiceXml, GetOrderInvoiceXml, InvoiceList, InvoiceQuery, ListInvoices, ListOrderInvoices,
    ListedInvoice, OrderInvoices, PDF, PrintInvoice, PrintOrderInvoice, SetInvoiceSettings, XML,
};
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::reports::Format;
use onsale_api::requests;
use onsale_api::responses::Applied;
use onsale_api::table::{Cell, Column, Kind, Provenance, Table};
use onsale_api::text::{id_text, time_text};
use onsale_api::time_zone::Zone;
use onsale_auth::role::Right;
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_domain::command::Service;
use onsale_domain::money::invoicing::archive::{GetInvoices, PAGE_MAX, Record};
use onsale_domain::money::invoicing::{Source, archive as stored};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::customers::Customers;
use onsale_engine::invoices::{day_number, kept_until, seller};
use onsale_engine::organisers::Freshness;
use onsale_engine::privacy::Decryptor;

use crate::MoneyAdmin;

const PAGE_SIZE: u32 = 100;
const EXPORT_MAX: usize = 200_000;

#[derive(Clone, Copy)]
enum File {
    Pdf,
    Xml,
}

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_invoices);
    routes.add(MoneyAdmin::export_invoices);
    routes.add(MoneyAdmin::set_invoice_settings);
    routes.add(MoneyAdmin::print_invoice);
    routes.add(MoneyAdmin::get_invoice_xml);
    routes.add(MoneyAdmin::get_order_invoice_xml);
    routes.add(MoneyAdmin::list_order_invoices);
    routes.add(MoneyAdmin::print_order_invoice);
}

fn listed(Record { document, refers_to, .. }: Record, customer: Person) -> ListedInvoice {
    let (heading, day) = (&document.heading, document.day);
    ListedInvoice {
        invoice_id: document.id.clone(),
        number: document.number.clone(),
        kind: document.kind(),
        refers_to,
        is_advance: matches!(document.source, Source::Advance { .. }),
        has_xml: document.is_structured(),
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

/// A position is a day as YYYYMMDD, and the index of a document within that day.
fn range_of(query: &InvoiceQuery, limit: u32) -> Result<stored::ListInvoices, Problem> {
    let day = |field: &str, text: &Option<String>| {
        let day = text.as_ref().map(|it| it.parse().map(day_number)).transpose();
        day.map_err(|_| Problem::bad_request(format!("{field}: must be a date such as 2027-01-31")))
    };
    let mut last = (day("until", &query.until)?.unwrap_or(u32::MAX) - 1, u32::MAX);
    if let Some(page) = &query.page {
        let position =
            page.split_once('.').and_then(|(day, index)| day.parse::<u32>().ok().zip(index.parse::<u32>().ok()));
        last = last.min(position.ok_or_else(|| Problem::bad_request("page: must be the `next_page` of a list"))?);
    }
    Ok(stored::ListInvoices { first: (day("from", &query.from)?.unwrap_or(0), 0), last, is_newest_first: false, limit })
}

/// Returns the organiser that a request names, or else the caller's, or else the only one.
fn owner(node: &LocalNode, caller: &Caller, named: Option<String>) -> Answer<String> {
    let only = || <[String; 1]>::try_from(organisers(node, caller)).ok().map(|[name]| name);
    Ok(onsale_admin::caller::organiser(named, caller)?.or_else(only).unwrap_or_default())
}

fn organisers(node: &LocalNode, caller: &Caller) -> Vec<String> {
    let map = node.map();
    let names = BTreeSet::from_iter(map.actors().map(|it| it.organiser.as_str()));
    names.into_iter().filter(|it| caller.can_access(it)).map(Into::into).collect()
}

/// Returns a decryptor for an actor's customers, after auditing the read unless it is masked.
async fn disclose(
    node: &LocalNode,
    caller: &Caller,
    actor: SaleId,
    records: &[Record],
    reading: DisclosureKind,
) -> Answer<Decryptor> {
    let may_read = caller.role.may(Right::ReadPersonal);
    if may_read && !records.is_empty() {
        let note = Service::NoteReading { reading, numbers: Vec::new() };
        node.run_for_actor(actor, IdempotencyKey::NONE, note).await?;
    }
    Ok(node.decryptor(actor).masked_if(!may_read))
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

impl MoneyAdmin {
    async fn list_invoices(&self, call: &Call, ListInvoices { query }: ListInvoices) -> Answer<InvoiceList> {
        let caller = &call.caller;
        let node = &*self.node;
        let organiser = owner(node, caller, query.organiser.clone())?;
        let range = stored::ListInvoices { is_newest_first: true, ..range_of(&query, PAGE_SIZE)? };
        let (mut records, next) = node.query_organiser(&organiser, &range).await?;
        let actor = SaleId::of_organiser(&organiser);
        let decryptor = disclose(node, caller, actor, &records, DisclosureKind::List).await?;
        records.reverse();
        sort_series::<Record>(&mut records, |it| it.document.number.as_str());
        let mut invoices = Vec::new();
        for record in records.into_iter().rev() {
            let customer = decryptor.decrypt(record.customer.as_ref()).map_err(Problem::rejected)?;
            invoices.push(listed(record, customer));
        }
        Ok(InvoiceList {
            organisers: organisers(node, caller),
            missing: seller(&node.map(), &organiser).missing(),
            zero_rate_reason: zero_rate_reason(node, &organiser).await?,
            organiser,
            invoices,
            next_page: next.map(|(day, index)| format!("{day}.{index}")),
        })
    }

    async fn export_invoices(&self, call: &Call, ExportInvoices { query }: ExportInvoices) -> Answer<Reply> {
        let node = &*self.node;
        let request = self.node.admit_table(call, Some(query.format.unwrap_or(Format::Csv)))?;
        let organiser = owner(node, &call.caller, query.organiser.clone())?;
        let (mut range, mut records) = (range_of(&query, PAGE_MAX)?, Vec::new());
        loop {
            let (page, next) = node.query_organiser(&organiser, &range).await?;
            records.extend(page);
            let Some(next) = next else { break };
            if records.len() >= EXPORT_MAX {
                let reason = format!("the period has more than {EXPORT_MAX} documents. Export a shorter one");
                return Err(Problem::bad_request(reason).into());
            }
            range.first = next;
        }
        let actor = SaleId::of_organiser(&organiser);
        let decryptor = disclose(node, &call.caller, actor, &records, DisclosureKind::List).await?;
        let provenance =
            Provenance { report: "invoices".into(), made_at: time_text(node.now_ms()), ..Provenance::default() };
        request.reply(blocking(move || table(provenance, records, &decryptor)).await??)
    }

    async fn print_invoice(&self, call: &Call, PrintInvoice { invoice_id, query }: PrintInvoice) -> Answer<Reply> {
        self.organisers_file(call, query.organiser, &invoice_id, File::Pdf).await
    }

    async fn get_invoice_xml(&self, call: &Call, GetInvoiceXml { invoice_id, query }: GetInvoiceXml) -> Answer<Reply> {
        self.organisers_file(call, query.organiser, &invoice_id, File::Xml).await
    }

    /// Writes one of the organiser's documents, even if its event has moved or is gone.
    async fn organisers_file(&self, call: &Call, named: Option<String>, id: &str, file: File) -> Answer<Reply> {
        let node = &*self.node;
        let organiser = owner(node, &call.caller, named)?;
        // An ID is EVENT-ORDER-NUMBER.
        let (event, tail) = id.split_once('-').ok_or_else(not_found)?;
        let order = requests::id("invoice_id", tail.rsplit_once('-').ok_or_else(not_found)?.0)?;
        let query = GetInvoices { event: event.parse().map_err(|_| not_found())?, orders: vec![OrderId(order)] };
        let (_, found) = node.query_organiser(&organiser, &query).await?;
        print_one(node, &call.caller, SaleId::of_organiser(&organiser), found.concat(), id, file).await
    }

    async fn print_order_invoice(
        &self,
        call: &Call,
        PrintOrderInvoice { event_id, order_id: order, invoice_id: id }: PrintOrderInvoice,
    ) -> Answer<Reply> {
        let (actor, records) = read_order(&self.node, event_id, order).await?;
        print_one(&self.node, &call.caller, actor, records, &id, File::Pdf).await
    }

    async fn get_order_invoice_xml(
        &self,
        call: &Call,
        GetOrderInvoiceXml { event_id, order_id: order, invoice_id: id }: GetOrderInvoiceXml,
    ) -> Answer<Reply> {
        let (actor, records) = read_order(&self.node, event_id, order).await?;
        print_one(&self.node, &call.caller, actor, records, &id, File::Xml).await
    }

    async fn list_order_invoices(
        &self,
        _: &Call,
        ListOrderInvoices { event_id, order_id: order }: ListOrderInvoices,
    ) -> Answer<OrderInvoices> {
        let (_, records) = read_order(&self.node, event_id, order).await?;
        Ok(OrderInvoices { invoices: records.into_iter().map(|it| listed(it, Person::default())).collect() })
    }

    async fn set_invoice_settings(
        &self,
        call: &Call,
        SetInvoiceSettings { query, body: settings }: SetInvoiceSettings,
    ) -> Answer<Applied> {
        let (organiser, reason) =
            (owner(&self.node, &call.caller, query.organiser)?, settings.zero_rate_reason.trim().to_owned());
        requests::validate_text("zero_rate_reason", &reason)?;
        self.node.run_for_organiser(&organiser, call.key, Service::SetZeroRateReason { reason }).await
    }
}

/// Writes one row for each tax rate of each document.
fn table(provenance: Provenance, mut records: Vec<Record>, decryptor: &Decryptor) -> Result<Table, Problem> {
    sort_series::<Record>(&mut records, |it| it.document.number.as_str());
    let texts = "number kind refers_to customer address vat_number seller seller_vat_number event order_id invoice_id currency tax_percent";
    let mut columns = vec![Column::new("issued_at", Kind::Timestamp)];
    columns.extend(texts.split(' ').map(|name| Column::new(name, Kind::Text)));
    columns.extend(["net", "tax", "total"].map(|name| Column::summed(name, Kind::Money)));
    columns.push(Column::new("service_at", Kind::Timestamp));
    let mut rows = Vec::new();
    for Record { document, refers_to, customer } in records {
        let customer = decryptor.decrypt(customer.as_ref()).map_err(Problem::rejected)?;
        let (heading, mut rates) = (&document.heading, document.amounts.by_rate());
        let zone = Zone::find(&heading.time_zone).unwrap_or_default();
        let time = |at_ms: u64| Cell::Timestamp(zone.local(at_ms as i64));
        // A document without lines must not leave a gap in the numbers.
        if rates.is_empty() {
            rates.insert(0, Default::default());
        }
        for (rate_ppm, sum) in rates {
            let (order_id, percent) = (id_text(document.order.0), (f64::from(rate_ppm) / 10_000.0).to_string());
            let texts: [&str; 13] = [
                &document.number,
                document.kind(),
                &refers_to,
                &customer.name,
                &customer.invoice_to,
                &customer.vat_number,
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
                [sum.gross - sum.tax, sum.tax, sum.gross].map(|it| Cell::Money(document.sign() * it, heading.decimals)),
            );
            row.push(document.service_at_ms.map_or(Cell::Empty, time));
            rows.push(row);
        }
    }
    Ok(Table::new(provenance, &columns, rows))
}

async fn print_one(
    node: &LocalNode,
    caller: &Caller,
    actor: SaleId,
    mut records: Vec<Record>,
    id: &str,
    file: File,
) -> Answer<Reply> {
    records.retain(|it| it.document.id == id);
    let decryptor = disclose(node, caller, actor, &records, DisclosureKind::Order).await?;
    let record = records.pop().ok_or_else(not_found)?;
    let customer = decryptor.decrypt(record.customer.as_ref()).map_err(Problem::rejected)?;
    let (number, resources) = (record.document.number.clone(), Arc::clone(node.dispatcher().resources()));
    let (media_type, extension, bytes) = match file {
        File::Pdf => (PDF, "pdf", blocking(move || resources.print_invoice(&record, &customer)).await?),
        File::Xml => {
            let reason = "this document is not a structured invoice. Use one whose `has_xml` is true";
            let xml = blocking(move || resources.invoice_xml(&record, &customer)).await?;
            (XML, "xml", xml.ok_or_else(|| Problem::new(Reason::UnknownPath, reason))?)
        }
    };
    Ok(Reply::file(media_type, bytes).uncached().saved_as(&format!("{number}.{extension}")))
}

async fn read_order(node: &LocalNode, event_id: SaleId, order: OrderId) -> Answer<(SaleId, Vec<Record>)> {
    node.event_entry(event_id)?;
    let unavailable = || Problem::new(Reason::NoLeader, "the event or its organiser is unavailable. Try again shortly");
    let customers = Customers::of(&**node.router()).ok_or_else(unavailable)?;
    let mut found = customers.invoices_of(event_id, vec![order], false).await.map_err(|_| unavailable())?;
    let (actor, records) = found.pop().unwrap_or((event_id, Vec::new()));
    Ok((actor, records.into_iter().map(|(record, _)| record).collect()))
}

fn not_found() -> Problem {
    Problem::new(Reason::UnknownPath, "no invoice has this ID. Use an `invoice_id` from the list")
}

async fn zero_rate_reason(node: &LocalNode, organiser: &str) -> Answer<String> {
    let query = GetInvoices { event: SaleId(0), orders: Vec::new() };
    let found = node.organiser_client().query(organiser, &query, Freshness::PreferLatest).await;
    let (reason, _) = found.map_err(onsale_admin::organisers::unavailable)?;
    Ok(reason)
}

/// Returns the particulars that an event's invoices would lack.
pub fn missing_particulars(node: &LocalNode, event_id: SaleId) -> BoxFuture<'_, Answer<Vec<&'static str>>> {
    Box::pin(async move {
        let organiser = node.event_entry(event_id)?.organiser;
        let has_zero_rate = node.query(event_id, |sale, _| {
            !sale.sells_gift_cards()
                && sale.donation_terms().is_none()
                && sale.price_list().is_some_and(|(_, prices)| {
                    let list = &prices.list;
                    list.types.iter().any(|it| it.tax_ppm == 0) || list.fees.iter().any(|it| it.tax_ppm == 0)
                })
        });
        let mut missing = seller(&node.map(), &organiser).missing();
        if has_zero_rate.await? && zero_rate_reason(node, &organiser).await.is_ok_and(|it| it.is_empty()) {
            missing.push("zero_rate_reason");
        }
        Ok(missing)
    })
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

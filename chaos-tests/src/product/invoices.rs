//! Generates billing addresses and single steps of filing, and checks the numbers and the copies of the documents.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::money::invoicing::archive::{Filing, GetInvoices, ListInvoices, PAGE_MAX, Record};
use onsale_domain::money::invoicing::{Document, Filed, Invoice, balance};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::sale::organiser::{Organiser, Query as _};

use super::draw::Draw;
use super::fixture;

/// Returns a contact with a billing address.
pub(crate) fn company(d: &Draw<'_>) -> Arc<Envelope> {
    let mut contact = Arc::unwrap_or_clone(d.person());
    contact.tags.invoice_to = 1;
    Arc::new(contact)
}

fn filed(organiser: &Organiser, event: SaleId, order: OrderId) -> Vec<Arc<Document>> {
    let (_, found) = GetInvoices { event, orders: vec![order] }.run(organiser);
    found.into_iter().flatten().map(|it| it.document).collect()
}

#[rustfmt::skip] // A table.
pub fn generate(d: &Draw<'_>) -> Option<()> {
    let (host, organiser) = d.organiser().filter(|_| !d.sale.rules().test_mode)?;
    let (mut appends, mut copies) = (Vec::new(), BTreeMap::new());
    for order in d.sale.orders_to_file(&mut Default::default(), false).into_iter().take(8) {
        let documents = filed(organiser, d.event, order);
        let records = d.sale.invoice_drafts(order, &documents, false).into_iter().map(|it| Record {
            document: Arc::new(Document { day: 90_000_101, ..it.document(d.event, order) }), refers_to: String::new(), customer: None,
        });
        appends.push((documents.len() as u32, Vec::from_iter(records)));
        if !documents.is_empty() {
            copies.insert(order, Arc::new(Filed { organiser: organiser.name.clone(), documents }));
        }
    }
    let epoch = host.sale.protocol().serial.epoch;
    host.send(Service::FileInvoices { filing: Box::new(Filing { history: (1, epoch), series: format!("{epoch}-"), orders: appends }) })?;
    d.send(Service::RecordInvoices { resets: d.sale.reset_count(), orders: copies })?;
    match d.below(4) {
        0 => host.send(Service::SetZeroRateReason { reason: "Exempt".into() }),
        1 => host.send(Service::ExpireInvoices { before_day: 1 }),
        _ => d.send(Service::DescribeOrder { order: d.order()?, contact: Some(company(d)), referral: String::new() }),
    }
}

/// The organiser has documents of every event, so this applies only if neither has lost data.
pub fn check(actors: &BTreeMap<SaleId, Sale>) -> Vec<String> {
    let Some(organiser) = actors.get(&fixture::organiser()).and_then(Sale::organiser) else {
        return Vec::new();
    };
    let all = ListInvoices { first: (0, 0), last: (u32::MAX, u32::MAX), is_newest_first: false, limit: PAGE_MAX };
    let (records, mut series) = (all.run(organiser).0, BTreeMap::<&str, Vec<usize>>::new());
    for record in records.iter().filter(|it| it.document.number != it.document.id) {
        let (prefix, count) = record.document.number.rsplit_once('-').unwrap_or_default();
        series.entry(prefix).or_default().push(count.parse().unwrap_or(0));
    }
    series.retain(|_, numbers| !(1..=numbers.len()).all(|it| numbers.contains(&it)));
    let mut violations = Vec::from_iter(series.iter().map(|it| format!("invoice numbers are not consecutive: {it:?}")));
    for (event, sale) in actors.iter().filter(|(_, it)| !it.rules().test_mode) {
        for (&order, copy) in sale.extensions().invoices.iter() {
            let is_settled = sale.invoices(order).is_empty()
                || sale.needs_filing(order)
                || balance(&copy.documents) == Invoice::balance(sale.invoices(order));
            if !is_settled || !filed(organiser, *event, order).starts_with(&copy.documents) {
                violations.push(format!("{event:?}: the filed invoices of {order:?} differ from the sale's"));
            }
        }
    }
    violations
}

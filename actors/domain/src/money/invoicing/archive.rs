//! An organiser's invoices: their series of numbers, and the documents until their retention ends.
//!
//! The customers are in the organiser's vault, without search tags. The table is split by day and by event, so a change
//! copies only a small part while a snapshot shares the rest.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::stored;
use onsale_core::stored::Stored;

use crate::money::invoicing::Document;
use crate::orders::vault::{Envelope, Vault};
use crate::sale::organiser::{Organiser, Query};

/// Documents are kept for this many years after the end of their year of issue.
pub const KEEP_YEARS: u32 = 10;
pub const PAGE_MAX: u32 = 1_000;

/// Identifies the last restore, and the last recovery or takeover. It is `(0, 0)` in a cluster that has had neither.
pub type History = (u64, u64);
/// A document's day, and its index within that day.
pub type Position = (u32, u32);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Invoices {
    pub zero_rate_reason: String,
    /// The name of each history's series.
    series: BTreeMap<History, String>,
    /// The last number after each prefix.
    counters: BTreeMap<String, u32>,
    days: BTreeMap<u32, Arc<Vec<Entry>>>,
    orders: BTreeMap<SaleId, Arc<BTreeMap<OrderId, Vec<Position>>>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Entry {
    document: Packed,
    refers_to: String,
    customer: Option<u32>,
}

/// A document in its stored form, which needs one allocation instead of dozens. It is kept for years and rarely read.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Packed(Arc<[u8]>);

impl Packed {
    fn new(document: &Document) -> Packed {
        Packed(document.to_bytes().into())
    }

    fn unpack(&self) -> Option<Document> {
        Document::from_bytes(&self.0)
    }
}

impl Stored for Packed {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Document::take(bytes).as_ref().map(Packed::new)
    }
}

/// A document with its encrypted customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub document: Arc<Document>,
    /// The number of the invoice that it credits or replaces. The organiser sets it.
    pub refers_to: String,
    pub customer: Option<Arc<Envelope>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filing {
    pub history: History,
    /// The name for the history's series, if it has none yet.
    pub series: String,
    /// For each order: how many documents it has already, and its new ones. If the count is wrong they are ignored,
    /// which makes a repeat harmless.
    pub orders: Vec<(u32, Vec<Record>)>,
}

stored!(Invoices: zero_rate_reason series counters days orders);
stored!(Entry: document refers_to customer);
stored!(Record: document refers_to customer);
stored!(Filing: history series orders);

impl Invoices {
    fn of_order(&self, event: SaleId, order: OrderId) -> impl DoubleEndedIterator<Item = &Entry> {
        let positions = self.orders.get(&event).and_then(|it| it.get(&order));
        positions.into_iter().flatten().filter_map(|(day, index)| self.days.get(day)?.get(*index as usize))
    }

    pub(crate) fn count_of_order(&self, document: &Document) -> usize {
        self.of_order(document.event, document.order).count()
    }

    pub fn count(&self) -> usize {
        self.days.values().map(|it| it.len()).sum()
    }

    pub fn first_day(&self) -> Option<u32> {
        self.days.keys().next().copied()
    }

    /// Stores a document, with the next number unless it has one.
    pub(crate) fn insert(&mut self, filing: &Filing, mut document: Arc<Document>, customer: Option<u32>) {
        if document.number.is_empty() {
            let series = self.series.entry(filing.history).or_insert_with(|| filing.series.clone());
            let prefix = format!("{}-{series}", if document.is_tax_document() { "INV" } else { "REC" });
            let last = self.counters.entry(prefix.clone()).or_default();
            *last = last.saturating_add(1);
            Arc::make_mut(&mut document).number = format!("{prefix}{last:05}");
        }
        let invoice = self
            .of_order(document.event, document.order)
            .filter_map(|it| it.document.unpack())
            .rfind(|it| !it.is_credit_note);
        let refers_to = invoice.map(|it| it.number).unwrap_or_default();
        let day = Arc::make_mut(self.days.entry(document.day).or_default());
        let orders = Arc::make_mut(self.orders.entry(document.event).or_default());
        orders.entry(document.order).or_default().push((document.day, day.len() as u32));
        day.push(Entry { document: Packed::new(&document), refers_to, customer });
    }

    /// Removes a document from before a day, if there is one. The inner value is its customer's number in the vault.
    pub(crate) fn pop_before(&mut self, day: u32) -> Option<Option<u32>> {
        let mut first = self.days.first_entry().filter(|it| *it.key() < day)?;
        let Entry { document, customer, .. } = Arc::make_mut(first.get_mut()).pop()?;
        let document = document.unpack()?;
        let position = (document.day, first.get().len() as u32);
        if first.get().is_empty() {
            first.remove();
        }
        let orders = Arc::make_mut(self.orders.entry(document.event).or_default());
        let positions = orders.entry(document.order).or_default();
        positions.retain(|it| *it != position);
        if positions.is_empty() {
            orders.remove(&document.order);
        }
        if orders.is_empty() {
            self.orders.remove(&document.event);
        }
        Some(customer)
    }
}

impl Entry {
    fn record(&self, vault: &Vault) -> Option<Record> {
        Some(Record {
            document: Arc::new(self.document.unpack()?),
            refers_to: self.refers_to.clone(),
            customer: vault.envelope(self.customer).cloned(),
        })
    }
}

/// Returns the reason for a rate of 0%, and the documents of each order.
pub struct GetInvoices {
    pub event: SaleId,
    pub orders: Vec<OrderId>,
}

/// Returns the documents from `first` to `last`, and the position of the first one that did not fit.
pub struct ListInvoices {
    pub first: Position,
    pub last: Position,
    pub is_newest_first: bool,
    pub limit: u32,
}

stored!(GetInvoices: event orders);
stored!(ListInvoices: first last is_newest_first limit);

impl Query for GetInvoices {
    type Output = (String, Vec<Vec<Record>>);

    fn run(&self, organiser: &Organiser) -> Self::Output {
        self.run_with_vault(organiser, &Vault::default())
    }

    fn run_with_vault(&self, organiser: &Organiser, vault: &Vault) -> Self::Output {
        let invoices = &organiser.invoices;
        let records =
            |order: &OrderId| invoices.of_order(self.event, *order).filter_map(|it| it.record(vault)).collect();
        (invoices.zero_rate_reason.clone(), self.orders.iter().map(records).collect())
    }
}

impl Query for ListInvoices {
    type Output = (Vec<Record>, Option<Position>);

    fn run(&self, organiser: &Organiser) -> Self::Output {
        self.run_with_vault(organiser, &Vault::default())
    }

    fn run_with_vault(&self, organiser: &Organiser, vault: &Vault) -> Self::Output {
        let ((first_day, first_index), (last_day, last_index)) = (self.first, self.last);
        if self.first > self.last {
            return (Vec::new(), None);
        }
        let mut entries = organiser.invoices.days.range(first_day..=last_day).flat_map(|(&day, entries)| {
            let start = if day == first_day { first_index } else { 0 };
            let end = if day == last_day { last_index.saturating_add(1) } else { u32::MAX };
            (start..end.min(entries.len() as u32))
                .filter_map(move |index| Some(((day, index), entries.get(index as usize)?)))
        });
        let mut ordered =
            core::iter::from_fn(|| if self.is_newest_first { entries.next_back() } else { entries.next() });
        let page = ordered.by_ref().take(self.limit.min(PAGE_MAX) as usize);
        let records = page.filter_map(|(_, entry)| entry.record(vault)).collect();
        (records, ordered.next().map(|(position, _)| position))
    }
}

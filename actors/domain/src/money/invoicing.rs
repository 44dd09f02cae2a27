//! Invoices as documents: numbered, and frozen with their seller and wording.
//!
//! The sale decides the amounts (`issue`). Its leader turns them into [`Document`]s and *files* them with the
//! organiser, which numbers them and keeps their customers (`archive`). The event then records a copy. `drafts` derives
//! what is left to file, so the work resumes after any failure.

pub mod archive;
mod drafts;
mod expire_invoices;
mod file_invoices;
mod invoice;
pub mod issue;
mod particulars;
mod record_invoices;
mod set_zero_rate_reason;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use drafts::{Cursor, Draft};
pub use invoice::{Invoice, InvoiceAmounts, InvoiceItem, InvoiceKind, InvoiceLine, InvoicedOrder, TaxSubtotal};
use issue::with_tax;
use onsale_core::digest::hash_key;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::orders::BankTransfer;
use onsale_core::price::prorate;
use onsale_core::stored;
use onsale_core::stored::Stored as _;
pub use particulars::{Days, Issuer, Particulars, Sold, SoldKind};

use crate::orders::vault::Envelope;
use crate::sale::Sale;

/// An invoice, a receipt or a credit note, without its customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Document {
    pub event: SaleId,
    pub order: OrderId,
    pub id: String,
    /// Empty until the document is filed.
    pub number: String,
    pub source: Source,
    pub is_credit_note: bool,
    pub issued_at_ms: u64,
    /// The date of issue at the venue, such as 20270131.
    pub day: u32,
    pub service_at_ms: Option<u64>,
    /// The result of [`customer_digest`].
    pub customer: u32,
    pub heading: Heading,
    pub amounts: InvoiceAmounts,
    /// The description of each ticket and fee.
    pub labels: BTreeMap<InvoiceItem, String>,
    /// How to pay an advance invoice, and the amount of the whole transfer.
    pub transfer: Option<(BankTransfer, i64)>,
    /// Needs `Feature::StructuredInvoices`.
    pub particulars: Option<Particulars>,
}

/// The facts that a credit note takes from its invoice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Heading {
    pub seller: Seller,
    pub event_name: String,
    pub venue: String,
    pub time_zone: String,
    pub language: String,
    pub currency: String,
    pub decimals: u8,
    pub zero_rate_reason: String,
    pub is_for_gift_cards: bool,
    /// It is not a tax document, because the seller's particulars were incomplete.
    pub is_receipt: bool,
    pub is_test: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seller {
    pub name: String,
    pub address: String,
    pub vat_number: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// An element of `Sale::invoices`. The time distinguishes it from one that a restore has lost.
    Issued { index: u32, at_ms: u64 },
    /// An invoice for a hold that awaits a bank transfer. It stays the order's invoice once that is paid.
    Advance { hold: HoldId },
    /// A credit note for everything filed so far, which no longer matches the sale.
    Void,
}

/// An event's copy of an order's documents, oldest first. It is empty if a transfer got no advance invoice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filed {
    pub organiser: String,
    pub documents: Vec<Arc<Document>>,
}

pub type FiledInvoices = BTreeMap<OrderId, Arc<Filed>>;

stored!(Document: event order id number [931: 1 particulars] source is_credit_note issued_at_ms day service_at_ms
    customer heading amounts labels transfer);
stored!(Heading: seller event_name venue time_zone language currency decimals zero_rate_reason is_for_gift_cards
    is_receipt is_test);
stored!(Seller: name address vat_number);
stored!(Source: 1 Issued { index at_ms }, 2 Advance { hold }, 3 Void);
stored!(Filed: organiser documents);

impl Seller {
    /// Returns the particulars of an invoice (Directive 2006/112/EC, Article 226) that it lacks.
    pub fn missing(&self) -> Vec<&'static str> {
        let parts = [("name", &self.name), ("address", &self.address), ("vat_number", &self.vat_number)];
        parts.into_iter().filter_map(|(name, text)| text.trim().is_empty().then_some(name)).collect()
    }

    pub fn is_complete(&self) -> bool {
        self.missing().is_empty()
    }
}

impl Document {
    pub fn kind(&self) -> &'static str {
        match (!self.is_tax_document(), self.is_credit_note) {
            (false, false) => "invoice",
            (false, true) => "credit_note",
            (true, false) => "receipt",
            (true, true) => "refund_receipt",
        }
    }

    /// Returns a line's amount without tax.
    pub fn net_of(&self, line: &InvoiceLine) -> i64 {
        let included_ppm = if self.amounts.is_net { 0 } else { line.rate_ppm };
        prorate(line.amount, with_tax(0), with_tax(included_ppm))
    }

    /// Returns the invoice that it credits or replaces, among its order's documents.
    pub fn previous_invoice<'a>(&self, all: &'a [Arc<Document>]) -> Option<&'a Arc<Document>> {
        let earlier = all.split(|it| it.number == self.number).next()?;
        earlier.iter().rfind(|it| !it.is_credit_note)
    }

    pub fn sign(&self) -> i64 {
        if self.is_credit_note { -1 } else { 1 }
    }
}

pub fn balance(documents: &[Arc<Document>]) -> InvoiceAmounts {
    InvoiceAmounts::sum(documents.iter().map(|it| (it.sign(), &it.amounts)))
}

/// Returns a value that changes with an order's billing details, and cannot link two orders.
pub fn customer_digest(order: OrderId, contact: &Envelope) -> u32 {
    hash_key((order, (contact.tags.name, contact.tags.invoice_to)).to_bytes()) as u32
}

impl Sale {
    pub fn filed_invoices(&self, order: OrderId) -> &[Arc<Document>] {
        self.extensions.invoices.get(&order).map_or(&[], |it| &it.documents)
    }

    /// Returns the customer of a filed document, if the vault still has the same details.
    pub fn invoice_customer(&self, document: &Document) -> Option<&Arc<Envelope>> {
        let mut envelopes = self.vault.of_order(document.order).filter_map(|it| self.vault.envelope(Some(it)));
        envelopes.find(|it| customer_digest(document.order, it) == document.customer)
    }

    /// Adds the documents that this event lacks. Nothing that was recorded is ever replaced.
    pub fn merge_filed_invoices(&mut self, orders: &FiledInvoices) {
        for (order, new) in orders {
            let own = Arc::make_mut(&mut self.extensions.invoices).entry(*order).or_default();
            if own.documents.is_empty() {
                *own = Arc::clone(new);
            }
            for document in &new.documents {
                if own.documents.iter().all(|it| it.number != document.number) {
                    Arc::make_mut(own).documents.push(Arc::clone(document));
                }
            }
        }
    }
}

//! Finds the invoices and credit notes that the leader has yet to *file* (have the organiser number and archive). An
//! *advance* invoice is one for a hold that awaits a bank transfer.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId, SaleId};

use super::{Document, Source, balance, customer_digest};
use crate::money::invoicing::{Invoice, InvoiceAmounts, InvoiceKind};
use crate::orders::outbox::OutboxTopic;
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;
use crate::sale::parts::Contacts;

/// An unpaid order with this many documents is not corrected again until it is paid.
const UNPAID_DOCUMENTS_MAX: usize = 40;

/// The sale's part of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draft {
    pub source: Source,
    pub is_credit_note: bool,
    /// It was issued before log level 4, when its ID served as its number.
    pub is_legacy: bool,
    pub issued_at_ms: u64,
    pub service_at_ms: Option<u64>,
    /// `None` for a credit note, which goes to its invoice's customer, and after an erasure.
    pub customer: Option<Arc<Envelope>>,
    pub amounts: InvoiceAmounts,
}

/// A leader's progress through an event. The default makes it examine every order.
#[derive(Clone, Debug, Default)]
pub struct Cursor {
    /// Changes when orders are reset or reinstated, and when the resolver runs.
    epoch: Option<(u32, u64, Option<u64>)>,
    outbox: u32,
    vault: u32,
    /// The unpaid orders with a billing address.
    unpaid: BTreeSet<OrderId>,
}

impl Draft {
    /// Returns the document without the parts that the sale does not know.
    pub fn document(&self, event: SaleId, order: OrderId) -> Document {
        Document {
            event,
            order,
            id: String::new(),
            number: String::new(),
            source: self.source,
            is_credit_note: self.is_credit_note,
            issued_at_ms: self.issued_at_ms,
            day: 0,
            service_at_ms: self.service_at_ms,
            customer: self.customer.as_ref().map_or(0, |it| customer_digest(order, it)),
            heading: Default::default(),
            amounts: self.amounts.clone(),
            labels: Default::default(),
            transfer: None,
            particulars: None,
        }
    }
}

impl Sale {
    /// Returns the orders to file, and advances the cursor. If the organiser `may_have_lost` documents, each new epoch
    /// also returns the orders that are filed already.
    pub fn orders_to_file(&self, cursor: &mut Cursor, may_have_lost: bool) -> BTreeSet<OrderId> {
        let (protocol, filed) = (self.protocol(), &self.extensions.invoices);
        let epoch = Some((self.reset_count(), protocol.serial.epoch, protocol.reinstated_at_ms));
        let is_new_epoch = cursor.epoch != epoch;
        let mut orders = core::mem::take(&mut cursor.unpaid);
        if is_new_epoch {
            let records = self.after_sale.records.entries();
            orders.extend(records.filter(|(_, it)| !it.invoices.is_empty()).map(|(id, _)| OrderId(id)));
            let checkouts = self.vault.checkouts(OrderId(0)..=OrderId(u128::MAX));
            orders.extend(checkouts.map(|(order, ..)| order).chain(filed.keys().copied()));
        } else {
            let entries = (cursor.outbox..self.outbox_len()).filter_map(|it| self.outbox_entry(it));
            let issued = entries.filter(|it| matches!(it.topic, OutboxTopic::Invoiced { .. }));
            orders.extend(issued.filter_map(|it| self.nth_order(it.subject)));
            // An `invoice_to` tag of 0 means no billing address.
            let entries = (cursor.vault..self.vault.total_stored()).filter_map(|it| self.vault.get(it));
            let billed = entries.filter(|it| it.envelope.tags.invoice_to != 0);
            orders.extend(billed.filter_map(|it| it.origin.order()));
        }
        let unpaid = orders.iter().copied().filter(|order| {
            self.orders.get(*order).is_none()
                && (self.contacts().billed_checkout(*order).is_some()
                    || current_advance(self.filed_invoices(*order)).is_some())
        });
        *cursor =
            Cursor { epoch, outbox: self.outbox_len(), vault: self.vault.total_stored(), unpaid: unpaid.collect() };
        orders.retain(|order| self.needs_filing(*order) || is_new_epoch && may_have_lost && filed.contains_key(order));
        orders
    }

    pub fn needs_filing(&self, order: OrderId) -> bool {
        let filed = self.filed_invoices(order);
        if filed.is_empty() && self.invoices(order).is_empty() {
            // A lapsed transfer counts too, because a leader may have failed just after filing its invoice.
            return self.is_invoiced()
                && !self.extensions.invoices.contains_key(&order)
                && self.contacts().billed_checkout(order).is_some_and(|(hold, _)| {
                    self.commitments().awaited_basket(hold) == Some(order)
                        || self.payment(order).is_some_and(|it| it.transfer().is_some())
                });
        }
        !self.invoice_drafts(order, filed, false).is_empty()
    }

    /// Returns the documents that must follow the `filed` ones. `reissues` replaces the current invoice or receipt.
    pub fn invoice_drafts(&self, order: OrderId, filed: &[Arc<Document>], reissues: bool) -> Vec<Draft> {
        if self.orders.get(order).is_none() {
            return self.advance_drafts(order, filed);
        }
        let issued = self.invoices(order);
        let last_filed = (0..issued.len()).rfind(|index| self.filed_as(order, *index, filed).is_some());
        let mut first = last_filed.map_or(0, |index| index.saturating_add(1));
        let (mut drafts, mut is_replacement) = (Vec::new(), false);
        // A replacement voids what is filed, and starts again from an invoice. It is also needed if the balances
        // differ: the advance invoice was for another customer, or a restore has undone a document.
        let is_consistent = || balance(filed) == Invoice::balance(issued.get(..first).unwrap_or_default());
        if !issued.is_empty() && (reissues || first < issued.len() && !is_consistent()) {
            drafts.extend(self.void_draft(filed));
            is_replacement = true;
            let mut earlier = issued.iter().take(first.saturating_add(1));
            first = earlier.rposition(|it| !it.is_credit_note()).unwrap_or(0);
        }
        drafts.extend((0..).zip(issued).skip(first).map(|(index, it)| Draft {
            source: Source::Issued { index, at_ms: it.at_ms },
            is_credit_note: it.is_credit_note(),
            is_legacy: !is_replacement
                && (it.kind == InvoiceKind::CarriedOver || Some(it.at_ms) <= self.after_sale.last_legacy_invoice_ms),
            issued_at_ms: self.date_of(if is_replacement { self.now_ms } else { it.at_ms }),
            service_at_ms: it.service_at_ms,
            customer: self.vault.envelope(Some(it.customer)).filter(|_| !it.is_credit_note()).cloned(),
            amounts: it.amounts.clone(),
        }));
        drafts
    }

    /// Returns the first document filed for an element of `Sale::invoices`. An equal advance invoice counts for the
    /// first element.
    pub fn filed_as<'a>(&self, order: OrderId, index: usize, filed: &'a [Arc<Document>]) -> Option<&'a Arc<Document>> {
        let issued = self.invoices(order).get(index)?;
        let source = Source::Issued { index: index as u32, at_ms: issued.at_ms };
        filed.iter().find(|it| it.source == source).or_else(|| {
            let before_payment = filed.split(|it| matches!(it.source, Source::Issued { .. })).next()?;
            let (_, advance) = current_advance(before_payment)?;
            let customer = self.vault.envelope(Some(issued.customer));
            let is_same = index == 0
                && advance.amounts == issued.amounts
                && customer.is_none_or(|it| customer_digest(order, it) == advance.customer);
            is_same.then_some(advance)
        })
    }

    /// Voids an advance invoice whose hold has ended or whose customer has changed, and drafts one that is due.
    fn advance_drafts(&self, order: OrderId, filed: &[Arc<Document>]) -> Vec<Draft> {
        let wanted = self.contacts().billed_checkout(order).filter(|(hold, _)| {
            let is_awaited = self.payment(order).is_some_and(|it| it.is_processing() && it.transfer().is_some());
            self.is_invoiced()
                && filed.len() < UNPAID_DOCUMENTS_MAX
                && (is_awaited || self.commitments().awaited_basket(*hold) == Some(order))
        });
        let mut drafts = Vec::new();
        if let Some((hold, advance)) = current_advance(filed) {
            if self.seating.hold(hold).is_some()
                && wanted.is_none_or(|(_, it)| customer_digest(order, it) == advance.customer)
            {
                return drafts;
            }
            drafts.extend(self.void_draft(filed));
        } else if filed.last().is_some_and(|it| it.source != Source::Void) {
            // The order was paid after a restore point, and may yet be reinstated.
            return drafts;
        }
        drafts.extend(wanted.and_then(|(hold, customer)| {
            let held = self.seating.hold(hold)?;
            Some(Draft {
                source: Source::Advance { hold },
                is_credit_note: false,
                is_legacy: false,
                issued_at_ms: self.date_of(self.now_ms),
                service_at_ms: self.calendar().service_at_ms(held.seats.as_slice().iter().map(|run| run.section)),
                customer: Some(Arc::clone(customer)),
                amounts: self.order_terms().held_amounts(held)?,
            })
        }));
        drafts
    }

    /// Returns a credit note for the balance of the `filed` documents, if any is left.
    fn void_draft(&self, filed: &[Arc<Document>]) -> Option<Draft> {
        let draft = Draft {
            source: Source::Void,
            is_credit_note: true,
            is_legacy: false,
            issued_at_ms: self.date_of(self.now_ms),
            service_at_ms: filed.last()?.service_at_ms,
            customer: None,
            amounts: balance(filed),
        };
        Some(draft).filter(|it| !it.amounts.lines.is_empty())
    }

    /// Invoices a new order that has lost its billing address since its advance invoice, so that refunds are credited.
    pub(crate) fn keep_advance_invoice(&mut self, order: OrderId) {
        if current_advance(self.filed_invoices(order)).is_some()
            && self.is_paid(order)
            && self.invoices(order).is_empty()
            && self.contact(order).is_none_or(|it| it.tags.invoice_to == 0)
        {
            let erased = self.vault.push(None);
            self.issue(order, self.new_invoice(order, erased));
        }
    }
}

impl<'a> Contacts<'a> {
    /// Returns the hold and the contact of an unpaid order that has a billing address.
    fn billed_checkout(self, order: OrderId) -> Option<(HoldId, &'a Arc<Envelope>)> {
        let entry = self.contact_entry(order).filter(|it| it.envelope.tags.invoice_to != 0)?;
        match entry.origin {
            Origin::Checkout { hold, .. } => Some((hold?, &entry.envelope)),
            _ => None,
        }
    }
}

fn current_advance(filed: &[Arc<Document>]) -> Option<(HoldId, &Arc<Document>)> {
    let last = filed.last()?;
    match last.source {
        Source::Advance { hold } => Some((hold, last)),
        Source::Issued { .. } | Source::Void => None,
    }
}

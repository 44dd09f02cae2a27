//! Issues invoices and credit notes.
//!
//! A command marks an order before it changes the order's money or contact. When the command ends, the difference between
//! what is invoiced and what is paid becomes a credit note. No way of refunding therefore needs code of its own here.

mod amounts;

pub(crate) use amounts::{apportion, with_tax};
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::Charge;
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;

use crate::money::invoicing::{Invoice, InvoiceAmounts, InvoiceKind, InvoicedOrder};
use crate::orders::outbox::{OutboxEntry, OutboxTopic};
use crate::orders::vault::Envelope;
use crate::sale::Sale;
use crate::sale::after_sale::Reversal;
use crate::sale::parts::{Calendar, Contacts, OrderBook};

/// The maximum number of corrections to the customer on one order's invoice.
const CORRECTIONS_MAX: usize = 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IssuedInvoice {
    pub order: OrderId,
    /// Zero-based. `None` for a credit note or address change from log level 2, which stored no documents.
    pub number: Option<usize>,
    /// The number of the invoice that it credits or replaces.
    pub refers_to: Option<usize>,
    pub document: Invoice,
    /// The order's invoices less its credit notes, up to and including this one.
    pub balance: InvoiceAmounts,
}

impl Sale {
    pub fn invoices(&self, order: OrderId) -> &[Invoice] {
        self.order_book().invoices(order)
    }

    pub fn invoice_in_outbox(&self, index: u32) -> Option<IssuedInvoice> {
        let entry = self.outbox_entry(index)?;
        let OutboxTopic::Invoiced { number } = entry.topic else {
            return self.level_2_document(index, entry);
        };
        let order = self.nth_order(entry.subject)?;
        let documents = self.invoices(order).get(..=number as usize)?;
        let (document, earlier) = documents.split_last()?;
        Some(IssuedInvoice {
            order,
            number: Some(earlier.len()),
            refers_to: earlier.iter().rposition(|it| !it.is_credit_note()),
            document: document.clone(),
            balance: Invoice::balance(documents),
        })
    }

    /// A donation sells nothing, so it has a receipt and no invoice, even if its contact has a billing address.
    pub(crate) fn is_invoiced(&self) -> bool {
        self.donation_terms().is_none()
    }

    /// Marks an order so that its invoice is updated when the command ends. Call this before changing the order.
    pub(crate) fn mark_for_invoicing(&mut self, order: OrderId) {
        if !self.has(Feature::StoredInvoices) || !self.is_invoiced() || self.after_sale.to_invoice.contains_key(&order)
        {
            return;
        }
        self.checks_passed = true;
        self.carry_invoice_over(order);
        // Lets `issue_invoices` tell what the command changed.
        let before = (self.after_sale_record(order).and_then(|record| record.contact), self.reversals(order).len());
        self.after_sale.to_invoice.insert(order, before);
    }

    #[cold]
    pub(crate) fn issue_invoices(&mut self) {
        for (order, (contact_before, first_new_reversal)) in core::mem::take(&mut self.after_sale.to_invoice) {
            self.credit_invoice(order, first_new_reversal);
            // If the command changed the customer, cancel any existing invoice and issue a new one.
            if let Some(customer) = self.after_sale_record(order).and_then(|record| record.contact)
                && Some(customer) != contact_before
                && self.contact(order).is_some_and(|it| self.contacts().is_new_customer(order, it))
            {
                let invoiced = Invoice::balance(self.invoices(order));
                self.issue_credit_note(order, InvoiceKind::Cancellation, invoiced);
                self.issue(order, self.new_invoice(order, customer));
            }
        }
    }

    /// Invoices the new order of an exchange to the old one's customer, if its contact has lost the invoice address.
    pub(crate) fn inherit_invoice(&mut self, old: OrderId, order: OrderId) {
        if self.contact(order).is_none_or(|it| it.tags.invoice_to == 0)
            && let Some(customer) = self.invoices(old).last().map(|it| it.customer)
        {
            self.issue(order, self.new_invoice(order, customer));
        }
    }

    /// Issues the credit notes that are missing after a backup's orders were merged into this sale.
    pub fn reconcile_invoices(&mut self) {
        for order in Vec::from_iter(self.orders.records().map(|(order, _)| order)) {
            self.credit_invoice(order, self.reversals(order).len());
        }
    }

    /// Credits what is invoiced but no longer paid. The reversals from the index `first` on say where the money went.
    fn credit_invoice(&mut self, order: OrderId, first: usize) {
        if self.invoices(order).is_empty() {
            return;
        }
        let amounts = Invoice::balance(self.invoices(order)).minus(&self.paid_amounts(order));
        // A return without a refund can still move money between tax rates, such as from a fee to a lost discount.
        if amounts.total() == 0 && amounts.by_rate().values().all(|it| it.tax == 0) {
            return;
        }
        let causes = self.reversals(order).get(first..).unwrap_or_default();
        let total = |part: fn(&Reversal) -> i64| sum(causes.iter().map(part));
        let reversal = Box::new(Reversal {
            reason: causes.first().map(|it| it.reason).unwrap_or_default(),
            to_provider: total(|it| it.to_provider),
            to_voucher: total(|it| it.to_voucher),
            by_partner: total(|it| it.by_partner),
            credit: total(|it| it.credit),
            disputed: total(|it| it.disputed),
            ..Reversal::default()
        });
        self.issue_credit_note(order, InvoiceKind::Credit { reversal }, amounts);
    }

    /// Issues a credit note with the customer and the date of service of the order's invoice, if there is one.
    fn issue_credit_note(&mut self, order: OrderId, kind: InvoiceKind, amounts: InvoiceAmounts) {
        if let Some(last) = self.invoices(order).last() {
            let (at_ms, status) = (self.now_ms, self.invoiced_order(order));
            let note = Invoice { kind, at_ms, amounts, status, ..*last };
            self.issue(order, note);
        }
    }

    pub(crate) fn new_invoice(&self, order: OrderId, customer: u32) -> Invoice {
        Invoice {
            kind: InvoiceKind::Invoice,
            at_ms: self.now_ms,
            customer,
            service_at_ms: self.calendar().service_at_ms(self.order_book().sections_of(order).into_iter()),
            amounts: self.paid_amounts(order),
            status: self.invoiced_order(order),
        }
    }

    fn invoiced_order(&self, order: OrderId) -> InvoicedOrder {
        let record = self.after_sale_record(order);
        let charges = || self.payment(order).into_iter().flat_map(|it| &it.charges);
        InvoicedOrder {
            is_cancelled: !self.is_paid(order),
            is_partly_returned: record.is_some_and(|record| !record.gone.is_empty()),
            is_disputed: self.is_disputed(order),
            returned: record.map_or(0, |record| record.returned),
            refund_due: sum(charges().map(Charge::owed)),
            refunded: sum(charges().map(Charge::refunded)),
            resale_profit: record.map_or(0, |record| record.profit),
        }
    }

    pub(crate) fn issue(&mut self, order: OrderId, document: Invoice) {
        if self.order_book().has_money_history(order) {
            // Store the amounts now: money retained at log level 2 is inferred from state that other orders can change.
            let money = self.money_of(order);
            self.edit_orders().put_money(order, money);
        }
        if let Some(record) = self.orders.get(order)
            && document.kind != InvoiceKind::CarriedOver
        {
            let number = self.invoices(order).len() as u32;
            let topic = OutboxTopic::Invoiced { number };
            let entry = OutboxEntry::new(self.level, self.now_ms, record.sold.index(), topic);
            // Append even without a destination, so that one added later can be rewound to this entry.
            self.after_sale.outbox.push(entry);
            if !entry.has_stable_id {
                self.after_sale.last_legacy_invoice_ms = Some(entry.at_ms);
            }
        }
        self.change_after_sale_record(order, |record| {
            record.invoices.reserve_exact(1);
            record.invoices.push(document);
        });
    }
}

impl<'a> OrderBook<'a> {
    pub(crate) fn invoices(self, order: OrderId) -> &'a [Invoice] {
        self.after_sale_record(order).map_or(&[], |record| &record.invoices)
    }
}

impl Contacts<'_> {
    /// Refuses a contact that would correct an invoice once too often.
    pub(crate) fn check_invoice_address(self, order: OrderId, contact: &Envelope) -> Result<(), Rejection> {
        let corrections = self.book.invoices(order).iter().filter(|it| it.kind == InvoiceKind::Cancellation);
        if corrections.count() >= CORRECTIONS_MAX && self.is_new_customer(order, contact) {
            return Err(Rejection::TooMuchToKeep { max: CORRECTIONS_MAX as u32 });
        }
        Ok(())
    }

    /// Returns whether `contact` differs from the last invoice's customer. A contact without an invoice address (a tag
    /// of 0) leaves that invoice in force.
    fn is_new_customer(self, order: OrderId, contact: &Envelope) -> bool {
        // Contacts are encrypted, so compare their `tags`, which are keyed hashes.
        let customer = |it: &Envelope| (it.tags.name, it.tags.invoice_to);
        let previous = self.vault.envelope(self.book.invoices(order).last().map(|it| it.customer));
        contact.tags.invoice_to != 0 && previous.is_none_or(|previous| customer(previous) != customer(contact))
    }
}

impl Calendar<'_> {
    /// Returns the start of the first time slot among the sections, or else of the event.
    pub(crate) fn service_at_ms(self, sections: impl Iterator<Item = u16>) -> Option<u64> {
        let slots = sections.filter_map(|section| self.timetable.slot(section));
        slots.map(|slot| slot.starts_ms).min().or(self.event_starts_ms())
    }
}

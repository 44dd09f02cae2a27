//! Invoices that were requested before `Feature::StoredInvoices`. They are reconstructed from the outbox.
//!
//! At log level 2, an entry with a new invoice address (`Addressed`) stood for an invoice, and a later `Returned` for a
//! credit note.

use onsale_core::ids::OrderId;
use onsale_core::price::prorate;

use crate::money::invoicing::issue::{IssuedInvoice, apportion, with_tax};
use crate::money::invoicing::{Invoice, InvoiceAmounts, InvoiceItem, InvoiceKind, TaxSubtotal};
use crate::orders::outbox::{OutboxEntry, OutboxTopic};
use crate::sale::Sale;
use crate::sale::after_sale::Reversal;

impl Sale {
    /// Stores the balance of an order's level-2 invoice, so that credit notes can refer to it.
    pub(crate) fn carry_invoice_over(&mut self, order: OrderId) {
        if self.invoices(order).is_empty()
            && let Some(invoice) = self.level_2_remainder(order)
        {
            self.issue(order, invoice);
        }
    }

    /// Returns the balance of an order's level-2 invoice after all level-2 returns, if it had an invoice.
    fn level_2_remainder(&self, order: OrderId) -> Option<Invoice> {
        if let Some(first) = self.invoices(order).first() {
            return (first.kind == InvoiceKind::CarriedOver).then(|| first.clone());
        }
        let customer = self.after_sale_record(order)?.contact.filter(|_| self.is_invoiced())?;
        // The contact's invoice address may have been erased since, so also look for a request in the outbox.
        let contact = self.contact(order);
        let is_invoiced =
            contact.is_some_and(|it| it.tags.invoice_to != 0) || self.level_2_entries(order).next().is_some();
        is_invoiced.then(|| Invoice { kind: InvoiceKind::CarriedOver, ..self.new_invoice(order, customer) })
    }

    /// Returns an order's first request for an invoice, and the requests and returns after it, with their indexes.
    fn level_2_entries(&self, order: OrderId) -> impl Iterator<Item = (u32, OutboxTopic)> {
        let record = self.orders.get(order);
        let number = record.map_or(u32::MAX, |record| record.sold.index());
        let entries = &self.after_sale.level_2_invoicing;
        entries
            .range((number, 0)..=(number, u32::MAX))
            .filter_map(move |(_, index)| Some((*index, self.outbox_entry(*index)?.topic)))
            .skip_while(|(_, topic)| !matches!(topic, OutboxTopic::Addressed { .. }))
    }

    /// Reconstructs the invoice or credit note that the outbox entry at `index` stood for.
    pub(crate) fn level_2_document(&self, index: u32, entry: OutboxEntry) -> Option<IssuedInvoice> {
        let order = self.nth_order(entry.subject).filter(|_| entry.topic.is_level_2_invoicing())?;
        let is_first = self.level_2_entries(order).position(|(at, _)| at == index)? == 0;
        let remainder = self.level_2_remainder(order)?;
        let credited = |topic| self.level_2_credit(order, &remainder.amounts, topic);
        // Add the later returns back, to get the balance as of this entry.
        let later = self.level_2_entries(order).filter(|(at, _)| *at > index);
        let later = Vec::from_iter(later.map(|(_, topic)| credited(topic)));
        let balance = InvoiceAmounts::sum(later.iter().chain([&remainder.amounts]).map(|it| (1, it)));
        // The first entry is the invoice, and later returns are credit notes. A later change of address would need both
        // documents, but has only one entry, so `credited` gives it no amounts.
        let amounts = if is_first { balance.clone() } else { credited(entry.topic) };
        let kind = match entry.topic {
            OutboxTopic::Returned { .. } if amounts.total() == 0 => return None,
            OutboxTopic::Returned { credit, .. } => {
                InvoiceKind::Credit { reversal: Box::new(Reversal { credit, ..Reversal::default() }) }
            }
            _ => InvoiceKind::Invoice,
        };
        Some(IssuedInvoice {
            order,
            // The invoice is the order's document 0, and every later entry refers to it.
            number: is_first.then_some(0),
            refers_to: (!is_first).then_some(0),
            document: Invoice { kind, at_ms: entry.at_ms, amounts, ..remainder },
            balance,
        })
    }

    /// Divides a return among the tax rates, in proportion to the order's remaining tickets. If none remain, it uses
    /// the order's last listed price instead.
    fn level_2_credit(&self, order: OrderId, remainder: &InvoiceAmounts, topic: OutboxTopic) -> InvoiceAmounts {
        let mut amounts = InvoiceAmounts { is_net: remainder.is_net, lines: Vec::new() };
        let OutboxTopic::Returned { amount, credit } = topic else {
            return amounts;
        };
        let mut items = remainder.lines.iter().map(|line| line.item);
        let rates = if items.any(|item| matches!(item, InvoiceItem::Ticket { .. })) {
            remainder.by_rate()
        } else {
            let total = self.listed_price_of_order(order).map_or(0, |it| it.price.total);
            self.itemise(order, total).unwrap_or_default().by_rate()
        };
        let weights = rates.into_iter().map(|(rate_ppm, it)| (rate_ppm, it.gross));
        for (rate_ppm, gross) in apportion(amount.saturating_add(credit), weights) {
            let subtotal = TaxSubtotal { gross, tax: prorate(gross, rate_ppm.into(), with_tax(rate_ppm)) };
            amounts.push(InvoiceItem::Unitemised, rate_ppm, subtotal);
        }
        amounts
    }
}

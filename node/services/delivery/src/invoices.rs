//! Writes the webhook payloads of invoices and credit notes from the documents that the sale has stored.

use std::sync::Arc;

use onsale_api::privacy::{Billing, Person};
use onsale_api::text::id_text;
use onsale_core::ids::{PartnerId, SeatRef};
use onsale_core::price::List;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::money::invoicing::issue::IssuedInvoice;
use onsale_domain::money::invoicing::{Document, InvoiceItem, InvoiceKind, InvoiceLine, Issuer};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::sale::after_sale::Reversal;
use onsale_engine::performance::Performance;
use onsale_engine::privacy::Decryptor;
use onsale_engine::seat_names::ticket_seat_name;
use onsale_proto::channel::v1::SeatMap;
use onsale_tickets::TicketId;
use serde_json::{Value, json};

use crate::context::RenderContext;
use crate::order_details::WholeOrder;
use crate::reversals;

/// One invoice or credit note, taken from the sale in one read.
pub struct InvoiceDraft {
    issued: IssuedInvoice,
    /// The document's position in the outbox, from 1.
    sequence: u32,
    order_number: u32,
    /// `None` if it was erased.
    customer: Option<Arc<Envelope>>,
    stored: WholeOrder,
    is_test: bool,
    /// The order's numbered documents, and among them this one and the one that it refers to.
    all_filed: Vec<Arc<Document>>,
    filed: Option<Arc<Document>>,
    filed_reference: Option<Arc<Document>>,
}

/// Describes an event to a printer or an invoicing service. Times have the venue's offset.
pub(crate) fn event_json(performance: &Performance, language: &str) -> Value {
    let local = |at_ms: i64| performance.zone.local(at_ms).to_string();
    json!({
        "name": performance.title(language),
        "starts_at": performance.starts_at_ms.map(local),
        "ends_at": performance.ends_at_ms.map(local),
        "time_zone": performance.zone.name(),
        "venue": performance.venue,
        "address": performance.address,
    })
}

impl InvoiceDraft {
    /// Returns `None` if this outbox entry is not an invoice or credit note, or belongs to a partner other than `only`.
    pub fn read(sale: &Sale, number: u32, only: Option<PartnerId>) -> Option<InvoiceDraft> {
        let issued = sale.invoice_in_outbox(number)?;
        let stored =
            WholeOrder::of(sale, issued.order).filter(|it| only.is_none_or(|only| only == it.order.partner))?;
        let customer = sale.vault().envelope(Some(issued.document.customer));
        let all_filed = sale.filed_invoices(issued.order);
        let filed = |index: Option<usize>| sale.filed_as(issued.order, index?, all_filed).cloned();
        Some(InvoiceDraft {
            filed: filed(issued.number),
            filed_reference: filed(issued.refers_to),
            all_filed: all_filed.to_vec(),
            sequence: number + 1,
            order_number: sale.outbox_entry(number)?.subject,
            customer: customer.cloned(),
            is_test: sale.rules().test_mode,
            issued,
            stored,
        })
    }

    /// Decrypts the customer, who may differ from the order's current contact.
    pub fn decrypt(&mut self, decryptor: &Decryptor) -> Result<Person, Rejection> {
        self.stored.decrypt_holders(decryptor)?;
        decryptor.decrypt(self.customer.as_ref())
    }

    pub fn kind(&self) -> &'static str {
        if self.issued.document.is_credit_note() { "invoice.credited" } else { "invoice.requested" }
    }

    pub fn data(&self, to: &Person, context: &RenderContext) -> Value {
        let document = &self.issued.document;
        let mut data = self.stored.with_reference(self.order_json(&context.map));
        match &document.kind {
            InvoiceKind::Credit { reversal } if self.issued.number.is_none() => {
                // A credit note without a number was stored by an earlier release, which did not record where a refund
                // went or why.
                data["credit"] = reversal.credit.into();
            }
            InvoiceKind::Credit { reversal } => reversals::describe(&mut data, reversal),
            InvoiceKind::Cancellation => {
                reversals::describe(&mut data, &Reversal::default());
                data["reason"] = "correction".into();
            }
            InvoiceKind::Invoice | InvoiceKind::CarriedOver => {}
        }
        if let Some(credit) = data["credit"].as_i64() {
            data["amount"] = (document.amounts.total() - credit).into();
        }
        data["event_id"] = context.event_id.0.into();
        data["event"] = event_json(&context.performance, &to.language);
        let (name, address, vat_number) = match self.filed.as_ref().map(|it| &it.heading.seller) {
            Some(seller) => (&seller.name, &seller.address, &seller.vat_number),
            None => (&context.profile.name, &context.profile.address, &context.profile.vat_number),
        };
        data["seller"] = json!({ "name": name, "address": address, "vat_number": vat_number });
        data["name"] = json!(to.name);
        data["to"] = json!(to.invoice_to);
        data["vat_number"] = json!(to.vat_number);
        if !to.billing.is_empty() {
            let Billing { company, street, postcode, city, country, reference } = &to.billing;
            data["billing"] = json!({
                "company": company,
                "street": street,
                "postcode": postcode,
                "city": city,
                "country": country,
                "reference": reference,
            });
        }
        data["is_erased"] = self.customer.is_none().into();
        data["document"] = self.document_json(context);
        data
    }

    fn document_json(&self, context: &RenderContext) -> Value {
        let IssuedInvoice { order, number, refers_to, document, .. } = &self.issued;
        // The ID includes the event, because the parts of a season ticket share their order ID.
        let id = |number: usize| format!("{}-{}-{}", context.event_id, id_text(order.0), number + 1);
        let (zone, amounts) = (&context.performance.zone, &document.amounts);
        let taxes = amounts.by_rate().into_iter().map(
            |(rate_ppm, it)| json!({ "tax_ppm": rate_ppm, "net": it.gross - it.tax, "tax": it.tax, "total": it.gross }),
        );
        let is_refund = matches!(document.kind, InvoiceKind::Credit { .. });
        let lines = amounts.lines.iter().filter_map(|line| {
            let (kind, description) = self.describe(line, is_refund, &context.map)?;
            Some(json!({
                "kind": kind,
                "description": description,
                "quantity": line.quantity,
                "amount": line.amount,
                "tax_ppm": line.rate_ppm,
            }))
        });
        let mut json = json!({
            // A document without a number uses its outbox position to make its ID unique.
            "id": number.map_or_else(|| format!("{}.{}", id(0), self.sequence), id),
            "kind": if document.is_credit_note() { "credit_note" } else { "invoice" },
            "refers_to": refers_to.map(id),
            "is_test": self.is_test,
            "issued_at": zone.local(document.at_ms as i64).to_string(),
            "service": "admission",
            "service_at": document.service_at_ms.map(|at_ms| zone.local(at_ms as i64).to_string()),
            "net": amounts.total() - amounts.tax(),
            "tax": amounts.tax(),
            "total": amounts.total(),
            "taxes": taxes.collect::<Value>(),
            "lines_include_tax": !amounts.is_net,
            "lines": lines.collect::<Value>(),
        });
        if let Some(filed) = &self.filed {
            json["id"] = json!(filed.id);
            json["number"] = json!(filed.number);
            json["refers_to"] = json!(self.filed_reference.as_ref().map(|it| &it.id));
            json["refers_to_number"] = json!(filed.previous_invoice(&self.all_filed).map(|it| &it.number));
            json["is_receipt"] = json!(filed.heading.is_receipt);
            json["is_issued_by_service"] = json!(filed.issuer() == Issuer::Service);
            json["zero_rate_reason"] = json!(filed.heading.zero_rate_reason);
        }
        json
    }

    /// Writes the fields that all order webhooks have, for the order as it was after this document.
    fn order_json(&self, map: &SeatMap) -> Value {
        let (order, balance) = (&self.stored.order, &self.issued.balance);
        let status = self.issued.document.status;
        let (mut tickets, mut fees) = (Vec::new(), Vec::new());
        for line in &balance.lines {
            if let Some(ticket) = self.ticket_json(line, map) {
                tickets.push(ticket);
            } else if let Some((_, name)) = self.describe(line, false, map) {
                fees.push(json!({ "name": name, "amount": line.amount }));
            }
        }
        let receipts = self.stored.after_sale.receipts.iter();
        let receipts = receipts.map(|(name, text)| json!({ "destination": name, "text": text }));
        json!({
            "order_id": id_text(order.id.0),
            "partner_id": order.partner.0,
            "payment_reference": String::from_utf8_lossy(order.payment.as_bytes()),
            "state": match (status.is_cancelled, status.is_partly_returned) {
                (true, _) => "cancelled",
                (false, true) => "partly returned",
                (false, false) => "paid",
            },
            "currency": self.price_list().map_or("", |list| &list.currency),
            "total": balance.total(),
            "tax": balance.tax(),
            "tickets": tickets,
            "fees": fees,
            "returned": status.returned,
            "refund_due": status.refund_due,
            "refunded": status.refunded,
            "resale_profit": status.resale_profit,
            "is_disputed": status.is_disputed,
            "receipts": receipts.collect::<Value>(),
        })
    }

    fn ticket_json(&self, line: &InvoiceLine, map: &SeatMap) -> Option<Value> {
        let InvoiceItem::Ticket { place, kind, section, seat, last_section } = line.item else {
            return None;
        };
        // `place` is the ticket's index in the order. The ticket may have been returned since the document was issued,
        // and then has no current holder or scans.
        let current = self.stored.tickets.iter().find(|it| it.ticket.number.place == place).map(|it| &it.listed);
        Some(json!({
            "number": TicketId::short(TicketNumber { order: self.order_number, place }),
            "ticket_type": self.type_id(kind).unwrap_or_default(),
            "place": ticket_seat_name(map, SeatRef { section, seat }, last_section),
            "price": kind.map(|_| line.amount),
            "tax_ppm": kind.map(|_| line.rate_ppm),
            "holder": current.map_or("", |it| &it.holder),
            "is_blocked": current.is_some_and(|it| it.is_blocked),
            "entries": current.map_or(0, |it| it.scans.iter().filter(|scan| !scan.exit).count()),
        }))
    }

    /// Returns the kind and the description of an item. Tax has no line in a payload.
    fn describe(&self, line: &InvoiceLine, is_refund: bool, map: &SeatMap) -> Option<(&'static str, String)> {
        Some(match line.item {
            InvoiceItem::Ticket { kind, section, seat, last_section, .. } => {
                let place = ticket_seat_name(map, SeatRef { section, seat }, last_section);
                let kind = self.type_id(kind).map(|id| format!(" ({id})")).unwrap_or_default();
                ("ticket", format!("Ticket{kind}, {place}"))
            }
            InvoiceItem::Fee { index } => {
                let fee = self.price_list().and_then(|it| it.fees.get(usize::from(index)));
                ("fee", fee.map_or("Fee", |fee| &fee.name).to_owned())
            }
            InvoiceItem::Retained if is_refund && line.amount > 0 => ("retained", "Refund".into()),
            InvoiceItem::Retained if !is_refund && line.amount < 0 => ("retained", "Earlier refund".into()),
            InvoiceItem::Retained => ("retained", "Amount not refunded".into()),
            InvoiceItem::ResalePremium => ("resale_premium", "Resale premium".into()),
            InvoiceItem::Unitemised => ("other", "Tickets and fees".into()),
            InvoiceItem::Tax => return None,
        })
    }

    fn price_list(&self) -> Option<&List> {
        self.stored.priced.as_ref().map(|priced| &priced.price_list.list)
    }

    fn type_id(&self, kind: Option<u16>) -> Option<&str> {
        Some(&self.price_list()?.types.get(usize::from(kind?))?.id)
    }
}

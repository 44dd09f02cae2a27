//! Writes invoices and credit notes for `GetInvoices` and `GetOrderDetails`.
//!
//! An event *issues* an invoice, and the organiser's actor then *files* it as a `Document` with a number.

use std::sync::Arc;

use onsale_api::privacy::{Billing, Person};
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::price::List;
use onsale_domain::Sale;
use onsale_domain::money::invoicing::archive::History;
use onsale_domain::money::invoicing::{
    Days, Document, InvoiceAmounts, InvoiceItem, InvoiceLine, Issuer, SoldKind, Source,
};
use onsale_engine::customers::Customers;
use onsale_engine::invoices::document_id;
use onsale_engine::privacy::Decryptor;
use onsale_proto::channel::v1 as pb;
use tonic::Status;

use crate::{Port, status};

/// Answers for an order that the caller may read.
pub(crate) async fn get(
    port: &Port,
    request: &pb::GetInvoicesRequest,
    order: OrderId,
) -> Result<pb::GetInvoicesResponse, Status> {
    let partners = port.partners()?;
    let customers = Customers::of(&*partners.router).ok_or_else(status::no_leader)?;
    let found = customers.invoices_of(SaleId(request.event_id), vec![order], request.replaces_receipt).await;
    let mut response = pb::GetInvoicesResponse::default();
    let Some((actor, records)) = found.map_err(status::unavailable)?.pop() else {
        return Ok(response);
    };
    let decryptor = Decryptor::unmasked(partners.router.master_file(), actor);
    // Show a customer only while the event knows them, which an erasure ends. A correction before payment also
    // ends that, so the documents before the last known advance invoice show theirs too.
    let last_advance =
        records.iter().rposition(|(it, is_known)| *is_known && matches!(it.document.source, Source::Advance { .. }));
    let documents = Vec::from_iter(records.iter().map(|(it, _)| Arc::clone(&it.document)));
    for (index, (record, is_known)) in records.into_iter().enumerate() {
        let mut invoice = filed_message(&record.document, &documents, None);
        if (is_known || Some(index) < last_advance) && record.customer.is_some() {
            let person = decryptor.decrypt(record.customer.as_ref()).map_err(status::refused)?;
            invoice.customer = Some(customer(person.clone()));
            invoice.has_xml = record.document.is_structured();
            if request.xml_of as usize == index + 1 {
                response.xml = partners.config.notifier.invoice_xml(&record, &person).unwrap_or_default().into();
            }
            if request.pdf_of as usize == index + 1 {
                let notifier = partners.config.notifier.clone();
                let pdf = tokio::task::spawn_blocking(move || notifier.print_invoice(&record, &person));
                response.pdf = pdf.await.ok().flatten().ok_or_else(status::no_leader)?.into();
            }
        }
        response.invoices.push(invoice);
    }
    Ok(response)
}

pub(crate) fn customer(person: Person) -> pb::Contact {
    pb::Contact {
        name: person.name,
        invoice_to: person.invoice_to,
        billing: billing(person.billing),
        vat_number: person.vat_number,
        ..Default::default()
    }
}

pub(crate) fn billing(parts: Billing) -> Option<pb::BillingAddress> {
    let is_known = !parts.is_empty();
    let Billing { company, street, postcode, city, country, reference } = parts;
    is_known.then_some(pb::BillingAddress { company, street, postcode, city, country, reference })
}

fn days_message(Days { first, last }: Days) -> pb::InvoiceDays {
    pb::InvoiceDays { first, last }
}

/// Returns one message for each element of `Sale::invoices`. One that is not filed yet has the ID that it will get.
pub(crate) fn issued(sale: &Sale, event_id: SaleId, order: OrderId, history: Option<History>) -> Vec<pb::Invoice> {
    let (documents, priced) = (sale.filed_invoices(order), sale.price_of_order(order));
    let list = priced.as_ref().map(|priced| &priced.price_list.list);
    let drafts = sale.invoice_drafts(order, documents, false);
    let mut messages = Vec::<pb::Invoice>::new();
    for (index, invoice) in sale.invoices(order).iter().enumerate() {
        let mut message = if let Some(document) = sale.filed_as(order, index, documents) {
            filed_message(document, documents, list)
        } else {
            let source = Source::Issued { index: index as u32, at_ms: invoice.at_ms };
            let draft = (documents.len()..).zip(&drafts).find(|(_, it)| it.source == source);
            let id = draft.map(|(earlier, it)| document_id(event_id, order, earlier, it, history.unwrap_or_default()));
            pb::Invoice {
                id: id.unwrap_or_default(),
                is_credit_note: invoice.is_credit_note(),
                issued_at_ms: invoice.at_ms,
                service_at_ms: invoice.service_at_ms.unwrap_or(0),
                ..amounts_message(&invoice.amounts, list, None)
            }
        };
        let previous = messages.iter().rfind(|it| !it.is_credit_note);
        message.refers_to = previous.map(|it| it.id.clone()).unwrap_or_default();
        messages.push(message);
    }
    messages
}

fn filed_message(document: &Document, all: &[Arc<Document>], list: Option<&List>) -> pb::Invoice {
    let (heading, previous) = (document.heading.clone(), document.previous_invoice(all));
    pb::Invoice {
        id: document.id.clone(),
        number: document.number.clone(),
        refers_to: previous.map(|it| it.id.clone()).unwrap_or_default(),
        refers_to_number: previous.map(|it| it.number.clone()).unwrap_or_default(),
        is_credit_note: document.is_credit_note,
        is_receipt: !document.is_tax_document(),
        has_particulars: document.particulars.is_some(),
        is_issued_by_service: document.issuer() == Issuer::Service,
        days: document.days().map(days_message),
        is_advance: matches!(document.source, Source::Advance { .. }),
        issued_at_ms: document.issued_at_ms,
        service_at_ms: document.service_at_ms.unwrap_or(0),
        heading: Some(pb::InvoiceHeading {
            seller_name: heading.seller.name,
            seller_address: heading.seller.address,
            seller_vat_number: heading.seller.vat_number,
            event_name: heading.event_name,
            time_zone: heading.time_zone,
            currency: heading.currency,
            decimals: heading.decimals.into(),
            zero_rate_reason: heading.zero_rate_reason,
            is_test: heading.is_test,
        }),
        ..amounts_message(&document.amounts, list, Some(document))
    }
}

fn amounts_message(amounts: &InvoiceAmounts, list: Option<&List>, document: Option<&Document>) -> pb::Invoice {
    let taxes = amounts.by_rate().into_iter().map(|(tax_ppm, it)| pb::InvoiceTax {
        tax_ppm,
        net: it.gross - it.tax,
        tax: it.tax,
    });
    let lines = document.map_or_else(|| amounts.lines.clone(), Document::shown_lines);
    pb::Invoice {
        lines: lines.iter().filter_map(|it| invoice_line(it, list, document)).collect(),
        lines_include_tax: !amounts.is_net,
        taxes: taxes.collect(),
        total: amounts.total(),
        ..Default::default()
    }
}

fn invoice_line(line: &InvoiceLine, list: Option<&List>, document: Option<&Document>) -> Option<pb::InvoiceLine> {
    let (kind, name) = match line.item {
        InvoiceItem::Ticket { kind, .. } => ("ticket", list.and_then(|it| Some(&it.types.get(usize::from(kind?))?.id))),
        InvoiceItem::Fee { index } => ("fee", list.and_then(|it| Some(&it.fees.get(usize::from(index))?.name))),
        InvoiceItem::Retained => ("retained", None),
        InvoiceItem::ResalePremium => ("resale_premium", None),
        InvoiceItem::Unitemised => ("other", None),
        InvoiceItem::Tax => return None,
    };
    let sold = document.and_then(|it| it.sold(line.item));
    let product = sold.map_or("", |it| match it.kind {
        SoldKind::Ticket => "ticket",
        SoldKind::Membership => "membership",
        SoldKind::GiftCard => "gift_card",
        SoldKind::Goods => "goods",
    });
    Some(pb::InvoiceLine {
        product: product.into(),
        discount: sold.map_or(0, |it| it.discount),
        days: sold.and_then(|it| it.days).map(days_message),
        is_reduction: document.is_some_and(|it| it.is_reduction(line)),
        kind: kind.into(),
        name: name.cloned().unwrap_or_default(),
        description: document.and_then(|it| it.labels.get(&line.item).cloned()).unwrap_or_default(),
        quantity: line.quantity,
        amount: line.amount,
        tax_ppm: line.rate_ppm,
    })
}

//! Finds the invoices and credit notes that go with an email about an order from Onsale's own shop, its box office or
//! an organiser's agent. Other partners may issue their own, and so may an invoicing service.

use std::time::Duration;

use onsale_api::ledger::HOUSE_BOX_OFFICE_NAME;
use onsale_api::privacy::Person;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_domain::money::invoicing::archive::Record;
use onsale_domain::money::invoicing::{Issuer, Source};
use onsale_domain::orders::till::HOUSE_BOX_OFFICE;
use onsale_engine::customers::Customers;
use onsale_engine::invoices::InvoicingServices;
use onsale_engine::notifier::Notifications as _;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::{ClusterRouter, Router as _};
use onsale_engine::shops::is_own_shop;
use onsale_post::{Attachment, EmailSection};
use tokio::time::{Instant, timeout_at};

use super::Dispatcher;
use crate::context::Resources;
use crate::messages::Draft;

/// Tickets do not wait longer for an invoice, which is on the order's page too.
const TIMEOUT: Duration = Duration::from_secs(3);
/// How much older than the email's outbox entry a document may be, for example in another event of a basket.
const MARGIN_MS: u64 = 60_000;

impl InvoicingServices for Dispatcher {
    fn issues_invoices(&self, organiser: &str, listed: &[String], partner: PartnerId) -> bool {
        let map = self.router.upgrade().and_then(|router| router.map());
        let services = listed.iter().filter(|name| self.numbers_invoices(name));
        services.filter_map(|name| self.destinations.get(name)).any(|it| {
            // A service whose partner is unknown receives nothing.
            let only = map.as_ref().and_then(|map| super::partner_of(map, &it.config).ok());
            super::serves(&it.config, organiser) && only.is_some_and(|only| only.is_none_or(|only| only == partner))
        })
    }
}

/// Leaves out a document whose customer the event no longer knows (`is_known`), as after an erasure.
pub async fn find(router: &ClusterRouter, event: SaleId, draft: &Draft) -> Option<Vec<(Record, Person)>> {
    let (order, partner, at_ms) = draft.billed_order()?;
    let is_ours = is_own_shop(router.cluster(), partner)
        || router.map().is_some_and(|map| {
            // A partner from an earlier release may have the box office's ID.
            let is_named = map.partners.get(&partner.0).is_some_and(|it| it.name == HOUSE_BOX_OFFICE_NAME);
            (partner == HOUSE_BOX_OFFICE && is_named) || map.sellers.owner(partner.0).is_some()
        });
    let customers = Customers::of(router).filter(|_| is_ours)?;
    let mut events = vec![event];
    if let Some(basket) = &draft.basket {
        events.extend(basket.others().map(|part| part.event));
    }
    let (deadline, mut found) = (Instant::now() + TIMEOUT, Vec::new());
    for event in events {
        let read = timeout_at(deadline, customers.invoices_of(event, vec![order], false));
        for (actor, records) in read.await.ok()?.ok()? {
            let decryptor = Decryptor::unmasked(router.master_file(), actor);
            let sources = Vec::from_iter(records.iter().map(|(it, is_known)| (it.document.source, *is_known)));
            for (index, (record, is_known)) in records.into_iter().enumerate() {
                let is_readable = is_known || (record.customer.is_some() && starts_with_correction(&sources[index..]));
                let is_sent_by_service = record.document.issuer() == Issuer::Service;
                if is_readable && !is_sent_by_service && record.document.issued_at_ms + MARGIN_MS >= at_ms {
                    let customer = decryptor.decrypt(record.customer.as_ref()).ok()?;
                    found.push((record, customer));
                }
            }
        }
    }
    Some(found)
}

/// Returns whether the first document credits an advance invoice that was then corrected. The event no longer knows its
/// customer, but knows a later one, so there was no erasure.
fn starts_with_correction(documents: &[(Source, bool)]) -> bool {
    matches!(documents.first(), Some((Source::Void, _)))
        && documents.iter().any(|it| matches!(it, (Source::Advance { .. }, true)))
}

/// Draws the PDF, which blocks. A company also gets the XML.
pub fn attach(resources: &Resources, (record, customer): &(Record, Person)) -> EmailSection {
    let file = Attachment {
        name: format!("{}.pdf", record.document.number),
        content_type: "application/pdf".into(),
        bytes: resources.print_invoice(record, customer).into(),
    };
    let is_company = !customer.billing.company.is_empty() || !customer.vat_number.is_empty();
    let xml = if is_company { resources.invoice_xml(record, customer) } else { None };
    let xml = xml.map(|bytes| Attachment {
        name: format!("{}.xml", record.document.number),
        content_type: "application/xml".into(),
        bytes: bytes.into(),
    });
    EmailSection { attachments: [file].into_iter().chain(xml).collect(), ..EmailSection::default() }
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::HoldId;

    use super::{Source, starts_with_correction};

    #[test]
    fn corrected_advance_invoice_brings_its_credit_note_unless_erased() {
        let advance = Source::Advance { hold: HoldId(1) };
        for is_known in [true, false] {
            let documents = [(advance, false), (Source::Void, false), (advance, is_known)];
            assert!(!starts_with_correction(&documents));
            assert_eq!(starts_with_correction(&documents[1..]), is_known);
        }
    }
}

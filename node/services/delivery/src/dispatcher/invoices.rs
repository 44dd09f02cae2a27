//! Finds the invoices and credit notes that go with an email of Onsale's own shop. Other partners may issue their own.

use std::time::Duration;

use onsale_api::privacy::Person;
use onsale_core::ids::SaleId;
use onsale_domain::money::invoicing::Source;
use onsale_domain::money::invoicing::archive::Record;
use onsale_engine::customers::Customers;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::{ClusterRouter, Router as _};
use onsale_engine::shops::is_own_shop;
use onsale_post::{Attachment, EmailSection};
use tokio::time::{Instant, timeout_at};

use crate::context::Resources;
use crate::messages::Draft;

/// Tickets do not wait longer for an invoice, which is on the order's page too.
const TIMEOUT: Duration = Duration::from_secs(3);
/// How much older than the email's outbox entry a document may be, for example in another event of a basket.
const MARGIN_MS: u64 = 60_000;

/// Leaves out a document whose customer the event no longer knows (`is_known`), as after an erasure.
pub async fn find(router: &ClusterRouter, event: SaleId, draft: &Draft) -> Option<Vec<(Record, Person)>> {
    let (order, partner, at_ms) = draft.billed_order()?;
    let customers = Customers::of(router).filter(|_| is_own_shop(router.cluster(), partner))?;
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
                if is_readable && record.document.issued_at_ms + MARGIN_MS >= at_ms {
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

/// Draws the PDF, which blocks.
pub fn attach(resources: &Resources, (record, customer): &(Record, Person)) -> EmailSection {
    let file = Attachment {
        name: format!("{}.pdf", record.document.number),
        content_type: "application/pdf".into(),
        bytes: resources.print_invoice(record, customer).into(),
    };
    EmailSection { attachments: vec![file], ..EmailSection::default() }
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

//! Finds the invoices and credit notes that go with an email of Onsale's own shop. Other partners may issue their own.

use std::time::Duration;

use domain::ids::SaleId;
use domain::organiser::invoices::Record;
use onsale_api::privacy::Person;
use onsale_engine::customers::Customers;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::{ClusterRouter, Router as _};
use onsale_engine::shops::is_own_shop;
use post::{Attachment, EmailSection};
use tokio::time::{Instant, timeout_at};

use crate::notifications::messages::{Draft, Resources};

/// Tickets do not wait longer for an invoice, which is on the order's page too.
const TIMEOUT: Duration = Duration::from_secs(3);
/// A document may precede its email's cause by this much, such as in another event of a basket.
const MARGIN_MS: u64 = 60_000;

pub async fn find(
    router: &ClusterRouter,
    event: SaleId,
    draft: &Draft,
) -> Option<Vec<(Record, Person)>> {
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
            let decryptor = Decryptor::unmasked(router.master_file(), actor.0);
            for (record, is_known) in records {
                if is_known && record.document.issued_at_ms + MARGIN_MS >= at_ms {
                    let customer = decryptor.decrypt(record.customer.as_ref()).ok()?;
                    found.push((record, customer));
                }
            }
        }
    }
    Some(found)
}

/// Draws the PDF, which blocks.
pub fn attach(resources: &Resources, (record, customer): &(Record, Person)) -> EmailSection {
    let file = Attachment {
        name: format!("{}.pdf", record.document.number),
        content_type: "application/pdf".into(),
        bytes: resources.print_invoice(record, customer).into(),
    };
    EmailSection {
        attachments: vec![file],
        ..EmailSection::default()
    }
}

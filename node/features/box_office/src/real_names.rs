//! Checks a ticket holder's identity document at a gate. The gate learns only whether the number matches, and never
//! sees the stored number.

use std::sync::Arc;

use onsale_api::call::{Answer, Refusal};
use onsale_api::privacy::Field;
use onsale_api::problem::Problem;
use onsale_api::requests::Redeem;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::orders::vault::Envelope;
use onsale_engine::routing::Router as _;
use onsale_tickets::{DocumentError, TicketId, Verdict};

use crate::BoxOfficeAdmin;

/// The stored holder of a scanned ticket.
pub(crate) struct HolderRecord {
    /// The holder's entry number in the vault, and their encrypted details.
    holder: Option<(u32, Arc<Envelope>)>,
    /// Whether the event requires an identity document at the gate.
    real_names: bool,
}

impl HolderRecord {
    pub fn read(sale: &Sale, verdict: &Verdict) -> HolderRecord {
        let holder = || {
            let ticket = verdict.ticket.parse::<TicketId>().ok()?.number;
            Some((sale.ticket_record(ticket)?.holder?, Arc::clone(sale.holder(ticket)?)))
        };
        HolderRecord {
            holder: (sale.vault().live_count() > 0).then(holder).flatten(),
            real_names: sale.vault().terms().real_names,
        }
    }
}

impl BoxOfficeAdmin {
    /// Adds the holder's name to a verdict, and refuses an entry whose document is missing or wrong.
    pub(crate) async fn check_holder(
        &self,
        event_id: SaleId,
        request: &Redeem,
        record: HolderRecord,
        mut verdict: Verdict,
    ) -> Answer<Verdict> {
        let envelope = record.holder.as_ref().map(|(_, envelope)| envelope);
        verdict.holder = self.node.decryptor(event_id).decrypt(envelope).map_err(Problem::rejected)?.name;
        // Only an otherwise valid entry is checked, and only if a document is required or was presented.
        if !verdict.passes || request.exit || !(record.real_names || request.document.is_some()) {
            return Ok(verdict);
        }
        // A tag is a keyed hash of a field, or 0 if the field is empty.
        let Some((number, stored)) = record.holder.filter(|(_, it)| it.tags.document != 0) else {
            return Ok(verdict.refuse_document(DocumentError::Unknown));
        };
        let Some(document) = &request.document else {
            return Ok(verdict.refuse_document(DocumentError::Needed));
        };
        let master = self.node.router().master_file().open().map_err(Problem::rejected)?;
        let holder = master.decrypt_person(event_id, &stored).map_err(Problem::rejected)?;
        let is_match = master.tag(event_id, Field::Document, document) == stored.tags.document
            || onsale_units::text::fold(document) == onsale_units::text::fold(&holder.document);
        // The sale counts mismatches and locks the holder after too many, so the number cannot be guessed.
        let check = Service::RecordCheck { envelope: number, is_match };
        let locked = Problem::rejected(Rejection::TooManyGuesses { until_ms: 0 }).reason;
        match self.node.run_service(event_id, IdempotencyKey::NONE, check).await {
            Ok(_) if is_match => Ok(verdict),
            Ok(_) => Ok(verdict.refuse_document(DocumentError::Differs)),
            Err(Refusal::Problem(problem)) if problem.reason == locked => {
                let wait = self.node.query(event_id, move |sale, now_ms| {
                    let until_ms = sale.vault().get(number).map_or(0, |entry| entry.locked_until_ms());
                    until_ms.saturating_sub(now_ms).div_ceil(1_000)
                });
                Ok(verdict.refuse_document(DocumentError::Locked { wait_s: wait.await? }))
            }
            Err(error) => Err(error),
        }
    }
}

//! Stores the reasons that staff give for refunds and exchanges. A reason can name a person, so it is encrypted like
//! contact details.

use std::sync::Arc;

use onsale_admin::LocalNode;
use onsale_admin::commands::{OPERATOR, retry_with_same_key, step};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::money::after_sale::SetReversalNote;
use onsale_api::privacy::Person;
use onsale_api::requests::{self, Note};
use onsale_api::responses::Applied;
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_domain::command::Service;
use onsale_domain::orders::vault::Envelope;

use crate::MoneyAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::set_reversal_note);
}

/// Returns `None` for an empty note.
pub async fn encrypt(node: &LocalNode, event_id: SaleId, note: &str) -> Answer<Option<Arc<Envelope>>> {
    let person = Person { note: note.trim().into(), ..Person::default() };
    if person.note.is_empty() {
        return Ok(None);
    }
    node.encrypt_person(event_id, OPERATOR, &person).await.map(Some)
}

impl MoneyAdmin {
    /// Replaces or removes the note of the order's refund at `index`, and has every node purge the old text from disk.
    async fn set_reversal_note(
        &self,
        call: &Call,
        SetReversalNote { event_id, order_id: order, index, body: Note { note } }: SetReversalNote,
    ) -> Answer<Applied> {
        let node = &*self.node;
        requests::validate_text("note", &note)?;
        let note = encrypt(node, event_id, &note).await?;
        let applied =
            node.run_service(event_id, call.key, Service::NoteReversal { order, index: Some(index), note }).await?;
        // An erasure of no entries only triggers the purge.
        let purge = Service::EraseEnvelopes { numbers: Vec::new() };
        node.run_service(event_id, IdempotencyKey::NONE, purge).await.map_err(retry_with_same_key(call.key))?;
        Ok(applied)
    }
}

/// Makes a refund whose command has no note, and then stores its reason. The refund stands even if that fails.
pub async fn refund_with_note(
    node: &LocalNode,
    event_id: SaleId,
    order: OrderId,
    key: IdempotencyKey,
    reason: &str,
    refund: impl Future<Output = Answer<Applied>>,
) -> Answer<Applied> {
    // Only the event's leader can encrypt the note.
    node.leading_replica(event_id)?;
    let note = encrypt(node, event_id, reason).await.ok();
    let mut applied = refund.await?;
    let is_stored = match note {
        Some(note) => {
            let command = Service::NoteReversal { order, index: None, note };
            // The note needs an idempotency key of its own, which is derived from the refund's.
            node.run_service(event_id, step(key, 1), command).await.is_ok()
        }
        None => false,
    };
    if !is_stored {
        applied.warnings.push("the refund was made, but its reason was not stored".into());
    }
    Ok(applied)
}

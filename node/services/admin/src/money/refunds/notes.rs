//! The reasons that staff give for refunds and exchanges. A reason can name a person, so it is sealed like a contact.

use std::sync::Arc;

use domain::command::{CommandKind, Service};
use domain::ids::{IdempotencyKey, OrderId, PartnerId};
use domain::vault::Envelope;
use onsale_api::operation::Answer;
use onsale_api::privacy::Person;
use onsale_api::responses::Applied;

use crate::{Admin, step, unknown};

/// Returns `None` for an empty note.
pub(crate) async fn seal(
    admin: &Admin,
    event_id: u64,
    note: &str,
) -> Answer<Option<Arc<Envelope>>> {
    admin.must_have_reached(CommandKind::NoteReversal.about().level)?;
    let person = Person {
        note: note.trim().into(),
        ..Person::default()
    };
    if person.note.is_empty() {
        return Ok(None);
    }
    admin.seal(event_id, PartnerId(0), &person).await.map(Some)
}

/// Replaces or removes a note, and has every node scrub the old text from its files.
pub async fn edit(
    admin: &Admin,
    event_id: u64,
    key: IdempotencyKey,
    (order, index): (OrderId, u32),
    note: &str,
) -> Answer<Applied> {
    let note = seal(admin, event_id, note).await?;
    let applied = admin
        .serve(
            event_id,
            key,
            Service::NoteReversal {
                order,
                index: Some(index),
                note,
            },
        )
        .await?;
    let scrub = Service::EraseEnvelopes {
        numbers: Vec::new(),
    };
    admin
        .serve(event_id, IdempotencyKey(0), scrub)
        .await
        .map_err(unknown(key))?;
    Ok(applied)
}

/// Makes a refund whose command has no note, and then stores its reason. The refund stands even if that fails.
pub async fn explained(
    admin: &Admin,
    (event_id, order): (u64, OrderId),
    key: IdempotencyKey,
    reason: &str,
    refund: impl Future<Output = Answer<Applied>>,
) -> Answer<Applied> {
    // Only the event's leader seals.
    admin.leading_replica(event_id)?;
    let note = seal(admin, event_id, reason).await.ok();
    let mut applied = refund.await?;
    let is_stored = match note {
        Some(note) => admin
            .serve(
                event_id,
                step(key, 1),
                Service::NoteReversal {
                    order,
                    index: None,
                    note,
                },
            )
            .await
            .is_ok(),
        None => false,
    };
    if !is_stored {
        applied
            .warnings
            .push("the refund was made, but its reason was not stored".into());
    }
    Ok(applied)
}

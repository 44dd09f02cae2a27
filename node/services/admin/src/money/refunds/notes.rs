//! Stores the reasons that staff give for refunds and exchanges. A reason can name a person, so it is encrypted like
//! contact details.

use std::sync::Arc;

use domain::command::{CommandKind, Service};
use domain::ids::{IdempotencyKey, OrderId, PartnerId};
use domain::vault::Envelope;
use onsale_api::operation::Answer;
use onsale_api::privacy::Person;
use onsale_api::responses::Applied;

use crate::{Admin, retry_with, step_key};

/// Returns `None` for an empty note.
pub(crate) async fn encrypt(
    admin: &Admin,
    event_id: u64,
    note: &str,
) -> Answer<Option<Arc<Envelope>>> {
    admin.require_level(CommandKind::NoteReversal.about().level)?;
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
    let note = encrypt(admin, event_id, note).await?;
    let index = Some(index);
    let command = Service::NoteReversal { order, index, note };
    let applied = admin.serve(event_id, key, command).await?;
    let scrub = Service::EraseEnvelopes {
        numbers: Vec::new(),
    };
    admin
        .serve(event_id, IdempotencyKey(0), scrub)
        .await
        .map_err(retry_with(key))?;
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
    // Only the event's leader can encrypt the note.
    admin.leading_replica(event_id)?;
    let note = encrypt(admin, event_id, reason).await.ok();
    let mut applied = refund.await?;
    let is_stored = match note {
        Some(note) => {
            let command = Service::NoteReversal {
                order,
                index: None,
                note,
            };
            admin
                .serve(event_id, step_key(key, 1), command)
                .await
                .is_ok()
        }
        None => false,
    };
    if !is_stored {
        let warning = "the refund was made, but its reason was not stored";
        applied.warnings.push(warning.into());
    }
    Ok(applied)
}

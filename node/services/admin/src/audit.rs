//! Attributes commands to their caller, and records calls, unsafe choices and disclosures in the audit log.

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_api::call::Answer;
use onsale_cluster::author;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::command::Service;
use onsale_domain::orders::vault::DisclosureKind;
use onsale_log::v1::ExtendTrail;
use onsale_log::v1::map_change::Change;

use crate::LocalNode;

impl LocalNode {
    /// Returns the encoded audit principal of the current request, if a person made it.
    pub fn principal(&self) -> Option<Bytes> {
        author::audit_record(self.map().log_level())
    }

    /// Returns whether this node knows a key or a log-in name.
    pub fn has_key(&self, key_id: &str) -> bool {
        self.map().keys.contains_key(key_id)
    }

    /// Records the current request in the audit log, with an otherwise empty change.
    pub async fn record_call(&self) -> Result<(), MapFailure> {
        let empty = Change::ExtendTrail(ExtendTrail::default());
        self.parts.cluster.change_map(empty).await?;
        Ok(())
    }

    /// Records a read of personal data in the audit log. Call this before showing the data.
    pub async fn audit_read(&self, event_id: SaleId, reading: DisclosureKind) -> Answer<()> {
        let note = Service::NoteReading { reading, numbers: Vec::new() };
        self.run_service(event_id, IdempotencyKey::NONE, note).await.map(drop)
    }

    /// Makes a change whose audit record names the unsafe `choices` in it, if there are any.
    pub async fn choose_unsafely<T>(&self, organiser: &str, choices: &[&str], change: BoxFuture<'_, T>) -> T {
        if choices.is_empty() {
            return change.await;
        }
        let values = format!("unsafe choice: {}", choices.join("; "));
        author::scope(author::with_values(organiser, values, self.map().log_level()), change).await
    }
}

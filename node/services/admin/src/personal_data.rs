//! Encrypts and decrypts the personal data of an event's buyers.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_api::call::Answer;
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_domain::orders::vault::Envelope;
use onsale_engine::privacy::{Decryptor, MasterKeys};
use onsale_engine::routing::Router as _;

use crate::LocalNode;

impl LocalNode {
    pub fn decryptor(&self, event_id: SaleId) -> Decryptor {
        Decryptor::unmasked(self.router().master_file(), event_id)
    }

    /// Returns the master key, from which an event's search tags are derived, or `None` if it has no personal data.
    pub fn event_master_key<'a>(&'a self, replica: &'a SaleHandle) -> BoxFuture<'a, Answer<Option<Arc<MasterKeys>>>> {
        Box::pin(async move {
            if self.read(replica, |sale, _| sale.vault().live_count()).await? == 0 {
                return Ok(None);
            }
            let master = self.router().master_file().open().map_err(Problem::rejected)?;
            let id = master.id();
            self.read(replica, move |sale, _| sale.vault().check_master(id)).await?.map_err(Problem::rejected)?;
            Ok(Some(master))
        })
    }

    /// Encrypts a person's details. Fails if the event uses a different master key from this node's.
    pub fn encrypt_person<'a>(
        &'a self,
        event_id: SaleId,
        partner: PartnerId,
        person: &'a Person,
    ) -> BoxFuture<'a, Answer<Arc<Envelope>>> {
        Box::pin(async move {
            self.event_master_key(&self.leading_replica(event_id)?).await?;
            self.encrypt_for_part(event_id, partner, person).await
        })
    }
}

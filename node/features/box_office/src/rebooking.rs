//! Re-encrypts a buyer's data for an exchange between events.

use std::sync::Arc;

use onsale_api::problem::Problem;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_domain::orders::vault::Envelope;
use onsale_engine::routing::Router as _;

use crate::BoxOfficeAdmin;

impl BoxOfficeAdmin {
    pub(crate) fn reseal(
        &self,
        envelope: &Envelope,
        from: SaleId,
        to: SaleId,
        partner: PartnerId,
    ) -> Result<Arc<Envelope>, Problem> {
        let sealed = self.node.router().master_file().open().and_then(|master| {
            let person = master.decrypt_person(from, envelope)?;
            master.encrypt_person(to, partner, &person)
        });
        sealed.map(Arc::new).map_err(Problem::rejected)
    }
}

//! Proposes `SetSellers` before a batch of calls, if the directory of events has changed which partners may sell.
//!
//! The comparison precedes every batch, so it also covers new events, new leaders, moves and restores.

use std::sync::{Arc, OnceLock};

use onsale_core::ids::SaleId;
use onsale_domain::command::Service;
use onsale_domain::event::sellers::Sellers;

use super::owner::{Owner, State};

/// The directory's version and the time in seconds, which matters because keys expire.
type Stamp = (u64, u64);

/// Returns an event's sellers, unless the given stamp is still current or the directory cannot answer.
pub(crate) type SellerSource = Box<dyn Fn(SaleId, Option<Stamp>) -> Option<(Stamp, Arc<Sellers>)> + Send + Sync>;
pub(crate) type SellerSourceSlot = Arc<OnceLock<SellerSource>>;

#[derive(Default)]
pub(super) struct SellerSync {
    /// The directory's last answer.
    wanted: Option<(Stamp, Arc<Sellers>)>,
    /// The last proposal's number and contents.
    proposed: Option<(u64, Arc<Sellers>)>,
}

impl Owner {
    pub(super) fn sync_sellers(&mut self) {
        let (Some(source), State::Live { sale, .. }) = (self.context.sellers.get(), &self.state) else {
            return;
        };
        if let Some(newer) = source(self.id, self.sellers.wanted.as_ref().map(|(stamp, _)| *stamp)) {
            self.sellers.wanted = Some(newer);
        }
        let current = match &self.sellers.proposed {
            Some((proposal, sellers)) if self.is_pending(*proposal) => Some(&**sellers),
            _ => sale.extensions().sellers.as_deref(),
        };
        if let Some((_, wanted)) = &self.sellers.wanted
            && wanted.supersedes(current)
        {
            let sellers = wanted.clone();
            self.sellers.proposed = Some((self.next_proposal, sellers.clone()));
            self.propose_internal(Service::SetSellers { sellers }.into());
        }
    }
}

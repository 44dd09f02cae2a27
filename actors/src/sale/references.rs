//! Publishes *fingerprints* (32-bit hashes) of the references by which partners name a sale's orders. A search reads
//! them without a message to the actor, and without loading an archived sale.

use std::collections::BTreeSet;
use std::sync::{Arc, MutexGuard};

use onsale_core::change::Fact;
use onsale_domain::sale::extensions::Extensions;
use onsale_domain::sale::references::fingerprint;
use onsale_units::lock;

use super::handle::{ReadFailure, SaleHandle, Shared};
use super::owner::{Owner, State};
use crate::codec::record::{self, Records};

/// A superset of the fingerprints of a sale's orders.
#[derive(Clone)]
pub(crate) struct Fingerprints {
    sorted: Arc<[u32]>,
    added: BTreeSet<u32>,
}

onsale_core::stored!(Fingerprints: sorted added);

impl Fingerprints {
    pub(super) fn new(extensions: &Extensions) -> Fingerprints {
        let all = extensions.references.iter().flat_map(|it| it.fingerprints());
        Fingerprints { sorted: BTreeSet::from_iter(all).into_iter().collect(), added: BTreeSet::new() }
    }

    pub(super) fn of(state: &State) -> Fingerprints {
        match state {
            State::Live { sale, .. } => Fingerprints::new(sale.extensions()),
            State::Archived(archived) => archived.resident.references.clone(),
            State::Frozen(frozen) => {
                let records = frozen.journal.iter().flat_map(|it| Records::new(&it.records));
                let added = records.filter_map(|bytes| {
                    let (header, _) = record::split(bytes)?;
                    Some(fingerprint(header.partner, record::reference(bytes)?))
                });
                Fingerprints { added: added.collect(), ..Fingerprints::new(frozen.checkpoint.extensions()) }
            }
        }
    }
}

impl Shared {
    pub(super) fn fingerprints(&self) -> MutexGuard<'_, Fingerprints> {
        lock(&self.references)
    }
}

impl Owner {
    /// Adds the orders among the unpublished changes. This must happen before their entry counts as applied.
    #[inline]
    pub(super) fn publish_references(&self) {
        if let State::Live { sale, .. } = &self.state
            && sale.extensions().references.is_some()
        {
            let mut fingerprints = self.shared.fingerprints();
            for change in &self.changes {
                if let Fact::OrderPlaced { order, partner, .. } = change.fact {
                    let added = sale.order_references(order).map(|it| fingerprint(partner, it));
                    fingerprints.added.extend(added);
                }
            }
        }
    }
}

impl SaleHandle {
    /// Returns false if no order in the entries delivered so far has a reference with this fingerprint.
    pub async fn may_have_reference(&self, fingerprint: u32) -> Result<bool, ReadFailure> {
        if self.unapplied_entries() > 0 {
            self.inspect(|_| ()).await?;
        }
        let known = self.shared.fingerprints();
        Ok(known.sorted.binary_search(&fingerprint).is_ok() || known.added.contains(&fingerprint))
    }
}

//! The catalogue's entries: texts, media links and the time zone of each sale. The node that proposes one checks it.

use std::sync::Arc;

use onsale_log::v1 as pb;

use super::{Map, MapRejection};
use crate::level;

/// A sale's entry in the catalogue. Versions of the map share it.
#[derive(Clone, Debug, PartialEq)]
pub struct Listing(pub Arc<pb::PutListing>);

// The message has no floating-point field.
impl Eq for Listing {}

impl Listing {
    /// Returns whether the event is a draft that is published when its sale opens.
    pub fn awaits_opening(&self) -> bool {
        self.0.is_draft && self.0.draft_access() == pb::DraftAccess::UntilOpening
    }
}

impl Map {
    /// Stores a listing, and copies its time zone to the sale.
    pub(super) fn change_listing(&mut self, put: &pb::PutListing) -> Result<(), MapRejection> {
        self.note_listing_uploads(put)?;
        if self.log_level() >= level::SCHEDULES
            && !put.zone.is_empty()
            && let Some(sale) = self.sales.get_mut(&put.sale_id)
        {
            sale.details.zone.clone_from(&put.zone);
        }
        self.put_listing(put)
    }

    pub(super) fn put_listing(&mut self, put: &pb::PutListing) -> Result<(), MapRejection> {
        if !self.sales.contains_key(&put.sale_id) {
            return Err(MapRejection::UnknownSale);
        }
        let listing = Listing(Arc::new(put.clone()));
        self.listings.insert(put.sale_id, listing);
        Ok(())
    }
}

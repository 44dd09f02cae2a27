//! The venue's own box office: the built-in partner of clerks who are not assigned to another. It has no API keys, so
//! it sells only at the counter.

use onsale_api::call::{Answer, Caller};
use onsale_core::ids::{ChannelId, PartnerId};
use onsale_domain::orders::till::HOUSE_BOX_OFFICE;
use onsale_log::v1::map_change::Change;
use onsale_map::Partner;

use crate::LocalNode;
use crate::commands::NO_CHANNEL;

/// The channel is that of an organiser at the counter, so both see the same prices and seats.
pub const SELLER: (PartnerId, ChannelId) = (HOUSE_BOX_OFFICE, NO_CHANNEL);

pub fn partner() -> Partner {
    Partner { id: HOUSE_BOX_OFFICE.0, name: onsale_api::ledger::HOUSE_BOX_OFFICE_NAME.into(), channel: NO_CHANNEL.0 }
}

impl LocalNode {
    /// Returns `None` if another partner has the ID.
    pub fn house_box_office(&self) -> Option<(PartnerId, ChannelId)> {
        let (map, own) = (self.map(), partner());
        let is_available = map.partners.get(&own.id).is_none_or(|it| *it == own);
        is_available.then_some(SELLER)
    }

    /// Adds the partner before its first sale, so that reports can name it.
    pub async fn add_house_box_office(&self, caller: &Caller) -> Answer<()> {
        if caller.sells_as == Some(SELLER) && !self.map().partners.contains_key(&HOUSE_BOX_OFFICE.0) {
            self.change_map(Change::PutPartner(partner().to_proto())).await?;
        }
        Ok(())
    }
}

//! Renews the link to the shop in a buyer's message.
//!
//! A contact stores the link that was valid at the time of purchase, but the shop's URL or secret may have changed
//! since. Shops that run as separate instances announce theirs to the cluster.

use onsale_core::ids::{PartnerId, SaleId};
use onsale_engine::privacy::MasterKeys;
use onsale_engine::routing::{ClusterRouter, Router as _};
use onsale_log::peer::v1::RelayShopRequest as Announced;
use onsale_map::Map;

/// The shop in this node's configuration.
#[derive(Clone)]
pub struct OwnShop {
    /// `shop.public_url`, which may be empty.
    pub url: String,
    pub api_key: String,
    pub secrets: Vec<Vec<u8>>,
    pub is_enabled: bool,
    pub renew: Renew,
    pub join: Join,
}

/// Returns the current form of a stored path, given the shop's secrets. If none of them decrypts the path's token, a
/// new token is issued for the target, provided that one is given.
type Renew = fn(&str, &[Vec<u8>], Option<LinkTarget>) -> Option<String>;

/// Returns the path for joining an online event, given the shop's secrets, the event, the order and `Joiner::tickets`.
type Join = fn(&[Vec<u8>], u64, [u8; 16], &[(u32, u32)]) -> Option<String>;

/// The tickets with which the recipient of a message joins an online event.
#[derive(Clone)]
pub struct Joiner {
    pub order_id: [u8; 16],
    /// The place of each, counted from 1, and its generation.
    pub tickets: Vec<(u32, u32)>,
    /// Whether the built-in shop shows the order although it has not sold it.
    pub is_sold_in_house: bool,
}

/// The order or ticket to which the link gives access.
#[derive(Clone, Copy, Default)]
pub struct LinkTarget {
    pub event_id: SaleId,
    pub order_id: Option<[u8; 16]>,
    pub email_changes: u32,
    /// The ticket, counted from 1, if the message goes to the recipient of a gift instead of the buyer.
    pub gift_place: Option<u32>,
}

impl OwnShop {
    /// Returns `None` if the stored URL stays as it is.
    pub fn link(&self, router: &ClusterRouter, stored: &str, partner: PartnerId, target: LinkTarget) -> Option<String> {
        let map = router.map()?;
        // The third slash ends the origin, as in `https://host/path`.
        let (origin, path) = stored.split_at(stored.match_indices('/').nth(2)?.0);
        let announced = router.shops()?.of(partner, &map.sales.get(&target.event_id.0)?.organiser);
        let own_url = self.url_for(&map, partner);
        let origin = current_origin(origin, own_url, &announced);
        // Use the secrets of the shop at that origin: a separate instance's, or else those of this node's shop, which
        // are derived from the master key unless they are configured.
        let path = if let Some((instance, _)) = announced.iter().find(|(it, _)| it.url == origin) {
            let secrets = Vec::from_iter(instance.secrets.iter().map(|secret| secret.to_vec()));
            (self.renew)(path, &secrets, Some(target))
        } else if own_url.is_none() {
            None
        } else if self.secrets.is_empty() {
            // Replace an unknown token only after a revocation. It may belong to an instance that has not announced its
            // secret yet.
            let master = router.master_file().open().ok()?;
            let is_revoked = self.is_enabled && master.keyring().link_revocations > 0;
            let secrets = [secret(&master).into()];
            (self.renew)(path, &secrets, is_revoked.then_some(target))
        } else {
            (self.renew)(path, &self.secrets, Some(target))
        };
        Some(format!("{origin}{}", path?))
    }

    /// Returns the page on which this shop sells an event, also for a contact that a counter or an import has stored
    /// without a link. Returns `None` if the shop's address is unknown.
    pub(crate) fn purchase_link(
        &self,
        router: &ClusterRouter,
        stored: &str,
        seller: PartnerId,
        event_id: SaleId,
    ) -> Option<String> {
        let map = router.map()?;
        let partner = self.partner(&map)?;
        let announced = router.shops()?.of(partner, &map.sales.get(&event_id.0)?.organiser);
        // Another seller's link leads to its own site.
        let end = stored.match_indices('/').nth(2).filter(|_| seller == partner).map_or(0, |(at, _)| at);
        let own_url = Some(self.url.as_str()).filter(|it| !it.is_empty());
        let origin = current_origin(&stored[..end], own_url, &announced);
        (!origin.is_empty()).then(|| format!("{origin}/e/{}/tickets", event_id.0))
    }

    /// Returns the link that checks the tickets and then leads to their online event. Returns `None` unless a built-in
    /// shop with a known address can read their order.
    pub(crate) fn join_link(
        &self,
        router: &ClusterRouter,
        stored: &str,
        seller: PartnerId,
        event_id: SaleId,
        joiner: &Joiner,
    ) -> Option<String> {
        let map = router.map()?;
        let partner = if joiner.is_sold_in_house { self.partner(&map)? } else { seller };
        let announced = router.shops()?.of(partner, &map.sales.get(&event_id.0)?.organiser);
        let end = stored.match_indices('/').nth(2).filter(|_| seller == partner).map_or(0, |(at, _)| at);
        let own_url = self.url_for(&map, partner);
        let origin = current_origin(&stored[..end], own_url, &announced);
        let secrets: Vec<Vec<u8>> = if let Some((instance, _)) = announced.iter().find(|(it, _)| it.url == origin) {
            instance.secrets.iter().map(|secret| secret.to_vec()).collect()
        } else if own_url.is_none() || origin.is_empty() {
            return None;
        } else if self.secrets.is_empty() {
            let master = router.master_file().open().ok()?;
            vec![secret(&master).into()]
        } else {
            self.secrets.clone()
        };
        Some(format!("{origin}{}", (self.join)(&secrets, event_id.0, joiner.order_id, &joiner.tickets)?))
    }

    /// Returns the origin that now serves the buyers of a stored one.
    pub fn origin(&self, router: &ClusterRouter, stored: &str, partner: PartnerId, organiser: &str) -> Option<String> {
        let (map, announced) = (router.map()?, router.shops()?.of(partner, organiser));
        Some(current_origin(stored, self.url_for(&map, partner), &announced).to_owned())
    }

    /// Returns the shop's URL, if it sells as this partner.
    fn url_for(&self, map: &Map, partner: PartnerId) -> Option<&str> {
        (self.partner(map)? == partner).then_some(self.url.as_str())
    }

    /// Returns the partner as which the shop sells.
    fn partner(&self, map: &Map) -> Option<PartnerId> {
        Some(PartnerId(match onsale_auth::key::parse(&self.api_key) {
            Some(key) => map.keys.get(key.key_id)?.partner,
            None => u32::from(ID),
        }))
    }
}

/// Chooses a link's origin. The stored one stays while a shop still serves it. Otherwise this node's configured URL is
/// preferred, then a running instance's public URL. Each announced instance comes with whether it is running.
fn current_origin<'a>(stored: &'a str, own: Option<&'a str>, announced: &'a [(Announced, bool)]) -> &'a str {
    let mut running = announced.iter().filter(|(_, is_running)| *is_running);
    if own == Some(stored) || running.clone().any(|(it, _)| it.url == stored) {
        return stored;
    }
    let public = running.find(|(it, _)| it.is_public_url).map(|(it, _)| it.url.as_str());
    own.filter(|url| !url.is_empty()).or(public).unwrap_or(stored)
}

/// The shop's partner ID, which is also its sales channel.
pub const ID: u16 = onsale_engine::shops::OWN_SHOP.0;

/// Returns the secret that seals the shop's links, unless the configuration has one.
pub fn secret(master: &MasterKeys) -> String {
    hex::encode(master.derive_revocable("shop secret", &[]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_moves_only_from_an_abandoned_origin_to_a_chosen_one() {
        let shop = |url: &str, is_public_url| Announced { url: url.into(), is_public_url, ..Announced::default() };
        let shops = [(shop("test", false), true), (shop("old", true), false), (shop("new", true), true)];
        assert_eq!(current_origin("old", Some(""), &shops), "new");
        assert_eq!(current_origin("old", Some("own"), &[]), "own");
        assert_eq!(current_origin("old", None, &shops[..2]), "old");
        assert_eq!(current_origin("test", Some("own"), &shops), "test");
        assert_eq!(current_origin("own", Some("own"), &shops), "own");
    }
}

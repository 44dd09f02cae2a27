//! The URLs and secrets of separate shop instances, from which a node makes the links in emails.
//!
//! Instances announce themselves periodically, so the list is kept only in memory, and stopped ones expire.

use std::sync::Mutex;
use std::time::Duration;

use onsale_cluster::Cluster;
use onsale_core::ids::PartnerId;
use onsale_log::peer::v1::RelayShopRequest as Shop;
use onsale_log::peer::v1::vault_service_client::VaultServiceClient;
use onsale_units::lock;
use tokio::time::{Instant, timeout};

pub const ANNOUNCE_EVERY: Duration = Duration::from_secs(5);
const RUNNING_FOR: Duration = Duration::from_secs(12);
const REMEMBERED_FOR: Duration = Duration::from_secs(600);
const RELAY_TIMEOUT: Duration = Duration::from_secs(1);
/// The most URLs of one partner and organiser.
const URLS_MAX: usize = 32;

/// The latest announcement of each URL, oldest first.
#[derive(Default)]
pub struct Shops(Mutex<Vec<(Shop, Instant)>>);

impl Shops {
    pub fn insert(&self, shop: Shop) {
        let mut all = lock(&self.0);
        let has_same_owner = |it: &Shop| it.partner_id == shop.partner_id && it.organiser == shop.organiser;
        // Drop expired announcements, and the one that this replaces.
        all.retain(|(it, at)| at.elapsed() < REMEMBERED_FOR && !(has_same_owner(it) && it.url == shop.url));
        if all.iter().filter(|(it, _)| has_same_owner(it)).count() < URLS_MAX {
            all.push((shop, Instant::now()));
        }
    }

    /// Returns whether a shop with a public URL has lately offered an organiser's events.
    pub(crate) fn has_public(&self, organiser: &str) -> bool {
        let all = lock(&self.0);
        all.iter()
            .filter(|(it, _)| it.organiser.as_ref().is_none_or(|only| only == organiser))
            .any(|(it, at)| at.elapsed() < REMEMBERED_FOR && is_public(&it.url))
    }

    pub(crate) fn has_any_public(&self) -> bool {
        lock(&self.0).iter().any(|(it, at)| at.elapsed() < REMEMBERED_FOR && is_public(&it.url))
    }

    /// Returns the shops that can show a partner's orders at an organiser, latest first, each with whether it is running.
    pub fn of(&self, partner: PartnerId, organiser: &str) -> Vec<(Shop, bool)> {
        let all = lock(&self.0);
        all.iter()
            .rev()
            .filter(|(it, at)| it.partner_id == partner.0 && at.elapsed() < REMEMBERED_FOR)
            .filter(|(it, _)| it.organiser.as_ref().is_none_or(|only| only == organiser))
            .map(|(it, at)| (it.clone(), at.elapsed() < RUNNING_FOR))
            .collect()
    }
}

/// Returns whether a URL is meant for other machines. An empty one is not.
pub fn is_public(url: &str) -> bool {
    let url: ureq::http::Uri = url.trim().parse().unwrap_or_default();
    url.host().is_some_and(|host| {
        let address = host.trim_matches(['[', ']']).parse::<std::net::IpAddr>();
        !host.eq_ignore_ascii_case("localhost") && !address.is_ok_and(|it| it.is_loopback())
    })
}

/// Returns whether two URLs have the same host, and it is not this machine's loopback.
pub fn share_public_host(first: &str, second: &str) -> bool {
    let host = |url: &str| Some(url.trim().parse::<ureq::http::Uri>().ok()?.host()?.to_ascii_lowercase());
    is_public(first) && host(first) == host(second)
}

/// The partner ID and the name of Onsale's own shop.
pub const OWN_SHOP: (u16, &str) = (60_000, "Onsale shop");

/// Returns whether a partner is Onsale's own shop, which also shows buyers what the box office has sold them.
pub fn is_own_shop(cluster: Option<&Cluster>, partner: PartnerId) -> bool {
    let (id, name) = OWN_SHOP;
    // A partner from before release 0.3 may have the ID.
    partner.0 == u32::from(id)
        && cluster.is_some_and(|cluster| cluster.map().partners.get(&partner.0).is_some_and(|it| it.name == name))
}

/// Forwards an announcement to the other nodes. Failures are ignored, because announcements are repeated.
pub async fn relay(cluster: &Cluster, shop: &Shop) {
    let mut calls = Vec::new();
    for &node in cluster.map().nodes.keys() {
        if node != cluster.node_id()
            && let Some(channel) = cluster.peer(node)
        {
            let (mut client, shop) = (VaultServiceClient::new(channel), shop.clone());
            calls.push(async move { _ = client.relay_shop(shop).await });
        }
    }
    _ = timeout(RELAY_TIMEOUT, futures::future::join_all(calls)).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shop_is_public_unless_its_url_is_loopback() {
        let shops = Shops::default();
        for url in ["", "http://LOCALHOST:7600", "http://[::1]:7600", "http://127.0.0.2", "http://192.168.1.4"] {
            assert!(!shops.has_public("Opera"));
            shops.insert(Shop { organiser: Some("Opera".into()), url: url.into(), ..Shop::default() });
        }
        assert!(shops.has_public("Opera") && !shops.has_public("Club"));
    }

    #[test]
    fn announcement_reaches_only_its_partner_and_organiser() {
        let shops = Shops::default();
        for url in 0..=URLS_MAX {
            shops.insert(Shop {
                partner_id: 1,
                organiser: Some("Opera".into()),
                url: url.to_string(),
                ..Shop::default()
            });
        }
        assert_eq!(shops.of(PartnerId(1), "Opera").len(), URLS_MAX);
        assert!(shops.of(PartnerId(1), "Club").is_empty());
        assert!(shops.of(PartnerId(2), "Opera").is_empty());
    }

    #[test]
    fn public_host_is_shared_whatever_the_port_or_path() {
        assert!(share_public_host("https://a.example", "http://A.example:8443/office"));
        assert!(!share_public_host("https://a.example", "https://office.a.example"));
        assert!(!share_public_host("http://127.0.0.1:7600", "http://127.0.0.1:7200") && !share_public_host("", ""));
    }
}

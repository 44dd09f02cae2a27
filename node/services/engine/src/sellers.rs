//! Decides from the cluster map which partners may sell an event. Event lists and the sale actors apply the rule.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_auth::Keys as _;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_domain::event::sellers::Sellers;
use onsale_domain::orders::till::HOUSE_BOX_OFFICE;
use onsale_map::{Map, SaleEntry};

use crate::routing::{ClusterRouter, Router};
use crate::shops::OWN_SHOP;

/// The rule, for one version of the map at one time.
pub struct SellerRule {
    map: Arc<Map>,
    /// The partner ID and organiser of each key that may handle all orders, as at a venue's own box office.
    box_offices: BTreeSet<(u32, String)>,
    /// The partner ID and organiser of each key that is bound to an organiser.
    bound: BTreeSet<(u32, String)>,
}

impl SellerRule {
    pub fn new(map: Arc<Map>, now_ms: u64) -> SellerRule {
        let (mut box_offices, mut bound) = (BTreeSet::new(), BTreeSet::new());
        for (partner, access) in map.keys.values().filter_map(|key| Some((key.partner, key.access.as_ref()?))) {
            let is_valid = access.from_ms <= now_ms && (access.until_ms == 0 || now_ms < access.until_ms);
            if is_valid && access.all_orders == Some(true) {
                box_offices.insert((partner, access.organiser.clone()));
            }
            if is_valid && !access.organiser.is_empty() {
                bound.insert((partner, access.organiser.clone()));
            }
        }
        SellerRule { map, box_offices, bound }
    }

    pub fn of(router: &dyn Router) -> SellerRule {
        SellerRule::new(
            router.cluster().map(onsale_cluster::Cluster::map).unwrap_or_default(),
            router.local_sales().map_or(0, onsale_actors::Sales::latest_ms),
        )
    }

    /// Returns whether a partner's lists show an event.
    pub fn lists(&self, event: SaleId, partner: PartnerId) -> bool {
        self.map.sales.get(&event.0).is_none_or(|it| self.admits(it, partner.0))
    }

    pub fn admits(&self, event: &SaleEntry, partner: u32) -> bool {
        let sellers = &self.map.sellers;
        if sellers.agent(&event.organiser, partner).is_some_and(|it| it.is_excluded) {
            return false;
        }
        let is_invited = || self.map.grants(event, partner).any(|it| !it.is_withdrawn);
        // A partner that has an owner is an organiser's agent, and always needs an invitation.
        if sellers.owner(partner).is_some() {
            return is_invited();
        }
        !sellers.restricted.contains(&event.sale_id)
            || self.is_built_in(partner)
            || is_invited()
            || self.needs_no_invitation(event, partner)
            || self.box_offices.contains(&(partner, event.organiser.clone()))
    }

    /// Returns whether a partner is admitted because its key is bound to the event's organiser. A withdrawn invitation
    /// ends that.
    pub fn needs_no_invitation(&self, event: &SaleEntry, partner: u32) -> bool {
        self.map.sellers.for_bound_keys.contains(&event.sale_id)
            && self.bound.contains(&(partner, event.organiser.clone()))
            && self.map.grants(event, partner).next().is_none()
    }

    /// Returns whether a partner is the shop or the staff's counter.
    pub fn is_built_in(&self, partner: u32) -> bool {
        // A partner from before release 0.3 may have a reserved ID.
        let is = |id: u32, name: &str| partner == id && self.map.partners.get(&id).is_none_or(|it| it.name == name);
        partner == 0
            || is(OWN_SHOP.0.into(), OWN_SHOP.1)
            || is(HOUSE_BOX_OFFICE.0, onsale_api::ledger::HOUSE_BOX_OFFICE_NAME)
            || self.map.sellers.shops.contains(&partner)
    }

    /// Builds the rule for one sale actor. Omits other organisers' agents, whose keys cannot reach the event.
    fn sellers(&self, event: &SaleEntry, history: u64) -> Arc<Sellers> {
        let is_restricted = self.map.sellers.restricted.contains(&event.sale_id);
        let all = self.map.partners.keys().copied().chain([0, OWN_SHOP.0.into(), HOUSE_BOX_OFFICE.0]);
        // The exceptions are the admitted partners of a restricted event, and the excluded ones of any other.
        let exceptions: BTreeSet<_> = all
            .filter(|id| {
                self.map.sellers.is_known_to(&event.organiser, *id) && self.admits(event, *id) == is_restricted
            })
            .map(PartnerId)
            .collect();
        Arc::new(Sellers { is_restricted, exceptions, history, map_version: self.map.version, lost_hold_key: None })
    }
}

/// Returns whether an event is a draft that a partner may not sell, and so must not see.
pub fn hides_draft(router: &dyn Router, event: SaleId, partner: PartnerId) -> bool {
    let Some(map) = router.cluster().map(onsale_cluster::Cluster::map) else {
        return false;
    };
    if !map.listings.get(&event.0).is_some_and(|it| it.0.is_draft) {
        return false;
    }
    // Keys only admit more partners, so first try without scanning them. The shop calls this for every visitor.
    let without_keys = SellerRule { map, box_offices: BTreeSet::new(), bound: BTreeSet::new() };
    !without_keys.lists(event, partner) && !SellerRule::of(router).lists(event, partner)
}

/// Supplies the rule to the events that this node leads. It is reused within one second and map version.
pub fn enforce(router: &Arc<ClusterRouter>) {
    let weak = Arc::downgrade(router);
    router.sales.set_seller_source(Box::new(move |event: SaleId, known: Option<(u64, u64)>| {
        let router = weak.upgrade()?;
        let now_ms = router.sales.latest_ms();
        let map = router.map()?;
        let version = (map.version, now_ms / 1_000);
        // A map from before a restart must not undo a later decision.
        if known == Some(version) || !router.are_known() {
            return None;
        }
        let event = map.sales.get(&event.0)?;
        let history = crate::account::history(Router::cluster(&*router)?)?;
        Some((version, SellerRule::new(Arc::clone(&map), now_ms).sellers(event, history)))
    }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_makes_a_counter_only_while_it_is_valid() {
        let key = onsale_map::ApiKey {
            key_id: "key".into(),
            partner: 1,
            salt: Vec::new(),
            hash: Vec::new(),
            operator: false,
            access: Some(onsale_log::v1::Access {
                all_orders: Some(true),
                from_ms: 10,
                until_ms: 20,
                ..Default::default()
            }),
        };
        let mut map = Map::default();
        map.keys.insert(key.key_id.clone(), key);
        let map = Arc::new(map);
        let count = |now_ms| SellerRule::new(Arc::clone(&map), now_ms).box_offices.len();
        assert_eq!([9, 10, 19, 20].map(count), [0, 1, 1, 0]);
    }
}

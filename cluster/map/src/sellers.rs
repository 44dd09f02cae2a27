//! Which partners may sell which events. An `Agent` records an organiser's relationship with one partner: whether it
//! created or has excluded the partner, and its invitations (`grants`) to events and series. Every node needs these to
//! authorise a call. Commissions and allotments belong to each event.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_log::v1::change_sellers::Action;
use onsale_log::v1::{Agent, AgentGrant, ChangeSellers};

use super::{Map, MapRejection, Partner, SaleEntry};
use crate::level;

/// The limits on agents for each organiser, and on invitations for each agent.
const AGENTS_MAX: usize = 500;
const GRANTS_MAX: usize = 2_000;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sellers {
    /// By partner, and then by organiser. An entry is never removed, because the accounts refer to it.
    agents: BTreeMap<u32, BTreeMap<String, Agent>>,
    /// The events that admit only the shop, their organiser's counter and invited partners.
    pub restricted: BTreeSet<u64>,
    /// Those of them that also admit the keys which are bound to their organiser.
    pub for_bound_keys: BTreeSet<u64>,
    /// The partners as which the shop sells, besides its built-in one.
    pub shops: BTreeSet<u32>,
}

// The messages have no floating-point field.
impl Eq for Sellers {}

impl Sellers {
    pub(super) fn new(agents: Vec<Agent>, restricted: Vec<u64>, for_bound_keys: Vec<u64>, shops: Vec<u32>) -> Sellers {
        let mut sellers = Sellers {
            agents: BTreeMap::new(),
            restricted: restricted.into_iter().collect(),
            for_bound_keys: for_bound_keys.into_iter().collect(),
            shops: shops.into_iter().collect(),
        };
        agents.into_iter().for_each(|it| sellers.insert(it));
        sellers
    }

    pub fn agents(&self) -> impl Iterator<Item = &Agent> {
        self.agents.values().flat_map(BTreeMap::values)
    }

    pub fn agent(&self, organiser: &str, partner: u32) -> Option<&Agent> {
        self.agents.get(&partner)?.get(organiser)
    }

    /// Returns the organiser that created a partner as its agent.
    pub fn owner(&self, partner: u32) -> Option<&str> {
        Some(&self.agents.get(&partner)?.values().find(|it| it.is_own)?.organiser)
    }

    /// An organiser knows the platform's partners and its own agents.
    pub fn is_known_to(&self, organiser: &str, partner: u32) -> bool {
        self.owner(partner).is_none_or(|it| it == organiser)
    }

    /// Restores the `earlier` invitations to events and series that were deleted after the restore point.
    pub(super) fn restore_grants(&mut self, earlier: &Sellers, later: &Map) {
        let series = BTreeSet::from_iter(later.series.values().map(|it| it.series_id));
        let exists = |it: &AgentGrant| later.sales.contains_key(&it.id) || it.is_series && series.contains(&it.id);
        for agent in self.agents.values_mut().flat_map(BTreeMap::values_mut) {
            // An agent that was removed has lost its keys, and gets nothing back.
            let is_active = !agent.is_own || later.keys.values().any(|it| it.partner == agent.partner_id);
            if is_active && let Some(old) = earlier.agent(&agent.organiser, agent.partner_id) {
                for grant in old.grants.iter().filter(|it| !exists(it)) {
                    if !agent.grants.contains(grant) {
                        agent.grants.push(*grant);
                    }
                }
            }
        }
    }

    fn insert(&mut self, agent: Agent) {
        let by_organiser = self.agents.entry(agent.partner_id).or_default();
        by_organiser.insert(agent.organiser.clone(), agent);
    }
}

impl Map {
    /// Returns a partner's invitations that cover an event, including withdrawn ones.
    pub fn grants(&self, event: &SaleEntry, partner: u32) -> impl Iterator<Item = &AgentGrant> {
        // A series takes the ID of its first event.
        let (id, series) = (event.sale_id, self.series_of(event.sale_id).unwrap_or(event.sale_id));
        let agent = self.sellers.agent(&event.organiser, partner);
        let all = agent.into_iter().flat_map(|it| &it.grants);
        all.filter(move |it| it.id == if it.is_series { series } else { id })
    }

    pub(super) fn change_sellers(&mut self, change: &ChangeSellers) -> Result<(), MapRejection> {
        let (organiser, id) = (&change.organiser, change.partner_id);
        let action = change.action.as_ref().ok_or(MapRejection::BadValue)?;
        match action {
            Action::Restrict(it) => return self.restrict_events(&it.event_ids, it.is_restricted),
            Action::AddAgent(_) => {}
            _ if self.partners.contains_key(&id) && self.sellers.is_known_to(organiser, id) => {}
            _ => return Err(MapRejection::UnknownPartner),
        }
        if let Action::RunsShop(runs_shop) = action {
            set_member(&mut Arc::make_mut(&mut self.sellers).shops, id, *runs_shop);
            return Ok(());
        }
        let count = self.sellers.agents().filter(|it| it.organiser == *organiser).count();
        let mut agent = match self.sellers.agent(organiser, id) {
            Some(agent) => agent.clone(),
            None if count >= AGENTS_MAX => return Err(MapRejection::TooLarge),
            None => Agent { organiser: organiser.clone(), partner_id: id, ..Agent::default() },
        };
        match action {
            Action::AddAgent(name) => {
                let channel = u16::try_from(id).map_err(|_| MapRejection::BadValue)?;
                // An agent's channel is its ID. `EpochMoved` means that the proposer's choice is not free.
                if id == 0 || self.partners.values().any(|it| it.id == id || it.channel == channel) {
                    return Err(MapRejection::EpochMoved);
                }
                self.partners.insert(id, Partner { id, name: name.clone(), channel });
                agent.is_own = true;
            }
            Action::Grant(grant) => {
                agent.grants.retain(|it| (it.id, it.is_series) != (grant.id, grant.is_series));
                if agent.grants.len() >= GRANTS_MAX {
                    let oldest = agent.grants.iter().position(|it| it.is_withdrawn);
                    agent.grants.remove(oldest.ok_or(MapRejection::TooLarge)?);
                }
                agent.grants.push(*grant);
            }
            Action::Exclude(is_excluded) => agent.is_excluded = *is_excluded,
            Action::Remove(_) => {
                agent.grants.clear();
                if agent.is_own {
                    self.keys.retain(|_, key| key.partner != id);
                    self.end_derived_access();
                }
            }
            Action::Restrict(_) | Action::RunsShop(_) => {}
        }
        Arc::make_mut(&mut self.sellers).insert(agent);
        Ok(())
    }

    fn restrict_events(&mut self, events: &[u64], is_restricted: bool) -> Result<(), MapRejection> {
        if !events.iter().all(|it| self.sales.contains_key(it)) {
            return Err(MapRejection::UnknownSale);
        }
        let admits_bound_keys = is_restricted && self.log_level() >= level::SAFE_DEFAULTS;
        let sellers = Arc::make_mut(&mut self.sellers);
        for event in events {
            // An event that was restricted before does not start to admit more partners.
            if sellers.restricted.contains(event) != is_restricted {
                set_member(&mut sellers.restricted, *event, is_restricted);
                set_member(&mut sellers.for_bound_keys, *event, admits_bound_keys);
            }
        }
        Ok(())
    }

    /// Forgets a deleted event, and its series if that has ended with it.
    pub(super) fn remove_sellers_of(&mut self, event: u64) {
        let series = BTreeSet::from_iter(self.series.values().map(|it| it.series_id));
        let sellers = Arc::make_mut(&mut self.sellers);
        sellers.restricted.remove(&event);
        sellers.for_bound_keys.remove(&event);
        for agent in sellers.agents.values_mut().flat_map(BTreeMap::values_mut) {
            agent.grants.retain(|it| self.sales.contains_key(&it.id) || it.is_series && series.contains(&it.id));
        }
    }
}

pub(super) fn set_member<T: Ord>(set: &mut BTreeSet<T>, value: T, is_member: bool) {
    if is_member {
        set.insert(value);
    } else {
        set.remove(&value);
    }
}

pub(super) fn describe(change: &ChangeSellers) -> Option<String> {
    let description: &str = match change.action.as_ref()? {
        Action::Restrict(it) => {
            let admitted = if it.is_restricted { "invited" } else { "all" };
            return Some(format!("{admitted} partners admitted"));
        }
        Action::Grant(it) => {
            let verb = if it.is_withdrawn { "withdrawn from" } else { "invited to" };
            let kind = if it.is_series { "series" } else { "event" };
            &format!("{verb} {kind} {}", it.id)
        }
        Action::AddAgent(_) => "added",
        Action::Exclude(true) => "excluded",
        Action::Exclude(false) => "no longer excluded",
        Action::Remove(_) => "removed",
        Action::RunsShop(true) => "runs the shop",
        Action::RunsShop(false) => "no longer runs the shop",
    };
    Some(format!("partner {} {description}", change.partner_id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restore_brings_back_a_deleted_events_invitations_except_to_removed_agents() {
        let agents = [(1, false), (2, true)].map(|(partner_id, is_own)| Agent {
            partner_id,
            is_own,
            grants: vec![AgentGrant { id: 5, ..AgentGrant::default() }],
            ..Agent::default()
        });
        let mut map =
            Map { sellers: Sellers::new(agents.into(), Vec::new(), Vec::new(), Vec::new()).into(), ..Map::default() };
        let mut later = map.clone();
        later.remove_sellers_of(5);
        let counts = |map: &Map| Vec::from_iter(map.sellers.agents().map(|it| it.grants.len()));
        assert_eq!(counts(&later), [0, 0]);
        map.rewind(&later, &Default::default());
        assert_eq!(counts(&map), [1, 0]);
    }

    #[test]
    fn agent_belongs_to_one_organiser_and_survives_a_snapshot_and_a_restore() {
        let mut map = Map::default();
        let mut change = |organiser: &str, action| {
            map.change_sellers(&ChangeSellers { organiser: organiser.into(), partner_id: 7, action: Some(action) })
        };
        let add = Action::AddAgent("Kiosk".into());
        change("Opera", add.clone()).unwrap();
        assert_eq!(change("Club", add), Err(MapRejection::EpochMoved));
        assert_eq!(change("Club", Action::Remove(true)), Err(MapRejection::UnknownPartner));
        change("Opera", Action::Grant(AgentGrant::default())).unwrap();
        assert_eq!(map.sellers.owner(7), Some("Opera"));
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
        let mut earlier = Map::default();
        earlier.rewind(&map, &Default::default());
        assert_eq!(earlier.sellers, map.sellers);
    }
}

//! Invites and removes an organiser's agents, excludes partners, and limits what an agent sees.
//!
//! An *agent* is a partner that an organiser has created. Its people are box-office clerks who sell in its name.
//! `onsale_events` invites it to events, and the policy of each operation says whether an agent may use it.

use std::collections::BTreeSet;
use std::ops::Range;

use futures::future::BoxFuture;
use onsale_admin::house_box_office;
use onsale_admin::refusals::map_change_failed;
use onsale_admin::routes::{Call, Routes};
use onsale_api::agents::{AgentList, AgentView, InvitedAgent};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::team::agents::{
    InviteToAgent, ListAgents, MarkShopPartner, RemoveAgent, SetPartnerExclusion,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::profile::OrganiserQuery;
use onsale_api::team::InviteMember;
use onsale_auth::role::Role;
use onsale_cluster::author;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_engine::sellers::SellerRule;
use onsale_log::v1::ChangeSellers;
use onsale_log::v1::change_sellers::Action;
use onsale_log::v1::map_change::Change;
use onsale_map::{Map, MapRejection, Partner};
use onsale_units::message;

use crate::TeamAdmin;

/// The partner IDs of agents, which are also their channels.
const AGENT_IDS: Range<u32> = 40_000..60_000;

pub(crate) fn routes(routes: &mut Routes<'_, TeamAdmin>) {
    routes.add(TeamAdmin::list_agents);
    routes.add(TeamAdmin::invite_agent);
    routes.add(TeamAdmin::exclude_partner);
    routes.add(TeamAdmin::remove_agent);
    routes.add(TeamAdmin::mark_shop);
}

fn known_partners<'a>(map: &'a Map, organiser: &'a str) -> impl Iterator<Item = &'a Partner> {
    map.partners.values().filter(move |it| map.sellers.is_known_to(organiser, it.id))
}

/// Returns the organiser that a request is about. The platform's own is empty.
fn named_organiser(query: OrganiserQuery, caller: &Caller) -> Result<String, Problem> {
    let name = query.organiser.map(|it| it.trim().to_owned());
    Ok(onsale_admin::caller::organiser(name, caller)?.unwrap_or_default())
}

impl TeamAdmin {
    async fn list_agents(&self, call: &Call, ListAgents { query }: ListAgents) -> Answer<AgentList> {
        let caller = &call.caller;
        let organiser = &named_organiser(query, caller)?;
        let (map, rule, counter) =
            (self.node.map(), SellerRule::new(self.node.map(), self.node.now_ms()), house_box_office::partner());
        let view = |partner: &Partner| {
            let agent = map.sellers.agent(organiser, partner.id).cloned().unwrap_or_default();
            let ids = |is_series: bool| {
                let grants = agent.grants.iter().filter(|it| !it.is_withdrawn && it.is_series == is_series);
                Vec::from_iter(grants.map(|it| it.id))
            };
            let people = map.keys.values().filter(|key| key.partner == partner.id && crate::members::is_agent(key));
            AgentView {
                partner_id: partner.id,
                name: partner.name.clone(),
                is_own: agent.is_own,
                is_shop: rule.is_built_in(partner.id),
                is_excluded: agent.is_excluded,
                people: people.map(|key| self.member_view(key, Some(caller))).collect(),
                series_ids: ids(true),
                event_ids: ids(false),
            }
        };
        let agents = known_partners(&map, organiser).filter(|it| **it != counter).map(view).collect();
        Ok(AgentList { agents })
    }

    async fn invite_agent(
        &self,
        call: &Call,
        InviteToAgent { query, body: request }: InviteToAgent,
    ) -> Answer<InvitedAgent> {
        let organiser = named_organiser(query, &call.caller)?;
        self.node.require_owner()?;
        if organiser.is_empty() {
            return Err(Problem::bad_request(message!("agents.organiser")).into());
        }
        let member = InviteMember {
            email: request.email,
            name: request.name,
            roles: vec![Role::BoxOffice.name().into()],
            organiser: Some(organiser),
            until: None,
            language: request.language,
            console_url: request.console_url,
        };
        let as_agent = true;
        let (partner_id, invitation) = self.invite_as(&call.caller, call.key, member, as_agent).await?;
        Ok(InvitedAgent { partner_id, invitation })
    }

    /// Returns the ID of the organiser's agent with this name, and creates the agent if necessary.
    pub(crate) async fn agent_named(&self, organiser: &str, name: &str) -> Answer<u32> {
        let map = self.node.map();
        let is_same = |it: &Partner| onsale_units::text::same_in_order(&it.name, name);
        let is_own = |it: &Partner| map.sellers.owner(it.id).is_some();
        if let Some(own) = known_partners(&map, organiser).find(|it| is_same(it) && is_own(it)) {
            return Ok(own.id);
        }
        // A policy names a partner by its name or its ID, so neither may become ambiguous.
        let is_reserved = [house_box_office::partner(), onsale_admin::shop::partner()].iter().any(is_same);
        if is_reserved || !name.chars().any(char::is_alphabetic) || known_partners(&map, organiser).any(is_same) {
            return Err(Problem::bad_request(message!("agents.name")).into());
        }
        let taken = BTreeSet::from_iter(map.partners.values().flat_map(|it| [it.id, u32::from(it.channel)]));
        let id = AGENT_IDS.into_iter().find(|id| !taken.contains(id));
        let id = id.ok_or_else(|| Problem::bad_request(message!("agents.limit")))?;
        self.change_sellers(organiser, id, Action::AddAgent(name.into())).await?;
        Ok(id)
    }

    async fn exclude_partner(
        &self,
        call: &Call,
        SetPartnerExclusion { partner_id, query, body }: SetPartnerExclusion,
    ) -> Answer<()> {
        let organiser = named_organiser(query, &call.caller)?;
        if self.node.map().partners.get(&partner_id) == Some(&house_box_office::partner()) {
            let reason = "your own counter cannot be excluded. Remove its clerks from the team instead";
            return Err(Problem::bad_request(reason).into());
        }
        if !body.is_excluded {
            self.node.require_owner()?;
        }
        self.change_sellers(&organiser, partner_id, Action::Exclude(body.is_excluded)).await
    }

    async fn remove_agent(&self, call: &Call, RemoveAgent { partner_id, query }: RemoveAgent) -> Answer<()> {
        let organiser = named_organiser(query, &call.caller)?;
        self.node.require_owner()?;
        self.change_sellers(&organiser, partner_id, Action::Remove(true)).await
    }

    async fn mark_shop(&self, _: &Call, MarkShopPartner { partner_id, body }: MarkShopPartner) -> Answer<()> {
        self.change_sellers("", partner_id, Action::RunsShop(body.is_shop)).await
    }

    /// Marks the partner of this node's own shop, once that matters. Call it again whenever the map changes.
    pub fn admit_shop<'a>(&'a self, api_key: &'a str) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let partner =
                onsale_auth::key::parse(api_key).and_then(|it| Some(self.node.map().keys.get(it.key_id)?.partner));
            let is_needed = |id: &u32| {
                !self.node.map().sellers.restricted.is_empty()
                    && !SellerRule::new(self.node.map(), self.node.now_ms()).is_built_in(*id)
            };
            if let Some(partner) = partner.filter(is_needed) {
                let _retried_later = self.change_sellers("", partner, Action::RunsShop(true)).await;
            }
        })
    }

    pub fn change_sellers<'a>(
        &'a self,
        organiser: &'a str,
        partner_id: u32,
        action: Action,
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            let change =
                Change::ChangeSellers(ChangeSellers { organiser: organiser.into(), partner_id, action: Some(action) });
            match author::with_organiser(organiser, self.node.parts.cluster.change_map(change)).await {
                Ok(_) => Ok(()),
                Err(MapFailure::Rejected(MapRejection::TooLarge)) => {
                    Err(Problem::bad_request(message!("agents.limit")).into())
                }
                Err(MapFailure::Rejected(MapRejection::EpochMoved)) => {
                    Err(Problem::new(Reason::Busy, "another agent was added at the same time. Try again").into())
                }
                Err(failure) => Err(map_change_failed(failure)),
            }
        })
    }

    /// Reports an event as unknown to an agent that was never invited to it.
    pub fn check_agent_event(&self, caller: &Caller, event_id: SaleId) -> Result<(), Problem> {
        match self.node.agent_of(caller) {
            Some(agent) if self.node.map().grants(&self.node.event_entry(event_id)?, agent).next().is_none() => {
                Err(Problem::unknown_event(event_id))
            }
            _ => Ok(()),
        }
    }
}

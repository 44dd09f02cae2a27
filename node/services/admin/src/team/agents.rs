//! Invites and removes an organiser's agents, excludes partners, and limits what an agent sees.
//!
//! An *agent* is a partner that an organiser has created. Its people are box-office clerks who sell in its name.
//! `events::sellers` gives it events, and the HTTP layer lists the routes that it may use.

use std::collections::BTreeSet;
use std::ops::Range;

use onsale_api::agents::{AgentList, AgentView, InviteAgent, InvitedAgent};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{EventSummary, SeatCounts};
use onsale_api::team::InviteMember;
use onsale_auth::role::Role;
use onsale_cluster::author;
use onsale_cluster::map::{Map, MapRejection, Partner};
use onsale_cluster::node::MapFailure;
use onsale_domain::ids::IdempotencyKey;
use onsale_engine::sellers::SellerRule;
use onsale_proto::log::v1::ChangeSellers;
use onsale_proto::log::v1::change_sellers::Action;
use onsale_proto::log::v1::map_change::Change;
use onsale_units::message;

use crate::refusals::map_change_failed;
use crate::{Admin, house_box_office};

/// The partner IDs of agents, which are also their channels.
const AGENT_IDS: Range<u32> = 40_000..60_000;

fn known_partners<'a>(map: &'a Map, organiser: &'a str) -> impl Iterator<Item = &'a Partner> {
    map.partners.values().filter(move |it| map.sellers.is_known_to(organiser, it.id))
}

impl Admin {
    pub fn list_agents(&self, caller: &Operator, organiser: &str) -> AgentList {
        let (map, rule, counter) =
            (self.map(), SellerRule::new(self.map(), self.now_ms()), house_box_office::partner());
        let view = |partner: &Partner| {
            let agent = map.sellers.agent(organiser, partner.id).cloned().unwrap_or_default();
            let ids = |is_series: bool| {
                let grants = agent.grants.iter().filter(|it| !it.is_withdrawn && it.is_series == is_series);
                Vec::from_iter(grants.map(|it| it.id))
            };
            let people = map.keys.values().filter(|key| key.partner == partner.id && super::members::is_agent(key));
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
        AgentList { agents }
    }

    pub async fn invite_agent(
        &self,
        caller: &Operator,
        key: IdempotencyKey,
        organiser: String,
        request: InviteAgent,
    ) -> Answer<InvitedAgent> {
        self.require_owner()?;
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
        let (partner_id, invitation) = self.invite_as(caller, key, member, as_agent).await?;
        Ok(InvitedAgent { partner_id, invitation })
    }

    /// Returns the ID of the organiser's agent with this name, and creates the agent if necessary.
    pub(super) async fn agent_named(&self, organiser: &str, name: &str) -> Answer<u32> {
        let map = self.map();
        let is_same = |it: &Partner| onsale_units::text::same_in_order(&it.name, name);
        let is_own = |it: &Partner| map.sellers.owner(it.id).is_some();
        if let Some(own) = known_partners(&map, organiser).find(|it| is_same(it) && is_own(it)) {
            return Ok(own.id);
        }
        // A policy names a partner by its name or its ID, so neither may become ambiguous.
        let is_reserved = [house_box_office::partner(), crate::shop::partner()].iter().any(is_same);
        if is_reserved || !name.chars().any(char::is_alphabetic) || known_partners(&map, organiser).any(is_same) {
            return Err(Problem::bad_request(message!("agents.name")).into());
        }
        let taken = BTreeSet::from_iter(map.partners.values().flat_map(|it| [it.id, u32::from(it.channel)]));
        let id = AGENT_IDS.into_iter().find(|id| !taken.contains(id));
        let id = id.ok_or_else(|| Problem::bad_request(message!("agents.limit")))?;
        self.change_sellers(organiser, id, Action::AddAgent(name.into())).await?;
        Ok(id)
    }

    pub async fn exclude_partner(&self, organiser: &str, partner: u32, is_excluded: bool) -> Answer<()> {
        if self.map().partners.get(&partner) == Some(&house_box_office::partner()) {
            return Err(Problem::bad_request(
                "your own counter cannot be excluded. Remove its clerks from the team instead",
            )
            .into());
        }
        if !is_excluded {
            self.require_owner()?;
        }
        self.change_sellers(organiser, partner, Action::Exclude(is_excluded)).await
    }

    pub async fn remove_agent(&self, organiser: &str, partner: u32) -> Answer<()> {
        self.require_owner()?;
        self.change_sellers(organiser, partner, Action::Remove(true)).await
    }

    pub async fn mark_shop(&self, partner: u32, is_shop: bool) -> Answer<()> {
        self.change_sellers("", partner, Action::RunsShop(is_shop)).await
    }

    /// Marks the partner of this node's own shop, once that matters. Call it again whenever the map changes.
    pub async fn admit_shop(&self, api_key: &str) {
        let partner = onsale_auth::key::parse(api_key).and_then(|it| Some(self.map().keys.get(it.key_id)?.partner));
        let is_needed = |id: &u32| {
            !self.map().sellers.restricted.is_empty() && !SellerRule::new(self.map(), self.now_ms()).is_built_in(*id)
        };
        if let Some(partner) = partner.filter(is_needed) {
            let _retried_later = self.mark_shop(partner, true).await;
        }
    }

    pub(crate) async fn change_sellers(&self, organiser: &str, partner_id: u32, action: Action) -> Answer<()> {
        let change =
            Change::ChangeSellers(ChangeSellers { organiser: organiser.into(), partner_id, action: Some(action) });
        match author::with_organiser(organiser, Box::pin(self.parts.cluster.change_map(change))).await {
            Ok(_) => Ok(()),
            Err(MapFailure::Rejected(MapRejection::TooLarge)) => {
                Err(Problem::bad_request(message!("agents.limit")).into())
            }
            Err(MapFailure::Rejected(MapRejection::EpochMoved)) => {
                Err(Problem::new(Reason::Busy, "another agent was added at the same time. Try again").into())
            }
            Err(failure) => Err(map_change_failed(failure)),
        }
    }

    /// Returns the agent for which the caller works, if any.
    pub fn agent_of(&self, caller: &Operator) -> Option<u32> {
        // A caller may have lost its key since, or have no partner while it lacks a second factor.
        let map = self.map();
        let stored = map.keys.get(&caller.key_id).map(|key| key.partner);
        let mut partners = caller.sells_as.map(|it| it.0.0).into_iter().chain(stored);
        partners.find(|id| map.sellers.owner(*id).is_some())
    }

    /// Reports an event as unknown to an agent that was never invited to it.
    pub fn check_agent_event(&self, caller: &Operator, event_id: u64) -> Result<(), Problem> {
        match self.agent_of(caller) {
            Some(agent) if self.map().grants(&self.event_entry(event_id)?, agent).next().is_none() => {
                Err(Problem::unknown_event(event_id))
            }
            _ => Ok(()),
        }
    }

    /// Returns an event's summary. An agent gets it without the organiser's totals, note and other allotments.
    /// Its `seats.sold` is what it has used of its allotment, including its holds.
    pub async fn summary_for(&self, caller: &Operator, event_id: u64) -> Answer<EventSummary> {
        let mut summary = self.summary(event_id).await?;
        if self.agent_of(caller).is_some() {
            let (_, channel) = crate::seller(caller);
            let used = self.query(event_id, move |sale, _| sale.channel_used(channel)).await?;
            let SeatCounts { total, free, .. } = summary.seats;
            summary.seats = SeatCounts { total, free, sold: used.into(), ..SeatCounts::default() };
            (summary.holds, summary.orders) = (0, 0);
            summary.note.clear();
            summary.rules.channels.retain(|it| it.channel == channel.0);
        }
        Ok(summary)
    }
}

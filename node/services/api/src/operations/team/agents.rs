//! An organiser's agents, and the partners that may not sell for it.

use onsale_auth::role::Right::*;

use crate::agents::{AgentList, ExcludePartner, InviteAgent, InvitedAgent, MarkShop};
use crate::operation::{needs, operations};
use crate::profile::OrganiserQuery;

operations! {
    /// Lists an organiser's agents and the platform's partners, with their invitations.
    ListAgents: GET "/v1/agents" {
        policy: needs(ReadKeys).organiser_scoped(),
        query: OrganiserQuery,
        response: AgentList,
    }

    /// Invites a person to sell for an agent, and creates the agent if its name is new.
    InviteToAgent: POST "/v1/agents" {
        policy: needs(ManageKeys).organiser_scoped(),
        query: OrganiserQuery,
        body: InviteAgent,
        response: InvitedAgent,
    }

    /// Withdraws all of a partner's invitations, and ends an agent's access. Orders and accounts stay.
    RemoveAgent: DELETE "/v1/agents/{partner_id}" {
        policy: needs(ManageKeys).organiser_scoped(),
        path: { partner_id: u32 },
        query: OrganiserQuery,
    }

    /// Excludes a partner from the organiser's present and future events, or ends the exclusion.
    SetPartnerExclusion: PUT "/v1/agents/{partner_id}/exclusion" {
        policy: needs(ManageEvents).organiser_scoped(),
        path: { partner_id: u32 },
        query: OrganiserQuery,
        body: ExcludePartner,
    }

    /// Declares that the shop sells as this partner, which then needs no invitations.
    MarkShopPartner: PUT "/v1/partners/{partner_id}/shop" {
        policy: needs(ManagePartners),
        path: { partner_id: u32 },
        body: MarkShop,
    }
}

//! Membership plans and their cards.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};

use crate::members::{ChangeMembership, FindMember, MemberList, MemberMatches, MemberQuery, MembershipPlans};
use crate::operation::{TicketIndex, needs, operations};
use crate::reports::CSV;
use crate::responses::Applied;

operations! {
    /// Lists the membership plans.
    ListMembershipPlans: GET "/v1/membership-plans" {
        policy: needs(ReadEvents).organiser_scoped(),
        response: MembershipPlans,
    }

    /// Lists or finds the cards of a membership plan, newest first.
    ListMembers: GET "/v1/events/{event_id}/members" {
        policy: needs(ReadPersonal).all_orders(),
        path: { event_id: SaleId },
        query: MemberQuery,
        response: MemberList,
    }

    /// Exports the cards of a membership plan.
    ExportMembers: GET "/v1/events/{event_id}/members/export" {
        policy: needs(ReadPersonal).all_orders(),
        path: { event_id: SaleId },
        query: MemberQuery,
        output: Reply,
        docs: |docs| docs.file_response(CSV),
    }

    /// Changes the dates of a membership, or ends or resumes it. No money moves.
    ChangeMemberCard: PATCH "/v1/events/{event_id}/orders/{order_id}/tickets/{place}/membership" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId, order_id: OrderId, place: TicketIndex },
        body: ChangeMembership,
        response: Applied,
    }

    /// Finds up to ten of the organiser's members, with their benefits in this event.
    FindMembers: POST "/v1/events/{event_id}/counter/members" {
        policy: needs(SellAtCounter).all_orders(),
        path: { event_id: SaleId },
        body: FindMember,
        response: MemberMatches,
    }
}

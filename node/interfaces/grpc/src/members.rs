//! `CheckMember`: finds a verified buyer's memberships, and applies one to a hold. Also converts cards and terms for
//! other responses.

use onsale_core::ids::{HoldId, SaleId};
use onsale_core::rejection::Phase;
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::promotions::memberships::{Card, Plan, Term};
use onsale_engine::customers::{Customers, address_key};
use onsale_engine::shops::is_own_shop;
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use crate::privacy::SubjectCall;
use crate::sales::parse_id;
use crate::status::unavailable;
use crate::{Port, output, status};

pub(crate) async fn check(
    port: &Port,
    request: Request<pb::CheckMemberRequest>,
) -> Result<pb::CheckMemberResponse, Status> {
    let partners = port.partners()?;
    let call = SubjectCall::admit(partners, &request)?;
    let (message, router) = (request.into_inner(), &*partners.router);
    let event = SaleId(message.event_id);
    partners.check_visible(&call.caller, event)?;
    let entry = router.event(event).ok_or_else(status::unknown_event)?;
    let has_hold = message.attach || !message.hold_id.is_empty();
    let hold = has_hold.then(|| parse_id("hold_id", &message.hold_id).map(HoldId)).transpose()?;
    let customers = Customers::of(router).ok_or_else(status::no_leader)?;

    // Other partners must not learn who is a member. They vouch for their buyers with `PlaceHold.member`.
    let master = router.master_file().open().ok().filter(|_| is_own_shop(router.cluster(), call.caller.partner));
    let Some(key) = master.and_then(|master| address_key(&master, &entry.organiser, &message.mail)) else {
        return Ok(pb::CheckMemberResponse::default());
    };
    let cards = Box::pin(customers.cards_with_key(&entry.organiser, key)).await.map_err(unavailable)?;
    let benefit = customers.benefit(event, &cards, call.caller.channel, hold).await.map_err(unavailable)?;
    let mut response = pb::CheckMemberResponse::default();
    // A membership plan is sold as an event of its own.
    for (plan, found) in &cards {
        let cards = found.cards.iter().map(|card| card_message(*plan, &found.plan, card));
        response.cards.extend(cards.map(|it| pb::MembershipCard { can_renew: it.can_renew && found.is_on_sale, ..it }));
    }
    if let Some((member, tickets_left)) = &benefit {
        (response.member, response.tickets_left) = (member.class.as_str().into(), *tickets_left);
    }
    if let Some(hold) = hold.filter(|_| message.attach && !cards.is_empty()) {
        let member = benefit.map(|(member, _)| Box::new(member));
        call.send(vec![(event, Service::AttachMember { hold, member })]).await?;
    }
    Ok(response)
}

/// Returns the state of a ticket that is a membership card.
pub(crate) fn card(sale: &Sale, event_id: SaleId, ticket: &Ticket, now_ms: u64) -> Option<pb::MembershipCard> {
    let card = card_message(event_id, sale.membership_plan()?, &sale.member_card(ticket, now_ms)?);
    Some(pb::MembershipCard { can_renew: card.can_renew && sale.phase_at(now_ms) == Phase::Open, ..card })
}

fn card_message(event_id: SaleId, plan: &Plan, card: &Card) -> pb::MembershipCard {
    pb::MembershipCard {
        event_id: event_id.0,
        order_id: output::id(card.order.0),
        place: u32::from(card.number.place) + 1,
        member_class: plan.class.as_str().into(),
        status: card.status.name().into(),
        first_day: card.period.first.into(),
        last_day: card.period.last.into(),
        can_renew: card.can_renew,
    }
}

pub(crate) fn terms(sale: &Sale, now_ms: u64) -> Option<pb::MembershipTerms> {
    let plan = sale.membership_plan()?;
    let (months, first, last) = match plan.term {
        Term::Fixed { period } => (0, period.first, period.last),
        Term::FromPurchase { months } => (months, 0, 0),
    };
    let today = plan.day(now_ms);
    Some(pb::MembershipTerms {
        months: months.into(),
        first_day: first.into(),
        last_day: last.into(),
        is_over: plan.term.period_from(today).last < today,
        tickets_per_event: plan.tickets_per_event.into(),
        enters_all: plan.entry.is_none(),
        entry_event_ids: plan.entry.iter().flatten().map(|it| it.0).collect(),
    })
}

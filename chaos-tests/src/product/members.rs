//! Generates what members do, and checks that none gets more member tickets than a card allows.

use std::sync::Arc;

use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::ids::HoldId;
use onsale_domain::memberships::{CardChange, Member, MembershipChange, Plan, Term, Visit};
use onsale_domain::price::PurchaseOptions;

use super::draw::{Draw, standing, word};
use super::fixture::REHEARSAL;

const CARDS: u32 = 2;
const TICKETS_MAX: u32 = 2;

#[rustfmt::skip] // A table.
pub fn generate(d: &Draw<'_>) -> Option<()> {
    let card = u64::from(d.below(CARDS));
    match d.below(5) {
        0 => d.send(Service::RecordVisit { card, visit: Visit { day: 1, scan_id: d.id() as u64, is_exit: d.one_in(3) } }),
        1 => manage(&d.at(REHEARSAL)?),
        _ => {
            let (hold, member) = (HoldId(d.id()), Member { class: word("club"), cards: [card].into(), tickets_max: TICKETS_MAX });
            d.send(Service::AttachMember { hold, member: Some(Box::new(member)) })?;
            d.hold_seats(hold, standing(1 + d.below(2) as u16), &PurchaseOptions::default())?;
            // Other generators pay for, change or release the holds that stay.
            if d.one_in(2) { d.confirm(hold).map(drop) } else { Some(()) }
        }
    }
}

#[rustfmt::skip] // A table.
fn manage(d: &Draw<'_>) -> Option<()> {
    let plan = Plan { class: word("club"), term: Term::FromPurchase { months: 12 }, tickets_per_event: 2, entry: None, offsets: Vec::new() };
    let change = match d.order() {
        Some(order) => MembershipChange::Cards { cards: vec![CardChange { order, place: 0, period: None, is_ended: Some(d.one_in(2)) }] },
        None => MembershipChange::Plan { plan: Arc::new(plan) },
    };
    d.send(Service::ChangeMemberships { change })?;
    d.organiser()?.0.send(Service::ListMembershipPlan { event: REHEARSAL })
}

/// After a loss of data, reinstated orders may exceed the allowance, so this applies only without one.
pub fn check(sale: &Sale) -> Option<String> {
    (0..u64::from(CARDS)).find_map(|card| {
        let tickets = sale.member_tickets(&[card].into(), None);
        (tickets > TICKETS_MAX).then(|| format!("card {card} has {tickets} member tickets"))
    })
}

//! Generates what members do, and checks that none gets more member tickets than a card allows, and that the public
//! gets nothing during a presale.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::hold_request::PlaceHold;
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::price::PurchaseOptions;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::promotions::memberships::{CardChange, Member, MembershipChange, Period, Plan, Term, Visit};

use super::draw::{Draw, cart, standing, word};
use super::fixture::{self, REHEARSAL};

const CARDS: u32 = 2;
const TICKETS_MAX: u32 = 2;

#[rustfmt::skip] // A table.
pub fn generate(d: &Draw<'_>) -> Option<()> {
    let card = u64::from(d.below(CARDS));
    match d.below(6) {
        0 => d.send(Service::RecordVisit { card, visit: Visit { day: 1, scan_id: d.id() as u64, is_exit: d.one_in(3) }, needs_place: d.one_in(2) }),
        1 => manage(&d.at(REHEARSAL)?),
        2 => buy_during_presale(d),
        _ => {
            let (hold, member) = (HoldId(d.id()), Member { class: word("club"), cards: [card].into(), tickets_max: TICKETS_MAX });
            d.send(Service::AttachMember { hold, member: Some(Box::new(member)) })?;
            d.hold_seats(hold, standing(1 + d.below(2) as u16), &PurchaseOptions::default())?;
            // Other generators pay for, change or release the holds that stay.
            if d.one_in(2) { d.confirm(hold).map(drop) } else { Some(()) }
        }
    }
}

/// Starts a presale that is so short that it often ends before a public buyer's hold, whose key `is_public`.
fn buy_during_presale(d: &Draw<'_>) -> Option<()> {
    let mut prices = Arc::unwrap_or_clone(fixture::prices(d.below(3)));
    prices.list.presale_until_ms = d.now_ms + d.pick([1, 50, 300])?;
    d.send(Command::SetPrices(Arc::new(prices)))?;
    let (hold, cart) = (HoldId(d.id()), cart(standing(1)));
    let options = PurchaseOptions { member: word(d.pick(["", "season"])?), ..PurchaseOptions::default() };
    d.send(Command::PlaceHold(PlaceHold {
        hold,
        buyer: BuyerId(!hold.0),
        ttl_ms: 0,
        lines: &cart.lines,
        seats: &[],
        sections: &[],
        token: None,
        options: Some(&options),
    }))?;
    d.confirm(hold).map(drop)
}

fn is_public(hold: HoldId, buyer: BuyerId) -> bool {
    buyer.0 == !hold.0
}

#[rustfmt::skip] // A table.
fn manage(d: &Draw<'_>) -> Option<()> {
    let plan = Plan { class: word("club"), term: Term::FromPurchase { months: 12 }, tickets_per_event: 2, needs_place: d.sale.has(Feature::CardPlaces), entry: None, offsets: Vec::new() };
    let change = match d.order() {
        Some(order) if d.sale.has(Feature::UndoneCardDates) && d.one_in(2) => MembershipChange::ImportedDates {
            import: d.sale.extensions().imports.last().map_or(0, |it| it.id),
            cards: vec![CardChange { order, place: 0, period: Some(Period { first: 1, last: d.pick([2, 60_000])? }), is_ended: None }],
        },
        Some(order) => MembershipChange::Cards { cards: vec![CardChange { order, place: 0, period: None, is_ended: Some(d.one_in(2)) }] },
        None => MembershipChange::Plan { plan: Arc::new(plan) },
    };
    d.send(Service::ChangeMemberships { change })?;
    d.organiser()?.0.send(Service::ListMembershipPlan { event: REHEARSAL })
}

/// After a loss of data, reinstated orders may exceed the allowance, so this applies only without one.
pub fn check(sale: &Sale) -> Option<String> {
    let is_early =
        |it: &OrderId| sale.price_of_order(*it).is_some_and(|it| it.price.at_ms < it.price_list.list.presale_until_ms);
    if let Some(order) = sale.orders().filter(|it| is_public(it.hold, it.buyer)).map(|it| it.id).find(is_early) {
        return Some(format!("the public bought {order:?} during the presale"));
    }
    (0..u64::from(CARDS)).find_map(|card| {
        let tickets = sale.member_tickets(&[card].into(), None);
        (tickets > TICKETS_MAX).then(|| format!("card {card} has {tickets} member tickets"))
    })
}

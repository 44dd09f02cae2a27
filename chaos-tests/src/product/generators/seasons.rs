//! Generators for season cards, renewals, and season tickets at the counter.

use onsale_core::features::Feature;
use onsale_core::ids::{BuyerId, HoldId, OrderId, SeatRef};
use onsale_core::price::PurchaseOptions;
use onsale_domain::command::{Command, Service};
use onsale_domain::packages::seasons::renewal::{Invitation, Offer, Period};

use super::Generator;
use super::transactions::some_dates;
use crate::product::draw::{Draw, cart, reference, standing};
use crate::product::oracle::Intent;

pub(crate) const GENERATORS: &[Generator] = &[(5, renew_at_counter), (1, keep_standing_places), (6, change_card)];

const OWNER_OF_THE_REST: OrderId = OrderId(1);

fn season_order(d: &Draw<'_>) -> Option<OrderId> {
    let orders = d.sale.orders().map(|it| it.id);
    d.pick(orders.filter(|it| d.sale.season(*it).is_some() && d.sale.tickets(*it).is_ok()))
}

/// The deadline is so close that it often passes during the purchase.
fn renew_at_counter(d: &Draw<'_>) -> Option<()> {
    let (events, run, old) = (some_dates(d), d.single_seat(), season_order(d).unwrap_or(OrderId(d.id())));
    let period = Period {
        previous: "Last season".into(),
        until_ms: d.now_ms + if d.one_in(3) { 500 } else { 15_000 },
        secret: 7,
    };
    let (seat, code) = (SeatRef { section: run.section, seat: run.first }, period.code(old));
    let (hold, order) = (HoldId(d.id()), OrderId(d.id()));
    d.intend(Intent::Season(order, events.clone()));
    for event in &events {
        let (date, places) = (d.at(*event)?, vec![(seat, "adult".into())]);
        date.send(Service::OfferRenewals { period: period.clone(), offers: vec![Offer { order: old, places }] })?;
        date.send(Service::HoldRenewal { hold, buyer: BuyerId(0), code, cart: Box::new(cart(run)) })?;
    }
    let invitation = Invitation {
        period,
        season: "Next season".into(),
        event: d.event,
        events: events.iter().copied().filter(|it| *it != d.event).collect(),
        shop_url: String::new(),
    };
    d.send(Service::InviteRenewals { invitation: invitation.into(), orders: vec![old] })?;
    if d.one_in(4) {
        return Some(());
    }
    let prices = if d.sale.has(Feature::LostSeasonParts) { vec![1_000; events.len()] } else { Vec::new() };
    d.send(Service::SellSeasonAtCounter { hold, order, events, payment: reference(), tender: d.tender(), prices })
}

/// Keeps all but one of the standing places for a short time, so that buyers and the renewal compete for them.
fn keep_standing_places(d: &Draw<'_>) -> Option<()> {
    let (run, old, hold) = (standing(1), OrderId(d.id()), HoldId(d.id()));
    let period = Period { previous: "Last season".into(), until_ms: d.now_ms + 500, secret: 7 };
    let kept = d.sale.available_places(run.section).checked_sub(1)?;
    let offer = |order, count: u32| Offer {
        order,
        places: vec![(SeatRef { section: run.section, seat: 0 }, "adult".into()); count as usize],
    };
    let offers = vec![offer(old, 1), offer(OWNER_OF_THE_REST, kept.checked_sub(1)?)];
    let code = period.code(old);
    d.send(Service::OfferRenewals { period: period.clone(), offers })?;
    d.hold_seats(HoldId(d.id()), standing(1 + d.below(2) as u16), &PurchaseOptions::default())?;
    d.send(Service::HoldRenewal { hold, buyer: BuyerId(0), code, cart: Box::new(cart(run)) })?;
    // Otherwise the next renewals would keep these places again.
    d.send(Service::OfferRenewals { period, offers: vec![offer(OWNER_OF_THE_REST, 0)] })
}

fn change_card(d: &Draw<'_>) -> Option<()> {
    let order = season_order(d)?;
    let place = d.pick(d.sale.tickets(order).ok()?)?.number.place;
    d.send(Command::SetTicketSecret { secret: [d.event.0 as u8; 32] })?;
    if d.one_in(2) || !d.sale.has(onsale_core::features::Feature::SeasonCards) {
        return d.send(Command::ReissueTicket { order, place });
    }
    let medium = Some(if d.one_in(4) { String::new() } else { format!("{:x}", d.id()) });
    d.send(Service::DescribeTicket { order, place, holder: None, medium, by_staff: true })
}

//! The gap: what partners were told after the moment of a restore, as far as the backup knows it.
//!
//! It is the difference between two states, so it is right across a hole in the log, too.

use std::collections::{BTreeMap, BTreeSet};

use cluster::map::Map;
use domain::Sale;
use domain::after_sale::Source;
use domain::hold::Hold;
use domain::ids::OrderId;
use domain::order::{Order, OrderState};
use domain::outcome::SeatRuns;
use domain::till::Purpose;
use onsale_api::gap::{Channel, Gap, Line, Recorded};
use onsale_api::requests::{Acknowledged, Reinstate, ReinstatedPrice, ReinstatedSeats};
use onsale_api::text::id_text;

use crate::cut::Seen;
use crate::{moment, now_ms};

/// Returns what happened to the orders and holds of an event from one state to another; `None`: it did not exist.
pub(crate) fn between(event_id: u64, then: Option<&Sale>, last: &Sale, seen: &Seen) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut confirmed = BTreeSet::new();
    for (number, order) in (1..).zip(last.orders()) {
        let before = then.and_then(|sale| sale.order(order.id));
        let is_paid = order.state == OrderState::Paid;
        let (told, by_hand) = match (then, &before) {
            (_, Some(before)) if *before == order => continue,
            (Some(then), Some(_)) if !is_paid => {
                (Acknowledged::Cancelled, unlike_a_cancel(then, order.id))
            }
            (_, Some(_)) => (
                Acknowledged::Shrunk,
                Some("some of its tickets were returned"),
            ),
            (_, None) if is_paid => (Acknowledged::Confirmed, unlike_a_purchase(last, order.id)),
            (_, None) => (
                Acknowledged::ConfirmedAndCancelled,
                unlike_a_cancel(last, order.id),
            ),
        };
        let by_hand = by_hand.or_else(|| exchanged_at_counter(then, last, order.id));
        let mut what = of_order(told, last, &order);
        what.number = Some(number);
        if let Some((price, wishes)) = what
            .price
            .as_mut()
            .zip(seen.wishes.get(&(event_id, order.hold)))
        {
            price.codes = wishes
                .codes
                .iter()
                .map(|code| code.as_str().into())
                .collect();
            price.member = wishes.member.as_str().into();
        }
        let trip = seen
            .wishes
            .get(&(event_id, order.hold))
            .and_then(|wishes| wishes.trip);
        if let Some((from, to)) = trip {
            what.trip = vec![from.as_str().into(), to.as_str().into()];
        }
        confirmed.insert(order.hold);
        lines.push(Line {
            event_id,
            by_hand: by_hand.map(str::to_owned),
            what,
        });
    }
    for known in last.image().state().gate.reissued.iter() {
        let is_given = |sale: &Sale| sale.stub(known.ticket).is_some_and(|stub| stub.is_given);
        let ticket = last.ticket(known.ticket).ok();
        if is_given(last)
            && !then.is_some_and(is_given)
            && let Some(order) = ticket.and_then(|ticket| last.order(ticket.order))
        {
            let place = u32::from(known.ticket.place) + 1;
            lines.push(Line {
                event_id,
                by_hand: Some(format!(
                    "its ticket {place} was transferred: the new code is valid, but the \
                     original buyer can read it"
                )),
                what: of_order(Acknowledged::Given, last, &order),
            });
        }
    }
    // Holds that have ended would be in the way of those who got their seats since.
    let now_ms = now_ms();
    let alive = then.into_iter().flat_map(Sale::holds);
    let alive = alive.filter(|hold| hold.deadline_ms > now_ms && !confirmed.contains(&hold.id));
    let released = alive.filter(|hold| last.hold(hold.id).is_none());
    lines.extend(released.map(|hold| Line {
        event_id,
        by_hand: None,
        what: of_hold(last, hold),
    }));
    lines
}

/// Says why an order cannot be entered without the other half of its exchange, which may be in another event.
fn exchanged_at_counter(then: Option<&Sale>, last: &Sale, id: OrderId) -> Option<&'static str> {
    let traces = |sale: &Sale| {
        let paid = sale
            .till_entries(id)
            .filter(|it| it.purpose == Purpose::Exchange);
        paid.count() + sale.case(id).map_or(0, |case| case.rebooked.len())
    };
    (traces(last) > then.map_or(0, traces)).then_some("it is half of an exchange at the counter")
}

/// Says why a hold and its confirmation would not bring an order back with its money where it was.
fn unlike_a_purchase(sale: &Sale, id: OrderId) -> Option<&'static str> {
    let is_plain = |source| [Source::Partner, Source::Payment { order: id }].contains(&source);
    let funds = sale.funds(id);
    let (case, payment) = (sale.case(id), sale.payment(id));
    if funds.len() > 1
        || sale.season(id).is_some()
        || funds.iter().any(|fund| !is_plain(fund.source))
        || payment.is_some_and(|it| it.deal.is_some())
    {
        Some("it is an exchange, a resale or a season ticket, or a voucher paid for it")
    } else if case.is_some_and(|case| case.lease.is_some() || case.gathering.is_some()) {
        Some("it is a lease or a group purchase")
    } else if case.is_some_and(|case| !case.gone.is_empty()) {
        Some("some of its tickets were returned")
    } else if sale.reversals(id).iter().any(|it| it.tickets == 0) {
        Some("it had a goodwill refund")
    } else {
        None
    }
}

/// Says why cancelling an order again could move money twice.
fn unlike_a_cancel(sale: &Sale, id: OrderId) -> Option<&'static str> {
    if sale.season(id).is_some() {
        return Some("it is part of a season ticket");
    }
    let is_partners = sale
        .funds(id)
        .iter()
        .all(|fund| fund.source == Source::Partner);
    (sale.payment(id).is_some() || !is_partners).then_some(
        "it may already have been refunded: check with the payment provider before you \
         cancel it",
    )
}

fn of_order(told: Acknowledged, sale: &Sale, order: &Order) -> Reinstate {
    let price = sale.price_of_order(order.id).map(|priced| {
        let types = &priced.by.list.types;
        let kinds = priced.price.tickets.iter();
        let kinds = kinds.filter_map(|ticket| types.get(usize::from(ticket.kind)));
        let payment = sale.payment(order.id);
        let provider = payment.and_then(|payment| {
            let elsewhere = payment.paying()?.elsewhere.as_deref();
            Some(elsewhere.unwrap_or(&payment.provider).as_str().to_owned())
        });
        ReinstatedPrice {
            total: priced.price.total,
            currency: priced.by.list.currency.clone(),
            ticket_types: kinds.map(|kind| kind.id.clone()).collect(),
            codes: Vec::new(),
            member: String::new(),
            provider,
            may_differ: false,
        }
    });
    let tickets = sale.tickets(order.id).unwrap_or_default();
    let mut reissues: Vec<u16> = tickets.iter().map(|ticket| ticket.generation).collect();
    if reissues.iter().all(|count| *count == 0) {
        reissues.clear();
    }
    let trip = tickets.iter().find_map(|ticket| ticket.trip);
    let stops = trip.into_iter().flat_map(|trip| [trip.from, trip.to]);
    let name = |stop| sale.inventory().line.as_ref()?.stops.get(usize::from(stop));
    Reinstate {
        reissues,
        told,
        partner_id: order.partner.0,
        channel: order.channel.0,
        hold_id: id_text(order.hold.0),
        order_id: Some(id_text(order.id.0)),
        number: None,
        placed_at: Some(moment(order.placed_at_ms)),
        buyer: id_text(order.buyer.0),
        payment_reference: String::from_utf8_lossy(order.payment.as_bytes()).into_owned(),
        seats: seats(sale, &order.seats),
        trip: stops.filter_map(name).cloned().collect(),
        price,
        only_keep_seats: false,
        keep_codes: false,
    }
}

fn of_hold(sale: &Sale, hold: &Hold) -> Reinstate {
    Reinstate {
        reissues: Vec::new(),
        told: Acknowledged::Released,
        partner_id: hold.partner.0,
        channel: hold.channel.0,
        hold_id: id_text(hold.id.0),
        order_id: None,
        number: None,
        placed_at: Some(moment(hold.placed_at_ms)),
        buyer: id_text(hold.buyer.0),
        payment_reference: String::new(),
        seats: seats(sale, &hold.seats),
        trip: Vec::new(),
        price: None,
        only_keep_seats: false,
        keep_codes: false,
    }
}

fn seats(sale: &Sale, places: &SeatRuns) -> Vec<ReinstatedSeats> {
    let heads = sale.heads(places);
    let runs = heads.as_slice().iter().map(|run| ReinstatedSeats {
        section: run.section,
        first: run.first,
        count: run.count,
    });
    runs.collect()
}

pub(crate) fn by_channel(
    lines: Vec<Line>,
    recordings: Vec<Recorded>,
    map: &Map,
    at_ms: u64,
    complete_ms: u64,
) -> Gap {
    let mut channels = BTreeMap::<_, Vec<Line>>::new();
    for line in lines {
        let of = (line.what.partner_id, line.what.channel);
        channels.entry(of).or_default().push(line);
    }
    let channel = |((partner_id, channel), lines)| {
        let known = map.partners.get(&partner_id);
        Channel {
            partner_id,
            partner: known.map_or("the house", |known| &known.name).to_owned(),
            channel,
            lines,
        }
    };
    Gap {
        restored_to: moment(at_ms),
        complete_until: moment(complete_ms),
        channels: channels.into_iter().map(channel).collect(),
        recordings,
    }
}

/// The list of what partners were told later, in the restored folder.
pub const GAP_FILE: &str = "gap.json";

//! Computes the *gap*: the changes that were acknowledged to partners after the restore point, as far as the backup has
//! them. `orders reinstate` applies its lines, except those with a reason why they need manual handling.
//!
//! The gap is the difference between two states, so it is correct even across a hole in the log.

use std::collections::{BTreeMap, BTreeSet};

use onsale_api::gap::{Channel, Gap, Line, Recorded};
use onsale_api::requests::{Acknowledged, Reinstate, ReinstatedPrice, ReinstatedSeats};
use onsale_api::text::id_text;
use onsale_core::hold::Hold;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::order::{Order, OrderState};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_domain::Sale;
use onsale_domain::orders::till::Purpose;
use onsale_domain::sale::after_sale::FundSource;
use onsale_map::Map;

use crate::cut::LogFacts;
use crate::{format_time, now_ms};

/// Returns the changes to an event's orders and holds between two states. `base` is `None` if it did not exist yet.
pub(crate) fn between(event_id: SaleId, base: Option<&Sale>, last: &Sale, facts: &LogFacts) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut confirmed = BTreeSet::new();
    // Orders that were placed or changed after the restore point.
    for (number, order) in (1..).zip(last.orders()) {
        let before = base.and_then(|sale| sale.order(order.id));
        let is_paid = order.state == OrderState::Paid;
        // An order that existed at the restore point is unchanged, cancelled or partly returned. A newer one is either
        // still paid or already cancelled. `manual_reason` says why the change cannot be repeated automatically.
        let (kind, manual_reason) = match (base, &before) {
            (_, Some(before)) if *before == order => continue,
            (Some(base), Some(_)) if !is_paid => (Acknowledged::Cancelled, cancel_obstacle(base, order.id)),
            (_, Some(_)) => (Acknowledged::Shrunk, Some("some of its tickets were returned")),
            (_, None) if is_paid => (Acknowledged::Confirmed, purchase_obstacle(last, order.id)),
            (_, None) => (Acknowledged::ConfirmedAndCancelled, cancel_obstacle(last, order.id)),
        };
        let manual_reason = manual_reason.or_else(|| exchange_obstacle(base, last, order.id));
        let mut change = order_change(kind, last, &order);
        change.number = Some(number);
        let options = facts.options.get(&(event_id, order.hold));
        if let Some((price, options)) = change.price.as_mut().zip(options) {
            price.codes = options.codes.iter().map(|it| it.as_str().into()).collect();
            price.member = options.member.as_str().into();
        }
        if let Some((from, to)) = options.and_then(|options| options.trip) {
            change.trip = vec![from.as_str().into(), to.as_str().into()];
        }
        confirmed.insert(order.hold);
        lines.push(Line { event_id: event_id.0, by_hand: manual_reason.map(str::to_owned), request: change });
    }
    // Tickets that were transferred to another person after the restore point. A transfer reissues the ticket's code.
    for reissue in last.image().state().ticket_codes.reissued.iter() {
        let is_transferred = |sale: &Sale| sale.ticket_record(reissue.ticket).is_some_and(|record| record.is_given);
        let ticket = last.ticket(reissue.ticket).ok();
        if is_transferred(last)
            && !base.is_some_and(is_transferred)
            && let Some(order) = ticket.and_then(|ticket| last.order(ticket.order))
        {
            let place = u32::from(reissue.ticket.place) + 1;
            lines.push(Line {
                event_id: event_id.0,
                by_hand: Some(format!(
                    "its ticket {place} was transferred: the new code is valid, but the original buyer can read it"
                )),
                request: order_change(Acknowledged::Given, last, &order),
            });
        }
    }
    // Holds that ended later must be released, or they would block the buyers who got their seats since.
    let now_ms = now_ms();
    let alive = base.into_iter().flat_map(Sale::holds);
    let alive = alive.filter(|hold| hold.deadline_ms > now_ms && !confirmed.contains(&hold.id));
    let released = alive.filter(|hold| last.hold(hold.id).is_none());
    lines.extend(released.map(|hold| Line { event_id: event_id.0, by_hand: None, request: hold_release(last, hold) }));
    lines
}

/// Returns a reason if the order cannot be reinstated without the other half of its exchange, possibly in another
/// event.
fn exchange_obstacle(base: Option<&Sale>, last: &Sale, id: OrderId) -> Option<&'static str> {
    let exchanges = |sale: &Sale| {
        let paid = sale.till_entries(id).filter(|it| it.purpose == Purpose::Exchange);
        paid.count()
            + usize::from(sale.exchanged_from(id).is_some())
            + sale.after_sale_record(id).map_or(0, |record| record.rebooked.len())
    };
    (exchanges(last) > base.map_or(0, exchanges)).then_some("it is half of an exchange at the counter")
}

/// Returns a reason if a plain hold and confirmation would not restore the order with its money in the right accounts.
fn purchase_obstacle(sale: &Sale, id: OrderId) -> Option<&'static str> {
    let is_plain = |source| [FundSource::Partner, FundSource::Payment { order: id }].contains(&source);
    let funds = sale.funds(id);
    // A payment has a `deal` if it is for anything but a plain purchase.
    let (record, payment) = (sale.after_sale_record(id), sale.payment(id));
    if funds.len() > 1
        || sale.season(id).is_some()
        || sale.purchase(id).is_some()
        || funds.iter().any(|fund| !is_plain(fund.source))
        || payment.is_some_and(|it| it.deal.is_some())
    {
        Some("it is an exchange, a resale or a season ticket, or a voucher paid for it")
    } else if record.is_some_and(|record| record.lease.is_some() || record.group_membership.is_some()) {
        Some("it is a lease or a group purchase")
    } else if record.is_some_and(|record| !record.gone.is_empty()) {
        Some("some of its tickets were returned")
    } else if sale.reversals(id).iter().any(|it| it.tickets == 0) {
        Some("it had a goodwill refund")
    } else {
        None
    }
}

/// Returns a reason if cancelling the order again could move money twice.
fn cancel_obstacle(sale: &Sale, id: OrderId) -> Option<&'static str> {
    if sale.season(id).is_some() {
        return Some("it is part of a season ticket");
    }
    let is_partner_funded = sale.funds(id).iter().all(|it| it.source == FundSource::Partner);
    (sale.payment(id).is_some() || !is_partner_funded)
        .then_some("it may already have been refunded: check with the payment provider before you cancel it")
}

fn order_change(kind: Acknowledged, sale: &Sale, order: &Order) -> Reinstate {
    let price = sale.price_of_order(order.id).map(|priced| {
        let types = &priced.price_list.list.types;
        let kinds = priced.price.tickets.iter().filter_map(|ticket| types.get(usize::from(ticket.kind)));
        let chosen = kinds.clone().zip(priced.price.list_prices());
        let mut amounts = Vec::from_iter(chosen.map(|(kind, amount)| kind.pay_up_to.and(Some(amount))));
        if amounts.iter().all(Option::is_none) {
            amounts.clear();
        }
        let payment = sale.payment(order.id);
        let provider = payment.and_then(|payment| {
            // `elsewhere` is set if another provider than the payment's own collected the charge.
            let elsewhere = payment.paying_charge()?.elsewhere.as_deref();
            Some(elsewhere.unwrap_or(&payment.provider).as_str().to_owned())
        });
        ReinstatedPrice {
            total: priced.price.total,
            currency: priced.price_list.list.currency.clone(),
            ticket_types: kinds.map(|kind| kind.id.clone()).collect(),
            amounts,
            codes: Vec::new(),
            member: String::new(),
            provider,
            may_differ: false,
        }
    });
    let tickets = sale.tickets(order.id).unwrap_or_default();
    // A ticket's generation counts how often its code was replaced. The list stays empty if none was.
    let mut reissues: Vec<u16> = tickets.iter().map(|ticket| ticket.generation).collect();
    if reissues.iter().all(|count| *count == 0) {
        reissues.clear();
    }
    let trip = tickets.iter().find_map(|ticket| ticket.trip);
    let stops = trip.into_iter().flat_map(|trip| [trip.from, trip.to]);
    let name = |stop| sale.inventory().line.as_ref()?.stops.get(usize::from(stop));
    Reinstate {
        reissues,
        acknowledged: kind,
        partner_id: order.partner.0,
        channel: order.channel.0,
        hold_id: id_text(order.hold.0),
        order_id: Some(id_text(order.id.0)),
        number: None,
        placed_at: Some(format_time(order.placed_at_ms)),
        buyer: id_text(order.buyer.0),
        payment_reference: String::from_utf8_lossy(order.payment.as_bytes()).into_owned(),
        seats: seats(sale, &order.seats),
        trip: stops.filter_map(name).cloned().collect(),
        price,
        only_keep_seats: false,
        keep_codes: false,
    }
}

fn hold_release(sale: &Sale, hold: &Hold) -> Reinstate {
    Reinstate {
        reissues: Vec::new(),
        acknowledged: Acknowledged::Released,
        partner_id: hold.partner.0,
        channel: hold.channel.0,
        hold_id: id_text(hold.id.0),
        order_id: None,
        number: None,
        placed_at: Some(format_time(hold.placed_at_ms)),
        buyer: id_text(hold.buyer.0),
        payment_reference: String::new(),
        seats: seats(sale, &hold.seats),
        trip: Vec::new(),
        price: None,
        only_keep_seats: false,
        keep_codes: false,
    }
}

/// Lists one place for each ticket, even if the ticket occupies several.
fn seats(sale: &Sale, places: &SeatRuns) -> Vec<ReinstatedSeats> {
    let convert = |&SeatRun { section, first, count }: &SeatRun| ReinstatedSeats { section, first, count };
    sale.primary_places(places).as_slice().iter().map(convert).collect()
}

/// Builds the gap file's contents, with the lines grouped by partner and sales channel.
pub(crate) fn by_channel(lines: Vec<Line>, recordings: Vec<Recorded>, map: &Map, at_ms: u64, complete_ms: u64) -> Gap {
    let mut channels = BTreeMap::<_, Vec<Line>>::new();
    for line in lines {
        channels.entry((line.request.partner_id, line.request.channel)).or_default().push(line);
    }
    let channel = |((partner_id, channel), lines)| {
        let partner = map.partners.get(&partner_id);
        Channel { partner_id, partner: partner.map_or("the house", |partner| &partner.name).to_owned(), channel, lines }
    };
    Gap {
        restored_to: format_time(at_ms),
        complete_until: format_time(complete_ms),
        channels: channels.into_iter().map(channel).collect(),
        recordings,
    }
}

/// The file in the restored directory that contains the gap.
pub const GAP_FILE: &str = "gap.json";
/// The same for a forced takeover. A node writes it only if some orders cannot come back by themselves.
pub const TAKEOVER_GAP_FILE: &str = "gap-takeover.json";

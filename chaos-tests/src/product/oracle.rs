//! Checks that work which spans actors has happened everywhere or nowhere, and that money and shared limits add up.
//!
//! It compares what the generators asked for with orders, tickets, till entries and ledgers, and ignores the protocol's
//! records of transactions. After a loss of data, a difference is allowed if a discrepancy names its orders.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use onsale_core::bounds::PINNED_MS;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::order::OrderState;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::exchanges::TradeIn;
use onsale_domain::money::ledger::Account;
use onsale_domain::orders::season_part::SeasonStatus;
use onsale_domain::orders::till::{Method, Purpose};
use onsale_domain::protocol::{Discrepancy, Finding};

use super::Actors;
use super::fixture::{self, DATES, DISCOUNT_EUROS, RULES, SERIES, SHARED_RULES};

/// Work that a script has attempted.
#[derive(Clone, Debug)]
pub enum Intent {
    /// Starts with the old event.
    Exchange(SaleId, Box<TradeIn>),
    Season(OrderId, Vec<SaleId>),
    Import(OrderId, Vec<SaleId>),
    Basket(OrderId, Vec<SaleId>),
    /// The buyer's order, under which the seller's refund is posted too, and the seller's.
    Resale(OrderId, OrderId),
}

/// Describes work that is still under way.
pub(crate) fn unfinished(actors: &Actors) -> Option<String> {
    actors.iter().find_map(|(id, sale)| {
        let (protocol, header) = (sale.protocol(), sale.after_sale_header());
        let work = [
            ("a message", !protocol.outgoing.is_empty()),
            ("an open transaction", !protocol.open.is_empty()),
            ("a step of a season ticket", sale.has_seasons_due()),
            ("a refund", !sale.extensions().plan.to_refund.is_empty()),
            ("an exchange", !header.rebookings.is_empty()),
            ("an import", header.imports.current.is_some()),
            ("a series update", sale.next_series_update().is_some()),
            ("a pinned hold", sale.holds().any(|it| it.deadline_ms == PINNED_MS)),
        ];
        let (what, _) = work.into_iter().find(|(_, exists)| *exists)?;
        Some(format!("{id:?} still has {what}"))
    })
}

/// Returns whether an envelope belongs to a contact whose export or erasure would miss it.
fn escapes_erasure(sale: &Sale, number: u32) -> bool {
    let owner = sale.owner_of(number).filter(|it| *it != number);
    owner.is_some_and(|it| sale.owner_of(it) != Some(it) || !sale.owned_by(it).contains(&number))
}

/// Returns the violations among actors that have finished their work.
pub fn check(actors: &Actors, intents: &[Intent], has_lost_data: bool) -> Vec<String> {
    let mut violations = Vec::from_iter(unfinished(actors));
    violations.extend(super::customers::check(actors));
    for (id, sale) in actors {
        let lost = (0..sale.vault().total_stored()).filter(|it| escapes_erasure(sale, *it));
        violations.extend(lost.map(|it| format!("{id:?}: no person leads to envelope {it}")));
        violations.extend(super::inventory::oversold(sale).map(|it| format!("{id:?}: {it}")));
        violations.extend(super::members::check(sale).filter(|_| !has_lost_data));
        let broken = onsale_domain::sale::invariants::check(sale);
        violations.extend(broken.iter().map(|it| format!("{id:?}: {it:?}")));
    }
    let found = Vec::from_iter(discrepancies(actors));
    if !has_lost_data {
        violations.extend(super::invoices::check(actors));
        violations.extend(found.iter().map(|it| format!("nothing was lost, but it reports {it:?}")));
    }
    let is_reported = |order: OrderId| {
        let mut differences =
            found.iter().filter(|it| !matches!(it.finding, Finding::Redone | Finding::Overspent { .. }));
        differences.any(|it| it.orders.iter().any(|(_, id)| *id == order))
    };
    for intent in intents {
        let (order, difference) = match intent {
            Intent::Exchange(old, trade_in) => (trade_in.new_order, check_exchange(actors, *old, trade_in)),
            Intent::Season(order, events) => (*order, check_season(actors, *order, events)),
            Intent::Import(order, events) => (*order, check_all_or_none(actors, *order, events)),
            Intent::Basket(order, events) => (*order, check_all_or_none(actors, *order, events)),
            Intent::Resale(order, _) => (*order, None),
        };
        let difference = difference.filter(|_| !is_reported(order));
        violations.extend(difference.map(|it| format!("{it}: {intent:?}")));
    }
    violations.extend(found.iter().filter_map(|it| check_orphan(actors, intents, it)));
    violations.extend(check_clearing(actors, intents, &found));
    violations.extend(check_loans(actors, &is_reported));
    violations.extend(actors.iter().filter_map(|(id, sale)| check_compensations(*id, sale)));
    violations.extend(check_limits(actors));
    violations.extend(super::gift_cards::check(actors, has_lost_data));
    violations.extend(super::bank::check(actors));
    violations.extend(super::bank::check_suspensions(actors));
    violations
        .extend(onsale_domain::promotions::shared_codes::check(&actors.iter().map(|(id, sale)| (*id, sale)).collect()));
    violations.extend(check_series(actors));
    violations
}

pub(crate) fn discrepancies(actors: &Actors) -> impl Iterator<Item = &Discrepancy> {
    actors.values().flat_map(|it| &it.protocol().discrepancies)
}

/// Names how each transaction has ended, such as "exchange_committed", followed by the `findings`.
pub fn outcomes(actors: &Actors) -> impl Iterator<Item = String> {
    let records = actors.values().flat_map(|it| it.protocol().closed.values());
    let decided = records.filter(|it| it.is_coordinator());
    decided.map(|it| format!("{} {}", it.plan.work.name(), it.status.name()).replace(' ', "_")).chain(findings(actors))
}

/// Names what the resolver has done about each discrepancy.
pub(crate) fn findings(actors: &Actors) -> impl Iterator<Item = String> {
    discrepancies(actors).map(|it| match it.finding {
        Finding::Redone => "part_redone".into(),
        Finding::Compensated { .. } => "part_compensated".into(),
        _ => "difference_reported".into(),
    })
}

/// Compares the tickets and the credit that left the old order with those that the new one got.
fn check_exchange(actors: &Actors, old: SaleId, trade_in: &TradeIn) -> Option<String> {
    let (old, new) = (&actors[&old], &actors[&trade_in.new_event]);
    let decision = old.rebooked(trade_in.order, trade_in.new_order);
    let reversal = decision.and_then(|it| old.reversals(trade_in.order).get(it.reversal? as usize));
    let given = reversal.map(|it| (it.tickets, it.credit));

    if let Some((_, credit)) = new.exchanged_from(trade_in.new_order) {
        let taken = (new.issued_ticket_count(trade_in.new_order), credit);
        return (given != Some(taken)).then(|| format!("tickets and credit of {given:?} were exchanged for {taken:?}"));
    }
    let entries = new.till_entries(trade_in.new_order);
    // Release 0.3 sells first, and voids the sale if the old event refuses.
    let is_voided = entries.clone().any(|it| it.purpose == Purpose::Void);
    let credit = entries.take(1).filter(|it| it.tender.method == Method::Other);
    let taken = (new.order(trade_in.new_order).is_some() && !is_voided)
        .then(|| (new.issued_ticket_count(trade_in.new_order), credit.map(|it| it.amount).sum()));
    (given != taken).then(|| format!("tickets and credit of {given:?} were exchanged for {taken:?}"))
}

/// Checks that the new tickets of an exchange whose old order is lost do not duplicate an order from which they descend.
fn check_orphan(actors: &Actors, intents: &[Intent], lost: &Discrepancy) -> Option<String> {
    let (&(event, new), why) = (lost.orders.last()?, Rejection::UnknownOrder);
    let is_kept =
        discrepancies(actors).any(|it| it.orders == lost.orders && matches!(it.finding, Finding::Kept { .. }));
    if lost.finding != (Finding::Lost { why }) || is_kept || actors[&event].tickets(new).is_err() {
        return None;
    }
    let exchange_into = |order| {
        intents.iter().find_map(|intent| match intent {
            Intent::Exchange(old, it) if it.new_order == order => Some((&actors[old], it)),
            _ => None,
        })
    };
    let mut chain = successors(exchange_into(new), |(_, it)| exchange_into(it.order));
    let (sale, trade_in) = chain.find(|(sale, it)| sale.order(it.order).is_some())?;
    let decision = sale.rebooked(trade_in.order, trade_in.new_order);
    (decision.and_then(|it| it.reversal).is_none())
        .then(|| format!("{new:?} is valid beside {:?}: {lost:?}", trade_in.order))
}

fn check_all_or_none(actors: &Actors, order: OrderId, events: &[SaleId]) -> Option<String> {
    let sales = || events.iter().map(|it| &actors[it]);
    if sales().any(|it| it.is_undone_order(order)) && sales().any(|it| it.tickets(order).is_ok()) {
        return Some("its import is undone in only some events".into());
    }
    let placed = Vec::from_iter(events.iter().filter(|it| actors[*it].order(order).is_some()));
    (![0, events.len()].contains(&placed.len())).then(|| format!("only {placed:?} have the order"))
}

fn check_season(actors: &Actors, order: OrderId, events: &[SaleId]) -> Option<String> {
    let parts = Vec::from_iter(events.iter().map(|event| {
        let season = actors[event].season(order);
        season.map_or((SeasonStatus::Unsold, true), |it| (it.standing, it.is_idle()))
    }));
    let (status, _) = parts[0];
    if parts.iter().any(|it| *it != (status, true)) {
        return Some(format!("the parts' statuses and idleness are {parts:?}"));
    }
    let mut cards = BTreeMap::new();
    for sale in events.iter().map(|event| &actors[event]) {
        for ticket in sale.tickets(order).unwrap_or_default() {
            let record = sale.ticket_record(ticket.number).cloned();
            let record = record.unwrap_or_default();
            // The others keep their key while a first event has lost its secret.
            let secret = actors[&events[0]].ticket_secret();
            let card = (secret.and(sale.season_code(&ticket)), record.medium);
            if !record.is_given && *cards.entry(ticket.number.place).or_insert(card.clone()) != card {
                return Some(format!("its card is {card:?} and {cards:?}"));
            }
        }
    }
    let has_tickets = events.iter().any(|it| actors[it].tickets(order).is_ok());
    if has_tickets && status != SeasonStatus::Sold {
        return Some(format!("it is {status:?}, but has valid tickets"));
    }
    check_all_or_none(actors, order, events)
}

/// Checks that the money which passes between events sums to zero. A compensation must restore that, so only a part
/// that is lost or kept without one explains a balance.
fn check_clearing(actors: &Actors, intents: &[Intent], found: &[&Discrepancy]) -> Vec<String> {
    let is_compensated = |lost: &Discrepancy| {
        let mut same = found.iter().filter(|it| it.orders == lost.orders);
        same.any(|it| matches!(it.finding, Finding::Compensated { .. }))
    };
    let unsettled = found.iter().filter(|it| match it.finding {
        Finding::Lost { .. } => !is_compensated(it),
        Finding::Kept { .. } => true,
        _ => false,
    });
    let postings = actors.values().flat_map(|it| it.ledger().postings());
    let shares = postings.flat_map(|posting| {
        let legs = posting.legs.iter().filter(|it| it.account == Account::Clearing);
        legs.map(|leg| ("shares", posting.order, leg.amount))
    });
    // A refund that is marked as paid has the same method, but is money that has left.
    let entries = actors.values().flat_map(Sale::all_till_entries).filter(|it| it.purpose != Purpose::Payout);
    let credits =
        entries.filter(|it| it.tender.method == Method::Other).map(|it| ("exchange credits", it.order, it.amount));

    let parents = parents(actors, intents);
    let purchase = |order| successors(Some(order), |it| parents.get(it).copied()).last().unwrap_or(order);
    let excused = BTreeSet::from_iter(unsettled.flat_map(|it| &it.orders).map(|(_, order)| purchase(*order)));
    let mut sums = BTreeMap::<_, i64>::new();
    for (what, order, amount) in shares.chain(credits) {
        *sums.entry((what, purchase(order))).or_default() += amount;
    }
    sums.retain(|(_, order), sum| *sum != 0 && !excused.contains(order));
    sums.iter().map(|((what, order), sum)| format!("the {what} of {order:?} sum to {sum}")).collect()
}

/// Checks that both events agree on each loan, and that no claim on it is outstanding.
fn check_loans(actors: &Actors, is_reported: &dyn Fn(OrderId) -> bool) -> Option<String> {
    let all = actors.values().map(|it| &it.extensions().purchases);
    all.flat_map(|it| it.loans()).find_map(|loan| {
        let (event, order) = loan.borrower;
        let share = actors[&event].extensions().purchases.shares.get(&loan.id)?;
        let agrees = share.left == loan.left
            && share.status >= loan.claim.status
            && (share.left <= loan.claim.limit || discrepancies(actors).next().is_some());
        (!agrees && !is_reported(order)).then(|| format!("{loan:?} differs from {share:?}"))
    })
}

/// Maps each order that came of an exchange or a resale to the order that it replaced.
fn parents(actors: &Actors, intents: &[Intent]) -> BTreeMap<OrderId, OrderId> {
    let mut parents = BTreeMap::new();
    for intent in intents {
        if let Intent::Exchange(_, trade_in) = intent {
            parents.insert(trade_in.new_order, trade_in.order);
        } else if let Intent::Resale(bought, sold) = intent {
            parents.insert(*bought, *sold);
        }
    }
    for sale in actors.values() {
        for order in sale.orders() {
            let exchanges = sale.after_sale_record(order.id).into_iter().flat_map(|it| &it.exchanges);
            parents.extend(exchanges.map(|(_, new)| (*new, order.id)));
        }
    }
    parents
}

/// Checks that an event which reports a compensation has cancelled what the transaction sold there.
fn check_compensations(event: SaleId, sale: &Sale) -> Option<String> {
    sale.protocol().discrepancies.iter().find_map(|found| {
        // An exchange names its new order last.
        let (_, sold) = found.orders.last()?;
        let is_compensated = matches!(found.finding, Finding::Compensated { .. });
        (is_compensated && sale.tickets(*sold).is_ok())
            .then(|| format!("{event:?} has valid tickets despite {found:?}"))
    })
}

/// Recounts the shared offers from the prices of holds and orders. Without a loss of data, this holds at every moment.
pub(crate) fn check_limits(actors: &Actors) -> Option<String> {
    let mut prices = Vec::new();
    for sale in DATES.iter().map(|date| &actors[date]) {
        let paid = sale.orders().filter(|it| it.state == OrderState::Paid);
        prices.extend(paid.filter_map(|it| sale.price_of_order(it.id)));
        prices.extend(sale.holds().filter_map(|it| sale.price_of_hold(it.id)));
    }
    let is_reported = discrepancies(actors).any(|it| matches!(it.finding, Finding::Overspent { .. }));
    (0..).zip(&RULES[..SHARED_RULES]).find_map(|(index, rule)| {
        let discounts = prices.iter().flat_map(|it| &it.price.discounts);
        let spent: i64 = discounts.filter(|it| it.rule == index).map(|it| it.amount).sum();
        // Count uses by their worth, because an exchange or a resale can divide one between orders.
        let terms = fixture::offer(rule);
        let uses = terms.uses.or(terms.uses_per_code);
        let limit = terms.budget.or(uses.map(|it| i64::from(it) * DISCOUNT_EUROS * 100))?;
        (spent > limit && !is_reported).then(|| format!("the code {rule:?} has given {spent} of {limit}"))
    })
}

fn check_series(actors: &Actors) -> Option<String> {
    let organiser = fixture::organiser();
    let table = &actors.get(&organiser)?.organiser()?.series;
    if let Some(edit) = table.edits.iter().find(|it| it.reports.values().any(Option::is_none)) {
        return Some(format!("a date has not reported on {edit:?}"));
    }
    let series = table.all.get(&SERIES)?;
    series.dates.iter().find_map(|date| {
        let inherited = actors[date].extensions().series.inherited.get(&organiser);
        let (actual, expected) = (inherited.map(|it| &it.details.values), &series.details.values);
        (actual != Some(expected)).then(|| format!("{date:?} has inherited {actual:?}, not {expected:?}"))
    })
}

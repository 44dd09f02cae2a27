//! Describes for operators the unfinished work between actors, and *discrepancies*: transactions of which one actor's
//! part was lost, or that overspent a shared limit. The *resolver* is the task that finds them.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Work;
use onsale_domain::packages::seasons::round::{Goal, Round};
use onsale_domain::protocol::{DIRECTORY, Discrepancy, Finding, Pending, Serial, Status};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ledger::format_amount;
use crate::problem::Problem;
use crate::text::id_text;

pub const ITEMS_MAX: usize = 500;
/// The most orders that a sentence names.
const NAMED_ORDERS_MAX: usize = 20;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct TransactionList {
    /// The oldest 500, oldest first.
    pub pending: Vec<PendingWork>,
    /// The oldest 500, oldest first.
    pub discrepancies: Vec<DiscrepancyView>,
    /// The events and organisers that could not be read, so their work is not listed.
    pub unreachable_actors: BTreeSet<u64>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct PendingWork {
    /// The ID of the event or organiser that waits.
    pub actor_id: u64,
    /// message, transaction, legacy (begun before log level 4) or reinstatement.
    pub kind: String,
    /// The kind of work, such as `exchange`.
    pub subject: String,
    /// waiting, prepared, aborted, committed or reversed.
    pub state: String,
    /// The actors that it waits for. 0 is the cluster's directory of events.
    pub peers: Vec<u64>,
    pub orders: Vec<AffectedOrder>,
    /// The seconds since its latest step, if that time is recorded.
    pub age_s: Option<u64>,
    /// The number of messages, or 1.
    pub count: usize,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "TransactionDiscrepancy")]
pub struct DiscrepancyView {
    pub discrepancy_id: String,
    /// The ID of the event or organiser that reports it.
    pub actor_id: u64,
    /// The kind of work, such as `exchange`.
    pub subject: String,
    /// What became of that actor's part: redone, lost, compensated, kept or overspent. Later versions may add more.
    pub finding: String,
    /// The actor whose part is lost, if that is another one.
    pub peer: Option<u64>,
    pub orders: Vec<AffectedOrder>,
    pub age_s: u64,
    /// What happened, and what to do.
    pub detail: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct AffectedOrder {
    pub event_id: u64,
    pub order_id: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ResolverQuery {
    /// The ID of one event or organiser. Defaults to all.
    pub actor_id: Option<u64>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct ResolverStarted {
    /// The number of actors in which the resolver has started.
    pub actors: usize,
    /// The events and organisers that did not answer in time.
    pub unreachable_actors: BTreeSet<u64>,
}

impl TransactionList {
    /// Adds the work and discrepancies of other actors, and keeps the oldest.
    pub fn add(&mut self, other: TransactionList) {
        self.pending.extend(other.pending);
        self.pending.sort_by_key(|it| (Reverse(it.age_s), it.actor_id));
        self.pending.truncate(ITEMS_MAX);
        self.discrepancies.extend(other.discrepancies);
        self.discrepancies.sort_by_key(|it| (Reverse(it.age_s), it.actor_id));
        self.discrepancies.truncate(ITEMS_MAX);
    }
}

impl PendingWork {
    pub fn new(actor: SaleId, work: &Pending, now_ms: u64) -> PendingWork {
        PendingWork {
            actor_id: actor.0,
            kind: work.kind.name().into(),
            subject: work.subject.into(),
            state: work.state.into(),
            peers: work.peers.iter().map(|peer| peer.0).collect(),
            orders: AffectedOrder::list(&work.orders),
            age_s: work.since_ms.map(|ms| now_ms.saturating_sub(ms) / 1_000),
            count: work.count,
        }
    }
}

impl DiscrepancyView {
    pub fn new(actor: SaleId, sale: &Sale, found: &Discrepancy, now_ms: u64) -> DiscrepancyView {
        let (finding, peer) = match found.finding {
            Finding::Redone => ("redone", None),
            Finding::Lost { .. } => ("lost", None),
            Finding::Compensated { peer } => ("compensated", Some(peer.0)),
            Finding::Kept { peer } => ("kept", Some(peer.0)),
            Finding::Overspent { .. } => ("overspent", None),
        };
        let result = describe_finding(actor, sale, found);
        let (Serial { epoch, number }, orders) = (found.serial, AffectedOrder::list(&found.orders));
        let work = name_work(&found.subject, &orders);
        DiscrepancyView {
            discrepancy_id: format!("{actor}-{epoch}-{number}"),
            actor_id: actor.0,
            subject: found.subject.clone(),
            finding: finding.into(),
            peer,
            orders,
            age_s: now_ms.saturating_sub(found.serial.issued_at_ms()) / 1_000,
            detail: format!("{work}: the part of {} {result}", name_actor(actor)),
        }
    }

    pub fn parse_id(id: &str) -> Result<(SaleId, Serial), Problem> {
        match Vec::from_iter(id.split('-').map(|part| part.parse::<u64>().ok()))[..] {
            [Some(actor), Some(epoch), Some(number)] => Ok((SaleId(actor), Serial { epoch, number })),
            _ => Err(Problem::bad_request(format!(
                "discrepancy_id: {id:?} is not valid. Copy it from `onsale ctl transactions list`"
            ))),
        }
    }
}

/// Says what has become of the actor's part, and what to do.
fn describe_finding(actor: SaleId, sale: &Sale, found: &Discrepancy) -> String {
    match found.finding {
        Finding::Kept { peer } if found.subject == onsale_domain::orders::purchase::SUBJECT => format!(
            "disagrees with {}: a return or a chargeback that one of them knows is lost in the other. Take those \
             tickets back again, or have the provider send the dispute again. Nothing is refunded twice",
            name_actor(peer)
        ),
        Finding::Redone => "was lost, and has been carried out again. If it sold any, send the tickets again, \
            because their codes may have changed"
            .into(),
        Finding::Lost { why: Rejection::ImportAborted } => "is lost, but other events may have kept their rows. \
            Import the same file again, which adds only the missing rows"
            .into(),
        Finding::Lost { why: Rejection::UnknownOrder } if found.subject == "exchange" => {
            describe_lost_exchange(sale, found)
        }
        Finding::Lost { why } => {
            let reason = match why {
                Rejection::SeatTaken { .. } => "one of its seats is now held or sold".into(),
                Rejection::SeatBlocked { .. } => "one of its seats is no longer for sale".into(),
                _ => Problem::rejected(why).detail.into_text(),
            };
            let money = describe_lost_money(actor, sale, found);
            let advice = money.as_deref().unwrap_or("Check the tickets and the money with the buyer");
            format!("is lost, and cannot be carried out again ({reason}). {advice}")
        }
        Finding::Compensated { peer } => format!(
            "is compensated, because the part of {} is lost. Its tickets are cancelled. Notify the buyer, and pay \
             any refund that the order shows. The lost part's discrepancy says whether more is due",
            name_actor(peer)
        ),
        Finding::Kept { peer } => format!(
            "stays in effect, although the part of {} is lost. Enter the missing part without taking money again, \
             or cancel this one",
            name_actor(peer)
        ),
        Finding::Overspent { excess } => {
            format!("exceeds a shared limit by {excess} uses, or minor units of a budget. The orders keep their prices")
        }
    }
}

/// Says what has become of an exchange whose old order is lost.
fn describe_lost_exchange(sale: &Sale, found: &Discrepancy) -> String {
    let reversed = sale.protocol().transactions().find_map(|(_, it)| match (&it.plan.work, it.status) {
        (Work::Exchange(work), Status::Reversed { .. }) if it.plan.orders() == found.orders => Some(work),
        _ => None,
    });
    match reversed.map(|it| it.inheritance.purchase) {
        Some((event, order)) => format!(
            "is lost with its order. The exchange is reversed, because the buyer has an earlier order or a refund. \
             The purchase began with order {} of event {event}: check the lost refunds that its provider reports",
            id_text(order.0)
        ),
        None => "is lost with its order. The new tickets stay valid until that order's payment is refunded, or the \
            buyer has an earlier order again. Check with the buyer before you refund it"
            .into(),
    }
}

/// Says what to return of the money whose record was lost with the actor's part of a reversed transaction.
fn describe_lost_money(actor: SaleId, sale: &Sale, found: &Discrepancy) -> Option<String> {
    let (_, record) = sale
        .protocol()
        .transactions()
        .find(|(_, it)| matches!(it.status, Status::Reversed { .. }) && it.plan.orders() == found.orders)?;
    if let Work::Exchange(work) = &record.plan.work {
        let trade_in = &work.exchange.trade_in;
        let difference = trade_in.total.saturating_sub(trade_in.credit);
        let amount = format_amount(difference, work.exchange.price.currency());
        let advice = if work.exchange.by_buyer {
            "Check that the shop or its payment provider refunds it"
        } else {
            "The old order now shows it as owed"
        };
        return (actor == trade_in.new_event && difference > 0)
            .then(|| format!("The buyer paid a difference of {amount}. {advice}"));
    }
    let Goal::Buy { purchase } = &Round::of(record)?.goal else {
        return None;
    };
    let price = purchase.shares.iter().find(|(event, _)| *event == actor);
    Some(match &purchase.charge {
        Some((_, paid)) => format!(
            "The buyer paid {} for all dates. Check that the payment provider refunds all of it",
            format_amount(paid.amount, paid.currency())
        ),
        None if price.is_some() => "The first date that has kept its order shows this date's price as owed too".into(),
        None => "The refunds that the other events show lack this date's share. Have the seller return the whole \
            price that it collected for the season ticket"
            .into(),
    })
}

impl AffectedOrder {
    pub fn list(orders: &[(SaleId, OrderId)]) -> Vec<AffectedOrder> {
        orders.iter().map(|(event, order)| AffectedOrder { event_id: event.0, order_id: id_text(order.0) }).collect()
    }
}

pub fn name_actor(id: SaleId) -> String {
    match id {
        DIRECTORY => "the directory".into(),
        _ if id.is_organiser() => format!("organiser {id}"),
        _ => format!("event {id}"),
    }
}

/// Returns a phrase such as "exchange (order A of event 1, order B of event 2)".
pub fn name_work(subject: &str, orders: &[AffectedOrder]) -> String {
    if orders.is_empty() {
        return subject.into();
    }
    let named = orders.iter().take(NAMED_ORDERS_MAX);
    let mut names = Vec::from_iter(named.map(|it| format!("order {} of event {}", it.order_id, it.event_id)));
    if orders.len() > names.len() {
        names.push(format!("and {} more", orders.len() - names.len()));
    }
    format!("{subject} ({})", names.join(", "))
}

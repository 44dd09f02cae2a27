//! An order's timeline: who did what, and which messages went out.
//!
//! The timeline is not stored, but merged from three sources. The order has its refunds, payments and scans, the outbox
//! has its messages and the buyer's actions, and the audit log names the staff. Records of the same command are matched
//! by their timestamp.

use std::sync::Arc;
use std::time::Duration;

use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::operations::box_office::orders::{GetTimeline, Kind, RelatedOrder, Step, Timeline};
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::command::CommandKind;
use onsale_domain::customers::consents::{GetConsents, Reach};
use onsale_domain::orders::outbox::{CodeChange, OutboxEntry, OutboxTopic};
use onsale_domain::orders::till::Purpose;
use onsale_domain::sale::audit_log::AuditLog;
use onsale_engine::customers::address_key;
use onsale_engine::routing::Router as _;
use onsale_log::v1::Byline;
use onsale_money::till::clerk_name;
use onsale_tickets::TicketId;
use prost::Message as _;

use crate::BoxOfficeAdmin;
use crate::receipt::is_credit;

/// The most outbox entries whose messages are looked up. The lookup blocks the sale's actor.
const ENTRIES_MAX: usize = 100;
/// The most scans that are listed for one ticket.
const SCANS_MAX: usize = 20;
const ORGANISER_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::get_timeline);
}

impl BoxOfficeAdmin {
    async fn get_timeline(&self, _: &Call, GetTimeline { event_id, order_id: order }: GetTimeline) -> Answer<Timeline> {
        let read = self.node.query(event_id, move |sale, _| {
            // Printed order numbers start at 1. `number` is the order's zero-based index in the event.
            let number = sale.printed_number(order)? - 1;
            let steps = stored_steps(sale, event_id, order, number)?;
            Some((steps, number, sale.audit_log(), sale.outbox_of(number), sale.extensions().clock_offsets.clone()))
        });
        let (mut steps, number, log, outbox, offsets) =
            read.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?;
        // Neither list has an index by order, so their copies are searched on another thread.
        let search = blocking(move || {
            let entries = Vec::from_iter(outbox);
            add_audit_steps(&mut steps, &log, order, number);
            add_outbox_steps(&mut steps, &entries);
            (steps, entries)
        });
        let (mut steps, entries) = search.await?;

        let channels = self.message_channels(event_id).await?;
        let messages = self.node.query(event_id, move |sale, _| {
            let newest = &entries[entries.len().saturating_sub(ENTRIES_MAX)..];
            Vec::from_iter(newest.iter().flat_map(|&(index, entry)| {
                (channels.messages(sale, index).into_iter()).map(move |message| Step {
                    detail: topic(entry.topic).into(),
                    message: Some(message),
                    ..Step::new(entry.at_ms, Kind::Message)
                })
            }))
        });
        steps.extend(messages.await?);
        steps.sort_by_key(|step| step.at_ms);
        for step in &mut steps {
            step.at = time_text(offsets.date_of(step.at_ms));
            if !step.by.is_empty() {
                step.by = clerk_name(&self.node, &step.by);
            }
        }
        // The order must open even while its organiser is unavailable.
        let suppressed =
            tokio::time::timeout(ORGANISER_TIMEOUT, Box::pin(is_suppressed(&self.node, event_id, order))).await;
        Ok(Timeline { steps, is_address_suppressed: suppressed == Ok(Some(true)) })
    }
}

async fn is_suppressed(node: &LocalNode, event_id: SaleId, order: OrderId) -> Option<bool> {
    let read = node.query(event_id, move |sale, _| sale.contact_entry(order).map(|it| Arc::clone(&it.envelope)));
    let contact = read.await.ok()??;
    let address = node.decryptor(event_id).decrypt(Some(&contact)).ok()?.mail;
    let (organiser, master) = (node.event_entry(event_id).ok()?.organiser, node.router().master_file().open().ok()?);
    let query = GetConsents { keys: vec![address_key(&master, &organiser, &address)?], reach: Reach::Never };
    let (consents, _) = node.query_organiser(&organiser, &query).await.ok()?;
    Some(consents.iter().any(|it| it.consent.is_active() && !it.consent.gets_campaigns()))
}

/// Formats the number of the ticket at index `place` in an order. A step about no single ticket gets an empty string.
fn ticket_number(order: u32, place: Option<u16>) -> String {
    place.map_or_else(String::new, |place| TicketId::short(TicketNumber { order, place }))
}

/// Returns the steps that are stored with the order. The first is its sale.
fn stored_steps(sale: &Sale, event_id: SaleId, order: OrderId, number: u32) -> Option<Vec<Step>> {
    let step_with_clerk = |at_ms: u64, kind: Kind| {
        let entry = sale.till_entries(order).find(|entry| entry.at_ms == at_ms);
        Step { by: entry.map(|it| it.tender.clerk.clone()).unwrap_or_default(), ..Step::new(at_ms, kind) }
    };
    let origin = if sale.is_imported(order) { Kind::Imported } else { Kind::Sold };
    let old = sale.exchanged_from(order);
    let mut steps = vec![Step {
        exchange: old.map(|((event, order), _)| RelatedOrder::new(event, order)),
        ..step_with_clerk(sale.order(order)?.placed_at_ms, origin)
    }];
    if sale.is_undone_order(order) {
        let mut imports = sale.extensions().imports.iter();
        let at_ms = imports.rfind(|it| it.orders.binary_search(&order).is_ok()).and_then(|it| it.undone_at_ms);
        steps.extend(at_ms.map(|at_ms| Step { detail: "undone".into(), ..Step::new(at_ms, Kind::Imported) }));
    }
    // A reversal takes tickets back, in a refund or an exchange. For an exchange, the order's after-sale record names
    // the new order: under `exchanges` if it is in this event, and under `rebooked` if it is in another.
    for (index, reversal) in (0_u32..).zip(sale.reversals(order)) {
        let after_sale = sale.after_sale_record(order)?;
        let is_void =
            sale.till_entries(order).any(|it| it.at_ms == reversal.at_ms && matches!(it.purpose, Purpose::Void));
        let new_seats = after_sale.exchanges.iter().find(|(at, _)| *at == index);
        let rebooking = after_sale.rebooked.iter().find(|it| it.reversal == Some(index));
        steps.push(Step {
            reversal: Some(index),
            detail: String::from(if is_void { "void" } else { "" }),
            exchange: (new_seats.map(|(_, new)| RelatedOrder::new(event_id, *new)))
                .or(rebooking.map(|it| RelatedOrder::new(it.event, it.order))),
            ..step_with_clerk(reversal.at_ms, Kind::Reversal)
        });
    }
    let payments = sale.till_entries(order).filter(|entry| entry.amount != 0);
    steps.extend(payments.map(|entry| Step {
        amount: entry.amount,
        detail: String::from(if is_credit(entry) { "credit" } else { "" }),
        method: Some(entry.tender.method.into()),
        ..step_with_clerk(entry.at_ms, Kind::Payment)
    }));
    for place in (0..=u16::MAX).take(sale.issued_ticket_count(order) as usize) {
        let record = sale.ticket_record(TicketNumber { order: number, place });
        let scans = record.into_iter().flat_map(|it| it.scans.iter().rev());
        let kind = |is_exit| {
            if is_exit {
                Kind::Left
            } else if sale.goods_terms().is_some() {
                Kind::Collected
            } else {
                Kind::Entered
            }
        };
        steps.extend(scans.take(SCANS_MAX).map(|scan| Step {
            ticket: ticket_number(number, Some(place)),
            detail: scan.gate.clone(),
            ..Step::new(scan.at_ms, kind(scan.is_exit))
        }));
    }
    Some(steps)
}

/// Adds the staff's actions on the order, and attributes its sale and its reversals to them.
fn add_audit_steps(steps: &mut Vec<Step>, log: &AuditLog, order: OrderId, number: u32) {
    let records = (0..log.records_len()).filter_map(|at| log.record(at));
    // Skip rejected commands, and records that only note a read of personal data.
    for record in records.filter(|it| it.rejection == 0 && it.kind != CommandKind::NoteReading as u8) {
        // The principal has the staff member (`actor`), the request's path (`object`) and its idempotency key (`call`).
        let principal = Byline::decode(record.principal.as_slice()).unwrap_or_default();
        let path_param = |name: &str| principal.object.split('/').skip_while(|segment| *segment != name).nth(1);
        let target = path_param("orders").or(path_param("debts"));
        let target = target.and_then(|id| requests::id("order_id", id).ok().map(OrderId));
        // A counter order's ID is the idempotency key of the request that placed it, so this record belongs to the
        // sale, which is the first step. If its path names another order, the sale was an exchange for that order.
        if principal.call[..] == order.0.to_be_bytes() {
            steps[0].exchange =
                target.filter(|old| *old != order).map(|old| RelatedOrder::new(SaleId(principal.event_id), old));
            steps[0].by = principal.actor;
            continue;
        }
        if target != Some(order) {
            continue;
        }
        let kind = match CommandKind::from_number(record.kind) {
            Some(CommandKind::DescribeOrder | CommandKind::CorrectContact) => Kind::ContactChanged,
            Some(CommandKind::ResendOrder) => Kind::Resent,
            Some(CommandKind::RecordReceipt) => Kind::ReferenceAdded,
            Some(CommandKind::DescribeTicket) if principal.route.ends_with("/medium") => Kind::MediumChanged,
            Some(CommandKind::DescribeTicket) => Kind::Named,
            Some(CommandKind::ReissueTicket) => Kind::Reissued,
            Some(CommandKind::SendTicket) => Kind::Transferred,
            Some(CommandKind::SettleDebts) => Kind::RefundPaid,
            Some(CommandKind::NoteReversal) if principal.route.ends_with("/note") => Kind::ReasonEdited,
            // Any other command adds no step, but names the author of a reversal with the same timestamp.
            _ => {
                let reversals = steps.iter_mut().filter(|it| it.kind == Kind::Reversal);
                // An exchange for another event is decided later. Its new order's ID is the request's key.
                let key = principal.call[..].try_into().map(u128::from_be_bytes).map(id_text).unwrap_or_default();
                let is_its_exchange = |step: &Step| step.exchange.iter().any(|it| it.order_id == key);
                for step in reversals.filter(|it| it.at_ms == record.at_ms || is_its_exchange(it)) {
                    step.by.clone_from(&principal.actor);
                }
                continue;
            }
        };
        let place = path_param("tickets").and_then(|place| place.parse::<u16>().ok()?.checked_sub(1));
        steps.push(Step { by: principal.actor, ticket: ticket_number(number, place), ..Step::new(record.at_ms, kind) });
    }
}

/// Adds the changes that only the outbox records: those made by the buyer, and those to the event.
fn add_outbox_steps(steps: &mut Vec<Step>, entries: &[(u32, OutboxEntry)]) {
    let by_staff = steps.iter().filter(|step| !step.by.is_empty());
    let by_staff = std::collections::BTreeSet::from_iter(by_staff.map(|step| step.at_ms));
    let mut has_contact = false;
    for (_, entry) in entries {
        let (kind, place) = match entry.topic {
            // The first contact is part of the sale. Only later ones are changes.
            OutboxTopic::Addressed { .. } if has_contact => (Kind::ContactChanged, None),
            OutboxTopic::Addressed { .. } => {
                has_contact = true;
                continue;
            }
            OutboxTopic::CodeChanged { place, cause } => {
                let kind = match cause {
                    CodeChange::Replaced => Kind::Reissued,
                    CodeChange::Given => Kind::Transferred,
                    CodeChange::Offered { .. } => Kind::Offered,
                    CodeChange::Withdrawn => Kind::OfferWithdrawn,
                };
                (kind, Some(place))
            }
            OutboxTopic::HolderNamed { place } => (Kind::Named, Some(place)),
            OutboxTopic::EventMoved => (Kind::EventMoved, None),
            OutboxTopic::EventCancelled => (Kind::EventCancelled, None),
            _ => continue,
        };
        // Actions of staff already have their steps.
        if !by_staff.contains(&entry.at_ms) {
            steps.push(Step { ticket: ticket_number(entry.subject, place), ..Step::new(entry.at_ms, kind) });
        }
    }
}

fn topic(topic: OutboxTopic) -> &'static str {
    use OutboxTopic::*;
    match topic {
        _ if topic.is_for_guest() => "recipient",
        Placed | Addressed { .. } => "confirmation",
        Returned { .. } | Reversed { .. } => "refund",
        PaymentChanged => "payment",
        EventMoved => "event_moved",
        EventCancelled => "event_cancelled",
        Invoiced { .. } => "invoice",
        _ => "ticket",
    }
}

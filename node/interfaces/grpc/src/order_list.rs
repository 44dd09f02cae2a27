//! `ListOrders`: the orders and gifts whose current contact is one person.
//!
//! A search of the vault (the encrypted personal data) finds the orders that ever named the person. Exchanges are then
//! followed from those orders to their successors.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_domain::orders::vault::Origin;
use onsale_engine::privacy_search::{
    CONCURRENT_EVENTS, Entry, Findings, IfUnavailable, Requester, Search, SearchFailure,
};
use onsale_engine::routing::peer::{ReaderIdentity, is_rejected_with};
use onsale_proto::channel::v1 as pb;
use tonic::{Code, Request, Status};

use crate::{Port, order_details, output, privacy};

/// The most orders that one call reads.
const EXAMINED_MAX: usize = 500;
/// How long to wait for the other addresses of a customer whose records were merged.
const MERGED_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) async fn list(
    port: &Port,
    request: Request<pb::ListOrdersRequest>,
) -> Result<pb::ListOrdersResponse, Status> {
    let call = privacy::SubjectCall::admit(port.partners()?, &request)?;
    let (reader, deadline) = (ReaderIdentity::of(&call.caller), call.deadline);
    let person = request.get_ref().person.as_ref();
    let query = privacy::parse_query(person, reader.partner)?;
    let address = privacy::verified_address(person, &query);
    let allows_partial = request.get_ref().allows_partial && address.is_some();
    let if_unavailable = if allows_partial { IfUnavailable::LeaveOut } else { IfUnavailable::Fail };
    let (mut findings, awaited) = if let Some(mail) = address {
        let search = call.search().across_channels();
        let mut findings = search.of_buyer(mail, if_unavailable).await.map_err(privacy::search_error)?;
        // A buyer's own tickets must open even while the organiser's customers are unavailable.
        let merged = search.add_merged(mail, Requester::Partner, &mut findings);
        let has_merged = matches!(tokio::time::timeout(MERGED_TIMEOUT, merged).await, Ok(Ok(())));
        findings.is_partial |= allows_partial && !has_merged;
        // A group that has just failed must leave time to read the other orders.
        let search = if allows_partial { search.with_half_the_time() } else { search };
        let awaited = awaited_orders(&search, &mut findings, if_unavailable).await?;
        (findings, awaited)
    } else {
        (call.search().matching(&query).await.map_err(privacy::search_error)?, Vec::new())
    };
    privacy::check_unambiguous(&findings)?;

    let entries = set_of(findings.entries().map(Entry::id));
    let mut pending = first_orders(findings.entries().collect());
    let (mut examined, mut orders) = (BTreeSet::new(), Vec::new());
    // Read the pending orders in concurrent batches, each order once. The successors of an exchanged order join the
    // list.
    while !pending.is_empty() && examined.len() < EXAMINED_MAX {
        let count = CONCURRENT_EVENTS.min(EXAMINED_MAX - examined.len());
        let mut batch = pending.split_off(pending.len().saturating_sub(count));
        batch.retain(|order| examined.insert(order.clone()));
        let mut reads = Vec::new();
        for (event_id, order_id) in batch.clone() {
            let message = pb::GetOrderDetailsRequest { event_id: event_id.0, order_id, with_actions: false };
            reads.push(order_details::get(port, message, reader, deadline));
        }
        let reads = join_all(reads).await;
        for ((event_id, _), details) in batch.into_iter().zip(reads) {
            let details = match details {
                // A test sale was reset, or a restore has lost the order.
                Err(error) if is_rejected_with(&error, Rejection::UnknownOrder) => continue,
                Err(error) if allows_partial && error.code() == Code::Unavailable => {
                    findings.is_partial = true;
                    continue;
                }
                details => details?,
            };
            let successors = details.order.iter().flat_map(|order| &order.successor_order_ids);
            pending.extend(successors.map(|order_id| (event_id, order_id.clone())));
            orders.extend(listed_orders(event_id, &details, &entries));
        }
    }
    orders.sort_by_key(|it| {
        let placed_at_ms = it.order.as_ref().map(|order| order.placed_at_ms);
        (Reverse(placed_at_ms), it.event_id)
    });
    let is_truncated = pending.iter().any(|order| !examined.contains(order));
    Ok(pb::ListOrdersResponse { orders, awaited, is_truncated, is_partial: findings.is_partial })
}

/// Returns the checkouts that wait for a bank transfer or a debit.
async fn awaited_orders(
    search: &Search,
    findings: &mut Findings,
    if_unavailable: IfUnavailable,
) -> Result<Vec<pb::ListedOrder>, Status> {
    let mut checkouts = Vec::from_iter(findings.entries().filter_map(|entry| match entry.kept.origin {
        Origin::Checkout { order, place: None, .. } => Some((entry, order)),
        _ => None,
    }));
    checkouts.sort_by_key(|(entry, _)| Reverse(entry.kept.at_ms));
    checkouts.truncate(EXAMINED_MAX);
    let (mut awaited, mut unread) = (Vec::new(), BTreeSet::new());
    for (entry, order) in checkouts {
        if unread.contains(&entry.event_id) {
            continue;
        }
        let part = match search.part(entry.event_id, order).await {
            Err(SearchFailure::Unread(_)) if if_unavailable == IfUnavailable::LeaveOut => {
                unread.insert(entry.event_id);
                continue;
            }
            part => part.map_err(privacy::search_error)?,
        };
        // The address may have been corrected since the search.
        if let Some(part) = part
            && part.state.is_awaited
            && part.contact.is_some_and(|(it, _)| it == entry.kept)
        {
            awaited.push(pb::ListedOrder {
                event_id: entry.event_id.0,
                order: Some(pb::GetOrderResponse { order_id: output::id(order.0), ..Default::default() }),
                order_url: entry.person.order_url.clone(),
                email_changes: part.state.email_changes,
                ..Default::default()
            });
        }
    }
    findings.is_partial |= !unread.is_empty();
    Ok(awaited)
}

/// Returns the orders that the entries are contacts for, newest last.
fn first_orders(mut entries: Vec<&Entry>) -> Vec<(SaleId, Bytes)> {
    entries.sort_by_key(|entry| entry.kept.at_ms);
    let order = |entry: &Entry| match entry.kept.origin {
        Origin::Order { order } | Origin::Recipient { order, .. } => Some((entry.event_id, output::id(order.0))),
        _ => None,
    };
    entries.into_iter().filter_map(order).collect()
}

/// Returns the order and those of its gifts that still have one of the entries as their contact.
fn listed_orders(
    event_id: SaleId,
    details: &pb::GetOrderDetailsResponse,
    entries: &BTreeSet<String>,
) -> Vec<pb::ListedOrder> {
    let listed = |gift_place, order_url: &str, ticket_count| pb::ListedOrder {
        event_id: event_id.0,
        order: details.order.clone(),
        gift_place,
        order_url: order_url.to_owned(),
        ticket_count,
        email_changes: details.email_changes,
    };
    let mut orders = Vec::new();
    if let Some(contact) = &details.contact
        && entries.contains(&details.contact_entry)
    {
        // A gift's position counts from 1, so 0 stands for the buyer's own order.
        orders.push(listed(0, &contact.order_url, details.tickets.len() as u32));
    }
    for ticket in &details.tickets {
        if entries.contains(&ticket.recipient_entry) {
            orders.push(listed(ticket.place, &ticket.recipient_url, 1));
        } else if let Some(gift) = &ticket.gift
            && gift.is_pending
            && entries.contains(&gift.entry)
            && let Some(recipient) = &gift.recipient
        {
            orders.push(listed(ticket.place, &recipient.order_url, 1));
        }
    }
    orders
}

//! Reads one page of an event's encrypted personal records from its leader, which may be this node or a peer.

use std::time::Duration;

use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;
use onsale_domain::Sale;
use onsale_domain::orders::vault::{Origin, Tag};
use onsale_log::peer::v1::vault_service_client::VaultServiceClient;
use onsale_log::peer::v1::{FindEnvelopesRequest, FindEnvelopesResponse, FoundEnvelope, FoundOrder};
use tokio::time::{Instant, sleep, timeout_at};

use super::SearchFailure;
use crate::archive::ArchiveSummary;
use crate::archive::vault::Page;
use crate::routing::peer::is_rejected_with;
use crate::routing::{LeaderLocation, Router};

const PAGE_SIZE: usize = 500;
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Fetches a page, retrying until the deadline while no leader answers.
pub(super) async fn fetch(
    router: &dyn Router,
    request: FindEnvelopesRequest,
    deadline: Instant,
) -> Result<FindEnvelopesResponse, SearchFailure> {
    let attempts = async {
        loop {
            // `None` means retry: only a wrong master key is a final error.
            let page = match router.leader_location(SaleId(request.event_id)) {
                LeaderLocation::Here => fetch_local(router, request.clone()).await,
                LeaderLocation::There(channel) => {
                    match VaultServiceClient::new(channel).find_envelopes(request.clone()).await {
                        Ok(page) => Some(Ok(page.into_inner())),
                        Err(status) => is_rejected_with(&status, Rejection::OtherMasterKey)
                            .then_some(Err(Rejection::OtherMasterKey)),
                    }
                }
                LeaderLocation::Nobody => None,
            };
            match page {
                Some(page) => return page,
                None => sleep(RETRY_PAUSE).await,
            }
        }
    };
    let page = timeout_at(deadline, attempts).await;
    Ok(page.map_err(|_| SearchFailure::Unread(SaleId(request.event_id)))??)
}

/// Reads a page from the local replica, after confirming that this node is still the leader.
pub async fn fetch_local(router: &dyn Router, request: FindEnvelopesRequest) -> Page {
    let id = SaleId(request.event_id);
    let starts_at_ms = router.event(id)?.starts_at_ms.try_into().unwrap_or(0);
    let replica = router.replica(id)?;
    replica.read_barrier().await.ok()?;
    let query = request.clone();
    let from_summary = move |summary: &ArchiveSummary| summary.vault.answer(&query);
    let read = replica.read_or_cached(move |sale, _| page(sale, &request, starts_at_ms), from_summary);
    read.await.ok()
}

/// Returns the contact of the request's order, or else the records with its tag from number `from` on, or else only
/// record `from`. `with_owned` adds the records that belong to each contact (see `Sale::owner_of`).
fn page(sale: &Sale, request: &FindEnvelopesRequest, starts_at_ms: u64) -> Result<FindEnvelopesResponse, Rejection> {
    let (vault, retention) = (sale.vault(), sale.retention(starts_at_ms));
    vault.check_master(request.master)?;
    let is_visible = |partner: PartnerId, order: Option<OrderId>| {
        request.partner_id.is_none_or(|own| own == partner.0)
            || request.with_in_house && order.is_some_and(|it| sale.is_sold_in_house(it, partner))
    };
    let subject = |number| vault.envelope(number).map(|it| it.tags.subject);
    let to_found = |number: u32, owner: Option<u32>, is_through_owner: bool| {
        let record = vault.get(number)?;
        let is_disowned = matches!(record.origin, Origin::Order { order } | Origin::Checkout { order, .. }
            if request.skips_disowned && sale.is_disowned(order));
        (is_visible(record.partner, record.origin.order()) && !is_disowned).then(|| FoundEnvelope {
            number,
            kept: record.to_bytes().into(),
            statement: vault.terms_at(number).of(record.origin.purpose()).statement.clone(),
            until_ms: retention.until_ms(record),
            is_through_owner,
            has_other_owner: owner != Some(number),
            has_other_subject: subject(owner) != subject(Some(number)),
        })
    };
    let mut page = FindEnvelopesResponse { has_taken_any: vault.total_stored() > 0, ..Default::default() };
    let numbers = if let Some(order) = OrderId::from_bytes(&request.order_id) {
        let seller = sale.seller_of(order).filter(|it| is_visible(*it, Some(order)));
        page.order = seller.map(|_| FoundOrder {
            email_changes: sale.email_changes(order),
            is_disowned: sale.is_disowned(order),
            is_awaited: sale.is_awaited(order),
        });
        if request.with_neighbours && seller.is_some() {
            page.neighbours = sale.purchase_neighbours(SaleId(request.event_id), order).to_bytes().into();
        }
        Vec::from_iter(sale.contact_number(order))
    } else if let Some(tag) = Tag::from_bytes(&request.tag) {
        vault.tagged(tag, request.from).take(PAGE_SIZE + 1).collect()
    } else {
        vec![request.from]
    };
    for (index, number) in numbers.into_iter().enumerate() {
        if index.max(page.envelopes.len()) >= PAGE_SIZE {
            page.next = Some(number);
            break;
        }
        let owner = if request.with_owned { sale.owner_of(number) } else { Some(number) };
        let Some(envelope) = to_found(number, owner, false) else {
            continue;
        };
        page.envelopes.push(envelope);
        if request.with_owned && owner == Some(number) {
            let owned = sale.owned_by(number).into_iter();
            page.envelopes.extend(owned.filter_map(|it| to_found(it, owner, true)));
        }
    }
    Ok(page)
}

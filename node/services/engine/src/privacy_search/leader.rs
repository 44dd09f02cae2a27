//! Reads one page of an event's envelopes at its leader, on this node or over the peer listener.

use std::time::Duration;

use domain::Sale;
use domain::ids::SaleId;
use domain::rejection::Rejection;
use domain::stored::Stored as _;
use domain::vault::Tag;
use proto::cluster::v1::vault_service_client::VaultServiceClient;
use proto::cluster::v1::{FindEnvelopesRequest, FindEnvelopesResponse, FoundEnvelope};
use tokio::time::{Instant, sleep, timeout_at};

use super::SearchFailure;
use crate::archive::ArchiveNote;
use crate::archive::vault::Page;
use crate::routing::peer::is_rejected_with;
use crate::routing::{Owner, Router};

const PAGE: usize = 500;
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Waits for a leader until the deadline.
pub(super) async fn ask(
    router: &dyn Router,
    request: FindEnvelopesRequest,
    until: Instant,
) -> Result<FindEnvelopesResponse, SearchFailure> {
    let asking = async {
        loop {
            let page = match router.keeper(SaleId(request.event_id)) {
                Owner::Here => here(router, request.clone()).await,
                Owner::There(channel) => match VaultServiceClient::new(channel)
                    .find_envelopes(request.clone())
                    .await
                {
                    Ok(page) => Some(Ok(page.into_inner())),
                    Err(refused) => is_rejected_with(&refused, Rejection::OtherMasterKey)
                        .then_some(Err(Rejection::OtherMasterKey)),
                },
                Owner::Nobody => None,
            };
            match page {
                Some(page) => return page,
                None => sleep(LOOK_AGAIN).await,
            }
        }
    };
    let page = timeout_at(until, asking).await;
    Ok(page.map_err(|_| SearchFailure::Unread(request.event_id))??)
}

pub async fn here(router: &dyn Router, request: FindEnvelopesRequest) -> Page {
    let id = SaleId(request.event_id);
    let starts_at_ms = router.event(id)?.starts_at_ms.try_into().unwrap_or(0);
    let replica = router.replica(id)?;
    replica.prove().await.ok()?;
    let asked = request.clone();
    let noted = move |noted: &ArchiveNote| noted.vault.answer(&asked);
    replica
        .read_or_note(move |sale, _| page(sale, &request, starts_at_ms), noted)
        .await
        .ok()
}

fn page(
    sale: &Sale,
    request: &FindEnvelopesRequest,
    starts_at_ms: u64,
) -> Result<FindEnvelopesResponse, Rejection> {
    let (vault, ends_ms) = (sale.vault(), sale.ends_ms(starts_at_ms));
    vault.check_master(request.master)?;
    let mut numbers: Vec<u32> = match Tag::from_bytes(&request.tag) {
        Some(tag) => vault.tagged(tag, request.from).take(PAGE + 1).collect(),
        None => vec![request.from],
    };
    let next = numbers.get(PAGE).copied();
    numbers.truncate(PAGE);
    let found = numbers.into_iter().filter_map(|number| {
        let kept = vault.get(number)?;
        let is_theirs = request
            .partner_id
            .is_none_or(|partner| partner == kept.partner.0);
        is_theirs.then(|| FoundEnvelope {
            number,
            kept: kept.to_bytes().into(),
            statement: vault
                .terms_at(number)
                .of(kept.origin.purpose())
                .statement
                .clone(),
            until_ms: vault.until_ms(kept, ends_ms),
        })
    });
    Ok(FindEnvelopesResponse {
        envelopes: found.collect(),
        next,
        has_taken_any: vault.taken() > 0,
        is_skipped: false,
    })
}

//! Reads one page of an event's envelopes at its leader, on this node or over the peer listener.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use domain::Sale;
use domain::ids::SaleId;
use domain::rejection::Rejection;
use domain::stored::Stored as _;
use domain::vault::{Tag, Vault};
use proto::channel::v1::FailureReason;
use proto::cluster::v1::vault_service_client::VaultServiceClient;
use proto::cluster::v1::vault_service_server::VaultService;
use proto::cluster::v1::{FindEnvelopesRequest, FindEnvelopesResponse, FoundEnvelope};
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{Request, Response, Status};

use super::SearchFailure;
use crate::grpc::{Keeper, Whereabouts, status};
use crate::resting::Noted;

const PAGE: usize = 500;
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// `None`: the leader was not reached, or the sale is frozen.
type Page = Option<Result<FindEnvelopesResponse, Rejection>>;

/// Waits for a leader until the deadline.
pub(super) async fn ask(
    whereabouts: &dyn Whereabouts,
    request: FindEnvelopesRequest,
    until: Instant,
) -> Result<FindEnvelopesResponse, SearchFailure> {
    let asking = async {
        loop {
            let page = match whereabouts.keeper(SaleId(request.event_id)) {
                Keeper::Here => here(whereabouts, request.clone()).await,
                Keeper::There(channel) => match VaultServiceClient::new(channel)
                    .find_envelopes(request.clone())
                    .await
                {
                    Ok(page) => Some(Ok(page.into_inner())),
                    Err(refused) => status::is(&refused, Rejection::OtherMasterKey)
                        .then_some(Err(Rejection::OtherMasterKey)),
                },
                Keeper::Nobody => None,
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

async fn here(whereabouts: &dyn Whereabouts, request: FindEnvelopesRequest) -> Page {
    let id = SaleId(request.event_id);
    let starts_at_ms = whereabouts.event(id)?.starts_at_ms.try_into().unwrap_or(0);
    let replica = whereabouts.replica(id)?;
    replica.prove().await.ok()?;
    let asked = request.clone();
    let noted = move |noted: &Noted| noted.vault.answer(&asked);
    replica
        .read_or_note(move |sale, _| page(sale, &request, starts_at_ms), noted)
        .await
        .ok()
}

/// What answers a search of a resting event in which nothing would be found.
pub struct VaultNote {
    master: Option<u64>,
    has_taken_any: bool,
    /// The low bits of all tags, sorted. Tags are keyed hashes, so few others share them.
    tags: Box<[u32]>,
}

impl VaultNote {
    pub fn of(vault: &Vault) -> VaultNote {
        let tags: BTreeSet<u32> = vault.tags().map(|tag| tag as u32).collect();
        VaultNote {
            master: vault.master(),
            has_taken_any: vault.taken() > 0,
            tags: tags.into_iter().collect(),
        }
    }

    /// Returns `None` if the event has to be loaded.
    fn answer(&self, request: &FindEnvelopesRequest) -> Page {
        if self.master.is_some_and(|master| master != request.master) {
            return Some(Err(Rejection::OtherMasterKey));
        }
        let may_find = match Tag::from_bytes(&request.tag) {
            Some(tag) => self.tags.binary_search(&(tag as u32)).is_ok(),
            None => request.from != u32::MAX && self.master.is_some(),
        };
        (!may_find).then(|| {
            Ok(FindEnvelopesResponse {
                has_taken_any: self.has_taken_any,
                ..FindEnvelopesResponse::default()
            })
        })
    }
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
    })
}

/// The service on the peer listener.
pub(crate) struct VaultReads(pub Arc<dyn Whereabouts>);

#[tonic::async_trait]
impl VaultService for VaultReads {
    async fn find_envelopes(
        &self,
        request: Request<FindEnvelopesRequest>,
    ) -> Result<Response<FindEnvelopesResponse>, Status> {
        match here(&*self.0, request.into_inner()).await {
            Some(Ok(page)) => Ok(Response::new(page)),
            Some(Err(why)) => Err(status::rejected(why, 0)),
            None => Err(status::failed(FailureReason::NoLeader, 0)),
        }
    }
}

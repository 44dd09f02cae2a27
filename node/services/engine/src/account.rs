//! A partner's feed and statement across events. Any node asks each group's leader for its part, so a node that is cut
//! off fails instead of answering from stale data.

mod entries;
mod feed;
mod group_feed;
mod statement;

use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt as _;
use onsale_account_proto::{AccountPart, AccountQuery};
use onsale_actors::codec::answer::FailureReason::{self, BadRequest, NoLeader};
use onsale_auth::Caller;
use onsale_cluster::Cluster;
use onsale_core::ids::PartnerId;
use prost::Message as _;
use serde::{Deserialize, Serialize};

pub(crate) use self::group_feed::history;
pub use self::statement::partner_sums;
use crate::query::{Selection, wire};
use crate::routing::{ClusterRouter, Router};

/// A partner's business in all events, or in one organiser's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    pub partner: PartnerId,
    pub organiser: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AccountError {
    #[error("{field}: {why}")]
    Invalid { field: &'static str, why: String },
    #[error("cannot read all events: {}", .0.as_str_name())]
    Failed(FailureReason),
}

impl Account {
    pub fn of(caller: &Caller) -> Account {
        Account { partner: caller.partner, organiser: caller.organiser.as_deref().map(str::to_owned) }
    }
}

fn started_cluster(router: &dyn Router) -> Result<&Cluster, AccountError> {
    router.cluster().filter(|it| !it.map().groups.is_empty()).ok_or(AccountError::Failed(NoLeader))
}

/// A group's part of a feed or a statement.
#[derive(Serialize, Deserialize)]
struct GroupPart(#[serde(with = "wire::proto")] AccountPart);

impl GroupPart {
    fn from_protobuf(bytes: Bytes) -> Option<GroupPart> {
        AccountPart::decode(bytes).ok().map(GroupPart)
    }
}

pub(crate) fn register(router: &Arc<ClusterRouter>) {
    feed::register(router);
    statement::register(router);
}

/// Answers the encoded query of a node that runs release 0.4.
pub(crate) async fn serve_older_peer(router: &dyn Router, query: Bytes) -> Result<Bytes, FailureReason> {
    let query = AccountQuery::decode(query).map_err(|_| BadRequest)?;
    let (group, partner) = (query.group_id, PartnerId(query.partner_id));
    let replica = router.cluster().and_then(|it| it.group(group)).ok_or(NoLeader)?;
    let index = replica.read_barrier().await.map_err(|_| NoLeader)?;
    let part = if let Some(active) = query.active {
        let selection = Selection {
            organiser: active.organiser,
            period_ms: active.from_ms..active.until_ms,
            partner_id: active.with_balances.then_some(partner.0),
            map_version: active.map_version,
            needs_leader: true,
        };
        AccountPart { active_event_ids: selection.in_group(router, group).ok_or(NoLeader)?, ..AccountPart::default() }
    } else if let Some(feed) = query.feed {
        group_feed::read(router, group, index, partner, feed).boxed().await?
    } else {
        statement::read(router, group, partner, query.statement).boxed().await?
    };
    Ok(part.encode_to_vec().into())
}

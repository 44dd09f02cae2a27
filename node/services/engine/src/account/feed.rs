//! Builds a page of a partner's feed from every group's part, and encodes the position at which the next page starts.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::join_all;
use onsale_account_proto::{AccountQuery, FeedPosition, FeedQuery, GroupPosition};
use onsale_actors::codec::answer::FailureReason;
use onsale_api::call::Answer;
use onsale_api::problem::Problem;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_map::GroupId;
use onsale_proto::channel::v1::ReadFeedResponse;
use prost::Message as _;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{Account, AccountError, GroupPart, group_feed, started_cluster};
use crate::query::{Freshness, Queries, Query, Share, wire};
use crate::routing::{ClusterRouter, Router};

const PAGE_MAX: u32 = 500;
/// How long one group may keep the others' entries waiting.
const GROUP_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a read retries a group that has no reachable leader. It outlasts an election.
const RETRY_PERIOD: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(100);

#[derive(Serialize, Deserialize)]
struct ReadFeed {
    partner_id: u32,
    #[serde(with = "wire::proto")]
    feed: FeedQuery,
}

impl Query for ReadFeed {
    const NAME: &'static str = "account.feed";
    type Part = GroupPart;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }

    fn older_call(&self, group_id: GroupId, _: &[SaleId]) -> Option<Call> {
        let feed = Some(self.feed.clone());
        let query = AccountQuery { group_id, partner_id: self.partner_id, feed, ..AccountQuery::default() };
        Some(Call::Account(query.encode_to_vec().into()))
    }

    fn older_part(result: Bytes) -> Option<GroupPart> {
        GroupPart::from_protobuf(result)
    }
}

pub(super) fn register(router: &Arc<ClusterRouter>) {
    let weak = Arc::downgrade(router);
    router.handlers.add(move || weak.upgrade(), read_group);
}

async fn read_group(router: &ClusterRouter, query: &ReadFeed, share: &Share) -> Answer<GroupPart> {
    let index = share.log_index.ok_or_else(|| Problem::failed(FailureReason::NoLeader, 0))?;
    let part = group_feed::read(router, share.group, index, PartnerId(query.partner_id), query.feed.clone()).await;
    Ok(GroupPart(part.map_err(|reason| Problem::failed(reason, 0))?))
}

impl Account {
    /// Returns the page after a position. An unreachable group is an error only if the others have nothing more.
    pub async fn read_feed(
        &self,
        router: &dyn Router,
        position: &str,
        limit: u32,
        deadline: Instant,
    ) -> Result<ReadFeedResponse, AccountError> {
        let starts_now = position.trim().eq_ignore_ascii_case("now");
        let stored = self.parse_position(if starts_now { "" } else { position.trim() })?;
        let (mut groups, mut turn) = (Vec::new(), stored.turn);
        for &group_id in started_cluster(router)?.map().groups.keys() {
            let known = stored.groups.iter().find(|it| it.group_id == group_id);
            groups.push(known.copied().unwrap_or(GroupPosition { group_id, ..Default::default() }));
        }
        let limit = if limit == 0 { PAGE_MAX } else { limit.min(PAGE_MAX) };
        // The answer must reach the caller before its deadline.
        let deadline = Instant::now() + RETRY_PERIOD.min(deadline.duration_since(Instant::now()) * 9 / 10);
        let ask = |position: GroupPosition, limit: u32| {
            let feed =
                FeedQuery { position: (!starts_now).then_some(position), organiser: self.organiser.clone(), limit };
            let queries = Queries::new(router).until(deadline).within(GROUP_TIMEOUT).without_retries();
            queries.ask_group(ReadFeed { partner_id: self.partner.0, feed }, position.group_id).boxed()
        };
        loop {
            // Each group gets an equal share of the page.
            let share = limit / groups.len() as u32;
            let reads = Vec::from_iter(groups.iter().map(|group| ask(*group, share)));
            let (mut entries, mut behind, mut is_complete) = (Vec::new(), Vec::new(), true);
            let mut unavailable = BTreeSet::new();
            for (at, part) in join_all(reads).await.into_iter().enumerate() {
                is_complete &= part.is_ok();
                if let Ok(GroupPart(part)) = part {
                    groups[at] = part.position.unwrap_or(groups[at]);
                    entries.extend(part.entries);
                    unavailable.extend(part.unavailable_event_ids);
                    if !part.caught_up {
                        behind.push(at);
                    }
                }
            }
            // The groups that have more entries take turns to fill the rest.
            if !behind.is_empty() {
                let at = behind[turn as usize % behind.len()];
                turn = turn.wrapping_add(1);
                if let Ok(GroupPart(part)) = ask(groups[at], limit.saturating_sub(entries.len() as u32)).await {
                    groups[at] = part.position.unwrap_or(groups[at]);
                    unavailable.extend(part.unavailable_event_ids);
                    behind.retain(|it| *it != at || !part.caught_up);
                    entries.extend(part.entries);
                }
            }
            if is_complete || !entries.is_empty() || !behind.is_empty() {
                return Ok(ReadFeedResponse {
                    entries,
                    position: self.format_position(&FeedPosition { groups, turn }),
                    caught_up: is_complete && behind.is_empty(),
                    unavailable_event_ids: unavailable.into_iter().collect(),
                });
            }
            if Instant::now() + RETRY_DELAY >= deadline {
                return Err(AccountError::Failed(FailureReason::NoLeader));
            }
            sleep(RETRY_DELAY).await;
        }
    }

    fn parse_position(&self, text: &str) -> Result<FeedPosition, AccountError> {
        if text.is_empty() {
            return Ok(FeedPosition::default());
        }
        let bytes = URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
        let checked = bytes.split_last_chunk::<4>().filter(|(body, sum)| **sum == self.checksum(body));
        let position = checked.and_then(|(body, _)| FeedPosition::decode(body).ok());
        position.ok_or_else(|| AccountError::Invalid {
            field: "position",
            why:
                "must be empty, \"now\", or a position that this feed gave to a key with the same partner and organiser"
                    .into(),
        })
    }

    fn format_position(&self, position: &FeedPosition) -> String {
        let mut bytes = position.encode_to_vec();
        bytes.extend(self.checksum(&bytes));
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// Detects a damaged position and another account's, both of which could skip entries.
    fn checksum(&self, bytes: &[u8]) -> [u8; 4] {
        let organiser = self.organiser.as_deref().unwrap_or_default();
        let seed = xxh3_64_with_seed(organiser.as_bytes(), self.partner.0.into());
        (xxh3_64_with_seed(bytes, seed) as u32).to_le_bytes()
    }
}

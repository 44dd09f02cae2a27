//! Builds a page of a partner's feed from every group's part, and encodes the position at which the next page starts.

use std::collections::BTreeSet;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures::future::join_all;
use onsale_account_proto::{AccountQuery, FeedPosition, FeedQuery, GroupPosition};
use onsale_actors::codec::answer::FailureReason;
use onsale_proto::channel::v1::ReadFeedResponse;
use prost::Message as _;
use tokio::time::{Instant, sleep};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{Account, AccountError, RETRY_DELAY, RETRY_PERIOD, ask_leader, started_cluster};
use crate::routing::Router;

const PAGE_MAX: u32 = 500;
/// How long one group may keep the others' entries waiting.
const GROUP_TIMEOUT: Duration = Duration::from_secs(3);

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
            let query = AccountQuery {
                active: None,
                group_id: position.group_id,
                partner_id: self.partner.0,
                feed: Some(FeedQuery {
                    position: (!starts_now).then_some(position),
                    organiser: self.organiser.clone(),
                    limit,
                }),
                statement: Vec::new(),
            };
            ask_leader(router, query, deadline.min(Instant::now() + GROUP_TIMEOUT))
        };
        loop {
            // Each group gets an equal share of the page.
            let share = limit / groups.len() as u32;
            let reads = Vec::from_iter(groups.iter().map(|group| ask(*group, share)));
            let (mut entries, mut behind, mut is_complete) = (Vec::new(), Vec::new(), true);
            let mut unavailable = BTreeSet::new();
            for (at, part) in join_all(reads).await.into_iter().enumerate() {
                is_complete &= part.is_ok();
                if let Ok(part) = part {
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
                if let Ok(part) = ask(groups[at], limit.saturating_sub(entries.len() as u32)).await {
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

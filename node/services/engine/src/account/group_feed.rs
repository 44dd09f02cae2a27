//! Reads one group's part of a partner's feed, on its leader.
//!
//! A *pass* covers a range of the group's log, and visits the events that changed in it, in the order of their IDs. An
//! event that was moved into the group has no earlier entries in this log, so it is read from its start.

use std::time::Duration;

use onsale_account_proto::{AccountPart, FeedQuery, GroupPosition};
use onsale_actors::codec::answer::FailureReason::{self, NoLeader};
use onsale_cluster::Cluster;
use onsale_core::ids::PartnerId;
use onsale_core::orders::OrderCursor;
use onsale_domain::Sale;
use onsale_map::GroupId;
use prost::Message as _;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64;

use super::entries::entry;
use crate::routing::Router;

/// The most orders and changes that one read examines inside an actor.
const SCAN_MAX: usize = 10_000;
/// A page ends early after this time, or if its entries are larger than this on average.
const TIME_MAX: Duration = Duration::from_millis(300);
const ENTRY_BYTES: usize = 2_048;

/// Identifies the history to which log indices refer.
pub(crate) fn history(cluster: &Cluster) -> Option<u64> {
    let (first_index, takeover) = cluster.history()?;
    let words = [first_index, takeover, cluster.map().restore_id];
    Some(xxh3_64(words.map(u64::to_le_bytes).as_flattened()))
}

/// Reads towards `index`, up to which the group has delivered its log.
pub(super) async fn read(
    router: &dyn Router,
    group_id: GroupId,
    index: u64,
    partner: PartnerId,
    query: FeedQuery,
) -> Result<AccountPart, FailureReason> {
    let (cluster, sales) = router.cluster().zip(router.local_sales()).ok_or(NoLeader)?;
    let history = history(cluster).ok_or(NoLeader)?;
    let read_up_to = |read_index| GroupPosition { group_id, history, read_index, ..Default::default() };
    // Without a position, start at the present. One from another history, or beyond `index`, starts the feed again.
    let mut position = match query.position {
        None => read_up_to(index),
        Some(it) if it.history == history && it.read_index.max(it.pass_index) <= index => it,
        Some(_) => read_up_to(0),
    };
    let (mut entries, mut bytes, started) = (Vec::new(), 0, Instant::now());
    let limit = query.limit as usize;
    'page: while position.read_index < index {
        if position.pass_index <= position.read_index {
            position.pass_index = index;
        }
        let pass @ (pass_start, pass_end) = (position.read_index, position.pass_index);
        let changed = sales.changed_after(group_id, pass_start).await.map_err(|_| NoLeader)?;
        let resume_id = position.event_id;
        for sale in changed {
            let event_id = sale.id().0;
            // `None` means that the event is not in this node's map.
            let is_visible = match &query.organiser {
                Some(name) => cluster.map().sales.get(&event_id).map(|it| it.organiser == *name),
                None => Some(true),
            };
            if event_id < resume_id || is_visible == Some(false) {
                continue;
            }
            if event_id > resume_id {
                position = GroupPosition { pass_index: pass_end, event_id, ..read_up_to(pass_start) };
                if started.elapsed() > TIME_MAX {
                    break 'page;
                }
            }
            let (count, room) = (limit - entries.len(), (limit * ENTRY_BYTES).saturating_sub(bytes));
            let read = move |sale: &Sale, start, end| read_event(sale, partner, position, start..end, count, room);
            let Some(part) = sale.read_feed(partner, pass, read).await.map_err(|_| NoLeader)? else {
                continue;
            };
            // The map may lag. The event can be neither shown nor passed over until its organiser is known.
            if is_visible.is_none() && !part.entries.is_empty() {
                return Err(NoLeader);
            }
            bytes += part.entries.iter().map(|it| it.encoded_len()).sum::<usize>();
            entries.extend(part.entries);
            if let Some(unfinished) = part.position {
                position = unfinished;
                break 'page;
            }
        }
        position = read_up_to(pass_end);
    }
    let mut unavailable_event_ids = sales.frozen_events(group_id).await.map_err(|_| NoLeader)?;
    if let Some(name) = &query.organiser {
        let map = cluster.map();
        unavailable_event_ids.retain(|id| map.sales.get(id).is_some_and(|it| it.organiser == *name));
    }
    Ok(AccountPart {
        entries,
        position: Some(position),
        caught_up: position.read_index == index,
        unavailable_event_ids,
        ..AccountPart::default()
    })
}

/// Reads as many entries as there is room for. The result has a position only if more remain.
fn read_event(
    sale: &Sale,
    partner: PartnerId,
    position: GroupPosition,
    span: std::ops::Range<OrderCursor>,
    count: usize,
    mut bytes: usize,
) -> AccountPart {
    let mut cursor = OrderCursor { epoch: span.end.epoch, ..span.start };
    if position.epoch == cursor.epoch {
        cursor.placed = cursor.placed.max(position.placed);
        cursor.changed = cursor.changed.max(position.changed);
    }
    let mut part = AccountPart::default();
    for _ in 0..SCAN_MAX {
        let Some((next, update)) = sale.step_feed(partner, cursor, span.end) else {
            return part;
        };
        if let Some(entry) = update.and_then(|it| entry(sale, &position, cursor, it)) {
            if part.entries.len() == count || bytes == 0 {
                break;
            }
            bytes = bytes.saturating_sub(entry.encoded_len());
            part.entries.push(entry);
        }
        cursor = next;
    }
    let OrderCursor { epoch, placed, changed } = cursor;
    part.position = Some(GroupPosition { epoch, placed, changed, ..position });
    part
}

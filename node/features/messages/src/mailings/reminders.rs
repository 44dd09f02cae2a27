//! Creates the mailing that reminds ticket holders of an event or time slot, for the events that this node leads.
//!
//! Nothing is scheduled ahead, so a reminder follows a new date. The organiser ignores a repeated start time.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use onsale_actors::SaleHandle;
use onsale_actors::sales::sweep::{Scope, Sweep};
use onsale_admin::LocalNode;
use onsale_core::digest::hash_key;
use onsale_core::ids::IdempotencyKey;
use onsale_core::stored::Stored as _;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::customers::mailings::{Audience, Content, Filter};
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::notifier::Notifications as _;
use tokio::time::{sleep, timeout};

use super::led_replica;

const INTERVAL: Duration = Duration::from_secs(2);
const TIMEOUT: Duration = Duration::from_secs(15);
/// An unchanged event is read once in this many rounds.
const FULL_ROUND: u64 = 15;
/// As many starts as fit a command.
const STARTS_MAX: usize = 4_000;

#[derive(Default)]
struct Seen {
    applied_entries: Option<u64>,
    reminded_starts_ms: BTreeSet<u64>,
}

pub async fn run(node: Arc<LocalNode>) {
    let mut sweep = Sweep::<Seen>::default();
    for round in 0..u64::MAX {
        sleep(INTERVAL).await;
        if !node.parts.cluster.ready() {
            continue;
        }
        let (map, is_full_round) = (node.map(), round.is_multiple_of(FULL_ROUND));
        if is_full_round {
            sweep.visit_all();
        }
        let scope = Scope::led(&node.parts.cluster);
        for (sale, mut seen) in sweep.next_round(&node.router().sales, scope) {
            let id = sale.id();
            let Some((entry, replica)) = map.sales.get(&id.0).zip(led_replica(&node, id)) else {
                // The map may lag behind an event's creation or move, or a takeover.
                sweep.put(&sale, Seen::default(), id.is_organiser());
                continue;
            };
            let entries = replica.applied_entries();
            if (seen.applied_entries.replace(entries) != Some(entries) || is_full_round)
                && let Ok(Some(starts_ms)) = timeout(TIMEOUT, remind(&node, &entry.organiser, &replica, &seen)).await
            {
                seen.reminded_starts_ms = starts_ms;
            }
            sweep.put(&sale, seen, true);
        }
    }
}

/// Creates a mailing for the start times that have newly become due. If it did, returns all due ones.
async fn remind(node: &LocalNode, organiser: &str, replica: &SaleHandle, seen: &Seen) -> Option<BTreeSet<u64>> {
    let read = |sale: &Sale, now_ms: u64| {
        let before_ms =
            sale.event_reminder_ms().filter(|_| !sale.policy().is_silent && sale.vault().live_count() > 0)?;
        Some((before_ms, sale.starts_to_remind_of(now_ms), sale.policy().destinations.clone()))
    };
    let (before_ms, due, listed) = replica.read_or_cached(read, |_: &ArchiveSummary| Some(None)).await.ok()??;
    let due = BTreeSet::from_iter(due.into_iter().take(STARTS_MAX));
    let reminded_starts_ms = &due - &seen.reminded_starts_ms;
    let send_at_ms = reminded_starts_ms.first()?.saturating_sub(before_ms);
    if !node.dispatcher().sends_email(organiser, &listed) {
        return None;
    }
    let filter = Filter { reminded_starts_ms, ..Filter::default() };
    let audience = Audience::Holders { event: replica.id(), series: None, filter };
    let content =
        Box::new(Content { id: hash_key(audience.to_bytes()), audience, texts: Vec::new(), send_at_ms, expected: 0 });
    node.run_for_organiser(organiser, IdempotencyKey::NONE, Service::CreateMailing { content }).await.ok()?;
    Some(due)
}

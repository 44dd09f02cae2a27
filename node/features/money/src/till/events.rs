//! Reads the counter's records in one event, or in each event of a query's share. An archived event is loaded only if
//! its summary shows that it is relevant.

use std::collections::BTreeSet;

use futures::future::{BoxFuture, join_all};
use onsale_actors::SaleHandle;
use onsale_admin::LocalNode;
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::money::till::TillEvent;
use onsale_api::problem::Problem;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::query::Share;

const CONCURRENCY: usize = 16;

pub(crate) fn till_event(node: &LocalNode, event_id: SaleId) -> Result<TillEvent, Problem> {
    let entry = node.event_entry(event_id)?;
    let start_ms = entry.starts_at_ms;
    Ok(TillEvent {
        event_id: event_id.0,
        name: entry.name,
        starts_at_local: (start_ms != 0).then(|| node.zone(event_id).format_time(start_ms)),
        test_mode: entry.test_mode,
    })
}

/// Describes the events, newest first. One that has just been deleted is left out.
pub(crate) fn till_events(node: &LocalNode, ids: &BTreeSet<SaleId>) -> Vec<TillEvent> {
    ids.iter().rev().filter_map(|id| till_event(node, *id).ok()).collect()
}

/// Runs `read` for each event of a share. One that cannot be read now, such as a frozen one, is reported as missing.
pub(crate) async fn read_share<'a, T: Send>(
    share: &'a Share,
    read: impl Fn(&'a SaleHandle) -> BoxFuture<'a, Answer<T>> + Send + Sync,
) -> Answer<Vec<T>> {
    let mut all = Vec::new();
    for chunk in share.events.chunks(CONCURRENCY) {
        let reads = Vec::from_iter(chunk.iter().map(&read));
        let results = join_all(reads).await;
        for (replica, result) in chunk.iter().zip(results) {
            match result {
                Ok(found) => all.push(found),
                Err(Refusal::Problem(problem)) if problem.status >= 500 => share.skip(replica.id()),
                Err(Refusal::Problem(problem)) => return Err(problem.with("event_id", replica.id()).into()),
                Err(elsewhere) => return Err(elsewhere),
            }
        }
    }
    Ok(all)
}

/// Reads an event. For an archived one, returns the default unless `is_relevant` accepts its summary.
pub(crate) async fn read<T: Default + Send + 'static>(
    node: &LocalNode,
    replica: &SaleHandle,
    is_relevant: impl FnOnce(&ArchiveSummary) -> bool + Send + 'static,
    read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
) -> Answer<T> {
    let if_archived = move |summary: &ArchiveSummary| (!is_relevant(summary)).then(T::default);
    replica.read_or_cached(read, if_archived).await.map_err(|failure| node.read_failed(failure))
}

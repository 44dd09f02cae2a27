//! Runs a read on each of a caller's events at its leader, which may be another node. An archived event is loaded only
//! if its summary shows that it is relevant.

use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use onsale_admin::LocalNode;
use onsale_admin::routes::Call;
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::money::till::TillEvent;
use onsale_api::problem::Problem;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_engine::archive::ArchiveSummary;
use onsale_map::SaleEntry;
use serde::de::DeserializeOwned;

use crate::MoneyAdmin;

const CONCURRENCY: usize = 16;
const REMOTE_TIMEOUT: Duration = Duration::from_secs(10);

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

impl MoneyAdmin {
    /// Calls `local` for each event, or requests `/v1/events/{id}/{route}` from its leader if that is another node.
    /// Returns the results, and the events that are unavailable.
    pub(crate) async fn query_each_event<'a, T: DeserializeOwned>(
        &self,
        call: &Call,
        events: &[SaleEntry],
        route: &str,
        local: impl Fn(SaleId) -> BoxFuture<'a, Answer<T>>,
    ) -> Result<(Vec<T>, Vec<TillEvent>), Problem> {
        let (mut all, mut unavailable) = (Vec::new(), Vec::new());
        for chunk in events.chunks(CONCURRENCY) {
            let mut reads = Vec::new();
            for event in chunk {
                reads.push(self.read_event(call, event, route, local(SaleId(event.sale_id))));
            }
            for (event, read) in chunk.iter().zip(join_all(reads).await) {
                match read? {
                    Some(found) => all.push(found),
                    None => unavailable.push(till_event(&self.node, SaleId(event.sale_id))?),
                }
            }
        }
        Ok((all, unavailable))
    }

    /// Returns `None` if the event is unavailable.
    async fn read_event<T: DeserializeOwned>(
        &self,
        call: &Call,
        event: &SaleEntry,
        route: &str,
        local: BoxFuture<'_, Answer<T>>,
    ) -> Result<Option<T>, Problem> {
        let address = match local.await {
            Ok(found) => return Ok(Some(found)),
            Err(Refusal::Problem(problem)) if problem.status >= 500 => return Ok(None),
            Err(Refusal::Problem(problem)) => return Err(problem.with("event_id", event.sale_id)),
            Err(Refusal::Elsewhere { address, .. }) => address,
        };
        let path = format!("/v1/events/{}/{route}", event.sale_id);
        Ok(self.node.parts.forward.get_json(&address, &path, call.credentials.clone(), REMOTE_TIMEOUT).await)
    }
}

/// Reads an event at its leader. For an archived event, returns the default unless `is_relevant` accepts its summary.
pub(crate) async fn read<T: Default + Send + 'static>(
    node: &LocalNode,
    event_id: SaleId,
    is_relevant: impl FnOnce(&ArchiveSummary) -> bool + Send + 'static,
    read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
) -> Answer<T> {
    let if_archived = move |summary: &ArchiveSummary| (!is_relevant(summary)).then(T::default);
    let replica = node.fresh_replica(event_id).await?;
    replica.read_or_cached(read, if_archived).await.map_err(|failure| node.read_failed(failure))
}

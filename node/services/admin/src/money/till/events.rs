//! Runs a read on each of a caller's events at its leader, which may be another node. An archived event is loaded only
//! if its summary shows that it is relevant.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::Problem;
use onsale_cluster::map::SaleEntry;
use onsale_domain::Sale;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::forward::HttpForwarder;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Admin;

const CONCURRENCY: usize = 16;
const REMOTE_TIMEOUT: Duration = Duration::from_secs(10);

/// An authenticated caller, with the client and credentials to query other nodes on their behalf.
pub struct Caller {
    pub admin: Arc<Admin>,
    pub by: Operator,
    pub forward: HttpForwarder,
    pub credentials: (String, String),
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct TillEvent {
    pub event_id: u64,
    pub name: String,
    /// The start, with the venue's UTC offset.
    pub starts_at_local: Option<String>,
    pub test_mode: bool,
}

impl TillEvent {
    pub(crate) fn load(admin: &Admin, event_id: u64) -> Result<TillEvent, Problem> {
        let entry = admin.event_entry(event_id)?;
        let start_ms = entry.starts_at_ms;
        Ok(TillEvent {
            event_id,
            name: entry.name,
            starts_at_local: (start_ms != 0).then(|| admin.zone(event_id).format_time(start_ms)),
            test_mode: entry.test_mode,
        })
    }
}

impl Caller {
    /// Calls `local` for each event, or requests `/v1/events/{id}/{route}` from its leader if that is another node.
    /// Returns the results, and the events that are unavailable.
    pub(crate) async fn query_each_event<'a, T: DeserializeOwned>(
        &self,
        events: &[SaleEntry],
        route: &str,
        local: impl Fn(u64) -> BoxFuture<'a, Answer<T>>,
    ) -> Result<(Vec<T>, Vec<TillEvent>), Problem> {
        let (mut all, mut unavailable) = (Vec::new(), Vec::new());
        for chunk in events.chunks(CONCURRENCY) {
            let mut reads = Vec::new();
            for event in chunk {
                reads.push(self.read_event(event, route, local(event.sale_id)));
            }
            let reads = join_all(reads).await;
            for (event, read) in chunk.iter().zip(reads) {
                match read? {
                    Some(found) => all.push(found),
                    None => unavailable.push(TillEvent::load(&self.admin, event.sale_id)?),
                }
            }
        }
        Ok((all, unavailable))
    }

    /// Returns `None` if the event is unavailable.
    async fn read_event<T: DeserializeOwned>(
        &self,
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
        Ok(self.forward.get_json(&address, &path, self.credentials.clone(), REMOTE_TIMEOUT).await)
    }
}

/// Reads an event at its leader. For an archived event, returns the default unless `is_relevant` accepts its summary.
pub async fn read<T: Default + Send + 'static>(
    admin: &Admin,
    event_id: u64,
    is_relevant: impl FnOnce(&ArchiveSummary) -> bool + Send + 'static,
    read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
) -> Answer<T> {
    let if_archived = move |summary: &ArchiveSummary| (!is_relevant(summary)).then(T::default);
    let replica = admin.fresh_replica(event_id).await?;
    let result = replica.read_or_cached(read, if_archived).await;
    result.map_err(|failure| admin.read_failed(failure))
}

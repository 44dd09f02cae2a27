//! Reads all of a caller's events, each at its leader. Archived events stay archived.

use std::sync::Arc;
use std::time::Duration;

use cluster::map::SaleEntry;
use domain::Sale;
use futures::future::{BoxFuture, join_all};
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::Problem;
use onsale_engine::archive::ArchiveNote;
use onsale_engine::forward::Forward;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Admin;

const AT_ONCE: usize = 16;
const REMOTE_TIMEOUT: Duration = Duration::from_secs(10);

/// A caller, and the means to ask other nodes in their name.
pub struct Caller {
    pub admin: Arc<Admin>,
    pub by: Operator,
    pub forward: Forward,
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
    pub(crate) fn of(admin: &Admin, event_id: u64) -> Result<TillEvent, Problem> {
        let SaleEntry {
            name,
            starts_at_ms,
            test_mode,
            ..
        } = admin.entry(event_id)?;
        let starts_at_local = (starts_at_ms != 0).then(|| admin.zone(event_id).show(starts_at_ms));
        Ok(TillEvent {
            event_id,
            name,
            starts_at_local,
            test_mode,
        })
    }
}

impl Caller {
    /// Calls `local` for each event. Where another node leads it, that node gets the request `route` under the event.
    /// Returns the answers, and the events that are unavailable.
    pub async fn each<'a, T: DeserializeOwned>(
        &self,
        events: &[SaleEntry],
        route: &str,
        local: impl Fn(u64) -> BoxFuture<'a, Answer<T>>,
    ) -> Result<(Vec<T>, Vec<TillEvent>), Problem> {
        let (mut all, mut unavailable) = (Vec::new(), Vec::new());
        for some in events.chunks(AT_ONCE) {
            let mut reads = Vec::new();
            for event in some {
                reads.push(self.one(event, route, local(event.sale_id)));
            }
            let reads = join_all(reads).await;
            for (event, read) in some.iter().zip(reads) {
                match read? {
                    Some(found) => all.push(found),
                    None => unavailable.push(TillEvent::of(&self.admin, event.sale_id)?),
                }
            }
        }
        Ok((all, unavailable))
    }

    async fn one<T: DeserializeOwned>(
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
        Ok(self
            .forward
            .ask(&address, &path, self.credentials.clone(), REMOTE_TIMEOUT)
            .await)
    }
}

/// Reads everything that the event has acknowledged. Returns the default for an archived event unless `is_relevant`.
pub async fn read<T: Default + Send + 'static>(
    admin: &Admin,
    event_id: u64,
    is_relevant: impl FnOnce(&ArchiveNote) -> bool + Send + 'static,
    look: impl FnOnce(&Sale, u64) -> T + Send + 'static,
) -> Answer<T> {
    let noted = move |note: &ArchiveNote| (!is_relevant(note)).then(T::default);
    let replica = admin.proved(event_id).await?;
    replica
        .read_or_note(look, noted)
        .await
        .map_err(|failure| admin.read_failed(failure))
}

//! Serves recommendations to partners' searches, which must not wait long for the model to be trained.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use onsale_core::ids::SaleId;
use tokio::sync::Semaphore;

use super::{Purchases, Recommendations};
use crate::query::Queries;
use crate::routing::Router;

const WAIT_MAX: Duration = Duration::from_secs(1);
const WAITING_MAX: usize = 16;
const EVENTS_MAX: usize = 200;

pub(crate) struct AlsoBought {
    recommendations: Recommendations,
    permits: Arc<Semaphore>,
}

impl Default for AlsoBought {
    fn default() -> AlsoBought {
        AlsoBought {
            recommendations: Recommendations { is_eager: true, ..Recommendations::default() },
            permits: Arc::new(Semaphore::new(WAITING_MAX)),
        }
    }
}

impl AlsoBought {
    /// Returns the related events, closest first. Returns `None` if that takes too long, but training continues for the
    /// next caller. Only the orders of `organiser` count, if there is one.
    pub(crate) async fn related_events(
        self: Arc<Self>,
        router: Arc<dyn Router>,
        event: SaleId,
        organiser: Option<String>,
    ) -> Option<Vec<SaleId>> {
        let permit = Arc::clone(&self.permits).try_acquire_owned().ok()?;
        let task = tokio::spawn(async move {
            let _permit = permit;
            let (router, organiser) = (router.as_ref(), organiser.as_deref());
            // A failure gives an empty model, so that each search does not ask the groups again.
            let purchases = Box::pin(async move {
                let gathered = Purchases::gather(Queries::new(router).without_retries(), events_of(router, organiser));
                Ok::<_, Infallible>(gathered.await.unwrap_or_default())
            });
            self.recommendations.of(organiser.unwrap_or_default(), event, EVENTS_MAX, purchases).await
        });
        let Ok(answer) = tokio::time::timeout(WAIT_MAX, task).await.ok()?.ok()?;
        Some(answer.recommendations.iter().map(|it| it.event).collect())
    }
}

fn events_of(router: &dyn Router, organiser: Option<&str>) -> Vec<SaleId> {
    let Some(view) = router.timeline() else { return Vec::new() };
    let mut ids = view.all(organiser);
    // The timeline also lists the events that an organiser has given away.
    ids.retain(|id| view.map.sales.get(&id.0).is_some_and(|it| organiser.is_none_or(|name| it.organiser == name)));
    ids
}

//! Serves recommendations to partners' searches, which must not wait long for the model to be trained.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use onsale_core::ids::SaleId;
use onsale_index::Index;
use tokio::sync::Semaphore;

use super::{Purchases, Recommendations};

const WAIT_MAX: Duration = Duration::from_secs(1);
const WAITING_MAX: usize = 16;
const EVENTS_MAX: usize = 200;

pub struct AlsoBought {
    index: Index,
    recommendations: Recommendations,
    permits: Arc<Semaphore>,
}

impl AlsoBought {
    pub fn new(index: Index) -> AlsoBought {
        AlsoBought {
            index,
            recommendations: Recommendations { is_eager: true, ..Recommendations::default() },
            permits: Arc::new(Semaphore::new(WAITING_MAX)),
        }
    }

    /// Returns the related events, closest first. Returns `None` if that takes too long, but training continues for the
    /// next caller. `scope` is the organiser and the events to learn from.
    pub(crate) async fn related_events(
        self: Arc<Self>,
        event: SaleId,
        scope: (String, Option<BTreeSet<SaleId>>),
    ) -> Option<Vec<SaleId>> {
        let permit = Arc::clone(&self.permits).try_acquire_owned().ok()?;
        // Training pseudonymises buyers with this key. It is used once and never stored, so nobody can undo that.
        let key: [u8; 32] = onsale_auth::secret::random().ok()?;
        let task = tokio::spawn(async move {
            let (_permit, (organiser, events)) = (permit, scope);
            let purchases = Box::pin(Purchases::read(&self.index, events, &key));
            self.recommendations.of(&organiser, event, EVENTS_MAX, purchases).await.ok()
        });
        let answer = tokio::time::timeout(WAIT_MAX, task).await;
        // A timeout, a panic and a failed query all mean that there are no recommendations.
        let answer = answer.ok()?.ok()??;
        Some(answer.recommendations.iter().map(|it| it.event).collect())
    }
}

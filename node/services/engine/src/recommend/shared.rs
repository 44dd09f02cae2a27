//! Recommendations for partners' searches, which must not wait while the node learns.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use domain::ids::SaleId;
use index::Index;
use tokio::sync::Semaphore;

use super::Recommendations;

const WAIT_MAX: Duration = Duration::from_secs(1);
const WAITING_MAX: usize = 16;
const EVENTS_MAX: usize = 200;

pub struct AlsoBought {
    index: Index,
    recommendations: Recommendations,
    turns: Arc<Semaphore>,
}

impl AlsoBought {
    pub fn new(index: Index) -> AlsoBought {
        AlsoBought {
            index,
            recommendations: Recommendations {
                is_eager: true,
                ..Recommendations::default()
            },
            turns: Arc::new(Semaphore::new(WAITING_MAX)),
        }
    }

    /// Returns the events that go with one, the closest first. Returns `None` if that takes too long; learning continues
    /// for the next caller. `scope` is as in [`Recommendations::within`].
    pub async fn with(
        self: Arc<Self>,
        event: SaleId,
        scope: (String, Option<BTreeSet<SaleId>>),
    ) -> Option<Vec<SaleId>> {
        let turn = Arc::clone(&self.turns).try_acquire_owned().ok()?;
        let key: [u8; 32] = onsale_auth::secret::random().ok()?;
        let learning = tokio::spawn(async move {
            let (_turn, (organiser, events)) = (turn, scope);
            let scope = (organiser.as_str(), events);
            self.recommendations
                .within(scope, event, EVENTS_MAX, &self.index, &key)
                .await
                .ok()
        });
        let answer = tokio::time::timeout(WAIT_MAX, learning)
            .await
            .ok()?
            .ok()??;
        Some(answer.recommendations.iter().map(|one| one.event).collect())
    }
}

//! Finds the paused mailings, which wait for a decision by staff.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use onsale_api::call::Caller;
use onsale_api::responses::Matter;
use onsale_auth::role::Right;
use onsale_domain::customers::mailings::ListPaused;
use tokio::time::timeout;

use crate::MessageAdmin;

/// An organiser without a leader must not delay the other issues.
const TIMEOUT: Duration = Duration::from_secs(1);

impl MessageAdmin {
    pub fn paused_mailings<'a>(&'a self, caller: &'a Caller) -> BoxFuture<'a, Vec<Matter>> {
        Box::pin(async move {
            let mut reads = Vec::new();
            if caller.role.may(Right::ManageEvents) {
                for organiser in self.node.organisers_visible_to(caller) {
                    reads.push(self.paused_mailings_of(organiser).boxed());
                }
            }
            join_all(reads).await.into_iter().flatten().collect()
        })
    }

    async fn paused_mailings_of(&self, organiser: String) -> Vec<Matter> {
        let Ok(Ok(paused)) = timeout(TIMEOUT, self.node.query_organiser(&organiser, &ListPaused)).await else {
            return Vec::new();
        };
        let (map, mut issues) = (self.node.map(), BTreeMap::new());
        for event_id in paused {
            // An issue needs an event, so a campaign is listed under the newest one.
            let named = event_id.and_then(|id| map.sales.get(&id.0));
            let mut events = named.into_iter().chain(map.sales.values().rev());
            if let Some(event) = events.find(|it| it.organiser == organiser) {
                let kind = if event_id.is_some() { "messages_paused" } else { "campaigns_paused" };
                let issue = issues.entry((kind, event.sale_id)).or_insert_with(|| Matter {
                    what: kind,
                    count: 0,
                    event_id: event.sale_id,
                    name: event.name.clone(),
                    starts_at: self.node.view(event).starts_at_local,
                });
                issue.count += 1;
            }
        }
        issues.into_values().collect()
    }
}

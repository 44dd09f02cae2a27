//! Lets operators list the unfinished transactions between actors and start the *resolver*, which redoes the parts
//! that a loss of data has removed. They can also dismiss the discrepancies that it reports.

use std::time::Duration;

use futures::StreamExt as _;
use onsale_actors::SaleHandle;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::transactions::{DismissDiscrepancy, ListTransactions, StartResolver};
use onsale_api::problem::Problem;
use onsale_api::transactions::{DiscrepancyView, ITEMS_MAX, PendingWork, ResolverStarted, TransactionList};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::query::{Gathered, Query, Share};
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

use crate::PlatformAdmin;

const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// Leaves time to answer before the request times out.
const START_TIMEOUT: Duration = Duration::from_secs(25);
const CONCURRENT_COMMANDS: usize = 64;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::list_transactions);
    routes.add(PlatformAdmin::resolve_transactions);
    routes.add(PlatformAdmin::dismiss_discrepancy);
    routes.add_query(PlatformAdmin::list_group_transactions);
    routes.add_query(PlatformAdmin::has_group_resolved);
}

/// It needs no leader, because a missing one may be the problem.
#[derive(Serialize, Deserialize)]
struct ReadTransactions {}

impl Query for ReadTransactions {
    const NAME: &'static str = "platform.read_transactions";
    type Part = TransactionList;
}

#[derive(Serialize, Deserialize)]
struct HasResolved {
    /// The term of the last takeover.
    term: u64,
}

impl Query for HasResolved {
    const NAME: &'static str = "platform.has_resolved";
    type Part = bool;
}

impl PlatformAdmin {
    async fn list_transactions(&self, _: &Call, _: ListTransactions) -> Answer<TransactionList> {
        let Gathered { parts, missing } =
            self.node.page_queries().ask(ReadTransactions {}, self.created_actors()).await?;
        let unreachable_actors = missing.events.iter().map(|id| id.0).collect();
        let mut list = TransactionList { unreachable_actors, ..TransactionList::default() };
        for part in parts {
            list.add(part);
        }
        Ok(list)
    }

    async fn list_group_transactions(&self, _: &ReadTransactions, share: &Share) -> Answer<TransactionList> {
        let mut list = TransactionList::default();
        for replica in &share.events {
            match Self::read_transactions(replica).await {
                Some(found) => list.add(found),
                None => share.skip(replica.id()),
            }
        }
        Ok(list)
    }

    /// Returns whether all actors have run the resolver since the last takeover, and wait for no peer. A frozen actor
    /// does not count, but a group that does not answer may still have work.
    pub(crate) async fn has_resolved(&self) -> bool {
        let query = HasResolved { term: self.node.map().fencing.term };
        let gathered = self.node.page_queries().ask(query, self.created_actors()).await;
        gathered.is_ok_and(|it| it.missing.groups.is_empty() && !it.parts.contains(&false))
    }

    async fn has_group_resolved(&self, query: &HasResolved, share: &Share) -> Answer<bool> {
        let term = query.term;
        for replica in &share.events {
            let read =
                move |sale: &Sale, now_ms| sale.due_resolution(term, now_ms).is_none() && sale.protocol().is_idle();
            let found = replica.read_or_cached(read, |_: &ArchiveSummary| Some(true));
            if matches!(timeout(READ_TIMEOUT, found).await, Ok(Ok(false))) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn read_transactions(replica: &SaleHandle) -> Option<TransactionList> {
        let actor = replica.id();
        let read = move |sale: &Sale, now_ms| {
            let pending = sale.pending_work(actor).take(ITEMS_MAX);
            let found = sale.protocol().discrepancies.iter().take(ITEMS_MAX);
            TransactionList {
                pending: pending.map(|it| PendingWork::new(actor, &it, now_ms)).collect(),
                discrepancies: found.map(|it| DiscrepancyView::new(actor, sale, it, now_ms)).collect(),
                ..TransactionList::default()
            }
        };
        // A sale that has anything to list is not archived.
        let found = replica.read_or_cached(read, |_: &ArchiveSummary| Some(TransactionList::default()));
        timeout(READ_TIMEOUT, found).await.ok()?.ok()
    }

    async fn resolve_transactions(&self, _: &Call, StartResolver { query }: StartResolver) -> Answer<ResolverStarted> {
        self.start_resolver(query.actor_id.map(SaleId)).await
    }

    /// Starts the resolver in one actor, or in all. Their leaders carry it out.
    pub(crate) async fn start_resolver(&self, only: Option<SaleId>) -> Answer<ResolverStarted> {
        let mut actors = self.created_actors();
        if let Some(only) = only {
            actors.retain(|actor| *actor == only);
            actors.first().ok_or_else(|| Problem::unknown_event(only))?;
        }
        let mut result = ResolverStarted { actors: 0, unreachable_actors: actors.iter().map(|id| id.0).collect() };
        let epoch = self.node.now_ms();
        let start = |id: SaleId| async move {
            let resolve = Service::Resolve { epoch, since_ms: 0 };
            self.node.run_for_actor(id, IdempotencyKey::NONE, resolve).await.is_ok().then_some(id)
        };
        let started = futures::stream::iter(actors).map(start).buffer_unordered(CONCURRENT_COMMANDS);
        let started: Vec<Option<SaleId>> = started.take_until(sleep(START_TIMEOUT)).collect().await;
        for actor in started.into_iter().flatten() {
            result.actors += 1;
            result.unreachable_actors.remove(&actor.0);
        }
        Ok(result)
    }

    async fn dismiss_discrepancy(
        &self,
        call: &Call,
        DismissDiscrepancy { discrepancy_id }: DismissDiscrepancy,
    ) -> Answer<()> {
        let (actor, serial) = DiscrepancyView::parse_id(&discrepancy_id)?;
        self.node.run_for_actor(actor, call.key, Service::DismissDiscrepancy { serial }).await.map(drop)
    }

    fn created_actors(&self) -> Vec<SaleId> {
        let map = self.node.map();
        map.actors().filter(|it| it.state != onsale_map::SaleState::Reserved).map(|it| SaleId(it.sale_id)).collect()
    }
}

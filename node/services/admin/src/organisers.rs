//! Commands and reads of organiser actors. They work on any node, and never redirect.

use futures::future::BoxFuture;
use onsale_actors::codec::answer::FailureReason;
use onsale_api::call::{Answer, Caller};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_cluster::author;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::command::Service;
use onsale_domain::sale::organiser::NumberedQuery;
use onsale_engine::organisers::{Freshness, Organisers};

use crate::LocalNode;
use crate::commands::to_result;

impl LocalNode {
    pub fn organiser_client(&self) -> Organisers {
        Organisers::new(self.router().clone(), self.parts.gateway.clone())
    }

    /// Returns the ID of an organiser's actor, after creating it if necessary.
    pub fn ensure_organiser<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Answer<SaleId>> {
        Box::pin(async move { Ok(self.organiser_client().ensure(name).await.map_err(unavailable)?) })
    }

    pub fn run_for_organiser<'a>(
        &'a self,
        name: &'a str,
        key: IdempotencyKey,
        command: Service,
    ) -> BoxFuture<'a, Answer<Applied>> {
        Box::pin(async move {
            let id = self.ensure_organiser(name).await?;
            author::with_organiser(name, self.run_for_actor(id, key, command)).await
        })
    }

    /// Runs a command on an event or an organiser.
    pub fn run_for_actor(&self, id: SaleId, key: IdempotencyKey, command: Service) -> BoxFuture<'_, Answer<Applied>> {
        Box::pin(async move {
            self.require_level(command.kind().about().level)?;
            let client = self.organiser_client();
            match client.submit(id, key, command).await {
                onsale_actors::codec::answer::Answer::Failed { reason, .. } if id.is_organiser() => {
                    Err(unavailable(reason).into())
                }
                answer => Ok(to_result(id, key, answer)?.applied),
            }
        })
    }

    /// Reads an organiser, including every acknowledged change.
    pub async fn query_organiser<Q: NumberedQuery>(&self, name: &str, query: &Q) -> Answer<Q::Output> {
        Ok(self.organiser_client().query(name, query, Freshness::Latest).await.map_err(unavailable)?)
    }

    /// Returns the organisers that have an actor, as far as the caller may see them.
    pub fn organisers_visible_to(&self, caller: &Caller) -> Vec<String> {
        let map = self.map();
        let names = map.organisers.values().map(|entry| &entry.organiser);
        names.filter(|name| caller.can_access(name)).cloned().collect()
    }
}

pub fn unavailable(failure: FailureReason) -> Problem {
    match failure {
        FailureReason::NoLeader => Problem::new(
            Reason::NoLeader,
            "the organiser's group has no leader, so no changes were made. Try again shortly",
        ),
        FailureReason::SaleFrozen => Problem::new(
            Reason::SaleFrozen,
            "the organiser was frozen after an internal error. Ask an operator to run `onsale ctl organisers release`",
        ),
        other => Problem::failed(other, 0),
    }
}

//! Reads and writes an organiser's *records*, its cash sessions and halls, wherever they are: in the cluster map until
//! they have been migrated, and then in the organiser's actor. The same queries run on both.

pub mod legacy;

use futures::future::{BoxFuture, join_all};
use onsale_api::call::{Answer, Refusal};
use onsale_api::problem::Problem;
use onsale_cluster::author;
use onsale_core::ids::IdempotencyKey;
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;
use onsale_domain::command::Service;
use onsale_domain::sale::organiser::{IsMigrated, Organiser};
use onsale_engine::organisers::Freshness;
use onsale_map::MapRejection;

use self::legacy::RecordQuery;
use crate::LocalNode;
use crate::organisers::unavailable;
use crate::refusals::rejected;

/// A migration command is sent once its sessions have this size.
const BATCH_BYTES: usize = 32 << 10;
/// The most organisers that one request reads at a time.
const CONCURRENCY: usize = 64;

impl LocalNode {
    /// Returns `only`, or else every organiser that may have records.
    pub fn record_owners(&self, only: Option<&str>) -> Vec<String> {
        if let Some(name) = only {
            return vec![name.to_owned()];
        }
        let map = self.map();
        let mut names = map.owners_of_records();
        names.extend(map.organisers.values().map(|it| it.organiser.as_str()));
        names.into_iter().map(str::to_owned).collect()
    }

    pub fn read_records<'a, Q: RecordQuery>(
        &'a self,
        owner: &'a str,
        query: &'a Q,
        freshness: Freshness,
    ) -> BoxFuture<'a, Result<Q::Output, Problem>> {
        Box::pin(async move {
            let (client, map) = (self.organiser_client(), self.map());
            if map.has_records_of(owner) {
                let is_migrated = client.query(owner, &IsMigrated, freshness).await;
                if !is_migrated.map_err(unavailable)? {
                    let mut organiser = Organiser::new(owner);
                    query.load(&map, &mut organiser);
                    return Ok(query.run(&organiser));
                }
            }
            drop(map);
            client.query(owner, query, freshness).await.map_err(unavailable)
        })
    }

    pub async fn read_each<Q: RecordQuery>(
        &self,
        owners: Vec<String>,
        query: &Q,
        freshness: Freshness,
    ) -> Vec<(String, Result<Q::Output, Problem>)> {
        let mut results = Vec::new();
        for chunk in owners.chunks(CONCURRENCY) {
            let mut reads = Vec::new();
            for owner in chunk {
                reads.push(self.read_records(owner, query, freshness));
            }
            results.extend(join_all(reads).await);
        }
        owners.into_iter().zip(results).collect()
    }

    /// Finds a record among those of `only`, or else of all organisers, starting with the `likely` one and the platform.
    pub async fn find_record<T, Q>(
        &self,
        only: Option<&str>,
        likely: &str,
        query: &Q,
    ) -> Result<Option<(String, T)>, Problem>
    where
        Q: RecordQuery<Output = Option<T>>,
    {
        let owners = self.record_owners(only).into_iter();
        let (first, others) = owners.partition(|name| name == likely || name.is_empty());
        // If nobody has the record but an organiser is unavailable, the result is that error.
        let mut not_found = Ok(None);
        for owners in [first, others] {
            for (owner, result) in self.read_each(owners, query, Freshness::PreferLatest).await {
                match result {
                    Ok(Some(record)) => return Ok(Some((owner, record))),
                    Ok(None) => {}
                    Err(problem) => not_found = Err(problem),
                }
            }
        }
        not_found
    }

    /// Returns another organiser that has the record. Callers choose IDs, which must be unique because the platform's
    /// staff see all organisers' records. An unavailable organiser is skipped, so that it cannot block the others.
    pub async fn other_owner<T, Q>(&self, owner: &str, query: &Q) -> Option<String>
    where
        Q: RecordQuery<Output = Option<T>>,
    {
        let mut others = self.record_owners(None);
        others.retain(|name| name != owner);
        let mut results = self.read_each(others, query, Freshness::PreferLatest).await.into_iter();
        results.find(|(_, result)| matches!(result, Ok(Some(_)))).map(|(name, _)| name)
    }

    /// Runs a command on the organiser. `errors` translates its rejections to the map's, which callers get.
    pub fn write_record<'a>(
        &'a self,
        owner: &'a str,
        command: Service,
        errors: &'a [(Rejection, MapRejection)],
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            self.migrate(owner).await?;
            let result = self.run_for_organiser(owner, IdempotencyKey::NONE, command).await;
            if let Err(Refusal::Problem(problem)) = &result
                && let Some((_, error)) = errors.iter().find(|it| Problem::rejected(it.0).reason == problem.reason)
            {
                return Err(rejected(*error).into());
            }
            result.map(drop)
        })
    }

    /// Makes sure that the organiser's actor exists and has its records. Returns whether they had to be copied.
    pub fn migrate<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Answer<bool>> {
        Box::pin(async move {
            let id = self.ensure_organiser(name).await?;
            let map = self.map();
            if !map.has_records_of(name) || self.query_organiser(name, &IsMigrated).await? {
                return Ok(false);
            }
            let adopt = |command| author::scope(None, self.run_for_actor(id, IdempotencyKey::NONE, command));
            let halls = legacy::halls(name, map.halls.of(None));
            let sessions = legacy::sessions(name, map.tills.iter());
            for hall in halls {
                adopt(Service::AdoptRecords { sessions: Vec::new(), halls: vec![hall], is_last: false }).await?;
            }
            let (mut batch, mut bytes) = (Vec::new(), 0);
            for session in sessions {
                bytes += session.to_bytes().len();
                batch.push(session);
                if bytes >= BATCH_BYTES {
                    let sessions = std::mem::take(&mut batch);
                    adopt(Service::AdoptRecords { sessions, halls: Vec::new(), is_last: false }).await?;
                    bytes = 0;
                }
            }
            adopt(Service::AdoptRecords { sessions: batch, halls: Vec::new(), is_last: true }).await?;
            tracing::info!(organiser = name, "moved cash sessions and halls to their organiser");
            Ok(true)
        })
    }
}

//! Declares what a query and its handler are, and keeps a node's handlers by name. `query` asks them.
//!
//! Types are erased here, so that the code that routes and retries is compiled once.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_api::call::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_map::GroupId;
use onsale_units::lock;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::Semaphore;

/// The most calls that a node answers for its peers at once.
const PEER_CALLS_MAX: usize = 1_024;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// Includes every acknowledged change, and needs a quorum.
    Latest,
    /// Asks the leader, and any replica if the leader does not answer promptly.
    PreferLatest,
    /// Asks the nearest replica, which may lag.
    Any,
}

/// A read across events. It and its parts travel between nodes as JSON, and are not encoded within a node.
pub trait Query: Serialize + DeserializeOwned + Send + Sync + 'static {
    /// Identifies the query between nodes. A change that the previous release cannot read needs a new name.
    const NAME: &'static str;
    /// A group with more events gets several calls.
    const EVENTS_PER_CALL: usize = 2_000;

    /// The answer to one call.
    type Part: Serialize + DeserializeOwned + Send + 'static;

    fn freshness(&self) -> Freshness {
        Freshness::Any
    }

    /// Returns the call with which release 0.4 asked the same, if it did.
    fn older_call(&self, _group: GroupId, _events: &[SaleId]) -> Option<Call> {
        None
    }

    /// Decodes the result of [`Query::older_call`].
    fn older_part(_result: Bytes) -> Option<Self::Part> {
        None
    }
}

/// The events of one group that one call of a handler reads.
pub struct Share {
    pub group: GroupId,
    /// The local replicas, sorted by ID. It is empty only if the query was asked of the group itself.
    pub events: Vec<SaleHandle>,
    /// The index up to which the log was delivered, if this node has just confirmed that it leads the group.
    pub log_index: Option<u64>,
    skipped: Mutex<Vec<SaleId>>,
}

impl Share {
    pub(crate) fn new(group: GroupId, events: Vec<SaleHandle>, log_index: Option<u64>) -> Share {
        Share { group, events, log_index, skipped: Mutex::default() }
    }

    pub fn ids(&self) -> BTreeSet<SaleId> {
        set_of(self.events.iter().map(SaleHandle::id))
    }

    /// Reports an event as missing from the part, for example because it is frozen.
    pub fn skip(&self, event: SaleId) {
        lock(&self.skipped).push(event);
    }

    pub(crate) fn take_skipped(&self) -> Vec<SaleId> {
        std::mem::take(&mut *lock(&self.skipped))
    }
}

/// An asynchronous function that answers the query `Q`. The trait exists to say that its future is `Send`.
pub trait Handler<'a, S: 'a, Q: Query>: Fn(&'a S, &'a Q, &'a Share) -> Self::Work {
    type Work: Future<Output = Answer<Q::Part>> + Send;
}

impl<'a, S: 'a, Q: Query, F, W> Handler<'a, S, Q> for F
where
    F: Fn(&'a S, &'a Q, &'a Share) -> W,
    W: Future<Output = Answer<Q::Part>> + Send,
{
    type Work = W;
}

pub(crate) type AnyPart = Box<dyn Any + Send>;

pub(crate) trait AnyQuery: Any + Send + Sync {
    fn name(&self) -> &'static str;
    fn events_per_call(&self) -> usize;
    fn wanted_freshness(&self) -> Freshness;
    fn to_json(&self) -> serde_json::Result<Vec<u8>>;
    fn part_to_json(&self, part: AnyPart) -> serde_json::Result<Vec<u8>>;
    fn part_from_json(&self, json: &[u8]) -> serde_json::Result<AnyPart>;
    fn to_older_call(&self, group: GroupId, events: &[SaleId]) -> Option<Call>;
    fn part_from_older(&self, result: Bytes) -> Option<AnyPart>;
}

impl<Q: Query> AnyQuery for Q {
    fn name(&self) -> &'static str {
        Q::NAME
    }

    fn events_per_call(&self) -> usize {
        Q::EVENTS_PER_CALL
    }

    fn wanted_freshness(&self) -> Freshness {
        Query::freshness(self)
    }

    fn to_json(&self) -> serde_json::Result<Vec<u8>> {
        serde_json::to_vec(self)
    }

    fn part_to_json(&self, part: AnyPart) -> serde_json::Result<Vec<u8>> {
        serde_json::to_vec(&typed_part::<Q>(part))
    }

    fn part_from_json(&self, json: &[u8]) -> serde_json::Result<AnyPart> {
        Ok(Box::new(serde_json::from_slice::<Q::Part>(json)?))
    }

    fn to_older_call(&self, group: GroupId, events: &[SaleId]) -> Option<Call> {
        Query::older_call(self, group, events)
    }

    fn part_from_older(&self, result: Bytes) -> Option<AnyPart> {
        Some(Box::new(Q::older_part(result)?))
    }
}

pub(crate) fn typed_part<Q: Query>(part: AnyPart) -> Q::Part {
    *part.downcast::<Q::Part>().expect("a query's name has one type")
}

type Run = Box<dyn Fn(Arc<dyn AnyQuery>, Arc<Share>) -> BoxFuture<'static, Answer<AnyPart>> + Send + Sync>;
type Decode = fn(&[u8]) -> serde_json::Result<Arc<dyn AnyQuery>>;

pub(crate) struct Registered {
    pub run: Run,
    pub decode: Decode,
}

fn decode<Q: Query>(json: &[u8]) -> serde_json::Result<Arc<dyn AnyQuery>> {
    Ok(Arc::new(serde_json::from_slice::<Q>(json)?))
}

/// The queries that this node answers.
pub struct Handlers {
    by_name: Mutex<BTreeMap<&'static str, Arc<Registered>>>,
    pub(crate) peer_calls: Semaphore,
}

impl Default for Handlers {
    fn default() -> Handlers {
        Handlers { by_name: Mutex::default(), peer_calls: Semaphore::new(PEER_CALLS_MAX) }
    }
}

impl Handlers {
    /// Adds `async fn(&S, &Q, &Share) -> Answer<Q::Part>`. `subject` returns its first argument while the node runs. It
    /// must not keep the router alive, which owns this table.
    pub fn add<Q: Query, S: Send + Sync + 'static>(
        &self,
        subject: impl Fn() -> Option<Arc<S>> + Send + Sync + 'static,
        handler: impl for<'a> Handler<'a, S, Q> + Copy + Send + Sync + 'static,
    ) {
        let run: Run = Box::new(move |query: Arc<dyn AnyQuery>, share: Arc<Share>| {
            let query: Arc<dyn Any + Send + Sync> = query;
            let query = query.downcast::<Q>().expect("a query's name has one type");
            let subject = subject();
            Box::pin(async move {
                let subject = subject.ok_or_else(stopping)?;
                let part = handler(&*subject, &*query, &share).await?;
                let part: AnyPart = Box::new(part);
                Ok(part)
            })
        });
        self.insert(Q::NAME, Registered { run, decode: decode::<Q> });
    }

    fn insert(&self, name: &'static str, handler: Registered) {
        lock(&self.by_name).insert(name, Arc::new(handler));
    }

    pub(crate) fn get(&self, name: &str) -> Option<Arc<Registered>> {
        lock(&self.by_name).get(name).cloned()
    }
}

pub(crate) fn stopping() -> Problem {
    Problem::new(Reason::NotReady, "the node is starting or stopping. Try again shortly")
}

//! The query layer, through which any node reads across events and gets the same answer.
//!
//! ```text
//! directory ── the events that matter ──► one call for each group ──► parts, and what is missing ──► merged pages
//!                                          here, or at a replica
//! ```
//!
//! Each event is given to one call. A replica that no longer has it says so, and it is then asked for in its new group.
//! An event is therefore in exactly one part or reported missing, even while it moves.

mod call;
mod directory;
mod pages;
mod serve;
pub mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{StreamExt as _, stream};
use onsale_api::problem::{Problem, Reason};
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use onsale_map::{GroupId, SaleState};
use tokio::time::{Instant, sleep};

use self::call::{GroupCall, Outcome};
pub(crate) use self::directory::{Selection, register};
pub use self::pages::SortedPage;
pub(crate) use self::serve::serve_peer;
use crate::query_handlers::{AnyPart, AnyQuery, typed_part};
pub use crate::query_handlers::{Freshness, Handler, Query, Share};
use crate::routing::Router;

/// Below the time for which a node waits for a request that it has forwarded.
const TIME_LIMIT: Duration = Duration::from_secs(25);
/// How long a group is asked again after all its replicas have refused. The long period outlasts an election.
const SHORT_RETRY_PERIOD: Duration = Duration::from_secs(1);
const LONG_RETRY_PERIOD: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(50);
const CONCURRENT_CALLS: usize = 16;
const PART_BYTES_MAX: usize = 64 << 20;

/// Asks queries from this node.
#[derive(Clone, Copy)]
pub struct Queries<'a> {
    router: &'a dyn Router,
    /// Without one, each query has `TIME_LIMIT`.
    deadline: Option<Instant>,
    /// Without one, it follows from the query.
    retry_period: Option<Duration>,
}

/// The parts that could be read, in no particular order.
pub struct Gathered<P> {
    pub parts: Vec<P>,
    pub missing: Missing,
}

/// What no node could read in time.
#[derive(Clone, Debug, Default)]
pub struct Missing {
    pub events: BTreeSet<SaleId>,
    pub groups: BTreeSet<GroupId>,
    /// A replica's reason, if it gave one other than a missing leader.
    pub cause: Option<Problem>,
}

/// What becomes of a query when something is missing.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Gaps {
    Reported,
    Refused,
}

/// A replica's answer to one call.
struct Reply {
    /// `None` if all events are absent.
    part: Option<AnyPart>,
    /// The events that the replica does not have in this group.
    absent: Vec<SaleId>,
    skipped: Vec<SaleId>,
}

enum Failure {
    /// Every replica would refuse alike.
    Refused(Problem),
    /// Another replica, or a later attempt, may answer.
    Unavailable(Option<Problem>),
}

impl<'a> Queries<'a> {
    pub fn new(router: &'a dyn Router) -> Queries<'a> {
        Queries { router, deadline: None, retry_period: None }
    }

    pub fn until(self, deadline: Instant) -> Queries<'a> {
        Queries { deadline: Some(self.deadline.map_or(deadline, |it| it.min(deadline))), ..self }
    }

    pub fn within(self, limit: Duration) -> Queries<'a> {
        self.until(Instant::now() + limit)
    }

    /// Asks each replica at most once, for a caller that has its own way to go on.
    pub fn without_retries(self) -> Queries<'a> {
        self.retrying_for(Duration::ZERO)
    }

    /// Sets how long a group is asked again after all its replicas have refused.
    pub fn retrying_for(self, period: Duration) -> Queries<'a> {
        Queries { retry_period: Some(period), ..self }
    }

    /// Reads these events, except those that are deleted or still being created. Fails only if a handler refuses.
    /// A group that is known to be down is asked only once.
    pub async fn ask<Q: Query>(self, query: Q, events: Vec<SaleId>) -> Result<Gathered<Q::Part>, Problem> {
        self.gather(Arc::new(query), events, Gaps::Reported).await.map(typed::<Q>)
    }

    /// Like `ask`, but waits out an election, and fails rather than leave an event out.
    pub async fn ask_whole<Q: Query>(self, query: Q, events: Vec<SaleId>) -> Result<Vec<Q::Part>, Problem> {
        self.gather(Arc::new(query), events, Gaps::Refused).await.map(typed::<Q>)?.whole()
    }

    /// Reads one event or organiser, whether or not this node has a replica of it.
    pub async fn ask_one<Q: Query>(self, query: Q, event: SaleId) -> Result<Q::Part, Problem> {
        self.ask_whole(query, vec![event]).await?.pop().ok_or_else(|| Problem::unknown_event(event))
    }

    /// Asks every group once, without naming events. A moving event may be seen by two groups or by none.
    pub async fn ask_groups<Q: Query>(self, query: Q) -> Result<Gathered<Q::Part>, Problem> {
        let map = self.router.cluster().map(|cluster| cluster.map());
        let groups = Vec::from_iter(map.iter().flat_map(|map| map.groups.keys().copied()));
        self.gather_groups(Arc::new(query), groups).await.map(typed::<Q>)
    }

    /// Like `ask_groups`, for one group.
    pub async fn ask_group<Q: Query>(self, query: Q, group: GroupId) -> Result<Q::Part, Problem> {
        let Gathered { mut parts, missing } = self.gather_groups(Arc::new(query), vec![group]).await.map(typed::<Q>)?;
        parts.pop().ok_or_else(|| missing.to_problem())
    }

    fn gather(self, query: Arc<dyn AnyQuery>, events: Vec<SaleId>, gaps: Gaps) -> Gathering<'a> {
        Box::pin(async move {
            let (mut parts, mut missing, mut pending) = (Vec::new(), Missing::default(), set_of(events));
            let (mut call, mut give_up_at) = (self.group_call(query, gaps), None);
            while let Some(cluster) = self.router.cluster() {
                let (map, mut by_group) = (cluster.map(), BTreeMap::<GroupId, Vec<SaleId>>::new());
                for id in std::mem::take(&mut pending) {
                    if let Some(entry) = map.actor(id.0).filter(|it| it.state != SaleState::Reserved) {
                        by_group.entry(entry.group).or_default().push(id);
                    }
                }
                let mut calls = Vec::new();
                for (group, events) in by_group {
                    for events in events.chunks(call.query.events_per_call()) {
                        calls.push(call.clone().run(group, events.to_vec()));
                    }
                }
                let mut outcomes = run_concurrently(calls);
                while let Some(outcome) = outcomes.next().await {
                    match outcome.result {
                        Ok(reply) => {
                            parts.extend(reply.part);
                            pending.extend(reply.absent);
                            missing.events.extend(reply.skipped);
                        }
                        Err(Failure::Refused(problem)) => return Err(problem),
                        Err(Failure::Unavailable(cause)) => missing.add(Missing {
                            events: set_of(outcome.events),
                            groups: [outcome.group].into(),
                            cause,
                        }),
                    }
                    if gaps == Gaps::Refused && !missing.is_empty() {
                        return Err(missing.to_problem());
                    }
                }
                let now = Instant::now();
                if pending.is_empty() || now >= call.deadline.min(*give_up_at.get_or_insert(now + call.retry_period)) {
                    break;
                }
                // The events may be absent because the nearest replica lags.
                if call.freshness == Freshness::Any {
                    call.freshness = Freshness::PreferLatest;
                }
                sleep(RETRY_DELAY).await;
            }
            missing.events.extend(pending);
            Ok(Gathered { parts, missing })
        })
    }

    fn gather_groups(self, query: Arc<dyn AnyQuery>, groups: Vec<GroupId>) -> Gathering<'a> {
        Box::pin(async move {
            let call = self.group_call(query, Gaps::Reported);
            let (mut parts, mut missing, mut calls) = (Vec::new(), Missing::default(), Vec::new());
            for group in groups {
                calls.push(call.clone().run(group, Vec::new()));
            }
            let mut outcomes = run_concurrently(calls);
            while let Some(outcome) = outcomes.next().await {
                match outcome.result {
                    Ok(reply) => {
                        parts.extend(reply.part);
                        missing.events.extend(reply.skipped);
                    }
                    Err(Failure::Refused(problem)) => return Err(problem),
                    Err(Failure::Unavailable(cause)) => {
                        missing.add(Missing { events: BTreeSet::new(), groups: [outcome.group].into(), cause })
                    }
                }
            }
            Ok(Gathered { parts, missing })
        })
    }

    fn group_call(self, query: Arc<dyn AnyQuery>, gaps: Gaps) -> GroupCall<'a> {
        let freshness = query.wanted_freshness();
        let must_wait = gaps == Gaps::Refused || freshness == Freshness::Latest;
        GroupCall {
            router: self.router,
            query,
            freshness,
            gaps,
            deadline: self.deadline.unwrap_or_else(|| Instant::now() + TIME_LIMIT),
            retry_period: self.retry_period.unwrap_or(if must_wait { LONG_RETRY_PERIOD } else { SHORT_RETRY_PERIOD }),
        }
    }
}

type Gathering<'a> = BoxFuture<'a, Result<Gathered<AnyPart>, Problem>>;

fn run_concurrently(calls: Vec<BoxFuture<'_, Outcome>>) -> BoxStream<'_, Outcome> {
    stream::iter(calls).buffer_unordered(CONCURRENT_CALLS).boxed()
}

fn typed<Q: Query>(Gathered { parts, missing }: Gathered<AnyPart>) -> Gathered<Q::Part> {
    Gathered { parts: parts.into_iter().map(typed_part::<Q>).collect(), missing }
}

impl<P> Gathered<P> {
    /// Returns the parts, unless something is missing.
    pub fn whole(self) -> Result<Vec<P>, Problem> {
        if self.missing.is_empty() { Ok(self.parts) } else { Err(self.missing.to_problem()) }
    }
}

impl Missing {
    pub fn is_empty(&self) -> bool {
        self.events.is_empty() && self.groups.is_empty()
    }

    pub fn add(&mut self, other: Missing) {
        self.events.extend(other.events);
        self.groups.extend(other.groups);
        self.cause = self.cause.take().or(other.cause);
    }

    /// Returns the error of a read that must be whole.
    pub fn to_problem(&self) -> Problem {
        if let Some(cause) = &self.cause {
            return cause.clone();
        }
        if let Some(group) = self.groups.first() {
            let detail = format!("cannot read all events, because group {group} is unavailable. Try again shortly");
            return Problem::new(Reason::NoLeader, detail).with("group_id", group);
        }
        let event = self.events.first().copied().unwrap_or_default();
        let detail = format!("cannot read event {event}, because it is frozen or being moved. Try again shortly");
        Problem::new(Reason::NoLeader, detail).with("event_id", event)
    }
}

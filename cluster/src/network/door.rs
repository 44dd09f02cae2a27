//! The door of the peer listener: refuses requests that do not show the secret, whatever service they
//! are for, those in another node's name than their certificate's, those that are meant for another
//! folder than this one, and those of folders that a takeover has expelled.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::Instant;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http;
use tower::{Layer, Service};

use super::fence::{EXPELLED, Fence};
use super::introduction::{ANOTHER_LIFE, FROM, RUN, TO};
use super::secret::PeerSecret;
use crate::bugs::{Bug, planted};
use crate::components::Certified;
use crate::folder::{Folder, Name};

/// The one call that is answered whomever it is meant for: nodes learn each other's names by it.
const MEET: &str = "/onsale.cluster.v1.PeerService/Meet";

/// Remembers by which names this node was called that its folder does not bear.
#[derive(Default)]
pub(crate) struct Miscalled(Mutex<Option<Miscall>>);

/// The last call that was meant for another folder of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Miscall {
    pub(crate) by: Option<Name>,
    at: Instant,
}

impl Miscalled {
    /// Returns the last call that has not expired. This reads no clock, because the simulator checks readiness from
    /// outside the node, where time stands still.
    pub(crate) fn last(&self) -> Option<Miscall> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Forgets a call older than `limit`. Peers that still mean another data directory keep calling.
    pub(crate) fn expire(&self, limit: Duration) {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|last| last.at.elapsed() >= limit);
    }

    fn note(&self, miscall: Miscall) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(miscall);
    }
}

/// Remembers which processes called in the name of each folder. Two that go on calling run on copies.
#[derive(Default)]
pub(crate) struct Callers(Mutex<BTreeMap<Name, Vec<Caller>>>);

struct Caller {
    run: u64,
    first: Instant,
    heard: Instant,
}

/// Another process that speaks in the name of a folder.
pub(crate) struct OtherCaller {
    /// How long ago it called.
    pub(crate) heard: Duration,
    /// Whether it called before the one that asks.
    pub(crate) came_first: bool,
}

/// Processes remembered of a folder: the last of them are enough.
const RUNS: usize = 4;
/// Folders remembered: more than a cluster has nodes.
const FOLDERS: usize = 1_024;

impl Callers {
    /// The process other than `run` that called last in the name of a folder.
    pub(crate) fn other(&self, name: Name, run: u64) -> Option<OtherCaller> {
        let known = self.lock();
        let callers = known.get(&name)?;
        let others = callers.iter().filter(|caller| caller.run != run);
        let other = others.max_by_key(|caller| caller.heard)?;
        let asks = callers.iter().find(|caller| caller.run == run);
        Some(OtherCaller {
            heard: other.heard.elapsed(),
            came_first: asks.is_none_or(|asks| other.first < asks.first),
        })
    }

    fn note(&self, name: Name, run: u64) {
        let mut known = self.lock();
        if known.len() >= FOLDERS && !known.contains_key(&name) {
            known.pop_first();
        }
        let callers = known.entry(name).or_default();
        let heard = Instant::now();
        match callers.iter_mut().find(|caller| caller.run == run) {
            Some(caller) => caller.heard = heard,
            None => {
                callers.truncate(RUNS - 1);
                callers.insert(
                    0,
                    Caller {
                        run,
                        first: heard,
                        heard,
                    },
                );
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Name, Vec<Caller>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Clone)]
pub(crate) struct DoorLayer {
    secret: PeerSecret,
    folder: Folder,
    miscalled: Arc<Miscalled>,
    callers: Arc<Callers>,
    fence: Arc<Fence>,
}

impl DoorLayer {
    pub(crate) fn new(
        secret: PeerSecret,
        folder: Folder,
        miscalled: Arc<Miscalled>,
        callers: Arc<Callers>,
        fence: Arc<Fence>,
    ) -> Self {
        DoorLayer {
            secret,
            folder,
            miscalled,
            callers,
            fence,
        }
    }

    fn check<B>(&self, request: &http::Request<B>) -> Result<(), Status> {
        let headers = request.headers();
        if !self.secret.is_shown(headers) {
            return Err(Status::unauthenticated(
                "the caller is not authenticated as a peer",
            ));
        }
        let text = |header| headers.get(header).and_then(|value| value.to_str().ok());
        let name = |header| text(header).and_then(Name::read);
        if let Some(Certified::Node(certified)) = request.extensions().get()
            && name(FROM).is_none_or(|from| from.node != *certified)
        {
            return Err(Status::unauthenticated(format!(
                "the caller has the certificate of node {certified} but claims to be \
                 another node"
            )));
        }
        if request.uri().path() == MEET {
            return Ok(());
        }
        if name(FROM).is_some_and(|from| self.fence.shuts_out(from)) {
            return Err(Status::failed_precondition(EXPELLED));
        }
        if let (Some(from), Some(run)) = (name(FROM), text(RUN).and_then(|run| run.parse().ok())) {
            self.callers.note(from, run);
        }
        // A node of a version without names says none.
        let to = name(TO).unwrap_or(Name {
            node: self.folder.name.node,
            life: 0,
        });
        let is_meant = self.folder.is_meant_by(to.life) || planted(Bug::NameUnchecked);
        if to.node == self.folder.name.node && is_meant {
            return Ok(());
        }
        if to.node == self.folder.name.node {
            let at = Instant::now();
            self.miscalled.note(Miscall { by: name(FROM), at });
        }
        let here = self.folder.name;
        Err(Status::failed_precondition(format!(
            "{ANOTHER_LIFE}: this is {here}, not {to}"
        )))
    }
}

impl<S> Layer<S> for DoorLayer {
    type Service = Guarded<S>;

    fn layer(&self, inner: S) -> Guarded<S> {
        Guarded {
            inner,
            door: self.clone(),
        }
    }
}

#[derive(Clone)]
pub(crate) struct Guarded<S> {
    inner: S,
    door: DoorLayer,
}

impl<S, B> Service<http::Request<B>> for Guarded<S>
where
    S: Service<http::Request<B>, Response = http::Response<Body>>,
    S::Future: Send + 'static,
    S::Error: Send + 'static,
{
    type Response = http::Response<Body>;
    type Error = S::Error;
    type Future =
        futures::future::Either<std::future::Ready<Result<Self::Response, Self::Error>>, S::Future>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: http::Request<B>) -> Self::Future {
        match self.door.check(&request) {
            Ok(()) => futures::future::Either::Right(self.inner.call(request)),
            Err(refusal) => {
                let refusal = refusal.into_http();
                futures::future::Either::Left(std::future::ready(Ok(refusal)))
            }
        }
    }
}

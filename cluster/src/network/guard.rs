//! Authenticates every request on the peer listener. It rejects a request that lacks the shared secret, claims another
//! node ID than its certificate, has the certificate of a removed node, comes from a data directory that a takeover has
//! expelled, or is addressed to another data directory than this node's (see `data_dir.rs`).

use std::collections::BTreeMap;
use std::future::{Ready, ready};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::Either;
use tokio::time::Instant;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http;
use tower::{Layer, Service};

use super::fence::{EXPELLED, Fence};
use super::incoming::Origin;
use super::introduction::{FROM_HEADER, RUN_ID_HEADER, TO_HEADER, WRONG_INCARNATION};
use super::secret::PeerSecret;
use crate::bugs::{Bug, planted};
use crate::components::ClientIdentity;
use crate::data_dir::{DataDir, Identity, NO_INCARNATION};
use crate::mutex::lock;
use crate::root::machine::SharedMap;

/// The only rpc that is served regardless of its addressee, because nodes use it to learn each other's identities.
const HANDSHAKE_PATH: &str = "/onsale.cluster.v1.PeerService/Meet";

/// Remembers the last call that had this node's ID, but another incarnation ID.
#[derive(Default)]
pub(crate) struct Misaddressed(Mutex<Option<MisaddressedCall>>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MisaddressedCall {
    pub(crate) caller: Option<Identity>,
    at: Instant,
}

impl Misaddressed {
    /// Returns the last call that has not expired. This reads no clock, because the simulator checks readiness from
    /// outside the node, where time stands still.
    pub(crate) fn last(&self) -> Option<MisaddressedCall> {
        *lock(&self.0)
    }

    /// Forgets a call older than `limit`. Peers that still expect another data directory keep calling.
    pub(crate) fn expire(&self, limit: Duration) {
        lock(&self.0).take_if(|last| last.at.elapsed() >= limit);
    }

    fn record(&self, call: MisaddressedCall) {
        *lock(&self.0) = Some(call);
    }
}

/// Tracks the processes that call under each identity. If two keep calling, a data directory has been copied.
#[derive(Default)]
pub(crate) struct Callers(Mutex<BTreeMap<Identity, Vec<Caller>>>);

struct Caller {
    /// Identifies one process, unlike `Identity`, which is stored in the data directory and is copied with it.
    run_id: u64,
    first_call: Instant,
    last_call: Instant,
}

/// Another process that uses the same identity.
pub(crate) struct OtherCaller {
    /// The time since its last call.
    pub(crate) silent_for: Duration,
    /// Whether it started calling before the process that it is compared with.
    pub(crate) is_older: bool,
}

const RUNS_MAX: usize = 4;
/// The number of identities to track, which exceeds any cluster's size.
const IDENTITIES_MAX: usize = 1_024;

impl Callers {
    /// Returns the process, other than `run_id`, that most recently called as `id`.
    pub(crate) fn other(&self, id: Identity, run_id: u64) -> Option<OtherCaller> {
        let by_id = lock(&self.0);
        let callers = by_id.get(&id)?;
        let others = callers.iter().filter(|caller| caller.run_id != run_id);
        let other = others.max_by_key(|caller| caller.last_call)?;
        let this = callers.iter().find(|caller| caller.run_id == run_id);
        Some(OtherCaller {
            silent_for: other.last_call.elapsed(),
            is_older: this.is_none_or(|this| other.first_call < this.first_call),
        })
    }

    fn record(&self, id: Identity, run_id: u64) {
        let mut by_id = lock(&self.0);
        if by_id.len() >= IDENTITIES_MAX && !by_id.contains_key(&id) {
            by_id.pop_first();
        }
        let callers = by_id.entry(id).or_default();
        let now = Instant::now();
        match callers.iter_mut().find(|caller| caller.run_id == run_id) {
            Some(caller) => caller.last_call = now,
            None => {
                callers.truncate(RUNS_MAX - 1);
                let caller = Caller { run_id, first_call: now, last_call: now };
                callers.insert(0, caller);
            }
        }
    }
}

#[derive(Clone)]
pub(crate) struct GuardLayer {
    pub(crate) secret: PeerSecret,
    pub(crate) dir: DataDir,
    pub(crate) misaddressed: Arc<Misaddressed>,
    pub(crate) callers: Arc<Callers>,
    pub(crate) fence: Arc<Fence>,
    pub(crate) map: Arc<SharedMap>,
}

impl GuardLayer {
    fn check<B>(&self, request: &http::Request<B>) -> Result<(), Status> {
        let headers = request.headers();
        let is_handshake = request.uri().path() == HANDSHAKE_PATH;
        if !self.secret.verify(headers, is_handshake) {
            return Err(Status::unauthenticated("the caller is not authenticated as a peer"));
        }
        let origin = request.extensions().get::<Origin>();
        let text = |header| headers.get(header).and_then(|value| value.to_str().ok());
        let identity = |header| text(header).and_then(Identity::parse);
        if let Some(Origin { certified: ClientIdentity::Node(certified), .. }) = origin
            && identity(FROM_HEADER).is_none_or(|from| from.node != *certified)
        {
            return Err(Status::unauthenticated(format!(
                "the caller has the certificate of node {certified} but claims to be \
                 another node"
            )));
        }
        if is_handshake {
            return Ok(());
        }
        // The handshake stays open to a removed node, which learns of its removal there.
        if let Some(Origin { certified: ClientIdentity::Node(certified), .. }) = origin
            && self.map.map().has_removed(*certified)
        {
            return Err(Status::unauthenticated(format!("node {certified} was removed from the cluster")));
        }
        if identity(FROM_HEADER).is_some_and(|from| self.fence.is_expelled(from)) {
            return Err(Status::failed_precondition(EXPELLED));
        }
        let run_id = text(RUN_ID_HEADER).and_then(|run| run.parse().ok());
        if let Some((from, run)) = identity(FROM_HEADER).zip(run_id) {
            self.callers.record(from, run);
        }
        // A caller whose membership has no incarnation IDs does not send this header.
        let to = identity(TO_HEADER).unwrap_or(Identity { node: self.dir.id.node, incarnation: NO_INCARNATION });
        // `planted` enables a deliberate bug in mutation tests.
        let is_addressed = self.dir.matches(to.incarnation) || planted(Bug::NameUnchecked);
        if to.node == self.dir.id.node && is_addressed {
            // However quiet a peer is, strangers who fill the listener's budget must not displace it.
            if let Some(origin) = origin {
                origin.activity.keep_open();
            }
            return Ok(());
        }
        // The node ID is right but the directory is not, so this node may have lost its data or started without its
        // volume. Remember the call, so that the node can report this.
        if to.node == self.dir.id.node {
            let at = Instant::now();
            self.misaddressed.record(MisaddressedCall { caller: identity(FROM_HEADER), at });
        }
        let here = self.dir.id;
        Err(Status::failed_precondition(format!("{WRONG_INCARNATION}: this is {here}, not {to}")))
    }
}

impl<S> Layer<S> for GuardLayer {
    type Service = Guarded<S>;

    fn layer(&self, inner: S) -> Guarded<S> {
        Guarded { inner, guard: self.clone() }
    }
}

#[derive(Clone)]
pub(crate) struct Guarded<S> {
    inner: S,
    guard: GuardLayer,
}

impl<S, B> Service<http::Request<B>> for Guarded<S>
where
    S: Service<http::Request<B>, Response = http::Response<Body>>,
    S::Future: Send + 'static,
    S::Error: Send + 'static,
{
    type Response = http::Response<Body>;
    type Error = S::Error;
    type Future = Either<Ready<Result<Self::Response, Self::Error>>, S::Future>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: http::Request<B>) -> Self::Future {
        match self.guard.check(&request) {
            Ok(()) => Either::Right(self.inner.call(request)),
            Err(status) => Either::Left(ready(Ok(status.into_http()))),
        }
    }
}
